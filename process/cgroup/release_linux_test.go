package cgroup

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/labmesh/labmesh/internal/must"
)

func TestReleaseTouchesOnlyItsOwnService(t *testing.T) {
	t.Parallel()
	root := t.TempDir()
	const on, off = "cpu memory", "-cpu -memory"
	want := map[string]string{".": on, "other.service": on, "labmesh.service": off, "labmesh.service/pool": off}
	for dir := range want {
		must.Do(t, os.MkdirAll(filepath.Join(root, dir), 0o755))
		must.Do(t, os.WriteFile(filepath.Join(root, dir, subtree), []byte(on), 0o600))
	}
	if release([]hierarchy{{v2: true, own: filepath.Join(root, "other.service")}}) == nil {
		t.Error("a process that is no ExecStopPost releases cgroups")
	}
	must.Do(t, release([]hierarchy{{v2: true, own: filepath.Join(root, "labmesh.service", controlName)}}))
	for dir, text := range want {
		if got := string(must.Get(os.ReadFile(filepath.Join(root, dir, subtree)))(t)); got != text {
			t.Errorf("%s: %q, want %q", dir, got, text)
		}
	}
}
