"""Finds the tests of a unittest suite. Each is named file::Class::method, with the file relative to the root of the suite."""
import contextlib
import copy
import fnmatch
import itertools
import os
import re
import sys
import traceback
import unittest
import weakref
from collections.abc import Callable, Iterator
from types import ModuleType

import labmesh_events as helpers
from labmesh_modules import is_package, load, module_name
from labmesh_unrun import unrun

# In the traceback of an import: it says nothing of the suite.
OWN_FRAME = re.compile(r'^  File "(.*frozen importlib.*|<labmesh_hook>|.*/importlib/__init__.py|%s/.*)", line .*\n(    .*\n)*' % re.escape(os.path.dirname(__file__)), re.MULTILINE)


def place(path):
    """Where a file of the suite is: modules may go to another directory when they are imported."""
    return os.path.join(helpers.here, path)


def walk(path, pattern, strict, packages=True, above=()):
    """The test files below path, in order. Where unittest would come to a package, its __init__.py is one too, and a link
    to it is followed, unless that leads to a directory above. A strict walk enters packages alone, as unittest does."""
    if not os.path.isdir(place(path)):
        yield os.path.normpath(path)
        return
    own = os.path.join(path, "__init__.py")
    if packages and is_package(path) and not fnmatch.fnmatch("__init__.py", pattern):
        yield os.path.normpath(own)
        package = sys.modules.get(module_name(own)[1])
        if package is None or hasattr(package, "load_tests"):
            return  # it could not be imported, skipped itself, or says what else there is
    above += (os.path.realpath(place(path)),)
    for name in sorted(os.listdir(place(path))):
        at = os.path.join(path, name)
        if os.path.isdir(place(at)):
            within = packages and os.path.exists(place(os.path.join(at, "__init__.py")))
            if strict and not within or os.path.islink(place(at)) and (not within or os.path.realpath(place(at)) in above):
                continue
            if not name.startswith(".") and (within or name not in ("__pycache__", "node_modules")) and not os.path.exists(place(os.path.join(at, "pyvenv.cfg"))):
                yield from walk(at, pattern, strict, within, above)
        elif fnmatch.fnmatch(name, pattern) and unittest.loader.VALID_MODULE_NAME.match(name):
            yield os.path.normpath(at)


class Opaque:
    """What runs tests and does not say which. They count as one."""

    def __init__(self, runs: "Callable[[unittest.TestResult], object]") -> None:
        self._runs = runs

    def id(self) -> str:
        return getattr(self._runs, "__name__", type(self._runs).__name__)

    def __call__(self, result: unittest.TestResult) -> None:
        self._runs(result)


def has_own_way(suite: unittest.BaseTestSuite) -> bool:
    ways = "run", "__call__", "_handleClassSetUp", "_handleModuleFixture", "_tearDownPreviousClass"
    return any(getattr(type(suite), name, None) is not getattr(unittest.TestSuite, name) for name in ways)


def flatten(tests, around=()):
    """Each test, with the suites around it that run their tests in a way of their own."""
    if isinstance(tests, unittest.BaseTestSuite):
        within = list(tests)
        if has_own_way(tests):
            loader = unittest.defaultTestLoader
            if not (within or loader.testNamePatterns or type(tests) is loader.suiteClass):  # it may make its tests as it runs
                yield Opaque(tests), around
            around += (copy.copy(tests),)
            around[-1]._tests = []  # see Entry
        for test in within:
            yield from flatten(test, around)
    elif tests is not None:
        yield tests if hasattr(tests, "id") else Opaque(tests), around


def unloaded(test: object) -> bool:
    return type(test).__name__ == "_FailedTest"


def tests_of(module: ModuleType, file: str, pattern: str) -> "tuple[list, str]":
    """The tests of a module as flatten has them, and the package in which its load_tests goes on with the discovery. That finds the
    loader as amid `unittest discover`, and where it cannot load its tests so, as under `unittest MODULE`."""
    loader = unittest.defaultTestLoader  # which modules may set up otherwise
    top, name = module_name(file)
    plain, packages = loader.discover, []

    def discover(start_dir: str, pattern: str = "test*.py", top_level_dir: "str | None" = None) -> unittest.TestSuite:
        if top_level_dir is None:
            packages.append(os.path.relpath(start_dir, top).replace(os.sep, ".") + "." if os.path.isdir(start_dir) else "")
        return plain(start_dir, pattern, top_level_dir)

    def load_with(**state: object) -> list:
        vars(loader).update(state)
        try:
            return list(flatten(loader.loadTestsFromModule(module, pattern=pattern)))
        finally:
            vars(loader).update(_top_level_dir=None, _loading_packages=set())
            vars(loader).pop("discover", None)

    def badness(some: list) -> "tuple[bool, int]":
        return all(unloaded(test) for test, _ in some), sum(unloaded(test) for test, _ in some)

    found = load_with(discover=discover, _top_level_dir=top, _loading_packages=set(itertools.accumulate(name.split("."), "{}.{}".format)))
    if packages and any(unloaded(test) for test, _ in found):
        found = min(found, load_with(), key=badness)
    return found, packages[0] if packages else ""


