"""The end of an interpreter: it waits for its threads, and then runs its exit handlers, which may clean up or fail the suite."""
import atexit
import sys
from _signal import (  # type: ignore[import-not-found]  # a suite may have a module called signal
    SIGALRM,
    alarm,
    signal,
)

TYPE_CHECKING = False  # unittest starts sooner without typing
if TYPE_CHECKING:
    from threading import Thread

    from labmesh_events import Events

THREADS_MAX = 8  # seconds; events.go kills it after 10
EARLY_MAX = 1  # for those that imports have started, where the tests that end them may be another interpreter's

early: "list[Thread]" = []


def waited_for() -> "list[Thread]":
    threading = sys.modules.get("threading")
    return [t for t in threading.enumerate() if not t.daemon and t is not threading.main_thread()] if threading else []


def note_threads() -> None:
    """Notes the threads that there are before the first test."""
    early[:] = waited_for()


def leave(events: "Events", code: int, part: bool) -> None:
    """Ends with a code, after the suite or a part of it, and comes to the exit handlers also where a thread never ends."""
    left = waited_for() if part and early else []  # else threading is not asked: a test may have left a mock in it
    seconds = EARLY_MAX if left and all(t in early for t in left) else THREADS_MAX

    def give_up(*_: object) -> None:
        text = "threads had not ended %d s after the last test: %s" % (seconds, ", ".join(t.name for t in waited_for()))
        events.write("warning", text=text)
        raise TimeoutError(text)

    def handlers_begin() -> None:
        alarm(0)
        events.write("exiting")

    atexit.register(handlers_begin)  # the last is called first
    signal(SIGALRM, give_up)
    alarm(seconds)
    raise SystemExit(code)  # a test may have left a mock for sys.exit
