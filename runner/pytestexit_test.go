package runner_test

import (
	"testing"

	"github.com/labmesh/labmesh"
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
`}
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
