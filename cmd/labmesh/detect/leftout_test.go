package detect

import (
	"errors"
	"os"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/labmesh/labmesh/internal/must"
	suiterun "github.com/labmesh/labmesh/suite/run"
)

func TestTestsThatStayHereAreFound(t *testing.T) {
	t.Parallel()
	root := tree(t, map[string]string{
		"tests/gen/deep/test_g.py": "", "tests/data/a.csv": "", "env/pyvenv.cfg": "", "env/lib/test_x.py": "", "build/test_old.py": "", "out/dist/test_old.py": "",
		"mocks/m_test.go": "", "other/go.mod": "", "other/o_test.go": "", "_old/o_test.go": "",
	})
	leftOut := strings.Fields(".git/ conftest.py tests/gen/ tests/data/ tests/test_local.py tests2/test_b.py tests2/conftest.py env/ build/ out/ mocks/ other/ _old/ pkg/z_test.go")
	for _, c := range []struct {
		framework  suiterun.Framework
		path, want string
	}{
		{suiterun.Pytest, ".", "conftest.py tests/gen/ tests/test_local.py tests2/test_b.py"},
		{suiterun.Pytest, "tests", "conftest.py tests/gen/ tests/test_local.py"},
		{suiterun.Pytest, "tests2/test_a.py::test_a", "conftest.py tests2/conftest.py"},
		{suiterun.Go, "./...", "mocks/ pkg/z_test.go"},
		{suiterun.Go, "./pkg/...", "pkg/z_test.go"},
		{suiterun.Command, ".", ""},
	} {
		p := Suite{Framework: c.framework, Root: root, Paths: []string{c.path}}
		if got := strings.Join(p.Without(leftOut).Tests(4), " "); got != c.want {
			t.Errorf("%s %s: %q, want %q", c.framework, c.path, got, c.want)
		}
	}
}

func TestDataThatStaysHereIsFound(t *testing.T) {
	t.Parallel()
	root := tree(t, map[string]string{
		"tests/cases/deep/a.json": "", "tests/logs/a.log": "", "tests/env/pyvenv.cfg": "", "tests/__pycache__/a": "", "pkg/testdata/fuzz/FuzzA/1": "",
	})
	leftOver := strings.Fields("data.csv tests/.DS_Store tests/.hypothesis/ tests/__pycache__/ tests/a.py~ tests/logs/ tests/env/ tests/empty/ other/tests/a.log")
	for _, c := range []struct {
		framework  suiterun.Framework
		path, name string
		found      bool
	}{
		{suiterun.Pytest, ".", "tests/cases/", true},
		{suiterun.Pytest, "tests", "tests/big.csv", true},
		{suiterun.Unittest, "tests/unit/test_a.py::A", "tests/cases/", true},
		{suiterun.Pytest, "other/tests", "tests/cases/", false},
		{suiterun.Go, "./...", "pkg/testdata/fuzz/", true},
		{suiterun.Go, "./pkg::TestA", "pkg/testdata/fuzz/", true},
		{suiterun.Go, "./other/...", "pkg/testdata/fuzz/", false},
		{suiterun.Command, ".", "tests/cases/", false},
	} {
		p := Suite{Framework: c.framework, Root: root, Paths: []string{c.path}}
		if got := p.Without(append(slices.Clone(leftOver), c.name)).Data(); c.found && got != c.name || !c.found && got != "" {
			t.Errorf("%s %s without %s: %q", c.framework, c.path, c.name, got)
		}
	}
}

