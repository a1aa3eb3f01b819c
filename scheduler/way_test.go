package scheduler_test

import (
	"fmt"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/labmesh/labmesh"
	"github.com/labmesh/labmesh/scheduler"
)

func yields(s labmesh.Spec) labmesh.Spec {
	s.Preemptible = true
	return s
}

// recalled are the tasks that are to make way by a plan.
func recalled(plan []labmesh.Command) (out []labmesh.TaskID) {
	for _, c := range plan {
		if r, ok := c.(labmesh.RecallTask); ok {
			out = append(out, r.ID)
		}
	}
	return out
}

// stopped has workers stop what is being recalled.
func (m *mesh) stopped() {
	for w := range m.c.View().Workers() {
		for t := range m.c.View().Live.Held(w.ID) {
			if t.Phase == labmesh.Cancelling {
				m.apply(labmesh.FinishTask{ID: t.ID, Attempt: t.Attempt, Worker: w.ID, Outcome: labmesh.Outcome{Cause: labmesh.CauseCancelled}})
			}
		}
	}
}

func TestTheYoungestMakesWayForWhatGoesFirst(t *testing.T) {
	t.Parallel()
	m := newMesh()
	m.join(labmesh.Worker{ID: "w", Slots: 4})
	for _, id := range []labmesh.TaskID{"old", "middle", "young"} {
		m.submit(id, yields(labmesh.Spec{}))
		m.step(t)
		m.now = m.now.Add(time.Minute)
	}
	m.submit("firm", labmesh.Spec{})
	m.step(t)
	m.submit("same", labmesh.Spec{})
	m.submit("alike", yields(labmesh.Spec{Priority: 5}))
	m.now = m.now.Add(time.Minute)
	m.hear("w")
	m.plans(t, "") // for tasks that go after it, or make way themselves
	m.submit("urgent", labmesh.Spec{Priority: 9})
	plan, again := m.plan(), scheduler.Next(m.input()).Again
	if len(plan) > 0 || again == 0 {
		t.Errorf("at once: %v, and again after %s", plan, again)
	}
	m.now = m.now.Add(again)
	m.hear("w")
	if plan = scheduler.Plan(m.input()); fmt.Sprint(recalled(plan)) != "[young]" {
		t.Fatalf("recalled %v", plan)
	}
	m.apply(plan...)
	if plan = scheduler.Plan(m.input()); len(plan) > 0 {
		t.Errorf("and while that is being stopped %v", plan)
	}
	m.stopped()
	m.starts(t, "urgent@w")
	m.end("urgent")
	m.starts(t, "alike@w")
}

func TestAProjectThatHadLessGetsWhatMakesWay(t *testing.T) {
	t.Parallel()
	m := newMesh()
	m.join(labmesh.Worker{ID: "w", Slots: 2})
	for i := range 4 {
		m.apply(labmesh.SubmitTask{ID: labmesh.TaskID(fmt.Sprint("a", i)), Project: "a", Spec: &labmesh.Spec{Kind: labmesh.Custom, Priority: 9, Preemptible: true}})
	}
	m.step(t)
	m.now = m.now.Add(time.Hour)
	for i := range 4 {
		m.submitFor("b", "bob", labmesh.TaskID(fmt.Sprint("b", i)), 0)
	}
	m.now = m.now.Add(time.Minute)
	m.hear("w")
	plan := scheduler.Plan(m.input())
	if len(recalled(plan)) != 2 {
		t.Fatalf("recalled %v", plan)
	}
	m.apply(plan...)
	m.stopped()
	m.starts(t, "b0@w b1@w")
}

// TestAGroupGetsRoomFromWhatMakesWay, on as many workers as it lacks.
func TestAGroupGetsRoomFromWhatMakesWay(t *testing.T) {
	t.Parallel()
	m := newMesh()
	for _, id := range []labmesh.WorkerID{"a", "b", "c"} {
		m.join(labmesh.Worker{ID: id, Slots: 1})
	}
	m.submit("y1", yields(labmesh.Spec{}))
	m.submit("y2", yields(labmesh.Spec{}))
	m.step(t)
	g := group(2)
	g.Priority = 1
	m.submit("g", g)
	m.now = m.now.Add(time.Minute)
	for _, id := range []labmesh.WorkerID{"a", "b", "c"} {
		m.hear(id)
	}
	plan := scheduler.Plan(m.input())
	if len(recalled(plan)) != 1 {
		t.Fatalf("recalled %v", plan)
	}
	m.apply(plan...)
	m.stopped()
	if got := m.step(t); len(got) != 2 {
		t.Errorf("placed %v", got)
	}
}

