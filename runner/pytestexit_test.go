package runner_test

import (
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"

	"github.com/labmesh/labmesh"
	"github.com/labmesh/labmesh/junit"
	"github.com/labmesh/labmesh/runner/suite"
)

// TestASessionThatEndsWellFailsNoSuite: pytest itself ends with 0 then. What failed before stays.
func TestASessionThatEndsWellFailsNoSuite(t *testing.T) {
	t.Parallel()
	needPytest(t)
	b := newBed(t)
	tree := map[string]string{"test_a.py": `import pytest
def test_bad(): assert 0
def test_leaves(): pytest.exit("no device here", returncode=0)
def test_gives_up(): pytest.exit("broken", returncode=3)
def test_next(): pass
`}
	cases := []string{"test_a.py::test_bad", "test_a.py::test_leaves", "test_a.py::test_gives_up", "test_a.py::test_next"}
	c := b.run(t, b.attempt(t, tree, suite.Config{Framework: suite.Pytest, Paths: []string{"test_a.py"}, Cases: cases}))
	c.want(t, cases[0], labmesh.TestFailed, "assert 0")
	c.want(t, cases[1], labmesh.TestSkipped, "no device here")
	c.want(t, cases[2], labmesh.TestCrashed, "broken")
	c.want(t, cases[3], labmesh.TestPassed, "")
}

// TestARecordSaysThatPytestWasToldToStop, unless that may be a check at the end of the session, or is for the arguments.
func TestARecordSaysThatPytestWasToldToStop(t *testing.T) {
	t.Parallel()
	needPytest(t)
	const a, session = "test_a.py::test_a", "pytest::"
	const fixture = "@pytest.fixture(autouse=True, scope=%q)\ndef rig(request):\n    yield\n    %s\n"
	for name, c := range map[string]struct {
		conf, body, arg string
		bad             string // the only record that is
		verdict         labmesh.TestVerdict
		stops           bool
	}{
		"a test exits":           {"", "pytest.exit('too hot')", "-q", a, labmesh.TestCrashed, true},
		"an exit for a failure":  {"def pytest_exception_interact(): pytest.exit('too hot')", "assert 0", "-q", a, labmesh.TestFailed, true},
		"shouldstop for one":     {"def pytest_exception_interact(node): node.session.shouldstop = 'too hot'", "assert 0", "-q", a, labmesh.TestFailed, true},
		"shouldfail for one":     {"def pytest_exception_interact(node): node.session.shouldfail = 'too hot'", "assert 0", "-q", a, labmesh.TestFailed, true},
		"shouldstop for none":    {fmt.Sprintf(fixture, "function", "request.session.shouldstop = 'too hot'"), "pass", "-q", session, labmesh.TestError, true},
		"shouldfail for none":    {fmt.Sprintf(fixture, "function", "request.session.shouldfail = 'too hot'"), "pass", "-q", session, labmesh.TestError, true},
		"an exit at the end":     {fmt.Sprintf(fixture, "session", "pytest.exit('too hot')"), "pass", "-q", "test_a.py::test_b", labmesh.TestCrashed, false},
		"shouldstop at the end":  {fmt.Sprintf(fixture, "session", "request.session.shouldstop = 'too hot'"), "pass", "-q", session, labmesh.TestError, false},
		"the arguments ask":      {"", "assert 0", "--maxfail=1", a, labmesh.TestFailed, false},
		"a test is interrupted":  {"", "raise KeyboardInterrupt", "-q", a, labmesh.TestCrashed, false},
		"a test ends its python": {"", "os._exit(1)", "-q", a, labmesh.TestCrashed, false},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			tree := map[string]string{"conftest.py": "import pytest\n" + c.conf, "test_a.py": "import os, pytest\ndef test_a(): " + c.body + "\ndef test_b(): pass\n"}
			got := runChunk(t, tree, suite.Config{Framework: suite.Pytest, Args: []string{c.arg}, Cases: ids(a + " test_a.py::test_b")})
			got.want(t, c.bad, c.verdict, "")
			for id, one := range got.cases {
				if stops := junit.WhyStops(one.Message) == "pytest was told to stop: too hot"; one.Verdict.Bad() != (id == c.bad) || stops != (c.stops && id == c.bad) {
					t.Errorf("%s: %+v", id, one)
				}
			}
		})
	}
}

