"""Tells apart the interpreters of a project on one machine, for fixtures that give each worker of pytest-xdist a database of its own."""
import errno
import zlib
from contextlib import contextmanager
from functools import lru_cache
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from collections.abc import Iterator

    from pytest import Config

ASKING = ("worker_id", "django_db_modify_db_settings_xdist_suffix")  # fixtures of pytest-xdist and pytest-django
SEATS_MAX = 1024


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


@contextmanager
def seated(fixture: str, config: "Config", project: str) -> "Iterator[None]":
    """Is around the set-up of a fixture. To those that ask, the first interpreter is pytest alone, and the others are gw1, gw2 and so on.
    Nobody else is to see that: plugins would wait for the controller of pytest-xdist."""
    number = seat(project) if fixture in ASKING and not hasattr(config, "workerinput") else 0
    if number:
        vars(config)["workerinput"] = {"workerid": "gw%d" % number}
    try:
        yield
    finally:
        if number:
            del vars(config)["workerinput"]
