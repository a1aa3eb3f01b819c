"""Tells apart the interpreters of a project on one machine, for suites that give each worker of pytest-xdist a database of its own."""
import errno
import os
import sys
import zlib
from contextlib import contextmanager
from functools import lru_cache
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from collections.abc import Iterator

    from pytest import Config

ASKING = ("worker_id", "django_db_modify_db_settings_xdist_suffix")  # fixtures of pytest-xdist and pytest-django
SEATS_MAX = 1024
VARIABLES = {"WORKER": "workerid", "WORKER_COUNT": "workercount", "TESTRUNUID": "testrunuid"}
PROCESSES = "MESH_TEST_XDIST"  # the -n of the command line, which a pytest without xdist would refuse


@lru_cache(maxsize=None)  # cache needs Python 3.9
def seat(project: str) -> int:
    """The lowest number that no other interpreter has. It is held by an abstract socket, which goes with its process."""
    import _socket  # a suite may have its own module socket, or forbid that of Python

    for number in range(SEATS_MAX):
        try:
            held = _socket.socket(_socket.AF_UNIX)
        except OSError:
            break
        try:
            held.bind("\0labmesh-seat-%08x-%d" % (zlib.crc32(project.encode(errors="replace")), number))
        except OSError as e:
            held.close()
            if e.errno != errno.EADDRINUSE:
                break
        else:
            held.detach()
            return number
    return 0


def leave_unspread(config: "Config") -> None:
    """Keeps pytest-xdist from starting processes: the mesh spreads tests."""
    off: dict[str, object] = {"numprocesses": None, "dist": "no", "tx": [], "distload": False, "looponfail": False}
    for name, value in off.items():
        if hasattr(config.option, name):
            setattr(config.option, name, value)


def feeds_workers(config: "Config") -> bool:
    """Whether a conftest.py puts something of its own into the workerinput, where there is a controller."""
    hook = getattr(config.hook, "pytest_configure_node", None)
    return hook is not None and any(one.plugin_name.endswith("conftest.py") for one in hook.get_hookimpls())


class Seat:
    """What tests see of pytest-xdist. Where it is asked for, each interpreter is one of its workers: gw0, gw1 and so on.
    Else the first is pytest alone, and only fixtures that ask hear of the others."""

    def __init__(self, project: str) -> None:
        self.project = project
        self.worker: dict[str, object] = {}  # the workerinput, where it is one

    def take(self, processes: object) -> None:
        """Takes in what the suite has for -n. Where that is known then, it is before a conftest.py is imported: most name their database there."""
        asked = str(os.environ.get(PROCESSES) or processes or 0)
        count = int(asked) if asked.lstrip("-").isdigit() else os.cpu_count() or 1
        if count > 0:
            number, run = seat(self.project), os.urandom(16).hex()  # not one for all: a later interpreter may have this number
            self.worker = {"workerid": "gw%d" % number, "workercount": max(count, number + 1), "testrunuid": run, "mainargv": sys.argv[:]}
            os.environ.update({"PYTEST_XDIST_" + name: str(self.worker[key]) for name, key in VARIABLES.items()})

    def pytest_collection(self) -> None:
        if self.worker:
            sys.argv[:] = ["-c"]  # until now a conftest.py has done what it does in the controller, which has the command line

    def told(self, fixture: str) -> "dict[str, object]":
        """The workerinput for the set-up of a fixture."""
        if fixture not in ASKING:
            return {}
        return self.worker or ({"workerid": "gw%d" % seat(self.project)} if seat(self.project) else {})


@contextmanager
def shown(workerinput: "dict[str, object]", config: "Config") -> "Iterator[None]":
    """Is around tests or their fixtures. Nobody else is to see a workerinput: plugins would wait for the controller."""
    shows = workerinput and not hasattr(config, "workerinput")
    if shows:
        vars(config)["workerinput"] = workerinput
    try:
        yield
    finally:
        if shows:
            del vars(config)["workerinput"]
