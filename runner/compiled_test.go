package runner_test

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/labmesh/labmesh"
	"github.com/labmesh/labmesh/internal/must"
	"github.com/labmesh/labmesh/runner/suite"
	"github.com/labmesh/labmesh/worker"
)

// TestModulesAreCompiledOnceForASuite on a worker, though each chunk has a work directory of its own. One
// that differs is compiled again, and another suite gets nothing.
func TestModulesAreCompiledOnceForASuite(t *testing.T) {
	t.Parallel()
	for framework, test := range map[suite.Framework]string{
		suite.Pytest:   "import lib\nfrom pkg import deep\ndef test_1(): lib.check(lib.N + deep.N)\n",
		suite.Unittest: "import unittest, lib\nfrom pkg import deep\nclass A(unittest.TestCase):\n    def test_1(self): lib.check(lib.N + deep.N)\n",
	} {
		t.Run(string(framework), func(t *testing.T) {
			t.Parallel()
			if needProgram(t, "python3"); framework == suite.Pytest {
				needPytest(t)
			}
			b := newBed(t)
			id := map[suite.Framework]string{suite.Pytest: "test_a.py::test_1", suite.Unittest: "test_a.py::A::test_1"}[framework]
			compiled := func(a worker.Attempt, name string) os.FileInfo {
				info, err := os.Stat(filepath.Join(a.Tmp(), "labmesh-suite", "compiled", name))
				if err != nil {
					return nil
				}
				return info
			}
			run := func(of, lib string, verdict labmesh.TestVerdict) worker.Attempt {
				a := b.attempt(t, map[string]string{"test_a.py": test, "lib.py": lib, "pkg/__init__.py": "", "pkg/deep.py": "N = 1\n"}, suite.Config{Suite: of, Framework: framework, Cases: []string{id}})
				c := b.run(t, a)
				c.want(t, id, verdict, "")
				return a
			}
			const right, wrong = "N = 1\ndef check(n): assert n == 2\n", "N = 2\ndef check(n): assert n == 2\n"
			first := run("s", right, labmesh.TestPassed)
			lib, deep := compiled(first, "lib.py.0.pyc"), compiled(first, "pkg/deep.py.0.pyc")
			ours := compiled(first, ".labmesh/labmesh_exit.py.0.pyc")
			if lib == nil || deep == nil || ours == nil {
				t.Fatal("the first chunk kept nothing")
			}
			other := run("other", right, labmesh.TestPassed)
			if os.SameFile(lib, compiled(other, "lib.py.0.pyc")) {
				t.Error("another suite got the modules")
			}
			second := run("s", wrong, labmesh.TestFailed) // of the same size and age
			if got := compiled(second, "pkg/deep.py.0.pyc"); got == nil || !os.SameFile(deep, got) || !os.SameFile(ours, compiled(second, ".labmesh/labmesh_exit.py.0.pyc")) {
				t.Error("the second chunk compiled again what the first had")
			}
			if got := compiled(second, "lib.py.0.pyc"); got == nil || os.SameFile(lib, got) {
				t.Error("what has changed was not compiled again")
			}
			if compiled(first, "lib.py.0.pyc") != nil {
				t.Error("the modules are still where the first chunk left them")
			}
		})
	}
}

// TestAssertsAreRewrittenOnceForASuite by pytest, which takes longer than all else with large files. What a
// later chunk says of a failure is the same, and names its own files.
func TestAssertsAreRewrittenOnceForASuite(t *testing.T) {
	t.Parallel()
	if testing.Short() {
		t.Skip("TestPytestVerdicts is the sample")
	}
	needProgram(t, "python3")
	needPytest(t)
	b := newBed(t)
	run := func(n string, verdict labmesh.TestVerdict, says string) (worker.Attempt, labmesh.TestCase) {
		a := b.attempt(t, map[string]string{"test_a.py": "import lib\ndef test_1():\n    assert lib.N == 1\n", "lib.py": "N = " + n + "\n"},
			suite.Config{Suite: "s", Framework: suite.Pytest, Cases: []string{"test_a.py::test_1"}})
		c := b.run(t, a)
		c.want(t, "test_a.py::test_1", verdict, says)
		return a, c.cases["test_a.py::test_1"]
	}
	kept := func(a worker.Attempt) os.FileInfo {
		files, err := filepath.Glob(filepath.Join(a.Tmp(), "labmesh-suite", "compiled", "test_a.py.0.pytest-*.pyc"))
		if err != nil || len(files) != 1 {
			t.Fatalf("rewritten: %v, %v", files, err)
		}
		return must.Get(os.Stat(files[0]))(t)
	}
	first, _ := run("1", labmesh.TestPassed, "")
	before := kept(first)
	second, failed := run("2", labmesh.TestFailed, "assert 2 == 1")
	if !os.SameFile(before, kept(second)) {
		t.Error("the second chunk rewrote what the first had")
	}
	if !strings.Contains(failed.Message, "\ntest_a.py:3: AssertionError") || strings.Contains(failed.Message, filepath.Base(first.Dir)) {
		t.Errorf("the failure is said to be elsewhere:\n%s", failed.Message)
	}
}

