package runner_test

import (
	"fmt"
	"os"
	osexec "os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/labmesh/labmesh"
	"github.com/labmesh/labmesh/runner/suite"
)

func ids(s string) []string { return strings.Fields(s) }

const everyVerdict = `
import os, pytest, sys

class TestX:
    class TestInner:
        @pytest.mark.parametrize("v", ["a b", "x::y", "[z]", "ü\n/", "]"])
        def test_p(self, v): pass
    def test_ok(self): print("printed"); [__import__("warnings").warn("old") for _ in range(3)]

def test_bad():
    print("said before")
    print("to stderr", file=sys.stderr)
    assert 1 == 2, "as asked"

@pytest.fixture
def broken(): raise RuntimeError("no fixture")
def test_setup(broken): pass

@pytest.fixture
def untidy():
    yield
    raise RuntimeError("no teardown")
def test_teardown(untidy): pass

@pytest.mark.skip(reason="not here")
def test_skip(): pass
def test_skip_inside(): pytest.skip("from within")
@pytest.mark.xfail(reason="known")
def test_xfail(): assert 0
@pytest.mark.xfail(reason="known")
def test_xpass(): pass
@pytest.mark.xfail(strict=True, reason="known")
def test_strict(): pass
def test_bytes(): os.write(1, b"\xff\xfe"); assert False, "\udcff"
`

func TestPytestVerdicts(t *testing.T) {
	t.Parallel()
	needPytest(t)
	b := newBed(t)
	tree := map[string]string{"tests/test_a.py": everyVerdict, "tests/conftest.py": "", "pytest.ini": "[pytest]\naddopts = -ra\n"}
	c := b.run(t, b.attempt(t, tree, suite.Config{Framework: suite.Pytest, Collect: true, Paths: []string{"tests/"}}))
	if !c.outcome.OK || c.result.Cases != 15 || c.result.Errors != 0 || len(c.collected) != 15 {
		t.Fatalf("collected: %+v %+v\n%v", c.outcome, c.result, c.collected)
	}
	var all []string
	for _, l := range c.collected {
		all = append(all, l.ID)
		if l.File != "tests/test_a.py" || l.Error != "" || l.Name == "" {
			t.Errorf("%+v", l)
		}
	}
	if l := c.collected[0]; l.Name != "TestX::TestInner::test_p" || l.Parameters != "a b" {
		t.Errorf("%+v", l)
	}
	c = b.run(t, b.attempt(t, tree, suite.Config{Suite: "s1", Framework: suite.Pytest, Cases: all, Try: 2, Quarantine: []string{"tests/test_a.py::test_strict"}}))
	if got := strings.Join(c.order, "\n"); got != strings.Join(all, "\n") {
		t.Errorf("the order is\n%s\nwant\n%s", got, strings.Join(all, "\n"))
	}
	const f = "tests/test_a.py::"
	for _, id := range all[:6] {
		c.want(t, id, labmesh.TestPassed, "")
	}
	c.want(t, f+"test_bad", labmesh.TestFailed, "as asked")
	c.want(t, f+"test_bad", labmesh.TestFailed, "--- Captured stdout call ---\nsaid before")
	c.want(t, f+"test_bad", labmesh.TestFailed, "to stderr")
	c.want(t, f+"test_setup", labmesh.TestError, "no fixture")
	c.want(t, f+"test_teardown", labmesh.TestError, "no teardown")
	c.want(t, f+"test_skip", labmesh.TestSkipped, "not here")
	c.want(t, f+"test_skip_inside", labmesh.TestSkipped, "from within")
	c.want(t, f+"test_xfail", labmesh.TestXFailed, "known")
	c.want(t, f+"test_xpass", labmesh.TestXPassed, "known")
	c.want(t, f+"test_strict", labmesh.TestFailed, "XPASS(strict)")
	c.want(t, f+"test_bytes", labmesh.TestFailed, "")
	if log := c.logOf(t, f+"test_bad"); !strings.Contains(log, "as asked") || !strings.Contains(log, "said before") {
		t.Errorf("the log of test_bad: %q", log)
	}
	if tc := c.cases[f+"test_bad"]; tc.Suite != "s1" || tc.Try != 2 || tc.Framework != "pytest" || tc.Quarantined || tc.Seconds <= 0 {
		t.Errorf("%+v", tc)
	}
	if !c.cases[f+"test_strict"].Quarantined {
		t.Error("test_strict is in quarantine")
	}
	if want := `"warnings":["tests/test_a.py:8: UserWarning: old"]`; !strings.Contains(string(c.outcome.Result), want) {
		t.Errorf("%s, want %s in it", c.outcome.Result, want)
	}
	if r := c.result; c.outcome.OK || c.outcome.Cause != labmesh.CauseExit || r.Passed != 6 || r.Failed != 3 || r.Errors != 2 || r.Skipped != 2 || r.XFailed != 1 || r.XPassed != 1 || len(r.NotRun) != 0 {
		t.Errorf("%+v %+v", c.outcome, r)
	}
}

