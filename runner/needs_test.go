package runner_test

import (
	"context"
	"os"
	osexec "os/exec"
	"sync"
	"testing"
)

// pythonWithPytest is the interpreter that chunks of pytest run in here, or "". To look for it takes as long as a chunk does.
// The runner is not asked: where it failed to find one, tests would skip.
var pythonWithPytest = sync.OnceValue(func() string {
	for _, python := range []string{os.Getenv("LABMESH_PYTHON"), "python3", "/usr/bin/python3"} {
		if path, err := osexec.LookPath(python); err == nil && osexec.CommandContext(context.Background(), path, "-c", "import pytest").Run() == nil {
			return path
		}
	}
	return ""
})

func needPytest(t *testing.T) {
	t.Helper()
	if pythonWithPytest() == "" {
		t.Skip("no python3 with pytest on this machine: apt-get install python3-pytest, or set LABMESH_PYTHON")
	}
}

// needPlugin skips a test unless that interpreter has the plugin with this module.
func needPlugin(t *testing.T, module string) {
	t.Helper()
	needPytest(t)
	if osexec.CommandContext(t.Context(), pythonWithPytest(), "-c", "import pytest, "+module).Run() != nil {
		t.Skipf("%s has no %s: install it, or name another in LABMESH_PYTHON", pythonWithPytest(), module)
	}
}

// isPython reports whether that interpreter has a version such as "3, 15", or a later one.
func isPython(t *testing.T, version string) bool {
	t.Helper()
	return osexec.CommandContext(t.Context(), pythonWithPytest(), "-c", "import sys; assert sys.version_info >= ("+version+")").Run() == nil
}

func needProgram(t *testing.T, name string) {
	t.Helper()
	if _, err := osexec.LookPath(name); err != nil {
		t.Skipf("no %s on PATH", name)
	}
}
