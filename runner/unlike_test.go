package runner_test

import (
	"encoding/json"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/labmesh/labmesh"
	"github.com/labmesh/labmesh/internal/must"
	"github.com/labmesh/labmesh/junit"
	"github.com/labmesh/labmesh/runner/suite"
)

func TestAListSaysWhatIsSkippedAndInstalledHere(t *testing.T) {
	t.Parallel()
	needPytest(t)
	tree := map[string]string{"test_empty.py": "", "test_a.py": `import unittest
class A(unittest.TestCase):
    @unittest.skipUnless(False, "no GPU")
    def test_gpu(self): pass
    def test_cpu(self): pass
@unittest.skip("no GPU")
class B(unittest.TestCase):
    def test_gpu(self): pass
`, "test_b.py": `import pytest
@pytest.mark.skipif(True, reason="no GPU")
def test_gpu(): pass
@pytest.mark.skipif(False, reason="no CPU")
def test_cpu(): pass
@pytest.mark.skipif("os._exit(1)")
def test_later(): pass
@pytest.mark.xfail(True, reason="no GPU")
def test_wrong(): pass
@pytest.mark.xfail(condition=False, reason="no CPU")
def test_right(): pass
`}
	for f, want := range map[suite.Framework][]string{suite.Pytest: {"A::test_gpu", "B::test_gpu", "test_gpu"}, suite.Unittest: {"A::test_gpu", "B::test_gpu"}} {
		c := runChunk(t, tree, suite.Config{Framework: f, Collect: true})
		var marked []string
		for _, one := range c.collected {
			if one.Marked {
				marked = append(marked, one.Name)
			}
			if one.Excused != (one.Name == "test_wrong") {
				t.Errorf("%s is excused: %v", one.Name, one.Excused)
			}
		}
		var first struct{ Has, Imported []string }
		list := must.Get(os.Open(filepath.Join(c.a.Keep(), "collected.jsonl")))(t)
		must.Do(t, json.NewDecoder(list).Decode(&first))
		must.Do(t, list.Close())
		if !slices.Equal(marked, want) || !slices.Contains(first.Has, "json") || !slices.Contains(first.Has, "sh") || !slices.Contains(first.Imported, "test_empty.py") {
			t.Errorf("%s: marked are %q, imported %q, and it has %d names", f, marked, first.Imported, len(first.Has))
		}
	}
}

// What a machine cannot collect gets no verdict there, until it comes back with its place: then nobody else has it.
func TestWhatIsNotHereIsLeftToOthers(t *testing.T) {
	t.Parallel()
	needPytest(t)
	const id = "test_a.py::test_a"
	for _, c := range []struct {
		file, text string
		last       labmesh.TestVerdict
	}{
		{"test_a.py", "import pytest; pytest.importorskip('heavy')", labmesh.TestSkipped},
		{"test_a.py", "import heavy", labmesh.TestError},
		{"conftest.py", "import heavy", labmesh.TestError},
	} {
		tree := map[string]string{"test_a.py": "def test_a(): pass"}
		tree[c.file] = c.text
		conf := suite.Config{Suite: "s", Framework: suite.Pytest, Cases: ids(id)}
		if got := runChunk(t, tree, conf); len(got.cases) > 0 || !slices.Equal(got.result.Absent, conf.Cases) {
			t.Errorf("%+v: %s%+v", c, got.verdicts(), got.result)
		}
		conf.Places = labmesh.PlacesOf(conf.Cases, conf.Cases)
		if got := runChunk(t, tree, conf).verdicts(); got != id+" "+string(c.last)+"\n" {
			t.Errorf("%+v, with its place: %s", c, got)
		}
	}
}

func TestGoTestsOfAnotherPlatformAreLeftToOthers(t *testing.T) {
	t.Parallel()
	needProgram(t, "go")
	test := func(name string) string { return "package p\nimport \"testing\"\nfunc " + name + "(t *testing.T) {}\n" }
	tree := map[string]string{
		"go.mod": "module example.com/m\ngo 1.24\n", "some/a_test.go": test("TestHere"), "some/a_plan9_test.go": test("TestThere"),
		"untested/a.go": "package p\n", "untested/a_plan9_test.go": test("TestThere"), "excluded/a_plan9_test.go": test("TestThere"),
	}
	absent := []string{"./some::TestThere", "./untested::TestThere", "./excluded::TestThere"}
	b := newBed(t)
	a := b.attempt(t, tree, suite.Config{Suite: "s", Framework: suite.Go, Cases: append(ids("./some::TestHere"), absent...)})
	a.Task.Spec.Env = map[string]string{labmesh.OthersVariable: "1"}
	if c := b.run(t, a); c.verdicts() != "./some::TestHere passed\n" || len(c.result.Absent) != len(absent) {
		t.Errorf("%s%+v", c.verdicts(), c.result)
	}
}

