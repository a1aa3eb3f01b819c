package runner_test

import (
	"strings"
	"testing"

	"github.com/labmesh/labmesh"
	"github.com/labmesh/labmesh/junit"
	"github.com/labmesh/labmesh/runner/suite"
)

const unit = `
import os, sys, time, unittest
class A(unittest.TestCase):
    def test_ok(self): print("printed")
    def test_fail(self): self.assertEqual(1, 2, "as asked")
    def test_raises(self): raise RuntimeError("boom")
    @unittest.skip("not here")
    def test_skip(self): pass
    @unittest.expectedFailure
    def test_xfail(self): self.fail()
    @unittest.expectedFailure
    def test_xpass(self): pass
    def test_subs(self):
        for i in range(3):
            with self.subTest(i=i): self.assertNotEqual(i, 1)
    def test_subskips(self):
        for i in range(3):
            with self.subTest(i=i):
                if i == 1: self.skipTest("just this")
                self.assertNotEqual(i, 2)
    def test_dies(self): os._exit(0)
    def test_z(self): pass
class SetUp(unittest.TestCase):
    @classmethod
    def setUpClass(cls): raise RuntimeError("no class")
    def test_1(self): pass
    def test_2(self): pass
class TearDown(unittest.TestCase):
    @classmethod
    def tearDownClass(cls): raise RuntimeError("untidy")
    def test_1(self): pass
    def test_2(self): pass
@unittest.skip("none of these")
class Skipped(unittest.TestCase):
    def test_1(self): pass
class Slow(unittest.TestCase):
    def test_1(self): time.sleep(60)
    def test_2(self): pass
class DiesInSetUp(unittest.TestCase):
    @classmethod
    def setUpClass(cls): os.kill(os.getpid(), 9)
    def test_1(self): pass
`

func TestUnittestVerdicts(t *testing.T) {
	t.Parallel()
	needProgram(t, "python3")
	b := newBed(t)
	tree := map[string]string{
		"tests/test_a.py": unit, "tests/pkg/__init__.py": "", "tests/pkg/test_b.py": "import unittest\nfrom . import test_c\nclass B(unittest.TestCase):\n    def test_b(self): pass\n", "tests/pkg/test_c.py": "",
		"tests/test_bad.py": "import unittest\nimport nowhere\n", "other/test_a.py": "import unittest\nclass A(unittest.TestCase):\n    def test_other(self): pass\n", "tests/helper.py": "raise SystemExit\n",
	}
	c := b.run(t, b.attempt(t, tree, suite.Config{Framework: suite.Unittest, Collect: true, Paths: []string{"tests", "other", "none.py"}}))
	if !c.outcome.OK || c.result.Cases != 20 || c.result.Errors != 2 {
		t.Fatalf("%+v %+v\n%v", c.outcome, c.result, c.collected)
	}
	var all []string
	for _, l := range c.collected {
		if l.Error == "" {
			all = append(all, l.ID)
		}
	}
	if e := c.collected[len(c.collected)-1]; e.File != "tests/test_bad.py" || !strings.Contains(e.Error, "nowhere") {
		t.Errorf("%+v", e)
	}
	c = b.run(t, b.attempt(t, tree, suite.Config{Framework: suite.Unittest, CaseTimeout: 2, Cases: append(all, "tests/test_bad.py::X::test_x")}))
	for id, says := range map[string]string{
		"A::test_ok": "passed", "A::test_fail": "failed as asked", "A::test_raises": "error boom", "A::test_skip": "skipped not here", "A::test_xfail": "xfailed", "A::test_xpass": "failed unexpected success",
		"A::test_subs": "failed (i=1)", "A::test_subskips": "failed (i=2)", "A::test_dies": "crashed exit code 0", "A::test_z": "passed", "SetUp::test_1": "error no class", "SetUp::test_2": "error no class",
		"TearDown::test_1": "passed", "TearDown::test_2": "error untidy", "Skipped::test_1": "skipped none of these", "Slow::test_1": "timeout in test_1", "Slow::test_2": "passed", "DiesInSetUp::test_1": "crashed SIGKILL",
	} {
		v, text, _ := strings.Cut(says, " ")
		c.want(t, "tests/test_a.py::"+id, labmesh.TestVerdict(v), text)
	}
	c.want(t, "tests/pkg/test_b.py::B::test_b", labmesh.TestPassed, "")
	c.want(t, "other/test_a.py::A::test_other", labmesh.TestPassed, "")
	c.want(t, "tests/test_bad.py::X::test_x", labmesh.TestError, "nowhere")
	if len(c.order) != 21 || len(c.result.NotRun) > 0 {
		t.Errorf("%s%+v", c.verdicts(), c.result)
	}
	if log := c.logOf(t, "tests/test_a.py::A::test_fail"); !strings.Contains(log, "as asked") {
		t.Errorf("%q", log)
	}
}

