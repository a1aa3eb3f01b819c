package runner_test

import (
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"

	"github.com/labmesh/labmesh/internal/must"
	"github.com/labmesh/labmesh/output"
	"github.com/labmesh/labmesh/runner/suite"
	mesh "github.com/labmesh/labmesh/suite"
)

// fixturesOf reads the result of a chunk as whoever runs its suite does.
func fixturesOf(t *testing.T, c chunk) (said mesh.Fixtures) {
	t.Helper()
	must.Do(t, json.Unmarshal(c.outcome.Result, &said))
	return said
}

// TestAChunkNamesTheFixturesThatSkip: one chunk runs test_a where all is free, and another test_b where nothing is. They name the same
// fixture where it would have done the same.
func TestAChunkNamesTheFixturesThatSkip(t *testing.T) {
	t.Parallel()
	needPytest(t)
	const (
		skips = "    if not FREE: pytest.skip('no rig')\n"
		tests = "def test_a(rig): pass\ndef test_b(rig): pass\n"
		given = "@pytest.fixture\ndef rig(kind):\n" + skips + "@pytest.mark.parametrize('kind', ['x'])\ndef test_a(rig): pass\n"
		base  = "class Rig(unittest.TestCase):\n    @classmethod\n    def setUpClass(cls):\n        if not FREE: raise getattr(unittest, 'SkipTest')('no rig')\n" // no guard
		heirs = "class A(Rig):\n    def test_a(self): pass\nclass B(Rig):\n    def test_b(self): pass\n"
		setUp = "class Rig(unittest.TestCase):\n    def setUp(self):\n        self.rig = FREE\n        if not self.rig: self.skipTest('no rig')\n"
		own   = "    def test_a(self): pass\n    def test_b(self): pass\n"
		tries = "    try: 1 / FREE\n    except ArithmeticError as e: pytest.skip(f'no rig {e}')\n"
		asks  = "    if not FREE: pytest.skip(WHY)\n"
		kinds = "@pytest.mark.parametrize('kind', 'xy')\ndef test_a(kind):\n"
	)
	after := func(step string) string { return strings.Replace(setUp, "self.rig =", step+"; self.rig =", 1) }
	for name, c := range map[string]struct {
		framework  suite.Framework
		text, a, b string
		same       bool
	}{
		"of the session":     {suite.Pytest, "def get():\n" + skips + "@pytest.fixture(scope='session')\ndef rig(): get()\n" + tests, "test_a", "test_b", true},
		"of one test":        {suite.Pytest, "@pytest.fixture\ndef rig(tmp_path, request):\n" + skips + tests, "test_a", "test_b", true},
		"the same parameter": {suite.Pytest, given + "@pytest.mark.parametrize('kind', ['y', 'x'])\ndef test_b(rig): pass\n", "test_a[x]", "test_b[x]", true},
		"another parameter":  {suite.Pytest, given + "@pytest.mark.parametrize('kind', ['y', 'x'])\ndef test_b(rig): pass\n", "test_a[x]", "test_b[y]", false},
		"a long number":      {suite.Pytest, "@pytest.fixture(params=[10**5000], ids=['x'])\ndef rig():\n" + skips + tests, "test_a[x]", "test_b[x]", true},
		"it asks for a mark": {suite.Pytest, "@pytest.fixture\ndef rig(request):\n    request.node\n" + skips + tests, "test_a", "test_b", false},
		"it fails":           {suite.Pytest, "@pytest.fixture\ndef rig():\n" + skips + "    assert 0\n" + tests, "test_a", "test_b", false},
		"a class":            {suite.Unittest, base + heirs, "A::test_a", "B::test_b", true},
		"a class, by pytest": {suite.Pytest, base + heirs, "A::test_a", "B::test_b", true},
		"a skipped class":    {suite.Unittest, base + "@unittest.skip('later')\n" + heirs, "A::test_a", "B::test_b", false},

		"setUp":                 {suite.Unittest, setUp + heirs, "A::test_a", "B::test_b", true},
		"setUp, by pytest":      {suite.Pytest, setUp + heirs, "A::test_a", "B::test_b", true},
		"it asks for its class": {suite.Unittest, after("type(self)") + heirs, "A::test_a", "B::test_b", false},
		"which is the same":     {suite.Unittest, after("type(self)") + own, "Rig::test_a", "Rig::test_b", true},
		"it asks for its test":  {suite.Unittest, after("self.id()") + own, "Rig::test_a", "Rig::test_b", false},
		"setUpModule":           {suite.Unittest, "import rigs\ndef setUpModule(): rigs.need()\nRig = unittest.TestCase\n" + heirs, "A::test_a", "B::test_b", true},
		"in each test":          {suite.Pytest, "def test_a():\n" + tries + "    assert 0\ndef test_b():\n" + tries, "test_a", "test_b", true},
		"another condition":     {suite.Pytest, "def test_a():\n    if not pytest: pytest.skip('no rig')\ndef test_b():\n" + skips, "test_a", "test_b", false},
		"another reason":        {suite.Pytest, "def test_a():\n" + skips + "@pytest.mark.skip('later')\ndef test_b():\n" + skips, "test_a", "test_b", false},
		"it has not run":        {suite.Pytest, "@pytest.mark.xfail(run=False)\ndef test_a():\n" + skips + "def test_b():\n" + skips, "test_a", "test_b", false},
		"a reason that is made": {suite.Pytest, "WHY = 'no rig'\ndef test_a():\n" + asks + "def test_b():\n" + asks, "test_a", "test_b", true},
		"after one that is not": {suite.Pytest, "from rigs import need\ndef other():\n" + asks + "def test_a(): other()\ndef test_b(): need(); other()\n", "test_a", "test_b", false},
		"for all parameters":    {suite.Pytest, kinds + skips + "    assert kind\n", "test_a[x]", "test_a[y]", true},
		"by its parameter":      {suite.Pytest, kinds + "    if kind == 'y': pytest.skip('no rig')\n", "test_a[x]", "test_a[y]", false},
		"a helper":              {suite.Pytest, "from rigs import need\ndef test_a(): need()\ndef test_b(): print(); need()\n", "test_a", "test_b", true},
		"that is told which":    {suite.Pytest, "def need(FREE):\n" + skips + "def test_a(): need(1)\ndef test_b(): need(0)\n", "test_a", "test_b", false},
		"a decorator":           {suite.Pytest, "def needs(f):\n  def test():\n" + skips + "    f()\n  return test\ntest_a, test_b = needs(print), needs(dir)\n", "test_a", "test_b", true},
		"tests that are made":   {suite.Pytest, "def make(FREE):\n  def test():\n" + skips + "  return test\ntest_a, test_b = make(1), make(0)\n", "test_a", "test_b", false},
		"a dis.py of its own":   {suite.Unittest, "open('dis.py', 'w').write('raise SystemExit(3)')\n" + setUp + heirs, "A::test_a", "B::test_b", true},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			run := func(free, id string) chunk {
				b := newBed(t)
				files := map[string]string{"test_a.py": "import unittest, " + string(c.framework) + "\nFREE = " + free + "\n" + c.text,
					"rigs.py": "import unittest\nFREE = " + free + "\ndef need():\n    if not FREE: raise unittest.SkipTest('no rig')\n"}
				return b.run(t, b.attempt(t, files, suite.Config{Framework: c.framework, Cases: ids("test_a.py::" + id)}))
			}
			first, second := run("True", c.a), run("False", c.b)
			if !strings.HasSuffix(second.verdicts(), " skipped\n") {
				t.Error(second.verdicts())
			}
			up, said := fixturesOf(t, first).SetUp, fixturesOf(t, second)
			if same := slices.ContainsFunc(up, func(key string) bool { return said.SkippedBy[key] == "no rig" }); same != c.same {
				t.Errorf("set up: %q, and then %+v", up, said)
			}
		})
	}
}

