package detect

import (
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/labmesh/labmesh"
	"github.com/labmesh/labmesh/internal/must"
	suiterun "github.com/labmesh/labmesh/suite/run"
)

// tree writes files, and returns the directory that holds them.
func tree(t *testing.T, files map[string]string) string {
	t.Helper()
	dir := must.Get(filepath.EvalSymlinks(t.TempDir()))(t)
	for name, text := range files {
		path := filepath.Join(dir, name)
		must.Do(t, os.MkdirAll(filepath.Dir(path), 0o700))
		must.Do(t, os.WriteFile(path, []byte(text), 0o600))
	}
	return dir
}

const (
	pytestFile   = "def test_a():\n    pass\n"
	unittestFile = "import unittest\n\nclass T(unittest.TestCase):\n    def test_a(self):\n        pass\n"
	goFile       = "package m\n\nimport \"testing\"\n\nfunc TestA(t *testing.T) {}\nfunc TestB(t *testing.T) {}\n"
)

// TestNoTestIsLeftToAFrameworkThatDoesNotSeeIt: unittest would pass without it.
func TestNoTestIsLeftToAFrameworkThatDoesNotSeeIt(t *testing.T) {
	t.Parallel()
	const base = "class Base:\n    def test_x(self): pass\n"
	for text, want := range map[string]suiterun.Framework{
		"class TestX(object):\n    \"\"\"doc\"\"\"\n\n    def test_c(self): pass\n":                      "pytest",
		"class TestX:\r\n    y = 1\r\n\r\n    def test_c(self): pass\r\n":                                "pytest",
		"import sys\nif sys.platform == 'linux':\n    def test_c(): pass\n":                              "pytest",
		"if True:\n    def test_c(tmp_path): pass\n":                                                     "pytest",
		"def make(n): return lambda: None\ntest_0 = make(0)\n":                                           "pytest",
		"from pytest_bdd import scenarios\nscenarios('features')\n":                                      "pytest",
		"def describe_a():\n    def it_works(): pass\n":                                                  "pytest",
		"import unittest\nimport pytest_mine\nclass B(unittest.TestCase):\n    def test_c(self): pass\n": "unittest",
		"lazy from base import Base\nclass TestB(Base):\n    pass\n":                                     "pytest",
		"lazy import pytest\n" + unittestFile:                                                            "pytest",
		"from base import Base\nclass TestB(Base):\n    pass\n":                                          "pytest",
		"import unittest\ndef test_suite():\n    s = 1\n\n    return unittest.TestSuite([s])\n":          "unittest",
		"import unittest\ndef test_suite():\n    assert 1\ndef other(): unittest.TestSuite()\n":          "pytest",
		"from cases import Case\nclass TestB(Case):\n    def test_c(self): pass\n":                       "unittest",
		"import unittest\nif True:\n    class B(unittest.TestCase):\n        def test_c(self): pass\n":   "unittest",
		"from django.test import TestCase\nclass TestB(TestCase):\n    def test_c(self): pass\n":         "unittest",
	} {
		dir := tree(t, map[string]string{".git/HEAD": "", "test_a.py": unittestFile, "base.py": base, "cases.py": "import unittest\nclass Case(unittest.TestCase): pass\n", "test_b.py": text})
		if p, err := Find(Ask{Words: []string{dir}}); err != nil || p.Framework != want {
			t.Errorf("%s\nis for %s, %v; want %s", text, p.Framework, err, want)
		}
	}
}

