package lab_test

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/labmesh/labmesh/internal/must"
	"github.com/labmesh/labmesh/lab"
)

// TestDeselectedTestsAreCountedOnce, though each worker deselects them.
func TestDeselectedTestsAreCountedOnce(t *testing.T) {
	t.Parallel()
	pythonFor(t, "pytest")
	dir := t.TempDir()
	const tests = "import pytest\n@pytest.mark.parametrize('n', range(10))\ndef test_quick(n): pass\ndef test_slow(): assert 0\n"
	for _, name := range []string{"test_a.py", "test_b.py", "test_c.py"} {
		must.Do(t, os.WriteFile(filepath.Join(dir, name), []byte(tests), 0o600))
	}
	n := start(t, lab.Config{Nodes: 2, Slots: 1}).Nodes[0]
	for more, want := range map[string]string{"": "30 passed, 3 deselected in ", "--json": `"deselected": 3`, "-- --co": "30 tests collected, 3 deselected\n"} {
		out, err := n.Command(t.Context(), append([]string{"test", "-k", "not slow", dir}, strings.Fields(more)...)...).CombinedOutput()
		if err != nil || !strings.Contains(string(out), want) {
			t.Errorf("with %q it does not say %q: %v\n%s", more, want, err, last(string(out), 3000))
		}
	}
}