const worsened = `
import pytest, time

@pytest.fixture
def skips_after():
    yield
    pytest.skip("too late")
def test_bad_then_skipped(skips_after): assert 0, "first"

@pytest.fixture
def breaks_after():
    yield
    raise RuntimeError("untidy")
def test_skipped_then_bad(breaks_after): pytest.skip("first")
@pytest.mark.xfail(reason="known")
def test_xfailed_then_bad(breaks_after): assert 0

def test_frozen(monkeypatch):
    monkeypatch.setattr(time, "perf_counter", lambda: 9e9)
    monkeypatch.setattr(time, "time", lambda: 0)
`

// TestNothingMakesAVerdictBetter: what a test does after it has failed does not count for it.
func TestNothingMakesAVerdictBetter(t *testing.T) {
	t.Parallel()
	needPytest(t)
	b := newBed(t)
	const f = "test_a.py::"
	c := b.run(t, b.attempt(t, map[string]string{"test_a.py": worsened}, suite.Config{Framework: suite.Pytest, Cases: ids(f + "test_bad_then_skipped " + f + "test_skipped_then_bad " + f + "test_xfailed_then_bad " + f + "test_frozen")}))
	c.want(t, f+"test_bad_then_skipped", labmesh.TestFailed, "first")
	c.want(t, f+"test_skipped_then_bad", labmesh.TestError, "untidy")
	if said := c.cases[f+"test_skipped_then_bad"].Message; !strings.HasPrefix(said, "in teardown: ") {
		t.Errorf("it begins with why the test was skipped: %s", said)
	}
	c.want(t, f+"test_xfailed_then_bad", labmesh.TestXFailed, "known") // pytest has the mark cover what comes after too
	c.want(t, f+"test_frozen", labmesh.TestPassed, "")
	if s := c.cases[f+"test_frozen"].Seconds; s > 60 {
		t.Errorf("a test that stops the clock took %g s", s)
	}
}

