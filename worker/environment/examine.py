"""Tells labmesh which interpreter this is, what a pyproject.toml asks for, and what of that is not installed here.

It reads one question as JSON on stdin and answers in JSON. It needs Python 3.6 and no package, and does better with
packaging, which pip and pytest bring along.
"""
import fnmatch
import importlib
import json
import posixpath
import re
import sys
from typing import Any, Dict, Sequence
from urllib.parse import quote, unquote

Table = Dict[str, Any]

PACKAGE = re.compile(r"\s*(\w[\w.-]*)\s*(\[[^\]]*\])?[^;]*(;.*)?")  # its name, extras and marker
WITHIN = re.compile(r"(?:file:///\$\{PROJECT_ROOT\}|\{root:uri\})/([^\s#;]+)")  # a path, as PDM and Hatch write it


def first(*names):
    for name in names:
        try:
            return importlib.import_module(name)
        except ImportError:
            pass
    return None


def plain(name):
    return re.sub(r"[-_.]+", "-", name).lower()


def about():
    import os
    import platform
    import sysconfig

    try:
        libc = os.confstr("CS_GNU_LIBC_VERSION")
    except (AttributeError, ValueError, OSError):
        libc = " ".join(platform.libc_ver())
    return {
        "path": sys.executable,
        "version": platform.python_version(),
        "platform": " ".join([
            sys.implementation.name, str(sysconfig.get_config_var("SOABI") or sys.implementation.cache_tag),
            sysconfig.get_platform(), libc or "",
        ]),
        "sites": [p for p in sys.path if p.endswith("-packages")],
        "virtual": sys.prefix != sys.base_prefix,
    }


def table(doc: object, *keys: str) -> Table:
    """The table at some keys of a document, empty where there is none."""
    for key in keys:
        doc = doc.get(key) if isinstance(doc, dict) else None
    return doc if isinstance(doc, dict) else {}


def by_name(doc: object, *keys: str) -> Table:
    return {plain(name): value for name, value in table(doc, *keys).items()}


class Needs:
    """What a project asks for: `lines` as pip takes them, and the paths of those packages that are its `own`."""

    def __init__(self, texts: "dict[str, str]", top: str, lists: "dict[str, str]") -> None:
        toml = first("tomllib", "tomli", "pip._vendor.tomli", "setuptools._vendor.tomli")
        if toml is None:
            raise ValueError("to read it takes Python 3.11, or pip: install one, or name a requirements.txt")
        self.top, self.lists = top, lists
        self.docs: dict[str, Table] = {top: {}}
        self.lines: list[str] = []
        self.own: list[str] = []
        self.seen: set[tuple[str, str]] = set()
        for at, text in texts.items():
            try:
                self.docs[at] = toml.loads(text)
            except ValueError:  # another may be the input of a test
                if at == top:
                    raise
        if "dependencies" not in table(self.docs[top], "project") and table(self.docs[top], "tool", "poetry", "dependencies"):
            raise ValueError("its packages are listed for Poetry alone: `poetry export` writes a requirements.txt")
        spaces = [at for at in self.docs if "workspace" in table(self.docs[at], "tool", "uv") and (at == top or top in self.members(at))]
        self.space = max(spaces, key=len, default=top)

    def members(self, space: str) -> "list[str]":
        """The directories of the projects in a workspace of uv."""
        def named(at: str, key: str) -> bool:
            patterns = [posixpath.normpath(posixpath.join(space, p)) for p in table(self.docs[space], "tool", "uv", "workspace").get(key, [])]
            return any(fnmatch.fnmatchcase(at, p) and ("**" in p or at.count("/") == p.count("/")) for p in patterns)

        return [at for at in sorted(self.docs) if at == space or named(at, "members") and not named(at, "exclude")]

    def name(self, at: str) -> str:
        return plain(table(self.docs.get(at), "project").get("name", ""))

    def source(self, at: str, name: str) -> "tuple[Table, str]":
        """Where a project has a package from, and the directory that paths in that begin at. One with a condition is also on the index."""
        for base, keys in ((at, ("uv", "sources")), (self.space, ("uv", "sources")), (at, ("poetry", "dependencies"))):
            source = by_name(self.docs.get(base), "tool", *keys).get(name)
            if isinstance(source, dict) and not {"marker", "markers", "extra", "group"} & set(source):
                return source, base
        return {}, at

    def listed(self, at: str, directive: Table) -> "list[str]":
        """The packages in the files that a project names to setuptools."""
        files = directive.get("file", [])
        texts = [self.lists.get(posixpath.normpath(posixpath.join(at, name)), "") for name in ([files] if isinstance(files, str) else files)]
        lines = (re.sub(r"(^|\s)#.*", "", line).strip() for text in texts for line in text.splitlines())
        return [line for line in lines if line and not line.startswith("-")]

    def take(self, at: str, extras: Sequence[str], groups: Sequence[str] = ()) -> None:
        """Takes the dependencies of the project in a directory, with some of its extras and groups."""
        doc = self.docs.get(at, {})
        if at != self.top and at not in self.own and table(doc, "tool", "uv").get("package", True):
            self.own.append(at)
        dynamic = table(doc, "tool", "setuptools", "dynamic")
        optional = {name: self.listed(at, files) for name, files in by_name(dynamic, "optional-dependencies").items()}
        optional.update(by_name(doc, "project", "optional-dependencies"))
        lists = [("", table(doc, "project").get("dependencies") or self.listed(at, table(dynamic, "dependencies")))]
        lists += [("extra " + name, optional.get(plain(name))) for name in extras]
        lists += [("group " + name, by_name(doc, "dependency-groups").get(plain(name))) for name in groups]
        lists += [("dev", table(doc, "tool", "uv").get("dev-dependencies"))] if "dev" in groups else []
        for key, lines in lists:
            if (at, key) not in self.seen:
                self.seen.add((at, key))
                for line in lines or ():
                    if isinstance(line, dict):
                        self.take(at, (), [line.get("include-group", "")])
                    else:
                        self.line(at, line)

    def line(self, at: str, line: str) -> None:
        """Takes one package. That of an index may be a stranger's where the project names another source."""
        asked, within = PACKAGE.match(line), WITHIN.search(line)
        name, extras, marker = (plain(asked.group(1)), asked.group(2) or "", asked.group(3) or "") if asked else ("", "", "")
        source, base = ({"path": unquote(within.group(1))}, at) if within else self.source(at, name)
        if name and name == self.name(at):
            local = at
        elif source.get("workspace"):
            local = next((m for m in self.members(self.space) if self.name(m) == name), "")
            if not local:
                raise ValueError(f"{name} is of a workspace that was not sent: name its root with --bundle")
        elif "path" in source:
            local = posixpath.normpath(posixpath.join(base, source["path"]))
        else:
            url = address(source)
            self.lines.append(f"{name}{extras} @ {url} {marker}" if url else line)
            return
        if name and local.endswith((".whl", ".zip", ".gz")):
            self.own.append(local)
            file = posixpath.join("${LABMESH_BUNDLE}", quote(local))
            self.lines.append(f"{name}{extras} @ file://{file} {marker}")
        else:
            self.take(local, re.findall(r"[\w.-]+", extras))


