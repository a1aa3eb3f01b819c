"""Says which fixed paths an interpreter uses: others of its suite on this machine may write there."""
import os
import re
import sys

from labmesh_events import Events, here, own

PATHS_MAX = 64  # that one interpreter writes, and that it reads; paths.go has it too
PATH_AT = {"open": 0, "os.mkdir": 0, "os.remove": 0, "os.rmdir": 0, "shutil.rmtree": 0, "sqlite3.connect": 0, "os.rename": 1, "os.link": 1,
           "os.symlink": 1, "tempfile.mkstemp": 0, "tempfile.mkdtemp": 0, "subprocess.Popen": 1}  # among the arguments of each event
CHANGES, APPENDS = os.O_WRONLY | os.O_RDWR, os.O_APPEND
IN_ARGUMENT = re.compile(r"(?:^|[ ='\">])(/[^\s'\";]+)")
TEMPORARY = re.compile(r"(/tmp|/var/tmp|/dev/shm)/[^/]+")  # all below such an entry counts as one
HARMLESS = re.compile(r"^/(dev(?!/shm/.)|proc/|(var/)?tmp/?$)|/__pycache__|\.lock$|[0-9a-f]{12}")  # the last is a digest, or chance
CODE = (".pyc", ".py", ".so")  # is read by the thousand
INSTALLED = ("/usr/", "/etc/", "/sys/", "/lib", "/bin/", sys.prefix + "/", sys.base_prefix + "/")


class Paths:
    """Hears of them by an audit hook, which no test can see or replace. It does not hear other programs, or libraries in C."""

    def __init__(self, plan: dict, events: Events) -> None:
        places = (here, plan["temp"], os.path.dirname(plan["cache"]))
        self._mine = tuple(spelling + "/" for place in places for spelling in (place, os.path.realpath(place)))
        self._events = events
        self._read: set[str] = set()
        self._written: set[str] = set()
        self._drawn: set[str] = set()

    def hear(self, event: str, args: tuple) -> None:
        given = args[PATH_AT[event]]
        if event == "subprocess.Popen":
            for argument in given if type(given) is list else ():
                for path in IN_ARGUMENT.findall(text_of(argument)[:4096]):
                    self._reads(path)
            return
        path = text_of(given)
        if not path.startswith("/"):
            if not path or path.startswith((":memory:", "file:")) or event.startswith("os.") and args[-1] != -1:  # the last is from a descriptor
                return
            path = own.getcwd() + "/" + path
        if event.startswith("tempfile."):
            self._drawn.update(filter(None, [self._fixed(path)]))
        elif event == "open" and not args[2] & CHANGES:
            self._reads(path)
        elif not (event == "open" and args[2] & APPENDS or event == "os.mkdir" and own.access(path, 0)):
            self._writes(self._fixed(path))

    def _fixed(self, path: str) -> str:
        """What others would call a path, or "" where they do no harm there."""
        if (path + "/").startswith(self._mine):
            return ""
        top = TEMPORARY.match(path)
        if top and not any(place.startswith(top[0] + "/") for place in self._mine):
            path = top[0]
        return "" if path in self._drawn or HARMLESS.search(path) else path

    def _writes(self, fixed: str) -> None:
        if fixed and fixed not in self._written and len(self._written) < PATHS_MAX:
            self._written.add(fixed)
            self._events.write("writes", text=fixed)

    def _reads(self, path: str) -> None:
        if path.endswith(CODE) or path.startswith(INSTALLED) or "site-packages/" in path or path in self._read or len(self._read) >= PATHS_MAX:
            return
        fixed = self._fixed(path)
        if fixed:
            self._read.add(path)
            self._events.write("reads", text=fixed, id=path)


def text_of(path: object) -> str:
    """No code of the tests is called for it."""
    return str(path) if type(path) is str or type(path).__module__.startswith("pathlib") else ""


def watch_paths(plan: dict, events: Events) -> None:
    if not plan.get("among_others") or not hasattr(sys, "addaudithook"):
        return
    hear, heard = Paths(plan, events).hear, PATH_AT  # the hook outlives the variables of modules

    def hook(event: str, args: tuple) -> None:
        if event in heard:
            try:
                hear(event, args)
            except Exception:  # it would be raised in the test
                return

    sys.addaudithook(hook)
