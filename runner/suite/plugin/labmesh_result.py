"""Takes what unittest says of its tests, and says as events what became of each."""
import contextlib
import itertools
import sys
import unittest
from _thread import get_ident
from collections import Counter
from unittest.case import _SubTest  # type: ignore[attr-defined]
from unittest.util import strclass

import labmesh_events as helpers
from labmesh_discovery import Entry
from labmesh_fixtures import Fixtures
from labmesh_times import Stopwatch

# How verdicts rank: what comes later in a test makes one worse, never better.
RANKS = ("passed", "skipped", "xfailed", "error", "failed")
UNEXPECTED = "unexpected success: it is marked as an expected failure, and passed"
RULE = "-" * 70 + "\n"  # pyremains.go takes what follows it for the output of tests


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
        self.fixtures = Fixtures()
        self.tests = []  # the entries of those to run
        self.ended = {}  # name: [verdict, texts, seconds], from when it begins
        self.made = set()  # the names of those that nobody has collected
        self.file, self.by_id = "unittest", {}  # of the tests that have their turn, and their names by what unittest calls them
        self.times = Counter()  # how often each has had a verdict
        self.going = {}  # the threads of those that have started and not stopped, by name: a suite may run several at once
        self.ran = False  # whether the open test did: one may have a run of its own that does nothing
        self.host = None  # the open test, until it has stopped: tests that nobody collected are its parts, as copies for its scenarios are
        self.unready = None  # what the class or module of the tests at hand has said in place of being set up

    # A test is over when the next begins: what its class tears down belongs to its last test.

    def settle(self):
        if self.open is None:
            return
        name, self.open = self.open, None
        verdict, texts, _ = self.ended[name]
        if self.going.get(name, get_ident()) != get_ident() and verdict not in ("failed", "error"):
            return  # it ends when it stops
        if verdict in ("failed", "error") and self.ran and self.wrong() == self.before:
            verdict, texts = "passed", []  # its own run has taken the failure back, as after another try
        if verdict == "passed" and self.wrong() > self.before:  # its own run may have copied that from another result
            verdict, why = self.listed().get(name, (verdict, ""))
            texts = [*texts, why] if why else texts
        if verdict == "passed" and not self.ran and self.testsRun == self.run_before:
            verdict, texts = "skipped", ["its own run did not run it"]
        self.ended[name][:2] = verdict, texts
        self.end(name)

    def end(self, name: str) -> None:
        verdict, texts, seconds = self.ended[name]
        self.going.pop(name, None)
        told = {"stops": "result.stop()"} if self.shouldStop and not self.fail_fast and verdict in ("failed", "error") else {}
        self.events.write("end", **self.run_of(name), **told, verdict=verdict, seconds=round(seconds, 6), text=helpers.clip("\n".join(texts)))
        self.times[name] += 1
        self.fixtures.test_ended(name, verdict, "\n".join(texts))

    def run_of(self, name: str) -> "dict[str, str]":
        return helpers.run_after(name, self.times[name]) if self.times[name] or name in self.made else {"id": name}

    def is_over(self, name: str) -> bool:
        """Whether a test has its verdict. What is said of it then is of another run."""
        return name in self.ended and name != self.open and name not in self.going

    def listed(self) -> "dict[str, tuple[str, str]]":
        """The verdicts and texts that the lists of unittest have, by the names of the tests; "" has those of classes and modules."""
        found: dict[str, tuple[str, str]] = {}
        unexpected = [(test, UNEXPECTED) for test in self.unexpectedSuccesses]
        for verdict, tests in ("skipped", self.skipped), ("xfailed", self.expectedFailures), ("error", self.errors), ("failed", self.failures + unexpected):
            for test, why in tests:
                test = test.test_case if isinstance(test, _SubTest) else test
                entry = self.entry_of(test)
                name = entry.name if entry else self.by_id.get(test.id() if isinstance(test, unittest.TestCase) else "", [""])[0]
                found[name] = verdict, "\n".join([*found.get(name, ())[1:], str(why)])
        return found

    def wrong(self) -> int:
        """How much there is that makes unittest fail."""
        return len(self.failures) + len(self.errors) + len(self.unexpectedSuccesses)

    def expect(self, name):
        """What happens from here on is for that test."""
        self.host = None
        self.events.write("start", **self.run_of(name))

    def entry_of(self, test: object) -> "Entry | None":
        """That of a test which was collected, or taken in."""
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

    def turn_of(self, entries: "list[Entry]") -> None:
        """These tests come next. Their suite may run copies in their place, or pass on what another process says of them."""
        self.file, self.by_id = entries[0].name.partition("::")[0], {}
        for entry in entries:
            with contextlib.suppress(Exception):  # an id of its own may need what is set up later
                self.by_id.setdefault(entry.test().id(), []).append(entry.name)  # type: ignore[union-attr]

    def take_in(self, test: unittest.TestCase) -> Entry:
        """Names a test that nobody has collected."""
        alike = self.by_id.get(test.id())
        if alike:
            name = min(alike, key=lambda one: (one in self.ended, self.times[one], one == self.open))
        else:
            name = helpers.short_id("%s::%s" % (self.file, test.id()))
            self.made.add(name)
        entry = self.entries[id(test)] = Entry(test, name)
        entry.take()
        return entry

    def startTest(self, test):
        own = self.whose(test) or self.take_in(test)
        if self.is_over(own.name):
            del self.ended[own.name]
            self.unready = None
        self.begin(own)
        self.fixtures.class_ended(own.kind, None)
        self.ran = True
        if self.entry_of(test):  # else it is a part of its host
            self.going[own.name] = get_ident()
        super().startTest(test)

    def addSuccess(self, test):
        self.ran = True
        super().addSuccess(test)

    def stopTest(self, test):
        own = self.entry_of(test)
        if own is self.host:
            self.host = None
        if own and self.going.pop(own.name, None) and own.name != self.open:
            self.end(own.name)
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
        elif self.is_over(name):
            if verdict in ("failed", "error") and self.ended[name][0] not in ("failed", "error"):  # as by a check after all tests
                self.ended[name] = [verdict, [text], 0.0]
                self.end(name)
        else:
            self.begin(own, verdict in ("failed", "error"))  # unless it has: some are skipped without a start
            entry = self.ended[name]
            first = entry[0] == "skipped" and verdict in ("failed", "error")  # many subtests may have said why they skip
            entry[0] = max(entry[0], verdict, key=RANKS.index)
            entry[1].insert(0 if first else len(entry[1]), text)
        if shown:
            self.out.write("=" * 70 + "\n%s: %s\n" % (verdict, name or test) + RULE + text + "\n" + RULE)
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
        first = next((entry.kind for entry in come if scope in (entry.kind.__module__, strclass(entry.kind))), None)
        if first is None:
            return False
        if verdict == "skipped" and what.startswith("setUpClass"):
            self.fixtures.class_ended(first, text)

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
        if isinstance(test, _SubTest):  # the test goes on
            self.say(test.test_case, "skipped", "%s: %s" % (test._subDescription(), reason), False)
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
        self.say(test, "failed", UNEXPECTED)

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
