"""Has pytest-cov measure a part of a suite, so that the parts can be merged where it was submitted."""
import fnmatch
import io
import json
import os
import re
import sys
import warnings
from typing import TYPE_CHECKING

from labmesh_events import here, start

if TYPE_CHECKING:
    from typing import Any

    from coverage import Coverage
    from pytest_cov.plugin import CovPlugin  # type: ignore[import-untyped]

HERE = os.path.dirname(os.path.abspath(__file__))


def hides_root(pattern: str) -> bool:
    return fnmatch.fnmatch(os.path.join(here, "_.py"), pattern) and not fnmatch.fnmatch("/_/_.py", pattern)


def omitted(cov: "Coverage", section: str) -> "list[str]":
    patterns = cov.get_option(section + ":omit")
    return list(patterns) if isinstance(patterns, (list, tuple)) else []


def measure_into(file: str) -> None:
    """Is called before pytest-cov starts. A pattern to omit, such as */.local/*, does not count where it matches the worker's own
    directory: it would leave out the whole project. The merged report goes by it again."""
    import coverage

    os.environ["COVERAGE_FILE"] = file
    plain = coverage.Coverage.start

    def begin(self: coverage.Coverage) -> None:
        coverage.Coverage.start = plain  # type: ignore[method-assign]  # tests may measure too
        self.set_option("run:omit", [pattern for pattern in omitted(self, "run") if not hides_root(pattern)])
        plain(self)

    coverage.Coverage.start = begin  # type: ignore[method-assign]


def leave_reports(coverage: "CovPlugin", fail_under: "float | None") -> dict:
    """Has pytest-cov report nothing, and returns what it was to report: here it knows a part of the tests."""
    options = coverage.options
    if fail_under is None:  # else an argument says it
        fail_under = options.cov_fail_under or None  # where this directory asks for nothing, that of the submitter may
    asked = {"report": dict.fromkeys(options.cov_report) if isinstance(options.cov_report, list) else options.cov_report,
             "source": options.cov_source, "config": options.cov_config, "append": options.cov_append, "fail_under": fail_under,
             "precision": getattr(options, "cov_precision", None), "even_if_failed": not options.no_cov_on_fail}
    options.cov_report, options.cov_fail_under = {}, None
    if coverage.cov_controller is not None:
        coverage.cov_controller.cov_report = {}
    return asked


def say_asked(coverage: "CovPlugin", asked: dict, file: str) -> None:
    """Is called when pytest-cov has combined its files: it would take this one for another, and warn that it cannot be read."""
    if asked["fail_under"] and not asked["append"]:  # what earlier runs have covered is with the submitter
        try:
            with coverage.cov_controller.ensure_topdir():
                asked["tally"] = tally(coverage.cov_controller.cov, asked)
        except Exception as e:
            print("labmesh: count what the tests covered: %r" % e, file=sys.stderr)
    with open(file + ".json", "w", encoding="utf-8") as f:
        f.write(json.dumps(asked))


def is_ours(path: str) -> bool:
    """Whether a real path is of a plugin, or of what one has written for programs that tests start."""
    return path.startswith(os.path.join(os.path.realpath(HERE), ""))


def tally(cov: "Coverage", asked: dict) -> "dict | None":
    """What a report counts, by which the node of the suite finds the total: see suite/cover/python.go. None where one is wrong on this machine."""
    from coverage import CoverageException

    if any(map(hides_root, omitted(cov, "report"))):
        return None
    files, analyze, root = {}, cov._analyze, os.path.join(os.path.realpath(here), "")

    def count(*args: "Any", **named: "Any") -> "Any":
        found = analyze(*args, **named)
        path = os.path.realpath(found.filename)
        if not is_ours(path):
            branches = found.missing_branch_arcs() if found.numbers.n_branches else {}
            missed = [(line, 0) for line in found.missing] + [(line, to) for line in branches for to in branches[line]]
            name = path[len(root):] if path.startswith(root) else re.sub(r".*/(site|dist)-packages/", "installed:", path)
            files[name] = {"all": found.numbers.n_statements + found.numbers.n_branches, "missed": missed}
        return found

    cov._analyze = count  # type: ignore[assignment, method-assign]  # the JSON report takes longer, and has no branches before 6.5
    try:
        with warnings.catch_warnings():
            warnings.simplefilter("ignore")
            cov.report(ignore_errors=True, file=io.StringIO())
        if not files:
            return None
    except CoverageException as e:
        if "No data" not in str(e) or cov.get_data().measured_files():
            raise
    finally:
        del cov._analyze
    precision = cov.get_option("report:precision") if asked["precision"] is None else asked["precision"]
    return {"required": asked["fail_under"], "precision": precision, "files": files}


def free_of_place(file: str) -> None:
    """Has the data of coverage name files as seen from the suite's place, which is another one in each chunk."""
    try:
        import sqlite3

        data = sqlite3.connect(file)
        files = [(at, os.path.realpath(os.path.join(start, path))) for at, path in data.execute("SELECT id, path FROM file")]
        # No report has this plugin, nor what tests wrote, ran and removed.
        gone = [(at,) for at, path in files if is_ours(path) or not os.path.exists(path)]
        data.executemany("DELETE FROM file WHERE id = ?", gone)
        for root in sorted({os.path.join(here, ""), os.path.join(os.path.realpath(here), "")}):
            data.execute("UPDATE file SET path = substr(path, ?) WHERE substr(path, 1, ?) = ?", (len(root) + 1, len(root), root))
        data.commit()
        data.close()
    except Exception as e:
        print("labmesh: read what the tests covered: %r" % e, file=sys.stderr)
