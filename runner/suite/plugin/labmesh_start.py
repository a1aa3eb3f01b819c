"""Keeps the directory in which tests begin from hiding modules where `python -m pytest` would break, and `pytest` does not."""
import os
import sys
from importlib.machinery import PathFinder

from labmesh_events import here, start, unlisted

IMPORTED = 42  # an exit code that no script has by chance


def hides(library: "list[str]") -> bool:
    """Whether that directory has a module that some others have too. Tests that were installed do not count."""
    try:
        names = {file.partition(".")[0] for file in os.listdir(start)} - {"", "__init__", "conftest", "test", "tests"}
    except OSError:
        return False
    return any(all(getattr(PathFinder.find_spec(name, path), "has_location", False) for path in (library, [start])) for name in names)


def has(*names: str) -> bool:
    return any(os.path.exists(os.path.join(start, name)) for name in names)


def breaks_pytest() -> bool:
    """Whether pytest cannot be imported with the path as it is. A child tries: a module that fails may leave anything behind."""
    child = os.fork()
    if child == 0:
        try:
            null = os.open(os.devnull, os.O_RDWR)
            for stream in range(3):
                os.dup2(null, stream)
            __import__("pytest")
            os._exit(IMPORTED)
        finally:
            os._exit(1)
    return os.waitpid(child, 0)[1] >> 8 != IMPORTED


def give_way() -> None:
    """Has the standard library come before that directory where it breaks pytest. Before a package within a project, as tests/ with a
    tests/http/, what is installed comes too; so it does before a py/, since pytest needs its own. PYTHONSAFEPATH has all come first."""
    top = os.path.dirname(os.__file__)
    within = has("__init__.py") and start != here and os.path.basename(start) != "src" and not has("pyproject.toml", "setup.py", "setup.cfg")
    within = within or has("py.py", "py/__init__.py") and breaks_pytest()
    library = [at for at in sys.path if at == top or os.path.basename(at) == "lib-dynload" or within and at.endswith("-packages")]
    if os.environ.get("PYTHONSAFEPATH"):
        sys.path.append(unlisted(sys.path.pop(0)))
    elif library and hides(library) and (within or breaks_pytest()):
        sys.path.remove(start)
        sys.path.insert(sys.path.index(library[-1]) + 1, start)
