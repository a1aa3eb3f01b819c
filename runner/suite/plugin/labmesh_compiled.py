"""Keeps the modules that Python compiles where the next chunk finds them: each has a fresh copy of the suite, without __pycache__."""
import _imp
import contextlib
import io
import marshal
import os
import site
import sys
import warnings
import zlib
from collections.abc import Callable
from importlib import util
from importlib.machinery import FileFinder, SourceFileLoader
from types import CodeType, SimpleNamespace

from labmesh_events import here, unseen

unseen("<frozen importlib._bootstrap_external>")  # it stands in for that, which Python leaves out of the traceback of an import
__tracebackhide__ = True  # so does pytest

# A test may import a module while it has replaced these, and count their calls.
_own = SimpleNamespace(open=io.open, mkdir=os.mkdir, replace=os.replace, access=os.access, getpid=os.getpid, fspath=os.fspath, stat=os.stat,
                       cache_of=util.cache_from_source, hash=getattr(util, "source_hash", None))  # from Python 3.7 on

ROOT = os.path.join(here, "")
OURS = os.path.join(os.path.dirname(os.path.abspath(__file__)), "")
INSTALLED = tuple(os.path.join(prefix, "lib") for prefix in (sys.prefix, sys.base_prefix, site.USER_BASE, "/usr/local") if prefix)


class Compiled:
    """A directory of compiled modules. Each is checked against its source, as PEP 552 says: a file that a test has changed is compiled again."""

    def __init__(self, directory: str) -> None:
        self._directory = directory

    def code(self, path: str, source: bytes, make: "Callable[[], CodeType]", kind: str = "") -> CodeType:
        """The code of a module, kept or made. One that the compiler warns of is not kept, so that every run has the warning."""
        file, head = self._place(path, kind), util.MAGIC_NUMBER + b"\3\0\0\0" + _own.hash(source)
        beside = not kind and path.startswith(ROOT) and not sys.dont_write_bytecode  # as at home: for tests, and the programs that they start
        with contextlib.suppress(Exception):  # it is not kept, or damaged
            data = read(file)
            if data.startswith(head):
                code = marshal.loads(data[len(head):])
                _imp._fix_co_filename(code, path)  # type: ignore[attr-defined]  # the work directory is another one
                if beside:
                    write(_own.cache_of(path), data)
                return code
        code, warned = heard(make)
        if not warned:
            with contextlib.suppress(Exception):  # it takes longer without
                data = head + marshal.dumps(code)
                write(file, data)
                if beside:
                    write(_own.cache_of(path), data)
        return code

    def _place(self, path: str, kind: str) -> str:
        filters = getattr(warnings, "_get_filters", lambda: warnings.filters)()  # from Python 3.14 on each context may have its own
        if any(rule[0] == "error" for rule in filters):  # then the filters decide whether a module compiles
            kind += ".%x" % zlib.crc32(ascii(filters).encode())
        name = path[len(ROOT):] if path.startswith(ROOT) else ".labmesh/" + path[len(OURS):] if path.startswith(OURS) else ".installed" + path
        return "%s/%s.%d%s.pyc" % (self._directory, name.replace("../", "__/"), sys.flags.optimize, kind)


def heard(make: "Callable[[], CodeType]") -> "tuple[CodeType, bool]":
    """What make makes, and whether a warning was shown meanwhile."""
    hooks, shown = vars(warnings), []
    show = hooks["_showwarnmsg"]

    def note(message: warnings.WarningMessage) -> None:
        shown.append(message)
        show(message)

    hooks["_showwarnmsg"] = note
    try:
        return make(), bool(shown)
    finally:
        hooks["_showwarnmsg"] = show


def read(file: str) -> bytes:
    with _own.open(file, "rb") as f:
        return f.read()


def write(file: str, data: bytes) -> None:
    make_parent(file)
    part = "%s.%d" % (file, _own.getpid())
    with _own.open(part, "xb") as f:
        f.write(data)
    _own.replace(part, file)


def make_parent(path: str) -> None:
    parent = path.rpartition("/")[0]
    if parent and not _own.access(parent, os.F_OK):
        make_parent(parent)
        _own.mkdir(parent)


def uncompiled(path: str) -> bool:
    """Whether a module of the suite, or one that is installed, has no bytecode beside it, as after uv. At home the first run writes that."""
    return path.startswith((ROOT, *INSTALLED)) and not _own.access(_own.cache_of(path), os.R_OK)


def keep_compiled(directory: str) -> None:
    """Keeps what Python's own loader compiles for an import. Other loaders, and py_compile, may make other code of the same source."""
    kept, plain, compiler = Compiled(directory), SourceFileLoader.get_code, SourceFileLoader.source_to_code

    def get_code(self: SourceFileLoader, fullname: str) -> "CodeType | None":
        path = self.get_filename(fullname)
        usual = type(self) is SourceFileLoader and getattr(self.source_to_code, "__func__", None) is compiler
        if not (usual and isinstance(path, str) and uncompiled(path)):
            return plain(self, fullname)
        source = self.get_data(path)
        named = (fullname,) if sys.version_info >= (3, 15) else ()  # filters of warnings go by that
        return kept.code(path, source, lambda: self.source_to_code(source, path, *named))

    if _own.hash:
        SourceFileLoader.get_code = get_code  # type: ignore[assignment, method-assign]


def keep_ours() -> None:
    """Keeps the modules beside this one. Each interpreter would compile some thousand lines before it begins."""
    kept = Compiled(OURS + "compiled")  # as the plan has it, which is not read yet

    class Loader(SourceFileLoader):
        def get_code(self, fullname: str) -> CodeType:
            source = read(self.path)
            return kept.code(self.path, source, lambda: compile(source, self.path, "exec", dont_inherit=True))

    if _own.hash:
        sys.path_importer_cache[OURS[:-1]] = FileFinder(OURS[:-1], (Loader, [".py"]))


def keep_rewritten(directory: str) -> None:
    """Keeps the modules whose asserts pytest has rewritten: those of the suite, and of plugins."""
    try:
        from _pytest.assertion import rewrite
        from pytest import __version__

        kept, plain, rewriter = Compiled(directory), rewrite._rewrite_test, rewrite.rewrite_asserts
        stamp, _ = plain(rewrite.Path(os.devnull), None)  # type: ignore[arg-type]  # by what this pytest knows its own files
    except Exception:
        return  # it takes longer without
    by_stat = isinstance(stamp, os.stat_result)

    def find_or_rewrite(fn: "rewrite.Path", config: "rewrite.Config") -> "tuple[object, CodeType]":
        path = _own.fspath(fn)
        usual = rewrite.rewrite_asserts is rewriter and config is not None and path.startswith((ROOT, *INSTALLED))
        if not usual or config.getini("enable_assertion_pass_hook"):
            return plain(fn, config)
        stat, source = _own.stat(path), read(path)
        return stat if by_stat else _own.hash(source), kept.code(path, source, lambda: plain(fn, config)[1], ".pytest-" + __version__)

    if _own.hash and (by_stat or stamp == _own.hash(b"")):
        rewrite._rewrite_test = find_or_rewrite  # type: ignore[assignment]
