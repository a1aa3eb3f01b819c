"""Keeps the directory in which tests begin from hiding modules where `python -m pytest` would break, and `pytest` does not."""
import contextlib
import os
import sys
from collections.abc import Iterator
from importlib.machinery import PathFinder

from labmesh_events import here, start, unlisted


def hides(library: "list[str]") -> bool:
    """Whether that directory has a module that some others have too. Tests that were installed do not count."""
    try:
        names = {file.partition(".")[0] for file in os.listdir(start)} - {"", "__init__", "conftest", "test", "tests"}
    except OSError:
        return False
    return any(all(getattr(PathFinder.find_spec(name, path), "has_location", False) for path in (library, [start])) for name in names)


def has(*names: str) -> bool:
    return any(os.path.exists(os.path.join(start, name)) for name in names)


@contextlib.contextmanager
def library_first() -> "Iterator[None]":
    """Has the standard library come first for a while. In a package, such as tests/ with a tests/http/, it stays so.
    Within a project that also holds for what is installed; at its top that may be another version of it.
    PYTHONSAFEPATH has all come first."""
    package, top = has("__init__.py"), os.path.dirname(os.__file__)
    within = package and start != here and not has("pyproject.toml", "setup.py", "setup.cfg")
    library = [at for at in sys.path if at == top or os.path.basename(at) == "lib-dynload" or within and at.endswith("-packages")]
    safe = os.environ.get("PYTHONSAFEPATH")
    yields = not safe and library and hides(library)
    if safe:
        sys.path.append(unlisted(sys.path.pop(0)))
    elif yields:
        sys.path.remove(start)
        sys.path.insert(sys.path.index(library[-1]) + 1, start)
    yield
    if yields and not package:
        sys.path.remove(start)
        sys.path.insert(0, start)
