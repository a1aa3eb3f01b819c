"""Runs or collects unittest tests by a plan, and says as an event what became of each.

Started as a program: python3 labmesh_unittest.py plan.json. A test is named
file::Class::method, with the file relative to the root of the suite.
"""
import os
import sys

HERE = os.path.dirname(os.path.abspath(__file__))
sys.path.insert(0, HERE)
import labmesh_events as helpers
import labmesh_machine as machine
from labmesh_compiled import keep_compiled
from labmesh_exit import leave
from labmesh_installed import install
from labmesh_modules import is_package, load, module_name
from labmesh_times import Stopwatch

sys.path.remove(HERE)
if __name__ == "__main__":  # a child that is spawned has the path of its parent
    helpers.enter()

import argparse
import contextlib
import copy
import fnmatch
import itertools
import traceback
import unittest
import warnings
from collections.abc import Iterator


def options(args):
    parser = argparse.ArgumentParser(prog="unittest", add_help=False)
    parser.add_argument("discover", nargs="?", choices=["discover"])
    parser.add_argument("-k", action="append", dest="patterns", default=[])
    parser.add_argument("-p", "--pattern", default="test*.py")
    parser.add_argument("-b", "--buffer", action="store_true")
    parser.add_argument("-c", "--catch", action="store_true")
    parser.add_argument("--locals", action="store_true")
    parser.add_argument("-f", "--failfast", action="store_true")
    parser.add_argument("-v", "-q", "--verbose", "--quiet", action="count")
    return parser.parse_args(args)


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


def flatten(tests, around=()):
    """Each test, with the suites around it that run their tests in a way of their own."""
    if isinstance(tests, unittest.BaseTestSuite):
        if type(tests).run is not unittest.TestSuite.run or type(tests).__call__ is not unittest.TestSuite.__call__:
            around += (tests,)
        for test in tests:
            yield from flatten(test, around)
    elif tests is not None:
        yield tests, around


def name_of(file, test, seen):
    """The name of a test. Of those of a file that have the same one, as what load_tests makes may, the second is name[2]."""
    if isinstance(test, unittest.TestCase) and hasattr(test, "_testMethodName") and type(test).__module__ != "doctest":
        holder = type(test).__qualname__
        if os.path.basename(file) == "__init__.py" and type(test).__module__ != module_name(file)[1]:
            holder = "%s.%s" % (type(test).__module__, holder)  # of what load_tests finds in the package, many may have one name
        name = "%s::%s::%s" % (file, holder, test._testMethodName)
    else:
        name = "%s::%s" % (file, test.id())
    seen[name] = seen.get(name, 0) + 1
    return helpers.short_id(name if seen[name] == 1 else "%s[%d]" % (name, seen[name]))


# How verdicts rank: what comes later in a test makes one worse, never better.
RANKS = ("passed", "skipped", "xfailed", "error", "failed")