func TestPytestCollectionErrors(t *testing.T) {
	t.Parallel()
	if testing.Short() {
		t.Skip("TestPytestVerdicts is the sample")
	}
	needPytest(t)
	b := newBed(t)
	for name, c := range map[string]struct {
		tree  map[string]string
		conf  suite.Config
		cases int
		says  []string // one for each line that is an error
	}{
		"a syntax error":         {map[string]string{"test_a.py": "def test_a(:\n", "test_b.py": "def test_b(): pass\n"}, suite.Config{}, 1, []string{"SyntaxError"}},
		"a missing file":         {map[string]string{"test_b.py": "def test_b(): pass\n"}, suite.Config{Paths: []string{"test_none.py", "test_b.py"}}, 1, []string{"there is no test_none.py here"}},
		"only a missing file":    {map[string]string{}, suite.Config{Paths: []string{"test_none.py"}}, 0, []string{"there is no test_none.py here"}},
		"an import that crashes": {map[string]string{"test_a.py": "import os; os.kill(os.getpid(), 11)\n"}, suite.Config{}, 0, []string{"crashed while importing test_a.py: SIGSEGV"}},
		"one that says why":      {map[string]string{"test_a.py": "import os; os.write(2, b'OMP: Error #15: twice'); os.abort()\n"}, suite.Config{}, 0, []string{"crashed while importing test_a.py: SIGABRT: OMP: Error #15: twice"}},
		"a broken conftest":      {map[string]string{"conftest.py": "import nowhere\n", "test_a.py": "def test_a(): pass\n"}, suite.Config{}, 0, []string{"nowhere"}},
		"wrong arguments":        {map[string]string{"test_a.py": "def test_a(): pass\n"}, suite.Config{Args: []string{"--no-such-option"}}, 0, []string{"--no-such-option"}},
		"no tests":               {map[string]string{"test_a.py": "x = 1\n"}, suite.Config{}, 0, nil},
		"a conftest that skips":  {map[string]string{"a/conftest.py": "import pytest\npytest.skip('not here', allow_module_level=True)\n", "a/test_a.py": "def test_a(): pass\n"}, suite.Config{}, 1, nil},
		"chosen by -k":           {map[string]string{"test_a.py": "def test_a(): pass\ndef test_b(): pass\n"}, suite.Config{Args: []string{"-k", "test_b"}}, 1, nil},
	} {
		c.conf.Framework, c.conf.Collect = suite.Pytest, true
		got := b.run(t, b.attempt(t, c.tree, c.conf))
		if !got.outcome.OK || got.result.Cases != c.cases || got.result.Errors != len(c.says) {
			t.Errorf("%s: %+v %+v", name, got.outcome, got.result)
		}
		n := 0
		for _, l := range got.collected {
			if l.Error == "" {
				continue
			}
			if n >= len(c.says) || !strings.Contains(l.Error, c.says[n]) {
				t.Errorf("%s: %+v; want %q", name, l, c.says)
			}
			n++
		}
	}
}

const crashes = `
import os, signal, time, pytest, ctypes
def test_1(): pass
def test_segv(): ctypes.string_at(0)
def test_2(): pass
def test_exit(): os._exit(0)
def test_kill(): os.kill(os.getpid(), 9)
def test_3(): assert 0, "plainly"
def test_session(): pytest.exit("that is it")
def test_fork():
    if os.fork() == 0:
        os.setsid()
        time.sleep(600)
def test_fork_returns():
    os.fork()
def test_4(): pass
def test_interrupt(): raise KeyboardInterrupt
@pytest.fixture
def ends_before(): pytest.exit("no device")
@pytest.fixture
def ends_after():
    yield
    os._exit(0)
def test_before(ends_before): pass
def test_after(ends_after): pass
def test_5(): pass
`

func TestPytestCrashesAreNamed(t *testing.T) {
	t.Parallel()
	needPytest(t)
	var all []string
	for _, n := range ids("test_1 test_segv test_2 test_exit test_kill test_3 test_session test_fork test_fork_returns test_4 test_interrupt test_before test_after test_5") {
		all = append(all, "test_a.py::"+n)
	}
	c := runChunk(t, map[string]string{"test_a.py": crashes}, suite.Config{Framework: suite.Pytest, Cases: all})
	for _, n := range ids("1 2 fork fork_returns 4 5") {
		c.want(t, "test_a.py::test_"+n, labmesh.TestPassed, "")
	}
	c.want(t, "test_a.py::test_segv", labmesh.TestCrashed, "crashed while running test_a.py::test_segv: SIGSEGV")
	c.want(t, "test_a.py::test_segv", labmesh.TestCrashed, "line 4 in test_segv")
	c.want(t, "test_a.py::test_exit", labmesh.TestCrashed, "exit code 0")
	c.want(t, "test_a.py::test_kill", labmesh.TestCrashed, "SIGKILL")
	c.want(t, "test_a.py::test_session", labmesh.TestCrashed, "that is it")
	c.want(t, "test_a.py::test_3", labmesh.TestFailed, "plainly")
	c.want(t, "test_a.py::test_interrupt", labmesh.TestCrashed, "KeyboardInterrupt")
	c.want(t, "test_a.py::test_before", labmesh.TestCrashed, "no device")
	c.want(t, "test_a.py::test_after", labmesh.TestCrashed, "exit code 0")
	if c.result.Crashed != 7 || len(c.result.NotRun) != 0 || c.outcome.OK {
		t.Errorf("%+v %+v", c.outcome, c.result)
	}
}

