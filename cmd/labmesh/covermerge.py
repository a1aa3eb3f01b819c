"""Puts together what the interpreters of a suite covered, and writes the reports that pytest was asked for.

Given to an interpreter with -c, where pytest would have written them, and with the plan as JSON. Its last line is the total in percent,
and then the total that is required if it is not reached, else 0. Stderr says why the reports are not whole. It runs on Python 3.6.
"""
import functools
import json
import os
import re
import sqlite3
import sys
import warnings
from typing import Any

import coverage
from coverage.results import should_fail_under


def locate(files: "list[str]", root: str) -> None:
    """Has data name files as coverage does here: those that ran in a copy of root are named as seen from there."""
    for file in files:
        data = sqlite3.connect(file)
        data.execute("UPDATE file SET path = ? || path WHERE substr(path, 1, 1) != '/'", (os.path.join(os.path.realpath(root), ""),))
        data.commit()
        data.close()


def report(cov: coverage.Coverage, kind: str, more: "str | None") -> "float | None":
    """Writes a report as pytest-cov calls it: its kind, and where it goes or what it leaves out. Returns the total of one that is printed."""
    if kind.startswith("term"):
        return cov.report(show_missing=kind == "term-missing" or None, skip_covered=more == "skip-covered" or None, ignore_errors=True, file=sys.stdout)
    if kind == "html":
        cov.html_report(ignore_errors=True, directory=more)
    elif kind == "annotate":
        cov.annotate(ignore_errors=True, directory=more)
    elif kind in ("xml", "json", "lcov"):
        getattr(cov, kind + "_report")(ignore_errors=True, outfile=more)
    elif kind.startswith("markdown"):
        with open(more or "coverage.md", "a" if kind.endswith("append") else "w", encoding="utf-8") as f:
            cov.report(output_format="markdown", ignore_errors=True, file=f)
    return None


def warn(earlier: "set[str]", message: "Warning | str", *_: object) -> None:
    """Prints what coverage.py warns of. Pytest passes with that, but it would have had each file that ran, if not those of earlier runs."""
    absent = re.search("No source for code: '(.*)'", str(message))
    if absent and os.path.abspath(absent[1]) not in earlier:
        print(f"the reports lack {absent[1]}: only a worker had it, and --artifact brings it", file=sys.stderr)
    else:
        print(f"WARNING: {message}")


def main() -> None:
    plan: dict[str, Any] = json.loads(sys.argv[1])
    asked = plan["asked"]
    earlier: set[str] = set()
    warnings.showwarning = functools.partial(warn, earlier)
    here = os.path.realpath(plan["root"]) == os.path.realpath(".")  # what was asked for was typed here, and read there
    cov = coverage.Coverage(config_file=asked["config"] or True, source=asked["source"] if here else None)
    if asked["precision"]:
        cov.set_option("report:precision", asked["precision"])
    if asked["append"]:
        cov.load()
        earlier.update(map(os.path.abspath, cov.get_data().measured_files()))
    if not cov.get_option("run:relative_files"):
        locate(plan["data"], plan["root"])
    cov.combine(plan["data"], keep=True)
    cov.save()
    total = 0.0
    try:
        totals = [report(cov, kind, more) for kind, more in asked["report"].items() if kind]
        with open(os.devnull, "w", encoding="utf-8") as nowhere:
            total = next(filter(None, totals), None) or cov.report(ignore_errors=True, file=nowhere)  # each report parses all sources
    except coverage.CoverageException as e:
        print(f"WARNING: no report of coverage: {e}")
    required = cov.get_option("report:fail_under") if asked["fail_under"] is None else asked["fail_under"]
    print(total, required if should_fail_under(total, required, cov.get_option("report:precision")) else 0)


main()
