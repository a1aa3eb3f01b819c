package state

import (
	"fmt"
	"testing"
	"time"

	"github.com/labmesh/labmesh"
)

// learning is a mesh that remembers how long programs take.
func learning() *mesh {
	m := judged()
	m.apply(labmesh.RaiseLevel{Level: runsLevel})
	return m
}

// ends has w1 run a program, which takes some seconds.
func (m *mesh) ends(t *testing.T, id labmesh.TaskID, program string, seconds float64) {
	t.Helper()
	cmds := []labmesh.Command{
		labmesh.SubmitTask{ID: id, Spec: &labmesh.Spec{Kind: labmesh.Custom, Config: fmt.Appendf(nil, "%q", program)}},
		labmesh.PlaceTask{ID: id, Attempt: 1, Worker: "w1", Program: program},
		labmesh.FinishTask{ID: id, Attempt: 1, Worker: "w1", Outcome: labmesh.Outcome{OK: true, Seconds: seconds, Metrics: []byte(`{"max_rss_mb":100}`)}},
	}
	for _, cmd := range cmds {
		if refused := m.do(cmd); refused != nil {
			t.Fatal(refused)
		}
	}
}

func TestTheNewestRunsOfAProgramAreRemembered(t *testing.T) {
	t.Parallel()
	m := learning()
	for i := range runsMax + 3 {
		m.ends(t, labmesh.TaskID(fmt.Sprint("t", i)), "train", float64(i))
	}
	runs := m.c.View().Outcomes.Runs("train")
	newest := Run{WorkOf(&labmesh.Spec{Config: []byte(`"train"`)}), "w1", (runsMax + 2) * time.Second, 100}
	if len(runs) != runsMax || runs[runsMax-1] != newest {
		t.Errorf("%d runs are known, the newest %+v", len(runs), runs[len(runs)-1])
	}
	for i := range programsMax {
		m.at = m.at.Add(time.Second)
		m.ends(t, labmesh.TaskID(fmt.Sprint("other", i)), fmt.Sprint("p", i), 1)
	}
	if o := m.c.View().Outcomes; len(o.Runs("train")) > 0 || len(o.Runs("p0")) != 1 || o.programs.Len() != programsMax {
		t.Errorf("of %d programs that ran since, %d are known, and train too: %v", programsMax, o.programs.Len(), o.Runs("train"))
	}
}

func TestAfterAnAttemptItsWorkerHasMoreFree(t *testing.T) {
	t.Parallel()
	m := learning()
	m.runs(t, "t1", labmesh.Spec{Requirements: labmesh.Requirements{CPUs: 1}})
	now := m.c.View()
	used := now.Load.Used("w1")
	later := now.After(m.task(t, "t1"))
	if u := later.Load.Used("w1"); used.Tasks != 1 || u != (Used{}) {
		t.Errorf("w1 holds %+v, and when t1 has ended %+v", used, u)
	}
	for task := range later.Live.Held("w1") {
		t.Errorf("%s is still there", task.ID)
	}
	if now.Load.Used("w1") != used || m.c.View().Load.Used("w1") != used {
		t.Error("the view that it was taken from has changed")
	}
}

func TestTasksThatMakeWayAreFound(t *testing.T) {
	t.Parallel()
	m := learning()
	m.runs(t, "t1", labmesh.Spec{Preemptible: true})
	m.runs(t, "t2", labmesh.Spec{})
	var found []labmesh.TaskID
	for task := range m.c.View().Live.Yielding() {
		found = append(found, task.ID)
	}
	if fmt.Sprint(found) != "[t1]" {
		t.Errorf("found %v", found)
	}
	m.do(labmesh.CancelTask{ID: "t1"})
	m.do(labmesh.FinishTask{ID: "t1", Attempt: 1, Worker: "w1", Outcome: stopped})
	for task := range m.c.View().Live.Yielding() {
		t.Errorf("%s has ended", task.ID)
	}
}
