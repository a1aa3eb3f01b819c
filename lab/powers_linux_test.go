package lab_test

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/labmesh/labmesh"
	"github.com/labmesh/labmesh/internal/must"
	"github.com/labmesh/labmesh/lab"
)

// openDir is a directory that every user may pass, for as long as the test.
func openDir(t *testing.T) string {
	t.Helper()
	dir := must.Get(os.MkdirTemp("", "labmesh-open-"))(t)
	t.Cleanup(func() { must.Do(t, os.RemoveAll(dir)) })
	must.Do(t, os.Chmod(dir, 0o755))
	return dir
}

// TestTasksRunAsAnotherUser: with --task-user a task is that user, with its own files and without the node's. What it
// was sent it finds, and what it leaves is kept; suites of tests run too.
func TestTasksRunAsAnotherUser(t *testing.T) {
	t.Parallel()
	if os.Geteuid() != 0 {
		t.Skip("only root can start programs as another user")
	}
	m := start(t, lab.Config{Nodes: 1, Dir: openDir(t), Args: []string{"--task-user", "nobody", "--allow-tasks", "custom,test"}})
	n := m.Nodes[0]
	tree := t.TempDir()
	must.Do(t, os.WriteFile(filepath.Join(tree, "sent"), []byte("sent\n"), 0o600))
	script := `id -un; cat sent; stat -c %a sent; echo left > left; mkdir ~/.cache && echo ${HOME#"$0"}; for f in api.json node.key ledger.duckdb; do cat "$0/$f" 2>/dev/null; done; ls "$0" "$0/raft" "$0/attempts" 2>/dev/null; umask; echo over`
	out, err := n.Command(within(t, time.Minute), "run", "--bundle", tree, "--artifact", "left", "--", "sh", "-c", script, n.Dir).CombinedOutput()
	if err != nil || !strings.Contains(string(out), "nobody\nsent\n644\n/home-65534\n0022\nover\n") || !strings.Contains(string(out), "it left ") {
		t.Errorf("%v\n%s", err, out)
	}
	suite := filepath.Join(tree, "suite")
	must.Do(t, os.Mkdir(suite, 0o755))
	test := "import os, unittest\nclass T(unittest.TestCase):\n    def test_who(self):\n        self.assertNotEqual(os.getuid(), 0)\n"
	must.Do(t, os.WriteFile(filepath.Join(suite, "test_who.py"), []byte(test), 0o600))
	cmd := n.Command(within(t, time.Minute), "test", ".")
	cmd.Dir = suite
	if out, err := cmd.CombinedOutput(); err != nil || !strings.Contains(string(out), "1 passed") {
		t.Errorf("a suite of tests: %v\n%s", err, out)
	}
	why, err := n.Command(within(t, time.Minute), "why", submitBenchmark(t, n)).CombinedOutput()
	if err != nil || !strings.Contains(string(why), "benchmark") {
		t.Errorf("a benchmark on a machine that takes none: %v\n%s", err, why)
	}
}

// TestANodeBelowAHiddenDirectoryServesAnotherUser: it starts again when its link to the temporary files leads nowhere, and a test
// that skips hidden files by their whole path finds its own.
func TestANodeBelowAHiddenDirectoryServesAnotherUser(t *testing.T) {
	t.Parallel()
	if os.Geteuid() != 0 {
		t.Skip("only root can start programs as another user")
	}
	hidden, suite := filepath.Join(openDir(t), ".local"), t.TempDir()
	must.Do(t, os.Mkdir(hidden, 0o755))
	n := start(t, lab.Config{Nodes: 1, Dir: hidden, Args: []string{"--task-user", "nobody"}}).Nodes[0]
	must.Do(t, n.Stop())
	must.Do(t, n.Start(within(t, time.Minute)))
	test := "import os, unittest\nclass T(unittest.TestCase):\n    def test_path(self):\n        assert '/.' not in os.path.realpath(__file__)\n"
	must.Do(t, os.WriteFile(filepath.Join(suite, "test_path.py"), []byte(test), 0o600))
	cmd := n.Command(within(t, time.Minute), "test", ".")
	cmd.Dir = suite
	if out, err := cmd.CombinedOutput(); err != nil || !strings.Contains(string(out), "1 passed") {
		t.Errorf("%v\n%s", err, out)
	}
}

// submitBenchmark submits one and returns its id.
func submitBenchmark(t *testing.T, n *lab.Node) string {
	t.Helper()
	return string(submit(t, n, labmesh.Spec{Kind: labmesh.Benchmark, Config: []byte(`{"model":"mlp","batch_sizes":[1]}`)})[0])
}

// TestOthersReachTheAPIByItsFingerprint: a node that listens for other machines makes its own certificate. The
// command line, a light worker and the Python package accept that one and no other.
func TestOthersReachTheAPIByItsFingerprint(t *testing.T) {
	t.Parallel()
	m := start(t, lab.Config{Nodes: 1, Args: []string{"--host", "0.0.0.0", "--allow-program", "echo"}})
	n := m.Nodes[0]
	url := n.URL()
	if !strings.HasPrefix(url, "https://") || !strings.Contains(url, "#sha256=") {
		t.Fatalf("it is reached at %s", url)
	}
	if out, err := n.Command(t.Context(), "run", "--", "echo", "hello").Output(); err != nil || string(out) != "hello\n" {
		t.Errorf("%v, %q", err, out)
	}
	for _, c := range [][]string{{"ls"}, {"sh", "-c", "echo x"}, {"./echo"}} { // it runs one program alone
		if out, err := n.Command(t.Context(), append([]string{"run", "--"}, c...)...).CombinedOutput(); err == nil || !strings.Contains(string(out), "--allow-program") {
			t.Errorf("%q: %v, %s", c, err, out)
		}
	}
	key := newKey(t, n, "operator")
	flip := map[bool]string{true: "1", false: "0"}[strings.HasSuffix(url, "0")]
	bare, _, _ := strings.Cut(url, "#")
	for addr, good := range map[string]bool{url: true, url[:len(url)-1] + flip: false, bare: false} {
		cmd := exec.CommandContext(t.Context(), bin, "status", "--addr", addr, "--api-key", key, "--data-dir", t.TempDir())
		if out, err := cmd.CombinedOutput(); (err == nil) != good {
			t.Errorf("%s: %v, %s", addr, err, out)
		}
	}
	workers := attachWorkers(t, m, 1)
	ids := submit(t, n, labmesh.Spec{Kind: labmesh.Custom, Config: []byte(`{"name":"true"}`), Requirements: labmesh.Requirements{WorkerID: workers[0]}})
	must.Do(t, n.Client().Wait(within(t, time.Minute), ids, nothing))
	out, err := pythonCommand(within(t, time.Minute), t, python(t), url, key, "-c", "import labmesh; print(labmesh.Client().run(labmesh.custom('echo', 'snake')).result['stdout'])").CombinedOutput()
	if err != nil || !strings.Contains(string(out), "snake") {
		t.Errorf("from Python: %v, %s", err, out)
	}
}
