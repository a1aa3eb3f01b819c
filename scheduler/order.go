package scheduler

import (
	"container/heap"
	"math"
	"time"

	"github.com/labmesh/labmesh"
	"github.com/labmesh/labmesh/state"
)

// How the use of the mesh is weighed.
const (
	halfLife     = 24 * time.Hour // after which use counts half
	deviceWeight = 8.0            // of a device, in slots
	memoryWeight = 0.25           // of a GiB of memory, in slots
	usualTime    = time.Minute    // for which a task counts in the plan that places it
)

// order says which queue goes next. Of the projects it is the one that used least of the mesh for its weight. Within a
// project the highest priority goes first, of equal ones that of the submitter who used least, then the oldest task.
// What an operator lifted goes before all others.
type order struct {
	projects   []*project
	submitters int
}

// project is a project with tasks that wait.
type project struct {
	labmesh.ProjectShare
	used       float64 // slot seconds for its weight; old ones count less
	slots      int     // that its tasks have
	devices    int
	submitters []*submitter
}

// submitter is somebody whose tasks wait in a project.
type submitter struct {
	project *project
	by      string
	used    float64
	queues  classQueues
	again   bool // the plan has placed one of them that had made way
}

// add enters a queue under its submitter.
func (o *order) add(q *classQueue, v state.View) {
	q.submitter = o.enter(q.class.Project, q.class.By, v)
	heap.Push(&q.submitter.queues, q)
}

// enter is a submitter of a project, who is new or not.
func (o *order) enter(name, by string, v state.View) *submitter {
	s := o.find(name, by)
	if s == nil {
		s = &submitter{project: o.projectOf(name, v), by: by}
		s.project.submitters = append(s.project.submitters, s)
		o.submitters++
	}
	return s
}

func (o *order) find(name, by string) *submitter {
	for _, p := range o.projects {
		for _, s := range p.submitters {
			if p.Project == name && s.by == by {
				return s
			}
		}
	}
	return nil
}

func (o *order) projectOf(name string, v state.View) *project {
	for _, p := range o.projects {
		if p.Project == name {
			return p
		}
	}
	p := &project{ProjectShare: v.Shares.Of(name)}
	if p.Weight == 0 {
		p.Weight = 1
	}
	o.projects = append(o.projects, p)
	return p
}

// weigh adds up what each submitter used of the mesh. One alone has nobody to share with, but may have bounds.
func (o *order) weigh(v state.View, now time.Time) {
	if o.submitters < 2 && (o.submitters == 0 || !bounded(o.projects[0].ProjectShare)) {
		return
	}
	for h := range v.Shares.Has() {
		for _, p := range o.projects {
			if p.Project == h.Project {
				p.slots += h.Slots
				p.devices += h.Devices
			}
		}
		o.charge(h.Project, h.By, float64(h.SlotMS(now))/1000)
	}
	if o.submitters < 2 {
		return
	}
	for u := range v.Shares.Used() {
		middle := time.Unix(u.Period*labmesh.UsePeriod+labmesh.UsePeriod/2, 0)
		faded := math.Exp2(-max(now.Sub(middle), 0).Seconds() / halfLife.Seconds())
		o.charge(u.Project, u.By, faded*max(float64(u.SlotMS)/1000, deviceWeight*float64(u.DeviceMS)/1000, memoryWeight*float64(u.MiBSeconds)/1024))
	}
}

// charge counts slot seconds against a submitter and the project. Who waits for nothing now counts for the project alone.
func (o *order) charge(name, by string, seconds float64) {
	for _, p := range o.projects {
		if p.Project != name {
			continue
		}
		p.used += seconds / p.Weight
		for _, s := range p.submitters {
			if s.by == by {
				s.used += seconds
			}
		}
	}
}

// next is the queue that goes next, or nil when none is left.
func (o *order) next() (best *classQueue) {
	for _, p := range o.projects {
		var own *classQueue
		for _, s := range p.submitters {
			if len(s.queues) > 0 && (own == nil || s.before(own)) {
				own = s.queues[0]
			}
		}
		if own != nil && (best == nil || p.before(own, best)) {
			best = own
		}
	}
	return best
}

// before reports whether the first queue of a submitter goes before that of another one of the project.
func (s *submitter) before(other *classQueue) bool {
	a, b := s.queues[0].head(), other.head()
	switch x, y := s.queues[0].urgency(), other.urgency(); {
	case x != y:
		return x > y
	case a.Spec.Priority != b.Spec.Priority:
		return a.Spec.Priority > b.Spec.Priority
	case s.used != other.submitter.used:
		return s.used < other.submitter.used
	}
	return a.Seq < b.Seq
}

// before reports whether a queue of the project goes before that of another project.
func (p *project) before(own, other *classQueue) bool {
	a, b := own.head(), other.head()
	switch {
	case a.Lifted != b.Lifted:
		return a.Lifted
	case a.Lifted && a.Spec.Priority != b.Spec.Priority:
		return a.Spec.Priority > b.Spec.Priority
	case own.overdue != other.overdue:
		return own.overdue
	case p.used != other.submitter.project.used:
		return p.used < other.submitter.project.used
	}
	return a.Seq < b.Seq
}

// bounded reports whether there is a bound on what a project has at a time.
func bounded(s labmesh.ProjectShare) bool { return s.MaxSlots > 0 || s.MaxDevices > 0 }

// full reports whether the project has as much of the mesh as it may, and some tasks of a class would be more.
func (p *project) full(class *state.Class, slots, tasks int) bool {
	return p.MaxSlots > 0 && p.slots+tasks*slots > p.MaxSlots || p.MaxDevices > 0 && p.devices+tasks*devicesOf(class) > p.MaxDevices
}

// allows reports whether the project's bounds let a task or group of a class run on such a worker when nothing else of it does.
func (p *project) allows(class *state.Class, w *labmesh.Worker) bool {
	idle := project{ProjectShare: p.ProjectShare}
	return !idle.full(class, class.Needs.Slots(w.Slots), max(class.Needs.Nodes, 1))
}

// atBound reports whether the head of a queue, on such a worker, would be more than its project may have now.
// For one that is late the rest of that bound is kept: smaller tasks would take it for ever.
func atBound(p *planner, q *classQueue, w *labmesh.Worker) bool {
	own, slots, tasks := q.submitter.project, q.class.Needs.Slots(w.Slots), max(q.class.Needs.Nodes, 1)
	if !own.full(q.class, slots, tasks) {
		return false
	}
	if p.in.Now.Sub(q.head().Created) > lateAfter && own.allows(q.class, w) {
		if own.slots+tasks*slots > own.MaxSlots {
			own.slots = max(own.slots, own.MaxSlots)
		}
		if own.devices+tasks*devicesOf(q.class) > own.MaxDevices {
			own.devices = max(own.devices, own.MaxDevices)
		}
	}
	return true
}

// placed counts a task that the plan has placed.
func (s *submitter) placed(slots, devices int) {
	s.project.slots += slots
	s.project.devices += devices
	used := max(float64(slots), deviceWeight*float64(devices)) * usualTime.Seconds()
	s.used += used
	s.project.used += used / s.project.Weight
}

// fix puts the first queue of a submitter where its new head belongs.
func (s *submitter) fix() { heap.Fix(&s.queues, 0) }

// drop takes away the first queue of a submitter.
func (s *submitter) drop() { heap.Pop(&s.queues) }