func TestWhatTheTestsAreIsFoundOut(t *testing.T) {
	t.Parallel()
	dir := tree(t, map[string]string{
		"git/.git/HEAD": "", "git/tests/test_a.py": pytestFile, "git/uni/test_u.py": unittestFile, "git/conf/pytest.ini": "", "git/conf/test_u.py": unittestFile,
		"git/both/test_a.py": pytestFile, "git/both/a_test.go": goFile, "git/pkg/a_test.go": goFile, "git/none/readme": "", "git/src/lib.py": "", "git/script.py": "print(1)\n", "git/run.sh": "",
		"mod/bare/a.go": "package bare\n", "mod/go.mod": "module m\n", "mod/sub/a_test.go": goFile, "work/go.work": "go 1.24\nuse (\n\t./a\n\t./b\n)\n", "work/a/go.mod": "module a\n", "work/a/a_test.go": goFile, "work/b/go.mod": "module b\n", "work/b/a_test.go": goFile, "work/c/go.mod": "module c\n", "work/c/a_test.go": goFile, "plain/tests/test_a.py": pytestFile, "plain/conftest.py": "", "plain/mod.py": "",
		"two/test_u.py": unittestFile, "two/test_p.py": "class TestX:\n    st = []\n\n    def test_a(self):\n        pass\n",
		"named/app/tests.py": unittestFile, "named/testing.py": "", "late/a_test.py": unittestFile, "late/test_b.py": unittestFile,
		"own/pytest.ini": "[pytest]\npython_files = *_spec.py\n  check_*.py\n", "own/a_spec.py": "def it_works():\n    pass\n", "own/check_b.py": "", "own/script.py": "",
	})
	for _, c := range []struct {
		ask       Ask
		words     []string
		rest      []string
		framework suiterun.Framework // "" for programs
		root      string
		paths     []string
		choose    []string
		wrong     string
	}{
		{words: []string{"git/tests"}, framework: "pytest", root: "git", paths: []string{"tests"}},
		{words: []string{"git/tests/test_a.py::test_a"}, framework: "pytest", root: "git", paths: []string{"tests/test_a.py::test_a"}},
		{words: []string{"git/uni"}, framework: "unittest", root: "git", paths: []string{"uni"}},
		{words: []string{"git/uni"}, rest: []string{"-vb", "-kx", "--fail", "--durations=3"}, framework: "unittest", root: "git", paths: []string{"uni"}},
		{words: []string{"git/uni"}, rest: []string{"-vx"}, framework: "pytest", root: "git", paths: []string{"uni"}},
		{words: []string{"git/uni"}, rest: []string{"--cov=uni"}, framework: "pytest", root: "git", paths: []string{"uni"}},
		{words: []string{"git/uni"}, rest: []string{"-k", "not_found", "-c", "-p", "test*", "-s", "dir"}, framework: "unittest", root: "git", paths: []string{"uni"}},
		{words: []string{"git/uni"}, rest: []string{"-k", "a or b"}, framework: "pytest", root: "git", paths: []string{"uni"}},
		{words: []string{"git/uni"}, ask: Ask{Keywords: []string{"not slow"}}, framework: "pytest", root: "git", paths: []string{"uni"}, choose: []string{"-k", "not slow"}},
		{words: []string{"git/uni"}, rest: []string{"-vs"}, framework: "pytest", root: "git", paths: []string{"uni"}},
		{words: []string{"git/uni"}, rest: []string{"-p", "no:randomly"}, framework: "pytest", root: "git", paths: []string{"uni"}},
		{words: []string{"git/uni"}, rest: []string{"-c", "x.ini"}, framework: "pytest", root: "git", paths: []string{"uni"}},
		{words: []string{"git/conf/test_u.py"}, framework: "pytest", root: "git", paths: []string{"conf/test_u.py"}},
		{words: []string{"git/uni", "git/tests"}, framework: "pytest", root: "git", paths: []string{"uni", "tests"}},
		{words: []string{"git/uni"}, ask: Ask{Framework: "pytest", Keywords: []string{"x"}}, framework: "pytest", root: "git", paths: []string{"uni"}, choose: []string{"-k", "x"}},
		{words: []string{"git/src", "git/tests"}, framework: "pytest", root: "git", paths: []string{"src", "tests"}},
		{words: []string{"git/src", "git/uni"}, framework: "unittest", root: "git", paths: []string{"src", "uni"}},
		{words: []string{"git/src"}, rest: []string{"--flake8"}, framework: "pytest", root: "git", paths: []string{"src"}},
		{words: []string{"git/src"}, wrong: "neither Python nor Go tests"},
		{words: []string{"git/src", "git/pkg"}, wrong: "neither Python nor Go tests"},
		{words: []string{"git/pkg"}, framework: "go", root: "git", paths: []string{"./pkg"}},
		{words: []string{"git/pkg/a_test.go"}, framework: "go", root: "git", paths: []string{"./pkg::TestA", "./pkg::TestB"}},
		{words: []string{"git/pkg::TestA/x", "mod/../git/pkg/a_test.go::TestB"}, framework: "go", root: "git", paths: []string{"./pkg::TestA/x", "./pkg::TestB"}},
		{words: []string{"two"}, framework: "pytest", root: "two", paths: []string{"."}},
		{words: []string{"named"}, framework: "unittest", root: "named", paths: []string{"."}},
		{words: []string{"late"}, framework: "pytest", root: "late", paths: []string{"."}},
		{words: []string{"late"}, rest: []string{"-p", "*_test.py"}, framework: "unittest", root: "late", paths: []string{"."}},
		{words: []string{"own"}, framework: "pytest", root: "own", paths: []string{"."}},
		{words: []string{"own/a_spec.py", "own/check_b.py"}, framework: "pytest", root: "own", paths: []string{"a_spec.py", "check_b.py"}},
		{words: []string{"own/script.py"}},
		{words: []string{"own/script.py"}, rest: []string{"--doctest-modules"}, framework: "pytest", root: "own", paths: []string{"script.py"}},
		{words: []string{"git/both"}, wrong: "holds Go and Python tests"},
		{words: []string{"git/both/..."}, framework: "go", root: "git", paths: []string{"./both/..."}},
		{words: []string{"mod/sub"}, framework: "go", root: "mod", paths: []string{"./sub"}},
		{words: []string{"mod/bare", "mod/sub"}, framework: "go", root: "mod", paths: []string{"./bare", "./sub"}},
		{words: []string{"mod/bare"}, wrong: "neither Python nor Go tests"},
		{words: []string{"git/pkg", "git/none"}, wrong: "neither Python nor Go tests"},
		{words: []string{"git/pkg", "git/none/..."}, framework: "go", root: "git", paths: []string{"./pkg", "./none/..."}},
		{words: []string{"work/a", "work/b/..."}, framework: "go", root: "work", paths: []string{"./a", "./b/..."}},
		{words: []string{"work/c"}, framework: "go", root: "work/c", paths: []string{"."}},
		{words: []string{"plain/tests"}, framework: "pytest", root: "plain/tests", paths: []string{"."}},
		{words: []string{"plain/tests"}, ask: Ask{Bundle: "plain"}, framework: "pytest", root: "plain", paths: []string{"tests"}},
		{words: []string{"git/run.sh", "git/script.py"}},
		{words: []string{"git/none"}, wrong: "neither Python nor Go tests"},
		{words: []string{"git/tests", "git/pkg"}, wrong: "name the --framework"},
		{words: []string{"git/tests", "git/run.sh"}, wrong: "is a program"},
		{words: []string{"git/tests", "plain/tests"}, wrong: "not inside"},
		{words: []string{"git/tests"}, ask: Ask{Bundle: "plain"}, wrong: "not inside --bundle"},
		{words: []string{"git/tests"}, ask: Ask{Framework: "nose"}, wrong: "--framework nose"},
		{words: []string{"git/missing.py"}, wrong: "there is no test file"},
	} {
		words := make([]string, len(c.words))
		for i, w := range c.words {
			words[i] = filepath.Join(dir, w)
			if below, ok := strings.CutSuffix(w, "/..."); ok {
				words[i] = filepath.Join(dir, below) + "/..."
			}
		}
		ask := c.ask
		ask.Words, ask.Args = words, c.rest
		if ask.Bundle != "" {
			ask.Bundle = filepath.Join(dir, ask.Bundle)
		}
		p, err := Find(ask)
		if c.wrong != "" {
			if err == nil || !strings.Contains(err.Error(), c.wrong) || labmesh.ReasonOf(err) != labmesh.Invalid {
				t.Errorf("%v: error %v, want %q", c.words, err, c.wrong)
			}
			continue
		}
		if err != nil {
			t.Errorf("%v: %v", c.words, err)
			continue
		}
		if p.Programs != (c.framework == "") || p.Framework != c.framework || c.framework != "" && p.Root != filepath.Join(dir, c.root) || !slices.Equal(p.Paths, c.paths) || !slices.Equal(p.Choose, c.choose) {
			t.Errorf("%v: %+v, want %s in %s with %v %v", c.words, p, c.framework, c.root, c.paths, c.choose)
		}
	}
}