// TestTheReasonOfAFixtureReadsLikeThatOfItsTests: whoever runs the suite finds them by it. It is cut amid the secret.
func TestTheReasonOfAFixtureReadsLikeThatOfItsTests(t *testing.T) {
	t.Parallel()
	needPytest(t)
	secret := strings.Repeat("hunter2-", 10)
	text := "import os, pytest\n@pytest.fixture\ndef rig(): pytest.skip('no rig for " + secret + " at ' + os.path.abspath('rig') + '.' * 99)\ndef test_a(rig): pass\n"
	b := newBed(t)
	a := b.attempt(t, map[string]string{"test_a.py": text}, suite.Config{Framework: suite.Pytest, Cases: ids("test_a.py::test_a")})
	a.Secrets = map[string]string{"TOKEN": secret}
	got := b.run(t, a)
	reasons, message := slices.Collect(maps.Values(fixturesOf(t, got).SkippedBy)), output.NewRedactor(a.Secrets).String(got.cases["test_a.py::test_a"].Message)
	if len(reasons) != 1 || strings.Contains(reasons[0], "hunter2") || !strings.Contains(message, reasons[0]) {
		t.Errorf("%q, for %q", reasons, message)
	}
}

func TestManyGuardsLeaveRoomForFixtures(t *testing.T) {
	t.Parallel()
	needPytest(t)
	text, cases := "import pytest\n@pytest.fixture(scope='session', autouse=True)\ndef rig(): print()\ndef test_other(): pass\n", []string{}
	for i := range 150 {
		text += fmt.Sprintf("def test_%d(): pytest.skip('%080[1]d')\n", i)
		cases = append(cases, fmt.Sprint("test_a.py::test_", i))
	}
	said := fixturesOf(t, runChunk(t, map[string]string{"test_a.py": text}, suite.Config{Framework: suite.Pytest, Cases: cases}))
	if len(said.SetUp) != 1 || len(said.SkippedBy) == 0 {
		t.Errorf("%+v", said)
	}
}

