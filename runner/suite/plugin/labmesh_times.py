"""Tells the time of a test from that of what tests share, such as the fixtures of a module."""
from collections.abc import Callable


class Stopwatch:
    """Has its own clock: that of a framework may stand still, as tests have clocks do.

    A test has the time that it would take with the framework alone, but for what the whole session shares. So what is set up or torn down
    once more, as a file is shared out, is in the time of no test: the next run would take that test for a long one."""

    def __init__(self, clock: "Callable[[], float]") -> None:
        self.own = 0.0  # seconds of the test at hand
        self._clock, self._mark = clock, clock()
        self._open: list[list] = []  # what is set up or torn down now, the innermost last: its key, seconds so far, and whether they count for the test
        self._took: dict[tuple[str, object], float] = {}  # seconds by key, of the time that took longest

    def lap(self) -> None:
        """Counts the time since the last lap."""
        then, self._mark = self._mark, self._clock()
        if self._open:
            self._open[-1][1] += self._mark - then
        if not self._open or self._open[-1][2]:
            self.own += self._mark - then

    def skip(self) -> None:
        """Counts it for nobody."""
        self._mark = self._clock()

    def enter(self, holder: str, what: object, counts: bool) -> None:
        """Something is done for all tests of a holder, until leave. A holder is a file, a class as file::Class, or "" for the session."""
        self.lap()
        self._open.append([(holder, what), 0.0, counts])

    def leave(self) -> None:
        self.lap()
        if self._open:
            key, seconds, _ = self._open.pop()
            self._took[key] = max(self._took.get(key, 0), seconds)

    def setups(self) -> "dict[str, float]":
        """The seconds that each holder takes to set up and tear down."""
        sums: dict[str, float] = {}
        for (holder, _), seconds in self._took.items():
            sums[holder] = round(sums.get(holder, 0) + seconds, 3)
        return {holder: seconds for holder, seconds in sums.items() if seconds}