func TestWhereAProjectHasItsPackages(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		files map[string]string
		want  string
	}{
		"as all tools look":      {map[string]string{"pyproject.toml": "[project]\nname = 'a'\n"}, "src"},
		"setuptools":             {map[string]string{"pyproject.toml": "[build-system]\n[tool.setuptools]\npackage-dir = {\"\" = \"lib\"}\n"}, "lib src"},
		"setuptools, found":      {map[string]string{"pyproject.toml": "[build-system]\n[tool.setuptools.packages.find]\nwhere = [\"lib\"]\n"}, "lib src"},
		"setuptools, later key":  {map[string]string{"pyproject.toml": "[project]\r\n[tool.setuptools.packages.find]\r\ninclude = [\r\n  'a',\r\n]\r\n\r\nwhere = ['lib']\r\n"}, "lib src"},
		"setuptools, in a line":  {map[string]string{"pyproject.toml": "[project]\n[tool.setuptools]\npackages = {find = {where = ['lib']}}\n"}, "lib src"},
		"where in another table": {map[string]string{"pyproject.toml": "[project]\n[tool.setuptools.packages.find]\n[tool.setuptools.package-data]\nwhere = ['a']\n"}, "src"},
		"setup.cfg":              {map[string]string{"setup.cfg": "[metadata]\nname = a\n[options]\npackage_dir =\n    = lib\npackages = find:\n[options.packages.find]\nwhere = lib\n"}, "lib lib src"},
		"setup.py":               {map[string]string{"setup.py": "from setuptools import setup, find_packages\nsetup(package_dir={'': 'lib'}, packages=find_packages('lib'))"}, "lib lib src"},
		"poetry":                 {map[string]string{"pyproject.toml": "[tool.poetry]\npackages = [{ include = \"a\", from = \"lib\" }]\n"}, "lib src"},
		"hatch":                  {map[string]string{"pyproject.toml": "[project]\n[tool.hatch.build.targets.wheel]\npackages = [\"lib/a\"]\n"}, "lib src"},
		"the project around":     {map[string]string{"pyproject.toml": "[project]\n", "tests/pyproject.toml": "[tool.black]\n"}, "src"},
		"a package called src":   {map[string]string{"pyproject.toml": "[project]\n", "src/__init__.py": ""}, ""},
		"settings of tools only": {map[string]string{"pyproject.toml": "[tool.black]\nline-length = 99\n", "setup.cfg": "[flake8]\n"}, ""},
		"a setting of towncrier": {map[string]string{"pyproject.toml": "[project]\n[tool.towncrier]\npackage_dir = 'src/a'\n", "src/a/__init__.py": ""}, "src"},
		"packages with a slash":  {map[string]string{"pyproject.toml": "[project]\n[tool.setuptools]\npackages = ['a/b']\n", "a/__init__.py": ""}, "src"},
		"a stray __init__.py":    {map[string]string{"setup.py": "setup(package_dir={'': 'app'})", "app/__init__.py": ""}, "app src"},
		"sources of a module":    {map[string]string{"setup.py": "setup(ext_modules=[Extension('a',\n  sources=['src/a.c'])])", "src/a.c": ""}, "src"},
		"no project":             {map[string]string{"a.py": ""}, ""},
	} {
		root := tree(t, c.files)
		var got []string
		dirs, _ := sourcesOf(root, "tests/test_a.py")
		for _, dir := range dirs {
			rel := must.Get(filepath.Rel(root, dir))(t)
			got = append(got, rel)
		}
		if text := strings.Join(got, " "); text != c.want {
			t.Errorf("%s: %q, want %q", name, text, c.want)
		}
	}
}

