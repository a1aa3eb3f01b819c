"""Changes which tests pytest runs next, as others take some over and give some away, and keeps fixtures up accordingly."""
from collections import Counter
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from pytest import Item

    from labmesh_claims import Claims
    from labmesh_times import Stopwatch


class Order:
    """The tests of one interpreter. A plugin may have a loop of its own over them, or over a copy, and say itself what is torn down."""

    def __init__(self, claims: "Claims", watch: "Stopwatch") -> None:
        self._claims, self._watch = claims, watch
        self.all: list[Item] = []  # that were collected
        self.shown: list[Item] = []  # as tests and fixtures see them
        self.over: Item | None = None  # the newest test after which it was looked what is next
        self._mine: list[Item] = []
        self._count = 0  # of them, once a test has begun: pytest prints how many are done
        self._at = 0  # the place of the test at hand among them
        self._planned: Item | None = None  # what followed it when it began
        self._apart = False  # a plugin has all torn down after each test
        self._changed = False  # what is set up may not be for the test that comes

    def know(self, items: "list[Item]") -> None:
        self.all, self.shown = list(items), list(items)

    def begin(self, item: "Item") -> None:
        """Fixtures look at the session's tests to set up what those need, and this interpreter may yet take on any of them."""
        self._find(item)
        self._planned, item.session.items = self._following(), self.shown

    def _find(self, item: "Item") -> None:
        if item.session.items is not self.shown:
            self._mine = item.session.items
        while self._at < len(self._mine) and self._mine[self._at] is not item:
            self._at += 1

    def _following(self) -> "Item | None":
        return self._mine[self._at + 1] if self._at + 1 < len(self._mine) else None

    def look(self, item: "Item") -> None:
        """Settles which test comes after item. From now on nobody else runs that."""
        self._find(item)
        if len(self.shown) != len(self.all):  # a test has added some, or taken some away
            self._mine[self._at + 1:self._at + 1] = (Counter(self.shown) - Counter(self.all)).elements()
            self.all = list(self.shown)
        self.over = item
        self._watch.lap()
        if self._claims.next(self._mine, self._at + 1):
            self._count, self._changed = len(self._mine), True
        item.session.testscollected = self._count or item.session.testscollected
        self._watch.skip()  # it may have waited

    def before_setup(self, item: "Item") -> None:
        self._count = self._count or item.session.testscollected
        item.session.testscollected = len(self.all)  # a test may compare that with what a document claims
        if self._changed and not set(map(id, item.session._setupstate.stack)) <= set(map(id, item.listchain())):
            tear_down(item.session, item)

    def before_teardown(self, item: "Item", nextitem: "Item | None") -> None:
        """What stays up is what the next test needs too. Pytest chose that one before this one ran, and others may have it by now."""
        self.look(item)
        self._apart = self._apart or nextitem is None and self._planned is not None
        if nextitem is self._planned and nextitem is not self._following() and not self._apart:
            tear_down_for(item.session, self._following())


def tear_down(session, nextitem):
    """Takes down what nextitem does not need."""
    try:
        session._setupstate.teardown_exact(nextitem)
    except TypeError:  # before pytest 7
        session._setupstate.teardown_exact(None, nextitem)


def tear_down_for(session, real):
    """Has pytest keep up what the test real needs when it next tears down, and not what the one that it has chosen does."""
    state = session._setupstate

    def once(*given):
        state.__dict__.pop("teardown_exact", None)
        type(state).teardown_exact(state, *given[:-1], real)

    try:
        state.teardown_exact = once
    except AttributeError:
        pass  # some of it is set up again
