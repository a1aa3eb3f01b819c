package scheduler

import (
	"slices"

	"github.com/labmesh/labmesh"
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