// TestOnlyWhatMayMakesWay: whatever runs and waits, no other task is stopped, none that would not run again, no more than there are tasks
// to go first, and what made way does not do so again and again.
func TestOnlyWhatMayMakesWay(t *testing.T) {
	t.Parallel()
	rapid.Check(t, func(r *rapid.T) {
		m := newMesh()
		for i := range rapid.IntRange(1, 3).Draw(r, "workers") {
			m.join(labmesh.Worker{ID: labmesh.WorkerID(fmt.Sprint("w", i)), Slots: rapid.IntRange(1, 4).Draw(r, "slots")})
		}
		times := map[labmesh.TaskID]int{}
		for step := range rapid.IntRange(1, 25).Draw(r, "steps") {
			for i := range rapid.IntRange(0, 3).Draw(r, "tasks") {
				s := &labmesh.Spec{Kind: labmesh.Custom, Priority: rapid.IntRange(0, 2).Draw(r, "priority"), Preemptible: rapid.Bool().Draw(r, "yields"), MaxAttempts: rapid.IntRange(0, 2).Draw(r, "max")}
				s.Requirements.CPUs = rapid.IntRange(0, 3).Draw(r, "cpus")
				m.apply(labmesh.SubmitTask{ID: labmesh.TaskID(fmt.Sprint(step, "-", i)), Project: rapid.SampledFrom([]string{"a", "b"}).Draw(r, "project"), Spec: s})
			}
			m.now = m.now.Add(time.Duration(rapid.IntRange(0, 20).Draw(r, "seconds")) * time.Second)
			waiting := m.c.View().Counts()[labmesh.Pending]
			for range 20 {
				for w := range m.c.View().Workers() {
					m.hear(w.ID)
				}
				plan := scheduler.Plan(m.input())
				if len(plan) == 0 {
					break
				}
				for _, id := range recalled(plan) {
					victim := m.task(id)
					if times[id]++; !victim.Spec.Preemptible || victim.Spec.MaxAttempts > 0 && victim.Attempt >= victim.Spec.MaxAttempts {
						r.Fatalf("%+v makes way", victim)
					}
				}
				if n := len(recalled(plan)); n > 3*waiting {
					r.Fatalf("%d tasks make way for %d", n, waiting)
				}
				for i, a := range m.apply(plan...) {
					if a.Refused != nil {
						r.Fatalf("%+v: %s", plan[i], a.Refused)
					}
				}
				if rapid.Bool().Draw(r, "stop") {
					m.stopped()
				}
			}
			if again := scheduler.Plan(m.input()); len(again) > 0 {
				r.Fatalf("plans go on and on: %v", again)
			}
			for w := range m.c.View().Workers() {
				if u := m.c.View().Load.Used(w.ID); u.Slots > w.Slots {
					r.Fatalf("%s of %d slots holds %+v", w.ID, w.Slots, u)
				}
				for t := range m.c.View().Live.Held(w.ID) {
					if t.Phase != labmesh.Cancelling && rapid.IntRange(0, 3).Draw(r, "ends") == 0 {
						m.apply(labmesh.FinishTask{ID: t.ID, Attempt: t.Attempt, Worker: w.ID, Outcome: labmesh.Outcome{OK: true, Seconds: 5}})
					}
				}
			}
		}
		for id, n := range times {
			if minutes := int(m.now.Sub(epoch) / time.Minute); n > minutes+2 {
				r.Fatalf("%s made way %d times in %d minutes", id, n, minutes)
			}
		}
	})
}

// It has one attempt, and its suite hands out what is left.
func TestAChunkOfASuiteMakesWay(t *testing.T) {
	t.Parallel()
	m := newMesh()
	m.join(labmesh.Worker{ID: "w", Slots: 1, Kinds: labmesh.Kinds()})
	m.apply(labmesh.SubmitTask{ID: "suite-s-1", Spec: &labmesh.Spec{Kind: labmesh.Test, Preemptible: true, MaxAttempts: 1, Labels: map[string]string{"suite": "s"}}})
	m.step(t)
	m.submit("urgent", labmesh.Spec{Priority: 5})
	m.now = m.now.Add(time.Minute)
	m.hear("w")
	m.apply(scheduler.Plan(m.input())...)
	m.stopped()
	if chunk := m.task("suite-s-1"); !chunk.Phase.Final() || chunk.Cause != labmesh.CausePreempted {
		t.Errorf("it is %s, for %q", chunk.Phase, chunk.Cause)
	}
}