// TestNoTestIsLeftToUnittestThatItWouldNotSee: the suite would pass without it.
func TestNoTestIsLeftToUnittestThatItWouldNotSee(t *testing.T) {
	t.Parallel()
	const method, derived = "    def test_it(self): pass\n", "from helpers.base import (\n    Other,\n    Base,\n)\nclass TestIt(Base):\n"
	crowded := map[string]string{"tests/unit/test_p.py": "def test_it(): pass\n", "tests/vendor/a_test.go": goFile}
	for i := range testFilesLooked + 1 {
		crowded["tests/data/"+strconv.Itoa(i)] = ""
	}
	for name, c := range map[string]struct {
		files map[string]string
		want  suiterun.Framework
	}{
		"behind much data":     {crowded, suiterun.Pytest},
		"a byte-order mark":    {map[string]string{"tests/test_p.py": "\ufeffdef test_it(): pass\n"}, suiterun.Pytest},
		"a comment":            {map[string]string{"tests/test_p.py": "class TestIt:\n# of old\n" + method}, suiterun.Pytest},
		"a docstring":          {map[string]string{"tests/test_p.py": "class TestIt:\n    '''Of\nold'''\n" + method}, suiterun.Pytest},
		"an abstract base":     {map[string]string{"tests/test_p.py": "class TestIt(abc.ABC):\n" + method}, suiterun.Pytest},
		"all of a module":      {map[string]string{"tests/test_p.py": "from .shared import *\n", "tests/shared.py": "def test_it(): pass\n"}, suiterun.Pytest},
		"a function of one":    {map[string]string{"tests/test_p.py": "from shared import test_it\n", "tests/shared.py": "def test_it(): pass\n"}, suiterun.Pytest},
		"a helper of one":      {map[string]string{"tests/test_p.py": "from shared import test_file\n", "tests/shared.py": "def test_file(name): pass\n"}, suiterun.Unittest},
		"a mixin":              {map[string]string{"tests/test_p.py": "class TestAny(abc.ABC):\n" + method + "class TestOne(TestAny, TestCase): pass\n"}, suiterun.Unittest},
		"all helpers":          {map[string]string{"tests/test_p.py": "from shared import *\n", "tests/shared.py": "def test_file(name): pass\n"}, suiterun.Unittest},
		"a generic class":      {map[string]string{"tests/test_p.py": "class TestIt[T](\n    object,\n):\n" + method}, suiterun.Pytest},
		"a base elsewhere":     {map[string]string{"tests/test_p.py": derived + method, "helpers/base.py": "class Base: pass\n"}, suiterun.Pytest},
		"a base of unittest":   {map[string]string{"tests/test_p.py": derived + method, "helpers/base.py": "class Other: pass\nclass Base(Case): pass\n"}, suiterun.Unittest},
		"under a condition":    {map[string]string{"tests/test_p.py": "if linux: # only\n    class TestIt:\n    " + method}, suiterun.Pytest},
		"after an import":      {map[string]string{"tests/test_p.py": "try:\n    import a\nexcept E:\n    pass\nelse:\n    class TestIt:\n    " + method}, suiterun.Pytest},
		"in a program":         {map[string]string{"tests/test_p.py": "if __name__ == '__main__':\n    class TestIt:\n    " + method}, suiterun.Unittest},
		"in a function":        {map[string]string{"tests/test_p.py": "if linux:\n    def f():\n        class TestIt:\n        " + method}, suiterun.Unittest},
		"a stand-in":           {map[string]string{"tests/test_p.py": "try:\n    from a import Case\nexcept E:\n    class Case: pass\nclass TestIt(Case):\n" + method}, suiterun.Unittest},
		"a fixture like self":  {map[string]string{"tests/test_p.py": "if linux:\n    def test_it(server): pass\n"}, suiterun.Pytest},
		"a set-up of nose":     {map[string]string{"tests/test_p.py": unittestFile + "\ndef setup_module(): pass\n"}, suiterun.Pytest},
		"and of unittest":      {map[string]string{"tests/test_p.py": unittestFile + "\ndef setup_module(): pass\nsetUpModule = setup_module\n"}, suiterun.Unittest},
		"a base without tests": {map[string]string{"tests/test_p.py": "class B(TestCase):\n    __test__ = False\n" + method + "class C(B):\n    __test__ = True\n"}, suiterun.Pytest},
		"an environment":       {map[string]string{"tests/env/pyvenv.cfg": "", "tests/env/lib/test_p.py": pytestFile, "tests/env/a_test.go": goFile}, suiterun.Unittest},
	} {
		c.files[".git/HEAD"], c.files["tests/test_u.py"] = "", unittestFile
		if p, err := Find(Ask{Words: []string{tree(t, c.files) + "/tests"}}); err != nil || p.Framework != c.want {
			t.Errorf("%s: %s, %v; want %s", name, p.Framework, err, c.want)
		}
	}
}

// TestPytestGetsPathsWithoutTestFiles where it is set up: it may find doctests there.
func TestPytestGetsPathsWithoutTestFiles(t *testing.T) {
	t.Chdir(tree(t, map[string]string{".git/HEAD": "", "pytest.ini": "", "src/a.py": "", "README.md": "", "check.sh": "", "tests/test_u.py": unittestFile}))
	for words, want := range map[string]suiterun.Framework{"src tests": suiterun.Pytest, "src": suiterun.Pytest, "README.md": suiterun.Pytest, "check.sh": ""} {
		if p, err := Find(Ask{Words: strings.Fields(words)}); err != nil || p.Framework != want {
			t.Errorf("%s: %q, %v; want %q", words, p.Framework, err, want)
		}
	}
}

