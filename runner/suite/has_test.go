package suite

import (
	"os"
	"path/filepath"
	"slices"
	"testing"

	"github.com/labmesh/labmesh/internal/must"
	"github.com/labmesh/labmesh/worker"
)

func TestAListHasTheUserAndTheProgramsOfItsAttempt(t *testing.T) {
	t.Parallel()
	a := worker.Attempt{Owner: &worker.Owner{UID: 1000}, Installed: &worker.Installed{Bin: t.TempDir()}}
	for _, name := range []string{"LabTool", "labdual"} {
		must.Do(t, os.WriteFile(filepath.Join(a.Installed.Bin, name), nil, 0o600))
	}
	f := found{python: "python 3.11", modules: []string{"LabDual"}}
	names := f.has(&a).Names
	for name, want := range map[string]bool{"user other": true, "user root": false, "labtool": true, "twice labtool": false, "twice labdual": true} {
		if slices.Contains(names, name) != want || names[0] != f.python {
			t.Errorf("%q is there: %v, after %q", name, !want, names[0])
		}
	}
}
