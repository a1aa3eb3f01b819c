package runner

import (
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/labmesh/labmesh/internal/must"
	"github.com/labmesh/labmesh/worker"
)

// TestPytestCountsOnceItIsInTheActiveEnvironment: until then that of the machine runs the tests.
func TestPytestCountsOnceItIsInTheActiveEnvironment(t *testing.T) {
	t.Parallel()
	bin, machine := t.TempDir(), filepath.Join(t.TempDir(), "python")
	active, pytest := filepath.Join(bin, "python"), filepath.Join(bin, "pytest")
	must.WriteProgram(t, machine, "#!/bin/sh\n")
	must.WriteProgram(t, active, "#!/bin/sh\ntest -e '"+pytest+"'\n")
	must.Do(t, os.Chtimes(bin, time.Time{}, time.Now().Add(-time.Hour)))
	p, a := newPythons([]string{"LABMESH_PYTHON=" + machine}, nil), worker.Attempt{Installed: &worker.Installed{Bin: bin, Python: active}}
	for _, want := range []string{machine, active} {
		if got := p.of(a).withPytest(t.Context()); got != want {
			t.Errorf("%s runs the tests, want %s", got, want)
		}
		must.WriteProgram(t, pytest, "#!/bin/sh\n")
	}
}
