"""Spares pytest work that it repeats for each parameter of a test. It gets the answers that it would have found."""
import sys
from types import FunctionType, MethodType
from typing import TYPE_CHECKING

from labmesh_events import unseen

if TYPE_CHECKING:
    from collections.abc import Callable
    from typing import Any

unseen()
__tracebackhide__ = True


def remembered_place(find: "Callable[..., object]") -> "Callable[..., object]":
    """Pytest looks on the disk for the file of each test. Those of one function come in a row."""
    last: list[tuple[object, object]] = [(None, None)]  # its code and its place, in one piece for threads

    def place_of(obj: "Any") -> object:
        function = obj.__func__ if type(obj) is MethodType else obj
        if type(function) is not FunctionType or function.__dict__.keys() - {"pytestmark"}:  # it may stand for another
            return find(obj)
        known = last[0]
        if known[0] is not function.__code__:
            known = last[0] = function.__code__, find(obj)
        return known[1]

    return place_of


def quick_arguments(find: "Callable[..., object]") -> "Callable[..., object]":
    """Pytest 9 inspects a new function without arguments for each parameter that it sets up."""

    def arguments_of(function: "Any", **more: object) -> object:
        if type(function) is FunctionType and not (function.__dict__ or function.__code__.co_varnames):
            return ()
        return find(function, **more)

    return arguments_of


class Shortcuts:
    def pytest_collection_finish(self) -> None:
        """What a plugin has replaced by now, or this pytest lacks, stays as it is."""
        for module, name, shorter in ("_pytest.python", "getfslineno", remembered_place), ("_pytest.fixtures", "getfuncargnames", quick_arguments):
            plain = getattr(sys.modules.get(module), name, None)
            if type(plain) is FunctionType and str(plain.__module__).startswith("_pytest.") and not plain.__dict__:
                setattr(sys.modules[module], name, shorter(plain))
