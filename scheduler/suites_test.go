package scheduler_test

import (
	"testing"
	"time"

	"github.com/labmesh/labmesh"
	"github.com/labmesh/labmesh/scheduler"
)

func withSuites(id labmesh.WorkerID) labmesh.Worker {
	return labmesh.Worker{ID: id, Slots: 2, Kinds: []labmesh.Kind{labmesh.Custom, labmesh.Benchmark, labmesh.Suite}}
}

func (m *mesh) submitSuite(id labmesh.TaskID) {
	m.apply(labmesh.SubmitTask{ID: id, Spec: &labmesh.Spec{Kind: labmesh.Suite, Requirements: labmesh.Requirements{NoSlot: true}}})
}

func TestASuiteNeedsNoFreeSlot(t *testing.T) {
	t.Parallel()
	both := labmesh.Requirements{CPUs: 2}
	for name, before := range map[string][]labmesh.Spec{
		"full":                 {{Requirements: both}},
		"full of what yields":  {yields(labmesh.Spec{}), yields(labmesh.Spec{})},
		"kept for a large one": {{}, {Requirements: both}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			m := newMesh()
			m.join(withSuites("w"))
			for i, s := range before {
				m.submit(labmesh.TaskID(rune('a'+i)), s)
				m.step(t)
			}
			m.submitSuite("one")
			m.submitSuite("two")
			m.now = m.now.Add(2 * time.Hour)
			m.starts(t, "one@w two@w")
		})
	}
}

func TestASuiteKeepsAwayFromABenchmark(t *testing.T) {
	t.Parallel()
	m := newMesh()
	m.join(withSuites("a"))
	m.apply(labmesh.SubmitTask{ID: "bench", Spec: &labmesh.Spec{Kind: labmesh.Benchmark, Requirements: labmesh.Requirements{Exclusive: true}}})
	m.starts(t, "bench@a")
	m.submitSuite("suite")
	m.starts(t, "")
	m.join(withSuites("b"))
	m.starts(t, "suite@b")
}

func TestTheTasksOfASuiteEndWithIt(t *testing.T) {
	t.Parallel()
	m := newMesh()
	m.join(labmesh.Worker{ID: "w", Slots: 4, Kinds: []labmesh.Kind{labmesh.Test}})
	m.submitSuite("suite-over")
	m.submitSuite("suite-live")
	tasks := []struct {
		id    labmesh.TaskID
		suite string
		want  labmesh.Phase
	}{
		{"suite-over-1", "over", labmesh.Cancelling},
		{"suite-live-1", "live", labmesh.Running},
		{"suite-terminal-1", "terminal", labmesh.Running},
		{"rerun", "over", labmesh.Running},
		{"suite-over-2", "over", labmesh.Cancelled},
	}
	for _, one := range tasks {
		m.apply(labmesh.SubmitTask{ID: one.id, Spec: &labmesh.Spec{Kind: labmesh.Test, Labels: map[string]string{"suite": one.suite}}})
	}
	m.step(t)
	m.apply(labmesh.CancelTask{ID: "suite-over"})
	m.apply(scheduler.Tend(m.input())...)
	for _, one := range tasks {
		if got := m.task(one.id).Phase; got != one.want {
			t.Errorf("%s is %s, want %s", one.id, got, one.want)
		}
	}
	if more := scheduler.Tend(m.input()); len(more) > 0 {
		t.Errorf("once more: %v", more)
	}
}
