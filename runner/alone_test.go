package runner_test

import (
	"encoding/json"
	"os"
	osexec "os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/labmesh/labmesh/internal/must"
	"github.com/labmesh/labmesh/runner/suite"
	"github.com/labmesh/labmesh/worker"
)

// alone has pytest, or unittest, run the files of a directory, and prints how it counts each test: as its summary does.
const alone = `
import json, os, sys, unittest
said, framework = {}, sys.argv[1]
def say(name, how):
    said.setdefault(name, []).append(how)

if framework == "pytest":
    import pytest
    class Counts:
        def pytest_terminal_summary(self, terminalreporter):
            for how, reports in terminalreporter.stats.items():
                for report in reports if how else ():
                    if hasattr(report, "nodeid") and how not in ("deselected", "warnings", "rerun", "retried"):
                        say(report.nodeid, how)
    code = int(pytest.main(["-q", "-p", "no:cacheprovider", "--continue-on-collection-errors"] + sys.argv[2:], plugins=[Counts()]))
else:
    class Counts(unittest.TextTestResult):
        def addSuccess(self, test):
            super().addSuccess(test)
            say(test.id(), "passed")
    class Runner(unittest.TextTestRunner):
        resultclass = Counts
    program = unittest.main(None, argv=["unittest"] + (sys.argv[2:] or ["discover"]), testRunner=Runner, exit=False)
    r = program.result
    for how, list in ("failed", r.failures), ("error", r.errors), ("skipped", r.skipped), ("xfailed", r.expectedFailures):
        for test, _ in list:
            say((test.test_case if isinstance(test, unittest.case._SubTest) else test).id(), how)
    for test in r.unexpectedSuccesses:
        say(test.id(), "failed")
    code = 0 if r.wasSuccessful() else 1
with open(os.environ["SAID"], "w") as f:
    json.dump({"code": code, "said": said}, f)
`

// ranks are the verdicts from the best to the worst. A test has that of its worst phase.
var ranks = []string{"passed", "xpassed", "skipped", "xfailed", "error", "failed"}

// saidAlone is how the framework counts each test of a tree, and its exit code, -1 where it did not come to its end.
func saidAlone(t *testing.T, framework suite.Framework, tree map[string]string, args ...string) (said map[string]string, code int) {
	t.Helper()
	dir := t.TempDir()
	for name, text := range tree {
		path := filepath.Join(dir, "w", filepath.FromSlash(name))
		must.Do(t, os.MkdirAll(filepath.Dir(path), 0o700))
		must.Do(t, os.WriteFile(path, []byte(text), 0o600))
	}
	script, out := filepath.Join(dir, "alone.py"), filepath.Join(dir, "said.json")
	must.Do(t, os.WriteFile(script, []byte(alone), 0o600))
	cmd := osexec.CommandContext(t.Context(), pythonWithPytest(), append([]string{"-B", script, string(framework)}, args...)...)
	cmd.Dir = filepath.Join(dir, "w")
	cmd.Env = append(os.Environ(), "SAID="+out, "PYTHONPATH="+cmd.Dir+":"+os.Getenv("PYTHONPATH"))
	text, _ := cmd.CombinedOutput() // what it says is in the file
	data, err := os.ReadFile(out)
	if err != nil {
		return nil, -1
	}
	var got struct {
		Code int
		Said map[string][]string
	}
	if err := json.Unmarshal(data, &got); err != nil {
		t.Fatalf("%v\n%s", err, text)
	}
	said = map[string]string{}
	for id, all := range got.Said {
		for _, how := range all {
			if slices.Index(ranks, how) >= slices.Index(ranks, said[id]) {
				said[id] = how
			}
		}
	}
	return said, got.Code
}

