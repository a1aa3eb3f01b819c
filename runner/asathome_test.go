package runner_test

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/labmesh/labmesh"
	"github.com/labmesh/labmesh/internal/must"
	"github.com/labmesh/labmesh/output"
	"github.com/labmesh/labmesh/runner/suite"
)

const depending = `
import pytest
@pytest.fixture(scope="module")
def left(): return []
@pytest.mark.dependency()
def test_first(left): left.append(1)
class TestIn:
    @pytest.mark.dependency(name="second", depends=["test_first"])
    def test_second(self, left): assert left
@pytest.mark.dependency(depends=["second"])
def test_last(left): assert not left
@pytest.mark.dependency(depends=["test_later"])
def test_early(): pass
@pytest.mark.dependency()
def test_later(): pass
@pytest.mark.dependency()
def test_fails(): assert 0
@pytest.mark.dependency(depends=["test_fails"])
def test_needs_it(): pass
`

// TestWhatATestDependsOnRunsBeforeIt, whoever else runs that too: else pytest-dependency skips the test.
func TestWhatATestDependsOnRunsBeforeIt(t *testing.T) {
	t.Parallel()
	needPlugin(t, "pytest_dependency")
	b := newBed(t)
	tree := map[string]string{"test_a.py": depending, "test_b.py": "import pytest\n@pytest.mark.dependency(depends=['test_a.py::test_first'], scope='session')\ndef test_across(): assert 0\n"}
	for cases, want := range map[string]string{
		"test_a.py::test_last":                                 "test_a.py::test_last failed\n",
		"test_b.py::test_across":                               "test_b.py::test_across failed\n",
		"test_a.py::test_needs_it test_a.py::test_early":       "test_a.py::test_early skipped\ntest_a.py::test_needs_it skipped\n", // as at home
		"test_a.py::TestIn::test_second test_a.py::test_later": "test_a.py::TestIn::test_second passed\ntest_a.py::test_later passed\n",
	} {
		c := b.run(t, b.attempt(t, tree, suite.Config{Framework: suite.Pytest, Paths: []string{"."}, Cases: ids(cases)}))
		got := strings.SplitAfter(c.verdicts(), "\n")
		if slices.Sort(got); strings.Join(got, "") != want {
			t.Errorf("%s:\n%s%+v, want\n%s", cases, c.verdicts(), c.outcome, want)
		}
		if strings.Contains(cases, "test_needs_it") {
			c.want(t, "test_a.py::test_needs_it", "skipped", "\nran before it, and failed here: test_a.py::test_fails\n")
		}
	}
}

// documents collects lines of Python that share their names, as Sybil does with the examples of a document.
const documents = `
import pytest
class SybilItem(pytest.Item):
    def runtest(self): exec(self.line, self.parent.names)
class Document(pytest.File):
    def collect(self):
        self.names = {}
        for n, line in enumerate(self.path.read_text().splitlines()):
            item = SybilItem.from_parent(self, name="line%d" % n)
            item.line = line
            yield item
def pytest_collect_file(file_path, parent):
    if file_path.suffix == ".rst": return Document.from_parent(parent, path=file_path)
`

// TestAnExampleGoesOnFromThoseBeforeIt, each of which runs once in its interpreter.
func TestAnExampleGoesOnFromThoseBeforeIt(t *testing.T) {
	t.Parallel()
	needPytest(t)
	const text = "x = 1\nx *= 3\nx += 1; assert x == 4\nx *= 2\nassert x == 8\n"
	c := runChunk(t, map[string]string{"conftest.py": documents, "a.rst": text, "b.rst": text},
		suite.Config{Framework: suite.Pytest, Paths: []string{"."}, Cases: ids("a.rst::line2 a.rst::line4 b.rst::line4")})
	if got, want := c.verdicts(), "a.rst::line2 passed\na.rst::line4 passed\nb.rst::line4 passed\n"; got != want {
		t.Errorf("%s%+v, want\n%s", got, c.outcome, want)
	}
}

// TestPathsAreNoOptionsOfPytest, however they begin.
func TestPathsAreNoOptionsOfPytest(t *testing.T) {
	t.Parallel()
	needPytest(t)
	const text = "def test_it(): pass\n"
	c := runChunk(t, map[string]string{"-x/test_a.py": text, "@y/test_b.py": text}, suite.Config{Framework: suite.Pytest, Share: &suite.Share{Parts: 1}, Paths: ids("-x @y")})
	if got, want := c.verdicts(), "-x/test_a.py::test_it passed\n@y/test_b.py::test_it passed\n"; got != want {
		t.Errorf("%s%+v, want\n%s", got, c.outcome, want)
	}
}

