package lab_test

import (
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"testing"
	"time"

	"github.com/labmesh/labmesh/internal/must"
	"github.com/labmesh/labmesh/lab"
)

// typedIn runs labmesh in a directory, wants an exit code of it, and returns what it printed.
func typedIn(t *testing.T, n *lab.Node, dir string, code int, args ...string) (stdout, stderr string) {
	t.Helper()
	var out, errs strings.Builder
	cmd := n.Command(within(t, 3*time.Minute), args...)
	cmd.Dir, cmd.Stdout, cmd.Stderr = dir, &out, &errs
	if err := cmd.Run(); cmd.ProcessState.ExitCode() != code {
		t.Fatalf("%v: %v, want %d:\n%s%s", args, err, code, &errs, &out)
	}
	return strings.TrimSpace(out.String()), errs.String()
}

// projectOf is a directory with these files.
func projectOf(t *testing.T, files map[string]string) string {
	t.Helper()
	dir := t.TempDir()
	for name, text := range files {
		must.Do(t, os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600))
	}
	return dir
}

// TestAFilterOfACommandFailsASuiteOnlyWhereItLeavesNoTestAtAll: pytest ends with 5 for each file without one.
func TestAFilterOfACommandFailsASuiteOnlyWhereItLeavesNoTestAtAll(t *testing.T) {
	t.Parallel()
	pythonFor(t, "pytest")
	n := start(t, lab.Config{Nodes: 1}).Nodes[0]
	dir := projectOf(t, map[string]string{"test_a.py": "import pytest\ndef test_good(): pass\ndef test_absent(): pytest.skip()\n", "test_b.py": "def test_bad(): assert 0\n"})
	for filter, code := range map[string]int{"good": 0, "absent": 0, "bad": 1, "nothing": 1} {
		id, _ := typedIn(t, n, dir, 0, "test", "--detach", "--command", "/usr/bin/python3 -m pytest -k "+filter+" --junitxml {junit} {file}", "test_a.py", "test_b.py")
		if page, said := typedIn(t, n, dir, code, "test", "--follow", id); strings.Contains(page, "with errors") || strings.Contains(said, "check its filter") != (filter == "nothing") {
			t.Errorf("-k %s:\n%s\n%s", filter, page, said)
		}
		typedIn(t, n, dir, code, "wait", id)
	}
}

// TestTooLittleCoverageFailsASuiteThatNobodyFollows: pytest alone counts 8 of 10 statements and branches.
func TestTooLittleCoverageFailsASuiteThatNobodyFollows(t *testing.T) {
	t.Parallel()
	pythonFor(t, "pytest_cov")
	n := start(t, lab.Config{Nodes: 1, Slots: 2}).Nodes[0]
	dir := projectOf(t, map[string]string{
		"pytest.ini": "[pytest]\naddopts = --cov=m --cov-branch\n",
		"m.py":       "def f(n):\n    if n == 1:\n        return 1\n    if n == 2:\n        return 2\n    return 3\n",
		"test_a.py":  "import m, time\ndef test_it(): time.sleep(m.f(1))\n",
		"test_b.py":  "import m, time\ndef test_it(): time.sleep(m.f(2))\n",
	})
	for code, required := range []string{"80", "81"} {
		id, _ := typedIn(t, n, dir, 0, "test", "--detach", ".", "--", "--cov-fail-under", required)
		typedIn(t, n, dir, code, "wait", id)
		if code == 0 {
			continue
		}
		if _, said := typedIn(t, n, t.TempDir(), 1, "test", "--follow", id); !strings.Contains(said, "80.00 % is less than the 81 %") {
			t.Errorf("followed without the sources:\n%s", said)
		}
	}
}

func TestWhoFollowsASuiteGetsItsFiles(t *testing.T) {
	t.Parallel()
	n := start(t, lab.Config{Nodes: 1, Slots: 1}).Nodes[0]
	dir := projectOf(t, map[string]string{
		"go.mod":    "module m\ngo 1.21\n",
		"m.go":      "package m\nimport \"os\"\nfunc F() { os.WriteFile(\"made\", []byte(\"by m.go\"), 0o600) }\n",
		"m_test.go": "package m\nimport \"testing\"\nfunc TestF(*testing.T) { F() }\n",
	})
	profile := filepath.Join(t.TempDir(), "c.out")
	_, said := typedIn(t, n, dir, 0, "test", "--detach", "--artifact", "made", ".", "--", "-coverprofile="+profile)
	follow := strings.Fields(strings.Split(said, "`")[1])[1:]

	key, _ := typedIn(t, n, dir, 0, "key", "create", "--role", "operator")
	typedIn(t, n, t.TempDir(), 0, append([]string{"--api-key", key}, follow...)...)
	if _, err := os.Stat(profile); err == nil {
		t.Error("the submitter has chosen a place outside of the directory of who follows")
	}
	typedIn(t, n, dir, 0, follow...)
	for _, file := range []string{profile, filepath.Join(dir, "made")} {
		if text, err := os.ReadFile(file); !strings.Contains(string(text), "m.go") {
			t.Errorf("%s: %q, %v", file, text, err)
		}
	}
}

func TestCoverageThatACrashLostIsExplained(t *testing.T) {
	t.Parallel()
	pythonFor(t, "pytest_cov")
	n := start(t, lab.Config{Nodes: 1, Slots: 1}).Nodes[0]
	dir := projectOf(t, map[string]string{".labmesh-quarantine": "*::test_b\n", "test_a.py": "import os\ndef test_a(): pass\ndef test_b(): os._exit(3)\ndef test_c(): pass\n"})
	if _, said := typedIn(t, n, dir, 0, "test", ".", "--", "--cov=."); !strings.Contains(said, "may lack the tests that ran before test_a.py::test_b") {
		t.Error(said)
	}
}

func TestBytecodeComesBackOnlyByName(t *testing.T) {
	t.Parallel()
	pythonFor(t, "pytest")
	n := start(t, lab.Config{Nodes: 1, Slots: 1}).Nodes[0]
	for pattern, want := range map[string]string{"**": "made", "*.pyc": "__pycache__"} {
		dir, back := projectOf(t, map[string]string{"test_a.py": "def test_a(): open('made', 'w').close()\n"}), t.TempDir()
		typedIn(t, n, dir, 0, "test", ".", "--artifact", pattern, "--artifacts-dir", back, "--env", "PYTHONDONTWRITEBYTECODE=")
		if got, err := os.ReadDir(back); len(got) != 1 || got[0].Name() != want {
			t.Errorf("%s: %v, %v", pattern, got, err)
		}
	}
}

func TestFilesWithNamesInLatin1ComeBack(t *testing.T) {
	t.Parallel()
	if runtime.GOOS != "linux" {
		t.Skip("other systems refuse such names")
	}
	n := start(t, lab.Config{Nodes: 1, Slots: 1}).Nodes[0]
	dir := projectOf(t, map[string]string{
		"check.sh": `mkdir out; printf one >"$(printf 'out/50%% \350')"; printf two >"$(printf 'out/50%% \351')"
ln -s "$(printf '50%% \351')" out/link; echo '<testsuite><testcase name="a"/></testsuite>' >"$1"`,
	})
	typedIn(t, n, dir, 0, "test", "--artifact", "out", "--command", "sh {file} {junit}", "check.sh")
	for name, want := range map[string]string{"50% \xe8": "one", "50% \xe9": "two", "link": "two"} {
		if got, err := os.ReadFile(filepath.Join(dir, "out", name)); string(got) != want {
			t.Errorf("%q has %q, want %q: %v", name, got, want, err)
		}
	}
}
