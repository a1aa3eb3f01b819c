package worker_test

import (
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/labmesh/labmesh"
	"github.com/labmesh/labmesh/worker"
	"github.com/labmesh/labmesh/worker/workertest"
)

// distant is a lease that was renewed long ago.
type distant struct{ silent, wanted atomic.Int64 }

func (d *distant) Silent() time.Duration { return time.Duration(d.silent.Load()) }
func (d *distant) Wanted()               { d.wanted.Add(1) }

// TestNothingBeginsEarlyWithoutTheLease as it would be stopped at once, as if the worker had been cut off.
func TestNothingBeginsEarlyWithoutTheLease(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	synctest.Test(t, func(t *testing.T) {
		desk, r, lease := &workertest.Desk{}, &early{}, &distant{}
		lease.silent.Store(int64(time.Hour))
		w, stop := startConfigured(t, worker.Config{Dir: dir, Slots: 1, Desk: desk, Lease: lease, LeaseTime: 6 * time.Second}, r)
		defer stop()
		desk.Put(task("a", time.Hour), task("b", time.Minute))
		time.Sleep(time.Second)
		if r.early() != 0 || !w.Engaged() || lease.wanted.Load() == 0 {
			t.Errorf("begun without the lease: %v; wanted %d times", r.begun, lease.wanted.Load())
		}
		lease.silent.Store(0)
		w.InTouch()
		time.Sleep(time.Second)
		if r.early() != 1 {
			t.Errorf("begun with the lease: %v", r.begun)
		}
	})
}

// TestNothingBeginsOnTheLastOfALease: an idle worker does not renew it, and the answer to its next renewal would come too late.
func TestNothingBeginsOnTheLastOfALease(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	synctest.Test(t, func(t *testing.T) {
		desk, r, lease := &workertest.Desk{}, &slow{}, &distant{}
		lease.silent.Store(int64(5990 * time.Millisecond))
		w, stop := startConfigured(t, worker.Config{Dir: dir, Slots: 1, Desk: desk, Lease: lease, LeaseTime: 6 * time.Second}, r)
		defer stop()
		desk.Put(task("a", time.Second))
		time.Sleep(20 * time.Millisecond) // the way to the leader and back
		w.Fence(6010 * time.Millisecond)
		lease.silent.Store(0)
		w.InTouch()
		time.Sleep(time.Minute)
		want(t, desk, "a", true, "")
	})
}

// lagging is the desk of a worker that was cut off: what it shows first is no longer true when the
// worker hears that it is back.
type lagging struct {
	workertest.Desk
	lease *distant
}

func (l *lagging) Assigned() []*labmesh.Task {
	held := l.Desk.Assigned()
	if l.lease.Silent() > 0 {
		l.Take("elsewhere")
		l.lease.silent.Store(0)
	}
	return held
}

// TestNothingBeginsByAnOldLookAtTheDesk, however soon after it the worker is known to be in touch again:
// what it held may be another's by then.
func TestNothingBeginsByAnOldLookAtTheDesk(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	synctest.Test(t, func(t *testing.T) {
		r, lease := &slow{}, &distant{}
		lease.silent.Store(int64(time.Hour))
		desk := &lagging{lease: lease}
		desk.Put(task("elsewhere", time.Second), task("here", time.Second))
		w, stop := startConfigured(t, worker.Config{Dir: dir, Slots: 1, Desk: desk, Lease: lease, LeaseTime: 6 * time.Second}, r)
		defer stop()
		synctest.Wait()
		w.InTouch()
		time.Sleep(time.Minute)
		if len(r.ran) != 1 || r.ran[0] != "here" {
			t.Errorf("ran %v", r.ran)
		}
	})
}

// TestWhatWaitsBehindALongAttemptGoesBack if the mesh placed it there in the hope that a slot comes free soon.
func TestWhatWaitsBehindALongAttemptGoesBack(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	synctest.Test(t, func(t *testing.T) {
		desk, r := &workertest.Desk{}, &slow{}
		ahead := func(id string) labmesh.Task {
			next := task(id, time.Millisecond)
			next.Ahead = true
			return next
		}
		desk.Put(task("short", 400*time.Millisecond), ahead("runs"))
		_, stop := start(t, dir, 1, desk, r)
		defer stop()
		time.Sleep(500 * time.Millisecond)
		desk.Put(task("long", time.Minute), ahead("returns"), task("stays", time.Millisecond))
		time.Sleep(2 * time.Second)
		want(t, desk, "runs", true, "")
		want(t, desk, "returns", false, labmesh.CauseOffer)
		if desk.Phase("stays") != labmesh.Assigned {
			t.Errorf("what was placed in a slot of its own is %q", desk.Phase("stays"))
		}
		time.Sleep(time.Minute)
		want(t, desk, "stays", true, "")
	})
}
