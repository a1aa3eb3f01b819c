"""Which tests an interpreter has, while others take some over and give some away."""
import os
from fcntl import LOCK_EX, LOCK_UN

from labmesh_events import Held, as_read, clock, first_pid, own

PATIENCE_PART = 0.5  # of the time that it took to collect a suite: for more tests of it to come, before another must collect it again
PATIENCE_LEAST, PATIENCE_MOST = 2, 20  # seconds: who runs the suite says when there will be no more
PATIENCE_EACH = 0.0003  # seconds more for each test: before any comes, all are listed, looked up and taken back from another


class Claims:
    """Says which test comes next, without those that other workers run by now, and with those that are to be run here instead.

    Whoever is asked to give tests back, or to have more of them run, locks the file in which their names are to be,
    learns from the events which test is next, and names others: one that is given back in a line, a list of more, or an
    object with a list of those that are to come next. Another object says that it is over, perhaps even now."""

    def __init__(self, plan, events, name):
        self._file, self._read = Held(plan["released"], os.O_RDONLY), plan["released_before"]
        self._events, self._name = events, name
        self._known = {}  # by name: the tests that can be added
        self._given = set()  # the names of those that others run by now
        self._began, self._shared = clock(), (plan.get("share") or {}).get("parts", 1) > 1
        self.patience, self._later = 0, 0  # seconds for which it waits for more, in all: at once, or when others have taken a part of its tests
        self.together = lambda tests, at: 1  # how many tests from a place on begin at once

    def know(self, tests):
        """Takes all tests of the suite, of which any may be added."""
        self._known = {as_read(self._name(test)): test for test in tests}
        self._later = min(max((clock() - self._began) * PATIENCE_PART, PATIENCE_LEAST), PATIENCE_MOST) + len(tests) * PATIENCE_EACH
        if self._shared:
            self.patience, self._later = self._later, 0

    def decides(self):
        """Whether this is the process that was started, and not a child that runs one test."""
        return own.getpid() == first_pid

    def is_given(self, test: object) -> bool:
        return bool(self._given) and as_read(self._name(test)) in self._given

    def next(self, tests, at, kind="ahead"):
        """Changes tests, from the one at `at` on, as it was asked for, and says which is there then, in an event of that
        kind. Where there is none it waits for more, where it has a share of the suite: whoever runs it says when there will be none.
        Returns whether there was anything to change."""
        changed = self._look(tests, at, kind)
        while at >= len(tests) and self.patience and self.decides():
            self._wait()
            changed = self._look(tests, at, kind) or changed
        return changed

    def _wait(self):
        began, end = clock(), clock() + self.patience
        while clock() < end:
            try:
                if own.fstat(self._file.fd()).st_size > self._read:
                    break
            except OSError:
                break
            own.sleep(0.005)
        left = end - clock()
        self.patience = left if left > 0.01 and clock() > began else 0

    def _look(self, tests, at, kind):
        if not self.decides():
            return False
        try:
            fd = self._file.fd()
        except OSError:
            self._events.write(kind, ahead=[])
            return False
        changed = False
        try:
            own.locking = fd
            own.flock(fd, LOCK_EX)
            while own.pread(fd, 1, self._read):
                data = own.pread(fd, 1 << 20, self._read)
                data = data[:data.rfind(b"\n") + 1]
                if not data:
                    break  # or a part of a line, for want of room on the disk
                self._read += len(data)
                self._change(tests, at, [own.loads(line.decode()) for line in data.splitlines()])
                changed = True
            come = tests[at:at + self.together(tests, at)] if at < len(tests) else []
            self._events.write(kind, ahead=[self._name(test) for test in come] or [""][:self.patience > 0])
        finally:
            own.locking = None
            own.flock(fd, LOCK_UN)
        return changed

    def _change(self, tests: list, at: int, lines: list) -> None:
        """Takes as long as the change is large, not as the suite is: half of a large one comes and goes in many parts."""
        if self._later:
            self.patience, self._later = self._later, 0
        gone = set()
        for line in lines:
            if isinstance(line, str):
                gone.add(line)
                self._given.add(line)
                continue
            self._drop(tests, at, gone)
            if isinstance(line, list):
                tests += self._find(line, {})
            elif line.get("over"):
                self.patience = 0
                if line.get("now"):
                    self._given.update(as_read(self._name(test)) for test in tests[at:])
                    del tests[at:]
            else:
                first = self._find(line["next"], {as_read(self._name(test)): test for test in tests[at:]})
                self._drop(tests, at, set(line["next"]))
                tests[at:at] = first
        self._drop(tests, at, gone)

    def _drop(self, tests: list, at: int, names: "set[str]") -> None:
        """Takes the tests of these names away, and empties the set. Mostly they are the last ones."""
        kept = []
        while names and len(tests) > at:
            test = tests.pop()
            try:
                names.remove(as_read(self._name(test)))
            except KeyError:
                kept.append(test)
        tests += reversed(kept)
        names.clear()

    def _find(self, names: "list[str]", mine: dict) -> list:
        found = []
        self._given.difference_update(names)
        for name in names:
            test = mine.get(name) or self._known.get(name)
            if test is None:
                self._events.write("missing", id=name)
            else:
                found.append(test)
        return found
