package runner_test

import (
	"strings"
	"testing"

	"github.com/labmesh/labmesh"
	"github.com/labmesh/labmesh/junit"
	"github.com/labmesh/labmesh/runner/suite"
)

// says checks the reason of a case, and that its message has none of some words.
func (c chunk) says(t *testing.T, id, reason string, without ...string) {
	t.Helper()
	message := c.cases[id].Message
	if got := junit.Reason(message); !strings.HasSuffix(got, reason) {
		t.Errorf("%s has the reason %q; want %q", id, got, reason)
	}
	for _, words := range without {
		if strings.Contains(message, words) {
			t.Errorf("%s has %q:\n%s", id, words, message)
		}
	}
}

func TestATestThatExitsHasItsLastWordsAndItsTime(t *testing.T) {
	t.Parallel()
	needPytest(t)
	tree := map[string]string{"test_a.py": `import os, time, unittest
class T(unittest.TestCase):
    def test_1(self): self.fail("of another")
    def test_2(self): os._exit(2)
    def test_3(self):
        time.sleep(1)
        os.write(1, b"cell 7\n")
        os.write(2, b"reading the mesh\nerror: a cell has no volume\n")
        os._exit(3)
    def test_4(self): os._exit(4)
`}
	cases := ids("test_a.py::T::test_1 test_a.py::T::test_2 test_a.py::T::test_3 test_a.py::T::test_4")
	for _, conf := range []suite.Config{{Framework: suite.Unittest}, {Framework: suite.Pytest}, {Framework: suite.Pytest, Args: ids("-s")}} {
		conf.Cases = cases
		c := runChunk(t, tree, conf)
		c.says(t, cases[1], "exit code 2", "of another")
		c.want(t, cases[2], labmesh.TestCrashed, "reading the mesh")
		c.says(t, cases[2], "exit code 3; the last line on stderr: error: a cell has no volume")
		c.says(t, cases[3], "exit code 4", "volume")
		if conf.Args == nil {
			c.want(t, cases[2], labmesh.TestCrashed, "--- Captured stdout ---\ncell 7\n")
		}
		if c.cases[cases[2]].Seconds == 0 {
			t.Errorf("%+v: the crash took no time", conf)
		}
	}
}

func TestPytestTimeoutThatEndsTheInterpreterIsATimeout(t *testing.T) {
	t.Parallel()
	needPlugin(t, "pytest_timeout")
	cases := ids("test_a.py::test_hangs test_a.py::test_exits test_a.py::test_passes")
	c := runChunk(t, map[string]string{"test_a.py": `import os, pytest, threading
def waits(): threading.Event().wait()
@pytest.mark.timeout(1, method="thread")
def test_hangs():
    print("no answer yet", end="")
    waits()
def test_exits(): os._exit(1)
def test_passes(): pass
`}, suite.Config{Framework: suite.Pytest, Cases: cases, Args: ids("-qq")})
	c.want(t, cases[0], labmesh.TestTimeout, "line 2 in waits\n  File \"test_a.py\", line 6 in test_hangs\n")
	c.want(t, cases[0], labmesh.TestTimeout, "--- Captured stdout ---\nno answer yet")
	c.says(t, cases[0], "it ran past its timeout, and pytest-timeout ended its interpreter", "_pytest")
	c.want(t, cases[1], labmesh.TestCrashed, "exit code 1")
	c.want(t, cases[2], labmesh.TestPassed, "")
}

func TestFaulthandlerThatEndsTheInterpreterIsATimeout(t *testing.T) {
	t.Parallel()
	needPytest(t)
	tree := map[string]string{"test_a.py": `import faulthandler, os, threading, unittest
class T(unittest.TestCase):
    def test_1(self): faulthandler.dump_traceback_later(2, exit=True, file=2)
    def test_2(self):
        os.write(2, b"no answer yet\n")
        threading.Event().wait()
`}
	for _, framework := range []suite.Framework{suite.Unittest, suite.Pytest} {
		cases := ids("test_a.py::T::test_1 test_a.py::T::test_2")
		c := runChunk(t, tree, suite.Config{Framework: framework, Cases: cases})
		c.want(t, cases[1], labmesh.TestTimeout, "line 6 in test_2\n")
		c.want(t, cases[1], labmesh.TestTimeout, "--- Captured stderr ---\nno answer yet")
		c.says(t, cases[1], "it ran past its timeout, and faulthandler ended its interpreter", "_pytest", "Timeout (")
	}
}

