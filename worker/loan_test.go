package worker_test

import (
	"context"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/labmesh/labmesh"
	"github.com/labmesh/labmesh/worker"
	"github.com/labmesh/labmesh/worker/workertest"
)

const home = "its owner is here"

func TestWhatIsPausedGoesOnOrGoesBack(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	synctest.Test(t, func(t *testing.T) {
		desk, p := &workertest.Desk{}, &programs{}
		once := task("once", time.Hour)
		once.Spec.MaxAttempts = 1
		measures := task("measures", time.Hour)
		measures.Spec.Kind = labmesh.Benchmark
		desk.Put(task("long", time.Hour), once, measures, task("waits", time.Hour))
		w, stop := startConfigured(t, worker.Config{Dir: dir, Slots: 3, Desk: desk, Programs: p}, &slow{})
		time.Sleep(time.Minute)

		w.Loan.End(home, 5*time.Minute)
		time.Sleep(2 * time.Second)
		want(t, desk, "measures", false, labmesh.CauseOwner)
		want(t, desk, "waits", false, labmesh.CauseOwner)
		if ok, why := w.Loan.Accept(); ok || why != home+"; 2 tasks are paused, and go elsewhere in 5 min" || !p.paused {
			t.Errorf("accepts %v: %q; programs paused %v", ok, why, p.paused)
		}
		time.Sleep(4 * time.Minute)
		w.Loan.Begin()
		if ok, why := w.Loan.Accept(); !ok || p.paused {
			t.Errorf("accepts %v: %q; programs paused %v", ok, why, p.paused)
		}
		time.Sleep(2 * time.Minute)
		if desk.Phase("long") != labmesh.Running {
			t.Error("it went back though the owner had left in time")
		}

		w.Loan.End(home, 5*time.Minute)
		desk.Put(task("late", time.Hour)) // the mesh has not heard yet
		time.Sleep(5*time.Minute + time.Second)
		want(t, desk, "long", false, labmesh.CauseOwner)
		want(t, desk, "late", false, labmesh.CauseOwner)
		if _, why := w.Loan.Accept(); desk.Phase("once") != labmesh.Running || !strings.HasSuffix(why, "it may run only once") {
			t.Errorf("what may run only once is %s: %s", desk.Phase("once"), why)
		}
		w.Loan.Begin()
		time.Sleep(time.Hour)
		want(t, desk, "once", true, "")
		stop()
	})
}

// older is the desk of a mesh with older nodes.
type older struct{ *workertest.Desk }

func (older) Level() int { return 11 }

func TestAnOlderMeshHearsThatTheWorkerIsLost(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	synctest.Test(t, func(t *testing.T) {
		desk := older{&workertest.Desk{}}
		desk.Put(task("a", time.Hour))
		w, stop := startConfigured(t, worker.Config{Dir: dir, Slots: 1, Desk: desk}, &slow{})
		time.Sleep(time.Minute)
		w.Loan.End(home, 0)
		time.Sleep(time.Minute)
		want(t, desk.Desk, "a", false, labmesh.CauseWorkerLost)
		stop()
	})
}

// fails is a runner whose attempts fail after a minute, however long they were paused.
type fails struct{}

func (fails) Run(ctx context.Context, _ worker.Attempt) labmesh.Outcome {
	select {
	case <-time.After(time.Minute):
		return labmesh.Outcome{Cause: labmesh.CauseExit, Error: "the server did not answer", Seconds: 60}
	case <-ctx.Done():
		return labmesh.Outcome{}
	}
}

func TestAFailureAfterAPauseIsNotTheTasks(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	synctest.Test(t, func(t *testing.T) {
		desk := &workertest.Desk{}
		desk.Put(task("a", 0))
		w, stop := startConfigured(t, worker.Config{Dir: dir, Slots: 1, Desk: desk}, fails{})
		time.Sleep(10 * time.Second)
		w.Loan.End(home, time.Hour)
		time.Sleep(10 * time.Second)
		w.Loan.Begin()
		time.Sleep(time.Hour)
		want(t, desk, "a", false, labmesh.CauseOwner)
		if o, _ := desk.Outcome("a"); o.Seconds != 50 {
			t.Errorf("it ran for %v s", o.Seconds)
		}
		stop()
	})
}

func TestTimeoutsStandStillDuringAPause(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	synctest.Test(t, func(t *testing.T) {
		desk := &workertest.Desk{}
		tight, wide := task("tight", time.Hour), task("wide", time.Hour)
		tight.Spec.TimeoutSeconds, wide.Spec.TimeoutSeconds = 60, 600
		desk.Put(tight, wide)
		w, stop := startConfigured(t, worker.Config{Dir: dir, Slots: 2, Desk: desk}, &slow{})
		time.Sleep(50 * time.Second)
		w.Loan.End(home, time.Hour)
		time.Sleep(15 * time.Second)
		for _, id := range []labmesh.TaskID{"tight", "wide"} {
			if desk.Phase(id) != labmesh.Running {
				t.Errorf("%s ended during the pause", id)
			}
		}
		time.Sleep(20 * time.Second) // soon the mesh would take it for timed out
		want(t, desk, "tight", false, labmesh.CauseOwner)
		w.Loan.Begin()
		time.Sleep(9 * time.Minute)
		want(t, desk, "wide", false, labmesh.CauseOwner) // 35 s of pause are more than the mesh waits
		stop()
	})
}

func TestTheNextLifeKnowsOfPauses(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	synctest.Test(t, func(t *testing.T) {
		desk, p := &workertest.Desk{}, &programs{}
		a := task("a", time.Hour)
		a.Spec.TimeoutSeconds = 60
		desk.Put(a)
		cfg := worker.Config{Dir: dir, Slots: 1, Desk: desk, Programs: p, Detach: func() bool { return true }}
		w, stop := startConfigured(t, cfg, &slow{})
		time.Sleep(50 * time.Second)
		w.Loan.End(home, time.Hour)
		time.Sleep(10 * time.Second)
		stop()

		time.Sleep(5 * time.Second)
		cfg.Programs = &programs{left: map[string]time.Duration{"a/1": 65 * time.Second}}
		_, stop = startConfigured(t, cfg, &slow{})
		time.Sleep(9 * time.Second)
		if desk.Phase("a") != labmesh.Running {
			t.Error("the pause was counted")
		}
		time.Sleep(2 * time.Second)
		want(t, desk, "a", false, labmesh.CauseTimeout)
		stop()
	})
}

func TestTestsOfASuiteAreNotPaused(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	synctest.Test(t, func(t *testing.T) {
		desk, chunk := &workertest.Desk{}, task("suite-s-1", time.Hour)
		chunk.Spec.Kind, chunk.Spec.MaxAttempts, chunk.Spec.Labels = labmesh.Test, 1, map[string]string{"suite": "s"}
		desk.Put(chunk)
		w, stop := startConfigured(t, worker.Config{Dir: dir, Slots: 1, Desk: desk, Programs: &programs{}}, &slow{})
		defer stop()
		time.Sleep(time.Minute)
		w.Loan.End(home, 5*time.Minute)
		time.Sleep(2 * time.Second)
		want(t, desk, "suite-s-1", false, labmesh.CauseOwner)
	})
}
