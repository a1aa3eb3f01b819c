"""Gives tests what the installation of their project adds to its sources at home: a version, entry points, scripts, and names of packages."""
import contextlib
import json
import os
import re
import sys
from functools import wraps
from importlib.machinery import PathFinder
from importlib.util import spec_from_file_location

from labmesh_editable import take_from
from labmesh_events import here, unlisted, unseen

TYPE_CHECKING = False  # unittest starts sooner without typing
if TYPE_CHECKING:
    from collections.abc import Callable
    from importlib.machinery import ModuleSpec
    from typing import Any

unseen()

SECTION = re.compile(r"^\[(?:console|gui)_scripts\].*((?:\n(?!\[).*)*)", re.MULTILINE)
SCRIPT = re.compile(r"^(\w[\w.+-]*)[ \t]*=[ \t]*([\w.]+)[ \t]*:[ \t]*(\w+)([\w.]*)", re.MULTILINE)
ISOLATES = re.compile(r"-[bBdiOPqsuv]*[EI]")  # an option by which Python passes over PYTHONPATH

# It begins as a shell script, since the path of an interpreter may be too long for the first line, or have a blank.
# Like one that pip has made, it finds the project whatever environment a test gives it.
PROGRAM = """#!/bin/sh
'''exec' '%s' "$0" "$@"
' '''
import sys
sys.path += %a
"""
ENTRY = """from %s import %s as _entry
if __name__ == "__main__":
    sys.exit(_entry%s())
"""
SOURCE = """with open(%a, "rb") as _source:
    _code = compile(_source.read(), __file__, "exec")
exec(_code)
"""
# A .pth file imports it. It has an interpreter that starts in a virtual environment be the worker's own, with the project.
OVERLAY = """import site, sys
sys.prefix, sys.exec_prefix = %a
sys.path += [at for at in %a if at not in sys.path]
for at in ([] if sys.flags.no_user_site else %a) + %a:
    site.addsitedir(at)
site.addsitepackages = lambda known, *_: known  # else it adds those of the prefix once more
"""


def normal(name: str) -> str:
    return re.sub(r"[^a-z0-9]+", "_", name.lower())


def is_installed(name: str, version: str) -> bool:
    """Whether the first distribution of a name on the path has this version, or lies beside the sources."""
    for entry in filter(os.path.isdir, sys.path):
        for file in os.listdir(entry) if os.access(entry, os.R_OK) else ():
            stem, kind = os.path.splitext(file)
            of, _, has = stem.partition("-")
            if kind in (".dist-info", ".egg-info") and normal(of) == normal(name):
                return not has or normal(has) == normal(version)
    return False


def write(path: str, content: bytes, mode: int = 0o644) -> None:
    os.makedirs(os.path.dirname(path), exist_ok=True)
    with open(os.open(path, os.O_WRONLY | os.O_CREAT | os.O_TRUNC, mode), "wb") as f:
        f.write(content)


def programs(distribution: dict, path: list) -> dict:
    """What the programs of a distribution hold, by their names. Those of Python run in this interpreter, with a path added to theirs."""
    start = PROGRAM % (sys.executable.replace("'", "'\"'\"'"), path)
    made = {}
    for script in distribution.get("scripts", ()):
        source = os.path.join(here, script)
        with contextlib.suppress(FileNotFoundError), open(source, "rb") as f:  # it may be ignored
            content = f.read()
            made[os.path.basename(script)] = os.fsencode(start + SOURCE % source) if re.match(rb"#!.*python", content) else content
    for name, *entry in SCRIPT.findall("".join(SECTION.findall(distribution["entry_points"]))):
        made[name] = os.fsencode(start + ENTRY % tuple(entry))
    return made


