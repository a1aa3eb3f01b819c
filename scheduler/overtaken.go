package scheduler

import (
	"cmp"
	"time"

	"github.com/labmesh/labmesh"
	"github.com/labmesh/labmesh/state"
)

// Overtaken says since when tasks for which workers are kept free have been passed by tasks that came later. A project that always
// runs a little always goes first, and a machine would never be empty. One plan hands this to the next; a new leader counts anew.
type Overtaken map[labmesh.TaskID]time.Time

// waiting is a copy without the tasks that wait no longer.
func (o Overtaken) waiting(in Input) (left Overtaken) {
	for id, since := range o {
		if t, ok := in.View.Task(id); ok && t.Phase == labmesh.Pending {
			left.add(id, since)
		}
	}
	return left
}

// due is, by class, the task that has been overtaken longest, if that is long enough.
func (o Overtaken) due(in Input) (first map[string]*labmesh.Task) {
	for id, since := range o {
		t, ok := in.View.Task(id)
		if !ok || notDue(t) || in.Now.Sub(since) < lateAfter {
			continue
		}
		if first == nil {
			first = map[string]*labmesh.Task{}
		}
		class := state.ClassID(t)
		if other := first[class]; other == nil || cmp.Or(since.Compare(o[other.ID]), cmp.Compare(t.Seq, other.Seq)) < 0 {
			first[class] = t
		}
	}
	return first
}

// add enters a task, unless it was overtaken before.
func (o *Overtaken) add(id labmesh.TaskID, since time.Time) {
	if *o == nil {
		*o = Overtaken{}
	}
	if before, ok := (*o)[id]; !ok || since.Before(before) {
		(*o)[id] = since
	}
}

// promise makes a task overdue for which others are stopped. Else a preemptible task that goes before it would get the room,
// and two of those could have each other stopped for ever.
func (o *Overtaken) promise(id labmesh.TaskID, now time.Time) { o.add(id, now.Add(-lateAfter)) }

// behind enters the first task that has never run of those behind one that begins again. That one may be stopped again and
// again, and never end.
func (o *Overtaken) behind(in Input, again *labmesh.Task) {
	var first *labmesh.Task
	for c := range in.View.Live.Classes() {
		if c.Project != again.Project || c.By != again.By {
			continue
		}
		for _, t := range in.View.Live.Queue(c.ID, nil, passedMax, nil) {
			if t.Attempt == 0 && t.Spec.Priority >= again.Spec.Priority && (first == nil || t.Seq < first.Seq) {
				first = t
			}
		}
	}
	if first != nil {
		o.add(first.ID, in.Now)
	}
}

// overdue reports whether the head of a queue has been overtaken for so long that it goes before other projects.
// It must be known to hold them up no longer than they have held it up.
func overdue(p *planner, q *classQueue) bool {
	since, ok := p.in.Overtaken[q.head().ID]
	if !ok || p.gaps || p.ahead || p.in.Now.Sub(since) < lateAfter {
		return false
	}
	_, until := toKeep(p, q)
	return !until.IsZero() && until.Sub(p.in.Now) <= p.in.Now.Sub(since)
}
