"""Says when an interpreter does without a lock that another has. A suite may take that for a machine without the device."""
import os
from fcntl import LOCK_NB, LOCK_UN, lockf

from labmesh_events import Events, own

TAKE = {"fcntl.flock": own.flock, "fcntl.lockf": lockf}  # by audit event


class Locks:
    """An audit hook is not told how a call ends. So it asks first, where that does not wait: to ask twice changes nothing."""

    def __init__(self, mine: "tuple[str, ...]", events: Events) -> None:
        self._mine, self._events = mine, events
        self._asking: set[int] = set()  # descriptors: the hook hears its own call
        self._had: set[str] = set()
        self._refused: dict[str, str] = {}  # by directory: who gets another lock there was looking for a free one

    def hear(self, event: str, args: tuple) -> None:
        fd, how = args[:2]
        if fd in self._asking or how & LOCK_UN or fd == own.locking:
            return
        path = own.readlink("/proc/self/fd/%d" % fd)
        if path.startswith(self._mine):
            return
        directory = path.rpartition("/")[0]
        if not how & LOCK_NB or self._gets(event, args):
            self._had.add(path)
            if self._refused.pop(directory, None):
                self._say()
        elif path not in self._had and directory not in self._refused and "PYTEST_XDIST_WORKER" not in os.environ:  # these have company at home
            self._refused[directory] = path
            self._say()

    def _gets(self, event: str, args: tuple) -> bool:
        self._asking.add(args[0])
        try:
            TAKE[event](*[number or 0 for number in args])  # it is told None for those that were left out
        except (BlockingIOError, PermissionError):
            return False
        finally:
            self._asking.discard(args[0])
        return True

    def _say(self) -> None:
        self._events.write("refused", text=next(iter(self._refused.values()), ""))