class Result(unittest.TextTestResult):
    def __init__(self, events, plan, names, opts):
        super().__init__(unittest.TextTestRunner().stream, True, 0)  # it prints nothing, and has what a run of a test's own may use
        self.events, self.plan, self.names = events, plan, names
        self.stack, self.out = helpers.open_stack(plan), sys.stderr  # which tests may replace
        helpers.dump_on_crash(self.stack)
        self.buffer, self.tb_locals = opts.buffer, opts.locals
        self.fail_fast = opts.failfast or plan.get("fail_fast")
        self.quarantine = set(plan.get("quarantine", ()))
        self.open = None  # the newest test, whose class may still have something to tear down
        self.before = 0  # what had gone wrong when it began
        self.watch = Stopwatch(helpers.clock)
        self.tests = []  # with their names
        self.ended = {}  # name: [verdict, texts, seconds], from when it begins
        self.ran = False  # whether the open test did: one may have a run of its own that does nothing
        self.host = None  # the open test, until it has stopped: tests that nobody collected are its parts, as copies for its scenarios are
        self.unready = None  # what the class or module of the tests at hand has said in place of being set up

    # A test is over when the next begins: what its class tears down belongs to its last test.

    def settle(self):
        if self.open is None:
            return
        name, self.open = self.open, None
        helpers.unwatch()
        verdict, texts, seconds = self.ended[name]
        if verdict in ("failed", "error") and self.ran and self.wrong() == self.before:
            verdict, texts = "passed", []  # its own run has taken the failure back, as after another try
        if verdict == "passed" and not self.ran:
            verdict, texts = "skipped", ["its own run did not run it"]
        text = helpers.clip("\n".join(texts))
        self.events.write("end", id=name, verdict=verdict, seconds=round(seconds, 6), text=text)

    def wrong(self) -> int:
        """How much there is that makes unittest fail."""
        return len(self.failures) + len(self.errors) + len(self.unexpectedSuccesses)

    def expect(self, name):
        """What happens from here on is for that test."""
        self.host = None
        self.events.write("start", id=name)
        helpers.watch(self.stack, self.plan.get("timeout"))

    def begin(self, test, said=0):
        """A test begins with what is set up for its class and its module. Said counts what has gone wrong with it already."""
        name = self.names.get(id(test)) or test.id()
        if name in self.ended:
            return
        self.settle()
        self.ended[name] = ["passed", [], 0.0]
        self.open, self.ran = name, False
        self.before = self.wrong() - said
        self.expect(name)
        self.host = test if id(test) in self.names else None
        self.watch.skip()
        self.watch.own = 0
        if self.unready and self.unready[0](test):
            self.ended[name][:2] = self.unready[1], [self.unready[2]]
        else:
            self.unready = None

    def whose(self, test: unittest.TestCase) -> unittest.TestCase:
        """The test that has the verdict for one."""
        part = self.host is not None and isinstance(test, unittest.TestCase) and id(test) not in self.names
        return self.host if part else test

    def startTest(self, test):
        self.begin(self.whose(test))
        self.ran = True
        super().startTest(test)

    def addSuccess(self, test):
        self.ran = True
        super().addSuccess(test)

    def stopTest(self, test):
        if test is self.host:
            self.host = None
        if self.open:
            entry = self.ended[self.open]
            self.watch.lap()
            entry[2] = self.watch.own
            if self.fail_fast and entry[0] in ("failed", "error") and self.open not in self.quarantine:
                self.shouldStop = True
        super().stopTest(test)

    def say(self, test, verdict, text, shown=True):
        test = self.whose(test)
        name = self.names.get(id(test))
        if name is None:
            self.outside(test, text)
        else:
            self.begin(test, verdict in ("failed", "error"))  # unless it has: some are skipped without a start
            entry = self.ended[name]
            entry[0] = max(entry[0], verdict, key=RANKS.index)
            entry[1].append(text)
        if shown:
            self.out.write("=" * 70 + "\n%s: %s\n" % (verdict, name or test) + "-" * 70 + "\n" + text + "\n")
            self.out.flush()
            helpers.until_read(self.out)

    def outside(self, holder, text):
        """What a class or a module set up or tore down went wrong."""
        what = holder.id()  # setUpClass (module.Class)
        if what.startswith("tearDown") and self.open:
            entry = self.ended[self.open]
            if entry[0] in ("failed", "error"):  # suite/teardown.go reads these: what comes first is what the verdict is for
                entry[1].append("in teardown: %s\n%s" % (what, text))
            else:
                own = "" if entry[0] == "passed" else "\nthis test: " + entry[0]
                entry[0] = "error"
                entry[1].insert(0, "in teardown: %s%s\n%s" % (what, own, text))
            return
        self.not_set_up(what, "error", what + "\n" + text)

    def not_set_up(self, what: str, verdict: str, text: str) -> None:
        """Gives a verdict to the tests that come next, as far as they are of the class or module that what is about, as in
        setUpClass (module.Class). A function may make many classes of one name."""
        scope = what.partition(" (")[2][:-1]
        come = [(test, name) for test, name in self.tests if name not in self.ended or (name == self.open and not self.ran)]
        first = next((type(test) for test, _ in come if scope in (type(test).__module__, unittest.util.strclass(type(test)))), None)

        def within(test: unittest.TestCase) -> bool:
            return type(test) is first or type(test).__module__ == scope

        self.unready = within, verdict, text  # also for those that are taken on later
        for test, name in itertools.takewhile(lambda one: within(one[0]), itertools.dropwhile(lambda one: not within(one[0]), come)):
            self.begin(test)
            self.ended[name][:2] = verdict, [text]
        self.settle()

    def addError(self, test, err):
        super().addError(test, err)
        self.say(test, "error", self._exc_info_to_string(err, test))

    def addFailure(self, test, err):
        super().addFailure(test, err)
        self.say(test, "failed", self._exc_info_to_string(err, test))

    def addSkip(self, test, reason):
        super().addSkip(test, reason)
        if isinstance(test, unittest.case._SubTest):  # the test goes on
            entry = self.ended[self.open]
            entry[0] = max(entry[0], "skipped", key=RANKS.index)
            entry[1].append("%s: %s" % (test._subDescription(), reason))
            return
        if id(self.whose(test)) not in self.names:  # a class or a module
            if not test.id().startswith("tearDown"):  # else its tests have run
                self.not_set_up(test.id(), "skipped", str(reason))
            return
        self.say(test, "skipped", str(reason), False)

    def addExpectedFailure(self, test, err):
        super().addExpectedFailure(test, err)
        self.say(test, "xfailed", self._exc_info_to_string(err, test), False)

    def addUnexpectedSuccess(self, test):
        super().addUnexpectedSuccess(test)
        self.say(test, "failed", "unexpected success: it is marked as an expected failure, and passed")

    def addSubTest(self, test, subtest, err):
        super().addSubTest(test, subtest, err)
        if err is not None:
            failed = issubclass(err[0], test.failureException)
            self.say(test, "failed" if failed else "error", "%s\n%s" % (subtest._subDescription(), self._exc_info_to_string(err, test)))


