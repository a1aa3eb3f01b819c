package runner_test

import (
	osexec "os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/labmesh/labmesh/runner/suite"
)

// runIn runs a chunk as `labmesh test` does when it is typed in a directory below the root.
func runIn(t *testing.T, dir string, tree map[string]string, conf suite.Config) chunk {
	t.Helper()
	b := newBed(t)
	a := b.attempt(t, tree, conf)
	a.Task.Spec.Env = map[string]string{"MESH_TEST_DIR": dir}
	return b.run(t, a)
}

const opensData = `
import os, sys, unittest, beside, above
class Case(unittest.TestCase):
    def test_data(self):
        with open("data.txt") as f: self.assertEqual(f.read(), "api")
        self.assertNotIn("MESH_TEST_DIR", os.environ)
        self.assertNotIn(os.path.abspath(".."), sys.path)  # else a conftest.py would not put it first
    def test_fails(self):
        os.path.isfile = lambda path, plain=os.path.isfile: plain(path) if "labmesh_" not in sys._getframe(1).f_code.co_filename else 1 / 0
        assert 0
`

func TestTestsBeginWhereTheCommandWasTyped(t *testing.T) {
	t.Parallel()
	needPytest(t)
	tree := map[string]string{"data.txt": "root", "above.py": "", "api/data.txt": "api", "api/beside.py": "", "api/tests/test_a.py": opensData, "api/tests/test_old.py": "1/0"}
	for f, args := range map[suite.Framework]string{suite.Pytest: "--ignore=api/tests/test_old.py --tb=long", suite.Unittest: "-p test_a.py"} {
		c := runIn(t, "api", tree, suite.Config{Framework: f, Args: ids(args), Paths: ids("api/tests"), Share: &suite.Share{Parts: 1}})
		if want := "api/tests/test_a.py::Case::test_data passed\napi/tests/test_a.py::Case::test_fails failed\n"; c.verdicts() != want {
			t.Errorf("%s:\n%s%+v", f, c.verdicts(), c.outcome)
		}
		if text := c.cases["api/tests/test_a.py::Case::test_fails"].Message; !strings.Contains(text, "api/tests/test_a.py") {
			t.Errorf("%s: the place is not as seen from the root:\n%s", f, text)
		}
	}
}

// TestWhereTestsBeginHidesNothingFromPytest: people who type pytest never see that their directory has a random.py or an http/.
func TestWhereTestsBeginHidesNothingFromPytest(t *testing.T) {
	t.Parallel()
	needPytest(t)
	const broken, own = "1/0", "OWN = 1"
	for name, tree := range map[string]map[string]string{
		"a package":           {"a/__init__.py": "", "a/logging.py": broken, "a/ftplib.py": broken, "a/pluggy.py": broken, "a/beside.py": "", "a/tests/test_a.py": "import beside, ftplib\ndef test_a(): pass"},
		"a script":            {"a/random.py": broken, "a/tests/test_a.py": "import random\ndef test_a(): pass"},
		"a py of yours":       {"a/py/__init__.py": own, "a/beside.py": "", "a/tests/test_a.py": "import beside\ndef test_a(tmpdir): pass"},
		"a stray __init__.py": {"a/__init__.py": "", "a/setup.py": "", "a/ftplib.py": own, "a/tests/test_a.py": "from ftplib import OWN\ndef test_a(): pass"},
		"a module of yours":   {"a/calendar.py": own, "a/tests/test_a.py": "from calendar import OWN\ndef test_a(): pass"},
	} {
		c := runIn(t, "a", tree, suite.Config{Framework: suite.Pytest, Paths: ids("a/tests"), Share: &suite.Share{Parts: 1}})
		if c.verdicts() != "a/tests/test_a.py::test_a passed\n" {
			t.Errorf("%s:\n%s%+v", name, c.verdicts(), c.outcome)
		}
	}
}

func TestWithASafePathTheRootComesLast(t *testing.T) {
	t.Parallel()
	needPytest(t)
	b := newBed(t)
	tree := map[string]string{"ftplib.py": "1/0", "above.py": "", "src/mine.py": "", "tests/test_a.py": "import above, ftplib, mine\ndef test_a(): pass"}
	a := b.attempt(t, tree, suite.Config{Framework: suite.Pytest, Paths: ids("tests"), Share: &suite.Share{Parts: 1}})
	a.Task.Spec.Env = map[string]string{"PYTHONSAFEPATH": "1", "PYTHONPATH": "src"}
	if c := b.run(t, a); c.verdicts() != "tests/test_a.py::test_a passed\n" {
		t.Errorf("%s%+v", c.verdicts(), c.outcome)
	}
}

