package runner_test

import (
	"context"
	"os"
	osexec "os/exec"
	"sync"
	"testing"

	"github.com/labmesh/labmesh/runner"
)

// pythonWithPytest is the interpreter that chunks of pytest run in here, or "". To look for it takes as long as a chunk does.
var pythonWithPytest = sync.OnceValue(func() string { return runner.Powers{}.Python(os.Environ())(context.Background(), true) })

func needPytest(t *testing.T) {
	t.Helper()
	if pythonWithPytest() == "" {
		t.Skip("no python3 with pytest on this machine: apt-get install python3-pytest, or set LABMESH_PYTHON")
	}
}

// needPlugin skips a test unless the pytest of the system has the plugin with this module.
func needPlugin(t *testing.T, module string) {
	t.Helper()
	needPytest(t)
	if osexec.CommandContext(t.Context(), "/usr/bin/python3", "-c", "import pytest, "+module).Run() != nil {
		t.Skipf("/usr/bin/python3 has no %s: make needs", module)
	}
}

func needProgram(t *testing.T, name string) {
	t.Helper()
	if _, err := osexec.LookPath(name); err != nil {
		t.Skipf("no %s on PATH", name)
	}
}