func TestAConfigurationKeepsNothingHereThatTestsImport(t *testing.T) {
	for text, want := range map[string]string{
		"import app.core":                       "app",
		"sys.path.insert(0, 'app')":             "app",
		"pytest_plugins = 'app.core'":           "app",
		"pytest_plugins = [\n  \"app.core\"\n]": "app",
		"pytest_plugins = []\nx = 'app.core'":   "",
	} {
		for config, too := range map[string]string{"pytest.ini": "pytest.ini tests ", "notes.txt": ""} {
			t.Chdir(tree(t, map[string]string{config: "", "tests/test_a.py": pytestFile, "tests/conftest.py": text, "app/core.py": "", "scripts/a.py": ""}))
			if got := strings.Join(must.Get(Find(Ask{Words: []string{"tests"}}))(t).Beside, " "); got != strings.TrimSpace(too+want) {
				t.Errorf("%s with %s: %q", text, config, got)
			}
		}
	}
}

func TestOutsideGitWhatPytestSearchesIsSent(t *testing.T) {
	for _, c := range []struct{ file, text, want string }{
		{"pytest.ini", "[pytest]\npythonpath = . lib/python tests/help gone ..\n", "pytest.ini tests lib/python"},
		{"pyproject.toml", "[tool.pytest.ini_options]\npythonpath = [\"lib\"]\n", "pyproject.toml tests lib"},
		{"tests/pytest.ini", "[pytest]\npythonpath = help ../lib\n", "tests/help lib"},
		{"tox.ini", "[other]\npythonpath = lib\n", ""},
	} {
		t.Chdir(tree(t, map[string]string{c.file: c.text, "tests/test_a.py": pytestFile, "tests/help/a.py": "", "lib/python/b.py": "", "data/big": ""}))
		if got := strings.Join(must.Get(Find(Ask{Words: []string{"tests/test_a.py"}}))(t).Beside, " "); got != c.want {
			t.Errorf("with %s: %q, want %q", c.file, got, c.want)
		}
	}
}

// TestOutsideGitAProjectHasItsSourcesSent, and not its data or its virtual environment.
func TestOutsideGitAProjectHasItsSourcesSent(t *testing.T) {
	for project, want := range map[string]string{
		"pyproject.toml": "_c.abi3.so flat one.py pyproject.toml src tests", "tests/pyproject.toml": "_c.abi3.so flat one.py tests", "data/pyproject.toml": "",
		"pytest.ini": "_c.abi3.so flat one.py pytest.ini tests", ".hypothesis/examples/a": ".hypothesis",
	} {
		t.Chdir(tree(t, map[string]string{
			project: "[project]\n", "tests/unit/test_a.py": pytestFile, "src/lib/a.py": "", "flat/__init__.py": "", "one.py": "", "_c.abi3.so": "",
			"data/big": "", "env/lib/b.py": "", "notes.txt": "",
		}))
		p := must.Get(Find(Ask{Words: []string{"tests/unit/test_a.py"}}))(t)
		if got := strings.Join(p.Beside, " "); got != want {
			t.Errorf("with %s: %q, want %q", project, got, want)
		}
	}
}

func TestADirectoryOfTemporaryFilesHidesNoModuleOfItsName(t *testing.T) {
	t.Chdir(tree(t, map[string]string{"tests/test_a.py": pytestFile, "tests.test_a/temp": "", "tests/test_b.py": pytestFile, "tests.test_b/test_c.py": pytestFile}))
	if got := must.Get(Find(Ask{Words: []string{"tests.test_a", "tests.test_b"}}))(t).Paths; !slices.Equal(got, []string{"tests/test_a.py", "tests.test_b"}) {
		t.Errorf("%q", got)
	}
}