func TestWhatEndsTheSessionAtEachTestStopsTheSuite(t *testing.T) {
	t.Parallel()
	needPytest(t)
	const f = "test_a.py::test_"
	for what, conf := range map[string]string{
		"internal error of pytest": "def pytest_runtest_logreport(report): report.nodeid.endswith('good') or report.nope",
		"KeyboardInterrupt":        "def pytest_runtest_setup(item):\n    if item.name != 'test_good': raise KeyboardInterrupt",
	} {
		c := runChunk(t, map[string]string{"conftest.py": conf,
			"test_a.py": "def test_1(): pass\ndef test_2(): pass\ndef test_good(): pass\ndef test_3(): pass\ndef test_4(): pass\ndef test_5(): pass\n"},
			suite.Config{Framework: suite.Pytest, Cases: []string{f + "1", f + "2", f + "good", f + "3", f + "4", f + "5"}})
		c.want(t, f+"5", labmesh.TestCrashed, junit.Stops("3 tests in a row have met the same "+what))
		for id, one := range c.cases {
			if id != f+"5" && junit.WhyStops(one.Message) != "" {
				t.Errorf("%+v", one)
			}
		}
	}
}

func TestAHookThatEndsTheSessionWellSkipsItsTests(t *testing.T) {
	t.Parallel()
	needPytest(t)
	for hook, conf := range map[string]suite.Config{
		"pytest_runtestloop":  {Cases: ids("test_a.py::test_a")},
		"pytest_sessionstart": {Collect: true, Paths: ids("test_a.py")},
	} {
		conf.Framework = suite.Pytest
		c := runChunk(t, map[string]string{"conftest.py": "import pytest\ndef " + hook + "(): pytest.exit('no rig', returncode=0)", "test_a.py": "def test_a(): pass"}, conf)
		c.want(t, append(conf.Cases, "pytest::")[0], labmesh.TestSkipped, "no rig")
	}
}

// TestAHookThatRaisesIsTheReasonOfItsTest: pytest calls that an internal error, and ends.
func TestAHookThatRaisesIsTheReasonOfItsTest(t *testing.T) {
	t.Parallel()
	needPytest(t)
	for _, hook := range []string{"pytest_runtest_makereport(item)", "pytest_runtest_logreport(report)"} {
		conf := "def " + hook + ":\n    if any('hit' in one.nodeid for one in locals().values()): raise RuntimeError('no browser')\n"
		cases := ids("test_a.py::test_hit test_a.py::test_next")
		c := runChunk(t, map[string]string{"conftest.py": conf, "test_a.py": "def test_hit(): pass\ndef test_next(): pass\n"},
			suite.Config{Framework: suite.Pytest, Cases: cases})
		c.want(t, cases[0], labmesh.TestCrashed, "ended by an internal error of pytest, RuntimeError: no browser\n")
		c.want(t, cases[1], labmesh.TestPassed, "")
	}
}

// TestASessionThatEndsBadlyOutsideATestFailsTheSuite, as when a plugin finds a leak.
func TestASessionThatEndsBadlyOutsideATestFailsTheSuite(t *testing.T) {
	t.Parallel()
	needPytest(t)
	b := newBed(t)
	confs := map[string]string{"a leak": `import pytest
@pytest.hookimpl(hookwrapper=True)
def pytest_runtestloop():
    yield
    pytest.exit("a leak", 7)
`, "exit code 1: time is up\n": `def pytest_runtest_teardown(item): item.session.shouldfail = "time is up"`,
		"exit code 1: OSError: left open\n": `def pytest_unconfigure(): raise OSError("left open" + "\nand more" * 500)`}
	if !testing.Short() { // the interpreter has ten seconds to end
		confs["exit code 3"] = `import threading, time
def pytest_sessionfinish(session):
    session.exitstatus = 3
    threading.Thread(target=time.sleep, args=(600,)).start()
`
	}
	for says, conf := range confs {
		tree := map[string]string{"conftest.py": conf, "test_a.py": "def test_a(): pass\n"}
		b.run(t, b.attempt(t, tree, suite.Config{Framework: suite.Pytest, Cases: []string{"test_a.py::test_a"}})).want(t, "pytest::", labmesh.TestError, says)
	}
}

func TestExitHandlersHaveTheirSay(t *testing.T) {
	t.Parallel()
	if testing.Short() {
		t.Skip("it takes as long as an interpreter has to end")
	}
	needPytest(t)
	for says, text := range map[string]string{
		"exit code 3":   "atexit.register(lambda: (time.sleep(11), os._exit(3)))",
		"exit code 4":   "atexit.register(os._exit, 4); threading.Thread(target=time.sleep, args=(600,)).start()",
		"took over 20s": "atexit.register(time.sleep, 600)",
	} {
		t.Run(says, func(t *testing.T) {
			t.Parallel()
			tree := map[string]string{"test_a.py": "import atexit, os, threading, time\ndef test_a(): " + text}
			runChunk(t, tree, suite.Config{Framework: suite.Pytest, Cases: ids("test_a.py::test_a"), CaseTimeout: 10}).want(t, "pytest::", labmesh.TestError, says)
		})
	}
}

