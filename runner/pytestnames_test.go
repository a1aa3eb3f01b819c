package runner_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/labmesh/labmesh"
	"github.com/labmesh/labmesh/runner/suite"
)

// renames is how a conftest.py gives a test another id, before pytest 9.2 and since.
const renames = `def rename(item, nodeid):
    if hasattr(item, "_id"):
        item._id = item._id.parse(nodeid)
    else:
        item._nodeid = nodeid
`

// TestNamesThatTheSuiteMakes: a conftest.py may call tests as it likes, and parameters may name the directory.
func TestNamesThatTheSuiteMakes(t *testing.T) {
	t.Parallel()
	needPytest(t)
	b := newBed(t)
	tree := map[string]string{"conftest.py": renames + `def pytest_collection_modifyitems(items):
    for item in items:
        if item.obj.__doc__:
            rename(item, item.obj.__doc__)
`, "sub/test_d.py": `import os, pytest
def test_one(): "A customer logs in"
def test_two():
    "queries/orders.sql::total"
    assert 1 == 2
@pytest.mark.parametrize("path", [os.getcwd(), os.path.abspath("a.txt"), os.path.abspath("../b"), os.environ["TMPDIR"] + "/c"])
def test_paths(path): pass
`}
	c := b.run(t, b.attempt(t, tree, suite.Config{Framework: suite.Pytest, Collect: true, Paths: []string{"sub"}}))
	var all []string
	for _, l := range c.collected {
		all = append(all, l.ID)
	}
	if got, want := strings.Join(all, ", "), "A customer logs in, queries/orders.sql::total, sub/test_d.py::test_paths[.], sub/test_d.py::test_paths[a.txt], sub/test_d.py::test_paths[../b], sub/test_d.py::test_paths[$TMPDIR/c]"; got != want {
		t.Fatalf("collected %s\nwant %s", got, want)
	}
	c = b.run(t, b.attempt(t, tree, suite.Config{Framework: suite.Pytest, Paths: []string{"sub"}, Cases: all}))
	if r := c.result; r.Passed != 5 || r.Failed != 1 || r.Errors != 0 {
		t.Errorf("%s%+v", c.verdicts(), r)
	}
}

// TestAPathKeepsItsNameWhereverTheCopyLies: pytest 9.2 numbers a parameter above 100 characters, or takes a digest of it.
func TestAPathKeepsItsNameWhereverTheCopyLies(t *testing.T) {
	t.Parallel()
	needPytest(t)
	short, b := strings.Repeat("x", 99), newBed(t)
	tree := map[string]string{"test_a.py": `import enum, os, pytest
class Word(str, enum.Enum): it = os.path.abspath("word")
@pytest.mark.parametrize("path", [os.path.abspath("` + short + `"), os.path.abspath(b"b` + short + `"), Word.it, b"\xff", os.path.abspath("y" * 101)])
def test_it(path): pass
`}
	for _, strategy := range []string{"short", "sha256"} {
		ids := func() (all []string) {
			conf := suite.Config{Framework: suite.Pytest, Collect: true, Paths: []string{"."}, Args: []string{"-o", "parametrize_long_str_id_strategy=" + strategy}}
			for _, l := range b.run(t, b.attempt(t, tree, conf)).collected {
				all = append(all, strings.TrimPrefix(l.ID, "test_a.py::test_it"))
			}
			return all
		}
		first, second := ids(), ids()
		if want := []string{"[" + short + "]", "[b" + short + "]", "[word]", `[\xff]`}; len(first) != 5 || !slices.Equal(first[:4], want) || !slices.Equal(first, second) {
			t.Errorf("%s: %q, then %q", strategy, first, second)
		}
	}
}

// TestNamesOfSeveralProjects: pytest takes the directory of one for the root, and calls the files of the others by what is left of their paths.
func TestNamesOfSeveralProjects(t *testing.T) {
	t.Parallel()
	needPytest(t)
	b := newBed(t)
	tree := map[string]string{"a/pytest.ini": "[pytest]\n", "a/test_x.py": "def test_it(): pass\n", "b/pytest.ini": "[pytest]\n", "b/test_x.py": "def test_it(): assert 0\n", "b/test_y.py": "import nowhere\n"}
	conf := suite.Config{Framework: suite.Pytest, Collect: true, Paths: []string{"a", "b"}, Args: []string{"--import-mode=importlib"}}
	c := b.run(t, b.attempt(t, tree, conf))
	var all []string
	for _, l := range c.collected {
		all = append(all, l.ID)
	}
	if got, want := strings.Join(all, ", "), "a/test_x.py::test_it, b/test_x.py::test_it, b/test_y.py"; got != want {
		t.Fatalf("collected %s\nwant %s", got, want)
	}
	conf.Collect, conf.Cases = false, all[:2]
	if got := b.run(t, b.attempt(t, tree, conf)).verdicts(); got != "a/test_x.py::test_it passed\nb/test_x.py::test_it failed\n" {
		t.Error(got)
	}
}

const changing = `
import random, time, uuid
import pytest

@pytest.mark.parametrize("v", ["same", time.time_ns(), random.random(), str(uuid.uuid4()), str(object())])
@pytest.mark.parametrize("w", [1, 2])
def test_v(v, w): assert v != "same" or w == 1

@pytest.mark.parametrize("v", [str(n) for n in range(random.randint(3, 10**6) % 7 + 3)])
def test_as_many(v): pass
` + changingClass