// TestOutsideAProjectWhatTestsImportIsSent, and nothing else: the directory may be somebody's home.
func TestOutsideAProjectWhatTestsImportIsSent(t *testing.T) {
	for _, c := range []struct{ test, imports, want string }{
		{"test_a.py", "import os, calc as c", "calc.py units.py"},
		{"test_a.py", "from shop.cart import Cart", "shop units.py"},
		{"test_a.py", "from src import tool", "src"},
		{"test_a.py", "pytest.importorskip('units'); mock.patch(\"src.tool.run\")", "src units.py"},
		{"test_a.py", "from data import big", ""},
		{"test_a.py", "from . import units", "units.py"},
		{"test_a.py", "import ..units, .", ""},
		{"tests/test_a.py", "import json", ""},
		{"tests/test_a.py", "sys.path.insert(0, join(HERE, '..', 'src'))\nopen('data')", "src"},
		{"tests/test_a.py", "sys.path.append(\"../src/\"); sys.path.append('/data')", "src"},
		{"tests/test_a.py", "import helpers", "tests units.py"},
		{"tests/test_a.py", "from .helpers import x", "tests units.py"},
		{"shop/tests/test_a.py", "from ..cart import Cart", "shop units.py"},
		{"work/one/test_a.py", "import beside\nfrom . import beside", ""},
	} {
		t.Chdir(tree(t, map[string]string{
			c.test: c.imports + "\ndef test_a(): pass\n", "calc.py": "import units", "units.py": "", "private.py": "", "data/big": "", "src/tool.py": "",
			"shop/__init__.py": "", "shop/cart.py": "def f():\n    from units import kg", "tests/helpers.py": "import units", "work/one/beside.py": "",
		}))
		if got := strings.Join(must.Get(Find(Ask{Words: []string{c.test}}))(t).Beside, " "); got != c.want {
			t.Errorf("%s in %s: %q, want %q", c.imports, c.test, got, c.want)
		}
	}
	t.Setenv("PYTHONPATH", ".:src:work/one:/")
	if got := must.Get(Find(Ask{Words: []string{"work/one/test_a.py"}}))(t).Beside; !slices.Equal(got, []string{"src"}) {
		t.Errorf("with PYTHONPATH: %q", got)
	}
}

// TestOutsideGitWhatStaysHereIsNamed: a suite that makes a test of each file passes without them.
func TestOutsideGitWhatStaysHereIsNamed(t *testing.T) {
	t.Chdir(tree(t, map[string]string{"tests/test_a.py": pytestFile, "tests/data/a": "", "examples/b": "", ".hidden": "", "__pycache__/c": ""}))
	for words, want := range map[string]string{"tests/test_a.py": "tests/data", "tests": "examples", "tests examples": "", "tests tests/test_a.py examples": "", ".": ""} {
		p := must.Get(Find(Ask{Words: strings.Fields(words), Framework: "pytest"}))(t)
		if got := p.Unsent(); got != want {
			t.Errorf("%s: %q, want %q", words, got, want)
		}
	}
}

func TestWhatAnInstallationWroteGoesAlong(t *testing.T) {
	t.Parallel()
	for text, want := range map[string]string{
		"[tool.setuptools_scm]\nwrite_to = \"a/_version.py\"":  "p/a/_version.py ",
		"build.hooks.vcs.version-file = 'a/_version.py'":       "p/a/_version.py ",
		"setup(use_scm_version={'write_to': 'a/_version.py'})": "p/a/_version.py ",
		"use_scm_version={'write_to': join('a', 'v.py')}":      "p/**/*version.py ",
		"write_to = 'a/a_version.py'":                          "p/**/*version.py ",
		"version_file = 'a/keys.py'":                           "",
		"version_file = '../../version.py'":                    "",
	} {
		dir := tree(t, map[string]string{
			"version.py": "", "r/.git/HEAD": "", "r/p/pyproject.toml": "[project]\n" + text, "r/p/a/_version.py": "", "r/p/a/keys.py": "", "r/p/test_a.py": pytestFile,
		})
		p := must.Get(Find(Ask{Words: []string{filepath.Join(dir, "r/p/test_a.py")}}))(t)
		if got := strings.Join(p.Built, " "); got != want+"p/**/*.cpython-*.so p/**/*.pypy*.so p/**/*.abi3.so p/**/LC_MESSAGES/*.mo" {
			t.Errorf("%s: %q, want %q", text, got, want)
		}
	}
}

// TestExamplesThatHaveFailedGoAlong: a test of Hypothesis fails here with one, and would pass there by chance.
func TestExamplesThatHaveFailedGoAlong(t *testing.T) {
	dir := tree(t, map[string]string{".git/HEAD": "", "p/.hypothesis/examples/a/b": "", "p/test_a.py": pytestFile})
	t.Chdir(filepath.Join(dir, "p"))
	if p := must.Get(Find(Ask{Words: []string{"test_a.py"}}))(t); !slices.Contains(p.Built, "p/.hypothesis") || !slices.Contains(p.Built, "p/.hypothesis/**") {
		t.Errorf("%q", p.Built)
	}
}

