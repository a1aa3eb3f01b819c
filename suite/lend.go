package suite

import (
	"slices"
	"time"

	"github.com/labmesh/labmesh"
)

// When a suite ends an interpreter early for somebody else.
const (
	lendRest   = 15 * time.Second // the suite has at least so long to go
	lendAfter  = 5 * time.Second  // the interpreter has run for so long
	lendStarts = 10               // and for so many times what it takes to start another
	lendAgain  = 10 * time.Second // until one ends for the same waiter again
	lendsMax   = 3                // for one waiter: the scheduler may have others go first
)

// Waiter is somebody who has no slot at all, and waits for one.
type Waiter struct {
	First   labmesh.TaskID     // the oldest of their tasks that wait
	Workers []labmesh.WorkerID // on which one of these lacks nothing but a slot
}

// Lender ends interpreters early, so that a long suite keeps nobody waiting for minutes. Who gets the slot is for the scheduler to say.
type Lender struct {
	q     *Queue
	loans map[labmesh.TaskID]loan
}

// loan is what was done for a waiter.
type loan struct {
	times int
	last  time.Time
}

// NewLender makes the lender of a queue.
func NewLender(q *Queue) *Lender { return &Lender{q: q, loans: map[labmesh.TaskID]loan{}} }

// May reports whether it is of use to ask who waits.
func (l *Lender) May(now time.Time) bool { return len(l.spare(now)) > 0 }

// spare are the chunks that could end early. The suite keeps one slot.
func (l *Lender) spare(now time.Time) (chunks []*chunk) {
	q, stay := l.q, 0
	for _, id := range q.out.ids() {
		c := q.out.chunks[id]
		if c.started.IsZero() || c.recalled || c.lent {
			continue
		}
		stay++
		ran := now.Sub(c.started)
		if c.Try == 1 && c.asked.IsZero() && c.adding == nil && !c.keeps.After(now) && ran >= lendAfter && ran.Seconds() >= lendStarts*c.worker.start.Seconds {
			chunks = append(chunks, c)
		}
	}
	if !q.opts.Divisible || q.verdicts.stopped != "" || stay < 2 || len(chunks) == 0 {
		return nil
	}
	if q.guess(now); newPlan(q, now).rest() < lendRest.Seconds() {
		return nil
	}
	return chunks
}

// Lend has an interpreter end for each waiter: the one that can do so soonest. It gives back what it has not begun, and takes on no more.
func (l *Lender) Lend(waiters []Waiter, now time.Time) (orders []Order) {
	parts := parting{l.q, now, map[*chunk]*item{}}
	for _, w := range waiters {
		had := l.loans[w.First]
		if had.times == lendsMax || now.Sub(had.last) < lendAgain {
			continue
		}
		var best *chunk
		var back []*item
		var soonest float64
		for _, c := range l.spare(now) {
			if !slices.Contains(w.Workers, c.Worker) {
				continue
			}
			items := parts.leave(c, c.spare(c.worker), &slot{w: c.worker})
			if ends := c.wall(now) - c.takes(items)/c.worker.Speed(); best == nil || ends < soonest {
				best, back, soonest = c, items, ends
			}
		}
		if best == nil {
			continue
		}
		l.loans[w.First] = loan{had.times + 1, now}
		best.lent, best.grows = true, false
		if len(back) > 0 {
			best.asked = now
			orders = append(orders, Order{Release: best.ID, Cases: parts.ask(back)})
		}
	}
	return orders
}
