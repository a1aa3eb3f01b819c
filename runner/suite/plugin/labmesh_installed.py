"""Gives tests what the installation of their project adds to its sources at home: a version, entry points, scripts, and names of packages."""
import contextlib
import json
import os
import re
import sys

from labmesh_events import here

SECTION = re.compile(r"^\[(?:console|gui)_scripts\].*((?:\n(?!\[).*)*)", re.MULTILINE)
SCRIPT = re.compile(r"^(\w[\w.+-]*)[ \t]*=[ \t]*([\w.]+)[ \t]*:[ \t]*(\w+)([\w.]*)", re.MULTILINE)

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


def put_first(variable: str, directory: str) -> None:
    os.environ[variable] = os.pathsep.join(filter(None, (directory, os.environ.get(variable))))


def install(plan: dict) -> None:
    """Installs what this machine lacks of the project, for this interpreter and what it starts. cmd/labmesh/detect finds that."""
    site = os.path.join(os.path.dirname(plan["events"]), "installed")
    given = json.loads(os.environ.pop("MESH_TEST_INSTALLED", "") or "{}")
    packages = given.get("packages", {})
    for name, source in packages.items():
        link = os.path.join(site, *name.split("."))
        os.makedirs(os.path.dirname(link), exist_ok=True)
        with contextlib.suppress(FileExistsError):  # an interpreter before has made it
            os.symlink(os.path.join(here, source), link)
    lacking = [d for d in given.get("distributions", ()) if not is_installed(d["name"], d["version"])]
    path = [site, *filter(None, os.environ.get("PYTHONPATH", "").split(os.pathsep)), here]
    for d in lacking:
        info = os.path.join(site, "%s-%s.dist-info" % (normal(d["name"]), os.path.basename(d["version"])))
        write(os.path.join(info, "METADATA"), d["metadata"].encode())
        write(os.path.join(info, "entry_points.txt"), d["entry_points"].encode())
        for name, content in programs(d, path).items():
            write(os.path.join(site, "bin", name), content, 0o755)
    if lacking or packages:
        sys.path.insert(1, site)
        put_first("PYTHONPATH", site)
        put_first("PATH", os.path.join(site, "bin"))