// told is what chunks say of each test of a tree: one that collects it and one that runs what that has found, or one that begins with all of it.
func told(t *testing.T, b *bed, tree map[string]string, conf suite.Config, opened bool) map[string]string {
	t.Helper()
	said := map[string]string{}
	take := func(c chunk) {
		for id, tc := range c.cases {
			said[strings.TrimSuffix(id, "::")] = string(tc.Verdict)
		}
	}
	errors := func(list []collected) (ids []string) {
		for _, l := range list {
			switch {
			case l.Error != "":
				said[l.ID] = "error"
			case l.Skipped == "":
				ids = append(ids, l.ID)
			}
		}
		return ids
	}
	if opened {
		conf.Share = &suite.Share{Part: 0, Parts: 1}
		a := b.attempt(t, tree, conf)
		var list []collected
		a.Collects = func(read worker.Collected) {
			text, err := read()
			if err != nil {
				t.Error(err)
			}
			list = collectedIn(t, text)
		}
		take(b.run(t, a))
		errors(list)
		return said
	}
	conf.Collect = true
	c := b.run(t, b.attempt(t, tree, conf))
	take(c)
	if conf.Cases, conf.Collect = errors(c.collected), false; len(conf.Cases) > 0 {
		take(b.run(t, b.attempt(t, tree, conf)))
	}
	return said
}

const phases = `
import pytest

@pytest.fixture
def bad_before(): raise RuntimeError
@pytest.fixture
def bad_after():
    yield
    raise RuntimeError
@pytest.fixture
def skips_before(): pytest.skip("before")
@pytest.fixture
def skips_after():
    yield
    pytest.skip("after")

def test_passes(): pass
def test_fails(): assert 0
def test_raises(): raise ValueError
def test_exits(): raise SystemExit(3)
def test_skips(): pytest.skip("within")
def test_before(bad_before): pass
def test_after(bad_after): pass
def test_fails_and_after(bad_after): assert 0
def test_skips_and_after(bad_after): pytest.skip("within")
def test_skips_before(skips_before): pass
def test_skips_after(skips_after): pass
def test_fails_and_skips_after(skips_after): assert 0

@pytest.mark.xfail
def test_x(): assert 0
@pytest.mark.xfail
def test_x_passes(): pass
@pytest.mark.xfail
def test_x_passes_and_skips_after(skips_after): pass
@pytest.mark.xfail(strict=True)
def test_x_strict(): pass
@pytest.mark.xfail(raises=KeyError)
def test_x_other(): assert 0
@pytest.mark.xfail(run=False)
def test_x_not_run(): raise SystemExit
@pytest.mark.xfail
def test_x_before(bad_before): pass
@pytest.mark.xfail
def test_x_after(bad_after): pass
@pytest.mark.xfail
def test_x_both(bad_after): assert 0
def test_x_within(): pytest.xfail("known")
@pytest.mark.skipif("1 > 0", reason="always")
def test_skipif(): assert 0
@pytest.mark.usefixtures("no_such_fixture")
def test_no_fixture(): pass
@pytest.mark.parametrize("v", ["a::b", "[x]", "a b", "ü", "a/b", "", "x]", "a\nb", None, 1.5, "::", "[", "a" * 300])
def test_names(v): assert v != "a b"

class TestOuter:
    class TestInner:
        def test_deep(self): pass
        def test_deep_fails(self): assert 0
    def setup_method(self, method): assert method.__name__ != "test_setup"
    def teardown_method(self, method): assert method.__name__ != "test_teardown"
    def test_setup(self): pass
    def test_teardown(self): pass

class TestBadClass:
    @classmethod
    def setup_class(cls): raise OSError
    def test_1(self): pass
    def test_2(self): pass

def test_twice(): assert 0
def test_twice(): pass
for n in range(3):
    exec("def test_made_%d(): assert %d != 1" % (n, n))
`

