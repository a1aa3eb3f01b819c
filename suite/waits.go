package suite

import (
	"time"

	"github.com/labmesh/labmesh"
)

// An interpreter tears its last case down only when it knows what follows. So one that is idle has no record of that case yet,
// and looks like one at a long test. It is asked.

// lastCase is what is known of the only case that a chunk has left.
type lastCase struct {
	it    *item
	asked time.Time
	over  time.Time // when it had run, but for its tear-down; zero before
}

// waits reports whether a chunk is known to have run all it has, and to wait for more.
func (c *chunk) waits() bool {
	_, left := c.left[c.end.it]
	return left && len(c.left) == 1 && !c.end.over.IsZero()
}

// watch asks the chunks that are at their last case to say when they wait.
func (u *underway) watch(now time.Time) (orders []Order) {
	for _, id := range u.ids() {
		c := u.chunks[id]
		if !c.mayWait() || !c.grows || len(c.left) != 1 || c.waits() {
			continue
		}
		if it := c.next(); it != nil && (it != c.end.it || now.Sub(c.end.asked) >= labmesh.WaitsWithin) {
			c.end = lastCase{it: it, asked: now}
			orders = append(orders, Order{Watch: id, Cases: []string{labmesh.WaitsAfter + it.Case.ID}})
		}
	}
	return orders
}

// heard takes an answer to that.
func (l *lastCase) heard(after string, now time.Time) {
	if l.it != nil && l.it.Case.ID == after {
		l.over = now
	}
}
