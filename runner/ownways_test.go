package runner_test

import (
	"maps"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"github.com/labmesh/labmesh"
	"github.com/labmesh/labmesh/internal/must"
	"github.com/labmesh/labmesh/runner/suite"
)

// loopOver is a conftest.py that runs a list of tests by a loop of its own.
func loopOver(list string) string {
	return `
def pytest_runtestloop(session):
    items = [] if session.config.option.collectonly else ` + list + `
    for item, after in zip(items, items[1:] + [None]):
        session.config.hook.pytest_runtest_protocol(item=item, nextitem=None if after is item else after)
    return True
`
}

// countsAsAlone fails unless a tree has as many tests of each verdict as with its framework alone, and they have these ids among them.
func countsAsAlone(t *testing.T, framework suite.Framework, tree map[string]string, named ...string) {
	t.Helper()
	want, _ := saidAlone(t, framework, tree)
	for _, opened := range []bool{false, true} {
		got := told(t, newBed(t), tree, suite.Config{Suite: "s", Framework: framework}, opened)
		lacks := slices.ContainsFunc(named, func(id string) bool { return got[id] == "" })
		if len(want) == 0 || lacks || !slices.Equal(slices.Sorted(maps.Values(got)), slices.Sorted(maps.Values(want))) {
			t.Errorf("opened %v: %v\nalone: %v", opened, got, want)
		}
	}
}

func TestAConftestMayRunTestsInItsOwnWay(t *testing.T) {
	t.Parallel()
	needPytest(t)
	const tests = `
import pytest
@pytest.fixture(scope="module")
def shared(): return []
def test_a(shared): shared.append(1)
def test_b(shared): assert shared
`
	const protocol = "from _pytest import runner\ndef pytest_runtest_protocol(item, nextitem):\n    "
	for name, conftest := range map[string]string{
		"no start or finish": protocol + "return bool(runner.runtestprotocol(item, nextitem=nextitem))",
		"no finish":          protocol + "item.ihook.pytest_runtest_logstart(nodeid=item.nodeid, location=item.location); return bool(runner.runtestprotocol(item, nextitem=nextitem))",
		"nothing shared":     protocol + "return runner.pytest_runtest_protocol(item, None)",
		"other names":        renames + protocol + "rename(item, item.nodeid + ' (described)')",
		"a list that shrinks": "def pytest_runtestloop(session):\n    while session.items and not session.config.option.collectonly:\n" +
			"        session.config.hook.pytest_runtest_protocol(item=session.items.pop(0), nextitem=(session.items or [None])[0])\n    return True\n",
		"sections that are no text": "def pytest_runtest_call(item): item.add_report_section('call', 'seconds', 3.5)",
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			countsAsAlone(t, suite.Pytest, map[string]string{"conftest.py": conftest, "test_a.py": tests}, "test_a.py::test_a", "test_a.py::test_b")
		})
	}
}

func TestReportsOfTestsThatRunAtOnceStayApart(t *testing.T) {
	t.Parallel()
	needPytest(t)
	for _, announced := range []string{"items", "[]"} {
		countsAsAlone(t, suite.Pytest, map[string]string{"test_a.py": "def test_a(): assert 0\ndef test_b(): pass\n", "conftest.py": `
from _pytest.runner import runtestprotocol
def pytest_runtestloop(session):
    hook, items = session.config.hook, [] if session.config.option.collectonly else session.items
    announced = ` + announced + `
    for item in announced: hook.pytest_runtest_logstart(nodeid=item.nodeid, location=item.location)
    for phase in zip(*[runtestprotocol(item, log=False) for item in items]):
        for report in phase: hook.pytest_runtest_logreport(report=report)
    for item in announced: hook.pytest_runtest_logfinish(nodeid=item.nodeid, location=item.location)
    return True
`})
	}
}

func TestEachRunOfATestInALoopCounts(t *testing.T) {
	t.Parallel()
	needPytest(t)
	const first, second = "test_a.py::test_a[x]", "test_a.py::test_a (run 2)[x]"
	for _, c := range []struct {
		does       string
		verdict    labmesh.TestVerdict
		quarantine []string
	}{{"assert 0", labmesh.TestFailed, nil}, {"assert 0", labmesh.TestFailed, ids(first)}, {"os._exit(0)", labmesh.TestCrashed, nil}, {"time.sleep(600)", labmesh.TestTimeout, nil}} {
		tree := map[string]string{"conftest.py": loopOver("session.items * 2"),
			"test_a.py": "import os, time, pytest\nran = []\n@pytest.mark.parametrize('p', 'x')\ndef test_a(p):\n    if ran: " + c.does + "\n    ran.append(p)\n"}
		got := runChunk(t, tree, suite.Config{Framework: suite.Pytest, Cases: ids(first), Quarantine: c.quarantine, CaseTimeout: 3})
		got.want(t, first, labmesh.TestPassed, "")
		if got.want(t, second, c.verdict, ""); got.outcome.OK != (c.quarantine != nil) {
			t.Errorf("%+v: %+v", c, got.outcome)
		}
	}
}