// TestAPytestThatKnowsItsFilesOtherwise than by their times, as it does by a hash after 9.1. What is not understood is not kept.
func TestAPytestThatKnowsItsFilesOtherwise(t *testing.T) {
	t.Parallel()
	needPytest(t)
	for stamp, want := range map[string]int{"source_hash(fn.read_bytes())": 1, "str(fn)": 0} {
		b, site := newBed(t), files(t, map[string]string{"sitecustomize.py": `from importlib.util import source_hash
from _pytest.assertion import rewrite
plain, stamp = rewrite._rewrite_test, lambda fn: ` + stamp + `
def write(state, code, given, pyc):
    assert given == stamp(rewrite.Path(code.co_filename))
rewrite._rewrite_test, rewrite._write_pyc = lambda fn, config: (stamp(fn), plain(fn, config)[1]), write
`})
		a := b.attempt(t, map[string]string{"test_a.py": "import sitecustomize\ndef test_1(): assert sitecustomize.stamp\n"},
			suite.Config{Suite: "s", Framework: suite.Pytest, Cases: ids("test_a.py::test_1")})
		a.Task.Spec.Env = map[string]string{"PYTHONPATH": site, "PYTHONDONTWRITEBYTECODE": ""}
		b.run(t, a).want(t, "test_a.py::test_1", labmesh.TestPassed, "")
		if kept := must.Get(filepath.Glob(filepath.Join(a.Tmp(), "labmesh-suite", "compiled", "test_a.py.0.pytest-*.pyc")))(t); len(kept) != want {
			t.Errorf("%s: kept are %v", stamp, kept)
		}
	}
}

// TestLaterRunsOfARepositoryFindItsModules unless they are another submitter's. A kept module hides no error of the compiler.
func TestLaterRunsOfARepositoryFindItsModules(t *testing.T) {
	t.Parallel()
	needProgram(t, "python3")
	needPytest(t)
	const id = "test_a.py::test_1"
	b := newBed(t)
	run := func(name, by string, verdict labmesh.TestVerdict, args ...string) os.FileInfo {
		a := b.attempt(t, map[string]string{"test_a.py": "def test_1():\n    import lib\n", "lib.py": `DIGIT = "\d"`, "pytest.ini": "[pytest]\nfilterwarnings = ignore\n"},
			suite.Config{Suite: name, Framework: suite.Pytest, Cases: []string{id}, Args: args})
		a.Task.By, a.Task.Spec.Labels = by, map[string]string{"repository": "lib"}
		b.run(t, a).want(t, id, verdict, "")
		return must.Get(os.Stat(filepath.Join(a.Tmp(), "labmesh-suite", "compiled", "lib.py.0.pyc")))(t)
	}
	first := run("1", "ci", labmesh.TestPassed)
	if os.SameFile(first, run("2", "guest", labmesh.TestPassed)) {
		t.Error("another submitter got the module")
	}
	if !os.SameFile(first, run("3", "ci", labmesh.TestPassed)) {
		t.Error("the next run compiled the module again")
	}
	run("4", "ci", labmesh.TestFailed, "-W", "error")
}

// TestKeptModulesChangeNoVerdict where the same source compiles to other code, or with a warning.
func TestKeptModulesChangeNoVerdict(t *testing.T) {
	t.Parallel()
	needProgram(t, "python3")
	needPytest(t)
	const id = "test_a.py::test_1"
	b := newBed(t)
	tree := map[string]string{"lib.py": "def check(): assert 0\n", "odd.py": "x = 1\ny = x is 1\n", "test_a.py": `import importlib.machinery, os, py_compile, pytest
class Loader(importlib.machinery.SourceFileLoader):
    def source_to_code(self, data, path, *name): return super().source_to_code(b"other", path)
def test_1(tmp_path):
    path = os.path.abspath("lib.py")
    py_compile.compile(path, str(tmp_path / "lib.pyc"), optimize=2)
    import lib
    with pytest.raises(AssertionError): lib.check()
    os.remove(lib.__spec__.cached)  # any loader would take that
    assert Loader("lib", path).get_code("lib").co_names == ("other",)
    with pytest.warns(SyntaxWarning): import odd
`}
	for range 2 {
		b.run(t, b.attempt(t, tree, suite.Config{Suite: "s", Framework: suite.Pytest, Cases: []string{id}})).want(t, id, labmesh.TestPassed, "")
	}
}

