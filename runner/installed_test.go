package runner_test

import (
	osexec "os/exec"
	"path/filepath"
	"testing"

	"github.com/labmesh/labmesh"
	"github.com/labmesh/labmesh/runner/suite"
)

const usesItsInstallation = `
import os, subprocess, sys, unittest, lab.tools
from importlib.metadata import version
class Case(unittest.TestCase):
    def test_version(self):
        self.assertEqual((version("my.tool"), version("there")), ("1.2+g3", "1"))
        self.assertNotIn("MESH_TEST_INSTALLED", os.environ)
        self.assertEqual(lab.tools.__file__, os.path.abspath("lib/__init__.py"))
    def test_script(self):
        ran = subprocess.run(["my-tool", "a b"], stdout=subprocess.PIPE, cwd="/", env={"PATH": os.environ["PATH"], "PYTHONDONTWRITEBYTECODE": "1"})
        self.assertEqual((ran.returncode, ran.stdout), (3, b"1.2+g3 a b\n"))
        self.assertEqual([subprocess.check_output(name, env=dict(os.environ, PYTHONDONTWRITEBYTECODE="1")) for name in ("in-python", "in-sh")], [b"__main__ True\n", b"sh\n"])
    def test_children(self):
        code = "import importlib.metadata as m, lab.tools, my_tool, os, sys; assert len(set(sys.path)) == len(sys.path); print(m.version('my.tool'), sys.prefix, os.environ.get('PYTHONPATH'))"
        for python, env in ([sys.executable], {}), (["python3"], dict(os.environ, PYTHONPATH=".", PATH=os.path.dirname(sys.executable))), ([sys.executable, "-W", "error", "-uI"], {"PYTHONPATH": os.environ["PYTHONPATH"]}):
            said = subprocess.check_output(python + ["-Bc", code], env=env, cwd="/", text=True, stderr=subprocess.STDOUT)
            self.assertEqual(said, "1.2+g3 %s %s\n" % (sys.prefix, env.get("PYTHONPATH")))
        self.assertEqual(os.spawnve(os.P_WAIT, sys.executable, [sys.executable, "-c", code], {}), 0)
    def test_plugin(self):
        self.assertEqual("my_plugin" in sys.modules, "pytest" in sys.modules)
`

// TestAProjectIsInstalledAsAtHome, on a worker that has another version of it, or none.
func TestAProjectIsInstalledAsAtHome(t *testing.T) {
	t.Parallel()
	needPytest(t)
	tree := map[string]string{"test_a.py": usesItsInstallation, "src/my_plugin.py": "", "lib/__init__.py": "",
		"src/my_tool.py":                     "import sys, importlib.metadata as m\nclass Cli:\n    def main(): print(m.version('my_tool'), sys.argv[1]); return 3\n",
		"bin/in-python":                      "#!/no/python\nfrom __future__ import division\nimport my_tool, sys\nprint(__name__, __file__ == sys.argv[0])\n",
		"bin/in-sh":                          "#!/bin/sh\necho sh\n",
		"src/my_tool-0.9.dist-info/METADATA": "Name: my.tool\nVersion: 0.9\n",
		"src/there-1.dist-info/METADATA":     "Name: there\nVersion: 1\n",
	}
	const installed = `{"packages": {"lab.tools": "lib"}, "distributions": [{"name": "there", "version": "1", "metadata": "", "entry_points": ""}, {"name": "my.tool", "version": "1.2+g3", "metadata": "Name: my.tool\nVersion: 1.2+g3\n",
		"scripts": ["bin/in-python", "bin/ignored", "bin/in-sh"], "entry_points": "[console_scripts]\nmore = a:b [extra]\nmy-tool = my_tool:Cli.main\n\n[pytest11]\nmine = my_plugin\n"}]}`
	b := newBed(t)
	for _, f := range []suite.Framework{suite.Pytest, suite.Unittest} {
		a := b.attempt(t, tree, suite.Config{Framework: f, Paths: ids("."), Share: &suite.Share{Parts: 1}})
		a.Task.Spec.Env = map[string]string{"PYTHONPATH": "src", "MESH_TEST_INSTALLED": installed}
		if c := b.run(t, a); c.result.Passed != 4 {
			t.Errorf("%s:\n%s%+v", f, c.verdicts(), c.cases)
		}
	}
}

// TestADistributionSaysWhatItHasAndWhereItCameFrom. By that pytest 9.2 rewrites the asserts of a plugin.
func TestADistributionSaysWhatItHasAndWhereItCameFrom(t *testing.T) {
	t.Parallel()
	needPytest(t)
	tree := map[string]string{"a é/mine/__init__.py": "", "a é/mine/plugin.py": "def same(a, b): assert a == b\n", "test_a.py": `
import importlib.metadata as m, json, pathlib, pytest, mine.plugin
def test_rewritten():
    with pytest.raises(AssertionError, match="1 == 2" if pytest.version_tuple >= (9, 2) else None): mine.plugin.same(1, 2)
def test_modules(): assert m.distribution("copied").read_text("top_level.txt").split() == ["a", "b"]
@pytest.mark.parametrize("name, info", [("plugin", {"editable": True}), ("dev", {"editable": True}), ("copied", {})])
def test_origin(name, info):
    assert json.loads(m.distribution(name).read_text("direct_url.json")) == {"url": pathlib.Path("a é").resolve().as_uri(), "dir_info": info}
`}
	b := newBed(t)
	a := b.attempt(t, tree, suite.Config{Framework: suite.Pytest, Paths: ids("test_a.py"), Share: &suite.Share{Parts: 1}})
	a.Task.Spec.Env = map[string]string{"PYTHONPATH": "a é", "MESH_TEST_INSTALLED": `{"distributions": [
		{"name": "plugin", "version": "1", "metadata": "Name: plugin\nVersion: 1\n", "entry_points": "[pytest11]\nmine = mine.plugin\n", "from": "a é"},
		{"name": "dev", "version": "1", "metadata": "Name: dev\nVersion: 1\n", "entry_points": "", "from": "a é", "editable": true},
		{"name": "copied", "version": "1", "metadata": "Name: copied\nVersion: 1\n", "entry_points": "", "from": "a é", "top_level": ["a", "b"]}]}`}
	if c := b.run(t, a); c.result.Passed != 5 {
		t.Errorf("%+v", c.cases)
	}
}

