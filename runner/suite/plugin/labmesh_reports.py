"""What the reports of pytest say about a test. Suites and plugins may put any object where pytest has a text."""
import re
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from pytest import TestReport


def sections(report: "TestReport") -> "list[tuple[str, str]]":
    return [(str(name), str(content)) for name, content in report.sections]


def subtest(report: "TestReport") -> str:
    """Which subtest a report is of, by pytest 9 or pytest-subtests; "" for none."""
    describe = getattr(report, "_sub_test_description", None) or getattr(report, "sub_test_description", None)
    try:
        return "subtest " + describe() if describe else ""
    except Exception:  # in the repr of a parameter
        return "a subtest"


PROPERTY_MAX = 2048  # characters of a name or a value: a longer one has no room in a result
PROPERTIES_MAX = 8 * PROPERTY_MAX  # and of all that an event takes


def text_of(thing: object) -> str:
    try:
        text = str(thing)
    except Exception:
        return "<%s>" % type(thing).__name__
    return text if len(text) <= PROPERTY_MAX else "[labmesh: %d characters left out]" % len(text)  # half of a secret would not be hidden


def properties(reports: "list[TestReport]") -> "dict[str, list[dict[str, str]]]":
    """What a test has recorded, as a field of its event. Each report has all that came before it."""
    kept, size = [], 0
    try:
        for name, value in getattr(reports[-1], "user_properties", ()):
            kept.append({"name": text_of(name), "value": text_of(value)})
            size += len(str(kept[-1]))
            if size > PROPERTIES_MAX:
                break
    except (TypeError, ValueError):  # they are no pairs, which pytest minds only when it writes JUnit
        pass
    return {"properties": kept} if kept else {}


def reason(report):
    if isinstance(report.longrepr, tuple) and len(report.longrepr) == 3:
        text = str(report.longrepr[2])
        return text[len("Skipped: "):] if text.startswith("Skipped: ") else text
    return str(report.longrepr)


# How verdicts rank: what comes later in a test makes one worse, never better.
RANKS = ("passed", "xpassed", "skipped", "xfailed", "error", "failed")
# An error for want of a module or a program, which another worker may have.
LACKS = re.compile(r"(ModuleNotFound|[\w.]*PackageNotFound)Error|FileNotFoundError: .*: '[^/]*'$|subprocess.CalledProcessError: .* 127.$")


def verdict_of(report):
    """What one phase of a test, or a subtest, says about the test, and in which words."""
    expected = hasattr(report, "wasxfail") and str(report.wasxfail or "expected to fail")
    if report.failed:
        at_call = report.when not in ("setup", "teardown")  # pytest-forked has another word where a test ended its process
        if at_call:
            return "failed", ("in %s:\n" % subtest(report) if subtest(report) else "") + str(report.longrepr)
        return "error", "in %s: %s%s%s" % (report.when, getattr(report, "labmesh_of", ""), report.longrepr, getattr(report, "labmesh_also", ""))
    if report.skipped and expected:
        error = str(getattr(getattr(report.longrepr, "reprcrash", None), "message", "")).partition("\n")[0]
        return "xfailed", expected + ("\n" + error if LACKS.match(error) else "")
    if report.skipped:
        return "skipped", reason(report)
    if report.when == "call" and expected:
        return "xpassed", expected
    return "passed", ""


def judge(reports):
    """The verdict on a test, and what to say about it, from the reports of its phases."""
    verdict, texts, failures, said = "passed", [], 0, set()
    for r in reports:
        v, text = verdict_of(r)
        if verdict != "error" and RANKS.index(v) > RANKS.index(verdict):
            verdict = v
        if text and text not in said:
            said.add(text)
            if v in ("failed", "error"):  # a reason to skip the test says less
                texts.insert(failures, text)
                failures += 1
            else:
                texts.append(text)
    if verdict in ("failed", "error"):
        most, seen = 1200, set()
        for r in reports:
            for name, content in sections(r):
                if content and name not in seen:
                    seen.add(name)
                    texts.append("--- %s ---\n%s" % (name, content[-most:]))
    return verdict, "\n".join(texts)


def final(reports: "list[TestReport]") -> "tuple[str, str]":
    """What judge says of a test that is over. It has passed only where pytest counts it so."""
    verdict, text = judge(reports)
    calls = [r for r in reports if r.when not in ("setup", "teardown")]
    if verdict != "passed" or any(r.passed for r in calls):
        return verdict, text
    return "skipped", "a plugin, or a conftest.py, " + ("gave it the outcome %s" % calls[-1].outcome if calls else "did not say that it has passed")