const unitPhases = `
import unittest

class Case(unittest.TestCase):
    def setUp(self):
        if "setup_fails" in self.id(): self.fail("before")
        if "setup_raises" in self.id(): raise OSError
        if "setup_skips" in self.id(): self.skipTest("before")
    def tearDown(self):
        if "after" in self.id(): raise OSError
    def test_passes(self): pass
    def test_fails(self): self.fail()
    def test_raises(self): raise OSError
    def test_setup_fails(self): pass
    def test_setup_raises(self): pass
    def test_setup_skips(self): pass
    def test_after(self): pass
    def test_fails_and_after(self): self.fail()
    def test_skips(self): raise unittest.SkipTest("within")
    def test_case(self): pass  # as a subtest calls its test
    def test_skips_and_after(self): self.skipTest("within")
    def test_cleanup(self): self.addCleanup(self.fail)
    @unittest.expectedFailure
    def test_x(self): self.fail()
    @unittest.expectedFailure
    def test_x_passes(self): pass
    @unittest.expectedFailure
    def test_x_skips(self): self.skipTest("within")
    @unittest.skip("all")
    def test_skip(self): self.fail()
    def test_subs(self):
        for n in range(4):
            with self.subTest(n=n): self.assertNotEqual(n, 2)
    def test_subs_raise(self):
        with self.subTest(): raise OSError
    def test_subs_pass(self):
        with self.subTest("a b"): pass

class SetUp(unittest.TestCase):
    @classmethod
    def setUpClass(cls): raise OSError
    def test_1(self): pass
    def test_2(self): pass
class SkipsInSetUp(unittest.TestCase):
    @classmethod
    def setUpClass(cls): raise unittest.SkipTest("the class")
    def test_1(self): self.fail()
@unittest.skip("the class")
class Skipped(unittest.TestCase):
    def test_1(self): self.fail()
class SkipsInTearDown(unittest.TestCase):
    @classmethod
    def tearDownClass(cls): raise unittest.SkipTest("too late")
    def test_1(self): pass
class Async(unittest.IsolatedAsyncioTestCase):
    async def test_passes(self): pass
    async def test_fails(self): self.fail()
`

// forked has a report of its own for a test that ended its process, as pytest-forked does.
const forked = `
from _pytest.runner import CallInfo
from _pytest.reports import TestReport

def pytest_runtest_protocol(item):
    item.ihook.pytest_runtest_logstart(nodeid=item.nodeid, location=item.location)
    call = CallInfo.from_call(lambda: 0 / 0, "???")
    item.ihook.pytest_runtest_logreport(report=TestReport.from_item_and_call(item, call))
    item.ihook.pytest_runtest_logfinish(nodeid=item.nodeid, location=item.location)
    return True
`

// reruns tries each test up to three times, with a start and a finish in the log for each, as pytest-rerunfailures does.
const reruns = `
from _pytest.runner import runtestprotocol

def pytest_runtest_protocol(item, nextitem):
    for n in range(3):
        item.ihook.pytest_runtest_logstart(nodeid=item.nodeid, location=item.location)
        reports, again = runtestprotocol(item, nextitem=nextitem, log=False), False
        for r in reports:
            if r.failed and n < 2:
                r.outcome, again = "rerun", True
            item.ihook.pytest_runtest_logreport(report=r)
        item.ihook.pytest_runtest_logfinish(nodeid=item.nodeid, location=item.location)
        if not again:
            return True
        item._initrequest()

def pytest_report_teststatus(report):
    if report.outcome == "rerun":
        return "rerun", "R", "RERUN"
`

const subtests = `
import pytest, unittest
pytest.importorskip("pytest_subtests")

def test_some_fail(subtests):
    for n in range(4):
        with subtests.test(n=n): assert n % 2
def test_pass(subtests):
    with subtests.test("a b"): pass
def test_some_skip(subtests):
    for n in range(3):
        with subtests.test(n=n):
            if n == 1: pytest.skip("one")
def test_expected(subtests):
    with subtests.test(): pytest.xfail("known")
def test_skips_and_fails(subtests):
    with subtests.test(): assert 0
    with subtests.test(): pytest.skip("after")
def test_fails_after(subtests):
    with subtests.test(): pass
    assert 0
class Case(unittest.TestCase):
    def test_some_fail(self):
        for n in range(4):
            with self.subTest(n=n): self.assertTrue(n % 2)
    def test_fails_then_skips(self):
        with self.subTest(): self.fail()
        self.skipTest("after")
`

