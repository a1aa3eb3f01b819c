package detect

import (
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/labmesh/labmesh/internal/must"
)

type texts = map[string]string

// enter goes to a new work tree with these files.
func enter(t *testing.T, files texts) {
	t.Helper()
	t.Chdir(t.TempDir())
	must.Do(t, os.Mkdir(".git", 0o700))
	for name, text := range files {
		must.Do(t, os.MkdirAll(filepath.Dir(name), 0o700))
		must.Do(t, os.WriteFile(name, []byte(text), 0o600))
	}
}

const (
	aCase     = "import unittest\nclass A(unittest.TestCase):\n    def test_a(self): pass\n"
	aMixin    = "class TestMix:\n    def test_a(self): pass\n"
	aFunction = "def test_a(): pass\n"
	aDoctest  = "'''\n>>> 1\n2\n'''\n"
)

func TestWhatIsNamedRunsByItsFramework(t *testing.T) {
	for name, c := range map[string]struct {
		files        texts
		words        string
		want, leaves string // the framework and its paths, "" for a program; what is said not to run
	}{
		"a module of doctests":   {texts{"pytest.ini": "[pytest]\naddopts = --doctest-modules", "m.py": aDoctest}, "m.py", "pytest m.py", ""},
		"one that runs them":     {texts{"pytest.ini": "[pytest]\naddopts = --doctest-modules", "m.py": aDoctest + "main()\n"}, "m.py", "", ""},
		"functions of own names": {texts{"tox.ini": "[pytest]\npython_functions = check", "m.py": "def check_a(): pass"}, "m.py", "pytest m.py", ""},
		"files of a directory":   {texts{"tox.ini": "[pytest]\npython_files = spec/*.py", "spec/conftest.py": "", "spec/a.py": ""}, "spec/a.py", "pytest spec/a.py", ""},
		"imported cases":         {texts{"all.py": "from a import A", "a.py": aCase}, "all.py", "unittest all.py", ""},
		"imported functions":     {texts{"all.py": "from a import *", "a.py": aFunction}, "all.py", "pytest all.py", ""},
		"a check of imports":     {texts{"pytest.ini": "", "smoke.py": "from a import b", "a.py": aCase}, "smoke.py", "", ""},
		"cases of a package":     {texts{"t/__init__.py": aCase}, ".", "unittest .", ""},
		"those that it imports":  {texts{"p/tests/__init__.py": "from .smoke import A", "p/tests/smoke.py": aCase}, ".", "unittest .", ""},
		"beside pytest":          {texts{"tests/__init__.py": "from .smoke import *", "tests/smoke.py": aCase, "tests/test_a.py": aFunction}, ".", "pytest .", "tests/__init__.py"},
		"from files of pytest":   {texts{"tests/__init__.py": "from .test_a import A", "tests/test_a.py": aCase + aFunction}, ".", "pytest .", ""},
		"cases for its users":    {texts{"testing/__init__.py": "from .base import A", "testing/base.py": aCase, "go.mod": "module m", "a_test.go": ""}, ".", "go .", ""},
		"its function":           {texts{"t/__init__.py": "import unittest\ndef suite(): pass"}, "t.suite", "unittest t/__init__.py::suite", ""},
		"a package in src":       {texts{"src/p/test_a.py": aFunction}, "p", "pytest src/p", ""},
		"a helper among tests":   {texts{"test_a.py": aCase, "util.py": "X = 1"}, "test_a.py util.py", "unittest test_a.py util.py", ""},
		"all files of Go":        {texts{"a.go": "package a\nfunc TestNo() {}", "b_test.go": "package a", "a_test.go": "package a\nfunc TestA() {}"}, "a.go a_test.go b_test.go", "go .::TestA", ""},
		"a base without tests":   {texts{"base_test.py": "class B(unittest.TestCase): pass", "testa.py": aCase}, ".", "unittest .", ""},
		"a mixin":                {texts{"test_a.py": aMixin + "class A(\n  TestMix, unittest.TestCase,\n): pass"}, ".", "unittest .", ""},
		"one of another file":    {texts{"test_a.py": aMixin, "test_b.py": "from test_a import TestMix as M\nclass A(M, TestCase): pass"}, ".", "unittest .", ""},
		"one that is not mixed":  {texts{"test_a.py": aMixin + aCase}, ".", "pytest .", ""},
		"plain bases":            {texts{"b.py": aMixin + aCase, "test_a.py": "from . import b\nclass C(ABC): pass\nclass TestA(b.TestMix, C): pass\n" + aCase}, ".", "pytest .", ""},
		"bases in a circle":      {texts{"test_a.py": "from test_a import *\nclass TestA(TestB, X): pass\nclass TestB(TestA): pass\n" + aCase}, ".", "unittest .", ""},
		"a class under test":     {texts{"b.py": aMixin, "test_a.py": "from b import TestMix\n" + aCase}, ".", "unittest .", ""},
		"mixed with another":     {texts{"test_a.py": aMixin + "class TestB(TestMix, lib.Async): pass"}, ".", "pytest .", ""},
		"a helper function":      {texts{"test_a.py": "def test_file(name): pass\n" + aCase + "X = test_file(1)"}, ".", "unittest .", ""},
		"one with a fixture":     {texts{"test_a.py": "def test_a(tmp_path): pass\n" + aCase}, ".", "pytest .", ""},
		"pytest among imports":   {texts{"test_a.py": "import os, pytest\n" + aCase}, ".", "pytest .", ""},
		"a module's namesake":    {texts{"go.mod": "module m", "a_test.go": "", "m": "", "b/b_test.go": ""}, "m m/b", "go .:: ./b::", ""},
		"modules of a workspace": {texts{"go.work": "use .\nuse ./b", "go.mod": "module m", "m/a_test.go": "", "b/go.mod": "module m/b", "b/b_test.go": ""}, "m/...", "go ./... ./b/...", ""},
		"files of both":          {texts{"t/a_test.py": aCase, "t/testb.py": aCase}, "t", "pytest t", "t/testb.py"},
		"and pytest is set up":   {texts{"pytest.ini": "", "t/a_test.py": aCase, "t/testb.py": aCase}, "t", "pytest t", ""},
		"load_tests":             {texts{"test_a.py": aFunction + "def load_tests(*a): pass"}, "test_a.py", "pytest test_a.py", "of test_a.py"},
		"a runner":               {texts{"run.py": aCase + "if __name__ == '__main__':\n  l.discover('.')"}, "run.py", "unittest run.py", "__main__"},
	} {
		enter(t, c.files)
		p, err := Find(Ask{Words: strings.Fields(c.words)})
		got := strings.TrimSpace(string(p.Framework) + " " + strings.Join(p.Paths, " "))
		if err != nil || got != c.want || !strings.Contains(p.Unrun, c.leaves) || (p.Unrun == "") != (c.leaves == "") {
			t.Errorf("%s: %q, %q, %v", name, got, p.Unrun, err)
		}
	}
}

