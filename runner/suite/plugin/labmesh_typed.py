"""Shows pytest as it was typed. A conftest.py may run slow tests only where a path was named, and code may look whether pytest started it."""
import os
import sys
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from pytest import Config

NO_PATH = "MESH_TEST_NO_PATH"  # is set where none was typed
HOME = "MESH_TEST_HOME"  # where the project is on the machine of its user


class Typed:
    """The command line without the options of labmesh. pytest is told its paths all the same: each interpreter must have the same."""

    def __init__(self, paths: "list[str]", given: "list[str]", here: str) -> None:
        self.bare, self.all = bool(os.environ.get(NO_PATH)), paths == ["."]
        self.paths, self.given = paths, given
        self.home, self.here = os.environ.get(HOME, ""), here
        self.args = ([] if self.bare else paths) + given

    def as_process(self) -> None:
        """Sets what a shell and Python do. Code under test may parse sys.argv, and for all tests here people type no path."""
        script = os.path.join(os.path.dirname(sys.executable), "pytest")
        sys.argv[:] = [script if os.path.exists(script) else "pytest"] + (self.given if self.all else self.args)
        os.environ["_"] = sys.argv[0]

    def as_invoked(self, config: "Config") -> None:
        """Is called before any conftest.py is imported."""
        params = config.invocation_params
        config.invocation_params = type(params)(args=self.args, plugins=None, dir=params.dir)

    def keep_to_copy(self, config: "Config") -> None:
        """Is called then too. pytest takes the value of an option that it does not know yet for a path, and would import the conftest.py
        above the original besides its copy."""
        early = config.known_args_namespace
        early.file_or_dir = [self._in_copy(path) for path in early.file_or_dir]

    def _in_copy(self, path: str) -> str:
        """What an absolute path in the project is in its copy. Arguments keep such paths on a machine that has them."""
        return self.here + path[len(self.home):] if self.home and (path + "/").startswith(self.home + "/") else path

    def as_parsed(self, config: "Config") -> None:
        """Is called when pytest knows what to collect."""
        self._give_way(config)
        if self.home:
            config.args = [self._in_copy(path) if os.path.exists(self._in_copy(path).partition("::")[0]) else path for path in config.args]

    def _give_way(self, config: "Config") -> None:
        """Paths that stand in for none give way to any that the arguments name."""
        named = list(config.option.file_or_dir or ())  # at a --help pytest has stopped reading
        if not self.bare or not set(self.paths) <= set(named):
            return
        for path in self.paths:
            named.remove(path)
        config.option.file_or_dir = named
        if named:  # as after a flag of a plugin, after --pyargs, in addopts or in an @file: only pytest can tell them from values
            config.args = named[:]
        elif hasattr(config, "ArgsSource"):  # from pytest 7.2 on, which has a typing error in a name
            sources = config.ArgsSource
            directory = getattr(sources, "INVOCATION_DIR", None) or sources.INCOVATION_DIR
            configured = config.getini("testpaths") and config.rootpath == config.invocation_params.dir
            config.args_source = directory if self.all and not configured else sources.TESTPATHS

    def as_part(self, config: "Config") -> None:
        """Is called after some of the tests have run. What is checked at the end of a whole run alone would fail for want of the others."""
        if not self.bare:
            return
        self.args, config.option.file_or_dir = self.paths + self.given, config.option.file_or_dir or self.paths
        self.as_invoked(config)
        if hasattr(config, "ArgsSource"):
            config.args_source = config.ArgsSource.ARGS
