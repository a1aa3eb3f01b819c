package lab_test

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/labmesh/labmesh/internal/must"
	"github.com/labmesh/labmesh/lab"
)

const findsItsFiles = `import os, unittest
class T(unittest.TestCase):
    def test_files(self):
        self.assertEqual(sorted(os.listdir("pkg")), ["__init__.py", "_fast.abi3.so"])
        self.assertEqual(os.listdir(".hypothesis/examples"), ["failed"])
`

// TestASuiteFindsWhatWasBuiltHere, though it is ignored, and nothing else that is.
func TestASuiteFindsWhatWasBuiltHere(t *testing.T) {
	t.Parallel()
	if _, err := exec.LookPath("python3"); err != nil {
		t.Skip("no python3")
	}
	n, dir := start(t, lab.Config{Nodes: 1}).Nodes[0], t.TempDir()
	for name, text := range map[string]string{
		".gitignore": "*.so\nlocal.py\n", "pkg/__init__.py": "", "pkg/_fast.abi3.so": "", "pkg/local.py": "",
		".hypothesis/.gitignore": "*\n", ".hypothesis/examples/failed": "", "test_a.py": findsItsFiles,
	} {
		must.Do(t, os.MkdirAll(filepath.Dir(filepath.Join(dir, name)), 0o700))
		must.Do(t, os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600))
	}
	cmd := n.Command(within(t, 2*time.Minute), "test", "--framework", "unittest", ".")
	cmd.Dir = dir
	if out, err := cmd.CombinedOutput(); err != nil || !strings.Contains(string(out), "pkg/_fast.abi3.so and the like go along") {
		t.Errorf("%v\n%s", err, out)
	}
}

// TestTheRootOfASuiteIsCalledAsHere, whatever runs its tests.
func TestTheRootOfASuiteIsCalledAsHere(t *testing.T) {
	t.Parallel()
	if _, err := exec.LookPath("python3"); err != nil {
		t.Skip("no python3")
	}
	n, dir := start(t, lab.Config{Nodes: 1}).Nodes[0], filepath.Join(t.TempDir(), "my-tool")
	must.Do(t, os.Mkdir(dir, 0o700))
	for name, text := range map[string]string{
		"test_a.py": "import os, unittest\nclass T(unittest.TestCase):\n    def test_root(self): self.assertEqual(os.listdir('..'), ['my-tool'])\n",
		"go.mod":    "module a\n",
		"a_test.go": "package a\nimport (\"os\"; \"path/filepath\"; \"testing\")\n" +
			`func TestRoot(t *testing.T) { if dir, _ := os.Getwd(); filepath.Base(dir) != "my-tool" { t.Error(dir) } }`,
		"check.sh": `test -f ../my-tool/go.mod && echo '<testsuite><testcase name="root"/></testsuite>' >"$1"`,
	} {
		must.Do(t, os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600))
	}
	for _, args := range [][]string{{"test_a.py"}, {"./..."}, {"--command", "sh {file} {junit}", "check.sh"}} {
		cmd := n.Command(within(t, 3*time.Minute), append([]string{"test", "--bundle", "."}, args...)...)
		cmd.Dir = dir
		if out, err := cmd.CombinedOutput(); err != nil || !strings.Contains(string(out), "1 passed") {
			t.Errorf("%q: %v\n%s", args, err, out)
		}
	}
}

// TestAGuessOfUnittestSaysWhatItLeavesOut: the suite passes without those tests.
func TestAGuessOfUnittestSaysWhatItLeavesOut(t *testing.T) {
	t.Parallel()
	if _, err := exec.LookPath("python3"); err != nil {
		t.Skip("no python3")
	}
	n, dir := start(t, lab.Config{Nodes: 1}).Nodes[0], t.TempDir()
	const text = "import unittest\nclass T(unittest.TestCase):\n    def test_it(self): pass\nglobals()['test_made'] = lambda: 1 / 0\n"
	must.Do(t, os.WriteFile(filepath.Join(dir, "test_a.py"), []byte(text), 0o600))
	for framework, said := range map[string]bool{"": true, "unittest": false} {
		cmd := n.Command(within(t, 2*time.Minute), "test", "--framework="+framework, ".")
		cmd.Dir = dir
		if out, err := cmd.CombinedOutput(); err != nil || strings.Contains(string(out), "such as test_a.py::test_made: say with --framework") != said {
			t.Errorf("%q: %v\n%s", framework, err, out)
		}
	}
}