func TestPytestHasTheRootdirThatWasNamed(t *testing.T) {
	t.Parallel()
	needPytest(t)
	tree := map[string]string{"api/tests/test_a.py": "def test_a(request): assert request.node.nodeid == 'test_a.py::test_a'\n"}
	c := runIn(t, "api", tree, suite.Config{Framework: suite.Pytest, Args: ids("--rootdir=api/tests"), Cases: ids("api/tests/test_a.py::test_a")})
	if c.verdicts() != "api/tests/test_a.py::test_a passed\n" {
		t.Errorf("%s%+v", c.verdicts(), c.outcome)
	}
}

func TestTestsBeginInADirectoryThatWasNotSent(t *testing.T) {
	t.Parallel()
	needPytest(t)
	tree := map[string]string{"test_a.py": "import os\ndef test_a(): assert os.path.basename(os.getcwd()) == 'build'\n"}
	if c := runIn(t, "build", tree, suite.Config{Framework: suite.Pytest, Cases: ids("test_a.py::test_a")}); c.result.Passed != 1 {
		t.Errorf("%s%+v", c.verdicts(), c.outcome)
	}
}

// TestAPackageInWhichTestsBeginIsNamedAsTheirImportsNeed: unittest counts from there, unless -t names a directory above.
func TestAPackageInWhichTestsBeginIsNamedAsTheirImportsNeed(t *testing.T) {
	t.Parallel()
	for _, c := range []struct{ dir, imports, name string }{
		{"src/pkg", "import m", "tests.test_a"},
		{"src/pkg", "import pkg.m", "pkg.tests.test_a"},
		{"src/pkg/tests", "", "test_a"},
		{"src/pkg/tests", "from pkg import m", "pkg.tests.test_a"},
		{"src/pkg/tests", "from .. import m", "pkg.tests.test_a"},
	} {
		tree := map[string]string{"src/pkg/__init__.py": "", "src/pkg/m.py": "", "src/pkg/tests/__init__.py": "",
			"src/pkg/tests/test_a.py": c.imports + "\nimport unittest\nclass T(unittest.TestCase):\n    def test_it(self): self.assertEqual(__name__, '" + c.name + "')\n"}
		if got := runIn(t, c.dir, tree, suite.Config{Framework: suite.Unittest, Cases: ids("src/pkg/tests/test_a.py::T::test_it")}); got.result.Passed != 1 {
			t.Errorf("%+v: %v", c, got.cases)
		}
	}
}

// TestASpawnedChildFindsTheModuleOfItsTest also in a directory that is no package. Else a pool waits for ever.
func TestASpawnedChildFindsTheModuleOfItsTest(t *testing.T) {
	t.Parallel()
	c := runChunk(t, map[string]string{"tests/test_a.py": spawns}, suite.Config{Framework: suite.Unittest, CaseTimeout: 30, Cases: ids("tests/test_a.py::Case::test_pool")})
	if c.result.Passed != 1 {
		t.Errorf("%s%+v", c.verdicts(), c.outcome)
	}
}

// TestCoverageOfAllHasTheProjectAlone, and not the plugin that runs its tests, whatever the directories of the worker are called.
func TestCoverageOfAllHasTheProjectAlone(t *testing.T) {
	t.Parallel()
	needPlugin(t, "pytest_cov")
	for config, want := range map[string]string{"": "api/test_a.py\n", "relative_files = 1": "test_a.py\n", "  */attempt*/*": "api/test_a.py\n"} {
		tree := map[string]string{"api/test_a.py": "def test_a(): pass\n", "api/.coveragerc": "[run]\nomit = /usr/*\n" + config}
		c := runIn(t, "api", tree, suite.Config{Framework: suite.Pytest, Args: ids("--cov"), Cases: ids("api/test_a.py::test_a")})
		program := "import coverage, sys; d = coverage.CoverageData(sys.argv[1]); d.read(); print(*d.measured_files())"
		out, err := osexec.CommandContext(t.Context(), pythonWithPytest(), "-c", program, filepath.Join(c.a.Keep(), "coverage.0")).CombinedOutput()
		if err != nil || string(out) != want {
			t.Errorf("%q: %v: %s", config, err, out)
		}
	}
}
