package runner_test

import (
	"os"
	"path/filepath"
	"regexp"
	"testing"

	"github.com/labmesh/labmesh/runner/suite"
)

// TestTheDotsOfFastTestsComeTogether, and none is lost or out of place.
func TestTheDotsOfFastTestsComeTogether(t *testing.T) {
	t.Parallel()
	needPytest(t)
	tree := map[string]string{"conftest.py": `
import sys, pytest
sys.modules["labmesh_progress"].DOTS_EVERY = 3600
class Bars:
    def __init__(self, stream): self.stream = stream
    def __getattr__(self, name): return getattr(self.stream, name)
    def write(self, text): return self.stream.write(text + "|" * text.endswith("."))
@pytest.hookimpl(trylast=True)
def pytest_configure(config):
    writer = config.pluginmanager.get_plugin("terminalreporter")._tw
    writer._file = Bars(writer._file)
`, "test_a.py": `
import pytest
@pytest.mark.parametrize("n", range(7))
def test_a(n):
    print(n, end="")
    assert n != 3
`}
	const together = `test_a.py \.{3}\|F\n(?s:.*)\.{3}\| `
	for capture, want := range map[string]string{"fd": together, "sys": together, "no": `0\.\|1\.\|2\.\|3F\n(?s:.*)4\.\|5\.\|6\.\|`} {
		c := runChunk(t, tree, suite.Config{Framework: suite.Pytest, Args: ids("--capture=" + capture), Share: &suite.Share{Parts: 1}})
		if log, err := os.ReadFile(filepath.Join(c.a.Dir, "stdout")); err != nil || !regexp.MustCompile(want).Match(log) {
			t.Errorf("--capture=%s: %v\n%s", capture, err, log)
		}
	}
}