func TestAReasonToExpectAFailureNeedNotBeText(t *testing.T) {
	t.Parallel()
	needPytest(t)
	countsAsAlone(t, suite.Pytest, map[string]string{"test_a.py": `
import pytest
@pytest.mark.xfail(reason=("a comma too many",))
def test_a(): assert 0
@pytest.mark.xfail(reason=1234)
def test_b(): pass
@pytest.mark.xfail(reason=None)
def test_c(): assert 0
`})
}

// TestAConftestSeesWhetherAPathWasTyped, and no option of labmesh: many run other tests then.
func TestAConftestSeesWhetherAPathWasTyped(t *testing.T) {
	t.Parallel()
	needPytest(t)
	for _, c := range []struct{ path, testpaths, noPath, dir, want string }{
		{"t", "t", "", "", "pytest ['t', '-s'] ['t', '-s'] ['t'] 1"},
		{"t", "t", "1", "", "pytest ['-s'] ['-s'] [] 3"},
		{"t", "t", "1", "t", "pytest ['-s'] ['-s'] [] 2"},
		{".", "", "", "", "pytest ['-s'] ['.', '-s'] ['.'] 1"},
		{".", "", "1", "", "pytest ['-s'] ['-s'] [] 2"},
	} {
		b := newBed(t)
		a := b.attempt(t, map[string]string{"pytest.ini": "[pytest]\ntestpaths = " + c.testpaths, "t/test_a.py": "def test_a(request): raise KeyError(request.config.seen)\n", "conftest.py": `
import os, sys
def pytest_configure(config):
    seen = os.path.basename(os.environ["_"]), sys.argv[1:], list(config.invocation_params.args), config.option.file_or_dir, config.args_source.value
    config.seen = " ".join(map(str, seen))
`}, suite.Config{Framework: suite.Pytest, Paths: ids(c.path), Args: ids("-s"), Share: &suite.Share{Parts: 1}})
		a.Task.Spec.Env = map[string]string{"MESH_TEST_NO_PATH": c.noPath, "MESH_TEST_DIR": c.dir}
		got := b.run(t, a)
		got.want(t, "t/test_a.py::test_a", labmesh.TestFailed, `KeyError: "`+c.want+`"`)
	}
}

// TestInstalledModulesThatAreNamedAreInTheIdsOfTheirTests, though not in pytest's. Else an id would mean another test in each selection.
func TestInstalledModulesThatAreNamedAreInTheIdsOfTheirTests(t *testing.T) {
	t.Parallel()
	needPytest(t)
	installed := t.TempDir()
	must.Do(t, os.WriteFile(filepath.Join(installed, "test_one.py"), []byte("def test_a(): pass\n"), 0o600))
	must.Do(t, os.WriteFile(filepath.Join(installed, "test_two.py"), []byte("def test_a(): assert 0\n"), 0o600))
	b := newBed(t)
	a := b.attempt(t, map[string]string{"pytest.ini": ""}, suite.Config{Framework: suite.Pytest, Paths: ids("."), Args: ids("--pyargs test_one test_two"), Share: &suite.Share{Parts: 1}})
	a.Task.Spec.Env = map[string]string{"MESH_TEST_NO_PATH": "1", "PYTHONPATH": installed}
	got := b.run(t, a)
	got.want(t, "test_one.py::test_a", labmesh.TestPassed, "")
	got.want(t, "test_two.py::test_a", labmesh.TestFailed, "assert 0")
}