func TestUnittestArguments(t *testing.T) {
	t.Parallel()
	needProgram(t, "python3")
	b := newBed(t)
	tree := map[string]string{"test_a.py": unit}
	c := b.run(t, b.attempt(t, tree, suite.Config{Framework: suite.Unittest, Collect: true, Args: []string{"-k", "test_ok"}}))
	if c.result.Cases != 1 || c.collected[0].ID != "test_a.py::A::test_ok" {
		t.Errorf("%+v %v", c.result, c.collected)
	}
	c = b.run(t, b.attempt(t, tree, suite.Config{Framework: suite.Unittest, Collect: true, Paths: []string{"test_a.py::A::test_ok", "test_a.py::Slow"}}))
	if c.result.Cases != 3 || c.collected[0].ID != "test_a.py::A::test_ok" || c.collected[2].ID != "test_a.py::Slow::test_2" {
		t.Errorf("%+v %v", c.result, c.collected)
	}
	c = b.run(t, b.attempt(t, tree, suite.Config{Framework: suite.Unittest, Collect: true, Args: []string{"--nonsense"}}))
	if c.result.Errors != 1 || !strings.Contains(c.collected[0].Error, "--nonsense") {
		t.Errorf("%+v %v", c.result, c.collected)
	}
	c = b.run(t, b.attempt(t, tree, suite.Config{Framework: suite.Unittest, FailFast: true, Cases: ids("test_a.py::A::test_fail test_a.py::A::test_ok")}))
	if c.verdicts() != "test_a.py::A::test_fail failed\n" || len(c.result.NotRun) != 1 {
		t.Errorf("%s%+v", c.verdicts(), c.result)
	}
}

// TestWhatLoadTestsMakes has a verdict each, also where names say no more than the class does.
func TestWhatLoadTestsMakes(t *testing.T) {
	t.Parallel()
	if testing.Short() {
		t.Skip("TestUnittestVerdicts is the sample")
	}
	needProgram(t, "python3")
	b := newBed(t)
	tree := map[string]string{"test_a.py": `import doctest, unittest
def one():
    """
    >>> 1 + 1
    2
    """
def two():
    """
    >>> 1 + 1
    3
    """
class Case(unittest.TestCase):
    def __init__(self, n): super().__init__("runTest"); self.n = n
    def runTest(self): self.assertLess(self.n, 2)
def load_tests(loader, tests, pattern):
    return unittest.TestSuite([Case(1), doctest.DocTestSuite(), Case(2), Case(0)])
`}
	collected := b.run(t, b.attempt(t, tree, suite.Config{Framework: suite.Unittest, Collect: true}))
	var ids []string
	for _, c := range collected.collected {
		ids = append(ids, c.ID)
	}
	c := b.run(t, b.attempt(t, tree, suite.Config{Framework: suite.Unittest, Cases: ids}))
	const want = `test_a.py::Case::runTest passed
test_a.py::test_a.one passed
test_a.py::test_a.two failed
test_a.py::Case::runTest[2] failed
test_a.py::Case::runTest[3] passed
`
	if got := c.verdicts(); got != want {
		t.Errorf("got\n%swant\n%s", got, want)
	}
}

