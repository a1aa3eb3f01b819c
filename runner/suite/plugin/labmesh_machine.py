"""What this machine has that others may lack: by that a test that skips here is given to one where it runs."""
import contextlib
import os
import re
import sys

TYPE_CHECKING = False  # unittest starts sooner without typing
if TYPE_CHECKING:
    from pytest import Item

MODULES_MAX = 10000


def modules(root: str) -> "list[str]":
    """The names of the modules and distributions that are installed, without those of the suite at root."""
    names = set(sys.builtin_module_names)
    for at in sys.path:
        if os.path.isabs(at) and not at.startswith(root):
            with contextlib.suppress(OSError):
                names.update(re.split(r"[.-]", name)[0] for name in os.listdir(at))
    return sorted(names)[:MODULES_MAX]


def decorated(cls: object, method: str) -> bool:
    """Whether a decorator of unittest skips a test."""
    try:
        return any(getattr(one, "__unittest_skip__", None) is True for one in (cls, getattr(cls, method, None)))
    except Exception:  # that is for the test to say
        return False


def marked(item: "Item") -> bool:
    """Whether a mark skips a test. Conditions that are yet to be evaluated are left to pytest: they may do anything."""
    for mark in item.iter_markers():
        if mark.name == "skip" or mark.name == "skipif" and any(one is True for one in (*mark.args, mark.kwargs.get("condition"))):
            return True
    return type(item).__name__ == "TestCaseFunction" and decorated(getattr(item, "cls", None), item.name)
