"""What this machine has that others may lack: by that a test that skips here is given to one where it runs."""
import contextlib
import os
import re
import sys

TYPE_CHECKING = False  # unittest starts sooner without typing
if TYPE_CHECKING:
    from pytest import Config, Item

MODULES_MAX = 10000
LOADED_MAX = 3000  # events.go reads lines of 1 MiB
FOR_TESTS = ("atexit", "pytest", "fixture", "unittest", "TestCase", "pytest_sessionfinish", "pytest_terminal_summary", "pytest_unconfigure")


def modules(root: str) -> "list[str]":
    """The names of the modules and distributions that are installed, without those of the suite at root."""
    names = set(sys.builtin_module_names)
    for at in sys.path:
        if os.path.isabs(at) and not at.startswith(root):
            with contextlib.suppress(OSError):
                names.update(re.split(r"[.-]", name)[0] for name in os.listdir(at))
    return sorted(names)[:MODULES_MAX]


def imported() -> "dict[str, tuple[str, bool]]":
    """The modules that were imported, by their names: the file of each, and whether it knows of tests or exit handlers."""
    found = {}
    for name, module in list(sys.modules.items()):
        with contextlib.suppress(Exception):  # anything may be there
            names = object.__getattribute__(module, "__dict__")  # a lazy one stays so
            found[name] = "" + names["__file__"], any(sign in names for sign in FOR_TESTS)
    return found


def loaded(root: str) -> "dict[str, bool]":
    """The sources of the suite at root that were imported, and whether each may act after the tests. pywatched.go looks into them."""
    top = os.path.join(root, "")
    return dict([(file[len(top):], acts) for file, acts in imported().values() if file.startswith(top) and file.endswith(".py")][:LOADED_MAX])


def built(root: str) -> "list[str]":
    """The modules of the suite at root that were imported, and that another worker may lack: they are compiled, or an installation adds them."""
    files = {name: file for name, (file, _) in imported().items()}
    sent = {name for name, file in files.items() if file.startswith(os.path.join(root, ""))}
    return [name for name, file in files.items() if name.partition(".")[0] in sent and (name not in sent or file.endswith(".so"))][:MODULES_MAX]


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


def excused(item: "Item") -> bool:
    """Whether a mark expects a test to fail, as far as that is evaluated."""
    for mark in item.iter_markers("xfail"):
        conditions = (mark.kwargs["condition"],) if "condition" in mark.kwargs else mark.args
        if not conditions or any(one is True for one in conditions):
            return True
    return False


class Vocabulary:
    """What pytest knows here, by its plugins and its version. suite/lacks.go reads these words."""

    def __init__(self, config: "Config", version: str) -> None:
        plugins = [str(config.pluginmanager.get_name(plugin)) for plugin, _ in config.pluginmanager.list_plugin_distinfo()]
        self._marks = {re.split(r"[:(]", line)[0].strip() for line in config.getini("markers")}
        self.known = ["plugin " + name for name in [*plugins, "pytest " + version]] + ["mark " + name for name in self._marks]
        self.unknown_options: list[str] = []
        with contextlib.suppress(AttributeError):  # these are pytest's own
            self.known += ["option " + name for name in config._parser._inidict]
            self.unknown_options = sorted("option " + name for name in config._get_unknown_ini_keys())

    def unknown_marks(self, items: "list[Item]") -> "list[str]":
        names = {mark.name for item in items for mark in item.own_markers}
        names.update(mark.name for parent in {item.parent for item in items} if parent for mark in parent.iter_markers())
        return sorted("mark " + name for name in names - self._marks)
