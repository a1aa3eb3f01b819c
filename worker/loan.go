package worker

import (
	"errors"
	"fmt"
	"time"

	"github.com/labmesh/labmesh"
)

// ErrOwner is why the context of an attempt ended whose machine is wanted by its owner.
var ErrOwner = errors.New("the owner of its machine wanted that back")

// Loan says whether the mesh may use this machine, which can be somebody's desktop. End and Begin are for one goroutine.
type Loan struct {
	w *Worker

	// The mutex of Attempts guards these.
	since    time.Time // the owner has the machine; zero while the mesh has it
	patience time.Duration
	why      string
	back     *time.Timer // rings when what is paused goes back to the mesh
}

// End leaves the machine to its owner. Nothing begins any more, and what runs is paused. If the owner still has the machine
// after patience, it goes back to the mesh. Why is for people; to call End again changes that alone.
//
// A benchmark goes back at once: figures with a pause in them say nothing. So do the tests of a suite, which would run out of time.
func (l *Loan) End(why string, patience time.Duration) {
	a := l.w.Attempts
	a.mu.Lock()
	l.why = why
	if !l.since.IsZero() {
		a.mu.Unlock()
		return
	}
	l.since, l.patience = time.Now(), patience
	for _, r := range a.have {
		l.leave(r)
	}
	l.back = time.AfterFunc(patience, l.handBack)
	a.mu.Unlock()
	if patience <= 0 {
		l.handBack()
	}
	if p := l.w.cfg.Programs; p != nil {
		p.Pause()
	}
	l.w.wake()
}

// leave has an attempt leave the machine to the owner, for now or for good. The caller holds the mutex of Attempts.
func (l *Loan) leave(r *run) {
	switch {
	case l.since.IsZero() || !r.lent():
	case r.slots == 0 || r.task.Spec.Kind == labmesh.Benchmark || r.task.OfSuite():
		r.stop(ErrOwner)
	default:
		r.clock.pause()
		r.clock.save(attemptDir(l.w.cfg.Dir, keyOf(&r.task)))
	}
}

// Begin gives the machine to the mesh again: what is paused goes on.
func (l *Loan) Begin() {
	a := l.w.Attempts
	a.mu.Lock()
	on := l.since.IsZero()
	if !on {
		l.since = time.Time{}
		l.back.Stop()
	}
	a.mu.Unlock()
	if on {
		return
	}
	if p := l.w.cfg.Programs; p != nil {
		p.Resume()
	}
	a.mu.Lock()
	for k, r := range a.have {
		if _, paused := r.clock.paused(); r.lent() && paused {
			r.clock.resume()
			r.clock.save(attemptDir(a.dir, k))
		}
	}
	a.mu.Unlock()
	l.w.wake()
}

// lent reports whether the attempt uses the machine: a suite only waits for other tasks. The caller holds the mutex of Attempts.
func (r *run) lent() bool { return r.state == live && r.task.Spec.Kind != labmesh.Suite }

// handBack gives what is paused back to the mesh. What may not run a second time waits for the owner to leave.
func (l *Loan) handBack() {
	a := l.w.Attempts
	a.mu.Lock()
	defer a.mu.Unlock()
	if l.since.IsZero() || time.Since(l.since) < l.patience {
		return // the machine was lent again meanwhile
	}
	for _, r := range a.have {
		if r.lent() && r.task.MayRetry(labmesh.CauseOwner) {
			r.stop(ErrOwner)
		}
	}
}

// Accept reports whether the worker takes work, and why not.
func (l *Loan) Accept() (bool, string) {
	a := l.w.Attempts
	a.mu.Lock()
	since, why, left := l.since, l.why, l.patience-time.Since(l.since)
	a.mu.Unlock()
	if since.IsZero() {
		return l.w.Disks.Accept()
	}
	return false, why + sayPaused(l.Paused(), left)
}

// Paused is how many tasks are paused.
func (l *Loan) Paused() (n int) {
	a := l.w.Attempts
	a.mu.Lock()
	defer a.mu.Unlock()
	for _, r := range a.have {
		if !l.since.IsZero() && r.lent() && r.ctx.Err() == nil {
			n++
		}
	}
	return n
}

// sayPaused says of n tasks that they are paused, and go back after a while.
func sayPaused(n int, left time.Duration) string {
	are, go_ := fmt.Sprintf("%d tasks are paused", n), "go"
	switch n {
	case 0:
		return ""
	case 1:
		are, go_ = "1 task is paused", "goes"
	}
	switch {
	case left <= 0:
		return "; " + are + " until the machine is free: it may run only once"
	case left <= time.Minute:
		return fmt.Sprintf("; %s, and %s elsewhere within a minute", are, go_)
	}
	return fmt.Sprintf("; %s, and %s elsewhere in %d min", are, go_, (left+time.Minute-1)/time.Minute)
}

// excuse has a task run again that failed after a pause. Its program did not see the time pass, so what waited for it, or was
// to end by then, may have given up.
func (r *run) excuse(o labmesh.Outcome) labmesh.Outcome {
	paused, _ := r.clock.paused()
	if o.OK || paused == 0 || !r.task.MayRetry(labmesh.CauseOwner) {
		return o
	}
	switch o.Cause {
	case labmesh.CauseExit, labmesh.CauseSignal, labmesh.CauseTests:
		o.Cause, o.Error = labmesh.CauseOwner, "it was paused for the owner of its machine, and failed then: "+o.Error
	}
	return o
}

// Leveled is a [Desk] that knows the feature level of the mesh; others are taken to be those of the newest.
type Leveled interface{ Level() int }

// known is o in words that the mesh knows, see [labmesh.LevelOf].
func (w *Worker) known(o labmesh.Outcome) labmesh.Outcome {
	if d, ok := w.cfg.Desk.(Leveled); ok && o.Cause.Recalled() && labmesh.LevelOf(labmesh.FinishTask{Outcome: o}) > d.Level() {
		o.Cause = labmesh.CauseWorkerLost
	}
	return o
}
