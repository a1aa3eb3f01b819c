package runner_test

import (
	"strings"
	"testing"

	"github.com/labmesh/labmesh"
	"github.com/labmesh/labmesh/runner/suite"
)

// suiteThatRuns is a module of unittest with two tests, whose suite has these lines for its run. Test_a fails once broken has an element.
func suiteThatRuns(lines string) map[string]string {
	return map[string]string{"test_a.py": `import copy, sys, threading, unittest
broken, before = [], {}
class T(unittest.TestCase):
    def setUp(self): before.get(self._testMethodName, int)()
    def test_a(self): self.assertFalse(broken, "it is broken")
    def test_b(self): pass
class Own(unittest.TestSuite):
    def run(self, result):
        a, b = self
        ` + strings.ReplaceAll(lines, "\n", "\n        ") + `
        return result
def load_tests(loader, tests, pattern): return Own(loader.loadTestsFromTestCase(T))
`}
}

// What unittest says has failed is named, and not only a suite that ends with 1 beside tests that passed or were skipped.
func TestASuiteOfUnittestMayRunTestsInItsOwnWay(t *testing.T) {
	t.Parallel()
	needProgram(t, "python3")
	const twice = "T::test_a passed\nT::test_b passed\nT::test_a (run 2) failed\nT::test_b (run 2) passed\n"
	const once = "T::test_a failed\nT::test_b passed\n"
	for name, c := range map[string]struct{ run, want string }{
		"twice":         {"a(result); b(result); broken.append(1); a(result); b(result)", twice},
		"copies, twice": {"for _ in 1, 2: copy.copy(a)(result); copy.copy(b)(result); broken.append(1)", twice},
		"made anew":     {`broken.append(1); T("test_a")(result); T("test_b")(result)`, once},
		"one more":      {"a(result); b(result)\ndef check(): assert 0, 'it is broken'\nunittest.FunctionTestCase(check)(result)", "T::test_a passed\nT::test_b passed\ncheck failed\n"},
		"blamed later": {"a(result); b(result)\ntry: assert 0, 'it is broken'\nexcept AssertionError: result.addFailure(a, sys.exc_info())",
			"T::test_a passed\nT::test_a (run 2) failed\nT::test_b passed\n"},
		"a result of its own":               {"broken.append(1); own = unittest.TestResult(); a(own); b(own)\nresult.failures += own.failures; result.testsRun += own.testsRun", once},
		"copies with a result of their own": {"broken.append(1); own = unittest.TestResult(); copy.copy(a)(own); copy.copy(b)(own)\nresult.failures += own.failures; result.testsRun += own.testsRun", once},
		"side by side": {`began, go = threading.Event(), threading.Event()
before["test_a"] = lambda: (began.set(), go.wait())
thread = threading.Thread(target=a, args=(result,))
broken.append(1); thread.start(); began.wait(); b(result); go.set(); thread.join()`, once},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			got := runChunk(t, suiteThatRuns(c.run), suite.Config{Framework: suite.Unittest, Cases: ids("test_a.py::T::test_a test_a.py::T::test_b")})
			if have := strings.ReplaceAll(got.verdicts(), "test_a.py::", ""); have != c.want {
				t.Errorf("got\n%swant\n%s", have, c.want)
			}
			for id, tc := range got.cases {
				if tc.Verdict.Bad() {
					got.want(t, id, labmesh.TestFailed, "it is broken")
				}
			}
		})
	}
}

func TestAFailureThatAPluginReportsLaterIsOfItsOwnTest(t *testing.T) {
	t.Parallel()
	needPytest(t)
	const blame = `
from _pytest.reports import TestReport
def blame(item): item.config.hook.pytest_runtest_logreport(report=TestReport(item.nodeid, item.location, {}, "failed", "it has leaked", "call"))
`
	for name, hook := range map[string]string{
		"amid the next test": "def pytest_runtest_teardown(item):\n    if item.name == 'test_b': blame(item.session.items[0])\n",
		"after all tests":    "import pytest\n@pytest.hookimpl(hookwrapper=True)\ndef pytest_runtestloop(session):\n    yield\n    blame(session.items[0])\n",
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			tree := map[string]string{"conftest.py": blame + hook, "test_a.py": "def test_a(): pass\ndef test_b(): pass\n"}
			got := runChunk(t, tree, suite.Config{Framework: suite.Pytest, Cases: ids("test_a.py::test_a test_a.py::test_b")})
			got.want(t, "test_a.py::test_a (run 2)", labmesh.TestFailed, "it has leaked")
			if got.want(t, "test_a.py::test_b", labmesh.TestPassed, ""); len(got.cases) != 3 {
				t.Errorf("there are other cases:\n%s", got.verdicts())
			}
		})
	}
}

// Pytest ends with 1 for it. The list of the suite, which has the other errors of its collection, is made before.
func TestAnErrorOfACollectionAmidTheTestsFailsTheChunk(t *testing.T) {
	t.Parallel()
	needPytest(t)
	tree := map[string]string{"test_a.py": "def test_a(): pass\ndef test_b(): pass\n", "made.py": "raise ValueError('it is broken')\n", "conftest.py": `
def pytest_runtest_teardown(item):
    if item.name == "test_b":
        items = list(item.session.items)
        item.session.perform_collect(["made.py"])
        item.session.items[:] = items
`}
	got := runChunk(t, tree, suite.Config{Framework: suite.Pytest, Cases: ids("test_a.py::test_a test_a.py::test_b")})
	if got.want(t, "pytest::", labmesh.TestError, "it is broken"); got.outcome.OK {
		t.Errorf("it has passed:\n%s", got.verdicts())
	}
}

func TestOnlyWhatPytestCountsAsPassedHasPassed(t *testing.T) {
	t.Parallel()
	needPytest(t)
	for outcome, says := range map[string]string{"blocked": "the outcome blocked", "rerun": "did not say that it has passed"} {
		tree := map[string]string{"test_a.py": "def test_a(): assert 0\n", "conftest.py": `
import pytest
@pytest.hookimpl(hookwrapper=True)
def pytest_runtest_makereport():
    report = (yield).get_result()
    if report.failed: report.outcome = "` + outcome + `"
def pytest_report_teststatus(report):
    if not report.passed: return report.outcome, "?", "?"
`}
		runChunk(t, tree, suite.Config{Framework: suite.Pytest, Cases: ids("test_a.py::test_a")}).want(t, "test_a.py::test_a", labmesh.TestSkipped, says)
	}
}

func TestALoopOfAPluginNeedNotSayThatATestIsOver(t *testing.T) {
	t.Parallel()
	needPytest(t)
	for _, each := range []string{
		"item.ihook.pytest_runtest_logstart(nodeid=item.nodeid, location=item.location); runtestprotocol(item)",
		"item.ihook.pytest_runtest_logreport(report=runtestprotocol(item, log=False)[1])",
	} {
		tree := map[string]string{"test_a.py": "def test_a(): assert 0\ndef test_b(): pass\n",
			"conftest.py": "from _pytest.runner import runtestprotocol\ndef pytest_runtestloop(session):\n    for item in session.items: " + each + "\n    return True\n"}
		got := runChunk(t, tree, suite.Config{Framework: suite.Pytest, Cases: ids("test_a.py::test_a test_a.py::test_b")})
		if want := "test_a.py::test_a failed\ntest_a.py::test_b passed\n"; got.verdicts() != want {
			t.Errorf("by %s:\n%s", each, got.verdicts())
		}
	}
}