// TestAnOptionTakesNoPathForItsValue, as a bare --cov would: it would measure the tests, and pytest would run all that it finds.
func TestAnOptionTakesNoPathForItsValue(t *testing.T) {
	t.Parallel()
	needPytest(t)
	tree := map[string]string{
		"conftest.py":     "def pytest_addoption(parser): parser.addoption('--own', nargs='?', const='bare')\n",
		"tests/test_a.py": "def test_it(request): assert request.config.option.own == 'bare'\n",
		"more/test_b.py":  "def test_it(): pass\n",
		"old/test_c.py":   "def test_it(): assert 0\n",
	}
	c := runChunk(t, tree, suite.Config{Framework: suite.Pytest, Share: &suite.Share{Parts: 1}, Paths: ids("tests"), Args: ids("-q more --own")})
	if got, want := c.verdicts(), "tests/test_a.py::test_it passed\nmore/test_b.py::test_it passed\n"; got != want {
		t.Errorf("%s%+v, want\n%s", got, c.outcome, want)
	}
}

// TestUnittestFindsWhatItDoesAlone: packages behind links, and the files after one that raises what is no Exception.
func TestUnittestFindsWhatItDoesAlone(t *testing.T) {
	t.Parallel()
	needPytest(t)
	b := newBed(t)
	tree := map[string]string{
		"t/__init__.py": "", "t/node_modules/__init__.py": "raise OSError\n", "t/a/__init__.py": "", "t/a/test_a.py": "raise BaseException\n",
		"other/__init__.py": "", "other/test_b.py": "import unittest\nclass B(unittest.TestCase):\n    def test_it(self): pass\n",
	}
	a := b.attempt(t, tree, suite.Config{Framework: suite.Unittest, Collect: true, Paths: ids("t")})
	must.Do(t, os.Symlink("../other", filepath.Join(a.Work(), "t", "linked")))
	must.Do(t, os.Symlink("../t", filepath.Join(a.Work(), "other", "loop")))
	var got []string
	for _, l := range b.run(t, a).collected {
		got = append(got, l.ID)
	}
	if want := "t/linked/test_b.py::B::test_it t/a/test_a.py t/node_modules/__init__.py"; strings.Join(got, " ") != want {
		t.Errorf("collected %q, want %s", got, want)
	}
}

// TestAFailureOfTheSessionCounts, also where all tests that failed are in quarantine.
func TestAFailureOfTheSessionCounts(t *testing.T) {
	t.Parallel()
	needPytest(t)
	b := newBed(t)
	for status, bad := range map[string]int{"session.exitstatus": 0, "1": 1, "3": 1} {
		tree := map[string]string{"test_a.py": "def test_it(): assert 0\n", "conftest.py": "def pytest_sessionfinish(session): session.exitstatus = " + status + "\n"}
		c := b.run(t, b.attempt(t, tree, suite.Config{Framework: suite.Pytest, Cases: ids("test_a.py::test_it"), Quarantine: ids("test_a.py::test_it")}))
		if c.outcome.OK != (bad == 0) || c.result.Errors != bad {
			t.Errorf("exit code %s: %+v\n%s", status, c.result, c.verdicts())
		}
	}
}

// TestAnInterpreterEndsAsItDoesAlone: a compiled module may crash only as its objects are freed.
func TestAnInterpreterEndsAsItDoesAlone(t *testing.T) {
	t.Parallel()
	needPytest(t)
	b := newBed(t)
	const text = "import os, pickle, socket, unittest\nclass Kept:\n    def __del__(self, end=os._exit): end(4)\n" +
		"kept = Kept()\nkept.cycle = kept\nclass A(unittest.TestCase):\n    def test_it(self): pickle.dumps(socket.socket.bind)\n"
	for _, framework := range []suite.Framework{suite.Pytest, suite.Unittest} {
		c := b.run(t, b.attempt(t, map[string]string{"test_a.py": text}, suite.Config{Framework: framework, Cases: ids("test_a.py::A::test_it")}))
		if want := "test_a.py::A::test_it passed\n" + string(framework) + ":: error\n"; c.outcome.OK || c.verdicts() != want {
			t.Errorf("%s%+v, want\n%s", c.verdicts(), c.outcome, want)
		}
	}
}