// changingClass is for unittest too, whose interpreter may lack pytest.
const changingClass = `
import time, unittest

class T(unittest.TestCase): pass
for n in range(3):
    setattr(T, "test_%d_%d" % (n, time.time_ns()), lambda self, n=n: self.assertNotEqual(n, 1))
`

// TestParametersThatChange in each interpreter: a case is found by its place among those of its function, and keeps the name that was asked for.
func TestParametersThatChange(t *testing.T) {
	t.Parallel()
	needPytest(t)
	b := newBed(t)
	tree := map[string]string{"test_a.py": changing}
	for framework, want := range map[suite.Framework]string{suite.Pytest: "11 passed, 2 failed", suite.Unittest: "2 passed, 1 failed"} {
		tree := map[string]string{"test_a.py": map[suite.Framework]string{suite.Pytest: changing, suite.Unittest: changingClass}[framework]}
		c := b.run(t, b.attempt(t, tree, suite.Config{Framework: framework, Collect: true}))
		var all, some []string
		for _, l := range c.collected {
			if all = append(all, l.ID); !strings.Contains(l.ID, "as_many") {
				some = append(some, l.ID)
			}
		}
		c = b.run(t, b.attempt(t, tree, suite.Config{Suite: "s", Framework: framework, Cases: some}))
		if c.outcome.OK || len(c.result.Absent) < 3 || len(c.result.NotRun) != len(c.result.Absent) || c.result.Errors > 0 {
			t.Errorf("%s: what has other names here is left to whoever knows more: %+v %+v", framework, c.outcome, c.result)
		}
		c = b.run(t, b.attempt(t, tree, suite.Config{Suite: "s", Framework: framework, Cases: some, Places: labmesh.PlacesOf(some, all)}))
		if got := fmt.Sprintf("%d passed, %d failed", c.result.Passed, c.result.Failed); got != want || strings.Join(c.order, "\n") != strings.Join(some, "\n") {
			t.Errorf("%s: %s, want %s\n%s", framework, got, want, c.verdicts())
		}
	}
	gone := "test_a.py::test_as_many[gone]"
	c := b.run(t, b.attempt(t, tree, suite.Config{Suite: "s", Framework: suite.Pytest, Cases: []string{gone}, Places: map[string]labmesh.CasePlace{gone: {At: 1, Of: 99}}}))
	c.want(t, gone, labmesh.TestError, "there is no such test here now")
}

// TestParametersThatChangeInPart, as a sample of a few values does: the name of one may be at the place of another.
func TestParametersThatChangeInPart(t *testing.T) {
	t.Parallel()
	needPytest(t)
	b := newBed(t)
	tree := map[string]string{"test_a.py": "import pytest\n@pytest.mark.parametrize('v', [2, 3, 4])\ndef test_v(v): assert v != 4\n"}
	asked := ids("test_a.py::test_v[1] test_a.py::test_v[2] test_a.py::test_v[3]")
	c := b.run(t, b.attempt(t, tree, suite.Config{Suite: "s", Framework: suite.Pytest, Cases: asked, Places: labmesh.PlacesOf(asked, asked)}))
	c.want(t, asked[0], labmesh.TestFailed, "assert 4 != 4")
	if c.result.Passed != 2 {
		t.Error(c.verdicts())
	}
}

const spawns = `
import multiprocessing, os, unittest

def square(n): return n * n

class Case(unittest.TestCase):
    def test_pool(self):
        with multiprocessing.get_context("spawn").Pool(2) as pool:
            self.assertEqual(pool.map(square, range(3)), [0, 1, 4])

    def test_login(self):
        for name in ("HOME", "PATH", "USER", "LOGNAME", "SHELL", "TERM"):
            self.assertIn(name, os.environ)
`

// TestProgramsFindANormalMachine: processes that a test spawns import its main module, and tools ask who is logged in.
func TestProgramsFindANormalMachine(t *testing.T) {
	t.Parallel()
	needPytest(t)
	b := newBed(t)
	for _, f := range []suite.Framework{suite.Pytest, suite.Unittest} {
		c := b.run(t, b.attempt(t, map[string]string{"test_a.py": spawns}, suite.Config{Framework: f, CaseTimeout: 60, Cases: ids("test_a.py::Case::test_pool test_a.py::Case::test_login")}))
		if c.result.Passed != 2 {
			t.Errorf("%s: %s%+v", f, c.verdicts(), c.outcome)
		}
	}
}

// TestAParameterOfAMegabyteIsCutInItsId, as it is in the ledger: no task or event has room for it.
func TestAParameterOfAMegabyteIsCutInItsId(t *testing.T) {
	t.Parallel()
	needPytest(t)
	tree := map[string]string{"test_a.py": "import pytest\n@pytest.mark.parametrize('s', ['x' * 2**20 + end for end in 'ab'])\ndef test_a(s): assert s[-1] == 'a'\n"}
	var cases []string
	for _, c := range runChunk(t, tree, suite.Config{Framework: suite.Pytest, Collect: true}).collected {
		cases = append(cases, c.ID)
	}
	if len(cases) != 2 {
		t.Fatalf("%d cases", len(cases))
	}
	c := runChunk(t, tree, suite.Config{Framework: suite.Pytest, Cases: cases})
	c.want(t, cases[0], labmesh.TestPassed, "")
	c.want(t, cases[1], labmesh.TestFailed, "")
}