def name_of(file, test, seen, package):
    """The name of a test. Of those of a file that have the same one, as what load_tests makes may, the second is name[2]."""
    if isinstance(test, unittest.TestCase) and hasattr(test, "_testMethodName") and type(test).__module__ != "doctest":
        holder = type(test).__qualname__
        if os.path.basename(file) == "__init__.py" and type(test).__module__ != module_name(file)[1]:
            holder = "%s.%s" % (type(test).__module__, holder)  # of what load_tests finds in the package, many may have one name
            holder = holder[len(package):] if holder.startswith(package) else holder
        name = "%s::%s::%s" % (file, holder, test._testMethodName)
    else:
        name = "%s::%s" % (file, test.id())
    seen[name] = seen.get(name, 0) + 1
    return helpers.short_id(name if seen[name] == 1 else "%s[%d]" % (name, seen[name]))


class Entry:
    """A test with its name. Unittest lets go of a test that has run, and suites count on that: what setUp has left in self may be
    a lock, a connection or the memory of a GPU. So nothing here holds one once it was taken."""

    def __init__(self, test: unittest.TestCase, name: str, suites: tuple = ()) -> None:
        self.name, self.kind, self.suites = name, type(test), suites  # those run it in a way of their own
        self.test = weakref.ref(test) if hasattr(test, "__weakref__") else lambda: test
        self._held = [test]

    def take(self) -> unittest.TestCase:
        return self._held.pop()


def collect(plan, events, opts):
    """An entry for each test that the paths of the plan name, in their order."""
    files, taken, whole = {}, set(), []
    unittest.defaultTestLoader.testNamePatterns = [p if "*" in p else "*%s*" % p for p in opts.patterns] or None
    paths = helpers.paths_of(plan, events)
    starts = [at if os.path.isdir(at) else os.path.dirname(at) for at in (os.path.normpath(place(path.partition("::")[0])) for path in paths)]
    for path in paths:
        for file in walk(path.partition("::")[0], opts.pattern, opts.discover):
            if file not in files:
                events.write("importing", id=file)
                files[file] = {}  # its tests, by the path at which they have their turn
                module = None
                try:
                    module = load(file, starts)
                    for by, *one in list(chosen(module, file, paths, opts.pattern, events)):
                        files[file].setdefault(by if "::" in by else path, []).append(one)
                    if "::" not in path and not opts.patterns:
                        whole.append((file, module, bool(files[file])))
                except KeyboardInterrupt:
                    raise
                except BaseException as e:
                    if module is None and isinstance(e, unittest.SkipTest):  # from the __init__ of a test it ends unittest
                        helpers.say_skipped(events, plan.get("share"), file, str(e))
                    else:
                        events.write("error", id=file, text=helpers.clip(OWN_FRAME.sub("", traceback.format_exc())))
            for test, name, suites in files[file].pop(path, ()):
                if id(test) in taken:  # each run of it has a verdict
                    test = copy.copy(test)
                taken.add(id(test))
                yield Entry(test, name, suites)
    for file, module, has_tests in whole:  # by now it is known which classes others build on
        with contextlib.suppress(Exception):  # of a metaclass: no hint is worth a suite
            for name in unrun(module, has_tests):
                events.write("unrun", id=helpers.short_id("%s::%s" % (file, name)))


def chosen(module: ModuleType, file: str, paths: "list[str]", pattern: str, events: helpers.Events) -> "Iterator[tuple]":
    """The tests of a module that the paths name, each with the first such path, its name and its suites. For a name that is not among
    them unittest is asked: it also takes a method that does not begin with test, and a class that load_tests leaves out."""
    found, package = tests_of(module, file, pattern)
    seen: dict[str, int] = {}
    used, paths = set(), [path for path in paths if named(path.partition("::")[0], file, "")]
    for test, suites in found:
        if unloaded(test) and not isinstance(test._exception, unittest.SkipTest):  # else it skips itself when it runs
            if not all("::" in path for path in paths):  # for a name unittest does not call load_tests
                error = test._exception
                events.write("error", id=file, text=helpers.clip("".join(traceback.format_exception(type(error), error, error.__traceback__))))
            continue
        name = name_of(file, test, seen, package)
        by = [path for path in paths if named(path, file, name)]
        if by:
            used.update(by)
            yield by[0], test, name, suites
    for path in dict.fromkeys(paths):
        at, _, node = path.partition("::")
        if node and os.path.normpath(at) == file and path not in used:
            for test, suites in flatten(unittest.defaultTestLoader.loadTestsFromName(node.replace("::", "."), module)):
                if unloaded(test):
                    events.write("error", id="%s::%s" % (file, node), text="there is no such test in %s: %s" % (file, test._exception))
                else:
                    yield path, test, name_of(file, test, seen, package), suites


def named(path, file, name):
    """Whether a path, as in dir, file.py or file.py::Class::method, names a test of a file."""
    path, _, node = path.partition("::")
    path = os.path.normpath(path)
    if path != "." and path != file and not file.startswith(path + os.sep):
        return False
    return not node or (name + "::").startswith("%s::%s::" % (file, node))