// ownRuns are suites of unittest that run their tests in a way of their own.
const ownRuns = `
import random, unittest

up = []
class SetsUp(unittest.TestSuite):
    what = "outer"
    def run(self, result, debug=False):
        names = [test.id() for test in self if isinstance(test, unittest.TestCase)]  # they are looked at more than once
        assert self.countTestCases() >= len(names)
        up.append(self.what)
        try:
            return super().run(result, debug)
        finally:
            up.pop()
class Inner(SetsUp):
    what = "inner"
class Backwards(unittest.TestSuite):
    def run(self, result, debug=False):
        for test in reversed(list(self)):
            test(result)
        return result
class Called(unittest.TestSuite):
    def __call__(self, result):
        up.append("called")
        self.run(result)
        up.pop()

class A(unittest.TestCase):
    def test_a(self): self.assertEqual(up, ["outer"])
    def test_b(self): self.assertEqual(up, ["outer"])
    def test_fails(self): self.fail()
class B(unittest.TestCase):
    def test_a(self): self.assertEqual(up, ["outer", "inner"])
    def test_b(self): self.assertEqual(up, ["outer", "inner"])
class C(unittest.TestCase):
    ran = []
    def test_a(self): self.assertEqual(self.ran, ["b"])
    def test_b(self): self.ran.append("b")
class D(unittest.TestCase):
    def test_a(self): self.assertEqual(up, ["called"])
class Plain(unittest.TestCase):
    def test_a(self): self.assertEqual(up, [])

def load_tests(loader, tests, pattern):
    of = loader.loadTestsFromTestCase
    return unittest.TestSuite([SetsUp([*of(A), Inner(of(B))]), of(Plain), Backwards(of(C)), Called(of(D))])
`

const triesAgain = `
import unittest
tries = []
class A(unittest.TestCase):
    def run(self, result):
        before = len(result.failures)
        super().run(result)
        if len(result.failures) > before:
            result.stream.writeln("again: " + result.getDescription(self))
            result.failures.pop()
            super().run(result)
    def test_never(self): self.fail()
    def test_second_time(self):
        tries.append(1)
        self.assertEqual(len(tries), 2)
`

