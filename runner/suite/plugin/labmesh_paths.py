"""Says which fixed paths an interpreter writes to: others of its suite on this machine may write there too."""
import os
import re
import sys

from labmesh_events import Events, here

PATHS_MAX = 64  # of one interpreter; paths.go has it too
PATH_AT = {"open": 0, "os.mkdir": 0, "os.remove": 0, "os.rmdir": 0, "shutil.rmtree": 0, "sqlite3.connect": 0,
           "os.rename": 1, "os.link": 1, "os.symlink": 1, "tempfile.mkstemp": 0, "tempfile.mkdtemp": 0}  # among the arguments of each event
TEMPORARY = re.compile(r"(/tmp|/var/tmp|/dev/shm)/[^/]+")  # all below such an entry counts as one
HARMLESS = re.compile(r"^/(dev(?!/shm/.)|proc/|(var/)?tmp/?$)|/__pycache__|\.lock$|[0-9a-f]{12}")  # the last is a digest, or chance


def watch_paths(plan: dict, events: Events) -> None:
    """Hears of them by an audit hook, which no test can see or replace. It does not hear other programs, or libraries in C."""
    if not plan.get("among_others") or not hasattr(sys, "addaudithook"):
        return
    places = (here, plan["temp"], os.path.dirname(plan["cache"]))
    mine = tuple(spelling + "/" for place in places for spelling in (place, os.path.realpath(place)))
    # Tests may replace what os has, and the hook outlives the variables of modules.
    getcwd, access, changes, appends, at = os.getcwd, os.access, os.O_WRONLY | os.O_RDWR, os.O_APPEND, PATH_AT
    said: set[str] = set()
    drawn: set[str] = set()

    def whole(event: str, args: tuple) -> str:
        """The path that is about to change, or "" where that is not known. No code of the tests is called for it."""
        given = args[at[event]]
        if type(given) is not str and not type(given).__module__.startswith("pathlib"):
            return ""
        path = str(given)
        if path.startswith("/"):
            return path
        from_descriptor = event.startswith("os.") and args[-1] != -1
        return "" if from_descriptor or path.startswith((":memory:", "file:")) else getcwd() + "/" + path

    def fixed(event: str, args: tuple) -> str:
        """What others would call that path, or "" where they do no harm there."""
        path = whole(event, args)
        if not path or (path + "/").startswith(mine) or event == "os.mkdir" and access(path, 0):
            return ""
        top = TEMPORARY.match(path)
        if top and not any(place.startswith(top[0] + "/") for place in mine):
            path = top[0]
        return "" if HARMLESS.search(path) else path

    def hook(event: str, args: tuple) -> None:
        if event not in at:
            return
        try:
            if len(said) >= PATHS_MAX or event == "open" and (not args[2] & changes or args[2] & appends):
                return
            path = fixed(event, args)
            if path and event.startswith("tempfile."):
                drawn.add(path)
            elif path and path not in said and path not in drawn:
                said.add(path)
                events.write("writes", text=path)
        except Exception:  # it would be raised in the test
            pass

    sys.addaudithook(hook)
