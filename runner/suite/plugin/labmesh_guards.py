"""Finds the guards of tests: calls of skip in a test, its set-up or a helper. One that lets tests pass in one interpreter and skips
them in another has asked for something that only the first had.

It reads bytecode and dictionaries, when the tests are over: none of it runs code of the suite.
"""
import os
import re
import sys
from collections import namedtuple
from types import FunctionType, ModuleType

TYPE_CHECKING = False  # unittest starts sooner without typing
if TYPE_CHECKING:
    from collections.abc import Iterator, Mapping
    from types import CodeType
    from typing import Any

SKIPS = {"skip", "skipTest", "SkipTest"}
OF_MODULE = "setUpModule", "setup_module", "setup_function"
OF_CLASS = "setUpClass", "setup_class", "setUp", "asyncSetUp", "setup_method"
OF_TEST = {"_testMethodName", "id", "request"}  # by these code asks which test it runs for
DEPTH_MAX = 3  # helpers and decorators around a guard
LIBRARY = os.path.dirname(os.__file__)
FIELD = re.compile("[%{]")  # of a format

# code is the names and constants up to the call, and reason how its text begins, if that is known. A bound one has looked at self or at a fixture.
Guard = namedtuple("Guard", "code reason bound")
Step = namedtuple("Step", "op value")


def steps_of(code: "CodeType") -> "list[Step]":
    """What a function loads, and the attributes that it sets, in the order of its lines: Python 3.12 has handlers at the end."""
    path, sys.path = sys.path, [one for one in sys.path if one.startswith(LIBRARY)]  # the suite may have a dis.py
    try:
        import dis
    finally:
        sys.path = path
    starts, line, steps = dict(dis.findlinestarts(code)), 0, []
    for one in dis.get_instructions(code):
        line = starts.get(one.offset) or line
        if "LOAD_FAST" in one.opname or one.opname in ("LOAD_DEREF", "LOAD_CLOSURE"):
            steps += [(line, Step("variable", name)) for name in (one.argval if isinstance(one.argval, tuple) else [one.argval])]
        elif one.opname == "STORE_ATTR":
            steps.append((line, Step("set", one.argval)))
        elif one.opcode in dis.hasname:
            steps.append((line, Step("name", one.argval)))
        elif one.opname in ("LOAD_CONST", "LOAD_SMALL_INT") and type(one.argval) in (str, int, float, tuple):
            steps.append((line, Step("constant", one.argval)))
    return [step for _, step in sorted(steps, key=lambda pair: pair[0])]


def functions(scopes: "list[Mapping[str, Any]]", name: str) -> "list[FunctionType]":
    """Those of that name in some classes or modules."""
    found = [scope[name] for scope in scopes if name in scope]
    found = [one.__func__ if type(one) in (classmethod, staticmethod) else one for one in found]
    return [one for one in found if type(one) is FunctionType]


class Guards:
    """Those of the tests of one class, or of the test functions of a module."""

    def __init__(self, module: "ModuleType | None", kind: "type | None") -> None:
        bases = kind.__mro__ if kind else ()
        self._module: list[Mapping[str, Any]] = [vars(module)] if module else []
        self._class: list[Mapping[str, Any]] = [vars(base) for base in bases if not base.__module__.startswith(("unittest.", "builtins"))]
        self._fixtures = not any(base.__module__ == "unittest.case" for base in bases)  # whether the arguments of tests are
        self._found: dict[FunctionType, list[Guard]] = {}
        set_ups = [one for scopes, names in ((self._module, OF_MODULE), (self._class, OF_CLASS)) for name in names for one in functions(scopes, name)]
        self._shared = [guard for one in set_ups for guard in self._within(one, 1)]

    def of(self, test: str) -> "list[Guard]":
        """Those that a test comes by."""
        return self._shared + [guard for one in functions(self._class or self._module, test)[:1] for guard in self._within(one, 0)]

    def _within(self, function: FunctionType, depth: int) -> "list[Guard]":
        if function not in self._found and depth <= DEPTH_MAX:
            self._found[function] = []  # for where it names itself, as by super().setUp()
            called = {name: self._within(helper, depth + 1) for name, helper in self._helpers(function)}
            found: list[Guard] = []
            if any(called.values()) or SKIPS.intersection(function.__code__.co_names):
                found += guards_in(function, called, self._fixtures and depth == 0)
            for inner in functions([vars(function)], "__wrapped__"):
                found += self._within(inner, depth + 1)
            self._found[function] = list({ascii(guard): guard for guard in found}.values())  # once, however often helpers call one another
        return self._found.get(function, [])

    def _helpers(self, function: FunctionType) -> "Iterator[tuple[str, FunctionType]]":
        """The functions and methods without arguments that one names."""
        names, own = function.__code__.co_names, function.__globals__
        scopes = [*self._class, own, *(vars(own[name]) for name in names if type(own.get(name)) is ModuleType)]
        for name in names:
            for helper in functions(scopes, name)[:1]:
                if not arguments(helper):
                    yield name, helper


def arguments(function: FunctionType) -> "set[str]":
    code = function.__code__
    starred = bool(code.co_flags & 4) + bool(code.co_flags & 8)
    return set(code.co_varnames[:code.co_argcount + code.co_kwonlyargcount + starred]) - {"self", "cls"}


def guards_in(function: FunctionType, called: "dict[str, list[Guard]]", has_fixtures: bool) -> "Iterator[Guard]":
    """Those of a function and of the helpers that it calls, until it looks at something that may differ from test to test."""
    given, differs = {"self", "cls"}, OF_TEST.union(function.__code__.co_freevars) - {"__class__"}
    (given if has_fixtures and not function.__defaults__ else differs).update(arguments(function))
    steps, own, bound = steps_of(function.__code__), SKIPS.union(name for name in called if called[name]), False
    for at, (step, after) in enumerate(zip(steps, [*steps[1:], Step("", "")])):
        if step.op == "set":
            own.add(step.value)
        elif step.op != "constant" and step.value in differs:
            return
        elif step.op == "variable":
            bound = bound or step.value in given and after.op != "set" and after.value not in own
        elif step.op == "name" and step.value in SKIPS:
            reason = FIELD.split(after.value)[0].strip() if after.op == "constant" and isinstance(after.value, str) else ""
            yield Guard([one.value for one in steps[:at] if one.op != "variable"], reason, bound)
        elif step.op == "name":
            yield from (guard._replace(bound=bound or guard.bound) for guard in called.get(step.value, ()))