// TestPythonSuitesEndAsTheyDoAlone compares chunks with what pytest and unittest themselves say of each test.
func TestPythonSuitesEndAsTheyDoAlone(t *testing.T) {
	t.Parallel()
	needPytest(t)
	b := newBed(t)
	for name, c := range map[string]struct {
		framework suite.Framework
		tree      map[string]string
		args      string // and paths
	}{
		"phases":                         {suite.Pytest, map[string]string{"test_a.py": phases}, ""},
		"unittest under pytest":          {suite.Pytest, map[string]string{"test_a.py": unitPhases}, ""},
		"unittest":                       {suite.Unittest, map[string]string{"test_a.py": unitPhases}, ""},
		"reruns":                         {suite.Pytest, map[string]string{"conftest.py": reruns, "test_a.py": "n = []\ndef test_third_time():\n    n.append(1)\n    assert len(n) > 2\ndef test_never(): assert 0\ndef test_ok(): pass\n"}, ""},
		"a process for each test":        {suite.Pytest, map[string]string{"conftest.py": forked, "test_a.py": "def test_dies(): pass\n"}, ""},
		"subtests":                       {suite.Pytest, map[string]string{"test_a.py": subtests}, ""},
		"suites with a run of their own": {suite.Unittest, map[string]string{"test_a.py": ownRuns, "test_b.py": "import unittest\nclass B(unittest.TestCase):\n    def test_b(self): pass\n"}, ""},
		"a project below": {suite.Pytest, map[string]string{"conftest.py": "assert 0\n", "sub/pytest.ini": "[pytest]\n",
			"sub/tests/test_a.py": "def test_root(request):\n    assert request.config.rootpath.name == 'sub' and request.config.inipath.name == 'pytest.ini'\ndef test_name(request):\n    assert request.node.nodeid == 'tests/test_a.py::test_name'\ndef test_no(): pass\n"}, "sub --deselect tests/test_a.py::test_no"},
		"no cache, and warnings as errors": {suite.Pytest, map[string]string{"pytest.ini": "[pytest]\naddopts = -p no:cacheprovider\nfilterwarnings = error\n", "test_a.py": "def test_a(): pass\n"}, ""},
		"a hook that has the last word": {suite.Pytest, map[string]string{"test_a.py": "def test_a(): pass\ndef test_b(): assert 0\n",
			"conftest.py": "import pytest\n@pytest.hookimpl(hookwrapper=True, tryfirst=True)\ndef pytest_collection_modifyitems(items):\n    yield\n    del items[1:]\n"}, ""},
		"what unittest takes for a module, and -k": {suite.Unittest, map[string]string{"test-old.py": "assert 0\n", "test_a.old.py": "assert 0\n", "test_a.py": "import unittest\nclass A(unittest.TestCase):\n" +
			"    def test_a(self): pass\n    def test_b(self): pass\n    def made(self): self.fail()\ndef load_tests(loader, tests, pattern): return unittest.TestSuite([tests, A('made')])\n"}, "-c -k A.test_b"},
		"packages that cannot be imported": {suite.Unittest, map[string]string{"bad/__init__.py": "import nowhere\n", "bad/test_a.py": "", "skips/__init__.py": "import unittest\nraise unittest.SkipTest('no')\n", "skips/test_a.py": ""}, ""},
		"all that capfd has":               {suite.Pytest, map[string]string{"test_a.py": "def test_a(capfd):\n    print('x' * 1500000, 'secret', 'x' * 1500000)\n    assert 'secret' in capfd.readouterr().out\n"}, ""},
		"the loader of unittest":           {suite.Unittest, map[string]string{"test_a.py": "import unittest\nunittest.defaultTestLoader.testMethodPrefix = 'check'\nclass A(unittest.TestCase):\n    def check_a(self): self.fail()\n"}, ""},
		"the start of a run":               {suite.Unittest, map[string]string{"test_a.py": "import unittest\nup = []\nunittest.TestResult.startTestRun = lambda self: up.append(1)\nclass A(unittest.TestCase):\n    def test_a(self): assert up\n"}, ""},
		"the arguments of unittest":        {suite.Unittest, map[string]string{"test_a.py": "import sys, unittest\nclass A(unittest.TestCase):\n    def test_a(self): assert not any('plan' in arg for arg in sys.argv[1:])\n"}, ""},
		"a run that tries again":           {suite.Unittest, map[string]string{"test_a.py": triesAgain}, ""},
		"nothing but skips":                {suite.Pytest, map[string]string{"test_a.py": "import pytest\npytest.importorskip('no_such_library')\n"}, ""},
		"what is not collected": {suite.Pytest, map[string]string{
			"test_skips.py": "import pytest\npytest.skip('no device', allow_module_level=True)\n", "test_lacks.py": "import pytest\npytest.importorskip('no_such_library')\ndef test_a(): pass\n",
			"test_unit.py": "import unittest\nraise unittest.SkipTest('not here')\n", "test_bad.py": "import nowhere\n", "test_syntax.py": "def x(:\n", "sub/conftest.py": "collect_ignore = ['test_no.py']\n",
			"sub/test_no.py": "assert 0\n", "sub/test_yes.py": "def test_a(): pass\n", "test_b.py": "def test_b(): pass\ndef test_c(): pass\n",
		}, "--deselect test_b.py::test_c"},
		"the configuration": {suite.Pytest, map[string]string{
			"pytest.ini": "[pytest]\nxfail_strict = true\naddopts = --doctest-modules -m 'not slow'\nmarkers = slow\npython_classes = Check*\n", "a.py": "def f():\n    '''\n    >>> f()\n    3\n    '''\n    return 4\ndef g():\n    '''\n    >>> g()\n    '''\n",
			"test_a.py": "import pytest\n@pytest.mark.xfail\ndef test_x(): pass\n@pytest.mark.slow\ndef test_slow(): assert 0\nclass CheckIt:\n    def test_y(self): pass\n", "test_doc.txt": ">>> 1 + 1\n3\n",
		}, ""},
		"modules and packages": {suite.Unittest, map[string]string{
			"test_skips.py": "import unittest\nraise unittest.SkipTest('not here')\n", "pkg/__init__.py": "import unittest\nclass Own(unittest.TestCase):\n    def test_own(self): pass\n", "pkg/test_a.py": "import unittest\nclass A(unittest.TestCase):\n    def test_a(self): self.fail()\n",
			"loads/__init__.py": "import os\ndef load_tests(loader, tests, pattern):\n    tests.addTests(loader.discover(os.path.dirname(__file__), 'check*.py', os.path.dirname(os.path.dirname(__file__))))\n    return tests\n",
			"loads/check_a.py":  "import unittest\nclass A(unittest.TestCase):\n    def test_a(self): pass\n    def test_b(self): self.fail()\n", "loads/test_not.py": "import unittest\nclass A(unittest.TestCase):\n    def test_not(self): pass\n",
			"test_set_up.py": "import unittest\ndef setUpModule(): raise unittest.SkipTest('the module')\nclass A(unittest.TestCase):\n    def test_a(self): self.fail()\n",
			"test_breaks.py": "import unittest\ndef setUpModule(): raise OSError\nclass A(unittest.TestCase):\n    def test_a(self): pass\n", "test_bad.py": "import nowhere\n",
		}, ""},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			args := strings.Fields(c.args)
			want, code := saidAlone(t, c.framework, c.tree, args...)
			var paths []string
			if len(args) > 0 && !strings.HasPrefix(args[0], "-") {
				paths, args = args[:1], args[1:]
				for id, how := range want { // from the project's own root
					delete(want, id)
					want[paths[0]+"/"+id] = how
				}
			}
			if code < 0 {
				t.Fatal("alone it does not come to its end")
			}
			for _, opened := range []bool{false, true} {
				got := told(t, b, c.tree, suite.Config{Suite: "s", Framework: c.framework, Paths: paths, Args: args}, opened)
				if c.framework == suite.Unittest {
					got = asUnittest(got, want)
				}
				for id, how := range want {
					if got[id] != how {
						t.Errorf("opened %v: %s is %q, alone %q", opened, id, got[id], how)
					}
				}
				for id, how := range got {
					if want[id] == "" {
						t.Errorf("opened %v: %s is %q, alone nobody knows it", opened, id, how)
					}
				}
			}
		})
	}
}

