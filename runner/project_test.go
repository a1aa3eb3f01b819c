package runner_test

import (
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"github.com/labmesh/labmesh"
	"github.com/labmesh/labmesh/internal/must"
	"github.com/labmesh/labmesh/runner/suite"
)

// asserts runs one test of pytest with such a body. A shell prepares its directory.
func asserts(t *testing.T, prepare, body string, env map[string]string, args ...string) {
	t.Helper()
	needPytest(t)
	b := newBed(t)
	tree := map[string]string{"test_a.py": "import os, subprocess, sys\nenv, here = os.environ, os.getcwd()\ndef test_a():\n    " + body}
	a := b.attempt(t, tree, suite.Config{Framework: suite.Pytest, Cases: []string{"test_a.py::test_a"}, Args: args})
	a.Task.Spec.Env = env
	cmd := exec.CommandContext(t.Context(), "sh", "-ec", prepare)
	cmd.Dir = a.Work()
	must.Do(t, cmd.Run())
	b.run(t, a).want(t, "test_a.py::test_a", labmesh.TestPassed, "")
}

func TestTestsSearchDirectoriesOfTheirProject(t *testing.T) {
	t.Parallel()
	asserts(t, "mkdir bin last; echo 'echo own' >bin/sort; cp bin/sort last/uniq; cp bin/sort last/tool; chmod +x */*",
		`assert subprocess.check_output("cd /; sort; uniq /dev/null; tool", shell=True) == b"own\nown\n" and env["RUBYLIB"] == here + "/lib"`,
		map[string]string{"MESH_TEST_PATH": "bin:...:last", "MESH_TEST_RUBYLIB": "lib:..."})
}

func TestPathsFromHomeLeadToTheCopyWhereAWorkerLacksThem(t *testing.T) {
	t.Parallel()
	home := filepath.Join(t.TempDir(), "p+")
	env := map[string]string{labmesh.HomeVariable: home, "DATA": home + ":" + home + "/a", "OTHER": home + "2 /mnt" + home + " " + home + "/new"}
	asserts(t, "touch a 'b c'", `assert env["DATA"] == f"{here}:{here}/a" and here not in env["OTHER"] and [one for one in sys.argv if here in one] == [f"--junit-prefix={here}/b c"]`,
		env, "--junit-prefix="+home+"/b c", "--junit-prefix", "xml:"+home+"/a")
	must.Do(t, os.Mkdir(home, 0o700))
	asserts(t, ":", `assert here not in env["DATA"]`, env)
}

func TestGitFindsTheFilesOfACopyUnchanged(t *testing.T) {
	t.Parallel()
	needProgram(t, "git")
	asserts(t, "git init -q; git add .; touch -t 202001010000 test_a.py", `subprocess.check_call("git diff-files --quiet".split())`, nil)
}

func TestTestsHaveTheStackThatIsAskedFor(t *testing.T) {
	t.Parallel()
	asserts(t, ":", `assert subprocess.check_output("ulimit -s", shell=True) == b"7000\n"`, map[string]string{labmesh.StackVariable: "7000"})
}
