package leader

import (
	"context"
	"fmt"
	"sync"
	"time"

	"github.com/labmesh/labmesh"
	"github.com/labmesh/labmesh/internal/sleep"
	"github.com/labmesh/labmesh/mesh"
	"github.com/labmesh/labmesh/scheduler"
)

// How often a leader plans.
const (
	tendIdle = time.Second

	// aheadEvery is the least time between two plans that only place tasks ahead of free
	// slots. It batches placements into one entry of the log. Workers have more work queued than that.
	aheadEvery = 8 * time.Millisecond

	// unreachedLook is how soon tasks are planned again while a node is not reached that some may wait for.
	unreachedLook = 50 * time.Millisecond

	// refusedLook is how soon a plan is tried again that the state did not take.
	refusedLook = 250 * time.Millisecond
)

// leasesLevel is the feature level of builds whose workers renew leases.
const leasesLevel = 3

// placement places tasks on workers, and ends or frees them when their time is over.
type placement struct {
	Config
	leases *leases
	began  time.Time // when this leadership did, on the leader's clock

	mu   sync.Mutex
	last map[labmesh.NodeID]time.Time // until when the newest advert of each node held, on the leader's clock
}

// input is all that the scheduler decides by.
func (p *placement) input() scheduler.Input {
	now, here := p.Replica.Now(), time.Now()
	in := scheduler.Input{View: p.Replica.View(), Now: now, Led: p.began, Renewed: p.leases.seen(), Heard: map[labmesh.WorkerID]scheduler.Heard{}}
	heard, unreached := p.Roster.Heard(), p.unreached()
	for node, h := range heard {
		if w := h.Advert.Worker; w != "" {
			in.Heard[w] = scheduler.Heard{Expires: now.Add(h.Expires.Sub(here)), Accepts: h.Advert.Accepts && !unreached[node], Renews: h.Advert.Feature >= leasesLevel, Busy: h.Advert.Busy}
		}
	}
	p.hearLight(&in, heard, unreached, here)
	return in
}

// unreached are the nodes that are given no new work although their last word still holds: the connection to
// them broke, or they do not answer as replicas, as the leader before this one, and they have not been heard of since.
// What they have stays with them for as long as their lease.
func (p *placement) unreached() map[labmesh.NodeID]bool {
	var out map[labmesh.NodeID]bool
	progress := p.Replica.Membership.Progress()
	for node, h := range p.Roster.Heard() {
		if silent := progress[node].Silent; !h.Broken.IsZero() || h.At.Before(silent) {
			if out == nil {
				out = map[labmesh.NodeID]bool{}
			}
			out[node] = true
		}
	}
	return out
}

// hearLight has light workers be heard of when the node is to which they are attached. What is known
// of a node is remembered when it is heard of no more: they are lost some time after.
func (p *placement) hearLight(in *scheduler.Input, heard map[labmesh.NodeID]mesh.Heard, unreached map[labmesh.NodeID]bool, here time.Time) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for node, h := range heard {
		p.last[node] = in.Now.Add(h.Expires.Sub(here))
	}
	for w := range in.View.Workers() {
		if until, ok := p.last[w.Node]; ok && w.Light && w.Status != labmesh.WorkerOffline {
			in.Heard[w.ID] = scheduler.Heard{Expires: until, Accepts: !unreached[w.Node]}
		}
	}
}

// attribute adds whose fault it is to each failure that an entry tells of.
func (p *placement) attribute(cmds []labmesh.Command) []int {
	return scheduler.Attribute(p.Replica.View(), p.Replica.Now(), cmds)
}

// placeWithSubmit places the tasks that an entry submits, if that is all it does and they can start at once.
func (p *placement) placeWithSubmit(cmds []labmesh.Command) []labmesh.Command {
	if len(cmds) > scheduler.SubmittedMax {
		return nil
	}
	tasks := make([]labmesh.SubmitTask, 0, len(cmds))
	for _, c := range cmds {
		t, ok := c.(labmesh.SubmitTask)
		if !ok {
			return nil
		}
		tasks = append(tasks, t)
	}
	return scheduler.PlanSubmitted(p.input(), tasks)
}

// place puts pending tasks on free workers as soon as there are both.
func (p *placement) place(ctx context.Context) error {
	var ahead time.Time // when tasks were last placed ahead of slots
	var tried time.Time // when the last plan was handed in
	var first string    // what that began with
	var overtaken scheduler.Overtaken
	pause := time.NewTimer(time.Hour)
	defer pause.Stop()
	for ctx.Err() == nil {
		changed, heard := p.Replica.Changed(), p.Roster.Changed()
		in := p.input()
		plan, again := scheduler.Quarantine(in), time.Duration(0)
		if len(plan) == 0 {
			in.Overtaken = overtaken
			d := scheduler.Next(in)
			plan, again, overtaken = d.Plan, d.Again, d.Overtaken
		}
		wait := time.Duration(0)
		if allAhead(plan) {
			if wait = aheadEvery - time.Since(ahead); wait <= 0 {
				ahead = time.Now()
			}
		}
		if len(plan) == 0 {
			if wait = again; len(p.unreached()) > 0 {
				wait = unreachedLook
			}
		}
		if len(plan) > 0 && beginning(plan) == first {
			wait = max(wait, refusedLook-time.Since(tried)) // nothing came of it
		}
		if len(plan) > 0 && wait <= 0 {
			first, tried = beginning(plan), time.Now()
			if err := p.propose(ctx, plan); err != nil {
				return err
			}
			continue
		}
		var due <-chan time.Time
		if wait > 0 {
			pause.Reset(wait)
			due = pause.C
		}
		select {
		case <-changed:
		case <-heard:
		case <-due:
		case <-ctx.Done():
		}
	}
	return nil
}

// beginning names the first attempt that a plan is about. The state takes no word on it twice.
func beginning(plan []labmesh.Command) string {
	switch c := plan[0].(type) {
	case labmesh.PlaceTask:
		return fmt.Sprint("place ", c.ID, c.Attempt)
	case labmesh.PlaceGroup:
		return fmt.Sprint("place ", c.Places[0].ID, c.Places[0].Attempt)
	case labmesh.RecallTask:
		return fmt.Sprint("recall ", c.ID, c.Attempt)
	}
	return ""
}

// allAhead reports whether all that a plan does is to place tasks ahead of free slots.
func allAhead(plan []labmesh.Command) bool {
	for _, c := range plan {
		if task, ok := c.(labmesh.PlaceTask); !ok || !task.Ahead {
			return false
		}
	}
	return len(plan) > 0
}

// tend does what has to be done because time has passed.
func (p *placement) tend(ctx context.Context) error {
	for next := time.Duration(0); sleep.For(ctx, next); next = scheduler.NextTend(p.input(), labmesh.InStep(time.Now(), tendIdle)) {
		if err := p.tendOnce(ctx); err != nil {
			return err
		}
	}
	return nil
}

func (p *placement) tendOnce(ctx context.Context) error {
	in := p.input()
	due, settled := p.leases.giveUp(scheduler.Tend(in), in)
	defer settled()
	if len(due) == 0 {
		return nil
	}
	err := p.propose(ctx, due)
	for _, cmd := range due {
		if lost, ok := cmd.(labmesh.LoseWorker); ok && p.LeaseLost != nil {
			if w, ok := p.Replica.View().Worker(lost.ID); ok && w.Status == labmesh.WorkerOffline {
				p.LeaseLost()
			}
		}
	}
	return err
}