func TestACrashHasTheReasonThatCompiledCodeHasGiven(t *testing.T) {
	t.Parallel()
	needPytest(t)
	const source = `
import os, signal, unittest
class T(unittest.TestCase):
    def test_1(self):
        os.write(2, b"free(): invalid pointer\n")
        os.abort()
    def test_2(self): os.abort()
    def test_3(self):
        os.write(2, b"STOP of a child\n")
        os.kill(os.getpid(), signal.SIGSEGV)
    def test_4(self):
        os.write(2, b"==7==ERROR: AddressSanitizer: SEGV\n  #0 in f\n\nSUMMARY: AddressSanitizer: SEGV\n" + b"legend\n" * 300 + b"==7==ABORTING\n")
        os._exit(1)
`
	for _, framework := range []suite.Framework{suite.Pytest, suite.Unittest} {
		c := runChunk(t, map[string]string{"test_a.py": source}, suite.Config{Framework: framework, Cases: ids("test_a.py::T::test_1 test_a.py::T::test_2 test_a.py::T::test_3 test_a.py::T::test_4")})
		c.want(t, "test_a.py::T::test_1", labmesh.TestCrashed, "test_1: SIGABRT: free(): invalid pointer\n")
		c.want(t, "test_a.py::T::test_2", labmesh.TestCrashed, "test_2: SIGABRT\n")
		c.want(t, "test_a.py::T::test_3", labmesh.TestCrashed, "test_3: SIGSEGV\n")
		c.want(t, "test_a.py::T::test_4", labmesh.TestCrashed, "test_4: exit code 1: SUMMARY: AddressSanitizer: SEGV\n")
		if framework == suite.Pytest {
			c.want(t, "test_a.py::T::test_4", labmesh.TestCrashed, "#0 in f")
		}
	}
}

// TestARuntimeKeepsTheSignalsThatItTookAtItsImport: a JVM lives on SIGSEGV, and dies of a handler that is put before its own.
func TestARuntimeKeepsTheSignalsThatItTookAtItsImport(t *testing.T) {
	t.Parallel()
	needPytest(t)
	files := map[string]string{
		"vm.py":       "import ctypes\ndef take(): return ctypes.CDLL(None).signal(11, ctypes.c_void_p(1))\ntake()\n",
		"conftest.py": "import vm\n",
		"test_a.py":   "import unittest, vm\nclass T(unittest.TestCase):\n    def test_a(self): self.assertEqual(vm.take(), 1)\n",
	}
	for framework, args := range map[suite.Framework][]string{suite.Pytest: {"-p", "no:faulthandler"}, suite.Unittest: nil} {
		c := runChunk(t, files, suite.Config{Framework: framework, Args: args, Cases: ids("test_a.py::T::test_a")})
		c.want(t, "test_a.py::T::test_a", labmesh.TestPassed, "")
	}
}

func TestPytestTimeoutOfOneTest(t *testing.T) {
	t.Parallel()
	needPytest(t)
	c := runChunk(t, map[string]string{"test_a.py": `
import time, signal, pytest
def test_1(): pass
def test_slow(): time.sleep(60)
def test_deaf():
    signal.signal(signal.SIGTERM, signal.SIG_IGN)
    while True: pass
def test_2(): pass
`}, suite.Config{Framework: suite.Pytest, CaseTimeout: 1.5, Cases: ids("test_a.py::test_1 test_a.py::test_slow test_a.py::test_deaf test_a.py::test_2")})
	c.want(t, "test_a.py::test_1", labmesh.TestPassed, "")
	c.want(t, "test_a.py::test_slow", labmesh.TestTimeout, "line 4 in test_slow")
	c.want(t, "test_a.py::test_deaf", labmesh.TestTimeout, "its timeout of 1.5 s")
	c.want(t, "test_a.py::test_2", labmesh.TestPassed, "")
	if c.result.Timeouts != 2 || c.outcome.OK {
		t.Errorf("%+v %+v", c.outcome, c.result)
	}
}