func TestANamedTestWhoseFileSkipsItselfIsNoErrorOfAChunk(t *testing.T) {
	t.Parallel()
	needPytest(t)
	tree := map[string]string{"test_a.py": "import pytest; pytest.importorskip('heavy')\ndef test_a(): pass"}
	if c := runChunk(t, tree, suite.Config{Suite: "s", Framework: suite.Pytest, Paths: ids("test_a.py::test_a"), Share: &suite.Share{Parts: 1}}); !c.outcome.OK {
		t.Errorf("%s%+v", c.verdicts(), c.outcome)
	}
}

func TestAFileSkipsItselfForEachCollector(t *testing.T) {
	t.Parallel()
	needPytest(t)
	tree := map[string]string{"test_a.py": "import pytest; pytest.importorskip('heavy')\ndef test_a(): pass"}
	c := runChunk(t, tree, suite.Config{Suite: "s", Framework: suite.Pytest, Args: []string{"--doctest-modules"}, Share: &suite.Share{Parts: 1}})
	if c.want(t, "test_a.py::(collector 2)", labmesh.TestSkipped, "heavy"); len(c.cases) != 2 {
		t.Error(c.verdicts())
	}
}

func TestAFailureSaysWhatItsWorkerLacks(t *testing.T) {
	t.Parallel()
	needPytest(t)
	const id = "test_a.py::test_a"
	tree := map[string]string{
		"pyproject.toml": "[project]\nrequires-python = '>=3.99'\n[tool.pytest.ini_options]\nnovel = 1\nmarkers = ['own(x): ours']\n",
		"test_a.py":      "import pytest\npytestmark = pytest.mark.above\n@pytest.mark.own\n@pytest.mark.new\ndef test_a(): assert 0\n",
	}
	c := runChunk(t, tree, suite.Config{Framework: suite.Pytest, Cases: ids(id)})
	for _, want := range []string{"the project requires 3.99 ---", "does not know: option novel ---", "does not know: mark above, mark new ---"} {
		c.want(t, id, labmesh.TestFailed, want)
	}
	c = runChunk(t, tree, suite.Config{Framework: suite.Pytest, Collect: true})
	list := string(must.Get(os.ReadFile(filepath.Join(c.a.Keep(), "collected.jsonl")))(t))
	for _, want := range []string{`"has":["python 3.`, `"user `, `"plugin pytest `, `"mark own"`, `"option markers"`, `"unknown mark new"`} {
		if !strings.Contains(list, want) {
			t.Errorf("the list is without %s", want)
		}
	}
	c = runChunk(t, tree, suite.Config{Framework: suite.Pytest, Collect: true, Args: []string{"--novel"}})
	if got := junit.Reason(c.collected[0].Error); got != "unrecognized arguments: --novel" {
		t.Errorf("the reason is %q", got)
	}
}

func TestAnExpectedFailureNamesWhatItLacked(t *testing.T) {
	t.Parallel()
	needPytest(t)
	const text = `import pytest, subprocess
pytestmark = pytest.mark.xfail(reason='later')
def test_a(): import nowhere
def test_b(tmp_path): open(tmp_path / "none")
def test_c(): subprocess.run(["nowhere"])
def test_d(): subprocess.run("nowhere", shell=True, check=True)
`
	c := runChunk(t, map[string]string{"test_a.py": text}, suite.Config{Framework: suite.Pytest, Share: &suite.Share{Parts: 1}})
	c.want(t, "test_a.py::test_c", labmesh.TestXFailed, "No such file or directory: 'nowhere'")
	c.want(t, "test_a.py::test_d", labmesh.TestXFailed, "status 127")
	c.want(t, "test_a.py::test_a", labmesh.TestXFailed, "later\nModuleNotFoundError: No module named 'nowhere'")
	if message := c.cases["test_a.py::test_b"].Message; message != "later" {
		t.Errorf("%q", message)
	}
}
