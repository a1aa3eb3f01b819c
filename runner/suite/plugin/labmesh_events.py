"""What the pytest and the unittest side have in common: the plan, and events.

An event is one line of JSON, appended to a file in one write. Only the process
that was started writes: a child that a test forks and that runs on does not,
except of ports, paths and locks.
"""
import _imp
import contextlib
import json
import os
import re
import sys
import time
import zlib
from errno import EFBIG
from fcntl import flock, ioctl
from types import SimpleNamespace

TYPE_CHECKING = False  # unittest starts sooner without typing
if TYPE_CHECKING:
    from collections.abc import Callable

TEXT_MAX = 40000  # characters of one message; text.go cuts it further, and keeps its reason
ID_MAX = 8000  # characters of an id that stays as it is
ITEMS_MAX = 10  # in one event: events.go reads lines of 1 MiB, and a character of an id may take 12 bytes
NAME_MAX = 2048  # bytes of a name, and of parameters, in the ledger
PLACE = re.compile(r"^((?:\.\./)*)([^\s:/][^\s:]*\.py)(?=:\d+: )", re.MULTILINE)  # in a traceback of pytest
TORN_DOWN = re.compile(r"\n(in teardown: (?:fixture |tearDown).{0,2000}\n)")  # suite/teardown.go goes by such a line
OF_MACHINE = ("taken", "next port", "binds", "reached", "reads", "writes", "refused")  # kinds of event
SURROGATE = re.compile("[\ud800-\udfff]")


def unseen(name: str = "<labmesh_hook>") -> None:
    """Has the code that calls it, with the functions in that, come from no file. Where it runs amid tests, one that measures
    coverage would count it for the project's."""
    _imp._fix_co_filename(sys._getframe(1).f_code, name)  # type: ignore[attr-defined]


def encoder() -> "Callable[[object], str]":
    """What makes JSON of an event. That of json builds itself anew for each, which takes longer than to encode it."""
    unseen()
    try:
        parts = vars(json.encoder)["c_make_encoder"](None, None, json.encoder.encode_basestring_ascii, None, ":", ",", False, False, True)
    except (KeyError, TypeError):  # as on PyPy
        return json.JSONEncoder().encode
    return lambda event: "".join(parts(event, 0))


# Tests may replace these in their modules, and this code runs while their fixtures are up.
own = SimpleNamespace(open=os.open, write=os.write, pread=os.pread, fstat=os.fstat, getpid=os.getpid, flock=flock, getcwd=os.getcwd, access=os.access,
                       readlink=os.readlink, dumps=encoder(), loads=json.JSONDecoder().decode, clock=time.perf_counter, sleep=time.sleep)
own.locking = None  # the descriptor whose lock is taken between two tests: that is none of theirs
own.size_limit = None  # what gets and what sets that of files; labmesh_limits.py knows
first_pid = os.getpid()
first_environment = dict(os.environ)
here = os.getcwd()  # where the suite is: modules and tests may go elsewhere
start = os.path.normpath(os.path.join(here, os.environ.pop("MESH_TEST_DIR", ".")))  # where its tests begin


def clock():
    """Seconds on a clock that goes on whatever tests do to theirs."""
    return own.clock()


class Held:
    """A file that stays open: tests may take on another user, or use up the descriptors. Where one has closed it, it is opened again."""

    unseen()

    def __init__(self, path: str, flags: int) -> None:
        self._path, self._flags, self._fd, self._which = path, flags, -1, (0, 0)
        with contextlib.suppress(OSError):  # whoever needs it will find out
            self.fd()

    def fd(self) -> int:
        try:
            if self._identity() == self._which:
                return self._fd
        except OSError:
            pass
        self._fd = own.open(self._path, self._flags, 0o600)
        self._which = self._identity()
        return self._fd

    def _identity(self) -> "tuple[int, int]":
        found = own.fstat(self._fd)
        return found.st_dev, found.st_ino