// TestBytecodeThatATestWritesIsRead, as by one of a tool that instruments modules.
func TestBytecodeThatATestWritesIsRead(t *testing.T) {
	t.Parallel()
	const id = "test_a.py::T::test_a"
	runChunk(t, map[string]string{"lib.py": "N = 1\n", "test_a.py": `import marshal, py_compile, unittest
class T(unittest.TestCase):
    def test_a(self):
        with open(py_compile.compile("lib.py"), "r+b") as f:
            f.seek(16)
            marshal.dump(compile("N = 2", "lib.py", "exec"), f)
        import lib
        self.assertEqual(lib.N, 2)
`}, suite.Config{Framework: suite.Unittest, Cases: ids(id)}).want(t, id, labmesh.TestPassed, "")
}

// TestAnImportCallsNothingThatATestHasReplaced: it may count the calls of open while the code under test imports a module.
func TestAnImportCallsNothingThatATestHasReplaced(t *testing.T) {
	t.Parallel()
	const id = "test_a.py::T::test_a"
	runChunk(t, map[string]string{"late.py": "", "test_a.py": `import unittest
from unittest.mock import patch
class T(unittest.TestCase):
    def test_a(self):
        with patch("builtins.open") as a, patch("os.makedirs") as b, patch("os.replace") as c, patch("os.path.join") as d:
            import late
        self.assertEqual(a.mock_calls + b.mock_calls + c.mock_calls + d.mock_calls, [])
`}, suite.Config{Framework: suite.Unittest, Cases: ids(id)}).want(t, id, labmesh.TestPassed, "")
}

// TestWhatIsInstalledWithoutBytecodeIsCompiledOnce, as it is at home, where Python writes it.
func TestWhatIsInstalledWithoutBytecodeIsCompiledOnce(t *testing.T) {
	t.Parallel()
	const id = "test_a.py::T::test_a"
	base, b := t.TempDir(), newBed(t)
	must.Do(t, os.Mkdir(filepath.Join(base, "lib"), 0o700))
	must.Do(t, os.WriteFile(filepath.Join(base, "lib", "library.py"), nil, 0o600))
	for _, want := range []string{"compiled 1", "compiled 0"} {
		a := b.attempt(t, map[string]string{"test_a.py": `import os, sys, unittest
seen = []
sys.path.append(os.environ["PYTHONUSERBASE"] + "/lib")
sys.addaudithook(lambda event, _: seen.append(event))
import library
compiled = seen.count("compile")
class T(unittest.TestCase):
    def test_a(self): self.skipTest("compiled %d" % compiled)
`}, suite.Config{Suite: "s", Framework: suite.Unittest, Cases: ids(id)})
		a.Task.Spec.Env = map[string]string{"PYTHONUSERBASE": base}
		b.run(t, a).want(t, id, labmesh.TestSkipped, want)
	}
}

// TestATestThatTracesItselfSeesNoFileOfOurs: coverage.py would count that, and its total would be another than at home.
func TestATestThatTracesItselfSeesNoFileOfOurs(t *testing.T) {
	t.Parallel()
	needPytest(t)
	const test = `import socket, sys
def test_a():
    seen = set()
    sys.settrace(lambda frame, *_: seen.add(frame.f_code.co_filename))
    import lib
    with socket.socket() as s:
        s.bind(("127.0.0.1", 0))
    with socket.socket(type=socket.SOCK_DGRAM) as s:
        s.connect(("127.0.0.1", 9))
    sys.settrace(None)
    assert lib.__file__ in seen
    assert not [file for file in seen if "labmesh_" in file and not file.startswith("<")]
`
	got := runChunk(t, map[string]string{"test_a.py": test, "lib.py": ""}, suite.Config{Suite: "s", Framework: suite.Pytest, Cases: ids("test_a.py::test_a")})
	got.want(t, "test_a.py::test_a", labmesh.TestPassed, "")
}

func TestAModuleThatDoesNotCompileHasNoFramesOfTheLoader(t *testing.T) {
	t.Parallel()
	needPytest(t)
	const test = "import unittest\nclass A(unittest.TestCase):\n    def test_a(self): import lib\n"
	for _, framework := range []suite.Framework{suite.Pytest, suite.Unittest} {
		got := runChunk(t, map[string]string{"test_a.py": test, "lib.py": "def ("}, suite.Config{Suite: "s", Framework: framework, Cases: ids("test_a.py::A::test_a")})
		said := got.cases["test_a.py::A::test_a"].Message
		if !strings.Contains(said, "SyntaxError") || strings.Contains(said, "importlib") || strings.Contains(said, "labmesh") {
			t.Errorf("%s: %s", framework, said)
		}
	}
}

func TestAFileThatUnittestCannotImportHasItsOwnFramesAlone(t *testing.T) {
	t.Parallel()
	got := runChunk(t, map[string]string{"test_a.py": "import lib\n", "lib.py": "import os\nos.listdir('none')\n"}, suite.Config{Framework: suite.Unittest, Collect: true})
	if said := got.collected[0].Error; strings.Count(said, "  File ") != 2 || !strings.Contains(said, "os.listdir('none')") || !strings.Contains(said, "FileNotFoundError") {
		t.Error(said)
	}
}
