"""Keeps a set-up that ends its interpreter from costing one for each test that needs it. runner/suite/pysetups.go is the other side."""
from contextlib import contextmanager

TYPE_CHECKING = False  # unittest starts sooner without typing
if TYPE_CHECKING:
    from collections.abc import Callable, Generator, Iterator
    from types import ModuleType
    from typing import Any

    from _pytest.fixtures import FixtureDef, SubRequest

    from labmesh_events import Events


@contextmanager
def sets_up(plan: dict, events: "Events", key: str, holder: object, name: str, error: "Callable[[str], BaseException]" = RuntimeError) -> "Iterator[None]":
    """Is around a set-up that tests share, which is the function of that name in holder. One that the plan calls fatal fails at once."""
    def refuse(*args: object, **named: object) -> None:
        raise error("[labmesh: not set up again: %s]" % key)

    if key not in plan.get("fatal", ()):
        events.write("set up", id=key)
        yield
        events.write("set up")  # not after sys.exit, which ends the interpreter
        return
    own = vars(holder).get(name)
    setattr(holder, name, refuse)
    try:
        yield
    finally:
        if own is None:
            delattr(holder, name)  # it is inherited
        else:
            setattr(holder, name, own)


def ends_well(pytest: "ModuleType", error: object) -> bool:
    return isinstance(error, pytest.exit.Exception) and getattr(error, "returncode", None) == 0


def keep_exit(pytest: "ModuleType", fixture: "FixtureDef", request: "SubRequest", error: BaseException) -> None:
    """Has a fixture that ended the session so do that for the next test too. Pytest 10 does not expect one."""
    if ends_well(pytest, error) and fixture.cached_result is None:
        fixture.cached_result = (None, fixture.cache_key(request), (error, error.__traceback__))


def exits_as_skips(pytest: "ModuleType") -> object:
    """A hook by which pytest.exit(returncode=0) in a set-up skips the test at hand, and leaves its interpreter to the next."""

    class ExitsAsSkips:
        @pytest.hookimpl(hookwrapper=True)
        def pytest_runtest_setup(self) -> "Generator[None, Any, None]":
            took = yield
            error = took.excinfo and took.excinfo[1]
            if ends_well(pytest, error):
                skip = pytest.skip.Exception("pytest.exit: %s" % error)
                if not hasattr(took, "force_exception"):  # before pluggy 1.1
                    raise skip
                took.force_exception(skip)

    return ExitsAsSkips()
