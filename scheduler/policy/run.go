package policy

import (
	"cmp"
	"container/heap"
	"fmt"
	"time"

	"github.com/labmesh/labmesh"
	"github.com/labmesh/labmesh/scheduler"
	"github.com/labmesh/labmesh/state"
)

// Machine is a worker on which a trace runs.
type Machine struct {
	labmesh.Worker
	Speed float64 // of one processor

	// From Slows on it is Slower times as slow; never for 0.
	Slows  time.Duration
	Slower float64
}

// Result is what became of a trace.
type Result struct {
	Makespan time.Duration            // from the first submit to the last end
	Waited   map[string]time.Duration // by submitter, for how long tasks waited on average
	Starts   int                      // of attempts
	Recalled int                      // attempts that made way for others
	Stopped  time.Duration            // for which those had run
	Ran      map[labmesh.TaskID]labmesh.WorkerID
}

// stopping is how long a machine takes to stop an attempt.
const stopping = time.Second

var epoch = time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC)

// Run runs a trace. Before it the machines run another one, which tells the mesh how long programs take. It fails where the state refuses
// a plan, and where tasks are left that can never run.
func Run(machines []Machine, before, trace []Task) (Result, error) {
	r := newRun(machines)
	if err := r.run(before); err != nil {
		return r.Result, err
	}
	r.Result = newResult()
	err := r.run(trace)
	r.Makespan = r.last.Sub(r.began)
	return r.Result, err
}

func newResult() Result {
	return Result{Waited: map[string]time.Duration{}, Ran: map[labmesh.TaskID]labmesh.WorkerID{}}
}

// run has a trace begin at the time that it is, and end.
func (r *run) run(trace []Task) error {
	r.began = r.now
	tasks := map[string]int{}
	for i := range trace {
		t := &trace[i]
		id := labmesh.TaskID(fmt.Sprintf("t%06d", len(r.all)))
		r.all[id] = t
		tasks[t.By]++
		heap.Push(&r.events, event{at: r.began.Add(t.Submit), n: i, submit: t, id: id})
	}
	for r.events.Len() > 0 {
		r.now = r.events[0].at
		for r.events.Len() > 0 && !r.events[0].at.After(r.now) {
			r.take(heap.Pop(&r.events).(event))
		}
		if err := r.plan(); err != nil {
			return err
		}
	}
	for id := range r.waiting {
		return fmt.Errorf("%d tasks are left that do not start, one is %s", len(r.waiting), id)
	}
	for by, n := range tasks {
		r.Waited[by] /= time.Duration(n)
	}
	return nil
}

// run is a trace that runs.
type run struct {
	Result
	mesh     *state.Cluster
	index    uint64
	now      time.Time
	began    time.Time // when the trace did
	last     time.Time // when a task ended
	look     time.Time // when the scheduler wants to look again
	heard    map[labmesh.WorkerID]scheduler.Heard
	machines map[labmesh.WorkerID]*Machine
	ahead    map[labmesh.WorkerID][]labmesh.PlaceTask // that wait on a machine for a slot
	waiting  map[labmesh.TaskID]*Task
	all      map[labmesh.TaskID]*Task
	events   events
	decided  scheduler.Decision // last
}

// event is a submit, the end of an attempt, or a time to plan.
type event struct {
	at      time.Time
	n       int // of equal times the first that was made goes first
	submit  *Task
	id      labmesh.TaskID
	attempt int
	stopped bool
}

type events []event

func (e events) Len() int      { return len(e) }
func (e events) Swap(i, j int) { e[i], e[j] = e[j], e[i] }
func (e events) Less(i, j int) bool {
	return cmp.Or(e[i].at.Compare(e[j].at), cmp.Compare(e[i].n, e[j].n)) < 0
}
func (e *events) Push(x any) { *e = append(*e, x.(event)) }
func (e *events) Pop() any {
	old := *e
	x := old[len(old)-1]
	*e = old[:len(old)-1]
	return x
}

func newRun(machines []Machine) *run {
	r := &run{
		Result: newResult(), mesh: state.New(), now: epoch, last: epoch, heard: map[labmesh.WorkerID]scheduler.Heard{},
		machines: map[labmesh.WorkerID]*Machine{}, ahead: map[labmesh.WorkerID][]labmesh.PlaceTask{},
		waiting: map[labmesh.TaskID]*Task{}, all: map[labmesh.TaskID]*Task{},
	}
	r.apply(labmesh.RaiseLevel{Level: labmesh.Feature})
	for i := range machines {
		m := &machines[i]
		w := m.Worker
		if w.Kinds == nil {
			w.Kinds = []labmesh.Kind{labmesh.Custom}
		}
		w.Capabilities.Calibration = &labmesh.Calibration{Speed: m.Speed}
		r.apply(labmesh.PutWorker{Worker: w})
		r.machines[w.ID] = m
		r.heard[w.ID] = scheduler.Heard{Expires: epoch.AddDate(100, 0, 0), Accepts: true}
	}
	return r
}

func (r *run) apply(cmds ...labmesh.Command) []labmesh.Answer {
	r.index++
	_, answers := r.mesh.Apply(r.index, labmesh.Entry{At: r.now, Commands: cmds})
	return answers
}