// untouched are tests that pass alone, and use what the runner might have taken for itself.
const untouched = `
import cProfile, inspect, io, os, pdb, socket, sys, unittest
from unittest import mock
class A(unittest.TestCase):
    def test_1_names(self):
        main = sys.modules["__main__"]
        self.assertFalse({"copy", "HERE"} & set(vars(main)))
        self.assertEqual(main.__spec__ and main.__spec__.name, None if "pytest" in sys.modules else "unittest.__main__")
    def test_2_profile(self):
        cProfile.run("os = copy = leave = 3", os.devnull)
        self.assertEqual(sys.modules["__main__"].leave, 3)
    def test_3_debugger(self):
        with open("script.py", "w") as f: f.write("x = 1")
        with mock.patch.multiple(sys, argv="pdb -c c -c q script.py".split(), stdout=io.StringIO()): pdb.main()
    def test_4_autospec(self):
        for name in "bind", "connect", "connect_ex":
            self.assertFalse(inspect.isfunction(getattr(socket.socket, name)))
            with mock.patch.object(socket.socket, name, autospec=True) as method, socket.socket() as s:
                getattr(s, name)(("host", 1))
            method.assert_called_once_with(("host", 1))
`

// TestTestsHaveTheirOwnMainAndPlainSockets: pdb empties __main__, and a mock tells a method in C from one in Python.
func TestTestsHaveTheirOwnMainAndPlainSockets(t *testing.T) {
	t.Parallel()
	needPytest(t)
	b := newBed(t)
	for _, framework := range []suite.Framework{suite.Pytest, suite.Unittest} {
		c := b.run(t, b.attempt(t, map[string]string{"test_a.py": untouched}, suite.Config{Framework: framework, Share: &suite.Share{Parts: 1}, Paths: ids("test_a.py")}))
		if !c.outcome.OK || strings.Count(c.verdicts(), " passed\n") != 4 {
			t.Errorf("%s:\n%s%+v", framework, c.verdicts(), c.outcome)
		}
	}
}

// TestTheRunnerCausesNoWarning, which a suite may take for an error.
func TestTheRunnerCausesNoWarning(t *testing.T) {
	t.Parallel()
	needPytest(t)
	b := newBed(t)
	const text = "import atexit, unittest, warnings\natexit.register(warnings.simplefilter, 'always', ResourceWarning)\nclass A(unittest.TestCase):\n    def test_it(self): pass\n"
	for _, framework := range []suite.Framework{suite.Pytest, suite.Unittest} {
		a := b.attempt(t, map[string]string{"test_a.py": text}, suite.Config{Framework: framework, Cases: ids("test_a.py::A::test_it")})
		c := b.run(t, a)
		if said := a.Output.Excerpt(output.Stderr).Text; !c.outcome.OK || strings.Contains(said, "ResourceWarning") {
			t.Errorf("%s: %+v\n%s", framework, c.outcome, said)
		}
	}
}

// TestWhatWasTornDownIsOfItsClass, also where classes of two files have one name.
func TestWhatWasTornDownIsOfItsClass(t *testing.T) {
	t.Parallel()
	needPytest(t)
	const text = "import unittest\nclass A(unittest.TestCase):\n    @classmethod\n    def tearDownClass(cls): raise OSError('gone')\n    def test_it(self): pass\n"
	c := runChunk(t, map[string]string{"test_a.py": text, "test_b.py": text}, suite.Config{Framework: suite.Pytest, Cases: ids("test_a.py::A::test_it test_b.py::A::test_it")})
	for _, file := range []string{"test_a.py", "test_b.py"} {
		c.want(t, file+"::A::test_it", labmesh.TestError, " of "+file+"::A\n")
	}
}

// TestATestsOwnErrorComesBeforeThatOfItsClass: else it would pass where another interpreter has told of the class.
func TestATestsOwnErrorComesBeforeThatOfItsClass(t *testing.T) {
	t.Parallel()
	needPytest(t)
	const text = "import unittest\nclass A(unittest.TestCase):\n    @classmethod\n    def tearDownClass(cls): raise OSError('gone')\n    def test_it(self): raise KeyError\n"
	c := runChunk(t, map[string]string{"test_a.py": text}, suite.Config{Framework: suite.Unittest, Cases: ids("test_a.py::A::test_it")})
	c.want(t, "test_a.py::A::test_it", labmesh.TestError, "KeyError\n\nin teardown: tearDownClass")
}

