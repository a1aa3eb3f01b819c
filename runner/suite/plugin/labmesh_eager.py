"""Has the runner import its modules at once under PYTHON_LAZY_IMPORTS=all: later their directory is no longer on the path."""
import sys

ALL_LAZY = getattr(sys, "get_lazy_imports", str)() == "all"  # from Python 3.15 on


def begin() -> None:
    if ALL_LAZY:
        vars(sys)["set_lazy_imports_filter"](lambda importer, *_: not str(importer).startswith(("labmesh_", "__main__")))


def end() -> None:
    if ALL_LAZY:
        vars(sys)["set_lazy_imports_filter"](None)
