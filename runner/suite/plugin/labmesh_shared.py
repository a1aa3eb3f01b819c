"""Finds out whose error it is when pytest cannot tear down a fixture that tests share."""
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from types import TracebackType

    from _pytest.fixtures import FixtureDef, FixtureRequest
    from _pytest.nodes import Node
    from pytest import Item


def fixture_line(fixture: "FixtureDef", request: "FixtureRequest") -> str:
    which = "[%d]" % getattr(request, "param_index", 0) if hasattr(request, "param") else ""
    return "fixture %s%s of %s\n" % (fixture.argname, which, "the session" if request.node is request.session else request.node.nodeid)


def shared_by(item: "Item", error: BaseException) -> "tuple[str, Node | None]":
    """Which fixture could not be torn down, in a line, where tests share it, and the node that holds it. Each interpreter has one of its own.
    Of several the one that the fewest share. No node is named where one of the test's own has failed too."""
    if type(error).__name__ in ("ExceptionGroup", "BaseExceptionGroup"):
        found = [shared_by(item, one) for one in getattr(error, "exceptions", ())]
        if not any(holder is None for _, holder in found):
            return max(found, key=lambda one: len(one[1].listchain()) if one[1] else 0)
        for line, _ in found:
            if line:
                return line, None
    at = error.__traceback__
    while at is not None:
        fixture, request = at.tb_frame.f_locals.get("self"), at.tb_frame.f_locals.get("request")
        if fixture is not None and request is not None and type(fixture).__name__ == "FixtureDef" and fixture.scope != "function":
            if getattr(request, "node", None) is item:  # pytest 10 ends one for its next parameter by the request of the test
                request = getattr(fixture, "labmesh_request", request)
            holder = getattr(request, "node", None)
            if holder in item.listchain()[:-1]:  # else its scope is a class, and the test is in none
                return fixture_line(fixture, request), holder
        at = at.tb_next
    return "", None


def stints(items: "list[Item]") -> "dict[tuple[Item, Node], int]":
    """For each test and each node that holds it, which time the suite has come to that node: tests of others may be in between."""
    times: dict[Node, int] = {}
    found, before = {}, []
    for item in items:
        chain = item.listchain()[:-1]
        for node in chain:
            found[item, node] = times[node] = times.get(node, 0) + (node not in before)
        before = chain
    return found


def excuses(item: "Item") -> bool:
    """Whether the marks of a test have pytest expect any error of it."""
    try:
        from _pytest.skipping import evaluate_skip_marks, evaluate_xfail_marks

        expected = not item.config.option.runxfail and not evaluate_skip_marks(item) and evaluate_xfail_marks(item)
    except (KeyboardInterrupt, SystemExit):
        raise
    except BaseException:  # a condition that is wrong, which is for that test to say
        return False
    return expected.raises is None if expected else False


def takes_down(at: "TracebackType | None") -> bool:
    """Whether an error is in the tear-down of a fixture. One with parameters has that in the set-up of the test that needs the next."""
    while at is not None:
        if at.tb_frame.f_code.co_name == "finish" and type(at.tb_frame.f_locals.get("self")).__name__ == "FixtureDef":
            return True
        at = at.tb_next
    return False