// TestModulesMayGoElsewhere: the others are found where they were.
func TestModulesMayGoElsewhere(t *testing.T) {
	t.Parallel()
	needPytest(t)
	b := newBed(t)
	const leaves = "import os, shutil, tempfile, unittest, warnings\nos.chdir(os.path.dirname(os.path.abspath(__file__)))\nclass A(unittest.TestCase):\n    def test_it(self):\n" +
		"        os.chdir(tempfile.mkdtemp()); shutil.rmtree(os.getcwd()); warnings.warn('old')\n"
	const counts = "import unittest, warnings\ndef old(): warnings.warn('old', DeprecationWarning)\nclass B(unittest.TestCase):\n    def test_it(self):\n" +
		"        with warnings.catch_warnings(record=True) as said: old()\n        self.assertEqual(len(said), 1)\n"
	tree := map[string]string{"in/pytest.ini": "[pytest]\n", "in/test_a.py": leaves, "in/test_b.py": counts, "in/deep/test_c.py": counts}
	for _, framework := range []suite.Framework{suite.Pytest, suite.Unittest} {
		conf := suite.Config{Framework: framework, Collect: true, Paths: []string{"in"}}
		var all []string
		for _, l := range b.run(t, b.attempt(t, tree, conf)).collected {
			all = append(all, l.ID)
		}
		if slices.Sort(all); strings.Join(all, " ") != "in/deep/test_c.py::B::test_it in/test_a.py::A::test_it in/test_b.py::B::test_it" {
			t.Fatalf("%s: collected %v", framework, all)
		}
		conf.Collect, conf.Cases = false, all
		if c := b.run(t, b.attempt(t, tree, conf)); !c.outcome.OK || c.result.Passed != 3 {
			t.Errorf("%s: %s%+v %v", framework, c.verdicts(), c.outcome, c.cases)
		}
	}
}

// TestOptionsOfPytestMeanWhatTheyDoAtHome, although the suite runs in parts and from another directory.
func TestOptionsOfPytestMeanWhatTheyDoAtHome(t *testing.T) {
	t.Parallel()
	needPytest(t)
	shared := t.TempDir()
	tree := map[string]string{
		"sub/pytest.ini":  "[pytest]\n",
		"sub/conftest.py": "def pytest_collection_finish(session):\n    session.items[:] = [item for item in session.items if item.name != 'test_dropped']\n",
		"sub/test_a.py":   "def test_temp(tmp_path): assert not str(tmp_path).startswith('" + shared + "')\ndef test_deselected(): assert 0\ndef test_dropped(): assert 0\n",
	}
	c := runChunk(t, tree, suite.Config{Framework: suite.Pytest, Share: &suite.Share{Parts: 1}, Paths: []string{"sub"}, Args: []string{"--basetemp=" + shared, "--deselect=sub/test_a.py::test_deselected"}})
	if got, want := c.verdicts(), "sub/test_a.py::test_temp passed\n"; got != want {
		t.Errorf("%s%+v, want\n%s", got, c.outcome, want)
	}
}

// TestAnXFailMarkExcusesNoFixtureThatOutlastsItsTest when pytest runs alone.
func TestAnXFailMarkExcusesNoFixtureThatOutlastsItsTest(t *testing.T) {
	t.Parallel()
	needPytest(t)
	b := newBed(t)
	const text = "import pytest\n@pytest.fixture(scope='module')\ndef db():\n    yield\n    raise OSError('gone')\n@pytest.mark.xfail\ndef test_a(db): assert 0\n@pytest.mark.xfail\ndef test_b(db): assert 0\n"
	tree := map[string]string{"test_a.py": text, "test_b.py": text + "def test_last(): pass\n", "test_c.py": strings.Replace(text, "@pytest.mark.xfail\ndef test_a(db): assert 0", "def test_a(db): pass", 1)}
	for id, want := range map[string]labmesh.TestVerdict{
		"test_a.py::test_a": labmesh.TestXFailed, "test_a.py::test_b": labmesh.TestXFailed, // the mark of the last test excuses it
		"test_b.py::test_a": labmesh.TestError, "test_c.py::test_a": labmesh.TestPassed,
	} {
		b.run(t, b.attempt(t, tree, suite.Config{Framework: suite.Pytest, Cases: []string{id}})).want(t, id, want, "")
	}
}

