package scheduler

import (
	"cmp"
	"slices"
	"time"

	"github.com/labmesh/labmesh"
	"github.com/labmesh/labmesh/state"
)

const (
	wayAfter = 2 * time.Second // how long a task waits before others make way for it: most slots come free sooner
	wayAgain = time.Minute     // how long a task runs that has made way, before it does again
	wayLooks = 16              // workers at which a plan looks closely for one task, and tasks in vain
)

// way has tasks make way for those that go before them.
type way struct {
	p       *planner
	order   order // of all who wait, and whose tasks could make way
	workers []*giving
	vain    int // tasks for which there was nothing
}

// giving is a worker on which tasks can make way, or are being stopped.
type giving struct {
	w     *labmesh.Worker
	free  int             // slots, when what is being stopped has ended
	gone  []*labmesh.Task // that are being stopped, or are to be
	could []*labmesh.Task // that can make way, the youngest first
	taken []*classQueue   // what will have room there, each with its head alone
}

func newWay(p *planner) *way {
	y, at, v := &way{p: p}, map[labmesh.WorkerID]*giving{}, p.in.View
	for t := range v.Live.Yielding() {
		y.order.enter(t.Project, t.By, v)
		g, known := at[t.Worker]
		if !known {
			if w, ok := v.Worker(t.Worker); ok && w.Status == labmesh.WorkerActive && p.takes(w) && !p.doubted(w.ID) {
				u := v.Load.Used(w.ID)
				g = &giving{w: w, free: w.Slots - u.Slots - u.Ahead}
				y.workers = append(y.workers, g)
			}
			at[t.Worker] = g
		}
		if g != nil && !t.Ahead && t.Slots > 0 && t.Phase != labmesh.Cancelling && (t.MayRetry(labmesh.CausePreempted) || t.OfSuite()) && !justBack(p, t) {
			g.could = append(g.could, t)
		}
	}
	for _, g := range y.workers {
		for t := range v.Live.Held(g.w.ID) {
			if t.Phase == labmesh.Cancelling {
				g.gone, g.free = append(g.gone, t), g.free+t.Slots
			}
		}
		slices.SortStableFunc(g.could, func(a, b *labmesh.Task) int { return began(b).Compare(began(a)) })
	}
	if len(y.workers) > 0 {
		for c := range v.Live.Classes() {
			y.order.enter(c.Project, c.By, v)
		}
		y.order.weigh(v, p.in.Now)
	}
	return y
}

// madeWay reports whether the last attempt of a task that has ended made way for another.
func madeWay(t *labmesh.Task) bool {
	return len(t.History) > 0 && t.History[len(t.History)-1].Cause == labmesh.CausePreempted
}

// justBack reports whether a task made way lately and has only begun again.
func justBack(p *planner, t *labmesh.Task) bool {
	if !madeWay(t) {
		return false
	}
	rest := wayAgain - p.in.Now.Sub(began(t))
	if rest > 0 {
		p.look(rest)
	}
	return rest > 0
}

// choice is what has to end on a worker for the head of a queue to have room there.
type choice struct {
	g    *giving
	ends []*labmesh.Task
	cost int           // tasks that run again, with all of their groups
	lost time.Duration // for which they have run
}

// clear has tasks make way for the head of a queue, and reports whether there will be room for it: the fewest, and of those the youngest.
func (y *way) clear(q *classQueue) bool {
	t := q.head()
	if len(y.workers) == 0 || t.Spec.Preemptible || y.vain == wayLooks {
		return false
	}
	n, there := max(q.class.Needs.Nodes, 1), map[labmesh.WorkerID]bool{}
	if n > 1 {
		for _, has := range q.places(y.p, n) {
			there[has.c.w.ID] = true
		}
	}
	chosen := y.choose(q, n-len(there), there)
	if len(chosen) < n-len(there) {
		y.vain++
		return false
	}
	for _, c := range chosen {
		there[c.g.w.ID] = true
	}
	for _, c := range y.p.candidates {
		c.reserved = c.reserved || there[c.w.ID] // what is free there already is for this task too
	}
	if wait := wayAfter - y.p.in.Now.Sub(t.Created); wait > 0 {
		y.p.look(wait)
		return false
	}
	for _, c := range chosen {
		y.stop(c, q)
	}
	return true
}