// TestWhatIsInstalledIsToldApartByItsName, though pytest calls it alike. Else an id would mean another test in each selection.
func TestWhatIsInstalledIsToldApartByItsName(t *testing.T) {
	t.Parallel()
	needPytest(t)
	installed := t.TempDir()
	for name, source := range map[string]string{
		"a/__init__.py": "", "a/test_x.py": "def test_a(): pass\n", "a/test_broken.py": "1 / 0\n",
		"b/__init__.py": "", "b/test_x.py": "def test_a(): pass\n", "b/test_broken.py": "1 / 0\n",
	} {
		must.Do(t, os.MkdirAll(filepath.Join(installed, filepath.Dir(name)), 0o700))
		must.Do(t, os.WriteFile(filepath.Join(installed, name), []byte(source), 0o600))
	}
	for named, want := range map[string]string{
		"a b":                         "a/test_x.py::test_a b/test_x.py::test_a a/test_broken.py b/test_broken.py",
		"a.test_x b.test_x":           "a/test_x.py::test_a b/test_x.py::test_a",
		"a.test_broken b.test_broken": "a/test_broken.py b/test_broken.py",
		"b":                           "test_x.py::test_a test_broken.py",
		"b.test_x":                    "test_x.py::test_a",
		"b.test_broken":               "test_broken.py",
	} {
		b := newBed(t)
		a := b.attempt(t, map[string]string{"pytest.ini": ""}, suite.Config{Framework: suite.Pytest, Paths: ids("."), Args: ids("--pyargs " + named), Collect: true})
		a.Task.Spec.Env = map[string]string{"MESH_TEST_NO_PATH": "1", "PYTHONPATH": installed}
		var got []string
		for _, line := range b.run(t, a).collected {
			got = append(got, line.ID)
		}
		if !slices.Equal(got, ids(want)) {
			t.Errorf("%s: %q, want %s", named, got, want)
		}
	}
}

// TestPathsAmongTheArgumentsRunAlone where none was typed before them. Else tests would run that were not meant, or twice.
func TestPathsAmongTheArgumentsRunAlone(t *testing.T) {
	t.Parallel()
	needPytest(t)
	const test, both = "def test_a(): pass\n", "pkg/test_p.py::test_a t/test_t.py::test_a"
	for _, c := range []struct{ addopts, args, want string }{
		{"", "--pyargs pkg.test_p", "pkg/test_p.py::test_a"},
		{"", "--slow t", "t/test_t.py::test_a"},
		{"", "--slow .", both},
		{"", "--data t", both},
		{"pkg", "", "pkg/test_p.py::test_a"},
	} {
		b := newBed(t)
		a := b.attempt(t, map[string]string{"pkg/__init__.py": "", "pkg/test_p.py": test, "t/test_t.py": test, "pytest.ini": "[pytest]\naddopts = " + c.addopts, "conftest.py": `
def pytest_addoption(parser):
    parser.addoption("--slow", action="store_true")
    parser.addoption("--data")
`}, suite.Config{Framework: suite.Pytest, Paths: ids("."), Args: ids(c.args), Share: &suite.Share{Parts: 1}})
		a.Task.Spec.Env = map[string]string{"MESH_TEST_NO_PATH": "1"}
		got := b.run(t, a)
		for _, id := range ids(c.want) {
			got.want(t, id, labmesh.TestPassed, "")
		}
		if got.result.Passed != len(ids(c.want)) {
			t.Errorf("%+v: %+v", c, got.cases)
		}
	}
}

// TestPytestKeepsToTheCopy on a worker that has the project too: it cannot take one conftest.py twice. Values still name the original.
func TestPytestKeepsToTheCopy(t *testing.T) {
	t.Parallel()
	needPytest(t)
	const conftest = "def pytest_addoption(parser): parser.addoption('--data')\n"
	home := t.TempDir()
	must.Do(t, os.Mkdir(filepath.Join(home, "data"), 0o700))
	for _, name := range []string{"conftest.py", "test_b.py"} {
		must.Do(t, os.WriteFile(filepath.Join(home, name), []byte(conftest), 0o600))
	}
	b := newBed(t)
	a := b.attempt(t, map[string]string{
		"pytest.ini": "", "conftest.py": conftest, "test_b.py": "def test_b(): pass\n",
		"test_a.py": "import os\ndef test_a(pytestconfig): assert os.path.isdir(pytestconfig.option.data)\n",
	}, suite.Config{Framework: suite.Pytest, Paths: ids("test_a.py"), Args: []string{home + "/test_b.py::test_b", "--data", home + "/data"}, Share: &suite.Share{Parts: 1}})
	a.Task.Spec.Env = map[string]string{labmesh.HomeVariable: home}
	got := b.run(t, a)
	got.want(t, "test_a.py::test_a", labmesh.TestPassed, "")
	got.want(t, "test_b.py::test_b", labmesh.TestPassed, "")
}

