package scheduler_test

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/labmesh/labmesh"
)

// stream has each of some projects submit a task every minute that takes three, until a task starts or a day is over.
// It returns how long that took.
func (m *mesh) stream(t *testing.T, waits labmesh.TaskID, projects ...string) time.Duration {
	t.Helper()
	began := m.now
	for m.task(waits).Phase == labmesh.Pending && m.now.Sub(began) < 24*time.Hour {
		m.now = m.now.Add(time.Minute)
		for w := range m.c.View().Workers() {
			for _, held := range slices.Collect(m.c.View().Live.Held(w.ID)) {
				if held.Spec.TimeoutSeconds > 0 && m.now.Sub(held.Started) >= held.Spec.Timeout() {
					m.end(held.ID)
				}
			}
		}
		for _, project := range projects {
			m.limited(labmesh.TaskID(fmt.Sprint(project, m.now.Unix())), project, 3*time.Minute)
		}
		m.step(t)
	}
	return m.now.Sub(began)
}

// limited submits a task with a time limit.
func (m *mesh) limited(id labmesh.TaskID, project string, limit time.Duration) {
	s := program(limit.String())
	s.Kind, s.TimeoutSeconds = labmesh.Custom, limit.Seconds()
	m.apply(labmesh.SubmitTask{ID: id, Project: project, Spec: &s})
}

// usedMuch is a mesh of one machine that the default project had to itself for two days.
func usedMuch(t *testing.T) *mesh {
	t.Helper()
	m := newMesh()
	m.join(labmesh.Worker{ID: "w", Slots: 16})
	m.submit("before", labmesh.Spec{Requirements: labmesh.Requirements{CPUs: 16}})
	m.step(t)
	m.now = m.now.Add(48 * time.Hour)
	m.end("before")
	return m
}

func TestAProjectThatUsesLittleDoesNotStarveABigTask(t *testing.T) {
	t.Parallel()
	m := usedMuch(t)
	for _, id := range []labmesh.TaskID{"big", "next"} {
		m.submit(id, labmesh.Spec{Requirements: labmesh.Requirements{CPUs: 16}})
	}
	if took := m.stream(t, "big", "light"); took < time.Hour || took > 70*time.Minute {
		t.Fatalf("it waits for %s", took)
	}
	m.end("big")
	if m.step(t); m.task("next").Phase != labmesh.Pending {
		t.Error("the next big one goes before those who used less, too")
	}
}

func TestAnOvertakenTaskHoldsOthersUpNoLongerThanTheyDid(t *testing.T) {
	t.Parallel()
	m := usedMuch(t)
	m.limited("days", "light", 72*time.Hour)
	m.step(t)
	m.submit("big", labmesh.Spec{Requirements: labmesh.Requirements{CPUs: 16}})
	m.stream(t, "big", "light")
	m.apply(labmesh.SubmitTask{ID: "new", Project: "newcomer", Spec: &labmesh.Spec{Kind: labmesh.Custom}})
	m.starts(t, "new@w")
}

func TestSmallTasksDoNotUseUpTheBoundOfABigOne(t *testing.T) {
	t.Parallel()
	m := newMesh()
	m.join(labmesh.Worker{ID: "w", Slots: 16})
	m.apply(labmesh.SetShare{Share: labmesh.ProjectShare{Project: "bound", MaxSlots: 4}})
	m.limited("first", "bound", 3*time.Minute)
	for _, cpus := range []int{5, 4} { // the first never runs, and must not be in the way
		s := labmesh.Spec{Kind: labmesh.Custom, Requirements: labmesh.Requirements{CPUs: cpus}}
		m.apply(labmesh.SubmitTask{ID: labmesh.TaskID(fmt.Sprint("of", cpus)), Project: "bound", Spec: &s})
	}
	if took := m.stream(t, "of4", "bound"); took > 70*time.Minute {
		t.Errorf("it waits for %s", took)
	}
}

func TestNothingIsKeptFreeForWhatCannotRun(t *testing.T) {
	t.Parallel()
	for name, needs := range map[string]labmesh.Requirements{"more machines than there are": {Nodes: 2}, "more than its project may have": {CPUs: 4}} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			m := newMesh()
			m.join(labmesh.Worker{ID: "w", Slots: 4})
			m.apply(labmesh.SetShare{Share: labmesh.ProjectShare{Project: "bound", MaxSlots: 3}})
			m.submit("runs", labmesh.Spec{})
			m.step(t)
			m.apply(labmesh.SubmitTask{ID: "never", Project: "bound", Spec: &labmesh.Spec{Kind: labmesh.Custom, Requirements: needs}})
			m.now = m.now.Add(time.Minute)
			m.submit("small", labmesh.Spec{})
			m.starts(t, "small@w")
		})
	}
}

func TestRoomGoesToTheTaskThatItWasMadeFor(t *testing.T) {
	t.Parallel()
	m := newMesh()
	m.join(labmesh.Worker{ID: "w", Slots: 1})
	m.submit("runs", labmesh.Spec{Preemptible: true})
	m.step(t)
	m.submit("yields", labmesh.Spec{Preemptible: true, Priority: 1, Requirements: labmesh.Requirements{CPUs: 1}})
	m.submit("needs", labmesh.Spec{Priority: 1})
	m.now = m.now.Add(time.Minute)
	m.starts(t, "")
	m.stopped()
	m.starts(t, "needs@w")
}

func TestATaskThatIsStoppedAgainAndAgainLetsTheNextOneRun(t *testing.T) {
	t.Parallel()
	m := usedMuch(t)
	whole := labmesh.Requirements{CPUs: 16}
	m.submit("yields", labmesh.Spec{Preemptible: true, Requirements: whole})
	m.submit("next", labmesh.Spec{Requirements: whole})
	for round := 0; !slices.Contains(m.step(t), "next@w"); round++ {
		if round == 10 {
			t.Fatal("it waits after 100 minutes")
		}
		id := labmesh.TaskID(fmt.Sprint("light", round))
		m.apply(labmesh.SubmitTask{ID: id, Project: "light", Spec: &labmesh.Spec{Kind: labmesh.Custom, Requirements: whole}})
		m.now = m.now.Add(10 * time.Minute)
		m.step(t)
		m.stopped()
		m.starts(t, string(id)+"@w")
		m.end(id)
	}
}

func TestALateTaskIsNotPlacedAgainInAGap(t *testing.T) {
	t.Parallel()
	m := newMesh()
	m.limited("late", "", time.Minute)
	m.submit("big", labmesh.Spec{Requirements: labmesh.Requirements{CPUs: 4}})
	m.limited("short", "", time.Minute)
	m.now = m.now.Add(2 * time.Hour)
	m.join(labmesh.Worker{ID: "w", Slots: 4})
	m.submit("runs", labmesh.Spec{TimeoutSeconds: 600})
	m.apply(labmesh.PlaceTask{ID: "runs", Attempt: 1, Worker: "w"})
	m.starts(t, "late@w short@w")
}