// asUnittest has the names that unittest gives to tests, and to classes and modules whose set-up decides for all of theirs.
func asUnittest(said, alone map[string]string) map[string]string {
	out := map[string]string{}
	holders := map[string]string{} // by what is before the name of a test
	for id := range alone {
		switch kind, name, _ := strings.Cut(id, " ("); {
		case strings.HasPrefix(kind, "setUp"):
			holders[strings.TrimSuffix(name, ")")+"."] = id
		case strings.HasPrefix(id, "unittest.loader."):
			holders[id[strings.LastIndexByte(id, '.')+1:]] = id
		case strings.HasPrefix(kind, "tearDown") && alone[id] == "skipped":
			delete(alone, id) // the tests have run
		}
	}
	for id, how := range said {
		file, name, _ := strings.Cut(id, "::")
		module := strings.TrimSuffix(strings.ReplaceAll(strings.TrimSuffix(file, ".py"), "/", "."), ".__init__")
		id = strings.TrimSuffix(module+"."+strings.ReplaceAll(name, "::", "."), ".")
		if strings.HasPrefix(name, "loads.") {
			id = strings.ReplaceAll(name, "::", ".")
		}
		for holder, name := range holders {
			if strings.HasPrefix(id, holder) {
				id = name
				break
			}
		}
		out[id] = how
	}
	return out
}
