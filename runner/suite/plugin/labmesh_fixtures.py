"""Says which fixtures were set up, and which have skipped their tests. One that skips in this interpreter alone may have lacked what another had."""
from contextlib import suppress
from zlib import crc32

from labmesh_events import unseen
from labmesh_guards import Guard, Guards

TYPE_CHECKING = False  # unittest starts sooner without typing
if TYPE_CHECKING:
    from collections.abc import Iterable, Iterator
    from types import ModuleType

    from pytest import FixtureDef, FixtureRequest

unseen()

FIXTURES_MAX = 200  # of each kind in one interpreter
GUARDS_MAX = 30  # that have skipped: their reasons must leave room in the result
NAME_MAX, REASON_MAX = 80, 300  # characters
OF_TEST = {"node", "module", "cls", "instance", "function", "keywords", "fixturenames", "getfixturevalue"}  # what a request tells of it


def names_in(fixture: "FixtureDef") -> "tuple[str, ...]":
    """Those that its code uses; none of pytest's own."""
    code = getattr(fixture.func, "__code__", None)
    return () if code is None or "/_pytest/" in code.co_filename else code.co_names


def digest(parts: object) -> str:
    return "%08x" % crc32(ascii(parts).encode())


def parts_of(name: str) -> "tuple[str, str, bool]":
    """The file or class in an id, the function, and whether that has parameters."""
    file, colons, rest = name.partition("::")
    address, bracket, _ = rest.partition("[")
    holder, _, test = (file + colons + address).rpartition("::")
    return holder, test, bool(bracket)


class Fixtures:
    def __init__(self) -> None:
        self.set_up: dict[str, None] = {}  # in their order: the last may find no room in the result
        self.skipped: dict[str, str] = {}  # the reason
        self._last: dict[str, tuple[FixtureDef, object]] = {}  # by name, with its parameter
        self._may_skip: dict[FixtureDef, bool] = {}
        self._tests: dict[str, set[tuple[str, bool, str | None]]] = {}  # by the parts of their ids, with why they were skipped

    def begins(self, fixture: "FixtureDef", request: "FixtureRequest") -> None:
        param = getattr(request, "param", None)
        plain = param is None or type(param) in (str, bool) or type(param) is int and abs(param) < 1 << 64  # Python will not print a long one
        self._last[fixture.argname] = fixture, param if plain else getattr(request, "param_index", 0)

    def shared_key(self, name: str, holder: str) -> str:
        """Is the same in each interpreter for a fixture that is set up for the tests of holder, and is given the same."""
        return digest((holder, self._parts(name)))

    def ended(self, fixture: "FixtureDef", request: "FixtureRequest", error: "BaseException | None") -> None:
        """Takes in how a set-up has ended."""
        if fixture not in self._may_skip:
            names = names_in(fixture)
            self._may_skip[fixture] = bool(names) and (fixture.scope != "function" or "skip" in " ".join(names).lower())
        if error is None or type(error).__name__ in ("Skipped", "SkipTest"):
            reason = None if error is None else str(error)
            if self._may_skip[fixture]:
                self._note(self._key(fixture.argname), reason)
            elif fixture.scope == "class" and "setUpClass" in fixture.argname and request.cls:
                self.class_ended(request.cls, reason)

    def class_ended(self, kind: type, reason: "str | None") -> None:
        """Takes in that the setUpClass of a class has returned, or why it has skipped. Classes that inherit it have the same."""
        owner = next((one for one in kind.__mro__ if "setUpClass" in vars(one)), None)
        if owner and owner.__module__ != "unittest.case" and not getattr(kind, "__unittest_skip__", False):
            self._note("setUpClass " + digest((owner.__module__, owner.__qualname__)), reason)

    def test_ended(self, name: str, verdict: str, text: str) -> None:
        if verdict != "xfailed":  # which need not have run
            holder, test, varies = parts_of(name)
            self._tests.setdefault(holder, set()).add((test, varies, text if verdict == "skipped" else None))

    def add_guards(self, holders: "Iterable[tuple[str, ModuleType | None, type | None]]") -> None:
        """Counts the guards of tests that have ended as fixtures. It takes their modules and classes, each with the id of a test."""
        most = len(self.skipped) + GUARDS_MAX
        with suppress(Exception):  # a suite may leave Python in any state, and its verdicts stand
            met = [one for name, module, kind in holders for one in self._guards_met(parts_of(name)[0], module, kind)]
            for guard, holder, why in sorted(met, key=lambda one: (one[2] is not None, one[0].bound)):  # unbound ones are more often met elsewhere
                key = "skip " + digest((guard, guard.bound and holder))
                if why is None:
                    self._note(key, None)
                elif (key in self.skipped or len(self.skipped) < most) and (guard.reason or key not in self.set_up):  # else another cause is likelier
                    self._note(key, guard.reason or (why if self.skipped.get(key) in (None, why.strip()) else ""))  # "" fits each skip

    def _guards_met(self, holder: str, module: "ModuleType | None", kind: "type | None") -> "Iterator[tuple[Guard, str, str | None]]":
        """The guards that have let a test pass, and those that may have skipped one, with its reason."""
        if holder not in self._tests:
            return
        guards = Guards(module, kind)
        for test, varies, why in self._tests.pop(holder):
            met = guards.of(test)
            if why is not None:
                met = [one for one in met if one.reason and one.reason in why] or [one for one in met if not one.reason]
            yield from ((guard, holder, why) for guard in met if not (guard.bound and varies))

    def _note(self, key: str, reason: "str | None") -> None:
        if key and reason is None and len(self.set_up) < FIXTURES_MAX:
            self.set_up[key] = None
        elif key and reason is not None and len(self.skipped) < FIXTURES_MAX:
            self.skipped[key] = reason.strip() if len(reason) <= REASON_MAX else ""  # cut here, a secret in it could not be hidden

    def told(self) -> dict:
        """What the last event says of them."""
        return {"fixtures": list(self.set_up), "skipped_by": self.skipped}

    def _key(self, name: str) -> str:
        """Is the same in each interpreter for a fixture that is given the same; "" where that depends on the test."""
        for fixture, _ in self._with_arguments(name):
            if "request" in fixture.argnames and fixture.scope != "session" and OF_TEST.intersection(names_in(fixture)):
                return ""
        return name[:NAME_MAX] + " " + digest(self._parts(name))

    def _parts(self, name: str) -> "list[tuple[str, str, object]]":
        return [(fixture.baseid, fixture.argname, param) for fixture, param in self._with_arguments(name)]

    def _with_arguments(self, name: str) -> "Iterator[tuple[FixtureDef, object]]":
        """A fixture and all that it is given, each with its parameter."""
        names = [name]
        for one in names:
            if one in self._last:
                yield self._last[one]
                names += [other for other in self._last[one][0].argnames if other not in names]