// TestSourcesDoNotHideWhatWasBuiltOfThem: tests of a compiled module would fail, or not be collected at all.
func TestSourcesDoNotHideWhatWasBuiltOfThem(t *testing.T) {
	site := filepath.Join(tree(t, map[string]string{"site-packages/fast/sub/_c.abi3.so": "", "site-packages/pure/__init__.py": ""}), "site-packages")
	t.Setenv("PYTHONPATH", site)
	for name, c := range map[string]struct {
		files       []string
		dirs, built string
	}{
		"built and installed": {[]string{"src/fast/__init__.py"}, "", "fast"},
		"built in place":      {[]string{"src/fast/__init__.py", "src/fast/_c.so"}, "src", ""},
		"nothing to build":    {[]string{"src/pure/__init__.py"}, "src", ""},
	} {
		files := map[string]string{"pyproject.toml": "[project]\n"}
		for _, f := range c.files {
			files[f] = ""
		}
		p := Suite{Root: tree(t, files), Framework: "pytest", Paths: []string{"."}}
		if got := p.Project(t.Context()); strings.Join(got.Sources, " ") != c.dirs || strings.Join(got.Built, " ") != c.built {
			t.Errorf("%s: %+v", name, got)
		}
	}
}

// TestSourcesWhereTestsBeginAreKnownToLackWhatWasBuilt: they hide it, and may pass without it.
func TestSourcesWhereTestsBeginAreKnownToLackWhatWasBuilt(t *testing.T) {
	site := tree(t, map[string]string{"site-packages/fast/__init__.py": "", "site-packages/fast/_c.so": "", "site-packages/hooked/_c.so": ""})
	t.Setenv("PYTHONPATH", filepath.Join(site, "site-packages"))
	for file, want := range map[string]string{"fast/__init__.py": "fast", "hooked/__init__.py": "", "src/fast/__init__.py": ""} {
		p := Suite{Root: tree(t, map[string]string{"pyproject.toml": "[project]\n", file: ""}), Framework: "pytest", Paths: []string{"."}}
		t.Chdir(p.Root)
		if got := p.Project(t.Context()).Unbuilt; got != want {
			t.Errorf("%s: %q, want %q", file, got, want)
		}
	}
}

// TestSourcesAreAllThatPythonFindsInTheProject, whatever they are called, but for what belongs to Python itself.
func TestSourcesAreAllThatPythonFindsInTheProject(t *testing.T) {
	root := filepath.Join(tree(t, map[string]string{
		"my-packages/lib/python/a.py": "", "my-packages/b.zip": "", "my-packages/vendor/site-packages/c.py": "", "my-packages/env/lib/python3.12/site-packages/d.py": "",
	}), "my-packages")
	const want = "lib/python b.zip vendor/site-packages ."
	var path []string
	for dir := range strings.FieldsSeq(want + " env/lib/python3.12/site-packages gone ..") {
		path = append(path, filepath.Join(root, dir))
	}
	t.Setenv("PYTHONPATH", strings.Join(path, string(filepath.ListSeparator)))
	p := Suite{Root: root, Framework: "pytest", Paths: []string{"."}}
	if dirs := p.Project(t.Context()).Sources; strings.Join(dirs, " ") != want {
		t.Errorf("%q, want %s", dirs, want)
	}
}

// TestAnEggInfoCountsWhereTheCommandIsTyped, as for `python -m pytest`.
func TestAnEggInfoCountsWhereTheCommandIsTyped(t *testing.T) {
	p := Suite{Root: tree(t, map[string]string{"tool.egg-info/PKG-INFO": "Name: tool\nVersion: 1\n"}), Framework: "pytest", Paths: []string{"."}}
	t.Chdir(p.Root)
	if got := p.Project(t.Context()).Installed.Distributions; len(got) != 1 || got[0].Name != "tool" {
		t.Errorf("%+v", got)
	}
}

func TestAPythonThatTellsNothingIsNoticed(t *testing.T) {
	bin := t.TempDir()
	t.Setenv("PATH", bin)
	p := Suite{Root: tree(t, map[string]string{"pyproject.toml": "[project]\n", "src/a.py": ""}), Framework: "pytest", Paths: []string{"."}}
	if got := p.Project(t.Context()); got.Unasked != nil {
		t.Errorf("without one: %v", got.Unasked)
	}
	must.Do(t, os.Symlink("/bin/false", filepath.Join(bin, "python3")))
	if got := p.Project(t.Context()); got.Unasked == nil || !slices.Equal(got.Sources, []string{"src"}) {
		t.Errorf("%+v", got)
	}
}

func TestANamedPipeIsNotWaitedFor(t *testing.T) {
	t.Parallel()
	dir := tree(t, map[string]string{"test_a.py": pytestFile})
	for _, name := range []string{"test_0.py", "setup.py", "go.mod"} {
		must.Do(t, syscall.Mkfifo(filepath.Join(dir, name), 0o600))
	}
	p, err := Find(Ask{Words: []string{dir}})
	if err != nil || p.Framework != suiterun.Pytest || len(p.Project(t.Context()).Sources) > 0 || p.Imports()("a") != "a" {
		t.Errorf("%+v, %v", p, err)
	}
}

