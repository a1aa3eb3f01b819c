package lab_test

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/labmesh/labmesh/internal/must"
	"github.com/labmesh/labmesh/lab"
)

// TestIncludeTakesAlongWhatIsBesideTheTests: outside of git only a part of the directory is sent.
func TestIncludeTakesAlongWhatIsBesideTheTests(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	for _, name := range []string{"package.json", "t/a.js", "node_modules/.bin/jest", "build/api.js", "build/other.js", "target/x", ".a.conf", ".b.conf"} {
		must.Do(t, os.MkdirAll(filepath.Dir(filepath.Join(dir, name)), 0o700))
		must.Do(t, os.WriteFile(filepath.Join(dir, name), nil, 0o600))
	}
	cmd := start(t, lab.Config{Nodes: 1, Slots: 1}).Nodes[0].Command(t.Context(), "test", "t/a.js",
		"--include", "node_modules/", "--include", "build/api.js", "--include", ".*.conf", "--exclude", ".b.conf",
		"--command", `echo "<testsuite><testcase name='sent'><failure message='$(find . -type f | LC_ALL=C sort | xargs)'/></testcase></testsuite>" > {junit}`)
	cmd.Dir = dir
	out, _ := cmd.CombinedOutput() // the failure has the list
	const want = " - ./.a.conf ./build/api.js ./node_modules/.bin/jest ./package.json ./t/a.js\n"
	if !strings.Contains(string(out), want) || strings.Contains(string(out), "nothing here matches") {
		t.Errorf("it does not say %q:\n%s", want, last(string(out), 3000))
	}
}

func TestTheRepositoryGoesAlongWhereATestAsksGit(t *testing.T) {
	t.Parallel()
	if _, err := exec.LookPath("git"); err != nil {
		t.Skip("no git")
	}
	n, dir := start(t, lab.Config{Nodes: 1, Slots: 1}).Nodes[0], t.TempDir()
	must.Do(t, exec.CommandContext(t.Context(), "git", "init", "--quiet", dir).Run())
	must.Do(t, os.Mkdir(filepath.Join(dir, "t"), 0o700))
	for _, c := range []struct{ text, bundle, found, said string }{
		{"true", ".", "none", ""},
		{"git describe", ".", ".git/HEAD", "so commits and tags go along"},
		{"git describe", "t", "none", "the repository is above what is sent"},
	} {
		must.Do(t, os.WriteFile(filepath.Join(dir, "t", "test_a.sh"), []byte(c.text), 0o600))
		cmd := n.Command(t.Context(), "test", "t/test_a.sh", "--bundle", c.bundle,
			"--command", `echo "<testsuite><testcase name='sent'><failure message='found $(ls .git/HEAD || echo none)'/></testcase></testsuite>" > {junit}`)
		cmd.Dir = dir
		out, _ := cmd.CombinedOutput() // the failure says what it found
		got := string(out)
		if !strings.Contains(got, " - found "+c.found) || !strings.Contains(got, c.said) || strings.Count(got, "asks git") != min(len(c.said), 1) {
			t.Errorf("%+v:\n%s", c, last(got, 3000))
		}
	}
}