// take has an event happen.
func (r *run) take(e event) {
	if e.submit != nil {
		r.waiting[e.id] = e.submit
		r.apply(labmesh.SubmitTask{ID: e.id, Project: e.submit.Project, By: e.submit.By, Spec: &e.submit.Spec})
		return
	}
	t, ok := r.mesh.View().Task(e.id)
	if !ok || t.Attempt != e.attempt || !t.Phase.Held() || e.stopped != (t.Phase == labmesh.Cancelling) {
		return // it was a time to plan, or the attempt was stopped before
	}
	o := labmesh.Outcome{OK: !e.stopped, Seconds: r.now.Sub(t.Started).Seconds(), Metrics: fmt.Appendf(nil, `{"max_rss_mb":%g}`, r.all[e.id].MemoryMB)}
	if e.stopped {
		o.Cause = labmesh.CauseCancelled
		r.Recalled++
		r.Stopped += r.now.Sub(t.Started)
		r.waiting[e.id] = r.all[e.id]
	} else {
		r.last = r.now
	}
	r.apply(labmesh.FinishTask{ID: e.id, Attempt: e.attempt, Worker: t.Worker, Outcome: o})
	r.admit(t.Worker)
}

// plan does what the scheduler says until it says nothing more.
func (r *run) plan() error {
	for {
		r.decided = scheduler.Next(scheduler.Input{View: r.mesh.View(), Now: r.now, Heard: r.heard, Led: epoch, Overtaken: r.decided.Overtaken})
		plan, again := r.decided.Plan, r.decided.Again
		if len(plan) == 0 {
			if at := r.now.Add(again); again > 0 && !r.look.After(r.now) {
				r.look = at
				heap.Push(&r.events, event{at: at})
			}
			return nil
		}
		for i, a := range r.apply(plan...) {
			if a.Refused != nil {
				return fmt.Errorf("after %s the state refuses %+v: %w", r.now.Sub(epoch), plan[i], a.Refused)
			}
		}
		for _, c := range plan {
			switch c := c.(type) {
			case labmesh.PlaceTask:
				r.start(c)
			case labmesh.PlaceGroup:
				for _, p := range c.Places {
					r.start(p)
				}
			case labmesh.RecallTask:
				heap.Push(&r.events, event{at: r.now.Add(stopping), id: c.ID, attempt: c.Attempt, stopped: true})
			}
		}
	}
}

// start has a machine begin a task, or keep it until a slot is free.
func (r *run) start(p labmesh.PlaceTask) {
	if p.Ahead {
		r.ahead[p.Worker] = append(r.ahead[p.Worker], p)
		r.admit(p.Worker)
		return
	}
	r.apply(labmesh.StartTask{ID: p.ID, Attempt: p.Attempt, Worker: p.Worker})
	t := r.all[p.ID]
	if r.waiting[p.ID] != nil {
		r.Waited[t.By] += r.now.Sub(r.began.Add(t.Submit))
	}
	delete(r.waiting, p.ID)
	r.Starts++
	r.Ran[p.ID] = p.Worker
	heap.Push(&r.events, event{at: r.now.Add(r.machines[p.Worker].takes(r.now.Sub(r.began), t.Seconds)), id: p.ID, attempt: p.Attempt})
}

// admit has a machine begin what waits there, as far as it has slots free.
func (r *run) admit(id labmesh.WorkerID) {
	for len(r.ahead[id]) > 0 && r.mesh.View().Load.Used(id).Slots < r.machines[id].Slots {
		next := r.ahead[id][0]
		r.ahead[id] = r.ahead[id][1:]
		next.Ahead = false
		r.start(next)
	}
}

// takes is how long work takes that begins some time after the trace did.
func (m *Machine) takes(after time.Duration, work float64) time.Duration {
	took := time.Duration(work / m.Speed * float64(time.Second))
	if m.Slower == 0 || after+took <= m.Slows {
		return took
	}
	before := max(m.Slows-after, 0)
	return before + time.Duration(m.Slower*float64(took-before))
}

// LowerBound is the least time in which machines can run a trace of tasks that take one slot each.
func LowerBound(machines []Machine, trace []Task) time.Duration {
	var work, all, fastest float64
	for _, t := range trace {
		work += t.Seconds
	}
	for _, m := range machines {
		all += m.Speed * float64(m.Slots)
		fastest = max(fastest, m.Speed)
	}
	least := work / all
	for _, t := range trace {
		least = max(least, t.Submit.Seconds()+t.Seconds/fastest)
	}
	return time.Duration(least * float64(time.Second))
}

// FirstFit is how long machines take for a trace when each task, in the order of the trace, begins on the first machine that has a slot free.
func FirstFit(machines []Machine, trace []Task) (last time.Duration) {
	type slot struct {
		m    *Machine
		free time.Duration // after the trace begins
	}
	var slots []slot
	for i := range machines {
		for range machines[i].Slots {
			slots = append(slots, slot{m: &machines[i]})
		}
	}
	for _, t := range trace {
		first := &slots[0]
		for i := range slots {
			if slots[i].free < first.free {
				first = &slots[i]
			}
		}
		begins := max(first.free, t.Submit)
		first.free = begins + first.m.takes(begins, t.Seconds)
		last = max(last, first.free)
	}
	return last
}
