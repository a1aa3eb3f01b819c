"""Lists directories in one order on all workers, while the tests of a suite are collected.

Tests that are made from the files of a directory are often numbered, as test_load[path0]. Each file system has an order of its own,
so with that one file would be tested twice, and another never (decision 54).
"""
import os
import sys
import zlib
from functools import update_wrapper

from labmesh_events import here, unseen

TYPE_CHECKING = False  # unittest starts sooner without typing
if TYPE_CHECKING:
    from collections.abc import Callable
    from typing import Any, Self

DIGITS = 6  # of an entry in the order; cmd/labmesh/detect/order.go writes it
KEEPERS = (("pathlib", "_NormalAccessor"), ("glob", "_StringGlobber"))  # have what os had when they were imported, in some Pythons


class Entries:
    """What os.scandir returns."""

    def __init__(self, entries: "list[os.DirEntry]") -> None:
        self._entries = iter(entries)

    def __iter__(self) -> "Entries":
        return self

    def __next__(self) -> "os.DirEntry":
        return next(self._entries)

    def __enter__(self) -> "Self":
        return self

    def __exit__(self, *_: object) -> None:
        self.close()

    def close(self) -> None:
        self._entries = iter(())


class Lister:
    """Stands for a function of os. Modules may keep it, so it is like that in all else: a class does not make a method of it."""

    def __init__(self, plain: "Any", ordered: "Callable[[Any], Any]") -> None:
        update_wrapper(self, plain)
        self.plain, self.ordered = plain, ordered

    def __call__(self, *args: "Any", **named: "Any") -> "Any":
        __tracebackhide__ = True
        found = self.ordered(args[0] if args else named.get("path")) if len(args) + len(named) < 2 and set(named) <= {"path"} else None
        return self.plain(*args, **named) if found is None else found

    @property  # type: ignore[misc]
    def __class__(self) -> type:  # pyfakefs looks for such functions in modules
        return type(self.plain)

    def __repr__(self) -> str:
        return repr(self.plain)

    def __eq__(self, other: object) -> bool:  # os.supports_fd has it
        return other is self or other is self.plain

    def __hash__(self) -> int:
        return hash(self.plain)

    def __reduce__(self) -> "tuple[Any, ...]":
        return tuple.__getitem__, ((self.plain,), 0)


class Listing:
    """From now until it is stopped, entries come as they do where the suite was submitted; those of which that is not known follow, by name."""

    def __init__(self) -> None:
        order = os.environ.pop("MESH_TEST_ORDER", "")
        self._ranks = {order[at:at + DIGITS]: at for at in range(0, len(order), DIGITS)}
        self._last, self._root, self._on = len(order), os.path.realpath(here) + os.sep, True
        self._listers = {"listdir": Lister(os.listdir, self._listdir), "scandir": Lister(os.scandir, self._scandir)}
        for name, lister in self._listers.items():
            replace(name, lister.plain, lister)

    def stop(self) -> None:
        self._on = False
        for name, lister in self._listers.items():
            replace(name, lister, lister.plain)

    def pytest_collection_finish(self) -> None:
        self.stop()

    def _key(self, path: "Any") -> "Callable[[Any], Any] | None":
        """By what the names in a directory are sorted; None for one that stays as it is."""
        if not self._on:
            return None
        try:
            path = os.fsdecode("." if path is None else path)
            directory = os.path.realpath(path) + os.sep
        except Exception:  # it is a descriptor, or os says what is wrong with it
            return None
        if not directory.startswith(self._root):
            return None if path in sys.path else os.fsencode  # plugins are loaded in the order of what is installed
        before = os.fsencode(directory[len(self._root):])

        def key(name: "Any") -> "tuple[int, bytes]":
            name = os.fsencode(name)
            return self._ranks.get("%06x" % (zlib.crc32(before + name) & 0xFFFFFF), self._last), name

        return key

    def _listdir(self, path: "Any") -> "list | None":
        __tracebackhide__ = True
        key = self._key(path)
        return None if key is None else sorted(self._listers["listdir"].plain(path), key=key)

    def _scandir(self, path: "Any") -> "Entries | None":
        __tracebackhide__ = True
        key = self._key(path)
        if key is None:
            return None
        with self._listers["scandir"].plain(path) as entries:
            return Entries(sorted(entries, key=lambda entry: key(entry.name)))


def replace(name: str, old: object, new: "Any") -> None:
    """Replaces a function in os, and in the modules that took it from there, unless the suite has."""
    for one in [os] if type(new) is Lister else list(sys.modules.values()):
        if type(one) is type(os) and vars(one).get(name) is old:  # another kind of module may load at a look
            setattr(one, name, new)
    for module, keeper in KEEPERS:
        kept = getattr(sys.modules.get(module), keeper, None)
        has = getattr(kept, name, None)
        if has is old or getattr(has, "__wrapped__", None) is old:  # as Python 3.6 has it
            setattr(kept, name, staticmethod(new))


unseen()
