package process_test

import (
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/labmesh/labmesh/internal/must"
	"github.com/labmesh/labmesh/output"
	"github.com/labmesh/labmesh/process"
	"github.com/labmesh/labmesh/process/cgroup"
)

func TestLimitsAreHeldWhereTheyCanBe(t *testing.T) {
	t.Parallel()
	each(t, func(t *testing.T, h *process.Host, dir string) {
		have, absent := h.Holds()
		if len(have)+len(absent) != len(cgroup.Controllers()) {
			t.Fatalf("held: %q, not held: %q", have, absent)
		}
		c, _ := sh(dir, `x=$(head -c 60000000 /dev/zero | tr '\0' x); exit 3`)
		c.Limits = cgroup.Limits{Memory: 24 << 20}
		exit, err := h.Run(t.Context(), c)
		must.Do(t, err)
		if slices.Contains(have, cgroup.Memory) {
			if exit.Signal != syscall.SIGKILL || !exit.OOM || exit.PeakMemory < 12<<20 || len(exit.NotHeld) > 0 {
				t.Errorf("%+v", exit)
			}
		} else if exit.Code != 3 || exit.OOM || !slices.Equal(exit.NotHeld, []string{cgroup.Memory}) {
			t.Errorf("without: %+v", exit)
		}
		c, o := sh(dir, `for i in 1 2 3 4 5 6 7 8; do sleep 0.2 & done; wait`)
		c.Limits = cgroup.Limits{Pids: 4}
		if exit, err = h.Run(t.Context(), c); err != nil {
			t.Fatal(err)
		}
		if said := o.Excerpt(output.Stderr).Text; slices.Contains(have, cgroup.Pids) != strings.Contains(strings.ToLower(said), "cannot fork") {
			t.Errorf("%+v, %q", exit, said)
		}
	})
}

func TestAProgramIsNicedOnlyWhereNoCgroupWeighsIt(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	h := must.Get(process.Open(t.Context(), process.Config{Dir: filepath.Join(dir, "running"), Nice: 19}))(t)
	defer func() { _ = h.Close() }()
	want := "19\n"
	if have, _ := h.Holds(); slices.Contains(have, cgroup.CPU) {
		want = string(must.Get(exec.CommandContext(t.Context(), "nice").Output())(t))
	}
	c, o := sh(dir, "sleep 0.1; nice") // its group is niced as soon as it runs
	must.Get(h.Run(t.Context(), c))(t)
	if got := o.Excerpt(output.Stdout).Text; got != want {
		t.Errorf("niceness %q, want %q", got, want)
	}
}
