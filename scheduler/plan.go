package scheduler

import (
	"container/heap"
	"slices"
	"time"

	"github.com/labmesh/labmesh"
	"github.com/labmesh/labmesh/state"
)

// PlanMax bounds the commands of one plan. What is left goes with the next.
const PlanMax = 4096

// Input is all that a decision rests on.
type Input struct {
	View state.View
	Now  time.Time // on the leader's clock

	// Heard is what is known by gossip of each worker, by its id. Nothing is
	// placed on a worker that is not in it, unless it registered just now.
	Heard map[labmesh.WorkerID]Heard

	// Renewed is when each worker last renewed its lease with this leader. Workers that hold nothing do not.
	Renewed map[labmesh.WorkerID]time.Time

	// Led is when this leadership began. Silence before it proves nothing.
	Led time.Time

	// Overtaken is that of the decision before.
	Overtaken Overtaken
}

// Decision is a plan, and what the next one needs.
type Decision struct {
	Plan      []labmesh.Command
	Again     time.Duration // when to plan anew though nothing changes; 0 for never
	Overtaken Overtaken
}

// Heard is the last word of a worker.
type Heard struct {
	Expires time.Time // when its lease runs out, on the leader's clock
	Accepts bool      // whether it takes new work
	Renews  bool      // whether it renews a lease while it holds attempts: then its adverts alone do not count
	Busy    []string  // devices that programs outside of the mesh use
}

// Plan places pending tasks on free workers, in the order that [order] gives them. Each task goes to the least full worker that fits,
// and to the fastest of equally full ones; one that is known to take long goes where it ends soonest. A task that failed on a worker
// goes to another one, if there is one. The plan ends when nothing fits any more, or at PlanMax commands.
func Plan(in Input) []labmesh.Command { return Next(in).Plan }

// Next makes a [Plan] for somebody who goes on planning.
func Next(in Input) Decision {
	p := newPlanner(in)
	p.overtaken = in.Overtaken.waiting(in)
	placeSuites(p)
	if p.gather(); len(p.candidates) > 0 || makesWay(in.View) {
		p.queueUp()
		p.order.weigh(in.View, in.Now)
		p.fill()
	}
	if openGaps(p); len(p.candidates) > 0 {
		p.queueUp()
		p.fill()
	}
	if p.gatherAhead(); len(p.candidates) > 0 {
		p.queueUp()
		p.order.weigh(in.View, in.Now)
		p.fill()
	}
	if in.View.Counts()[labmesh.Pending] == 0 {
		return Decision{Plan: p.out}
	}
	return Decision{p.out, p.again, p.overtaken}
}

// makesWay reports whether there are tasks that make way for others.
func makesWay(v state.View) bool {
	for range v.Live.Yielding() {
		return true
	}
	return false
}

// fill places tasks on the candidates until no queue has a task that finds room.
func (p *planner) fill() {
	for q := p.order.next(); q != nil && len(p.out) < PlanMax; q = p.order.next() {
		if p.serve(q) && q.passed < passedMax && q.advance(p) {
			q.overdue = overdue(p, q)
			q.submitter.fix()
		} else {
			q.submitter.drop()
		}
	}
}

// serve places the head of a queue if there is a place for it, and reports whether the next task of the queue may find one.
func (p *planner) serve(q *classQueue) bool {
	if q.class.Needs.Nodes > 1 {
		return q.serveGroup(p)
	}
	c := q.best(p)
	if c == nil {
		return p.block(q)
	}
	if atBound(p, q, c.w) {
		return false
	}
	if waitsForFaster(p, q, c.w) {
		q.passed++
		return true
	}
	g, ok := p.offer(c, q.class, q.head())
	if !ok || p.avoids(q, c.w.ID) || !inTime(p, q.head(), c) {
		c, g = q.another(p, c)
	}
	if c != nil {
		p.out = append(p.out, p.place(q, q.head(), c, g))
	} else {
		q.passed++
	}
	return true
}

// passedMax is how many tasks of a queue a plan passes over for which there is no place.
const passedMax = 64

type planner struct {
	in         Input
	grants     bool // see [labmesh.Grant]
	judge      judge
	times      *times
	fleet      *fleet // nil until a task may wait for a faster machine
	way        *way   // nil until a task finds no room
	gaps       bool   // the candidates are kept free for others, and have time until then
	ahead      bool   // the candidates have places to wait for a slot
	candidates []*candidate
	order      order
	out        []labmesh.Command
	newest     uint64 // the highest Seq of the tasks in it
	overtaken  Overtaken
	again      time.Duration            // when to plan anew though nothing changes; 0 for never
	done       map[string]*labmesh.Task // by class, the last task placed in a free slot
	hurried    map[string]uint64        // by class, the task that was placed before its turn
	programs   map[*labmesh.Spec]string // names of what the tasks run that this plan places
	fitter     *fitter                  // of what tasks say in words, and of what is counted; nil before somebody asks
}