class Events:
    unseen()  # a test that binds a port has one written

    def __init__(self, path: str, watch_ports: "Callable[[Events], bool]") -> None:
        self._file = Held(path, os.O_WRONLY | os.O_APPEND | os.O_CREAT)
        self._watch, self._ports = watch_ports, False  # whether they are watched

    def write(self, kind, **more):
        if own.getpid() != first_pid and kind not in OF_MACHINE:
            return
        self._ports = self._ports or self._watch(self)
        more["e"] = kind
        data, fd = (own.dumps(more) + "\n").encode("ascii"), self._file.fd()
        while data:
            data = data[self._write_some(fd, data):]

    def _write_some(self, fd: int, data: bytes) -> int:
        """Writes also beyond a limit on the size of files, which tests set to see what a full disk does."""
        try:
            return own.write(fd, data)
        except OSError as e:
            if e.errno != EFBIG or own.size_limit is None:
                raise
        get_limit, set_limit = own.size_limit
        soft, hard = get_limit()
        set_limit((hard, hard))
        try:
            return own.write(fd, data)
        finally:
            set_limit((soft, hard))

    def items(self, names: "list[str]") -> None:
        """Says which tests were collected. No test begins before that, in any interpreter."""
        for at in range(0, len(names), ITEMS_MAX):
            self.write("item", id=names[at], more=names[at + 1:at + ITEMS_MAX])


def clip(text, most=TEXT_MAX):
    """The beginning and the end of text, with a mark where something was left out."""
    if len(text) <= most:
        return text
    head = most // 3
    tail = most - head - 60
    down = TORN_DOWN.search(text)
    kept = down[1] if down and head < down.end() and down.start() < len(text) - tail else ""
    return "%s\n[labmesh: %d bytes left out here]\n%s%s" % (text[:head], len(text[head:-tail].encode(errors="replace")), kept, text[-tail:])


def short_id(name: str) -> str:
    """An id that a task has room for: a parameter may be a megabyte of data. It is cut as text.go cuts it for the ledger."""
    if len(name) <= ID_MAX:
        return name
    from hashlib import sha256

    def cut(part: str) -> str:
        data = as_read(part).encode()
        end = "\u2026" + sha256(data).hexdigest()[:16]
        return part if len(data) <= NAME_MAX else data[:NAME_MAX - len(end.encode())].decode(errors="ignore") + end

    file, colons, rest = name.partition("::")
    function, _, params = rest.partition("[")
    return cut(file) + colons + ("%s[%s]" % (cut(function), cut(params[:-1])) if params.endswith("]") else cut(rest))


def run_after(name: str, ended: int) -> "dict[str, str]":
    """How events name a run of a test that has ended so often before. Each is a case of its own, and says which it is of."""
    file, colons, rest = name.partition("::")
    function, bracket, params = rest.partition("[")
    again = " (run %d)" % (ended + 1) if ended else ""
    return {"id": file + colons + function + again + bracket + params, "of": name}


def until_read(stream, most=0.1, _now=time.monotonic, _pause=time.sleep):
    """Waits a moment until the node has read what was printed: the event that follows says where in the log
    a failure is by how much is there."""
    end, pause = _now() + most, 0.00005
    try:
        import termios

        while any(ioctl(stream.fileno(), termios.FIONREAD, bytes(4))) and _now() < end:
            _pause(pause)
            pause *= 1.5
    except Exception:  # it is no pipe
        pass


def as_read(name):
    """The name of a test as it reads in events."""
    return SURROGATE.sub("\ufffd", name)


def in_share(share, name):
    """Whether a test is in a part of its suite: it follows from the name."""
    return share["parts"] == 1 or zlib.crc32(as_read(name).encode("utf-8")) % share["parts"] == share["part"] and not unsteady(name)


DIGITS_STEADY = 9  # suite/shard.go has it too


def unsteady(name):
    """Whether the parameters in a name look like a time, an address or chance, of which each interpreter has its own."""
    params = name[name.find("["):] if "[" in name else ""
    return " at 0x" in params or sum("0" <= c <= "9" for c in params) > DIGITS_STEADY