// TestAGuardWithoutAKnownReasonHasThatOfItsTests, unless it has let one pass.
func TestAGuardWithoutAKnownReasonHasThatOfItsTests(t *testing.T) {
	t.Parallel()
	needPytest(t)
	const text = `import pytest
rigs = []
def need():
    if rigs: pytest.skip(rigs[-1])
def test_a(): rigs.append("no rig: 1"); need()
def test_b(): rigs.append("no rig: 2"); need()
def test_c(): rigs.clear(); need()
def test_other(): pass
`
	for tests, want := range map[string][]string{"a": {"no rig: 1"}, "ab": {""}, "abc": nil} {
		var cases []string
		for _, name := range tests {
			cases = append(cases, "test_a.py::test_"+string(name))
		}
		said := fixturesOf(t, runChunk(t, map[string]string{"test_a.py": text}, suite.Config{Framework: suite.Pytest, Cases: cases}))
		if got := slices.Collect(maps.Values(said.SkippedBy)); !slices.Equal(got, want) {
			t.Errorf("%s: %q", tests, got)
		}
	}
}

func TestGuardsAreFoundInSetUpsThatCallOneAnother(t *testing.T) {
	t.Parallel()
	needPytest(t)
	text := `import resource, unittest
has = int(open("/proc/self/statm").read().split()[0]) * resource.getpagesize()
resource.setrlimit(resource.RLIMIT_AS, (has + (500 << 20), -1))  # a search without end stops there
class Rig(unittest.TestCase):
    def setUp(self):
        if has: self.skipTest("no rig")
        super().setUp()
        self.a()
    def a(self): ` + strings.Repeat("self.b(); ", 1000) + `
    def b(self): ` + strings.Repeat("self.setUp(); self.c(); ", 1000) + `
    def c(self):
        if not has: self.skipTest("no power")
    def test_a(self): pass
    def test_other(self): pass
`
	for _, framework := range []suite.Framework{suite.Pytest, suite.Unittest} {
		said := fixturesOf(t, runChunk(t, map[string]string{"test_a.py": text}, suite.Config{Framework: framework, Cases: []string{"test_a.py::Rig::test_a"}}))
		if got := slices.Collect(maps.Values(said.SkippedBy)); !slices.Equal(got, []string{"no rig"}) {
			t.Errorf("%s: %q", framework, got)
		}
	}
}
