"""Runs or collects unittest tests by a plan, and says as an event what became of each.

Started as a program: python3 labmesh_unittest.py plan.json.
"""
import os
import sys

HERE = os.path.dirname(os.path.abspath(__file__))
sys.path.insert(0, HERE)
import labmesh_eager as eager

eager.begin()
from labmesh_compiled import keep_compiled, keep_ours

keep_ours()
import labmesh_events as helpers
import labmesh_machine as machine
import labmesh_modules  # noqa: F401  # it notes the path before that changes
from labmesh_claims import Claims
from labmesh_exit import leave, note_threads
from labmesh_installed import install
from labmesh_limits import limit_open_files
from labmesh_listing import Listing
from labmesh_main import as_unittest
from labmesh_paths import watch_paths
from labmesh_ports import watch_ports
from labmesh_setups import sets_up

sys.path.remove(HERE)
limit_open_files()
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
from labmesh_fixtures import digest
from labmesh_result import Result, result_class

sys.path.pop()
eager.end()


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


TOGETHER_MAX = 1000  # tests that a suite runs in a way of its own at once: nobody else takes them over


class Whole(unittest.BaseTestSuite):
    """A suite with a run of its own, and its tests with their names: each has a verdict, whatever it does."""

    def __init__(self, suites, tests):
        super().__init__(suites)
        self.named = tests

    def run(self, result):
        usual, ran, wrong = ("skipped", "its suite did not run it"), result.testsRun, result.wrong()
        try:
            super().run(result)
        except Exception:
            usual = "error", "in the run of its suite: " + traceback.format_exc()
        unheard = [entry for entry in self.named if entry.name not in result.ended]
        listed = result.listed() if unheard else {}
        if usual[0] == "skipped" and len(unheard) == len(self.named):  # they may have had a result of their own, which it has added to this one
            if "" in listed and result.wrong() > wrong:
                usual = listed[""]
            elif result.testsRun - ran >= len(unheard):
                usual = "passed", ""
        for entry in unheard:
            if not result.shouldStop:
                verdict, text = listed.get(entry.name, usual)
                result.say(entry, verdict, text, verdict in ("failed", "error"))
                result.ran = result.ran or verdict == "passed"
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
            self.result.turn_of(group)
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

    @contextlib.contextmanager
    def sets_up(self, scope: str, holder: object, name: str, anew: bool) -> "Iterator[None]":
        """Says what is set up, if anything: a crash in there would be that of each test that needs it."""
        with self.timed(self._next, scope, "up"), contextlib.ExitStack() as around:
            if anew and self._next and hasattr(holder, name):
                key = self._next.name.rpartition("::")[0] if scope == "class" else self._next.kind.__module__
                around.enter_context(sets_up(self.result.plan, self.result.events, digest(key), holder, name))
            yield

    def _handleModuleFixture(self, test: unittest.TestCase, result: Result) -> None:
        module = type(test).__module__
        with self.sets_up("module", sys.modules.get(module), "setUpModule", module != self._get_previous_module(result)):  # type: ignore[attr-defined]
            super()._handleModuleFixture(test, result)  # type: ignore[misc]

    def _handleClassSetUp(self, test: unittest.TestCase, result: Result) -> None:
        with self.sets_up("class", type(test), "setUpClass", type(test) is not result._previousTestClass):  # type: ignore[attr-defined]
            super()._handleClassSetUp(test, result)  # type: ignore[misc]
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
        unheard._previousTestClass = result._previousTestClass  # type: ignore[attr-defined]
        plain._tearDownPreviousClass(None, unheard)  # type: ignore[attr-defined]
        plain._handleModuleTearDown(unheard)  # type: ignore[attr-defined]


def main():
    plan = helpers.load_plan()
    as_unittest()
    stack = helpers.open_stack(plan)
    helpers.dump_on_crash(stack, first=True)
    helpers.dump_when_late(plan, stack)
    install(plan)
    keep_compiled(plan["compiled"])
    events = helpers.Events(plan["events"], watch_ports)
    watch_paths(plan, events)
    events.write("python", minor=sys.version_info.minor)
    opts = options(plan.get("args") or [])
    sys.argv[:] = [os.path.basename(sys.executable) + " -m unittest", *plan.get("args", ())]  # as unittest leaves it
    share, every, tests = plan.get("share"), [], []
    claims = Claims(plan, events, lambda entry: entry.name)

    def say_marked(entry: Entry) -> None:
        if machine.decorated(entry.kind, getattr(entry.test(), "_testMethodName", "")):
            events.write("marked", id=entry.name)

    listing = Listing()
    if plan.get("collect") or share:
        events.write("modules", modules=machine.modules(helpers.here))
        for entry in collect(plan, events, opts):
            every.append(entry)
            say_marked(entry)
            if not share or helpers.in_share(share, entry.name):
                events.write("item", id=entry.name)
                tests.append(entry)
        events.write("modules", modules=machine.built(helpers.here), loaded=machine.loaded(helpers.here))
    else:
        every = list(collect(plan, events, opts))
        for at, name in helpers.find_by_place(plan.get("places") or {}, [entry.name for entry in every]).items():
            every[at].name = name
        want = set(plan["cases"])
        tests = [entry for entry in every if entry.name in want]
        for entry in tests:
            say_marked(entry)
    listing.stop()
    if share:
        claims.know(every)
        helpers.list_all(plan, events, [entry.name for entry in every])
    code, told = 0, {}
    note_threads()
    if plan.get("collect"):
        events.write("collected")
    else:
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
                for name in list(result.going):  # nobody has waited for their threads
                    result.end(name)
                result.stopTestRun()
                result.stream.flush()  # unittest fails where a test has closed that
        except KeyboardInterrupt:
            events.write("interrupted", text="KeyboardInterrupt")
            clean_up(result)
            events.write("done", code=130)
            raise
        if len(tests) < len(every):
            result.fixtures.add_guards((entry.name, sys.modules.get(entry.kind.__module__), entry.kind) for entry in tests)
        code, told = 0 if result.wasSuccessful() else 1, dict(result.fixtures.told(), setups=result.watch.setups())
    events.write("done", code=code, **told)
    leave(events, code, bool(plan.get("collect")) or len(tests) < len(every))


main()