func TestPytestCasesThatCannotRun(t *testing.T) {
	t.Parallel()
	if testing.Short() {
		t.Skip("TestPytestVerdicts is the sample")
	}
	needPytest(t)
	tree := map[string]string{
		"test_a.py": "def test_a(): pass\n", "test_bad.py": "import nowhere\ndef test_x(): pass\n", "test_skips.py": "import pytest\npytest.skip('no such device', allow_module_level=True)\ndef test_s(): pass\n",
		"test_dies.py": "import os\nos._exit(3)\ndef test_d(): pass\n",
	}
	c := runChunk(t, tree, suite.Config{Framework: suite.Pytest, Cases: ids("test_none.py::test_n test_a.py::test_a test_a.py::test_gone test_bad.py::test_x test_skips.py::test_s test_dies.py::test_d")})
	c.want(t, "test_a.py::test_a", labmesh.TestPassed, "")
	c.want(t, "test_a.py::test_gone", labmesh.TestError, "there is no such test here now")
	c.want(t, "test_none.py::test_n", labmesh.TestError, "there is no test_none.py here")
	c.want(t, "test_bad.py::test_x", labmesh.TestError, "No module named 'nowhere'")
	c.want(t, "test_skips.py::test_s", labmesh.TestSkipped, "no such device")
	c.want(t, "test_dies.py::test_d", labmesh.TestCrashed, "crashed while importing test_dies.py: exit code 3")
	if len(c.order) != 6 || len(c.result.NotRun) > 0 {
		t.Errorf("%s%+v", c.verdicts(), c.result)
	}
	c = runChunk(t, tree, suite.Config{Framework: suite.Pytest, Args: []string{"--no-such-option"}, Cases: ids("test_a.py::test_a")})
	c.want(t, "test_a.py::test_a", labmesh.TestError, "--no-such-option")
}

// TestPytestSuitesThatAreOdd: a part of a suite comes to what pytest says of it in the whole.
func TestPytestSuitesThatAreOdd(t *testing.T) {
	t.Parallel()
	if testing.Short() {
		t.Skip("TestPytestVerdicts is the sample")
	}
	needPytest(t)
	yaml := `import pytest

class F(pytest.File):
    def collect(self):
        for line in self.path.read_text().split():
            yield I.from_parent(self, name="case", line=line)

class I(pytest.Item):
    def __init__(self, *, line, **more):
        super().__init__(**more)
        self.line = line

    def runtest(self):
        assert self.line == "ok"

def pytest_collect_file(parent, file_path):
    if file_path.suffix == ".yaml":
        return F.from_parent(parent, path=file_path)
`
	two := "def test_a(): pass\ndef check_b(): pass\n"
	for name, c := range map[string]struct {
		tree  map[string]string
		paths string
		cases string // chosen of those collected
		want  string
	}{
		"tests of one name":             {map[string]string{"conftest.py": yaml, "test_a.yaml": "ok bad ok"}, ".", "", "test_a.yaml::case passed\ntest_a.yaml::case[2] failed\ntest_a.yaml::case[3] passed\n"},
		"a configuration of one part":   {map[string]string{"a/pytest.ini": "[pytest]\npython_functions = check_*\n", "a/test_a.py": two, "b/test_b.py": two}, "a b", "b/test_b.py::check_b", "b/test_b.py::check_b passed\n"},
		"a configuration below the top": {map[string]string{"tests/pytest.ini": "[pytest]\nxfail_strict = true\n", "tests/test_x.py": "import pytest\n@pytest.mark.xfail\ndef test_x(): pass\n", "test_y.py": ""}, ".", "", "tests/test_x.py::test_x xpassed\n"},
		"a test that a hook takes away": {map[string]string{"conftest.py": "def pytest_runtest_protocol(item):\n    return item.name == 'check_b' or None\n", "pytest.ini": "[pytest]\npython_functions = test check\n", "test_a.py": two}, ".", "", "test_a.py::test_a passed\ntest_a.py::check_b skipped\n"},
		"a runner of the suite's own": {map[string]string{"conftest.py": `from _pytest.runner import runtestprotocol
def pytest_runtestloop(session):
    for item in [] if session.config.option.collectonly else session.items:
        item.ihook.pytest_runtest_logstart(nodeid=item.nodeid, location=item.location)
        runtestprotocol(item, nextitem=None)
        item.ihook.pytest_runtest_logfinish(nodeid=item.nodeid, location=item.location)
    return True
`, "test_a.py": "def test_a(): pass\ndef test_b(): assert 0\n"}, ".", "", "test_a.py::test_a passed\ntest_a.py::test_b failed\n"},
		"a summary that fails":          {map[string]string{"conftest.py": "def pytest_terminal_summary():\n    raise OSError('no report')\n", "test_a.py": two}, ".", "", "test_a.py::test_a passed\npytest:: error\n"},
		"a mean of the tests that ran":  {map[string]string{"conftest.py": "ran = []\ndef pytest_runtest_call(): ran.append(1)\ndef pytest_sessionfinish(): 1 / len(ran)\n", "test_a.py": two}, ".", "", "test_a.py::test_a passed\n"},
		"an exit where no test ran":     {map[string]string{"conftest.py": "import pytest\nran = []\ndef pytest_runtest_call(): ran.append(1)\ndef pytest_sessionfinish(): ran or pytest.exit('none', 7)\n", "test_a.py": two}, ".", "", "test_a.py::test_a passed\n"},
		"tests by how verbose it is":    {map[string]string{"conftest.py": "def pytest_generate_tests(metafunc): metafunc.parametrize('n', [metafunc.config.option.verbose])\n", "test_a.py": "def test_a(n): pass\n"}, ".", "", "test_a.py::test_a[0] passed\n"},
		"an end after the last test":    {map[string]string{"conftest.py": "import os\ndef pytest_sessionfinish(session):\n    if not session.config.option.collectonly:\n        os._exit(3)\n", "test_a.py": two}, ".", "", "test_a.py::test_a passed\npytest:: error\n"},
		"a failure after the last test": {map[string]string{"conftest.py": "def pytest_sessionfinish(session):\n    print('a file is left')\n    if not session.config.option.collectonly:\n        session.exitstatus = 1\n", "test_a.py": two}, ".", "", "test_a.py::test_a passed\npytest:: error\n"},
	} {
		got := runChunk(t, c.tree, suite.Config{Framework: suite.Pytest, Collect: true, Paths: strings.Fields(c.paths)})
		conf := suite.Config{Framework: suite.Pytest, Paths: strings.Fields(c.paths), Cases: strings.Fields(c.cases)}
		for _, l := range got.collected {
			if l.Error != "" {
				t.Errorf("%s: %+v", name, l)
			}
			if c.cases == "" {
				conf.Cases = append(conf.Cases, l.ID)
			}
		}
		if got = runChunk(t, c.tree, conf); got.verdicts() != c.want {
			t.Errorf("%s:\n%swant\n%s%+v", name, got.verdicts(), c.want, got.cases)
		}
	}
}

