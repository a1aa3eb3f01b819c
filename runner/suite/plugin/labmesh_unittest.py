"""Runs or collects unittest tests by a plan, and says as an event what became of each.

Started as a program: python3 labmesh_unittest.py plan.json.
"""
import os
import sys

HERE = os.path.dirname(os.path.abspath(__file__))
sys.path.insert(0, HERE)
import labmesh_events as helpers
import labmesh_machine as machine
import labmesh_modules  # noqa: F401  # it notes the path before that changes
from labmesh_compiled import keep_compiled
from labmesh_exit import leave
from labmesh_installed import install
from labmesh_times import Stopwatch

sys.path.remove(HERE)
if __name__ == "__main__":  # a child that is spawned has the path of its parent
    helpers.enter()

import argparse
import contextlib
import copy
import itertools
import traceback
import unittest
import warnings
from collections.abc import Iterator

sys.path.append(HERE)  # not earlier: unittest is to find the suite's own modules first, as at home
from labmesh_discovery import Entry, collect

sys.path.pop()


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


# How verdicts rank: what comes later in a test makes one worse, never better.
RANKS = ("passed", "skipped", "xfailed", "error", "failed")


class Result(unittest.TextTestResult):
    def __init__(self, events, plan, every, opts):
        super().__init__(unittest.TextTestRunner().stream, True, 0)  # it prints nothing, and has what a run of a test's own may use
        self.events, self.plan, self.entries = events, plan, {id(entry.test()): entry for entry in every}
        self.stack, self.out = helpers.open_stack(plan), sys.stderr  # which tests may replace
        helpers.dump_on_crash(self.stack)
        self.buffer, self.tb_locals = opts.buffer, opts.locals
        self.fail_fast = opts.failfast or plan.get("fail_fast")
        self.quarantine = set(plan.get("quarantine", ()))
        self.open = None  # the newest test, whose class may still have something to tear down
        self.before = 0  # what had gone wrong when it began
        self.run_before = 0  # and how many had run
        self.watch = Stopwatch(helpers.clock)
        self.tests = []  # the entries of those to run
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
        if verdict == "passed" and self.wrong() > self.before:  # its own run may have copied that from another result
            for bad, listed in ("error", self.errors), ("failed", self.failures):
                for test, why in listed:
                    if getattr(self.entry_of(test), "name", None) == name:
                        verdict, texts = bad, [*texts, str(why)]
        if verdict == "passed" and not self.ran and self.testsRun == self.run_before:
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

    def entry_of(self, test: object) -> "Entry | None":
        """That of a test which was collected."""
        entry = self.entries.get(id(test))
        return entry if entry and entry.test() is test else None  # else another object has its address by now

    def begin(self, entry, said=0):
        """A test begins with what is set up for its class and its module. Said counts what has gone wrong with it already."""
        name = entry.name
        if name in self.ended:
            return
        self.settle()
        self.ended[name] = ["passed", [], 0.0]
        self.open, self.ran = name, False
        self.before, self.run_before = self.wrong() - said, self.testsRun
        self.expect(name)
        self.host = self.entry_of(entry.test())
        self.watch.skip()
        self.watch.own = 0
        if self.unready and self.unready[0](entry):
            self.ended[name][:2] = self.unready[1], [self.unready[2]]
        else:
            self.unready = None

    def whose(self, test: unittest.TestCase) -> "Entry | None":
        """The test that has the verdict for one, if any was collected."""
        return self.entry_of(test) or (self.host if isinstance(test, unittest.TestCase) else None)

    def startTest(self, test):
        self.begin(self.whose(test) or Entry(test, test.id()))
        self.ran = True
        super().startTest(test)

    def addSuccess(self, test):
        self.ran = True
        super().addSuccess(test)

    def stopTest(self, test):
        if self.entry_of(test) is self.host:
            self.host = None
        if self.open:
            entry = self.ended[self.open]
            self.watch.lap()
            entry[2] = self.watch.own
            if self.fail_fast and entry[0] in ("failed", "error") and self.open not in self.quarantine:
                self.shouldStop = True
        super().stopTest(test)

    def say(self, test, verdict, text, shown=True):
        own = test if isinstance(test, Entry) else self.whose(test)
        name = own and own.name
        if name is None:
            self.outside(test, text)
        else:
            self.begin(own, verdict in ("failed", "error"))  # unless it has: some are skipped without a start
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
        elif (what.startswith("tearDown") or not self.not_set_up(what, "error", what + "\n" + text)) and self.ended:
            file = list(self.ended)[-1].partition("::")[0]  # its tests have their verdicts, as those of a class that skipped itself
            self.events.write("end", id=file, of=file, verdict="error", seconds=0, text=helpers.clip("in teardown: %s\n%s" % (what, text)))

    def not_set_up(self, what: str, verdict: str, text: str) -> bool:
        """Gives a verdict to the tests that come next, as far as they are of the class or module that what is about, as in
        setUpClass (module.Class), and returns whether there are any. A function may make many classes of one name."""
        scope = what.partition(" (")[2][:-1]
        come = [entry for entry in self.tests if entry.name not in self.ended or (entry.name == self.open and not self.ran)]
        first = next((entry.kind for entry in come if scope in (entry.kind.__module__, unittest.util.strclass(entry.kind))), None)
        if first is None:
            return False

        def within(entry: Entry) -> bool:
            return entry.kind is first or entry.kind.__module__ == scope

        self.unready = within, verdict, text  # also for those that are taken on later
        for entry in itertools.takewhile(within, itertools.dropwhile(lambda one: not within(one), come)):
            self.begin(entry)
            self.ended[entry.name][:2] = verdict, [text]
        self.settle()
        return True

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
        if self.whose(test) is None:  # a class or a module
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