def metadata(distribution: dict) -> "dict[str, str]":
    """What the files of its .dist-info hold. A plugin is always editable: else pytest needs a list of its files to rewrite its asserts."""
    files = {"METADATA": distribution["metadata"], "entry_points.txt": distribution["entry_points"]}
    if "top_level" in distribution:
        files["top_level.txt"] = "".join(name + "\n" for name in distribution["top_level"])
    editable = distribution.get("editable") or "[pytest11]" in distribution["entry_points"]
    if editable or "from" in distribution:
        source = os.fsencode(os.path.normpath(os.path.join(here, distribution.get("from", "."))))
        url = "file://" + re.sub(rb"[^\w/.~-]", lambda sign: b"%%%02X" % ord(sign[0]), source).decode()  # urllib takes long to import
        files["direct_url.json"] = json.dumps({"url": url, "dir_info": {"editable": True} if editable else {}})
    return files


def put_first(variable: str, directory: str) -> None:
    os.environ[variable] = os.pathsep.join(filter(None, (directory, os.environ.get(variable))))


def overlay(root: str, path: list) -> str:
    """Makes an interpreter that is this one, and finds what is in the directories of path whatever its environment."""
    import site

    python = os.path.join(root, "bin", "python3")
    write(os.path.join(root, "pyvenv.cfg"), os.fsencode("home = %s\ninclude-system-site-packages = false\n" % os.path.dirname(os.path.realpath(sys.executable))))
    user, system = ([at for at in dirs if at in sys.path] for dirs in ([site.USER_SITE], site.getsitepackages()))
    packages = site.getsitepackages([root])[0]
    write(os.path.join(packages, "_labmesh_project.py"), (OVERLAY % ((sys.prefix, sys.exec_prefix), path, user, system)).encode())
    write(os.path.join(packages, "project.pth"), b"import _labmesh_project\n")
    os.makedirs(os.path.dirname(python), exist_ok=True)
    with contextlib.suppress(FileExistsError):  # an interpreter before has made it
        os.symlink(sys.executable, python)
    return python


def keep_in_children(python: str, path: str) -> None:
    """Has subprocess and os.execve start python in place of this interpreter where that would not get this PYTHONPATH."""
    import subprocess

    popen: Any = subprocess.Popen  # its inner parts have no types
    plain, plain_exec, own = popen._execute_child, os.execve, sys.executable

    def loses(args: "list | tuple", env: "dict | None") -> bool:
        program = os.fsdecode(args[0])
        if program in ("python", "python3"):
            program = next(at for at in (os.path.join(at, program) for at in os.get_exec_path(env)) if os.path.exists(at))
        if os.path.dirname(program) != os.path.dirname(own) or not os.path.samefile(program, own):
            return False
        isolated = any(ISOLATES.match(os.fsdecode(arg)) for arg in args[1:])  # it does no harm where that is one of the program's
        return isolated or path not in os.fsdecode((os.environ if env is None else env).get("PYTHONPATH", ""))

    @wraps(plain)
    def execute(self: object, args: object, executable: object, *rest: "Any") -> None:
        __tracebackhide__ = True
        with contextlib.suppress(Exception):  # subprocess says what is wrong with them
            if isinstance(args, (list, tuple)) and executable is None and loses(args, env=rest[4]):
                args = [python, *args[1:]]
        plain(self, args, executable, *rest)

    @wraps(plain_exec)
    def execve(path: "Any", argv: "Any", env: "Any") -> None:  # by which pexpect and sh start programs
        with contextlib.suppress(Exception):
            if loses([path, *argv[1:]], env):
                path, argv = python, [python, *argv[1:]]
        plain_exec(path, argv, env)

    popen._execute_child, os.execve = execute, execve  # type: ignore[assignment]
    if plain_exec in os.supports_fd:
        os.supports_fd.add(execve)


def divert(links: str, find: "Callable[[str, Callable[[str], ModuleSpec | None]], ModuleSpec | None]") -> None:
    """Has a function find the modules of a directory of links, given Python's own. They may look for files above their real place."""
    PathFinder.find_spec("_", [links])  # this makes its finder
    finder: Any = sys.path_importer_cache[links]
    finder.invalidate_caches()  # more links may come before the clock of the file system moves
    plain = finder.find_spec
    finder.find_spec = lambda name, *_, **__: find(name, plain)


