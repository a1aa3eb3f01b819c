package suite

import (
	"time"

	"github.com/labmesh/labmesh"
	"github.com/labmesh/labmesh/estimate"
)

const (
	overheadLeast, overheadMost = 0.05, 30 // seconds of a start that are believed

	// idleEndsMax is how often in a row the chunks of a worker may end without a
	// case before it is set aside: it would eat the whole queue.
	idleEndsMax = 3
	setAside    = 30 * time.Second
)

// worker is a worker as the queue knows it.
type worker struct {
	id    labmesh.WorkerID
	slots int
	taken int
	hoped bool // its only slot that is not taken is not free either
	asked bool // which cases it has, without an answer yet
	machine
	estimate.Machine
	start    estimate.Start // what a chunk takes besides its cases
	idleEnds int
	aside    time.Time     // it gets nothing until then
	freed    time.Time     // when the last chunk that ran there ended
	stuck    time.Time     // until then it is thought to have no free slot: a chunk has not begun there
	stuckFor time.Duration // it doubles each time: else the last tests could go round many such workers for ever
	deaf     bool          // a large chunk did not take its cases there, as on an old node
}

// room is how many slots a worker has for the suite, where so many of its chunks run.
func (w *worker) room(begun int, now time.Time) int {
	if w.stuck.After(now) {
		return begun
	}
	return max(w.slots-w.taken, begun)
}

// collects reports whether a chunk without cases is still at its imports there, however long others took for them.
// It is given none, and is kept for those that only it may find.
func (w *worker) collects(c *chunk) bool { return w.asked && c.blind && len(c.items) == 0 }

// began learns from the first record of a chunk that a start takes longer than was thought, as for fixtures that all tests share. Else
// more interpreters would be started before any has ended. One that began without cases may have waited for them.
func (w *worker) began(c *chunk, now time.Time) {
	if c.starts == nil && (!c.blind || c.share == all) {
		w.start.Seconds = max(w.start.Seconds, min(now.Sub(c.started).Seconds()-c.ran, overheadMost))
	}
}

// ended learns from the end of a chunk.
func (w *worker) ended(c *chunk, end End, now time.Time) {
	// The start of a chunk cannot be told from the start of its first file, where files have one.
	if c.starts == nil && !c.started.IsZero() && len(c.left) == 0 && c.seen > 0 && (end.OK || end.Cause == labmesh.CauseExit) {
		w.start.Took(min(max(now.Sub(c.started).Seconds()-c.ran, overheadLeast), overheadMost))
	}
	if end.Started {
		w.freed, w.stuck, w.stuckFor = now, time.Time{}, 0
	}
	stopped := end.Cause == labmesh.CauseCancelled || end.Cause.Recalled()
	w.deaf = w.deaf || c.Large && c.seen == 0 && !stopped
	switch {
	case stopped:
	case c.seen > 0 || end.OK || len(end.Absent) > 0:
		w.idleEnds = 0
	default:
		if w.idleEnds++; w.idleEnds >= idleEndsMax {
			w.idleEnds, w.aside = 0, now.Add(setAside)
		}
	}
}