func TestPytestGetsFilesThatItsPluginsMayCollect(t *testing.T) {
	t.Chdir(tree(t, map[string]string{
		".git/HEAD": "", "books/a.ipynb": "", "a.test.js": "", "run.sh": "",
		"own/conftest.py": "def pytest_collect_file(parent): pass", "own/deep/conftest.py": "", "own/deep/a.hy": "", "own/run.sh": "",
	}))
	must.Do(t, errors.Join(os.Chmod("run.sh", 0o755), os.Chmod("own/run.sh", 0o755)))
	for line, want := range map[string]suiterun.Framework{
		"books -- --nbmake": suiterun.Pytest, "books/a.ipynb -- --nbval": suiterun.Pytest, "own/deep/a.hy": suiterun.Pytest,
		"a.test.js": "", "run.sh -- --fast": "", "own/run.sh": "",
	} {
		words, args, _ := strings.Cut(line, " -- ")
		if p, err := Find(Ask{Words: strings.Fields(words), Args: strings.Fields(args)}); err != nil || p.Framework != want {
			t.Errorf("%s: %q, %v; want %q", line, p.Framework, err, want)
		}
	}
}

// TestAFileOfCasesIsNoProgram, unless it runs them itself: it would pass without a test.
func TestAFileOfCasesIsNoProgram(t *testing.T) {
	const cases = "from django.test import TestCase\nclass Polls(TestCase):\n    def test_it(self): pass\n"
	t.Chdir(tree(t, map[string]string{".git/HEAD": "", "app/tests.py": cases, "polls_tests.py": cases, "own.py": cases + "if __name__ == '__main__': run()\n"}))
	for word, want := range map[string]suiterun.Framework{"app": suiterun.Unittest, "polls_tests.py": suiterun.Unittest, "own.py": ""} {
		if p, err := Find(Ask{Words: []string{word}}); err != nil || p.Framework != want {
			t.Errorf("%s: %q, %v; want %q", word, p.Framework, err, want)
		}
	}
}

func TestEachFileThatSetsPytestUpCounts(t *testing.T) {
	t.Parallel()
	for _, name := range []string{"pytest.toml", ".pytest.toml", ".pytest.ini"} {
		dir := tree(t, map[string]string{".git/HEAD": "", name: "[pytest]\naddopts = [\"-x\"]\n", "tests/test_u.py": unittestFile})
		if p, err := Find(Ask{Words: []string{dir + "/tests"}}); err != nil || p.Framework != suiterun.Pytest || p.Settings("", nil).MaxFail != 1 {
			t.Errorf("%s: %s, %v, %+v", name, p.Framework, err, p.Settings("", nil))
		}
	}
}

func TestAConfigurationAboveTheBundleIsFound(t *testing.T) {
	t.Parallel()
	root := tree(t, map[string]string{
		".git/HEAD": "", "tox.ini": "[pytest]\n", "a/pyproject.toml": "[project]\n", "a/b/conftest.py": "", "own/pytest.ini": "", "lib/conftest.py": "", "lib/sub/.git": "",
	})
	for dir, want := range map[string]string{"": "", "/a/b": "../../tox.ini", "/own": "", "/lib/sub": "../../tox.ini"} {
		if got := (&Suite{Framework: suiterun.Pytest, Root: root + dir}).ConfigAbove(); got != want {
			t.Errorf("%s: %q, want %q", dir, got, want)
		}
	}
}

// TestIgnoredDataIsMissedHoweverATestNamesIt: one that skips itself without, or has a case for each file, does not fail.
func TestIgnoredDataIsMissedHoweverATestNamesIt(t *testing.T) {
	for line, want := range map[string]string{
		`load("ref.npz")`: "ref.npz", `Path('runs').rglob('*.h5')`: "runs/x/a.h5", `glob("runs/**/*.h5")`: "runs/x/a.h5", `it = "it's", 'ref.npz'`: "ref.npz",
		`load(f"runs/x/{name}.h5")`: "runs/x/a.h5", `load("runs/%s/a.h5" % x)`: "runs/x/a.h5", `DATA_DIR = "runs"`: "runs/x/a.h5", `isdir("runs")`: "runs/x/a.h5",
		`NAME = "runs"`: "", `load(f"{name}.npz")`: "",
		`save(tmp_path, "ref.npz")`: "", `assert name == "runs"`: "", `load("other.npz")`: "",
	} {
		t.Chdir(tree(t, map[string]string{".git/HEAD": "", "test_a.py": "import pytest\n" + line + "\ntmp = 1\n", "ref.npz": "", "runs/x/a.h5": "", "runs/x/README": ""}))
		p, got := must.Get(Find(Ask{Words: []string{"."}}))(t), ""
		for _, use := range p.Without([]string{"ref.npz", "runs/x/a.h5"}).Missed(p.Uses().Paths) {
			got += use.Name
		}
		if got != want {
			t.Errorf("%s: %q, want %q", line, got, want)
		}
	}
}
