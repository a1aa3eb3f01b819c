"""Imports the files of a unittest suite under the names that they have at home.

There the command decides: `python -m unittest` counts from where it is typed, `discover -s DIR` from DIR. Most suites run either way,
and a name begins at the first directory above the file that is no package. For the others their imports say what they need.
"""
import contextlib
import fnmatch
import functools
import importlib
import importlib.machinery
import importlib.util
import os
import re
import sys
from collections.abc import Iterator
from types import ModuleType

from labmesh_events import here, start, unlisted

RELATIVE = re.compile(rb"^[ \t]*(?:lazy )?from[ \t]+(\.+)[\w.]*[ \t]+import\b", re.MULTILINE)
DEFINED = re.compile(rb"^(?:class|def) +(\w+)", re.MULTILINE)
GIVEN = [os.path.abspath(entry) for entry in sys.path]  # before any test has added to it


def sources(top: str) -> "Iterator[tuple[int, bytes]]":
    """The text of the files of tests in a directory and its packages, each with how many packages are around it."""
    for at, dirs, files in os.walk(top):
        dirs[:] = [name for name in dirs if os.path.exists(os.path.join(at, name, "__init__.py"))]
        for name in files:
            path = os.path.join(at, name)
            if name.endswith(".py") and "test" in os.path.relpath(path, here) and os.path.isfile(path) and os.access(path, os.R_OK):
                with open(path, "rb") as f:
                    yield at[len(top):].count(os.sep), f.read()


@functools.lru_cache(maxsize=None)
def reach_out(top: str) -> bool:
    """Whether relative imports of tests take a directory for a package."""
    return any(len(dots) > depth for depth, text in sources(top) for dots in RELATIVE.findall(text))


@functools.lru_cache(maxsize=None)
def name_module(top: str, module: str) -> bool:
    """Whether tests in a directory import a module, or name something in it as mock.patch takes that."""
    named = re.compile(rb"""^[ \t]*(lazy )?(from|import)[ \t]+%s\b|["']%s\.\w+\.""" % (2 * (re.escape(os.fsencode(module)),)), re.MULTILINE)
    return any(named.search(text) for _, text in sources(top))


def outermost(package: str) -> str:
    """The name of the package that holds one and is in no other."""
    while os.path.dirname(package).startswith(here + os.sep) and os.path.exists(os.path.join(os.path.dirname(package), "__init__.py")):
        package = os.path.dirname(package)
    return os.path.basename(package)


@functools.lru_cache(maxsize=None)
def name_themselves(top: str) -> bool:
    """Whether a file of tests in a directory calls its own module by a name without a package: in mock.patch("test_a.X"), or in
    "test_a.X" for a class or function that the code under test is to import."""
    for name in fnmatch.filter(os.listdir(top), "*test*.py"):
        own = re.escape(os.fsencode(name[:-len(".py")]))
        with contextlib.suppress(OSError), open(os.path.join(top, name), "rb") as f:
            text = f.read()
            if re.search(rb"""patch[\w.]*\(\s*["']%s\.""" % own, text):
                return True
            named = set(re.findall(rb"""["']%s[.:](\w+)["']""" % own, text))
            if named and named.intersection(DEFINED.findall(text)) and not name_module(top, outermost(top)):
                return True
    return False


def is_package(path: str) -> bool:
    """Whether a directory is part of the names of its modules. One from which unittest counts at home is only where it must be."""
    path = os.path.normpath(os.path.join(here, path))
    if not os.path.exists(os.path.join(path, "__init__.py")) or "." in os.path.basename(path):
        return False
    if path == here or name_themselves(path):
        return reach_out(path)
    return path != start or reach_out(path) or name_module(path, outermost(path))


@functools.lru_cache(maxsize=None)
def namespace(base: str, top: str) -> "tuple[str, ...]":
    """The way from base to a directory that is no package, where its tests take it for one all the same."""
    parts = tuple(os.path.relpath(top, base).split(os.sep))
    if top in GIVEN or parts[0] in sys.builtin_module_names or not all(part.isidentifier() for part in parts):
        return ()
    found = importlib.machinery.PathFinder.find_spec(parts[0])
    if os.path.join(base, parts[0]) not in (getattr(found, "submodule_search_locations", None) or ()):
        return ()  # another module has that name
    return parts if reach_out(top) or name_module(top, ".".join(parts)) else ()


def module_name(file: str) -> "tuple[str, str]":
    """The directory that is to be on the path for a file of the suite, and the name of its module."""
    top = beside = os.path.dirname(os.path.normpath(os.path.join(here, file)))
    parts = [os.path.splitext(os.path.basename(file))[0]]
    while is_package(top):
        parts.insert(0, os.path.basename(top))
        top = os.path.dirname(top)
    base = start if namespace(start, top) else here
    above = namespace(base, top)
    parts[:0] = above
    if parts[-1] == "__init__" and len(parts) > 1:
        parts.pop()
    return base if above and top != beside else top, ".".join(parts)


def imported(name: str, starts: "list[str]") -> ModuleType:
    """Imports a module. Where it needs one that is in a directory which was named, that comes on the path, as by discover -s."""
    while True:
        try:
            return importlib.import_module(name)
        except ModuleNotFoundError as e:
            more = [at for at in starts if at not in sys.path and e.name and "." not in e.name
                    and importlib.machinery.PathFinder.find_spec(e.name, [at])]
            if not more:
                raise
        sys.path.append(more[0])


def load(file: str, starts: "list[str]") -> ModuleType:
    """The module of a file of the suite. Starts are the directories that the command line names, or has files of."""
    top, name = module_name(file)
    if top not in sys.path and unlisted(top) not in sys.path:
        sys.path.insert(0, top)
    path = os.path.join(here, file)
    known = sys.modules.get(name) or imported(name, starts)
    found = os.path.realpath(getattr(known, "__file__", None) or "")
    if found == os.path.realpath(path):
        return known
    if found == os.path.realpath(os.path.join(os.path.splitext(path)[0], "__init__.py")):
        raise ImportError("%s is hidden by the package of the same name beside it: rename one of them" % file)
    name = "labmesh_%s_%d" % (name.replace(".", "_"), len(sys.modules))  # another file has that name
    spec = importlib.util.spec_from_file_location(name, path)
    if spec is None or spec.loader is None:
        raise ImportError("%s is no module of Python" % file)
    module = importlib.util.module_from_spec(spec)
    sys.modules[name] = module
    spec.loader.exec_module(module)
    return module