func TestWhatEndsTheCollectionIsNamed(t *testing.T) {
	t.Parallel()
	needPytest(t)
	const breaks = "def pytest_make_collect_report(collector):\n    if collector.name == 'test_b.py': raise SystemExit('no licence')" // as the file itself does in newer versions
	for _, one := range []struct{ file, source, id, reason string }{
		{"conftest.py", breaks, "test_b.py", "SystemExit: no licence"},
		{"test_b.py", "import os; os.write(2, b'no licence'); os._exit(3)", "test_b.py", "exit code 3; the last line on stderr: no licence"},
		{"conftest.py", "import sys; sys.exit('no licence')", "", "SystemExit: no licence"},
	} {
		tree := map[string]string{"test_a.py": "def test_a(): pass\n", "test_b.py": ""}
		tree[one.file] = one.source
		got := runChunk(t, tree, suite.Config{Framework: suite.Pytest, Collect: true}).collected
		if len(got) != 1 || got[0].ID != one.id || !strings.HasSuffix(junit.Reason(got[0].Error), one.reason) {
			t.Errorf("%s: %+v; want %q alone, with the reason %q", one.source, got, one.id, one.reason)
		}
	}
}

func TestAMessageKeepsThePlaceOfADeepStackAmongManyThreads(t *testing.T) {
	t.Parallel()
	needPytest(t)
	tree := map[string]string{"test_a.py": `import signal, threading, unittest
def deep(n, then): return deep(n - 1, then) if n else then()
def idles(): threading.Event().wait()
def hangs(): idles()
def crashes(): signal.pthread_kill(threading.get_ident(), signal.SIGSEGV)
def thread(then): threading.Thread(target=deep, args=(50, then), daemon=True).start()
class T(unittest.TestCase):
    def setUp(self):
        for _ in range(20): thread(idles)
    def test_hangs(self): deep(50, hangs)
    def test_crashes(self):
        thread(crashes)
        idles()
`}
	for _, framework := range []suite.Framework{suite.Unittest, suite.Pytest} {
		cases := ids("test_a.py::T::test_crashes test_a.py::T::test_hangs")
		c := runChunk(t, tree, suite.Config{Framework: framework, Cases: cases, CaseTimeout: 3})
		c.want(t, cases[0], labmesh.TestCrashed, "line 5 in crashes\n")
		c.want(t, cases[1], labmesh.TestTimeout, "line 4 in hangs\n")
		c.want(t, cases[1], labmesh.TestTimeout, "line 10 in test_hangs\n")
	}
}

// TestATimeoutAddsNoThread: Python 3.12 warns of a fork beside one, and a child that ends as Python does would wait for it.
func TestATimeoutAddsNoThread(t *testing.T) {
	t.Parallel()
	needPytest(t)
	tree := map[string]string{"test_a.py": `import ctypes, glob, os, unittest
threads = glob.glob("/proc/self/task/*")
class T(unittest.TestCase):
    def test_it(self):
        self.assertEqual(glob.glob("/proc/self/task/*"), threads)
        child = os.fork()
        if not child: ctypes.pythonapi.Py_Exit(0)
        self.assertEqual(os.waitpid(child, 0)[1], 0)
`}
	for _, f := range []suite.Framework{suite.Pytest, suite.Unittest} {
		runChunk(t, tree, suite.Config{Framework: f, Cases: ids("test_a.py::T::test_it"), CaseTimeout: 30}).want(t, "test_a.py::T::test_it", labmesh.TestPassed, "")
	}
}

// TestALateTestHasItsOwnStack, not that of a child, and stays late where the signal for that wakes it.
func TestALateTestHasItsOwnStack(t *testing.T) {
	t.Parallel()
	needPytest(t)
	tree := map[string]string{"test_a.py": `import ctypes, os, time, unittest
def in_child(): time.sleep(600)
class T(unittest.TestCase):
    def test_1(self):
        if not os.fork(): in_child()
        ctypes.CDLL(None).sleep(600)
    def test_2(self): pass
`}
	for _, f := range []suite.Framework{suite.Pytest, suite.Unittest} {
		c := runChunk(t, tree, suite.Config{Framework: f, Cases: ids("test_a.py::T::test_1 test_a.py::T::test_2"), CaseTimeout: 2})
		c.want(t, "test_a.py::T::test_1", labmesh.TestTimeout, "line 6 in test_1")
		c.want(t, "test_a.py::T::test_2", labmesh.TestPassed, "")
		if said := c.cases["test_a.py::T::test_1"].Message; strings.Contains(said, "in_child") {
			t.Errorf("%s: %s", f, said)
		}
	}
}
