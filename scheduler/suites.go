package scheduler

import (
	"slices"

	"github.com/labmesh/labmesh"
	"github.com/labmesh/labmesh/state"
)

// placeSuites places the tasks that take no slot, also on workers that are full or kept free. A suite must run before its tests can
// go to other workers, or have tasks make way.
func placeSuites(p *planner) {
	for class := range p.in.View.Live.Classes() {
		if !class.Needs.NoSlot {
			continue
		}
		if p.candidates == nil {
			p.candidates = suiteHosts(p)
		}
		for q := p.queueOf(class, p.filesOf(class)); len(p.out) < PlanMax && q.advance(p); {
			c := q.best(p)
			if c != nil && p.avoids(q, c.w.ID) {
				c, _ = q.another(p, c)
			}
			if c == nil {
				break
			}
			p.out = append(p.out, p.place(q, q.head(), c, labmesh.Grant{}))
		}
	}
	p.candidates = nil
}

// suiteHosts are the workers that take work, and have no benchmark to disturb.
func suiteHosts(p *planner) (hosts []*candidate) {
	measures := func(id labmesh.WorkerID) bool {
		for t := range p.in.View.Live.Held(id) {
			if t.Spec.Kind == labmesh.Benchmark {
				return true
			}
		}
		return false
	}
	for w := range p.in.View.Workers() {
		if w.Status == labmesh.WorkerActive && slices.Contains(w.Kinds, labmesh.Suite) && p.takes(w) && !p.doubted(w.ID) && !measures(w.ID) {
			hosts = append(hosts, candidateOf(p.in.View, w))
		}
	}
	rank(hosts)
	return hosts
}

// orphans cancels the tasks of suites that have ended. A suite does that itself, unless its node was lost or its key revoked.
// Those that wait are found when they are next.
func orphans(v state.View) (out []labmesh.Command) {
	look := func(t *labmesh.Task) {
		if !t.OfSuite() || t.Phase == labmesh.Cancelling || len(out) == PlanMax {
			return
		}
		s, known := v.Task(labmesh.TaskID(labmesh.SuiteTaskPrefix + t.Spec.SuiteID()))
		if known && s.Spec.Kind == labmesh.Suite && s.Phase.Final() && s.By == t.By {
			out = append(out, labmesh.CancelTask{ID: t.ID, By: "the leader", Reason: "its suite has ended"})
		}
	}
	for w := range v.Workers() {
		for t := range v.Live.Held(w.ID) {
			look(t)
		}
	}
	for class := range v.Live.Classes() {
		for _, t := range v.Live.Queue(class.ID, nil, 1, nil) {
			look(t)
		}
	}
	return out
}
