package suite

import "math"

// A task has room for the names of some thousand cases. These may take a second, after the interpreter took ten to collect the suite.
// So a large chunk begins without cases, and is told of them when it runs.

// large reports whether a task has no room for the names of some cases.
func large(items []*item) bool {
	return !(&filler{goal: math.Inf(1), room: chunkBytesMax}).takeAll(items)
}

// filler makes one for first runs in a slot, which are to take so many seconds at speed 1.
func (o *Options) filler(s slot, goal float64) *filler {
	return &filler{goal: goal, room: chunkBytesMax, told: s.grows() || o.Divisible && !s.w.deaf}
}

// tell gives their cases to large chunks that have begun, and then has them wait for no more.
func (u *underway) tell() (orders []Order) {
	for _, id := range u.ids() {
		switch c := u.chunks[id]; {
		case !c.Large || c.started.IsZero() || c.recalled:
		case c.adding != nil && !c.lingers:
			c.lingers = true
			orders = append(orders, Order{Extend: id, Cases: idsOf(c.adding)})
		case c.adding == nil && c.lingers:
			orders = append(orders, c.dismiss())
		}
	}
	return orders
}
