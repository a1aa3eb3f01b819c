package scheduler

import (
	"cmp"
	"slices"
	"time"

	"github.com/labmesh/labmesh"
	"github.com/labmesh/labmesh/state"
)

// reserveAfter is how long a task that needs more than any worker has free may
// wait before a worker is kept free for it.
const reserveAfter = 10 * time.Second

// opening is when a worker has the slots free that a task needs, by how long what runs there is thought to take.
type opening struct {
	w       *labmesh.Worker
	c       *candidate // nil for a worker without a free slot
	unknown int        // slots of which nobody knows when they come free
	at      time.Time  // when the others have
	free    int        // slots by now
}

// sooner orders openings. A worker that is kept free stays the first: what runs there only ends, and what
// begins there is known to end in time.
func sooner(a, b opening) int {
	return cmp.Or(cmp.Compare(a.unknown, b.unknown), a.at.Compare(b.at), cmp.Compare(b.free, a.free))
}

func (t *times) opening(w *labmesh.Worker, free, slots int) opening {
	o := opening{w: w, at: t.now, free: free}
	for _, e := range t.endings(w.ID) {
		if free >= slots || e.at.IsZero() {
			break
		}
		if free += e.task.Slots; e.at.After(o.at) {
			o.at = e.at
		}
	}
	o.unknown = max(slots-free, 0)
	return o
}

// keep keeps the worker free for the head of a queue that has room for it soonest, or for a group as many as it runs on. A big task
// would starve behind a stream of small ones. Until it can begin, tasks may run there that are known to end in time.
func keep(p *planner, q *classQueue) {
	if len(p.candidates) == 0 {
		return
	}
	list, until := toKeep(p, q)
	if slices.ContainsFunc(list, func(o opening) bool { return !q.submitter.project.allows(q.class, o.w) }) {
		return
	}
	for _, o := range list {
		if o.c == nil {
			continue
		}
		o.c.reserved, o.c.until = true, until
		if p.newest > q.head().Seq {
			p.overtaken.add(q.head().ID, p.in.Now)
		}
	}
}

// toKeep are the workers to keep free for the head of a queue, and when all of them have room; zero where nobody knows.
func toKeep(p *planner, q *classQueue) (list []opening, until time.Time) {
	list, n := openings(p, q), max(q.class.Needs.Nodes, 1)
	if len(list) == 0 || len(list) < n && len(fitting(p, q.class)) < n {
		return nil, time.Time{} // it waits for machines to join
	}
	slices.SortStableFunc(list, sooner)
	list = list[:min(n, len(list))]
	until, known := p.in.Now, len(list) == n
	for _, o := range list {
		at, ever := roomAt(p, o.w, q)
		if !ever {
			return nil, time.Time{} // it waits for something that no worker can give it
		}
		if known = known && !at.IsZero(); at.After(until) {
			until = at
		}
	}
	if !known {
		return list, time.Time{}
	}
	return list, until
}

// fitting are the workers that take work and fit a class, busy or not.
func fitting(p *planner, class *state.Class) (list []*labmesh.Worker) {
	for w := range p.in.View.Workers() {
		if w.Status == labmesh.WorkerActive && p.takes(w) && p.fits(class, w) {
			list = append(list, w)
		}
	}
	return list
}

// openings are those of the workers that may be kept free for the head of a queue. That of a group may be busy now.
func openings(p *planner, q *classQueue) (list []opening) {
	free := map[labmesh.WorkerID]bool{}
	for _, c := range p.candidates {
		if c.reserved || c.slots == 0 || !p.fits(q.class, c.w) {
			continue
		}
		o := p.times.opening(c.w, c.slots, q.class.Needs.Slots(c.w.Slots))
		o.c = c
		list = append(list, o)
	}
	if q.class.Needs.Nodes < 2 {
		return list
	}
	for _, c := range p.candidates {
		free[c.w.ID] = true
	}
	for _, w := range fitting(p, q.class) {
		if !free[w.ID] {
			list = append(list, p.times.opening(w, 0, q.class.Needs.Slots(w.Slots)))
		}
	}
	return list
}

// roomAt is when a worker has room for the head of a queue, by how long what runs there is thought to take; zero where nobody
// knows. ever is false where it has none even when all of that has ended.
func roomAt(p *planner, w *labmesh.Worker, q *classQueue) (at time.Time, ever bool) {
	v := p.in.View
	if !hasRoom(p, v.After(slices.Collect(v.Live.Held(w.ID))...), w, q) {
		return at, false
	}
	at = p.in.Now
	for _, e := range p.times.endings(w.ID) {
		if hasRoom(p, v, w, q) {
			return at, true
		}
		if e.at.IsZero() {
			return e.at, true
		}
		if v = v.After(e.task); e.at.After(at) {
			at = e.at
		}
	}
	return at, true
}

// hasRoom reports whether a worker would have all that the head of a queue takes, if the mesh were as v says.
func hasRoom(p *planner, v state.View, w *labmesh.Worker, q *classQueue) bool {
	c := candidateOf(v, w)
	if !c.room(&q.class.Needs) {
		return false
	}
	then := *p
	then.in.View = v
	_, ok := then.offer(c, q.class, q.head())
	return ok && then.hasFor(c, q.class)
}

// openGaps makes candidates of the workers that are kept free, for tasks that end before they are needed.
func openGaps(p *planner) {
	p.gaps = true
	p.candidates = slices.DeleteFunc(p.candidates, func(c *candidate) bool {
		c.reserved = false
		return !c.until.After(p.in.Now) || c.slots == 0
	})
}

// inTime reports whether a task is known to end on a candidate before that is needed for another.
func inTime(p *planner, t *labmesh.Task, c *candidate) bool {
	if !p.gaps {
		return true
	}
	most, known := p.times.most(p.program(t.Spec), t.Spec, c.w.ID)
	return known && !p.in.Now.Add(most).After(c.until)
}