def kin_of(name):
    """What the tests have in common that are told apart by their parameters, or by the end of their name."""
    file, colons, rest = name.partition("::")
    if "[" in rest and rest.endswith("]"):
        return file + colons + rest[:rest.index("[")]
    return file + colons + rest.rpartition("::")[0] + "::"


def find_by_place(places, names):
    """Finds tests that this interpreter calls otherwise than the one that collected them: where parameters hold the time or an
    address. Each is the same one of as many in its function. Returns the names asked for, by where they are in names."""
    have, kin, found = set(names), {}, {}
    if all(name in have for name in places):
        return found
    for at, name in enumerate(names):
        kin.setdefault(kin_of(name), []).append(at)
    for name, place in places.items():
        same = kin.get(kin_of(name), ())
        if name in have or len(same) != place["of"]:
            continue
        at = same[place["at"]]
        for _ in same:  # by chance the test there may be called like another that is asked for, whose place is free then
            other = places.get(names[at])
            if other is None or other["of"] != len(same):
                found[at] = name
                break
            at = same[other["at"]]
    return found


def say_skipped(events, share, name, reason):
    """Says that a file skipped itself. It counts as one test, which whoever has its share of the suite has run."""
    text = clip(reason)
    events.write("skipped", id=name, text=text)
    if share and in_share(share, name):
        events.write("item", id=name)
        events.write("end", id=name, verdict="skipped", seconds=0, text=text)


def list_all(plan, events, names):
    """Says what is in the whole suite, to those who have workers begin with shares of it."""
    with open(plan["listed"], "w", encoding="ascii") as f:
        json.dump(names, f)
    events.write("listed")


def below(path: str, some: "set[str]") -> bool:
    """Whether a path is one of some absolute ones, or lies below one."""
    path = os.path.abspath(os.path.join(here, path))
    while path not in some and path != os.path.dirname(path):
        path = os.path.dirname(path)
    return path in some


def paths_of(plan: dict, events: Events) -> "list[str]":
    """What to collect: the whole suite, also for a few of its tests. These may need what another file does when it is imported."""
    def there(path: str) -> bool:
        return os.path.exists(os.path.join(here, path.partition("::")[0]))

    paths = [path for path in plan.get("suite") or [] if there(path)]
    whole = {os.path.abspath(os.path.join(here, path.partition("::")[0])) for path in paths}
    for path in plan["paths"]:
        if there(path) and not below(path.partition("::")[0], whole):
            paths.append(path)
        elif not there(path) and not whole:  # else the suite may give its tests ids of its own, which say nothing of files
            events.write("error", id=path, text="there is no %s here: check the path, and that the bundle holds it" % path)
    return paths


def prints_as_at_home() -> bool:
    """Whether the encoding of stdout is the submitter's choice, so that a test fails which prints what that cannot encode."""
    told = "PYTHONIOENCODING" in os.environ or os.environ.get("PYTHONUTF8") == "0"
    return told or bool(os.environ.get("MESH_TEST_LOCALE")) and sys.stdout.encoding.lower() == "utf-8"


def load_plan() -> dict:
    """Reads the plan, and sets up for this interpreter alone what the programs that tests start are not to get."""
    with open(sys.argv[1], encoding="utf-8") as f:
        plan = json.load(f)
    if os.environ.get("PYTHONHASHSEED", "") == plan.get("hash_seed"):
        del os.environ["PYTHONHASHSEED"]
    if os.environ.get("PYTHONPATH") == "":  # to Python that is none, but not to a test
        del os.environ["PYTHONPATH"]
    if hasattr(sys.stdout, "reconfigure") and not prints_as_at_home():
        for stream, errors in (sys.stdout, "surrogateescape"), (sys.stderr, "backslashreplace"):  # as in the locale C.UTF-8
            stream.reconfigure(encoding="utf-8", errors=errors)
    name_root(plan.get("repository", ""), os.path.join(os.path.dirname(plan["events"]), "named"))
    return plan


