"""Has an editable install with an import hook, as meson-python and scikit-build-core make one, take Python files from the copy of the
suite. Such a hook comes before sys.path, and leads to the checkout of the worker. What the copy lacks, as compiled modules, stays the hook's.

Programs that tests start import this file in place of the hook's module. So it imports nothing of the other plugins."""
import os
import sys
from importlib.machinery import PathFinder
from importlib.util import module_from_spec, spec_from_file_location
from posix import access  # tests may replace that of os

TYPE_CHECKING = False  # unittest starts sooner without typing
if TYPE_CHECKING:
    from importlib.machinery import ModuleSpec
    from typing import Any

__tracebackhide__ = True


def hooks() -> list:
    """Those that come before sys.path, and that can be redirected and are not yet."""
    ahead = sys.meta_path[:sys.meta_path.index(PathFinder)] if PathFinder in sys.meta_path else []
    return [finder for finder in ahead if "editable" in type(finder).__module__ and "find_spec" not in getattr(finder, "__dict__", ["find_spec"])]


def copy_of(file: str, name: str, root: str) -> str:
    """Where root has the file of a module: at the longest end of its path, which must hold all of the name. "" where it has none."""
    parts = file.split("/")
    least = name.count(".") + 1 + (parts[-1] == "__init__.py")
    copies = ("/".join([root, *parts[at:]]) for at in range(1, len(parts) - least + 1))
    return next((copy for copy in copies if access(copy, os.F_OK)), "")


def moved(theirs: "ModuleSpec | None", root: str) -> "ModuleSpec | None":
    if theirs is None or not theirs.origin or not theirs.origin.endswith(".py") or theirs.origin.startswith(root + "/"):
        return theirs
    file = copy_of(theirs.origin, theirs.name, root)
    if not file:
        return theirs
    spec: Any = spec_from_file_location(theirs.name, file)
    places = list(theirs.submodule_search_locations or ())
    if spec.submodule_search_locations:
        spec.submodule_search_locations += places
    if places and places != [theirs.origin.rpartition("/")[0]] and hasattr(theirs.loader, "get_resource_reader"):
        spec.loader.get_resource_reader = theirs.loader.get_resource_reader  # type: ignore[union-attr]  # it has the data that were built too
    return spec


def redirect(hook: "Any", root: str) -> None:
    find = hook.find_spec
    hook.find_spec = lambda *args, **named: moved(find(*args, **named), root)


def stand_in(root: str) -> None:
    """Imports the module that this one hides."""
    mine = os.path.dirname(__file__)
    spec: Any = PathFinder.find_spec(__name__, [at for at in sys.path if at != mine])
    module = sys.modules[__name__] = module_from_spec(spec)
    spec.loader.exec_module(module)
    for hook in hooks():
        redirect(hook, root)


def build(hook: "Any", sources: "list[str]") -> None:
    """A hook compiles what has changed when it is first asked for its package. Two interpreters must not do that at once."""
    import contextlib
    from fcntl import LOCK_EX, flock

    with contextlib.suppress(Exception), open(sys.modules[type(hook).__module__].__file__ or "", "rb") as lock:  # the import will say why
        flock(lock, LOCK_EX)
        for name in sorted({entry.partition(".")[0] for at in sources for entry in os.listdir(at)}):
            hook.find_spec(name, None)


def take_from(root: str, sources: "list[str]") -> "dict[str, bytes]":
    """Redirects the hooks of this interpreter. Returns the files that do so for others, first on their path."""
    stand_ins = {}
    for hook in hooks():
        build(hook, sources)
        redirect(hook, root)
        with open(__file__, "rb") as own:
            stand_ins[type(hook).__module__ + ".py"] = own.read() + b"\n\nstand_in(%a)\n" % root
    return stand_ins
