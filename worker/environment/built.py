"""Packs what pip has built for the bundle's own packages, where it has installed them as copies.

Tests import the sources in their work directory, which lack compiled and generated files. It runs in the environment.
Its arguments are the archive to write and three directories: the copy of the bundle that was installed, the bundle as
it was sent, and whichever of these tasks get. It prints as JSON some sources that were installed otherwise, or not at all.
It needs Python 3.6 and no package.
"""
import csv
import filecmp
import json
import os
import re
import sys
import sysconfig
import tarfile
from collections.abc import Iterator
from pathlib import Path
from urllib.parse import unquote, urlparse

OF_PIP = re.compile(r"^\.\./|^[^/]*\.(dist-info|data)/|\.pyc$")
FOR_DEVELOPERS = re.compile(r"(^|/)(\.|test|conftest|setup\.py|__pycache__)|_test\.py$|\.(c|cc|cpp|h|hpp|pyx|pxd|pxi|pyi|rs|in|md|rst)$")
TESTS = re.compile(r"(^|/)(test_[^/]*|[^/]*_test|conftest)\.py$")
SHOWN = 3


def copies(site: Path, copy: Path) -> "Iterator[tuple[Path, list[str]]]":
    """For each distribution that came from the copy of the bundle: its project there, and the files that were installed."""
    for origin in sorted(site.glob("*.dist-info/direct_url.json")):
        said = json.loads(origin.read_text("utf-8"))
        url = urlparse(said["url"])
        at = Path(unquote(url.path)).resolve()
        if url.scheme == "file" and copy in (at, *at.parents) and not said.get("dir_info", {}).get("editable"):
            record = csv.reader((origin.parent / "RECORD").read_text("utf-8").splitlines())
            project = at.relative_to(copy) if at.is_dir() else Path()  # a wheel does not tell what it was made of
            yield project, [row[0] for row in record if row and not OF_PIP.search(row[0]) and (site / row[0]).is_file()]


def sources_of(project: Path, files: "list[str]") -> "Path | None":
    """The directory of a project that has most of the Python files of its installation."""
    def count(base: Path) -> int:
        return sum((base / name).is_file() for name in files if name.endswith(".py"))

    base = max([project, *sorted(at for at in project.glob("*") if at.is_dir())], key=count)
    return base if count(base) else None


def unlike(base: Path, site: Path, files: "list[str]") -> "Iterator[Path]":
    """The sources that an installation has changed, and those that it lacks of its modules and of the data that these name."""
    installed = set(files)
    code = b"".join((site / name).read_bytes() for name in files if name.endswith(".py"))
    for package in sorted({name.split("/")[0] for name in files if name.endswith("/__init__.py") and name.count("/") == 1}):
        for file in sorted(at for at in (base / package).rglob("*") if at.is_file()):
            name = file.relative_to(base).as_posix()
            if name in installed:
                if file.suffix != ".so" and not filecmp.cmp(str(file), str(site / name), shallow=False):
                    yield file
            elif not FOR_DEVELOPERS.search(name) and (file.suffix == ".py" or os.fsencode(file.name) in code):
                yield file


def is_built(base: Path, name: str) -> bool:
    """Whether an installed file belongs beside the sources. Modules of other packages and tests may be elsewhere in the bundle."""
    return not name.endswith(".py") or (base / name.split("/")[0]).is_dir() and not TESTS.search(name)


def pack(archive: str, copy: Path, sent: Path, got: Path) -> "list[str]":
    site = Path(sysconfig.get_path("platlib"))
    differ: list[str] = []
    with tarfile.open(archive, "w", dereference=True) as tar:
        for project, files in copies(site, copy):
            base = sources_of(sent / project, files)
            if base is None:
                continue
            for name in files:
                to = (got / base.relative_to(sent) / name).resolve()
                if is_built(base, name) and got in to.parents and (name.endswith(".so") or not to.exists()):  # one that was sent may be old
                    tar.add(str(site / name), str(to.relative_to(got)))
            if base != sent:  # `python -m pytest` imports those of the top at home too
                differ += [str(file.relative_to(sent)) for file in unlike(base, site, files)]
        packed = tar.getnames()
    if not packed:
        os.remove(archive)
    return differ


print(json.dumps(pack(sys.argv[1], *(Path(at).resolve() for at in sys.argv[2:]))[:SHOWN]))