const fixturesThatTake = `
import json, os, resource, sys, pytest
opened = []
sys.addaudithook(lambda event, args: opened.append(args) if event == "open" else None)
@pytest.fixture
def no_files():
    before = resource.getrlimit(resource.RLIMIT_NOFILE)
    resource.setrlimit(resource.RLIMIT_NOFILE, (3, before[1]))
    yield
    resource.setrlimit(resource.RLIMIT_NOFILE, before)
@pytest.fixture
def no_room():
    before = resource.getrlimit(resource.RLIMIT_FSIZE)
    resource.setrlimit(resource.RLIMIT_FSIZE, (10, before[1]))
    yield
    after = resource.getrlimit(resource.RLIMIT_FSIZE)
    resource.setrlimit(resource.RLIMIT_FSIZE, before)
    assert after == (10, before[1])
@pytest.fixture
def watched():
    opened.clear()
    yield
    assert not opened
def test_descriptors(no_files): pass
def test_size(no_room): pass
def test_audit(watched): pass
def test_encoder(monkeypatch): monkeypatch.setattr(json, "_default_encoder", json.JSONEncoder(indent=2))
def test_reused():
    for fd in range(3, 64):
        try:
            if os.readlink("/proc/self/fd/%d" % fd).endswith("released"): os.dup2(os.open(os.devnull, os.O_RDONLY), fd)
        except OSError: pass
def test_last(monkeypatch): monkeypatch.setattr(os, "stat", None)
`

// TestFixturesMayTakeWhatTheRunnerUses: it says what became of a test, and looks for the next, while they are up.
func TestFixturesMayTakeWhatTheRunnerUses(t *testing.T) {
	t.Parallel()
	needPytest(t)
	c := runChunk(t, map[string]string{"test_a.py": fixturesThatTake}, suite.Config{Framework: suite.Pytest, Share: &suite.Share{Parts: 1}, Paths: []string{"."}})
	if !c.outcome.OK || c.result.Passed != 6 {
		t.Errorf("%s%+v", c.verdicts(), c.outcome)
	}
}

const madeTests = `
import copy, unittest
def make(problem):
    class T(unittest.TestCase):
        @classmethod
        def setUpClass(cls):
            if problem: raise problem
        def test(self): pass
    T.__qualname__ = "T (made)"
    return T
A, B, C, D = make(unittest.SkipTest("no device")), make(None), make(OSError("down")), make(None)
class Scenarios(unittest.TestCase):
    value = None
    def run(self, result=None):
        if self.value is not None: return super().run(result)
        for value in 1, 2, 3:
            one = copy.copy(self)
            one.value, one.id = value, lambda: "%s(%d)" % (self.id(), value)
            one.run(result)
    def test_all(self): pass
    def test_some(self): self.assertNotEqual(self.value, 2)
`

// TestWhatUnittestMakesHasItsOwnVerdict: classes of one name are set up each for itself, and the copies that a test runs count for it.
func TestWhatUnittestMakesHasItsOwnVerdict(t *testing.T) {
	t.Parallel()
	needPytest(t)
	c := runChunk(t, map[string]string{"test_a.py": madeTests}, suite.Config{Framework: suite.Unittest, Share: &suite.Share{Parts: 1}, Paths: []string{"."}})
	const want = `T (made)::test skipped
T (made)::test[2] passed
T (made)::test[3] error
T (made)::test[4] passed
Scenarios::test_all passed
Scenarios::test_some failed
`
	if got := strings.ReplaceAll(c.verdicts(), "test_a.py::", ""); got != want {
		t.Errorf("%s, want\n%s", got, want)
	}
}

// TestARootThatIsAPackageHasItsName: at home pytest puts the directory above it on the path.
func TestARootThatIsAPackageHasItsName(t *testing.T) {
	t.Parallel()
	needPytest(t)
	b := newBed(t)
	tree := map[string]string{"__init__.py": "", "m.py": "", "t/__init__.py": "", "t/test_a.py": "def test_it(): from optics import m\n"}
	a := b.attempt(t, tree, suite.Config{Framework: suite.Pytest, Paths: ids("t"), Cases: ids("t/test_a.py::test_it")})
	a.Task.Spec.Labels = map[string]string{"repository": "optics"}
	if c := b.run(t, a); c.verdicts() != "t/test_a.py::test_it passed\n" {
		t.Error(c.verdicts(), c.cases)
	}
}

