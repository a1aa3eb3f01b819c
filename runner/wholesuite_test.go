package runner_test

import (
	"fmt"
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

// TestAChunkImportsTheWholeSuite, as the framework does alone: a test may need what another file does then, or fail by it.
func TestAChunkImportsTheWholeSuite(t *testing.T) {
	t.Parallel()
	needPytest(t)
	b := newBed(t)
	tree := map[string]string{
		"test_a.py": "import os\nos.environ['SET'] = '1'\n",
		"test_b.py": "import os, unittest\nclass B(unittest.TestCase):\n    def test_needs(self): assert 'SET' in os.environ\n    def test_breaks(self): assert 'SET' not in os.environ\n",
		"test_c.py": "import nowhere\n",
	}
	for _, framework := range []suite.Framework{suite.Pytest, suite.Unittest} {
		for try := 1; try <= 2; try++ {
			c := b.run(t, b.attempt(t, tree, suite.Config{Framework: framework, Try: try, Paths: ids("."), Cases: ids("test_b.py::B::test_needs test_b.py::B::test_breaks")}))
			c.want(t, "test_b.py::B::test_needs", labmesh.TestPassed, "")
			c.want(t, "test_b.py::B::test_breaks", labmesh.TestFailed, "")
			if len(c.cases) != 2 {
				t.Errorf("%s:\n%s", framework, c.verdicts())
			}
		}
	}
}

// TestAFileThatEndsTheInterpreterCostsNoOtherItsTests: it may do so on this machine alone.
func TestAFileThatEndsTheInterpreterCostsNoOtherItsTests(t *testing.T) {
	t.Parallel()
	needPytest(t)
	b := newBed(t)
	tree := map[string]string{"test_a.py": "import os\nos.abort()\n", "test_b.py": "import unittest\nclass B(unittest.TestCase):\n    def test_it(self): pass\n"}
	for _, framework := range []suite.Framework{suite.Pytest, suite.Unittest} {
		c := b.run(t, b.attempt(t, tree, suite.Config{Framework: framework, Paths: ids("."), Cases: ids("test_b.py::B::test_it")}))
		if c.verdicts() != "test_b.py::B::test_it passed\n" {
			t.Errorf("%s:\n%s", framework, c.verdicts())
		}
	}
}

// TestEachRunOfATestIsACase, however it came to be in the suite twice.
func TestEachRunOfATestIsACase(t *testing.T) {
	t.Parallel()
	needPytest(t)
	b := newBed(t)
	const once = "import os, unittest\nclass A(unittest.TestCase):\n    def test_it(self):\n        assert 'RAN' not in os.environ\n        os.environ['RAN'] = '1'\n"
	for name, c := range map[string]struct {
		conf suite.Config
		tree map[string]string
	}{
		"a path twice":    {suite.Config{Framework: suite.Pytest, Paths: ids("test_a.py test_a.py"), Args: ids("--keep-duplicates")}, map[string]string{"test_a.py": once}},
		"an item twice":   {suite.Config{Framework: suite.Pytest, Paths: ids(".")}, map[string]string{"test_a.py": once, "conftest.py": "def pytest_collection_modifyitems(items): items *= 2\n"}},
		"an object twice": {suite.Config{Framework: suite.Unittest, Paths: ids(".")}, map[string]string{"test_a.py": once + "def load_tests(*_): return unittest.TestSuite([A('test_it')] * 2)\n"}},
	} {
		if got := told(t, b, c.tree, c.conf, false); len(got) != 2 || got["test_a.py::A::test_it"] != "passed" || got["test_a.py::A::test_it[2]"] != "failed" {
			t.Errorf("%s: %v", name, got)
		}
	}
}

// TestATearDownWithinASetUpIsKnownAsOne: a retry of the test alone would not come to it.
func TestATearDownWithinASetUpIsKnownAsOne(t *testing.T) {
	t.Parallel()
	needPytest(t)
	const text = "import pytest\n@pytest.fixture(scope='module', params=[1, 2])\ndef db(request):\n    yield\n    assert request.param == 2\ndef test_a(db): pass\n"
	c := runChunk(t, map[string]string{"test_a.py": text}, suite.Config{Framework: suite.Pytest, Cases: ids("test_a.py::test_a[1] test_a.py::test_a[2]")})
	if strings.Contains(c.a.Output.Excerpt(output.Stdout).Text, ", pytest-10.") { // which does it after the test before
		c.want(t, "test_a.py::test_a[1]", labmesh.TestError, "in teardown: fixture db[0] of test_a.py\n")
		return
	}
	c.want(t, "test_a.py::test_a[2]", labmesh.TestError, "\nin teardown: fixture db")
}

// TestASharedTearDownErrorSaysHowItsTestEnded, and which test has the error when the framework runs alone.
func TestASharedTearDownErrorSaysHowItsTestEnded(t *testing.T) {
	t.Parallel()
	needPytest(t)
	const text = "import unittest\ndef tearDownModule(): raise OSError('gone')\nclass A(unittest.TestCase):\n    def test_a(self): self.skipTest('no')\n    def test_b(self): pass\n"
	for framework, says := range map[suite.Framework]string{suite.Pytest: "\nthis test: skipped; the last to share it: test_a.py::A::test_b\n", suite.Unittest: "\nthis test: skipped\n"} {
		runChunk(t, map[string]string{"test_a.py": text}, suite.Config{Framework: framework, Cases: ids("test_a.py::A::test_a")}).want(t, "test_a.py::A::test_a", labmesh.TestError, says)
	}
}

// TestWhoHoldsAFixtureIsAsPytestHasIt: outside of a class one of that scope is the test's own, and several may fail at once.
func TestWhoHoldsAFixtureIsAsPytestHasIt(t *testing.T) {
	t.Parallel()
	needPytest(t)
	fixture := func(name, scope string) string {
		return "@pytest.fixture(scope='" + scope + "')\ndef " + name + "():\n    yield\n    raise OSError('gone')\n"
	}
	tree := map[string]string{
		"test_a.py": "import pytest\n" + fixture("own", "class") + "def test_a(own): pass\n@pytest.mark.xfail\ndef test_b(): pass\n",
		"test_b.py": "import pytest\n" + fixture("one", "module") + fixture("two", "module") + "def test_a(one, two): pass\ndef test_b(): pass\n",
	}
	runChunk(t, tree, suite.Config{Framework: suite.Pytest, Cases: ids("test_a.py::test_a")}).want(t, "test_a.py::test_a", labmesh.TestError, "in teardown: @pytest.fixture")
	runChunk(t, tree, suite.Config{Framework: suite.Pytest, Cases: ids("test_b.py::test_a")}).want(t, "test_b.py::test_a", labmesh.TestError, "the last to share it: test_b.py::test_b")
}

// TestAFixtureThatIsSetUpAgainHasAnotherError: pytest comes to a file once for each parameter of a fixture of the session.
func TestAFixtureThatIsSetUpAgainHasAnotherError(t *testing.T) {
	t.Parallel()
	needPytest(t)
	tree := map[string]string{
		"conftest.py": "import pytest\n@pytest.fixture(scope='session', params=[1, 2])\ndef g(): pass\n",
		"test_a.py":   "import pytest\n@pytest.fixture(scope='module')\ndef m():\n    yield\n    assert 0\ndef test_a(g, m): pass\n",
		"test_b.py":   "def test_b(g): pass\n",
	}
	c := runChunk(t, tree, suite.Config{Framework: suite.Pytest, Share: &suite.Share{Parts: 1}})
	c.want(t, "test_a.py::test_a[1]", labmesh.TestError, "in teardown: fixture m of test_a.py\n")
	c.want(t, "test_a.py::test_a[2]", labmesh.TestError, "in teardown: fixture m of test_a.py, time 2\n")
}

// TestProgramsThatTestsStartAreNotSetUpForUs: one that forgets to flush, or depends on the order of a set, would pass.
func TestProgramsThatTestsStartAreNotSetUpForUs(t *testing.T) {
	t.Parallel()
	needPytest(t)
	const text = `
import os, sys, unittest
class A(unittest.TestCase):
    def test_it(self):
        print("\udc80 ✓")
        self.assertFalse({"PYTHONHASHSEED", "PYTHONUNBUFFERED", "PYTHONIOENCODING", "PYTHONDONTWRITEBYTECODE"} & set(os.environ))
`
	conf := suite.Config{Suite: "s", Framework: suite.Unittest, Cases: ids("test_a.py::A::test_it")}
	runChunk(t, map[string]string{"test_a.py": text}, conf).want(t, "test_a.py::A::test_it", labmesh.TestPassed, "")
}

func TestATestFailsThatPrintsWhatItsLocaleCannotEncode(t *testing.T) {
	t.Parallel()
	needPytest(t)
	const plain = "/usr/lib/locale/C.utf8"
	if _, err := os.Stat(plain); err != nil {
		t.Skip(err)
	}
	b, locales := newBed(t), t.TempDir()
	must.Do(t, os.Symlink(plain, filepath.Join(locales, "xx_XX.UTF-8"))) // Python is lenient only in those that are called C
	inOthers := labmesh.TestError
	if isPython(t, "3, 15") { // from which on it is in UTF-8 mode
		inOthers = labmesh.TestPassed
	}
	for _, c := range []struct {
		text string
		env  map[string]string
		want labmesh.TestVerdict
	}{
		{`\xe9`, map[string]string{"LC_ALL": "C"}, labmesh.TestPassed},
		{`\xe9`, map[string]string{"LC_ALL": "C", "PYTHONUTF8": "0"}, labmesh.TestError},
		{`\udce9`, map[string]string{"LC_ALL": "xx_XX.UTF-8", "LOCPATH": locales}, labmesh.TestPassed},
		{`\udce9`, map[string]string{"LC_ALL": "xx_XX.UTF-8", "LOCPATH": locales, labmesh.LocaleVariable: "LANG=C.UTF-8"}, inOthers},
	} {
		text := "import unittest\nclass A(unittest.TestCase):\n    def test_it(self): print('" + c.text + "')\n"
		a := b.attempt(t, map[string]string{"test_a.py": text}, suite.Config{Framework: suite.Unittest, Cases: ids("test_a.py::A::test_it")})
		a.Task.Spec.Env = c.env
		b.run(t, a).want(t, "test_a.py::A::test_it", c.want, "")
	}
}

// TestACheckOfTheSessionFailsNoCollection, in which no test has run.
func TestACheckOfTheSessionFailsNoCollection(t *testing.T) {
	t.Parallel()
	needPytest(t)
	tree := map[string]string{"test_a.py": "import sys\ndef test_a(): sys.ran = 1\n", "conftest.py": "import sys\ndef pytest_sessionfinish(session): session.exitstatus = int(not hasattr(sys, 'ran'))\n"}
	if got := told(t, newBed(t), tree, suite.Config{Framework: suite.Pytest}, false); len(got) != 1 || got["test_a.py::test_a"] != "passed" {
		t.Error(got)
	}
}

// TestGoPathsLoseNoTest, whichever of them overlap, and wherever Go does not look by itself.
func TestGoPathsLoseNoTest(t *testing.T) {
	t.Parallel()
	needProgram(t, "go")
	b := newBed(t)
	const text = "package p\n\nimport \"testing\"\n\nfunc TestA(t *testing.T) {}\nfunc TestB(t *testing.T) {}\n"
	tree := map[string]string{"go.mod": goTree["go.mod"], "a/x_test.go": text, "a/b/x_test.go": text, "_old/x_test.go": text, "_own/go.mod": "module own\n", "_own/c/x_test.go": text,
		"_x/x_test.go": text, "_x/a/b/x_test.go": text, "_x/_off/x_test.go": text, "_x/m/go.mod": "module own\n", "_x/m/x_test.go": text,
		"a/testdata/gen.go": "//go:build ignore\n\npackage main\n", "a/testdata/vendor/x_test.go": text, "a/testdata/p/x_test.go": text, "a/testdata/data/file": "", ".ci/data/file": "", "never/x_test.go": "//go:build never\n\n" + text}
	const none = "there is no package in ./never: it has no Go files, or build constraints exclude them all (-- -tags names tags)"
	for paths, want := range map[string]string{
		"./a/b::TestA ./a/...": "./a/b::TestA ./a/b::TestB ./a::TestA ./a::TestB",
		"./a::TestB ./a::":     "./a::TestA ./a::TestB",
		"./a::TestB ./a/b/...": "./a::TestB ./a/b::TestA ./a/b::TestB",
		"./_own/...":           "./_own/c::TestA ./_own/c::TestB",
		"./_old/...":           "./_old::TestA ./_old::TestB",
		"./_x/...":             "./_x::TestA ./_x::TestB ./_x/a/b::TestA ./_x/a/b::TestB",
		"./_x/a ./_x":          "./_x/a/b::TestA ./_x/a/b::TestB ./_x::TestA ./_x::TestB",
		"./a/testdata":         "./a/testdata/p::TestA ./a/testdata/p::TestB ./a/testdata/vendor::TestA ./a/testdata/vendor::TestB",
		"./a/b ./.ci":          "./.ci" + strings.Replace(none, "never", ".ci", 1) + " ./a/b::TestA ./a/b::TestB",
		". ./a ./a/b":          "./a::TestA ./a::TestB ./a/b::TestA ./a/b::TestB",
		"./_own ./_own/c":      "./_own/c::TestA ./_own/c::TestB",
		"./a/b ./never/...":    "./a/b::TestA ./a/b::TestB",
		"./a/b ./never":        "./never" + none + " ./a/b::TestA ./a/b::TestB",
	} {
		var got []string
		for _, l := range b.run(t, b.attempt(t, tree, suite.Config{Framework: suite.Go, Collect: true, Paths: ids(paths)})).collected {
			got = append(got, l.ID+l.Error)
		}
		if strings.Join(got, " ") != want {
			t.Errorf("%s: %v, want %s", paths, got, want)
		}
	}
}

// TestAGoTestThatLooksAtRunFindsItAsGiven, also in a chunk that has a part of its package.
func TestAGoTestThatLooksAtRunFindsItAsGiven(t *testing.T) {
	t.Parallel()
	needProgram(t, "go")
	b := newBed(t)
	tree := map[string]string{"go.mod": goTree["go.mod"], "x_test.go": "package p\n\nimport (\n\"flag\"\n\"os\"\n\"testing\"\n)\n\n" + goPackages["asked"][1] + "\nfunc TestOfOthers(t *testing.T) { os.Exit(1) }\n"}
	for named, want := range map[string]string{"": ".::TestWhenNamed skipped\n", ".::TestWhenNamed": ".::TestWhenNamed failed\n"} {
		if c := b.run(t, b.attempt(t, tree, suite.Config{Framework: suite.Go, Paths: ids(named), Cases: ids(".::TestWhenNamed")})); c.verdicts() != want {
			t.Errorf("named %q:\n%s", named, c.verdicts())
		}
	}
}

// TestMoreGoTestsThanAnArgumentCanName run in several programs, also where the package looks at -run.
func TestMoreGoTestsThanAnArgumentCanName(t *testing.T) {
	t.Parallel()
	needProgram(t, "go")
	b := newBed(t)
	var cases []string
	var tests strings.Builder
	for i := range 1000 {
		name := fmt.Sprintf("Test%s%d", strings.Repeat("Long", 50), i)
		cases = append(cases, ".::"+name)
		fmt.Fprintf(&tests, "func %s(t *testing.T) {}\n", name)
	}
	for _, more := range []string{"", `const looksAt = "test.run"`} {
		tree := map[string]string{"go.mod": goTree["go.mod"], "x_test.go": "package p\n\nimport \"testing\"\n\n" + tests.String() + more}
		if c := b.run(t, b.attempt(t, tree, suite.Config{Framework: suite.Go, Cases: cases})); !c.outcome.OK || c.result.Passed != len(cases) {
			t.Errorf("%q: %s, %+v", more, c.outcome.Error, c.result)
		}
	}
}

func TestAListSaysWhichTestsAreChained(t *testing.T) {
	t.Parallel()
	needProgram(t, "go")
	const python = "import unittest\nclass T(unittest.TestCase):\n    def test_a(self): T.made = 1\n"
	const golang = "package p\nimport \"testing\"\nvar made int\nfunc TestA(t *testing.T) { made = 1 }\n"
	tree := map[string]string{"test_free.py": python, "test_chained.py": python + "    def test_b(self): assert self.made\n",
		"go.mod": "module m\n", "free/a_test.go": golang, "chained/a_test.go": golang + "func TestB(t *testing.T) { t.Log(made) }\n"}
	for _, framework := range []suite.Framework{suite.Unittest, suite.Go} {
		list := runChunk(t, tree, suite.Config{Framework: framework, Collect: true}).collected
		if len(list) != 3 || slices.ContainsFunc(list, func(c collected) bool { return c.Chained != strings.Contains(c.File, "chained") }) {
			t.Errorf("%s: %+v", framework, list)
		}
	}
}

func TestAListSaysWhichPackagesLookForLeaks(t *testing.T) {
	t.Parallel()
	needProgram(t, "go")
	const head = "package p\nimport \"testing\"\nfunc TestMain(m *testing.M) {\n\tm.Run()\n\n"
	const rest = "}\nfunc TestLeak(t *testing.T) {}\n"
	tree := map[string]string{"go.mod": "module m\n", "a/a_test.go": head + rest, "b/a_test.go": head + "\tfindLeaks()\n" + rest}
	if list := runChunk(t, tree, suite.Config{Framework: suite.Go, Collect: true}).collected; len(list) != 2 || list[0].Checked || !list[1].Checked {
		t.Errorf("%+v", list)
	}
}

func TestAListSaysWhatTestsOfPytestShare(t *testing.T) {
	t.Parallel()
	needPytest(t)
	in := func(group string) string {
		return "import pytest\n@pytest.mark.xdist_group(name='" + group + "')\ndef test_" + group + "(): pass\n"
	}
	got := ""
	for _, c := range runChunk(t, map[string]string{
		"conftest.py": "import pytest\n@pytest.fixture(scope='session')\ndef made(): return {}\n",
		"t/test_a.py": in("db"), "t/test_b.py": in("own"), "t/test_c.py": in("db") + in("gpu"), "t/test_d.py": in("gpu"),
		"t/test_e.py": "def test_a(made): made[1] = 2\ndef test_b(made): assert made\n",
	}, suite.Config{Framework: suite.Pytest, Collect: true}).collected {
		got += fmt.Sprint(c.Tie, c.Chained, ", ")
	}
	if want := "1 false, 0 false, 1 false, 1 false, 1 false, 0 true, 0 true, "; got != want {
		t.Errorf("%s\nwant %s", got, want)
	}
}

// TestADirectoryThatGoModIgnoresRunsWhereItIsNamed, as for go test.
func TestADirectoryThatGoModIgnoresRunsWhereItIsNamed(t *testing.T) {
	t.Parallel()
	needProgram(t, "go")
	tree := map[string]string{"go.mod": "module m\n\nignore (\n\t./web // of Node\n\t\"gen\"\n)\n"}
	for _, dir := range []string{"web", "web/x", "a/gen", "b/web", "b/web/x", "website", "website/x"} {
		tree[dir+"/x_test.go"] = "package p\nimport \"testing\"\nfunc TestA(*testing.T) {}\n"
	}
	for paths, want := range map[string]string{
		"./web ./a/gen":       "./web ./a/gen",
		"./web/x":             "./web/x",
		"./b/web ./website":   "./b/web ./b/web/x ./website ./website/x",
		"./web/... ./b/web/x": "./b/web/x",
	} {
		var got []string
		for _, l := range runChunk(t, tree, suite.Config{Framework: suite.Go, Collect: true, Paths: ids(paths)}).collected {
			got = append(got, l.File+l.Error)
		}
		if strings.Join(got, " ") != want {
			t.Errorf("%s: %v, want %s", paths, got, want)
		}
	}
}