// choose finds so many workers, besides some, where the head of a queue will have room.
func (y *way) choose(q *classQueue, n int, besides map[labmesh.WorkerID]bool) (chosen []choice) {
	var list []choice
	who := y.order.find(q.class.Project, q.class.By)
	for _, g := range y.workers {
		slots := q.class.Needs.Slots(g.w.Slots)
		if besides[g.w.ID] || !y.p.fits(q.class, g.w) || q.submitter.project.full(q.class, slots, max(q.class.Needs.Nodes, 1)) || y.p.avoids(q, g.w.ID) {
			continue
		}
		c := choice{g: g}
		for _, t := range g.could {
			if c.slots() < slots && who.outranks(q.head(), y.order.find(t.Project, t.By), t) {
				c.add(t, y.p.in.Now)
			}
		}
		if c.slots() >= slots {
			list = append(list, c)
		}
	}
	slices.SortStableFunc(list, func(a, b choice) int { return cmp.Or(cmp.Compare(a.cost, b.cost), cmp.Compare(a.lost, b.lost)) })
	for i, c := range list {
		if len(chosen) == n || i == wayLooks {
			break
		}
		if y.suffices(&c, q, who) {
			chosen = append(chosen, c)
		}
	}
	return chosen
}

// slots are those that are free when all of a choice has ended.
func (c *choice) slots() int {
	n := c.g.free
	for _, t := range c.ends {
		n += t.Slots
	}
	return n
}

func (c *choice) add(t *labmesh.Task, now time.Time) {
	c.ends = append(c.ends, t)
	c.lost += now.Sub(began(t))
	if c.cost++; t.Group != nil {
		c.cost += t.Group.Size - 1
	}
}

// suffices reports whether the head of a queue has room when all of a choice has ended. Where it lacks a device or memory
// more tasks make way, and none that need not.
func (y *way) suffices(c *choice, q *classQueue, who *submitter) bool {
	room := func(ends []*labmesh.Task) bool { return y.room(c.g, ends, q) }
	enough := room(c.ends)
	for _, t := range c.g.could {
		if !enough && !slices.Contains(c.ends, t) && who.outranks(q.head(), y.order.find(t.Project, t.By), t) {
			c.add(t, y.p.in.Now)
			enough = room(c.ends)
		}
	}
	for i := len(c.ends) - 1; i >= 0 && enough && len(c.ends) > 1; i-- { // the oldest first
		if fewer := slices.Delete(slices.Clone(c.ends), i, i+1); room(fewer) {
			c.ends = fewer
		}
	}
	return enough && !waitsForFaster(y.p, q, c.g.w)
}

// room reports whether a worker has room for the head of a queue when some tasks have ended, and others have begun there that room was made for.
func (y *way) room(g *giving, ends []*labmesh.Task, q *classQueue) bool {
	then := *y.p
	then.in.View = then.in.View.After(slices.Concat(g.gone, ends)...)
	c := candidateOf(then.in.View, g.w)
	for _, next := range append(slices.Clip(g.taken), q) {
		grant, ok := then.offer(c, next.class, next.head())
		if !ok || !c.room(&next.class.Needs) || !then.hasFor(c, next.class) {
			return false
		}
		c.give(next.class, &grant)
	}
	return true
}

// stop has the tasks of a choice stopped, for the head of a queue.
func (y *way) stop(c choice, q *classQueue) {
	t, g := q.head(), c.g
	for _, r := range c.ends {
		why := labmesh.Recall{Cause: labmesh.CausePreempted, Reason: "a task of another project goes first"}
		if r.Project == t.Project {
			why.Reason = "task " + string(t.ID) + " goes first"
		}
		y.p.out = append(y.p.out, labmesh.RecallTask{ID: r.ID, Attempt: r.Attempt, Recall: why, By: "the leader"})
		y.p.overtaken.promise(t.ID, y.p.in.Now)
	}
	slots := q.class.Needs.Slots(g.w.Slots)
	g.free = c.slots() - slots
	g.gone = append(g.gone, c.ends...)
	g.could = slices.DeleteFunc(g.could, func(r *labmesh.Task) bool { return slices.Contains(c.ends, r) })
	g.taken = append(g.taken, &classQueue{class: q.class, buf: []*labmesh.Task{t}})
	y.order.find(q.class.Project, q.class.By).placed(slots, devicesOf(q.class))
}

// outranks reports whether a task of a submitter that waits goes before one that runs, and still will when it has run for a while itself.
func (s *submitter) outranks(t *labmesh.Task, other *submitter, runs *labmesh.Task) bool {
	soon := usualTime.Seconds() * float64(max(t.Spec.Requirements.Slots(1), 1))
	switch {
	case t.Lifted != runs.Lifted:
		return t.Lifted
	case t.Lifted && t.Spec.Priority != runs.Spec.Priority:
		return t.Spec.Priority > runs.Spec.Priority
	case s.project != other.project:
		return s.project.used+soon/s.project.Weight < other.project.used
	case t.Spec.Priority != runs.Spec.Priority:
		return t.Spec.Priority > runs.Spec.Priority
	case s != other:
		return s.used+soon < other.used
	}
	return t.Seq < runs.Seq
}

// devicesOf is how many devices a task of a class takes for itself.
func devicesOf(class *state.Class) int {
	if class.Needs.GPUs == 0 && class.Needs.TakesDevices(class.Kind) {
		return 1
	}
	return class.Needs.GPUs
}