// TestAFailureOfAnEarlierTryCountsAsPytestCountsIt: pytest-rerunfailures takes failed subtests back, from some version on.
func TestAFailureOfAnEarlierTryCountsAsPytestCountsIt(t *testing.T) {
	t.Parallel()
	needPytest(t)
	const f, conf = "test_a.py::", `import copy
def pytest_runtest_call(item):
    from _pytest.reports import TestReport
    failed = TestReport(item.nodeid, item.location, {}, "failed", "a subtest", "call")
    again = copy.copy(failed)
    again.outcome = "rerun"
    item.ihook.pytest_runtest_logreport(report=failed)
    item.ihook.pytest_runtest_logreport(report=again)
    item.session.testsfailed -= "back" in item.name
def pytest_report_teststatus(report):
    return ("rerun", "R", "RERUN") if report.outcome == "rerun" else None
`
	c := runChunk(t, map[string]string{"conftest.py": conf, "test_a.py": "def test_counts(): pass\ndef test_back(): pass\ndef test_back_and_bad(): assert 0, 'anew'\n"},
		suite.Config{Framework: suite.Pytest, Cases: ids(f + "test_counts " + f + "test_back " + f + "test_back_and_bad")})
	c.want(t, f+"test_counts", labmesh.TestFailed, "a subtest")
	c.want(t, f+"test_back", labmesh.TestPassed, "")
	c.want(t, f+"test_back_and_bad", labmesh.TestFailed, "anew")
}

// TestAThreadOfAnImportIsWaitedForWhereAllTestsRan: elsewhere the tear-down that ends it may be another interpreter's.
func TestAThreadOfAnImportIsWaitedForWhereAllTestsRan(t *testing.T) {
	t.Parallel()
	needPytest(t)
	tree := map[string]string{"test_a.py": `import threading, time, unittest
threading.Thread(target=lambda: (threading.main_thread().join(), time.sleep(3))).start()
class T(unittest.TestCase):
    def test_a(self): pass
    def test_b(self): pass
`}
	for _, f := range []suite.Framework{suite.Pytest, suite.Unittest} {
		for cases, left := range map[string]bool{"test_a.py::T::test_a": true, "test_a.py::T::test_a test_a.py::T::test_b": false} {
			t.Run(string(f)+" "+cases, func(t *testing.T) {
				t.Parallel()
				c := runChunk(t, tree, suite.Config{Framework: f, Paths: ids("."), Cases: ids(cases)})
				if !c.outcome.OK || strings.Contains(string(c.outcome.Result), "threads had not ended 1 s") != left {
					t.Errorf("%s%s", c.verdicts(), c.outcome.Result)
				}
			})
		}
	}
}

// TestALoopOfTheSuiteRunsNothingWhereTestsAreCollected, though it does not look at --collect-only.
func TestALoopOfTheSuiteRunsNothingWhereTestsAreCollected(t *testing.T) {
	t.Parallel()
	needPytest(t)
	ran := filepath.Join(t.TempDir(), "ran")
	c := runChunk(t, map[string]string{
		"conftest.py": "def pytest_runtestloop(session):\n    for item in session.items:\n        item.ihook.pytest_runtest_protocol(item=item, nextitem=None)\n    return True\n",
		"test_a.py":   "def test_a(): open(" + strconv.Quote(ran) + ", 'w').close()\n",
	}, suite.Config{Framework: suite.Pytest, Collect: true, Paths: ids(".")})
	if _, err := os.Stat(ran); err == nil || len(c.collected) != 1 {
		t.Errorf("%v: %+v", err, c.collected)
	}
}