func TestLinkedDirectoriesHoldTests(t *testing.T) {
	t.Parallel()
	root := tree(t, map[string]string{"shared/test_s.py": pytestFile, "shared/deep/test_d.py": pytestFile, "tests/readme": "", "loop/readme": ""})
	for link, to := range map[string]string{"tests/linked": "../shared", "loop/self": ".", "loop/shared": filepath.Join(root, "shared"), "loop/gone": "none"} {
		must.Do(t, os.Symlink(to, filepath.Join(root, link)))
	}
	for _, dir := range []string{"tests", "tests/linked", "loop"} {
		of := must.Get(parseTarget(filepath.Join(root, dir), false))(t)
		framework, err := detectDir(of)
		if n := pythonTests(of); framework != "pytest" || err != nil || n != 2 {
			t.Errorf("%s: %s, %d files, %v", dir, framework, n, err)
		}
	}
}

// TestASuiteWithoutTestFilesCountsAsOne: else one interpreter would collect its doctests, and another run them.
func TestASuiteWithoutTestFilesCountsAsOne(t *testing.T) {
	t.Parallel()
	root := tree(t, map[string]string{"pytest.ini": "", "lib.py": ""})
	if p := must.Get(Find(Ask{Words: []string{root}, Args: []string{"--doctest-modules"}}))(t); p.Counted != 1 {
		t.Errorf("%d files", p.Counted)
	}
}

func TestPytestIsConfiguredToStop(t *testing.T) {
	t.Parallel()
	root := t.TempDir()
	for text, want := range map[string]int{
		"[pytest]\naddopts = --sw -q": 1, "[pytest]\naddopts = --stepwise-skip": 2, "[pytest]\naddopts = --swagger": 0,
		"[pytest]\naddopts = -ra -x\n": 1, "[pytest]\naddopts =\n    -q\n    --maxfail=4\n": 4, "[pytest]\naddopts = -q --maxfail 5": 5, "[pytest]\naddopts = -x --maxfail=3 -q": 3, "[pytest]\naddopts = ['--maxfail=3', '-x']": 1, "[pytest]\naddopts = --no-x\nother = -x\n": 0, "": 0, "[pytest]\naddopts = --maxfail=0": 0,
	} {
		must.Do(t, os.WriteFile(filepath.Join(root, "pytest.ini"), []byte(text), 0o600))
		if got := (&Suite{Root: root}).Settings("", nil).MaxFail; got != want {
			t.Errorf("%q: %d, want %d", text, got, want)
		}
	}
}

// TestSettingsAreThoseThatPytestTakes: of one file, and without its comments.
func TestSettingsAreThoseThatPytestTakes(t *testing.T) {
	t.Parallel()
	root := tree(t, map[string]string{
		"pytest.ini":       "[pytest]\naddopts = -q\n  # -x\n# max_warnings = 1\n  --cov=m\n",
		"tox.ini":          "[pytest]\naddopts = -x --junitxml=../r.xml\n",
		"a/pyproject.toml": "[tool.pytest]\naddopts = [\n  '--dist=loadfile',  # and not '-x' [yet]\n  '--max-warnings=2',\n]\n",
		"ab/setup.cfg":     "[metadata]\n",
		"c/pytest.toml":    "[pytest]\naddopts = \"\"\"\n--maxfail=2 --junit-xml 'out/r.xml'\n\"\"\"\n",
	})
	for _, c := range []struct {
		paths, file, override string
		want                  Settings
	}{
		{".", "", "", Settings{Covers: true}},
		{"a/t/test_a.py::test_it[/] a/u", "", "", Settings{Dist: "loadfile", MaxWarnings: "2"}},
		{"a ab", "", "", Settings{Covers: true}},
		{"ab", "", "", Settings{Covers: true}},
		{"c", "", "", Settings{MaxFail: 2, JUnit: "out/r.xml"}},
		{"a", "tox.ini", "", Settings{MaxFail: 1}},
		{".", "tox.ini", "addopts= max_warnings=7", Settings{MaxWarnings: "7"}},
	} {
		got := (&Suite{Root: root, Paths: strings.Fields(c.paths)}).Settings(c.file, strings.Fields(c.override))
		if got.Added = nil; !reflect.DeepEqual(got, c.want) {
			t.Errorf("%+v: %+v", c, got)
		}
	}
}

// TestImportPathsNamePackages, as go list prints them: each without those below it.
func TestImportPathsNamePackages(t *testing.T) {
	t.Chdir(tree(t, map[string]string{"go.mod": "module example.com/m\n", "a_test.go": goFile, "a/a_test.go": goFile, "a/test_a.py": pytestFile, "b/b_test.go": goFile}))
	p, err := Find(Ask{Words: strings.Fields("example.com/m example.com/m/a example.com/m/b/... example.com/m/a::TestA")})
	if err != nil || p.Framework != suiterun.Go || strings.Join(p.Paths, " ") != ".:: ./a:: ./b/... ./a::TestA" {
		t.Errorf("%s %q, %v", p.Framework, p.Paths, err)
	}
	for _, word := range []string{"example.com/m/c", "example.com/ma"} {
		if _, err := Find(Ask{Words: []string{word}}); err == nil {
			t.Errorf("%s is found", word)
		}
	}
}

