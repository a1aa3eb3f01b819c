package scheduler

import (
	"container/heap"
	"time"

	"github.com/labmesh/labmesh"
	"github.com/labmesh/labmesh/state"
)

// classQueue is the queue of one class, with the candidates that fit the class.
type classQueue struct {
	class *state.Class
	buf   []*labmesh.Task // the next tasks of the queue; buf[0] is the head
	last  *labmesh.Task   // the last that was taken from the view
	dry   bool            // the view has no more
	skip  uint64          // the task that went before its turn
	fits  ranking         // the emptiest goes first
	soon  ranking         // the one where a long task ends first does; empty until there is such a task

	timed   *labmesh.Task // the task of which it is known how long it takes
	seconds float64       // on a machine of speed 1; 0 where it is short, or nobody knows

	late    *labmesh.Task // goes before all others, see lateAfter
	overdue bool          // the head does, and before other projects
	passed  int           // tasks for which the plan found no place

	submitter *submitter // whose tasks they are
}

// queueChunk is how many tasks a queue takes from the view at a time, after the first.
const queueChunk = 128

// lateAfter is how long a task waits at most behind others of its submitter and class that came later with a higher priority:
// then it goes next. Of those that are as late the oldest does, one in each plan.
const lateAfter = time.Hour

func (q *classQueue) head() *labmesh.Task {
	if q.late != nil {
		return q.late
	}
	return q.buf[0]
}

// urgency orders queues before their priorities do: the highest goes first.
func (q *classQueue) urgency() int {
	switch {
	case q.overdue:
		return 2
	case q.late != nil:
		return 1
	}
	return 0
}

// mayBeLate reports whether any task came so long ago that it could be late.
func mayBeLate(in Input) bool {
	for t := range in.View.Tasks(0) {
		return in.Now.Sub(t.Created) > lateAfter
	}
	return false
}

// hurry has a task go next that is overdue, else one that is late. due may be nil.
func (q *classQueue) hurry(p *planner, due *labmesh.Task, mayBeLate bool) {
	const priorities = 16
	q.late = due
	if q.overdue = due != nil && overdue(p, q); !q.overdue {
		q.late = nil
	}
	if q.late == nil && mayBeLate {
		if t := p.in.View.Live.Oldest(q.class.ID, priorities); t != nil && p.in.Now.Sub(t.Created) > lateAfter {
			q.late = t
		}
	}
	if q.late == nil || q.late.Seq == q.buf[0].Seq {
		q.late = nil
		return
	}
	q.skip = q.late.Seq
}

// advance makes the next task the head, and reports whether there is one.
func (q *classQueue) advance(p *planner) bool {
	if q.late != nil {
		q.late = nil
		return true
	}
	more := q.next(p)
	if more && q.buf[0].Seq == q.skip {
		more = q.next(p)
	}
	return more
}

func (q *classQueue) next(p *planner) bool {
	n := 1 // most plans place little: do not take what is not needed
	if len(q.buf) > 0 {
		q.buf, n = q.buf[1:], queueChunk
	}
	if len(q.buf) == 0 && !q.dry {
		q.buf = p.in.View.Live.Queue(q.class.ID, q.last, n, nil)
		q.dry = len(q.buf) < n
		if len(q.buf) > 0 {
			q.last = q.buf[len(q.buf)-1]
		}
	}
	return len(q.buf) > 0 && (!p.ahead || p.mayGoAhead(q.head()))
}

// long is how many seconds the head takes on a machine of speed 1, if it is known to take long; 0 for others.
func (q *classQueue) long(p *planner) float64 {
	if t := q.head(); q.timed != t && !p.ahead && !q.class.Needs.NoSlot {
		q.timed, q.seconds = t, p.times.long(p.program(t.Spec), t.Spec)
	}
	return q.seconds
}

// full is how much longer a task takes on a machine of which all slots are taken than on an empty one.
const full = 0.5

// order is the candidates in the order that suits the head.
func (q *classQueue) order(p *planner) *ranking {
	if len(q.fits.list) < 2 || q.long(p) == 0 {
		return &q.fits
	}
	if q.soon.key == nil {
		q.soon.key = func(c *candidate) float64 { return (1 + full*c.load()) / p.times.speed(c.w.ID) }
		for _, r := range q.fits.list {
			r.key = q.soon.key(r.c)
			q.soon.list = append(q.soon.list, r)
		}
		heap.Init(&q.soon)
	}
	return &q.soon
}

// best is the first candidate with room for the queue's tasks, or nil.
func (q *classQueue) best(p *planner) *candidate {
	for r := q.order(p); len(r.list) > 0; {
		top := &r.list[0]
		if !top.c.room(&q.class.Needs) || !p.hasFor(top.c, q.class) {
			heap.Pop(r) // a candidate only fills up during a plan
			continue
		}
		key := r.key(top.c)
		if top.key == key {
			return top.c
		}
		top.key = key // another queue has put something there
		heap.Fix(r, 0)
	}
	return nil
}

// another is the first candidate with a place for the head of a queue that is not the given one, and what the task gets there.
func (q *classQueue) another(p *planner, not *candidate) (best *candidate, grant labmesh.Grant) {
	r := q.order(p)
	first := ranked{}
	for _, next := range r.list {
		if next.c == not || !next.c.room(&q.class.Needs) {
			continue
		}
		if next.key = r.key(next.c); best != nil && !next.before(&first) {
			continue
		}
		if g, ok := p.offer(next.c, q.class, q.head()); ok && inTime(p, q.head(), next.c) {
			best, grant, first = next.c, g, next
		}
	}
	return best, grant
}

// ranked is a candidate with copies of what orders it, so that the heap compares them without following the pointer.
type ranked struct {
	c    *candidate
	key  float64
	wish float32 // see planner.wish
	turn int32
}

func (r *ranked) before(o *ranked) bool {
	switch {
	case r.wish != o.wish:
		return r.wish > o.wish
	case r.key != o.key:
		return r.key < o.key
	}
	return r.turn < o.turn
}

// ranking is a heap of candidates.
type ranking struct {
	list []ranked
	key  func(*candidate) float64 // the lowest goes first
}

func (r *ranking) Len() int           { return len(r.list) }
func (r *ranking) Swap(i, j int)      { r.list[i], r.list[j] = r.list[j], r.list[i] }
func (r *ranking) Less(i, j int) bool { return r.list[i].before(&r.list[j]) }
func (r *ranking) Push(x any)         { r.list = append(r.list, x.(ranked)) }
func (r *ranking) Pop() any {
	x := r.list[len(r.list)-1]
	r.list = r.list[:len(r.list)-1]
	return x
}

// classQueues are ordered by their heads: priority, then age.
type classQueues []*classQueue

func (q classQueues) Len() int      { return len(q) }
func (q classQueues) Swap(i, j int) { q[i], q[j] = q[j], q[i] }
func (q classQueues) Less(i, j int) bool {
	a, b := q[i].head(), q[j].head()
	if x, y := q[i].urgency(), q[j].urgency(); x != y {
		return x > y
	}
	if a.Spec.Priority != b.Spec.Priority {
		return a.Spec.Priority > b.Spec.Priority
	}
	return a.Seq < b.Seq
}
func (q *classQueues) Push(x any) { *q = append(*q, x.(*classQueue)) }
func (q *classQueues) Pop() any {
	old := *q
	x := old[len(old)-1]
	*q = old[:len(old)-1]
	return x
}