// TestACheckOfAWholeRunIsNotMadeAfterAPart, where it goes by whether a path was typed.
func TestACheckOfAWholeRunIsNotMadeAfterAPart(t *testing.T) {
	t.Parallel()
	needPytest(t)
	for cases, passes := range map[string]bool{"test_a.py::test_a": true, "test_a.py::test_a test_a.py::test_b": false} {
		b := newBed(t)
		a := b.attempt(t, map[string]string{"test_a.py": "def test_a(): pass\ndef test_b(): pass\n", "conftest.py": `
def pytest_sessionfinish(session):
    config = session.config
    if not (config.option.file_or_dir and config.invocation_params.args and config.args_source.name == "ARGS"):
        session.exitstatus = 1
`}, suite.Config{Framework: suite.Pytest, Paths: ids("."), Cases: ids(cases)})
		a.Task.Spec.Env = map[string]string{"MESH_TEST_NO_PATH": "1"}
		if got := b.run(t, a); got.outcome.OK != passes {
			t.Errorf("%s: %+v", cases, got.cases)
		}
	}
}

func TestTestsFindTheCommandLineAndBytecodeAsAtHome(t *testing.T) {
	t.Parallel()
	needPytest(t)
	tree := map[string]string{"lib.py": "", "test_a.py": `
import os, sys, lib
def test_arguments(): assert sys.argv[1:] == ["-s"]
def test_bytecode(tmp_path, monkeypatch):
    (tmp_path / "made.py").touch()
    monkeypatch.syspath_prepend(tmp_path)
    import made
    assert os.path.exists(made.__spec__.cached) and os.path.exists(lib.__spec__.cached)
def test_encoding(): assert sys.stdout.errors == "surrogateescape"
`}
	if c := runChunk(t, tree, suite.Config{Framework: suite.Pytest, Args: ids("-s"), Share: &suite.Share{Parts: 1}}); c.result.Passed != 3 {
		t.Errorf("%+v", c.cases)
	}
}

func TestUnittestLetsGoOfATestThatHasRun(t *testing.T) {
	t.Parallel()
	needPytest(t)
	const tests = `
import unittest, weakref
alive = weakref.WeakSet()
class Model: pass
class A(unittest.TestCase):
    def setUp(self):
        assert not alive
        self.model = Model()
        alive.add(self.model)
    @classmethod
    def tearDownClass(cls): assert not alive
    def test_a(self): pass
    def test_b(self): pass
class B(A): pass
class Own(unittest.TestSuite):
    def run(self, result): return super().run(result)
`
	for _, more := range []string{"", "def load_tests(loader, tests, pattern): return Own(tests)\n"} {
		countsAsAlone(t, suite.Unittest, map[string]string{"test_a.py": tests + more})
	}
}

func TestLoadTestsGoesOnWithTheDiscovery(t *testing.T) {
	t.Parallel()
	needPytest(t)
	const id = "pk/tests/__init__.py::test_a.A::test_a"
	tree := func(needs string) map[string]string {
		return map[string]string{"pk/__init__.py": "", "pk/tests/helper.py": "",
			"pk/tests/__init__.py": "import os\ndef load_tests(loader, tests, pattern): return loader.discover(os.path.dirname(__file__), 'test*.py')\n",
			"pk/tests/test_a.py":   needs + "\nimport unittest\nclass A(unittest.TestCase):\n    def test_a(self): pass\n"}
	}
	countsAsAlone(t, suite.Unittest, tree("from . import helper"), id)
	if got := told(t, newBed(t), tree("import helper"), suite.Config{Framework: suite.Unittest}, false); len(got) != 1 || got[id] != "passed" {
		t.Errorf("a suite for `unittest pk.tests`: %v", got)
	}
}

func TestUnittestTakesWhatCanRunTests(t *testing.T) {
	t.Parallel()
	needPytest(t)
	const head = "import unittest\nclass A(unittest.TestCase):\n    def test_a(self): self.fail()\n"
	for _, rest := range []string{
		"class S(unittest.TestSuite):\n    def run(self, result): A('test_a')(result)\ndef load_tests(*_): return S()\n",
		"def load_tests(loader, tests, pattern): return unittest.TestSuite([lambda result: tests(result)])\n",
		"    def test_b(self): self.x\nclass S(unittest.TestSuite):\n    def _handleClassSetUp(self, test, result): A.x = 1\ndef load_tests(*_): return S([A('test_b')])\n",
		"    def run(self, result): result.failures += super().run(unittest.TestResult()).failures\n",
	} {
		countsAsAlone(t, suite.Unittest, map[string]string{"test_a.py": head + rest})
	}
}