func TestChoicesReachTheFrameworkWhole(t *testing.T) {
	enter(t, texts{"a/test_a.py": aCase})
	p, err := Find(Ask{Words: []string{"."}, Keywords: []string{"x", "", "a", "b"}})
	if got := strings.Join(p.Choose, " "); err != nil || got != "-k a -k b" || p.Framework != "unittest" {
		t.Errorf("%s gets %q, %v", p.Framework, got, err)
	}
	if got := p.FromRoot("./a/"); got != "a/" {
		t.Errorf("--deselect gets %q, with which other directories begin too", got)
	}
}

func TestTestPathsAreThoseOfPytest(t *testing.T) {
	for want, files := range map[string]texts{
		"":             {"tox.ini": "[pytest]\n[other]\ntestpaths = a"},
		"a":            {"pyproject.toml": "[tool.pytest-watcher]\n", "setup.cfg": "[tool:pytest]\ntestpaths: a gone\nb = b"},
		"b|a|c d":      {"pytest.ini": "[pytest]\r\ntestpaths =\r\n  b\r\n# a/t\r\n\r\n  a 'c d'\r\nx = a"},
		"c d|a|b":      {"pyproject.toml": "[tool.pytest.ini_options]\ntestpaths = [\n'c d', # 'a'\n \"[ab]\",\n]"},
		"a|b":          {"pyproject.toml": "[tool.pytest]\nini_options.testpaths = \"a b\""},
		"a/t|b/c/t":    {"pytest.toml": "[pytest]\ntestpaths = ['**/t']"},
		"a|pkg.module": {"pyproject.toml": "[tool.pytest.ini_options]\naddopts = \"-m \\\"not x\\\" --pyargs\"\ntestpaths = ['a', 'pkg.module']"},
	} {
		maps.Copy(files, texts{"a/t/x": "", "b/c/t/x": "", ".tox/t/x": "", "c d/x": ""})
		enter(t, files)
		if got := strings.Join(TestPaths("", nil, false), "|"); got != want {
			t.Errorf("%q, want %q", got, want)
		}
		if got := strings.Join(TestPaths("", []string{"testpaths=b"}, false), "|"); got != "b" {
			t.Errorf("with -o: %q", got)
		}
	}
}

func BenchmarkFindAmongCasesWithABase(b *testing.B) {
	dir := b.TempDir()
	text := "from base import Base\n" + strings.Repeat("class TestA(Base):\n"+strings.Repeat("    def test_a(self): pass\n", 20), 10) + aCase
	for i := range 50 {
		must.Do(b, os.WriteFile(filepath.Join(dir, fmt.Sprintf("test_%d.py", i)), []byte(text), 0o600))
	}
	for b.Loop() {
		must.Get(Find(Ask{Words: []string{dir}}))(b)
	}
}
