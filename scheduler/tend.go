package scheduler

import (
	"iter"
	"time"

	"github.com/labmesh/labmesh"
)

// Lease is how long a worker that says nothing still counts as there. A new
// leader gives every worker this long to be heard before it calls one lost.
const Lease = 6 * time.Second

// LightGrace is the same for a light worker, from when its node was last heard of: it has so long to
// attach to another. While its node is there, that says when it is gone.
const LightGrace = 30 * time.Second

// FenceMargin is how much longer than its lease a worker that holds attempts is waited for. By then
// it has stopped them: it counts its lease from when it sent the word that renewed it, the leader from when that came.
const FenceMargin = time.Second

// VoteMargin is how much longer a new leader waits: the leader before it may have renewed leases for
// so long after the new one was elected, on the word of followers that was under way.
const VoteMargin = time.Second

// offerTimeout is how long a worker has to start a task that it was given.
const offerTimeout = 60 * time.Second

// patience is how long after a deadline the leader gives a task up, by the cause for which it does. A worker
// keeps a task's timeout itself: this is for the worker that does not.
var patience = []struct {
	cause labmesh.Cause
	wait  time.Duration
}{
	{labmesh.CauseQueue, 0},
	{labmesh.CauseOffer, offerTimeout}, // from placing to starting
	{labmesh.CauseTimeout, 30 * time.Second},
	{labmesh.CauseCancelled, 60 * time.Second}, // from cancelling to the end
	{labmesh.CauseWorkerLost, 2 * time.Second}, // past the time that a task may go on without the mesh
	{labmesh.CauseDeadline, 0},
}

// heldPatience is how much longer a worker has to end an attempt itself whose deadline has passed.
const heldPatience = 30 * time.Second

// tendBusy is how often Tend is to be asked while any worker holds an attempt.
const tendBusy = 250 * time.Millisecond

// tendLeast is the least time between two looks: some of what is overdue has to wait all the same.
const tendLeast = 10 * time.Millisecond

// Tend says what has to be done because time has passed: workers that are not
// heard of any more are lost, deadlines have passed, waits before a retry are over, suites have left tasks behind.
func Tend(in Input) []labmesh.Command {
	out := orphans(in.View)
	for w := range in.View.Workers() {
		if w.Status == labmesh.WorkerOffline {
			continue
		}
		if why := silent(in, w); why != "" {
			out = append(out, labmesh.LoseWorker{ID: w.ID, Reason: why})
		}
	}
	out = append(out, judgeUnclear(in)...)
	for _, p := range patience {
		for t := range in.View.Live.Overdue(p.cause, in.Now.Add(-p.wait)) {
			if len(out) >= PlanMax {
				return out
			}
			if p.cause == labmesh.CauseWorkerLost && in.Now.Sub(in.Led) < t.Spec.Outlasts()+p.wait {
				continue // it was reckoned by the clock of another leader, which may have been wrong
			}
			if p.cause == labmesh.CauseDeadline && t.Phase.Held() && in.Now.Sub(t.Spec.Deadline) < heldPatience {
				continue
			}
			out = append(out, labmesh.ExpireTask{ID: t.ID, Attempt: t.Attempt, Cause: p.cause})
		}
	}
	if wake := in.View.Live.NextWake(); !wake.IsZero() && !wake.After(in.Now) {
		out = append(out, labmesh.WakeTasks{})
	}
	return out
}

// silent says why a worker counts as lost, or "" while it does not.
func silent(in Input, w *labmesh.Worker) string {
	h, heard := in.Heard[w.ID]
	renewed, renews := in.Renewed[w.ID]
	since, patience := in.Led, Lease
	if w.Light {
		patience = LightGrace
	}
	later := func(t time.Time) {
		if t.After(since) {
			since = t
		}
	}
	busy := in.View.Load.Used(w.ID).Tasks > 0
	if busy {
		later(in.Led.Add(VoteMargin))
		patience += FenceMargin
	}
	later(w.Changed) // it registered just now; its first advert may be on the way
	later(renewed)
	if busy && (renews || h.Renews) {
		// Adverts come by way of others. That it can be heard says nothing about whether it
		// hears: by now it may have stopped what it ran, and be unable to say so.
		later(oldest(in.View.Live.Held(w.ID)))
	} else if heard {
		later(h.Expires.Add(-Lease))
	}
	if quiet := in.Now.Sub(since); quiet > patience {
		return "not heard of since " + since.UTC().Format(time.RFC3339) // it is read for as long as the worker is gone
	}
	return ""
}

// oldest is when the first of the attempts was placed that a worker holds.
func oldest(held iter.Seq[*labmesh.Task]) (first time.Time) {
	for t := range held {
		if first.IsZero() || t.Assigned.Before(first) {
			first = t.Assigned
		}
	}
	return first
}

// NextTend is when Tend may have something to say next, if nothing else
// happens: at the next timer, and at the latest after idle.
func NextTend(in Input, idle time.Duration) time.Duration {
	d := idle
	if c := in.View.Counts(); c[labmesh.Assigned]+c[labmesh.Running]+c[labmesh.Cancelling] > 0 {
		d = min(d, tendBusy)
	}
	for range in.View.Live.Unclear() {
		d = min(d, tendBusy)
		break
	}
	at := func(t time.Time, patience time.Duration) {
		if !t.IsZero() {
			d = min(d, max(t.Add(patience).Sub(in.Now), tendLeast))
		}
	}
	at(in.View.Live.NextWake(), 0)
	for _, p := range patience {
		at(in.View.Live.FirstDeadline(p.cause), p.wait)
	}
	return d
}