// TestFixturesSeeAllTestsOfTheSession: pytest-django sets up the databases that those need, once.
func TestFixturesSeeAllTestsOfTheSession(t *testing.T) {
	t.Parallel()
	needPytest(t)
	tree := map[string]string{"conftest.py": "def pytest_collection_finish(session): assert len(session.items) == 3\n", "test_a.py": "def test_a(request): assert len(request.session.items) == request.session.testscollected == 3\ndef test_b(): assert 0\ndef test_c(): pass\n"}
	c := runChunk(t, tree, suite.Config{Framework: suite.Pytest, Paths: ids("."), Cases: ids("test_a.py::test_a test_a.py::test_c")})
	if c.verdicts() != "test_a.py::test_a passed\ntest_a.py::test_c passed\n" || !c.outcome.OK {
		t.Error(c.verdicts(), c.cases, c.outcome)
	}
}

// TestSnapshotsOfOtherTestsAreNotUnused, by a plugin that has of syrupy its name and its verdict.
func TestSnapshotsOfOtherTestsAreNotUnused(t *testing.T) {
	t.Parallel()
	needPytest(t)
	tree := map[string]string{
		"syrupy.py": "def pytest_configure(config): config._syrupy = object()\ndef pytest_sessionfinish(session): session.exitstatus = 1\n",
		"test_a.py": "def test_a(): pass\ndef test_b(): pass\n",
	}
	for cases, ok := range map[string]bool{"test_a.py::test_a": true, "test_a.py::test_a test_a.py::test_b": false} {
		c := runChunk(t, tree, suite.Config{Framework: suite.Pytest, Paths: ids("."), Args: ids("-p syrupy"), Cases: ids(cases)})
		if c.outcome.OK != ok {
			t.Errorf("%s: %s%+v", cases, c.verdicts(), c.outcome)
		}
	}
}

// TestTMPDIROutlastsATestThatRemovesEmptyDirectories, as /tmp does, which is never empty.
func TestTMPDIROutlastsATestThatRemovesEmptyDirectories(t *testing.T) {
	t.Parallel()
	b := newBed(t)
	a := b.attempt(t, map[string]string{"test_a.py": `import os, tempfile, unittest
class T(unittest.TestCase):
    def test_twice(self):
        for _ in 1, 2: os.removedirs(tempfile.mkdtemp())
`}, suite.Config{Framework: suite.Unittest, Cases: ids("test_a.py::T::test_twice")})
	must.Do(t, os.Symlink(must.Get(os.MkdirTemp(b.dir, "t"))(t), filepath.Join(a.Dir, "TMPDIR"))) // as a worker does
	if c := b.run(t, a); c.result.Passed != 1 {
		t.Errorf("%v", c.cases)
	}
}

func TestUnittestTakesTestsInTheOrderOfTheirNames(t *testing.T) {
	t.Parallel()
	needProgram(t, "python3")
	const cases = "import unittest\nclass T(unittest.TestCase):\n    def test_1(self): pass\n    def test_2(self): pass\n"
	const named = "test_a.py::T::test_2 test_b.py::T::test_1 test_a.py::T::test_1"
	var got []string
	for _, one := range runChunk(t, map[string]string{"test_a.py": cases, "test_b.py": cases}, suite.Config{Framework: suite.Unittest, Collect: true, Paths: ids(named)}).collected {
		got = append(got, one.ID)
	}
	if strings.Join(got, " ") != named {
		t.Error(got)
	}
}

func TestAUnittestThatCannotBeMadeSkipsNoOthers(t *testing.T) {
	t.Parallel()
	needProgram(t, "python3")
	const cases = "import unittest\nclass T(unittest.TestCase):\n    def __init__(self, name): raise unittest.SkipTest('early')\n    def test_1(self): pass\n"
	got := runChunk(t, map[string]string{"test_a.py": cases}, suite.Config{Framework: suite.Unittest, Collect: true}).collected
	if len(got) != 1 || !strings.Contains(got[0].Error, "SkipTest: early") {
		t.Errorf("%+v", got)
	}
}
