package main

import (
	"io"
	"strings"
	"testing"

	"github.com/labmesh/labmesh/cmd/internal/cli"
)

// What it does with a good command line is tried by packaging/test, against a node.
func TestBadCommandLinesAreUsageErrors(t *testing.T) {
	t.Parallel()
	env := map[string]string{"LABMESH_COORDINATOR": "http://127.0.0.1:1"}
	for _, c := range []struct{ line, stdin, says string }{
		{"--slots 2", "", "unknown flag"},
		{"up", "", "takes no arguments"},
		{"--hostname a", "", "a key with the role worker"},
		{"--api-key -", "", "there is nothing in it"},
		{"--api-key - --worker-id a/b", "lmk_1_2\r\n", "--worker-id"},
		{"--api-key lmk_1_2 --allow-tasks all", "", "--allow-tasks"},
	} {
		cmd := newCommand(func(name string) (string, bool) { v, ok := env[name]; return v, ok })
		cmd.SetArgs(strings.Fields(c.line))
		cmd.SetIn(strings.NewReader(c.stdin))
		cmd.SetErr(io.Discard)
		if err := cmd.ExecuteContext(t.Context()); cli.ExitCode(err) != cli.ExitUsage || !strings.Contains(err.Error(), c.says) {
			t.Errorf("%s: %v, want a usage error that says %q", c.line, err, c.says)
		}
	}
}