def share_cores(threads: str) -> None:
    """Has BLAS and OpenMP start so many threads, unless the task says how many. They would start one for each core in each
    interpreter, and spin while they wait. The variables are not in os.environ: tests look whether they are set, and set them if not."""
    if not threads:
        return
    wanted = {"OMP_WAIT_POLICY": "passive"}
    if "OMP_NUM_THREADS" not in os.environ:
        wanted.update(OMP_NUM_THREADS=threads, VECLIB_MAXIMUM_THREADS=threads)
        if threads == "1":  # with one thread of OpenMP a race in the code under test would not show; those of OpenBLAS always spin
            wanted.update(OMP_NUM_THREADS="2", OPENBLAS_NUM_THREADS="1")
    for name, value in wanted.items():
        if name not in os.environ:
            os.putenv(name, value)


def enter() -> None:
    """Goes to where the tests begin, and puts that first on the path, as python3 -m does. What was not sent is there, and empty."""
    share_cores(os.environ.pop("MESH_TEST_THREADS", ""))
    os.environ.pop("MESH_TEST_GIVE_WAY", None)  # it is for the worker
    os.makedirs(start, exist_ok=True)
    os.chdir(start)
    os.environ["PWD"], os.environ["_"] = start, sys.executable  # as a shell has them
    sys.path[:0 if getattr(sys.flags, "safe_path", False) else 1] = [start]  # in place of the directory of this program
    if start != here:
        sys.path.append(unlisted(here))


def unlisted(directory: str) -> str:
    """A directory for the path that is not on it at home. Tests put theirs first unless they find it there, so it is spelled otherwise."""
    return directory + os.sep


def from_start(path: str) -> str:
    """A path from the root, as seen from where the tests begin."""
    file, colons, rest = path.partition("::")
    return path if start == here or os.path.isabs(file) else os.path.relpath(os.path.join(here, file), start) + colons + rest


def with_root(text: str) -> str:
    """A message of pytest with its places as seen from the root, like the ids of tests. Tests may have replaced what os.path has."""
    way = start[len(here) + 1:].split("/")

    def moved(found: "re.Match[str]") -> str:
        stay = len(way) - found[1].count("/")
        return "/".join(way[:stay] + [found[2]]) if stay >= 0 else found[0]

    return text if start == here else PLACE.sub(moved, text)


def name_root(name: str, links: str) -> None:
    """Has Python find a root that is a package by the name that it has at home, unless another module has that."""
    if name.isidentifier() and os.path.exists(os.path.join(here, "__init__.py")):
        with contextlib.suppress(OSError):  # an interpreter before has made it
            os.makedirs(links, exist_ok=True)
            os.symlink(here, os.path.join(links, name))
        sys.path.append(links)


def open_stack(plan: dict) -> int:
    """The file for the stacks of threads, as a descriptor: it stays open to the very end, and a file object would warn of that."""
    return os.open(plan["stack"], os.O_WRONLY | os.O_APPEND | os.O_CREAT, 0o666)


def dump_when_late(plan: dict, stack: int) -> None:
    """Has the signal that comes before the end of a test that ran past its timeout write the stacks of all threads; see pylate.go."""
    if not plan.get("timeout"):
        return
    with contextlib.suppress(Exception):  # the timeout holds without
        import faulthandler
        from _signal import SIGURG
        from functools import partial

        faulthandler.register(SIGURG, file=stack)
        os.register_at_fork(after_in_child=partial(faulthandler.unregister, SIGURG))  # all of the group get it


def dump_on_crash(stack: int, first: bool = False) -> None:
    """Has a crash write the stacks of all threads. It takes the signals for that only if it is the first: a JVM or Julia that an import
    has started needs its own handler of SIGSEGV to come before."""
    try:
        import faulthandler

        if first or faulthandler.is_enabled():
            faulthandler.enable(file=stack)
    except Exception:
        pass
