package lab_test

import (
	"fmt"
	"net/http"
	"testing"
	"time"

	"github.com/labmesh/labmesh"
	"github.com/labmesh/labmesh/client"
	"github.com/labmesh/labmesh/internal/must"
	"github.com/labmesh/labmesh/lab"
)

// load is a mix of real tasks, n of them: short and longer, good and bad.
func load(t testing.TB, n int) (specs []labmesh.Spec) {
	for i := range n {
		switch i % 5 {
		case 0:
			specs = append(specs, program("/bin/true"))
		case 1:
			specs = append(specs, shell(fmt.Sprintf("echo task %d; sleep 0.3", i)))
		case 2:
			specs = append(specs, program("seq", "1000"))
		case 3:
			specs = append(specs, program("sleep", "0.2"))
		default:
			specs = append(specs, shell("echo this one fails >&2; exit 3"))
		}
	}
	return specs
}

func TestEveryTaskEndsOnceAlthoughItsLeaderIsKilled(t *testing.T) {
	m := start(t, lab.Config{Nodes: 3, Slots: 2})
	old := leader(t, m)
	rest := m.Followers(old)
	witness := lab.Watch(t.Context(), rest...)
	defer witness.Close()

	ids := submit(t, rest[0], on(rest[0], program("sleep", "4")), on(rest[1], program("sleep", "4")),
		on(rest[0], testFile(t, "gotest/quantile_test.go")), on(rest[1], testFile(t, "pytest/test_wilson.py")))
	long := ids[:2]
	for _, n := range m.Nodes {
		ids = append(ids, submit(t, n, load(t, 40)...)...)
	}
	running(t, rest[0], long[0])
	running(t, rest[0], long[1])
	until(t, 20*time.Second, "the load is under way", func() bool { return witness.Ended() >= 10 })

	killed := time.Now()
	must.Do(t, old.Kill())
	next := must.Get(witness.After(within(t, 15*time.Second), killed))(t)
	t.Logf("%s after the kill of %s the next leader committed a result", next.Seen.Sub(killed).Round(time.Millisecond), old.Name)
	ids = append(ids, submit(t, rest[1], load(t, 10)...)...)
	must.Do(t, rest[0].Client().Wait(within(t, 60*time.Second), ids, nothing))
	check := func() {
		t.Helper()
		must.Do(t, m.Identical(within(t, 30*time.Second)))
		for _, n := range m.Running() {
			tally := must.Get(n.Tally(t.Context(), ids, old.Worker()))(t)
			if !tally.OK() || tally.Completed != len(ids)-26 { // one in five fails, on purpose
				t.Errorf("%s: %s", n.Name, tally)
			}
		}
	}
	check()
	for _, id := range long {
		if d := task(t, rest[0], id); d.Attempts != 1 || d.Status != labmesh.Completed {
			t.Errorf("%s ran beside the leader: %d attempts, %s", id, d.Attempts, d.Status)
		}
	}

	must.Do(t, old.Start(t.Context()))
	must.Do(t, m.Formed(within(t, 30*time.Second)))
	check()
	if d := run(t, old, on(old, program("echo", "back"))); d.Status != labmesh.Completed {
		t.Errorf("a task on the node that came back is %s: %s", d.Status, d.Error)
	}
	if left, err := m.Attempts(); err != nil || len(left) > 0 {
		t.Errorf("left behind: %v, %v", left, err)
	}
}

func TestAStoppedNodeKeepsNobodyWaiting(t *testing.T) {
	t.Parallel()
	m := start(t, lab.Config{Nodes: 2, Slots: 2})
	stays, goes := m.Nodes[0], m.Nodes[1]
	once := program("sleep", "60")
	once.MaxAttempts = 1 // so that it does not come back from the node that stops
	ids := submit(t, stays, once, once, once, once)
	for _, id := range ids {
		running(t, stays, id)
	}
	specs := load(t, 10)
	for i := range specs {
		specs[i].Priority = 10
	}
	next := submit(t, stays, specs...)
	stopped := make(chan error, 1)
	go func() { stopped <- goes.Stop() }()
	for _, id := range ids {
		if d := task(t, stays, id); string(d.Worker) == stays.Name {
			must.Get(stays.Client().Cancel(t.Context(), id, ""))(t)
		}
	}
	must.Do(t, <-stopped)
	began := time.Now()
	must.Do(t, stays.Client().Wait(within(t, 20*time.Second), next, nothing))
	if took := time.Since(began); took > 4*time.Second {
		t.Errorf("tasks waited %s for a node that had stopped in order", took.Round(time.Millisecond))
	}
	for _, id := range next {
		if d := task(t, stays, id); string(d.Worker) != stays.Name {
			t.Errorf("%s ended as %s on %s", id, d.Status, d.Worker)
		}
	}
}

// TestANodeWithoutAQuorumIsFoundAtItsNewPort: that is when people ask it what is wrong.
func TestANodeWithoutAQuorumIsFoundAtItsNewPort(t *testing.T) {
	t.Parallel()
	m := start(t, lab.Config{Nodes: 3, Slots: 1})
	for _, n := range m.Nodes {
		must.Do(t, n.Kill())
	}
	n := m.Nodes[0]
	up := n.Command(within(t, time.Minute), "up", "--port", "0", "--mesh-listen", "/ip4/127.0.0.1/tcp/0", "--hostname", n.Name)
	must.Do(t, up.Start())
	t.Cleanup(func() { _, _ = up.Process.Kill(), up.Wait() })
	until(t, 30*time.Second, "the node answers where its data dir says", func() bool {
		found := must.Get(client.Discover(client.Where{DataDir: n.Dir, Getenv: func(string) string { return "" }}))(t)
		reply, err := http.Get(found.URL + "/healthz")
		return err == nil && reply.Body.Close() == nil
	})
}