def address(source: Table) -> str:
    """That of a source of uv or Poetry, as pip takes it; empty for an index."""
    url = source.get("url", "")
    if "git" in source:
        url = "git+" + re.sub(r"^git\+", "", re.sub(r"^(\w+@[\w.-]+):", r"ssh://\1/", source["git"]))
        url += "".join("@" + source[key] for key in ("rev", "tag", "branch") if key in source)
    return url + "#subdirectory=" + source["subdirectory"] if url and "subdirectory" in source else url


def packages(ask: Table) -> Needs:
    """The needs of a project with some extras and groups, and of others. The root of a workspace has those of all its members."""
    needs, extras = Needs(ask["projects"], ask.get("top", ""), ask.get("lists", {})), sorted(ask.get("extras", []))
    for at in needs.members(needs.top):
        needs.take(at, extras, extras)
    for at, *more in ask.get("others", []):
        needs.take(at, more)
    return needs


def lacking(lines, deep):
    """The first of the packages that is not installed here as it is asked for, or ''. With deep also what they need counts."""
    metadata = first("importlib.metadata", "importlib_metadata")
    if metadata is None or first("packaging.requirements", "pip._vendor.packaging.requirements") is None:
        return lines[0] if lines else ""
    requirement = first("packaging.requirements", "pip._vendor.packaging.requirements").Requirement
    todo, seen = [(line, ("",)) for line in lines], set()
    while todo:
        line, extras = todo.pop(0)
        if (line, extras) in seen:
            continue
        seen.add((line, extras))
        try:
            asked = requirement(line)
        except Exception:  # the tool that installs it says what is wrong
            return line
        if asked.marker and not any(asked.marker.evaluate({"extra": e}) for e in extras):
            continue
        if asked.name == "python":  # as conda has it
            if not asked.specifier.contains("%d.%d.%d" % sys.version_info[:3]):
                return line
            continue
        try:
            dist = metadata.distribution(asked.name)
        except metadata.PackageNotFoundError:
            return line
        if asked.specifier and not asked.specifier.contains(dist.version, prereleases=True):
            return "%s (%s is here)" % (line, dist.version)
        if asked.extras or deep:
            todo += [(more, tuple(sorted(asked.extras)) or ("",)) for more in dist.requires or () if deep or "extra" in more]
    return ""


def answer(ask):
    out = {"about": about()}
    if "projects" in ask:
        needs = packages(ask)
        out["lines"], out["own"] = needs.lines, needs.own
    if ask.get("check"):
        out["lacks"] = lacking((ask.get("lines") or []) + out.get("lines", []), ask.get("deep"))
    return out


try:
    said = answer(json.load(sys.stdin))
except Exception as why:
    said = {"error": "%s" % (why or type(why).__name__)}
json.dump(said, sys.stdout)
