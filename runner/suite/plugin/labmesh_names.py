"""Gives what pytest collects names that are the same on every worker."""
import os
import sys
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from typing import Any

    from pytest import File, Item


class Names:
    """Turns the ids of pytest into those that everybody else knows: they begin with the path of the file in what was sent."""

    def __init__(self, here: str) -> None:
        self.here = here
        self.root = "."  # from where pytest names what it collects, as seen from here
        self.files: dict[str, str] = {}  # by what pytest calls them: outside of its root several may be called alike, and the last counts

    def of(self, nodeid: str, file: "File | None" = None) -> str:
        if file is not None and nodeid.startswith(file.nodeid):
            self.files[file.nodeid] = self._of_file(file)
            return self.files[file.nodeid] + nodeid[len(file.nodeid):]
        at, colons, rest = nodeid.partition("::")
        if at in self.files:
            return self.files[at] + colons + rest
        return nodeid if self.root == "." or not nodeid else os.path.normpath(os.path.join(self.root, at)) + colons + rest

    def _of_file(self, file: "File") -> str:
        path = str(getattr(file, "path", None) or file.fspath)
        if not path.startswith(self.here + os.sep):
            return installed(path, file.nodeid, file.config.args)
        return file.nodeid if self.root == "." and file.nodeid else os.path.relpath(path, self.here)


def installed(path: str, nodeid: str, args: "list[str]") -> str:
    """The name of a file that --pyargs has found, at another place on each worker. To pytest it begins within the package that was
    named, and a module has none. Where several are named, that does not tell them apart."""
    top = path[:-len(nodeid) - 1] if nodeid else os.path.splitext(path)[0]
    named = {arg.partition("::")[0].replace(".", "/") for arg in args}
    own = max((name for name in named if top.endswith("/" + name)), key=len, default="")
    if own and len(named) > 1:
        return own + path[len(top):]
    return nodeid or os.path.basename(path)


def places_of(plan: dict, here: str) -> "list[tuple[str, str]]":
    """The directories that are others in each run, and what ids call them. Each comes before those that hold it."""
    above = [(os.path.normpath(os.path.join(here, up)), up) for up in ("..", "../..", "../../..")]
    return [(here, "."), (plan["temp"], "$TMPDIR")] + above


def without(places: "list[tuple[str, str]]", text: str) -> str:
    for at, word in places:
        text = text.replace(at + "/", "" if word == "." else word + "/").replace(at, word)
    return text


def measure_without(places: "list[tuple[str, str]]") -> None:
    """Pytest 9.2 numbers or hashes a parameter above 100 characters. Where the copy of the suite lies is not to count for that."""
    maker: Any = getattr(sys.modules.get("_pytest.python"), "IdMaker", None)
    plain = getattr(maker, "_apply_long_str_strategy", None)
    if plain is None or not hasattr(maker, "_idval_from_value"):
        return

    def name_of(self: "Any", value: "str | bytes", *more: object, **named: object) -> object:
        __tracebackhide__ = True
        text = str.__str__(value) if isinstance(value, str) else bytes.decode(value, "latin-1")  # no method of a subclass runs
        short = without(places, text)
        if short == text:
            return plain(self, value, *more, **named)
        free = short if isinstance(value, str) else short.encode("latin-1")
        name = plain(self, free, *more, **named)
        return self._idval_from_value(value) if name == self._idval_from_value(free) else name

    maker._apply_long_str_strategy = name_of


def only(name: str, seen: "dict[str, int]") -> str:
    """The name, or for the second of that name name[2]."""
    n = seen[name] = seen.get(name, 0) + 1
    return name if n == 1 else only("%s[%d]" % (name, n), seen)


def rename(item: "Item", nodeid: str) -> None:
    """Gives a test another id. Pytest has no way for that, and keeps it in parts since 9.2."""
    node: Any = item
    if node.nodeid != nodeid:
        node._nodeid = nodeid
    if node.nodeid != nodeid and hasattr(getattr(node, "_id", None), "parse"):
        node._id = node._id.parse(nodeid)