def result_class() -> "type[Result]":
    """Result, on top of the class that a module has given to the runner of unittest: that may fail what leaks, or is skipped."""
    own = unittest.TextTestRunner.resultclass
    if isinstance(own, type) and issubclass(own, unittest.TestResult) and own not in Result.__mro__:
        return type("Result", (Result, own), {})
    return Result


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
        for entry in self.named:
            if entry.name not in result.ended and not result.shouldStop:
                result.say(entry, verdict, text, verdict == "error")
        return result


class Suite(unittest.TestSuite):
    """Says when what belongs to one test is over and what belongs to the next begins."""

    _last = _next = None
    _cleanup = False

    def __init__(self, tests, claims, result, every):
        """Takes the entries of the tests to run, and of every one in the suite."""
        super().__init__()
        self.all, self.claims, self.result = tests, claims, result
        claims.together = self.together
        self.before = {entry: before.kind for before, entry in zip(every, every[1:])}

    def __iter__(self):
        """Each test when it is its turn, without those that others run by now. Those of a suite with a run of its own are left to it."""
        at = 0
        while True:
            self.claims.next(self.all, at)
            if at >= len(self.all):
                yield unittest.BaseTestSuite()  # the loop of run holds what it had last while it tears down
                return
            group = self.all[at:at + self.together(self.all, at)]
            at += len(group)
            if self.suite_of(group[0]) is None:
                yield group[0].take()
                continue
            self.result.expect(group[0].name)  # what the suite sets up is for it
            yield Whole(self.nested(group), group)

    def suite_of(self, entry, depth=0):
        """The suite that runs a test in a way of its own, or the next one within; None where there is none."""
        return entry.suites[depth] if depth < len(entry.suites) else None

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
                yield from (entry.take() for entry in some)
            else:
                own = copy.copy(own)
                own._tests = list(self.nested(some, depth + 1))
                yield own

    @contextlib.contextmanager
    def timed(self, entry: "Entry | None", scope: str, what: str) -> "Iterator[None]":
        """Is around what unittest does for the class or the module of a test. It counts for the test where that is their first."""
        name, kind, before = entry.name if entry else "", entry.kind if entry else object, self.before.get(entry, object)
        if scope == "class":
            holder, first = name.rpartition("::")[0], before is not kind
        else:
            holder, first = name.partition("::")[0], before.__module__ != kind.__module__
        self.result.watch.enter(holder, what, first)
        try:
            yield
        finally:
            self.result.watch.leave()

    @contextlib.contextmanager
    def tears_down(self, scope: str, what: "str | None") -> "Iterator[None]":
        """Says what is torn down, if anything: a crash in there is not the last test's alone."""
        if what:
            self.result.events.write("tear down", text=what)
        with self.timed(self._last, scope, "down"):
            yield
        if what:
            self.result.events.write("tear down")

    def _handleModuleFixture(self, test: unittest.TestCase, result: Result) -> None:
        with self.timed(self._next, "module", "up"):
            super()._handleModuleFixture(test, result)

    def _handleClassSetUp(self, test: unittest.TestCase, result: Result) -> None:
        with self.timed(self._next, "class", "up"):
            super()._handleClassSetUp(test, result)
        self._last = self._next

    def _tearDownPreviousClass(self, test, result):
        before = result._previousTestClass
        with self.tears_down("class", None if before in (None, type(test)) else "tearDownClass (%s)" % unittest.util.strclass(before)):
            super()._tearDownPreviousClass(test, result)
        self._next = result.entry_of(test)
        if test is not None and self._get_previous_module(result) == type(test).__module__:
            result.settle()
            result.begin(self._next)

    def _handleModuleTearDown(self, result):
        before = self._get_previous_module(result)
        with self.tears_down("module", before and "tearDownModule (%s)" % before):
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


def main():
    plan = helpers.load_plan()
    install(plan)
    keep_compiled(plan["compiled"])
    events = helpers.Events(plan["events"])
    events.write("python", minor=sys.version_info.minor)
    opts = options(plan.get("args") or [])
    sys.argv[:] = [os.path.basename(sys.executable) + " -m unittest", *plan.get("args", ())]  # as unittest leaves it
    share, every, tests = plan.get("share"), [], []
    claims = helpers.Claims(plan, events, lambda entry: entry.name)
    if plan.get("collect") or share:
        events.write("modules", modules=machine.modules(helpers.here))
        for entry in collect(plan, events, opts):
            every.append(entry)
            if machine.decorated(entry.kind, getattr(entry.test(), "_testMethodName", "")):
                events.write("marked", id=entry.name)
            if not share or helpers.in_share(share, entry.name):
                events.write("item", id=entry.name)
                tests.append(entry)
    else:
        every = list(collect(plan, events, opts))
        for at, name in helpers.find_by_place(plan.get("places") or {}, [entry.name for entry in every]).items():
            every[at].name = name
        want = set(plan["cases"])
        tests = [entry for entry in every if entry.name in want]
    if share:
        claims.know(every)
        helpers.list_all(plan, events, [entry.name for entry in every])
    code, setups = 0, {}
    if not plan.get("collect"):
        have = {entry.name for entry in tests}
        for name in plan.get("cases", ()):
            if name not in have:
                events.write("missing", id=name)
        result = result_class()(events, plan, every, opts)
        events.write("collected")
        result.tests = tests
        try:
            with warnings.catch_warnings():
                if not sys.warnoptions:
                    warnings.simplefilter("default")  # as python3 -m unittest does: tests may count warnings
                result.startTestRun()  # which modules may have replaced, to set up what all share
                Suite(tests, claims, result, every)(result)
                result.settle()
                result.stopTestRun()
                result.stream.flush()  # unittest fails where a test has closed that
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
