package scheduler_test

import (
	"fmt"
	"reflect"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/labmesh/labmesh"
	"github.com/labmesh/labmesh/scheduler"
)

// TestWhateverWaitsStarts runs a crowded mesh of unlike machines and tasks of all sorts. Each plan is taken as it is, the same input gives the same
// plan, a group runs whole or not at all, projects keep their bounds, and no task waits for ever behind those that came later.
func TestWhateverWaitsStarts(t *testing.T) {
	t.Parallel()
	rapid.Check(t, func(r *rapid.T) {
		m := newMesh()
		bound := rapid.IntRange(3, 6).Draw(r, "bound")
		m.apply(labmesh.SetShare{Share: labmesh.ProjectShare{Project: "bound", MaxSlots: bound}})
		for i := range 3 {
			m.join(fast(labmesh.WorkerID(fmt.Sprint("w", i)), 3, rapid.SampledFrom([]float64{1, 2, 8}).Draw(r, "speed")))
		}
		lengths := map[string]float64{"short": 2, "middle": 60, "long": 900}
		ends := map[labmesh.TaskID]time.Time{}
		first := map[labmesh.TaskID]time.Time{} // tasks of the crowd that was there from the beginning
		submit := func(id labmesh.TaskID) {
			name := rapid.SampledFrom([]string{"short", "middle", "long", "unknown"}).Draw(r, "program")
			s := program(name)
			s.Kind, s.Preemptible = labmesh.Custom, rapid.IntRange(0, 3).Draw(r, "yields") == 0
			s.Requirements.CPUs = rapid.IntRange(0, 3).Draw(r, "cpus")
			s.Requirements.Nodes = rapid.SampledFrom([]int{0, 0, 0, 2, 3}).Draw(r, "nodes")
			project := ""
			if max(s.Requirements.CPUs, 1)*max(s.Requirements.Nodes, 1) <= bound && rapid.Bool().Draw(r, "bounded") {
				project = "bound"
			}
			m.apply(labmesh.SubmitTask{ID: id, Project: project, Spec: &s})
		}
		for i := range rapid.IntRange(1, 8).Draw(r, "crowd") {
			id := labmesh.TaskID(fmt.Sprint("first", i))
			submit(id)
			first[id] = m.now
		}
		for n := 0; len(first) > 0; n++ {
			if m.now.Sub(epoch) > 24*time.Hour {
				r.Fatalf("after a day %v wait", first)
			}
			if n%3 == 0 {
				submit(labmesh.TaskID(fmt.Sprint("later", n)))
			}
			for range 50 {
				for w := range m.c.View().Workers() {
					m.hear(w.ID)
				}
				plan := scheduler.Plan(m.input())
				if again := m.plan(); !reflect.DeepEqual(plan, again) {
					r.Fatalf("of the same input %v and %v", plan, again)
				}
				for i, a := range m.apply(plan...) {
					if a.Refused != nil {
						r.Fatalf("%+v is refused: %s", plan[i], a.Refused)
					}
				}
				for _, p := range places(plan) {
					if !p.Ahead {
						m.apply(labmesh.StartTask{ID: p.ID, Attempt: p.Attempt, Worker: p.Worker})
					}
					delete(first, p.ID)
					length := lengths[runsProgram(m.task(p.ID))]
					w, _ := m.c.View().Worker(p.Worker)
					ends[p.ID] = m.now.Add(time.Duration(max(length, 30) / w.Capabilities.Calibration.Speed * float64(time.Second)))
				}
				m.stopped()
				if len(plan) == 0 {
					break
				}
			}
			m.check(r, bound)
			m.now = m.now.Add(time.Duration(rapid.IntRange(1, 60).Draw(r, "seconds")) * time.Second)
			for w := range m.c.View().Workers() {
				for held := range m.c.View().Live.Held(w.ID) {
					if !held.Ahead && !ends[held.ID].After(m.now) {
						m.end(held.ID)
					}
				}
			}
		}
	})
}

// runsProgram is the program that a task of [program] runs.
func runsProgram(t *labmesh.Task) (name string) {
	_, _ = fmt.Sscanf(string(t.Spec.Config), `{"name":%q}`, &name)
	return name
}

// check holds a mesh to what must be so whatever happens.
func (m *mesh) check(r *rapid.T, bound int) {
	v, slots := m.c.View(), 0
	for w := range v.Workers() {
		if u := v.Load.Used(w.ID); u.Slots > w.Slots {
			r.Fatalf("%s of %d slots holds %+v", w.ID, w.Slots, u)
		}
		for t := range v.Live.Held(w.ID) {
			if t.Project == "bound" {
				slots += t.Slots
			}
			on := map[labmesh.WorkerID]bool{}
			for _, other := range v.Group(t) {
				if t.Phase != labmesh.Cancelling && other.Phase == labmesh.Pending || other.Phase.Held() && on[other.Worker] {
					r.Fatalf("%s runs, and of its group %s is %s on %s", t.ID, other.ID, other.Phase, other.Worker)
				}
				on[other.Worker] = true
			}
		}
	}
	if slots > bound {
		r.Fatalf("a project has %d slots and may have %d", slots, bound)
	}
}
