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
    from labmesh_events import Events

THREADS_MAX = 8  # seconds; events.go kills it after 10


def leave(events: "Events", code: int) -> None:
    """Ends with a code, and comes to the exit handlers also where a thread never ends."""
    def waited_for() -> "list[str]":
        threading = sys.modules.get("threading")
        return [t.name for t in threading.enumerate() if not t.daemon and t is not threading.main_thread()] if threading else []

    def give_up(*_: object) -> None:
        text = "threads had not ended %d s after the last test: %s" % (THREADS_MAX, ", ".join(waited_for()))
        events.write("warning", text=text)
        raise TimeoutError(text)

    def handlers_begin() -> None:
        alarm(0)
        events.write("exiting")

    atexit.register(handlers_begin)  # the last is called first
    signal(SIGALRM, give_up)
    alarm(THREADS_MAX)
    raise SystemExit(code)  # a test may have left a mock for sys.exit