func TestPytestFailFast(t *testing.T) {
	t.Parallel()
	if testing.Short() {
		t.Skip("TestPytestVerdicts is the sample")
	}
	needPytest(t)
	tree := map[string]string{"test_a.py": "def test_1(): pass\ndef test_2(): assert 0\ndef test_3(): pass\n"}
	all := ids("test_a.py::test_1 test_a.py::test_2 test_a.py::test_3")
	for _, conf := range []suite.Config{{FailFast: true}, {Args: []string{"-x"}}} {
		conf.Framework, conf.Cases = suite.Pytest, all
		c := runChunk(t, tree, conf)
		if c.verdicts() != "test_a.py::test_1 passed\ntest_a.py::test_2 failed\n" || len(c.result.NotRun) != 1 || c.result.NotRun[0] != all[2] || c.outcome.OK {
			t.Errorf("%s%+v", c.verdicts(), c.result)
		}
	}
	c := runChunk(t, tree, suite.Config{Framework: suite.Pytest, Cases: all, FailFast: true, Quarantine: all[1:2]})
	if len(c.order) != 3 || !c.outcome.OK || c.result.Failed != 1 {
		t.Errorf("with the failure in quarantine: %s%+v", c.verdicts(), c.outcome)
	}
}

func TestPytestManyCases(t *testing.T) {
	t.Parallel()
	if testing.Short() {
		t.Skip("TestPytestVerdicts is the sample")
	}
	needPytest(t)
	const n = 3000
	tree := map[string]string{"test_a.py": fmt.Sprintf("import pytest\n@pytest.mark.parametrize('i', range(%d), ids=lambda i: '%s-%%d' %% i)\ndef test_i(i): assert i != 7\n", n, strings.Repeat("long", 30))}
	b := newBed(t)
	c := b.run(t, b.attempt(t, tree, suite.Config{Framework: suite.Pytest, Collect: true}))
	if c.result.Cases != n {
		t.Fatalf("%+v", c.result)
	}
	var some []string
	for _, l := range c.collected[:n/2] {
		some = append(some, l.ID)
	}
	c = b.run(t, b.attempt(t, tree, suite.Config{Framework: suite.Pytest, Cases: some}))
	if c.result.Passed != n/2-1 || c.result.Failed != 1 || len(c.order) != n/2 {
		t.Errorf("%+v, %d cases", c.result, len(c.order))
	}
}

