"""Says which fixed paths an interpreter uses: others of its suite on this machine may write there."""
import os
import re
import sys

from labmesh_events import Events, here, own
from labmesh_locks import TAKE, Locks
from labmesh_ports import Commands

PATHS_MAX = 32  # of each kind of use by one interpreter: files are not to leave trees without room
PATH_AT = {"open": 0, "os.mkdir": 0, "os.remove": 0, "os.rmdir": 0, "shutil.rmtree": 0, "sqlite3.connect": 0, "os.rename": 1, "os.link": 1,
           "os.symlink": 1, "tempfile.mkstemp": 0, "tempfile.mkdtemp": 0, "subprocess.Popen": 1, "os.system": 0}  # among the arguments of each event
CHANGES, APPENDS = os.O_WRONLY | os.O_RDWR, os.O_APPEND
TO_A_LOG = os.O_WRONLY | APPENDS  # who reads there too may find what another has left, as in a pid file
IN_ARGUMENT = re.compile(r"(?:^|[ ='\">])(/[^\s'\";]+)")
HARMLESS = re.compile(r"^/dev/(null|zero|full|u?random|tty$|ptmx|pts/|std|fd/|shm$)|^/proc/|^(/var)?/tmp$|"
                      r"/__pycache__|\.lock$|[0-9a-f]{12}")  # the last is a digest, or chance
CODE = (".pyc", ".py", ".so")  # is read by the thousand
INSTALLED = ("/usr/", "/etc/", "/sys/", "/lib", "/bin/", sys.prefix + "/", sys.base_prefix + "/")


class Paths:
    """Hears of them by an audit hook, which no test can see or replace. It does not hear other programs, or libraries in C."""

    def __init__(self, mine: "tuple[str, ...]", events: Events) -> None:
        self._mine, self._events, self._commands = mine, events, Commands(events)
        self._said: dict[str, set[str]] = {"read": set(), "file": set(), "tree": set()}
        self._drawn: tuple[str, ...] = ()  # how the paths begin that tempfile has made

    def hear(self, event: str, args: tuple) -> None:
        given = args[PATH_AT[event]]
        if event in ("subprocess.Popen", "os.system"):
            words = [text_of(argument)[:4096] for argument in (given if type(given) is list else [given])]
            for word in words:
                for path in IN_ARGUMENT.findall(word):
                    self._reads(path)
            self._commands.hear(" ".join(words))
            return
        path = text_of(given)
        if not path.startswith("/"):
            if not path or path.startswith((":memory:", "file:")) or event.startswith("os.") and args[-1] != -1:  # the last is from a descriptor
                return
            path = own.getcwd() + "/" + path
        if event.startswith("tempfile."):
            self._drawn = (*self._drawn[-PATHS_MAX:], path)
        elif event == "open" and not args[2] & CHANGES:
            self._reads(path)
        elif not (event == "open" and args[2] & (CHANGES | APPENDS) == TO_A_LOG or event == "os.mkdir" and own.access(path, 0)):
            self._say("tree" if event == "shutil.rmtree" else "file", path)

    def _reads(self, path: str) -> None:
        if not path.endswith(CODE) and not path.startswith(INSTALLED) and "site-packages/" not in path:
            self._say("read", path)

    def _say(self, use: str, path: str) -> None:
        said, path = self._said[use], path.rstrip("/")
        if path in said or len(said) >= PATHS_MAX or (path + "/").startswith(self._mine) or path.startswith(self._drawn) or HARMLESS.search(path):
            return
        said.add(path)
        self._events.write("reads" if use == "read" else "writes", text=path)


def text_of(path: object) -> str:
    """No code of the tests is called for it."""
    if type(path) is bytes:
        return path.decode(errors="replace")
    return str(path) if type(path) is str or type(path).__module__.startswith("pathlib") else ""


def watch_paths(plan: dict, events: Events) -> None:
    if not plan.get("among_others") or not hasattr(sys, "addaudithook"):
        return
    places = (here, plan["temp"], os.path.dirname(plan["cache"]))
    mine = tuple(spelling + "/" for place in places for spelling in (place, os.path.realpath(place)))
    heard = {**dict.fromkeys(PATH_AT, Paths(mine, events).hear), **dict.fromkeys(TAKE, Locks(mine, events).hear)}

    def hook(event: str, args: tuple) -> None:
        if event in heard:
            try:
                heard[event](event, args)
            except Exception:  # it would be raised in the test
                return

    sys.addaudithook(hook)