func TestUnittestPassesOverNoNameThatWasGiven(t *testing.T) {
	t.Parallel()
	needPytest(t)
	tree := map[string]string{"test_a.py": `
import unittest
class A(unittest.TestCase):
    def test_a(self): pass
    def slow(self): self.fail()
class B(unittest.TestCase):
    def test_b(self): self.fail()
def load_tests(loader, *_): return loader.loadTestsFromTestCase(A)
`}
	conf := suite.Config{Suite: "s", Framework: suite.Unittest, Paths: ids("test_a.py::A::test_a test_a.py::A::slow test_a.py::A::typo test_a.py::B")}
	want := map[string]string{"test_a.py::A::test_a": "passed", "test_a.py::A::slow": "failed", "test_a.py::A::typo": "error", "test_a.py::B::test_b": "failed"}
	for _, opened := range []bool{false, true} {
		if got := told(t, newBed(t), tree, conf, opened); !maps.Equal(got, want) {
			t.Errorf("opened %v: %v", opened, got)
		}
	}
}

func TestAFailureNamesItsSubtest(t *testing.T) {
	t.Parallel()
	needPytest(t)
	const id = "test_a.py::test_a"
	for _, method := range []string{"_sub_test_description", "sub_test_description"} { // of pytest 9, and of pytest-subtests
		tree := map[string]string{"test_a.py": "from _pytest.reports import TestReport as Report\nReport." + method + " = lambda _: '(i=1)'\ndef test_a(): assert 0\n"}
		runChunk(t, tree, suite.Config{Framework: suite.Pytest, Cases: ids(id)}).want(t, id, labmesh.TestFailed, "in subtest (i=1):")
	}
}

func TestAModuleMayGiveUnittestItsOwnResultClass(t *testing.T) {
	t.Parallel()
	got := runChunk(t, map[string]string{"test_a.py": `
import unittest
class Strict(unittest.TextTestResult):
    def addSkip(self, test, reason): self.addFailure(test, (AssertionError, AssertionError("no skips"), None))
unittest.TextTestRunner.resultclass = Strict
class T(unittest.TestCase):
    def test_a(self): self.skipTest("later")
    def test_b(self): pass
`}, suite.Config{Framework: suite.Unittest, Cases: ids("test_a.py::T::test_a test_a.py::T::test_b")})
	got.want(t, "test_a.py::T::test_a", labmesh.TestFailed, "no skips")
	got.want(t, "test_a.py::T::test_b", labmesh.TestPassed, "")
}

func TestWhatFailsUnittestOutsideOfTests(t *testing.T) {
	t.Parallel()
	const tests = "import sys, unittest\nclass T(unittest.TestCase):\n    def test_a(self): pass\n"
	for _, c := range []struct{ more, path, want string }{
		{"def load_tests(*_): raise unittest.SkipTest('no device')", ".", "skipped"},
		{"def load_tests(*_): raise OSError", ".", "error"},
		{"def load_tests(*_): raise OSError", "test_a.py::T", "passed"},
		{"def tearDownModule(): sys.stderr.close()", ".", "error passed"},
	} {
		got := told(t, newBed(t), map[string]string{"test_a.py": tests + c.more}, suite.Config{Suite: "s", Framework: suite.Unittest, Paths: ids(c.path)}, true)
		if !slices.Equal(slices.Sorted(maps.Values(got)), ids(c.want)) {
			t.Errorf("%+v: %v", c, got)
		}
	}
}

func TestPytestRunsWithoutItsTerminal(t *testing.T) {
	t.Parallel()
	needPytest(t)
	tree := map[string]string{"pytest.ini": "[pytest]\naddopts = -p no:terminal\n", "test_a.py": "def test_a():\n    pass\n"}
	if c := runChunk(t, tree, suite.Config{Framework: suite.Pytest, Collect: true}); len(c.collected) != 1 || c.collected[0].ID != "test_a.py::test_a" {
		t.Errorf("collected %+v", c.collected)
	}
	runChunk(t, tree, suite.Config{Framework: suite.Pytest, Cases: []string{"test_a.py::test_a"}}).want(t, "test_a.py::test_a", labmesh.TestPassed, "")
}