// TestThreadThatOutlivesTheTests does not make them fail: the interpreter waits for it, and is ended after a while.
func TestThreadThatOutlivesTheTests(t *testing.T) {
	t.Parallel()
	if testing.Short() {
		t.Skip("it takes as long as an interpreter has to end")
	}
	needProgram(t, "python3")
	c := runChunk(t, map[string]string{"test_a.py": "import threading, time, unittest\nclass A(unittest.TestCase):\n    def test_a(self): threading.Thread(target=time.sleep, args=(600,)).start()\n"}, suite.Config{Framework: suite.Unittest, Cases: ids("test_a.py::A::test_a")})
	if c.verdicts() != "test_a.py::A::test_a passed\n" || !c.outcome.OK {
		t.Errorf("%s%+v", c.verdicts(), c.outcome)
	}
}

// TestModulesAreNamedAsTheirImportsNeed: each of these suites passes at home, by `python -m unittest`, with its file or with `discover -s`.
func TestModulesAreNamedAsTheirImportsNeed(t *testing.T) {
	t.Parallel()
	needPytest(t)
	b := newBed(t)
	for _, c := range []struct{ path, others, file, imports, name string }{
		{"t", "t/__init__.py t/u/__init__.py t/helpers.py", "t/u/test_a.py", "import helpers", "t.u.test_a"},
		{"t", "t/helpers.py", "t/test_a.py", "import helpers", "test_a"},
		{"t", "t/helpers.py", "t/test_a.py", "from . import helpers", "t.test_a"},
		{"ns", "ns/p/__init__.py", "ns/p/test_a.py", "import ns.p", "ns.p.test_a"},
		{"json", "", "json/test_a.py", "import json", "test_a"},
		{"time", "", "time/test_a.py", "import time", "test_a"},
		{".", "__init__.py t/__init__.py", "t/test_a.py", "import t", "t.test_a"},
		{".", "__init__.py m.py", "test_a.py", "from . import m", "work.test_a"},
		{"t", "t/__init__.py", "t/test_a.py", "from unittest import mock; mock.patch('test_a.mock')", "test_a"},
		{"t", "t/__init__.py", "t/test_a.py", "HANDLER = 'test_a.T'", "test_a"},
		{"t", "t/__init__.py", "t/test_a.py", "FILE = 'test_a.py'", "t.test_a"},
		{"t", "t/__init__.py", "t/test_a.py", "import t; TAIL = 'test_a.T'", "t.test_a"},
		{"v1.2", "v1.2/__init__.py", "v1.2/test_a.py", "", "test_a"},
	} {
		tree := map[string]string{c.file: c.imports + "\nimport unittest\nclass T(unittest.TestCase):\n    def test_it(self): self.assertEqual(__name__, '" + c.name + "')\n"}
		for other := range strings.FieldsSeq(c.others) {
			tree[other] = ""
		}
		got := b.run(t, b.attempt(t, tree, suite.Config{Framework: suite.Unittest, Paths: ids(c.path), Cases: ids(c.file + "::T::test_it")}))
		if got.verdicts() != c.file+"::T::test_it passed\n" {
			t.Errorf("%+v: %s%v", c, got.verdicts(), got.cases)
		}
	}
}

// TestAPackageHidesTheFileOfItsName: unittest cannot import that file.
func TestAPackageHidesTheFileOfItsName(t *testing.T) {
	t.Parallel()
	c := runChunk(t, map[string]string{"test_a.py": "", "test_a/__init__.py": ""}, suite.Config{Framework: suite.Unittest, Collect: true})
	if c.result.Errors != 1 || !strings.Contains(c.collected[0].Error, "test_a.py is hidden") {
		t.Errorf("%+v", c.collected)
	}
}

// TestAProjectMayNameItsModulesLikeThoseOfPython, where unittest does not need these.
func TestAProjectMayNameItsModulesLikeThoseOfPython(t *testing.T) {
	t.Parallel()
	tree := map[string]string{"test_a.py": "import unittest\nclass T(unittest.TestCase):\n    def test_it(self):\n"}
	for name := range strings.FieldsSeq("email base64 datetime calendar csv") {
		tree[name+".py"] = "MINE = 1"
		tree["test_a.py"] += "        __import__('" + name + "').MINE\n"
	}
	tree["test_0.py"] = "import importlib\nimportlib.invalidate_caches = lambda: __import__('email.message')\n" // as since Python 3.12
	if c := runChunk(t, tree, suite.Config{Framework: suite.Unittest, Paths: ids("."), Cases: ids("test_a.py::T::test_it")}); c.result.Passed != 1 {
		t.Errorf("%s%v", c.verdicts(), c.cases)
	}
}