const findsBoth = `
import os, subprocess, sys, unittest
import calendar, mine, space.part, theirs
class Case(unittest.TestCase):
    def test_here(self):
        self.assertEqual((calendar.isleap(2024), mine.OF, space.part.OF, theirs.OF), (True, "project", "project", "worker"))
        self.assertNotIn("MESH_TEST_LATE", os.environ)
        self.assertNotIn(os.path.abspath("src"), sys.path)  # else a conftest.py would not put it first
    def test_place(self):
        self.assertEqual(mine.__file__, os.path.abspath("src/mine/__init__.py"))
    def test_child(self):
        code = "import calendar, extra, mine, theirs; print(calendar.isleap(2024), mine.OF, theirs.OF)"
        self.assertEqual(subprocess.check_output("'%s' -Bc '%s'" % (sys.executable, code), shell=True, cwd="/"), b"True project worker\n")
`

// TestLateSourcesHideNoModule but another version of the project.
func TestLateSourcesHideNoModule(t *testing.T) {
	t.Parallel()
	needPytest(t)
	tree := map[string]string{"test_a.py": findsBoth, "src/types.py": "", "src/calendar.py": "", "src/extra.py": "",
		"src/space/part.py": "OF = 'project'", "src/theirs.py": "OF = 'project'", "src/mine/__init__.py": "OF = 'project'"}
	b := newBed(t)
	site := siteOf(t, map[string]string{"theirs.py": "OF = 'worker'", "mine.py": "OF = 'worker'", "space/part.py": "OF = 'worker'"})
	for _, f := range []suite.Framework{suite.Pytest, suite.Unittest} {
		a := b.attempt(t, tree, suite.Config{Framework: f, Paths: ids("test_a.py"), Share: &suite.Share{Parts: 1}})
		a.Task.Spec.Env = map[string]string{"PYTHONPATH": "src:" + site, "MESH_TEST_LATE": `[{"dir": "src", "yields": ["calendar", "theirs", "types"], "guessed": true}, {"dir": "ignored", "yields": ["a"]}]`}
		if c := b.run(t, a); c.result.Passed != 3 {
			t.Errorf("%s:\n%s%+v", f, c.verdicts(), c.cases)
		}
	}
}

// TestCoverageLacksTheScriptsThatWereMadeForTheProject: at home they are among what is installed.
func TestCoverageLacksTheScriptsThatWereMadeForTheProject(t *testing.T) {
	t.Parallel()
	needPlugin(t, "pytest_cov")
	tree := map[string]string{"test_a.py": "import subprocess\ndef test_a(): subprocess.check_call('tool')\n", "cli.py": "def main(): pass\n", ".coveragerc": "[run]\npatch = subprocess\nomit = /usr/*, /etc/*\n"}
	b := newBed(t)
	a := b.attempt(t, tree, suite.Config{Framework: suite.Pytest, Args: ids("--cov"), Cases: ids("test_a.py::test_a")})
	a.Task.Spec.Env = map[string]string{"MESH_TEST_INSTALLED": `{"distributions": [{"name": "tool", "version": "1", "metadata": "", "entry_points": "[console_scripts]\ntool = cli:main\n"}]}`}
	b.run(t, a)
	const program = "import coverage, sys; d = coverage.CoverageData(sys.argv[1]); d.read(); print(*sorted(d.measured_files()))"
	if out, err := osexec.CommandContext(t.Context(), pythonWithPytest(), "-c", program, filepath.Join(a.Keep(), "coverage.0")).CombinedOutput(); string(out) != "cli.py test_a.py\n" {
		t.Errorf("%v: %s", err, out)
	}
}

func TestAVersionFileIsWrittenWhereTheSourcesLackIt(t *testing.T) {
	t.Parallel()
	needPytest(t)
	tree := map[string]string{"a/__init__.py": "", "b/_version.py": "of = 'sources'\n",
		"test_a.py": "import a._version, b._version\ndef test_a(): assert (a._version.of, b._version.of) == ('installation', 'sources')\n"}
	b := newBed(t)
	a := b.attempt(t, tree, suite.Config{Framework: suite.Pytest, Cases: ids("test_a.py::test_a")})
	a.Task.Spec.Env = map[string]string{"MESH_TEST_INSTALLED": `{"versions": {"a/_version.py": "of = 'installation'", "b/_version.py": "of = 'installation'", "gone/_version.py": ""}}`}
	b.run(t, a).want(t, "test_a.py::test_a", labmesh.TestPassed, "")
}

func TestAnEmptyPythonPathIsNone(t *testing.T) {
	t.Parallel()
	needPytest(t)
	b := newBed(t)
	a := b.attempt(t, map[string]string{"test_a.py": "import os\ndef test_a(): assert 'PYTHONPATH' not in os.environ\n"}, suite.Config{Framework: suite.Pytest, Cases: ids("test_a.py::test_a")})
	a.Task.Spec.Env = map[string]string{"PYTHONPATH": ""}
	if c := b.run(t, a); c.result.Passed != 1 {
		t.Errorf("%+v", c.cases)
	}
}
