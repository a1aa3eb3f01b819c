"""Follows a conftest.py or a plugin that starts pytest again by os.execv, as for a PYTHONHASHSEED or an LD_PRELOAD. The command line
that it knows would run all tests, and say nothing of them to labmesh."""
import os
import sys
from functools import wraps
from typing import Any

from labmesh_events import first_environment, here, unseen


def parted(program: str, argv: "list[str]") -> "tuple[list[str], list[str]]":
    """The interpreter with its flags, and the arguments for pytest, of a command that starts pytest; nothing for any other."""
    if sys.argv[0] in (program, *argv[:1]):
        return [sys.executable], argv[1:]
    if os.path.basename(program).startswith(("python", "pypy")):
        for at, word in enumerate(argv[1:], 1):
            if word == "-mpytest" or os.path.basename(word) == "pytest":
                return [program, *argv[1:at - (argv[at - 1] == "-m")]], argv[at + 1:]
    return [], []


def added(args: "list[str]", *known: "list[str]") -> "list[str] | None":
    """What some arguments have besides one of the known lists; None where they hold none of these."""
    for words in known:
        for at in range(len(args) - len(words) + 1):
            if args[at:at + len(words)] == words:
                return args[:at] + args[at + len(words):]
    return None


class Restarts:
    """Until the tests are collected, has os.execv and its like run the command line own in place of pytest with args, or with sys.argv."""

    def __init__(self, own: "list[str]", args: "list[str]") -> None:
        unseen()
        self._own, self._known, self._ours, self._pid = own, (args, sys.argv[1:]), dict(os.environ), os.getpid()
        plain_execv, plain_execve = self._plain = os.execv, os.execve

        @wraps(plain_execv)
        def execv(path: Any, argv: Any) -> None:
            self._restart(path, argv, os.environ)
            plain_execv(path, argv)

        @wraps(plain_execve)
        def execve(path: Any, argv: Any, env: Any) -> None:
            self._restart(path, argv, env)
            plain_execve(path, argv, env)

        os.execv, os.execve = self._wrapped = execv, execve  # type: ignore[assignment]
        if plain_execve in os.supports_fd:
            os.supports_fd.add(execve)

    def pytest_collection_finish(self) -> None:
        self._pid = 0  # a module may have kept the functions
        if (os.execv, os.execve) == self._wrapped:
            os.execv, os.execve = self._plain

    def _restart(self, path: Any, argv: Any, env: Any) -> None:
        """Returns where the command is another."""
        if os.getpid() != self._pid or isinstance(path, int):
            return
        python, args = parted(os.fsdecode(path), list(map(os.fsdecode, argv)))
        more = added(args, *self._known)
        if more is None or not python or not os.access(python[0], os.X_OK):
            return
        env = {os.fsdecode(name): os.fsdecode(value) for name, value in env.items()}
        again = {name: value for name, value in first_environment.items() if env.get(name) == self._ours.get(name)}  # it sets these up anew
        again.update((name, value) for name, value in env.items() if value != self._ours.get(name))
        os.chdir(here)
        self._plain[1](python[0], [*python, "-u", *self._own, *more], again)
