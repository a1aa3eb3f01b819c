package scheduler_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/labmesh/labmesh"
	"github.com/labmesh/labmesh/scheduler"
)

// program is a task that runs a program.
func program(name string) labmesh.Spec {
	return labmesh.Spec{Config: fmt.Appendf(nil, `{"name":%q}`, name)}
}

func fast(id labmesh.WorkerID, slots int, speed float64) labmesh.Worker {
	return labmesh.Worker{ID: id, Slots: slots, Capabilities: labmesh.Capabilities{Calibration: &labmesh.Calibration{Speed: speed}}}
}

// ran has a worker run a program some times, each for so long.
func (m *mesh) ran(t *testing.T, w labmesh.WorkerID, name string, times int, took time.Duration) {
	t.Helper()
	for i := range times {
		id, s := labmesh.TaskID(fmt.Sprint(w, name, i)), program(name)
		s.Requirements.WorkerID = w
		m.submit(id, s)
		m.step(t)
		m.now = m.now.Add(took)
		m.end(id)
	}
}

func TestALongTaskGoesToTheFastMachine(t *testing.T) {
	t.Parallel()
	m := newMesh()
	m.join(fast("slow", 4, 1))
	m.join(fast("quick", 4, 4))
	m.ran(t, "quick", "train", 1, 10*time.Minute)
	m.submit("short", labmesh.Spec{})
	m.submit("next", labmesh.Spec{})
	m.submit("long", program("train"))
	m.starts(t, "short@quick next@slow long@quick")
}

// TestAMachineThatBecameSlowIsNoLongerFast, whatever its calibration says.
func TestAMachineThatBecameSlowIsNoLongerFast(t *testing.T) {
	t.Parallel()
	m := newMesh()
	m.join(fast("a", 4, 1))
	m.join(fast("b", 4, 2))
	m.ran(t, "a", "train", 1, 10*time.Minute)
	m.ran(t, "b", "train", 2, 20*time.Minute)
	m.submit("long", program("train"))
	m.starts(t, "long@a")
}

// TestATaskWaitsForAMachineOnWhichItEndsSooner, and not longer than that is so.
func TestATaskWaitsForAMachineOnWhichItEndsSooner(t *testing.T) {
	t.Parallel()
	m := newMesh()
	m.join(fast("quick", 1, 8))
	m.ran(t, "quick", "train", 1, time.Minute)
	m.submit("first", program("train"))
	m.step(t)
	m.join(fast("slow", 1, 1))
	m.submit("second", program("train"))
	m.starts(t, "") // where it takes 8 minutes and not 2
	again := scheduler.Next(m.input()).Again
	if again == 0 {
		t.Error("nobody looks again")
	}
	hurried := program("train")
	hurried.QueueTimeoutSeconds = 30
	m.submit("hurried", hurried)
	m.plans(t, "hurried@slow") // of one that would be given up
	m.apply(labmesh.CancelTask{ID: "hurried"})
	if e := scheduler.Expect(m.input(), m.task("second")); e.Start.Sub(m.now) != time.Minute {
		t.Errorf("it is thought to start in %s: %s", e.Start.Sub(m.now), e.Why)
	}
	m.now = m.now.Add(10 * time.Minute)
	m.starts(t, "second@slow") // when the first task takes ten times as long as before
}

func (m *mesh) task(id labmesh.TaskID) *labmesh.Task {
	t, _ := m.c.View().Task(id)
	return t
}

// TestShortTasksRunInTheGapBeforeABigOne: those that are known to end in time, and no others.
func TestShortTasksRunInTheGapBeforeABigOne(t *testing.T) {
	t.Parallel()
	m := newMesh()
	m.join(labmesh.Worker{ID: "w", Slots: 2})
	m.ran(t, "w", "hour", 1, time.Hour)
	m.ran(t, "w", "minute", 1, time.Minute)
	m.ran(t, "w", "half", 1, 50*time.Minute)
	m.submit("runs", program("hour"))
	m.step(t)
	began := m.now
	m.submit("big", labmesh.Spec{Requirements: labmesh.Requirements{CPUs: 2}})
	m.now = m.now.Add(20 * time.Minute)
	m.submit("unknown", labmesh.Spec{})
	m.submit("half", program("half"))
	m.submit("limited", labmesh.Spec{TimeoutSeconds: 60})
	m.submit("minute", program("minute"))
	m.starts(t, "limited@w") // in a gap of 40 minutes
	m.end("limited")
	m.starts(t, "minute@w")
	e := scheduler.Expect(m.input(), m.task("big"))
	if e.Start.Sub(began) != time.Hour {
		t.Errorf("the big one is thought to start after %s (%s)", e.Start.Sub(began), e.Why)
	}
	if e := scheduler.Expect(m.input(), m.task("half")); !e.Start.IsZero() || !strings.Contains(e.Why, "too little like them") {
		t.Errorf("behind one of which nothing is known: %+v", e)
	}
}

func TestATaskGoesWhereItsFilesAre(t *testing.T) {
	t.Parallel()
	m := newMesh()
	m.join(fast("a", 4, 1))
	m.join(fast("b", 4, 2))
	files := labmesh.Spec{Bundle: "tree"}
	first := files
	first.Requirements.WorkerID = "a"
	m.submit("first", first)
	m.step(t)
	m.end("first")
	m.submit("again", files)
	m.submit("other", labmesh.Spec{Bundle: "another"})
	m.starts(t, "again@a other@b")
}