func TestOutsideGitWhatTestsNameIsSent(t *testing.T) {
	for _, c := range []struct{ test, line, want string }{
		{"test_a.py", "open('rows.csv')", "rows.csv"},
		{"test_a.py", "subprocess.run(['sh', './run.sh'])", "run.sh"},
		{"test_a.py", "glob('data/*.json')", "data/a.json data/b.json"},
		{"test_a.py", "open('data/a.json'); listdir('data')", "data/a.json data"},
		{"test_a.py", "open('.env'); open('../up'); listdir('env'); open('env/lib/b'); open('large/set'); listdir('large')", ""},
		{"jobs/one/test_a.py", "Path(__file__).parent / 'mine.txt'", "jobs/one/mine.txt"},
		{"jobs/one/test_a.py", "path.exists('jobs')", ""},
		{"test_a.py", "np.loadtxt('rows.csv'); load(\"Werte März.txt\")", "Werte März.txt rows.csv"},
		{"test_a.py", "glob('data/**/*.json')\nx = 'env', '*.txt'", "data"},
		{"test_a.py", "run([python, 'tool.py'])", "tool.py calc.py"},
		{"test_a.py", "open('credentials.json'); load('server.key'); open('id_ed25519')", ""},
		{"test_a.py", "open('linked/a.json'); listdir('linked')", ""},
	} {
		root := tree(t, map[string]string{
			"up": "", "p/" + c.test: c.line + "\ndef test_a(): pass\n", "p/rows.csv": "", "p/run.sh": "", "p/data/a.json": "", "p/data/b.json": "", "p/.env": "",
			"p/env/pyvenv.cfg": "", "p/env/lib/b": "", "p/large/set": "", "p/jobs/one/mine.txt": "", "p/jobs/other": "",
			"p/Werte März.txt": "", "p/tool.py": "import calc", "p/calc.py": "", "p/credentials.json": "", "p/server.key": "", "p/id_ed25519": "",
		})
		t.Chdir(filepath.Join(root, "p"))
		must.Do(t, os.Truncate("large/set", guessedBytesMax+1))
		must.Do(t, os.Symlink("data", "linked"))
		p := must.Get(Find(Ask{Words: []string{c.test}}))(t)
		if taken := TakeNamed(&p, p.Uses().Paths); strings.Join(p.Beside, " ") != c.want || len(taken) != len(p.Beside) {
			t.Errorf("%s in %s: %q and %q, want %q", c.line, c.test, p.Beside, taken, c.want)
		}
	}
}

func TestWhatIsLinkedAmongTheTestsGoesAlong(t *testing.T) {
	for target, want := range map[string]string{"../../shared": "shared", "../../shared/test_b.py": "shared/test_b.py", "../test_a.py": "", "../..": "", "..": "", "../../../up": "", "../../.env": "", "gone": ""} {
		root := tree(t, map[string]string{"up": "", "p/tests/test_a.py": pytestFile, "p/tests/unit/data": "", "p/shared/test_b.py": pytestFile, "p/.env": ""})
		t.Chdir(filepath.Join(root, "p"))
		must.Do(t, os.Symlink(target, "tests/unit/link"))
		p := must.Get(Find(Ask{Words: []string{"tests"}}))(t)
		if TakeNamed(&p, p.Uses().Linked); strings.Join(p.Beside, " ") != want {
			t.Errorf("a link to %s: %q, want %q", target, p.Beside, want)
		}
	}
}

func TestOutsideGitACommandHasItsProjectOrWhatItsTestsImport(t *testing.T) {
	for _, c := range []struct {
		project string
		home    bool
		want    string
	}{
		{"package.json", false, ".mocharc.yml calc.js lib notes.txt package.json test .config/nextest.toml"},
		{"package.json", true, "calc.js"},
		{"other.json", false, "calc.js lib"},
	} {
		root := tree(t, map[string]string{
			c.project: "", "test/a.test.js": "require('../calc')\nimport b from \"../lib\"\nrequire('notes')", "calc.js": "", "lib/index.js": "",
			"notes.txt": "", ".mocharc.yml": "", ".npmrc": "", "credentials.json": "", "node_modules/a/b.js": "", "out/CMakeCache.txt": "", "large/set": "",
			".config/nextest.toml": "", ".config/other": "",
		})
		t.Chdir(root)
		t.Setenv("HOME", map[bool]string{true: root}[c.home])
		must.Do(t, os.Truncate("large/set", guessedBytesMax+1))
		p := must.Get(Find(Ask{Words: []string{"test/a.test.js"}, Command: []string{"mocha"}}))(t)
		if TakeNamed(&p, p.Uses().Paths); strings.Join(p.Beside, " ") != c.want {
			t.Errorf("%+v: %q", c, p.Beside)
		}
	}
}
