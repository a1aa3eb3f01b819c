package lab_test

import (
	"os"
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