def name_in(entry):
    return entry[1]


TOGETHER_MAX = 1000  # tests that a suite runs in a way of its own at once: nobody else takes them over


class Whole(unittest.BaseTestSuite):
    """A suite with a run of its own, and its tests with their names: each has a verdict, whatever it does."""

    def __init__(self, suites, tests):
        super().__init__(suites)
        self.named = tests

    def run(self, result):
        verdict, text = "skipped", "its suite did not run it"
        try:
            super().run(result)
        except Exception:
            verdict, text = "error", "in the run of its suite: " + traceback.format_exc()
        for test, name in self.named:
            if name not in result.ended and not result.shouldStop:
                result.say(test, verdict, text, verdict == "error")
        return result


class Suite(unittest.TestSuite):
    """Says when what belongs to one test is over and what belongs to the next begins."""

    _last = _next = None
    _cleanup = False

    def __init__(self, tests, claims, around, result, every):
        """The tests come with their names, and around has the suites of some, by the ids of the tests. Every is the whole suite."""
        super().__init__()
        self.all, self.claims, self.around, self.result = tests, claims, around, result
        claims.together = self.together
        self.before = {id(test): before for (before, _), (test, _) in zip(every, every[1:])}

    def __iter__(self):
        """Each test when it is its turn, without those that others run by now. Those of a suite with a run of its own are left to it."""
        at = 0
        while True:
            self.claims.next(self.all, at)
            if at >= len(self.all):
                return
            group = self.all[at:at + self.together(self.all, at)]
            at += len(group)
            first, name = group[0]
            if self.suite_of(group[0]) is None:
                yield first
                continue
            self.result.expect(name)  # what the suite sets up is for it
            yield Whole(self.nested(group), group)

    def suite_of(self, entry, depth=0):
        """The suite that runs a test in a way of its own, or the next one within; None where there is none."""
        around = self.around.get(id(entry[0]), ())
        return around[depth] if depth < len(around) else None

    def together(self, tests, at):
        """How many tests from that place on one suite runs in a way of its own; 1 where there is none."""
        own, n = self.suite_of(tests[at]), 1
        while own is not None and n < TOGETHER_MAX and at + n < len(tests) and self.suite_of(tests[at + n]) is own:
            n += 1
        return n

    def nested(self, tests, depth=0):
        """Tests within the suites that run them."""
        for _, some in itertools.groupby(tests, lambda entry: id(self.suite_of(entry, depth))):
            some = list(some)
            own = self.suite_of(some[0], depth)
            if own is None:
                yield from (test for test, _ in some)
            else:
                own = copy.copy(own)
                own._tests = list(self.nested(some, depth + 1))
                yield own

    @contextlib.contextmanager
    def timed(self, test: "unittest.TestCase | None", scope: str, what: str) -> "Iterator[None]":
        """Is around what unittest does for the class or the module of a test. It counts for the test where that is their first."""
        name, before = self.result.names.get(id(test), ""), type(self.before.get(id(test)))
        if scope == "class":
            holder, first = name.rpartition("::")[0], before is not type(test)
        else:
            holder, first = name.partition("::")[0], before.__module__ != type(test).__module__
        self.result.watch.enter(holder, what, first)
        try:
            yield
        finally:
            self.result.watch.leave()

    def _handleModuleFixture(self, test: unittest.TestCase, result: Result) -> None:
        with self.timed(test, "module", "up"):
            super()._handleModuleFixture(test, result)

    def _handleClassSetUp(self, test: unittest.TestCase, result: Result) -> None:
        with self.timed(test, "class", "up"):
            super()._handleClassSetUp(test, result)
        self._last = test

    def _tearDownPreviousClass(self, test, result):
        with self.timed(self._last, "class", "down"):
            super()._tearDownPreviousClass(test, result)
        self._next = test
        if test is not None and self._get_previous_module(result) == type(test).__module__:
            result.settle()
            result.begin(test)

    def _handleModuleTearDown(self, result):
        with self.timed(self._last, "module", "down"):
            super()._handleModuleTearDown(result)
        result.settle()
        if self._next is not None:
            result.begin(self._next)


