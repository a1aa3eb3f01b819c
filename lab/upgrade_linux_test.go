package lab_test

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/labmesh/labmesh"
	"github.com/labmesh/labmesh/internal/must"
	"github.com/labmesh/labmesh/lab"
	"github.com/labmesh/labmesh/lab/labtest"
)

func TestUpgradeRestartsNodesIntoTheNewBinary(t *testing.T) {
	dir, nodes := t.TempDir(), 3
	if testing.Short() {
		nodes = 1
	}
	link, next, done := filepath.Join(dir, "labmesh"), filepath.Join(dir, "next"), filepath.Join(dir, "done")
	install := func(file string) {
		t.Helper()
		must.Do(t, os.Symlink(file, link+".new"))
		must.Do(t, os.Rename(link+".new", link))
	}
	install(bin)
	m := labtest.Start(t, lab.Config{Bin: link, Nodes: nodes, Slots: 2})
	n := m.Nodes[0]
	id := submit(t, n, shell("touch '"+done+".not'; until [ -e '"+done+"' ]; do sleep 0.1; done"))[0]
	until(t, time.Minute, "the program to run", func() bool { _, err := os.Stat(done + ".not"); return err == nil })

	install(must.Get(exec.LookPath("false"))(t))
	if plan := must.Get(n.Client().UpgradePlan(t.Context()))(t); !strings.Contains(string(plan.Refused), "cannot run the node") {
		t.Errorf("a binary that fails: %+v", plan)
	}

	must.Do(t, exec.CommandContext(t.Context(), "cp", bin, next).Run())
	install(next)
	began := time.Now()
	out, code := say(t, n, "upgrade")
	if code != 0 || !strings.Contains(out, "Upgraded") {
		t.Fatalf("exit %d: %s", code, out)
	}
	inTime := time.Since(began) < time.Duration(2*nodes+3)*time.Second // else a node may have been away for longer than its lease
	if out, code := say(t, n, "upgrade"); code != 0 || !strings.Contains(out, "Nothing to restart") {
		t.Errorf("a second time: exit %d: %s", code, out)
	}
	must.Do(t, os.WriteFile(done, nil, 0o600))
	must.Do(t, n.Client().Wait(within(t, time.Minute), []labmesh.TaskID{id}, nothing))
	if got := task(t, n, id); got.Status != labmesh.Completed || inTime && got.Attempts != 1 {
		t.Errorf("the task that ran: %+v", got)
	}
}