// TestWhatTestsCoverIsKept, of each interpreter, with names that count from the root of the suite, and what is to be reported of it.
func TestWhatTestsCoverIsKept(t *testing.T) {
	t.Parallel()
	needPlugin(t, "pytest_cov")
	c := runChunk(t, map[string]string{
		"pkg/__init__.py": "def f(n):\n    return n\n", "own.ini": "[pytest]\naddopts = --cov=pkg\n",
		"conftest.py": "def pytest_collection_finish(session): session.config.pluginmanager.get_plugin('_cov').options.cov_fail_under = 100\n",
		"test_a.py": "import os, pkg, runpy\ndef test_a(): assert pkg.f(1)\ndef test_dies(): os._exit(3)\n" +
			"def test_b(): open('pkg/made.py', 'w').write('x = 1'); runpy.run_path('pkg/made.py'); os.remove('pkg/made.py')\n",
	}, suite.Config{Framework: suite.Pytest, Args: ids("-c own.ini --cov-report=xml:x.xml --cov-fail-under=10"), Cases: ids("test_a.py::test_a test_a.py::test_dies test_a.py::test_b")})
	if c.result.Passed != 2 || c.result.Crashed != 1 || len(c.order) != 3 {
		t.Errorf("%s%+v", c.verdicts(), c.outcome)
	}
	program := "import coverage, sys; d = coverage.CoverageData(sys.argv[1]); d.read(); print(*d.measured_files())"
	out, err := osexec.CommandContext(t.Context(), pythonWithPytest(), "-c", program, filepath.Join(c.a.Keep(), "coverage.1")).CombinedOutput()
	if err != nil || string(out) != "pkg/__init__.py\n" {
		t.Errorf("%v: %s", err, out)
	}
	if asked, err := os.ReadFile(filepath.Join(c.a.Keep(), "coverage.1.json")); err != nil || !strings.Contains(string(asked), `{"xml": "x.xml"}`) || !strings.Contains(string(asked), `"fail_under": 100`) {
		t.Errorf("%v: %s", err, asked)
	}
	if _, err := os.Stat(filepath.Join(c.a.Work(), "x.xml")); err == nil {
		t.Error("a part of the suite has a report of its own")
	}
}

// TestCoverageHasNothingToWarnOf: it takes each file that is called like its own for data, and a suite may make an error of a warning.
func TestCoverageHasNothingToWarnOf(t *testing.T) {
	t.Parallel()
	needPlugin(t, "pytest_cov")
	c := runChunk(t, map[string]string{
		"test_a.py": "import warnings\ndef test_a(): warnings.warn = lambda text, *more, **named: open('warned', 'a').write(str(text))\n",
	}, suite.Config{Framework: suite.Pytest, Args: ids("--cov=."), Cases: ids("test_a.py::test_a")})
	if text, err := os.ReadFile(filepath.Join(c.a.Work(), "warned")); err == nil || c.result.Passed != 1 {
		t.Errorf("%s%s", c.verdicts(), text)
	}
}