def clean_up(result: Result) -> None:
    """Tears down the class and the module of a test that was interrupted, as unittest does when it stops at a failure."""
    if result.ran:
        plain, unheard = unittest.TestSuite(), unittest.TestResult()
        unheard._previousTestClass = result._previousTestClass
        plain._tearDownPreviousClass(None, unheard)
        plain._handleModuleTearDown(unheard)


def collect(plan, events, opts, around):
    """Each test that the paths of the plan name, with its own name. Around takes the suites that run it, by its id."""
    loader, seen_files, taken = unittest.defaultTestLoader, set(), {}  # which modules may set up otherwise
    loader.testNamePatterns = [p if "*" in p else "*%s*" % p for p in opts.patterns] or None
    paths = helpers.paths_of(plan, events)
    starts = [at if os.path.isdir(at) else os.path.dirname(at) for at in (os.path.normpath(place(path.partition("::")[0])) for path in paths)]
    for path in paths:
        for file in walk(path.partition("::")[0], opts.pattern, opts.discover):
            if file in seen_files:
                continue
            seen_files.add(file)
            events.write("importing", id=file)
            found, seen = [], {}
            try:
                module = load(file, starts)
                found = list(flatten(loader.loadTestsFromModule(module, pattern=opts.pattern)))
            except unittest.SkipTest as e:
                helpers.say_skipped(events, plan.get("share"), file, str(e))
            except KeyboardInterrupt:
                raise
            except BaseException:
                events.write("error", id=file, text=helpers.clip(traceback.format_exc()))
            for test, suites in found:
                if type(test).__name__ == "_FailedTest":
                    events.write("error", id=file, text=helpers.clip(str(getattr(test, "_exception", test))))
                    continue
                name = name_of(file, test, seen)
                if any(named(path, file, name) for path in paths):
                    if id(test) in taken:  # each run of it has a verdict
                        test = copy.copy(test)
                    taken[id(test)] = test
                    if suites:
                        around[id(test)] = suites
                    yield test, name


def named(path, file, name):
    """Whether a path, as in dir, file.py or file.py::Class::method, names a test of a file."""
    path, _, node = path.partition("::")
    path = os.path.normpath(path)
    if path != "." and path != file and not file.startswith(path + os.sep):
        return False
    return not node or (name + "::").startswith("%s::%s::" % (file, node))


def main():
    plan = helpers.load_plan()
    install(plan)
    keep_compiled(plan["compiled"])
    events = helpers.Events(plan["events"])
    events.write("python", minor=sys.version_info.minor)
    opts = options(plan.get("args") or [])
    sys.argv[:] = [os.path.basename(sys.executable) + " -m unittest", *plan.get("args", ())]  # as unittest leaves it
    share, every, tests, around = plan.get("share"), [], [], {}
    claims = helpers.Claims(plan, events, name_in)
    if plan.get("collect") or share:
        events.write("modules", modules=machine.modules(helpers.here))
        for test, name in collect(plan, events, opts, around):
            every.append((test, name))
            if machine.decorated(type(test), getattr(test, "_testMethodName", "")):
                events.write("marked", id=name)
            if not share or helpers.in_share(share, name):
                events.write("item", id=name)
                tests.append((test, name))
    else:
        every = list(collect(plan, events, opts, around))
        for at, name in helpers.find_by_place(plan.get("places") or {}, [name for _, name in every]).items():
            every[at] = every[at][0], name
        want = set(plan["cases"])
        tests = [(test, name) for test, name in every if name in want]
    if share:
        claims.know(every)
        helpers.list_all(plan, events, [name for _, name in every])
    code, setups = 0, {}
    if not plan.get("collect"):
        have = {name for _, name in tests}
        for name in plan.get("cases", ()):
            if name not in have:
                events.write("missing", id=name)
        result = Result(events, plan, {id(test): name for test, name in every}, opts)
        events.write("collected")
        result.tests = tests
        try:
            with warnings.catch_warnings():
                if not sys.warnoptions:
                    warnings.simplefilter("default")  # as python3 -m unittest does: tests may count warnings
                result.startTestRun()  # which modules may have replaced, to set up what all share
                Suite(tests, claims, around, result, every)(result)
                result.settle()
                result.stopTestRun()
        except KeyboardInterrupt:
            events.write("interrupted", text="KeyboardInterrupt")
            clean_up(result)
            events.write("done", code=130)
            raise
        code, setups = 0 if result.wasSuccessful() else 1, result.watch.setups()
    events.write("done", code=code, setups=setups)
    leave(events, code)


if __name__ == "__main__":  # children that are spawned import this file too
    main()