// TestPytestThatIsStartedAgainRunsItsChunk, as for libfaketime or a PYTHONHASHSEED.
func TestPytestThatIsStartedAgainRunsItsChunk(t *testing.T) {
	t.Parallel()
	needPytest(t)
	const tests = `import os, posix, sys
def test_good(): assert os.environ["PYTHONHASHSEED"] == "7" and os.execv is posix.execv and os.path.basename(os.getcwd()) == "sub"
def test_flags(pytestconfig): assert sys.dont_write_bytecode and pytestconfig.option.showlocals
def test_of_another(): os._exit(9)
`
	for again, flags := range map[string]labmesh.TestVerdict{
		`os.execve(sys.argv[0], sys.argv, os.environ)`:                                         labmesh.TestFailed,
		`os.execv(sys.executable, [sys.executable, "-B", *sys.argv, "-l"])`:                    labmesh.TestPassed,
		`os.execlp(sys.executable, "python", "-B", "-m", "pytest", "-l", *sys.argv[1:])`:       labmesh.TestPassed,
		`os.execl(sys.executable, sys.executable, "-mpytest", *config.invocation_params.args)`: labmesh.TestFailed,
	} {
		conf := `import os, sys
def pytest_configure(config):
    if "PYTHONHASHSEED" not in os.environ:
        os.environ["PYTHONHASHSEED"] = "7"
        ` + again
		b := newBed(t)
		cases := ids("sub/test_a.py::test_good sub/test_a.py::test_flags")
		a := b.attempt(t, map[string]string{"sub/conftest.py": conf, "sub/test_a.py": tests}, suite.Config{Framework: suite.Pytest, Paths: []string{"sub/test_a.py"}, Cases: cases})
		a.Task.Spec.Env = map[string]string{"MESH_TEST_DIR": "sub"}
		c := b.run(t, a)
		c.want(t, cases[0], labmesh.TestPassed, "")
		c.want(t, cases[1], flags, "")
	}
}

// TestFilesThatDoNotLoadStopNoInterpreter: whether the suite goes on after them is for its node to say.
func TestFilesThatDoNotLoadStopNoInterpreter(t *testing.T) {
	t.Parallel()
	needPytest(t)
	b := newBed(t)
	tree := map[string]string{"pytest.ini": "[pytest]\naddopts = -x\n", "test_b.py": "import not_there\n",
		"test_a.py": "def test_1(): pass\ndef test_2(): pass\n", "test_c.py": "def test_3(): assert 0\n"}
	cases := []string{"test_a.py::test_1", "test_a.py::test_2", "test_c.py::test_3"}
	c := b.run(t, b.attempt(t, tree, suite.Config{Framework: suite.Pytest, Paths: []string{"."}, Cases: cases}))
	c.want(t, cases[0], labmesh.TestPassed, "")
	c.want(t, cases[1], labmesh.TestPassed, "")
	c.want(t, cases[2], labmesh.TestFailed, "assert 0")
}

// TestWhatATestPrintedOutlastsItsInterpreter, and that of the test before is not there.
func TestWhatATestPrintedOutlastsItsInterpreter(t *testing.T) {
	t.Parallel()
	needPytest(t)
	b := newBed(t)
	tree := map[string]string{"test_a.py": `import os, time
def test_before(): print("not this")
def test_aborts(): os.write(2, b"x" * 500000 + b"\nfree(): invalid pointer"); os.abort()
def test_hangs(): print("waiting for", os.environ["KEY"], "." * 780); time.sleep(600)
`}
	cases := ids("test_a.py::test_before test_a.py::test_aborts test_a.py::test_hangs")
	a := b.attempt(t, tree, suite.Config{Framework: suite.Pytest, Cases: cases, CaseTimeout: 3})
	a.Secrets = map[string]string{"KEY": strings.Repeat("hush", 20)}
	c := b.run(t, a)
	c.want(t, cases[1], labmesh.TestCrashed, "xx\nfree(): invalid pointer")
	c.want(t, cases[2], labmesh.TestTimeout, "--- Captured stdout ---")
	for _, one := range c.cases {
		if strings.Contains(one.Message, "not this") || strings.Contains(one.Message, "hushhush") {
			t.Error(one.Message)
		}
	}
}

func TestPytestThatIsStartedAgainHasItsArgumentsOnce(t *testing.T) {
	t.Parallel()
	needPytest(t)
	c := runChunk(t, map[string]string{"test_a.py": "def test_a(pytestconfig): assert pytestconfig.invocation_params.args == ('.', '-s')\n", "conftest.py": `import os, sys
def pytest_configure(config):
    if "AGAIN" not in os.environ:
        os.execve(sys.executable, [sys.executable, "-m", "pytest", *config.invocation_params.args], dict(os.environ, AGAIN="1"))
`}, suite.Config{Framework: suite.Pytest, Paths: ids("."), Args: ids("-s"), Cases: ids("test_a.py::test_a")})
	c.want(t, "test_a.py::test_a", labmesh.TestPassed, "")
}
