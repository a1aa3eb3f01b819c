"""Tells what pytest says of a session as a whole, and why a plugin fails it at its end. Where tests have failed too, these may be
flaky, and the exit code is the same."""
import sys
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from pytest import Session

FAIL_FAST = "fail fast"  # why labmesh itself stops a session


def told_to_stop(session: "Session") -> str:
    """Why a plugin or a conftest.py has asked that no more tests run; "" where none has."""
    why = session.shouldfail or session.shouldstop
    if why and not isinstance(why, str):
        return "session.shouldfail" if session.shouldfail else "session.shouldstop"
    return "" if not why or why == FAIL_FAST or why.startswith("stopping after ") else why  # that is --maxfail


def deselected(session: "Session") -> int:
    """The count of pytest's own summary."""
    terminal = session.config.pluginmanager.get_plugin("terminalreporter")
    return len(getattr(terminal, "stats", {}).get("deselected", ()))


def too_many_warnings(session: "Session") -> str:
    """Pytest itself looks at --max-warnings only where no test has failed."""
    terminal = session.config.pluginmanager.get_plugin("terminalreporter")
    if terminal is None or not hasattr(terminal, "_get_max_warnings"):
        return ""
    count, most = len(terminal.stats.get("warnings", ())), terminal._get_max_warnings()
    return "--max-warnings: %d > %d" % (count, most) if most is not None and count > most else ""


class Status:
    """Stands for exitstatus in the class of a session, and sees who sets it. It has no __get__: the value stays in the session."""

    def __init__(self) -> None:
        self.set_by = ""  # what has failed the session for a reason of its own
        self.own: int | None = None  # the code that pytest has failed it with, before plugins could set another
        self.passed = False  # whether a test has
        self.last_failed = False  # whether the last one has: a plugin may stop the session for that
        self.of_part: int | None = None  # the exit code by its tests, once it has run a part of the suite

    def test_ended(self, verdict: str) -> None:
        self.passed, self.last_failed = self.passed or verdict == "passed", verdict in ("failed", "error")

    def ends(self, session: "Session") -> str:
        """Notes what fails a session whatever its tests did, and returns why it has stopped, in pytest's words."""
        why = session.shouldfail or session.shouldstop
        why = why if isinstance(why, str) else ""
        if session.shouldfail and not self.last_failed and told_to_stop(session):
            self.set_by = "session.shouldfail" + (why and ": " + why)
        excess = too_many_warnings(session)
        if excess:
            self.set_by = excess
        return why or excess

    def misses_passes(self, e: BaseException) -> bool:
        """Whether an error at the end comes from summing up too few tests, as stats["passed"] or a rate of them does."""
        empty = type(e).__name__ == "StatisticsError" or isinstance(e, ValueError) and str(e).endswith(("an empty sequence", "argument is empty"))
        return self.of_part is not None and not self.passed and (empty or isinstance(e, (ZeroDivisionError, KeyError, IndexError)))

    def failed_by(self, code: int) -> str:
        """What has failed a session that ends with code, besides its tests or a stop."""
        return self.set_by or ("" if self.own in (None, code) else "a plugin or a conftest.py, to %d" % code)

    def watch(self, session: "Session") -> None:
        self.own = session.exitstatus or None
        if session.exitstatus == 1:
            kind = type(session)
            session.__class__ = type(kind)(kind.__name__, (kind,), {"exitstatus": self})  # type: ignore[misc]

    def __set__(self, session: "Session", status: int) -> None:
        vars(session)["exitstatus"] = status
        code = sys._getframe(1).f_code
        anew = type(status) is int and "int" not in code.co_names or "TESTS_FAILED" in code.co_names  # else it hands on what it got
        by_tests = "testsfailed" in code.co_names or "failed" in code.co_consts
        if status == 1 and anew and not by_tests:
            self.set_by = "pytest.exit" if code.co_name == "wrap_session" else "%s in %s" % (code.co_name, code.co_filename)