func newPlanner(in Input) *planner {
	return &planner{in: in, grants: grants(in.View), judge: judge{view: in.View, now: in.Now}, times: newTimes(in)}
}

// look has the next plan be made after a time at the latest.
func (p *planner) look(after time.Duration) {
	if p.again == 0 || after < p.again {
		p.again = after
	}
}

// queueUp makes a queue of each class in which a task waits that fits a candidate.
func (p *planner) queueUp() {
	late, due := mayBeLate(p.in), p.in.Overtaken.due(p.in)
	for c := range p.in.View.Live.Classes() {
		q := p.queueOf(c, p.filesOf(c))
		if (len(q.fits.list) > 0 || !p.ahead && !p.gaps && makesWay(p.in.View)) && q.advance(p) {
			if !p.ahead && !p.gaps && p.done[c.ID] == nil { // else its oldest tasks are placed
				q.hurry(p, due[c.ID], late)
			}
			p.order.add(q, p.in.View)
		}
	}
}

// filesOf is the bundle that the first task of a class starts from; "" for none.
func (p *planner) filesOf(class *state.Class) string {
	if !class.Node {
		return ""
	}
	first := p.in.View.Live.Queue(class.ID, p.done[class.ID], 1, nil)
	if len(first) == 0 {
		return ""
	}
	return first[0].Spec.Bundle
}

// queueOf makes the queue of a class, without its tasks. The first of them starts from a bundle, or from none.
func (p *planner) queueOf(class *state.Class, bundle string) *classQueue {
	q := &classQueue{class: class, last: p.done[class.ID], skip: p.hurried[class.ID], fits: ranking{key: (*candidate).load}}
	for i, c := range p.candidates {
		if !p.fits(class, c.w) {
			continue
		}
		if q.fits.list == nil {
			q.fits.list = make([]ranked, 0, len(p.candidates)-i) // most classes fit most workers
		}
		turn := int32(c.turn)
		if bundle != "" && slices.ContainsFunc(p.in.View.Outcomes.Of(c.w.ID), func(o state.Outcome) bool { return o.Bundle == bundle }) {
			turn -= int32(len(p.candidates)) // of equally full ones it goes first, as it has the files
		}
		q.fits.list = append(q.fits.list, ranked{c, c.load(), float32(p.wish(class, c.w)), turn})
	}
	heap.Init(&q.fits)
	return q
}

// place takes from a candidate what a task gets there.
func (p *planner) place(q *classQueue, t *labmesh.Task, c *candidate, g labmesh.Grant) labmesh.PlaceTask {
	c.give(q.class, &g)
	p.newest = max(p.newest, t.Seq)
	if q.submitter != nil {
		q.submitter.placed(q.class.Needs.Slots(c.w.Slots), len(g.Devices))
		if madeWay(t) && !q.submitter.again {
			q.submitter.again = true
			p.overtaken.behind(p.in, t)
		}
	}
	place := labmesh.PlaceTask{ID: t.ID, Attempt: t.Attempt + 1, Worker: c.w.ID, Ahead: p.ahead, Program: p.program(t.Spec)}
	if g.MemoryMB > 0 || len(g.Devices) > 0 {
		place.Grant = &g
	}
	if q.late != nil {
		if p.hurried == nil {
			p.hurried = map[string]uint64{}
		}
		p.hurried[q.class.ID] = q.late.Seq
	} else if !p.ahead {
		if p.done == nil {
			p.done = map[string]*labmesh.Task{}
		}
		p.done[q.class.ID] = q.head()
	}
	return place
}

// elsewhereWait is how long a task that failed on a worker waits for room on another.
const elsewhereWait = 10 * time.Second

// avoids reports whether the head of a queue has just failed on a worker and another one may run it. A retry
// there helps where the machine is to blame.
func (p *planner) avoids(q *classQueue, id labmesh.WorkerID) bool {
	t := q.head()
	if len(t.History) == 0 {
		return false
	}
	last := &t.History[len(t.History)-1]
	since := last.Ended
	if t.NotBefore.After(since) {
		since = t.NotBefore
	}
	if last.Worker != id || last.Cause == labmesh.CauseWorkerLost || p.in.Now.Sub(since) >= elsewhereWait {
		return false
	}
	for w := range p.in.View.Workers() {
		if w.ID != id && w.Status == labmesh.WorkerActive && p.takes(w) && p.fits(q.class, w) {
			return true
		}
	}
	return false
}

// block is called for a queue whose head finds no room, and reports whether others make way for it. Where they do not, and it
// has waited long enough, a worker is kept free for it.
func (p *planner) block(q *classQueue) bool {
	if p.ahead || p.gaps {
		return false
	}
	if p.way == nil {
		p.way = newWay(p)
	}
	if p.way.clear(q) {
		return true
	}
	if p.in.Now.Sub(q.head().Created) >= reserveAfter {
		keep(p, q)
	}
	return false
}