// TestDiscoverEntersPackagesAlone, as unittest does. Without it a directory means all below it.
func TestDiscoverEntersPackagesAlone(t *testing.T) {
	t.Parallel()
	const test = "import unittest\nclass T(unittest.TestCase):\n    def test_a(self): pass\n"
	tree := map[string]string{"test_a.py": test, "p/__init__.py": "", "p/test_b.py": test, "p/samples/test_c.py": test, "p/samples/q/__init__.py": "", "p/samples/q/test_d.py": test}
	said, _ := saidAlone(t, suite.Unittest, tree)
	for args, want := range map[string]int{"": 4, "discover -v": len(said)} {
		if c := runChunk(t, tree, suite.Config{Framework: suite.Unittest, Collect: true, Args: ids(args)}); c.result.Cases != want {
			t.Errorf("%q: %+v, want %d", args, c.collected, want)
		}
	}
}

func TestATearDownCountsAfterAClassThatSkippedItself(t *testing.T) {
	t.Parallel()
	needProgram(t, "python3")
	const tests = `import unittest
def untidy(): raise RuntimeError("untidy")
class A(unittest.TestCase):
    def test_a(self): self.fail("explains the exit code")
class B(unittest.TestCase):
    def test_b(self): pass
    @classmethod
    def setUpClass(cls): `
	for _, rest := range []string{"raise unittest.SkipTest\ntearDownModule = untidy\n", "cls.addClassCleanup(untidy); raise unittest.SkipTest\n"} {
		got := runChunk(t, map[string]string{"test_a.py": tests + rest}, suite.Config{Framework: suite.Unittest, Cases: ids("test_a.py::A::test_a test_a.py::B::test_b")})
		got.want(t, "test_a.py::B::test_b", labmesh.TestSkipped, "")
		got.want(t, "test_a.py::", labmesh.TestError, "untidy")
	}
}

func TestAFailureAmidManySkippedSubtestsIsTheReason(t *testing.T) {
	t.Parallel()
	needProgram(t, "python3")
	got := runChunk(t, map[string]string{"test_a.py": `import unittest
class A(unittest.TestCase):
    def test_a(self):
        for i in range(9000):
            with self.subTest(i=i): self.fail("as asked") if i == 4000 else self.skipTest("not here")
`}, suite.Config{Framework: suite.Unittest, Cases: ids("test_a.py::A::test_a")})
	got.want(t, "test_a.py::A::test_a", labmesh.TestFailed, "AssertionError: as asked")
}

// TestARecordSaysThatUnittestWasToldToStop, where a test has failed and others are left.
func TestARecordSaysThatUnittestWasToldToStop(t *testing.T) {
	t.Parallel()
	needProgram(t, "python3")
	const f, stops = "test_a.py::A::test_", "unittest was told to stop: result.stop()"
	tree := map[string]string{"test_a.py": `import unittest
class A(unittest.TestCase):
    def run(self, result):
        result.failfast = "hasty" in self.id()
        super().run(result)
        if "stops" in self.id(): result.stop()
    def test_fails(self): self.fail()
    def test_fails_and_stops(self): self.fail()
    def test_hasty(self): self.fail()
    def test_passes_and_stops(self): pass
    def test_z(self): pass
`}
	for names, want := range map[string]string{"fails z": "", "fails_and_stops z": stops, "hasty z": stops, "fails_and_stops": "", "passes_and_stops z": ""} {
		cases := ids(f + strings.ReplaceAll(names, " ", " "+f))
		c := runChunk(t, tree, suite.Config{Framework: suite.Unittest, Cases: cases})
		if first, ran := c.cases[cases[0]]; !ran || junit.WhyStops(first.Message) != want || c.result.Errors > 0 {
			t.Errorf("%s: %+v", names, c.cases)
		}
	}
}
