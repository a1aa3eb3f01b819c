package runner_test

import (
	"os"
	"path/filepath"
	"strconv"
	"testing"

	"github.com/labmesh/labmesh"
	"github.com/labmesh/labmesh/internal/must"
	"github.com/labmesh/labmesh/runner/suite"
)

// counting begins a Python file whose tried() counts its calls, over all interpreters, and returns their number.
func counting(t *testing.T) (head string, tries func() int) {
	t.Helper()
	file := filepath.Join(t.TempDir(), "tries")
	must.Do(t, os.WriteFile(file, nil, 0o600))
	head = "import os, sys, time, unittest\ndef tried():\n    with open(" + strconv.Quote(file) + ", 'a') as f:\n        f.write('.')\n        return f.tell()\n"
	return head, func() int { return len(must.Get(os.ReadFile(file))(t)) }
}

func TestAFixtureThatEndsItsInterpreterIsTriedTwice(t *testing.T) {
	t.Parallel()
	needPytest(t)
	for does, ends := range map[string]struct {
		verdict labmesh.TestVerdict
		timeout float64
	}{"os._exit(3)": {labmesh.TestCrashed, 0}, "time.sleep(600)": {labmesh.TestTimeout, 2}} {
		t.Run(does, func(t *testing.T) {
			t.Parallel()
			head, tries := counting(t)
			tree := map[string]string{"test_a.py": head + `import pytest
@pytest.fixture(scope="session", params=["bad", "good"])
def device(request): return request.param
@pytest.fixture(scope="module")
def model(device):
    if device == "bad":
        tried()
        ` + does + `
@pytest.mark.parametrize("n", range(4))
def test_a(model, n): pass
def test_b(): pass
`}
			const f = "test_a.py::test_"
			c := runChunk(t, tree, suite.Config{Framework: suite.Pytest, CaseTimeout: ends.timeout,
				Cases: []string{f + "a[bad-0]", f + "a[bad-1]", f + "a[bad-2]", f + "a[bad-3]", f + "a[good-0]", f + "b"}})
			c.want(t, f+"a[bad-1]", ends.verdict, "")
			c.want(t, f+"a[bad-3]", ends.verdict, "this test did not run")
			c.want(t, f+"a[good-0]", labmesh.TestPassed, "")
			c.want(t, f+"b", labmesh.TestPassed, "")
			if tries() != 2 || len(c.cases) != 6 {
				t.Errorf("%d tries: %+v", tries(), c.cases)
			}
		})
	}
}

func TestASetUpOfUnittestThatEndsItsInterpreterIsTriedTwice(t *testing.T) {
	t.Parallel()
	const tests = "    def test_1(self): pass\n    def test_2(self): pass\n    def test_3(self): pass\n"
	head, tries := counting(t)
	tree := map[string]string{
		"test_a.py": head + "def setUpModule():\n    tried()\n    sys.exit('no database')\nclass T(unittest.TestCase):\n" + tests,
		"test_b.py": head + "class T(unittest.TestCase):\n    @classmethod\n    def setUpClass(cls):\n        if cls is T: os._exit(tried())\n" + tests + "class U(T): pass\n",
	}
	c := runChunk(t, tree, suite.Config{Framework: suite.Unittest,
		Cases: ids("test_a.py::T::test_1 test_a.py::T::test_2 test_a.py::T::test_3 test_b.py::T::test_1 test_b.py::T::test_2 test_b.py::T::test_3 test_b.py::U::test_1")})
	c.want(t, "test_a.py::T::test_3", labmesh.TestCrashed, "crashed while running test_a.py::T::test_3: exit code 1; the last line on stderr: no database")
	c.want(t, "test_b.py::T::test_3", labmesh.TestCrashed, "this test did not run")
	c.want(t, "test_b.py::U::test_1", labmesh.TestPassed, "")
	if tries() != 4 {
		t.Errorf("%d tries: %+v", tries(), c.cases)
	}
}

// TestWhatASetUpHasEndedHoldsForOneTryOfASuite: the chunks run one after the other on one worker.
func TestWhatASetUpHasEndedHoldsForOneTryOfASuite(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		dies  string
		last  suite.Config
		by    string
		tries int
	}{
		"the next chunk":    {"tried()", suite.Config{Suite: "s"}, "", 2},
		"a retry":           {"tried()", suite.Config{Suite: "s", Try: 2}, "", 3},
		"another suite":     {"tried()", suite.Config{Suite: "t"}, "", 3},
		"another submitter": {"tried()", suite.Config{Suite: "s"}, "bob", 3},
		"it has worked":     {"tried() > 1", suite.Config{Suite: "s"}, "", 4},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			b, cases := newBed(t), ids("test_a.py::T::test_1")
			head, tries := counting(t)
			tree := map[string]string{"test_a.py": head + "def setUpModule():\n    if " + c.dies + ": os._exit(1)\nclass T(unittest.TestCase):\n    def test_1(self): pass\n"}
			for crashes := 0; crashes < 2; {
				crashes += b.run(t, b.attempt(t, tree, suite.Config{Framework: suite.Unittest, Suite: "s", Try: 1, Cases: cases})).result.Crashed
				if tries() > 3 || tries() == 0 {
					t.Fatalf("%d crashes in %d tries", crashes, tries())
				}
			}
			c.last.Framework, c.last.Cases = suite.Unittest, cases
			a := b.attempt(t, tree, c.last)
			a.Task.By = c.by
			b.run(t, a).want(t, cases[0], labmesh.TestCrashed, "exit code 1")
			if tries() != c.tries {
				t.Errorf("%d tries, want %d", tries(), c.tries)
			}
		})
	}
}

func TestASetUpThatEndsTheSessionWellSkipsInOneInterpreter(t *testing.T) {
	t.Parallel()
	needPytest(t)
	for _, scope := range []string{"function", "session"} {
		head, starts := counting(t)
		source := head + "import pytest\ntried()\n@pytest.fixture(scope='" + scope + "')\ndef rig(): pytest.exit('no rig here', returncode=0)\n" +
			"def test_1(rig): pass\ndef test_2(rig): pass\ndef test_3(): pass\n"
		cases := ids("test_a.py::test_1 test_a.py::test_2 test_a.py::test_3")
		c := runChunk(t, map[string]string{"test_a.py": source}, suite.Config{Framework: suite.Pytest, Cases: cases})
		c.want(t, cases[1], labmesh.TestSkipped, "no rig here")
		c.want(t, cases[2], labmesh.TestPassed, "")
		if starts() != 1 || !c.outcome.OK {
			t.Errorf("%s: %d interpreters, %+v", scope, starts(), c.outcome)
		}
	}
}