// BenchmarkPytestChunk runs a chunk of 1,000 tests that do nothing, and for
// comparison has pytest alone run them.
func BenchmarkPytestChunk(b *testing.B) {
	const n = 1000
	var text strings.Builder
	var all []string
	for i := range n {
		fmt.Fprintf(&text, "def test_%d(): pass\n", i)
		all = append(all, fmt.Sprintf("test_a.py::test_%d", i))
	}
	if pythonWithPytest() == "" {
		b.Skip("no pytest")
	}
	bd := newBed(b)
	conf := suite.Config{Framework: suite.Pytest, Cases: all, CaseTimeout: 60}
	b.Run("chunk", func(b *testing.B) {
		for b.Loop() {
			if c := bd.run(b, bd.attempt(b, map[string]string{"test_a.py": text.String()}, conf)); c.result.Passed != n {
				b.Fatalf("%+v", c.result)
			}
		}
		b.ReportMetric(b.Elapsed().Seconds()*1e6/float64(b.N)/n, "µs/test")
	})
	b.Run("pytest", func(b *testing.B) {
		a := bd.attempt(b, map[string]string{"test_a.py": text.String()}, conf)
		for b.Loop() {
			cmd := osexec.Command(pythonWithPytest(), "-m", "pytest", "-q", "-p", "no:cacheprovider", "test_a.py")
			cmd.Dir = a.Work()
			if out, err := cmd.CombinedOutput(); err != nil {
				b.Fatalf("%s: %v", out, err)
			}
		}
		b.ReportMetric(b.Elapsed().Seconds()*1e6/float64(b.N)/n, "µs/test")
	})
}

func TestPytestPrintsWithoutEnd(t *testing.T) {
	t.Parallel()
	if testing.Short() {
		t.Skip("TestPytestVerdicts is the sample")
	}
	needPytest(t)
	c := runChunk(t, map[string]string{"test_a.py": `
import re, sys
def test_prints():
    for _ in range(100): sys.stdout.write("x" * (1 << 20))
    assert 0, "y" * (1 << 20)
def test_memory():
    if sys.platform == "linux":  # ru_maxrss begins with the memory of the parent
        assert int(re.search(r"VmHWM:\s*(\d+)", open("/proc/self/status").read())[1]) < 100 << 10
`}, suite.Config{Framework: suite.Pytest, Cases: ids("test_a.py::test_prints test_a.py::test_memory")})
	c.want(t, "test_a.py::test_prints", labmesh.TestFailed, "left out here")
	c.want(t, "test_a.py::test_memory", labmesh.TestPassed, "")
}

// TestASummaryMayMissTheTestsOfOtherInterpreters where none has passed in its own. Any other error at the end counts.
func TestASummaryMayMissTheTestsOfOtherInterpreters(t *testing.T) {
	t.Parallel()
	needPytest(t)
	const tests = "import pytest\ndef test_passes(): pass\ndef test_skips(): pytest.skip()\ndef test_fails(): assert 0\n"
	for _, c := range []struct{ tests, summary, chosen, want string }{
		{tests, "stats['passed']", "test_skips", "test_a.py::test_skips skipped\n"},
		{tests, "1 / len(stats.get('passed', ()))", "test_fails", "test_a.py::test_fails failed\n"},
		{tests, "max(stats.get('passed', ()))", "test_skips", "test_a.py::test_skips skipped\n"},
		{tests, "raise ValueError('no skips')", "test_skips", "test_a.py::test_skips skipped\npytest:: error\n"},
		{tests, "stats['xpassed']", "test_passes", "test_a.py::test_passes passed\npytest:: error\n"},
		{tests, "assert 'skipped' not in stats", "test_skips", "test_a.py::test_skips skipped\npytest:: error\n"},
		{"def test_fails(): assert 0\n", "stats['passed']", "test_fails", "test_a.py::test_fails failed\npytest:: error\n"},
	} {
		conftest := "def pytest_terminal_summary(terminalreporter):\n    stats = terminalreporter.stats\n    " + c.summary + "\n"
		got := runChunk(t, map[string]string{"conftest.py": conftest, "test_a.py": c.tests}, suite.Config{Framework: suite.Pytest, Paths: ids("."), Cases: ids("test_a.py::" + c.chosen)})
		if excused := !strings.Contains(c.want, "pytest::"); got.verdicts() != c.want || excused != strings.Contains(string(got.outcome.Result), "a summary failed") || excused != strings.Contains(string(got.outcome.Result), `"summary_error"`) {
			t.Errorf("%s after %s:\n%s%s", c.summary, c.chosen, got.verdicts(), got.outcome.Result)
		}
	}
}