def rename(name: str, directory: str, site: str) -> None:
    """Has Python find a package by another name than that of its directory."""
    link, file = os.path.join(site, *name.split(".")), os.path.join(directory, "__init__.py")
    os.makedirs(os.path.dirname(link), exist_ok=True)
    with contextlib.suppress(FileExistsError):  # an interpreter before has made it
        os.symlink(directory, link)
    if os.path.exists(file):
        divert(os.path.dirname(link), lambda asked, plain: spec_from_file_location(name, file) if asked == name else plain(asked))


def put_last(directory: str, yields: "list[str]", links: str) -> None:
    """Has Python look for some modules of a directory last. Programs that it starts get links to the others, and to those that
    hide nothing here."""
    if not os.path.isdir(directory):  # it may be ignored
        return
    os.makedirs(links, exist_ok=True)
    for file in os.listdir(directory):
        name = file.partition(".")[0]
        if name and (name not in yields or not getattr(PathFinder.find_spec(name), "has_location", False)):
            with contextlib.suppress(FileExistsError):  # an interpreter before has made it
                os.symlink(os.path.join(directory, file), os.path.join(links, file))
    divert(links, lambda name, _: None if name in yields else PathFinder.find_spec(name, [directory]))
    sys.path.insert(1, links)
    sys.path.append(directory)
    put_first("PYTHONPATH", links)


def join_namespaces(sources: "list[str]") -> None:
    """Puts the sources first in the namespace packages that an old *-nspkg.pth has made as Python started, without running them."""
    for name, module in list(sys.modules.items()):
        has = getattr(module, "__dict__", {})
        if "__path__" in has and "__builtins__" not in has:
            mine = [at for at in (os.path.join(source, *name.split(".")) for source in sources) if os.path.isdir(at)]
            if mine:
                has["__path__"] = mine + [at for at in has["__path__"] if at not in mine]


def install(plan: dict) -> None:
    """Installs what this machine lacks of the project, for this interpreter and what it starts. cmd/labmesh/detect finds that."""
    site = os.path.join(os.path.dirname(plan["events"]), "installed")
    for number, late in enumerate(json.loads(os.environ.pop("MESH_TEST_LATE", "") or "[]")):
        directory = os.path.normpath(os.path.join(here, late["dir"]))
        put_last(unlisted(directory) if late.get("guessed") else directory, late["yields"], "%s.%d" % (site, number))
    given = json.loads(os.environ.pop("MESH_TEST_INSTALLED", "") or "{}")
    for path, text in given.pop("versions", {}).items():
        with contextlib.suppress(OSError), open(os.path.join(here, path), "x", encoding="utf-8") as f:  # --setup may have written it
            f.write(text)
    packages = given.get("packages", {})
    for name, source in packages.items():
        rename(name, os.path.normpath(os.path.join(here, source)), site)
    lacking = [d for d in given.get("distributions", ()) if not is_installed(d["name"], d["version"])]
    sources = [at for at in os.environ.get("PYTHONPATH", "").split(os.pathsep) if at]
    path = [site, *sources, here]
    searched = [at for at in sys.path if (at + "/").startswith(here + "/") and os.path.isdir(at)]
    join_namespaces(searched)
    for d in lacking:
        info = os.path.join(site, "%s-%s.dist-info" % (normal(d["name"]), os.path.basename(d["version"])))
        for name, text in metadata(d).items():
            write(os.path.join(info, name), text.encode())
        for name, content in programs(d, path).items():
            write(os.path.join(site, "bin", name), content, 0o755)
    stand_ins = take_from(here, searched)
    for name, content in stand_ins.items():
        write(os.path.join(site, name), content)
    if lacking or packages or stand_ins:
        sys.path.insert(1, site)
        put_first("PYTHONPATH", site)
        put_first("PATH", os.path.join(site, "bin"))
    if given or stand_ins:
        with contextlib.suppress(AttributeError, ImportError):  # the suite has a module of its own in place of one that subprocess needs
            keep_in_children(overlay(site + ".env", [site, *(sources or [here])]), os.environ.get("PYTHONPATH", ""))