// TestThePathOfASuiteHasNoWordsOfItsTasks: a conftest.py often marks tests by "ui" or "e2e" in their whole path.
func TestThePathOfASuiteHasNoWordsOfItsTasks(t *testing.T) {
	t.Parallel()
	n, dir := start(t, lab.Config{Nodes: 1}).Nodes[0], t.TempDir()
	const check = `case "${PWD##*/attempts/}" in *ui*) exit 1; esac; echo '<testsuite><testcase name="path"/></testsuite>' >"$1"`
	must.Do(t, os.WriteFile(filepath.Join(dir, "check.sh"), []byte(check), 0o600))
	cmd := n.Command(within(t, 2*time.Minute), "test", "--command", "sh {file} {junit}", "check.sh")
	cmd.Dir = dir
	if out, err := cmd.CombinedOutput(); err != nil || !strings.Contains(string(out), "1 passed") {
		t.Errorf("%v\n%s", err, out)
	}
}

// TestASnapshotThatStaysOnTheWorkerIsNamed with a flag that brings it. Once it is here, nothing is said.
func TestASnapshotThatStaysOnTheWorkerIsNamed(t *testing.T) {
	t.Parallel()
	n, dir := start(t, lab.Config{Nodes: 1}).Nodes[0], t.TempDir()
	const check = `mkdir -p __snapshots__; echo 1 >__snapshots__/a.snap; echo '<testsuite><testcase name="a"/></testsuite>' >"$1"`
	must.Do(t, os.WriteFile(filepath.Join(dir, "check.sh"), []byte(check), 0o600))
	for i, flags := range [][]string{nil, {"--artifact", "**/__snapshots__/**"}, nil} {
		cmd := n.Command(within(t, 2*time.Minute), append([]string{"test", "--bundle", ".", "--command", "sh {file} {junit}", "check.sh"}, flags...)...)
		cmd.Dir = dir
		if out, err := cmd.CombinedOutput(); err != nil || strings.Contains(string(out), "__snapshots__/a.snap, which stay on the workers: --artifact '**/__snapshots__/**'") != (i == 0) {
			t.Errorf("run %d: %v\n%s", i+1, err, out)
		}
	}
}

// TestMakeBuildsWhatIsOutOfDateHere, and nothing else: a suite passed over a broken source, since its old product went along.
func TestMakeBuildsWhatIsOutOfDateHere(t *testing.T) {
	t.Parallel()
	if _, err := exec.LookPath("make"); err != nil {
		t.Skip("no make")
	}
	n, dir := start(t, lab.Config{Nodes: 1}).Nodes[0], t.TempDir()
	for i, file := range [][2]string{ // the oldest first, and against the order of their names
		{"z.in", "sound"}, {"y.stale", "old"}, {"x.fresh", "sound"}, {"a.in", "new"},
		{"Makefile", "all: y.stale x.fresh\ny.stale: a.in\n\tcp a.in $@\nx.fresh: z.in\n\tfalse\n"},
		{"check.sh", `make -s && grep new y.stale && echo '<testsuite><testcase name="built"/></testsuite>' >"${1:-/dev/null}"`},
		{"task.yaml", "type: custom\nbundle: .\nconfig: {name: sh, args: [check.sh]}\n"},
	} {
		must.Do(t, os.WriteFile(filepath.Join(dir, file[0]), []byte(file[1]), 0o600))
		must.Do(t, os.Chtimes(filepath.Join(dir, file[0]), time.Time{}, time.Unix(int64(i), 0)))
	}
	for _, args := range [][]string{
		{"test", "--bundle", ".", "--command", "sh {file} {junit}", "check.sh"},
		{"test", "--bundle", ".", "--setup", "touch other", "--command", "sh {file} {junit}", "check.sh"},
		{"run", "--bundle", ".", "--", "sh", "check.sh"},
		{"run", "--bundle", ".", "--setup", "make", "--", "grep", "new", "y.stale"},
		{"sweep", "--bundle", ".", "--env", "REPORT=r.xml", "--set", "x=1,2", "--", "sh", "-c", `sh check.sh "{x}$REPORT" && test -f {x}r.xml`},
		{"submit", "--wait", "-f", "task.yaml"},
	} {
		cmd := n.Command(within(t, 2*time.Minute), args...)
		cmd.Dir = dir
		if out, err := cmd.CombinedOutput(); err != nil {
			t.Errorf("%q: %v\n%s", args, err, out)
		}
	}
}
