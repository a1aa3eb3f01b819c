package suite

import (
	"math"
	"slices"
)

// A Go package is compiled where it runs, and that often takes longer than its tests. Nobody knows what has changed since its last run.
// So it goes back to the worker that has built it only where the suite is to end about as soon.

// builders are the workers to which files are left, by their groups. It deals all that wait, the longest first, as the slots would take them.
func builders(p *plan) map[int]*worker {
	if len(p.q.opts.Built) == 0 {
		return nil
	}
	left, slots := map[int]*worker{}, slices.Clone(p.slots[:p.pieces])
	for _, g := range p.q.backlog.by(nil, (*group).total) {
		first := g.waiting[0]
		to, end := soonest(p, slots, g, func(w *worker) bool { return w.can(first) })
		own, ownEnd := soonest(p, slots, g, func(w *worker) bool {
			return w.id == p.q.opts.Built[first.Case.File] && !slices.ContainsFunc(g.waiting, w.cannot)
		})
		if own != nil && ownEnd <= max(end, p.rest())+g.start/own.w.Speed() { // to compile it elsewhere takes at least one more start
			to, left[first.group] = own, own.w
		}
		if to != nil {
			to.free += takesOn(p, g, to.w)
		}
	}
	return left
}

// soonest is the slot of some workers in which a group would end first, and when; nil where they have none.
func soonest(p *plan, slots []slot, g *group, of func(*worker) bool) (s *slot, end float64) {
	end = math.Inf(1)
	for i := range slots {
		if here := slots[i].begins() + takesOn(p, g, slots[i].w); here < end && of(slots[i].w) {
			s, end = &slots[i], here
		}
	}
	return s, end
}

// takesOn is how many seconds a group takes on a worker.
func takesOn(p *plan, g *group, w *worker) float64 {
	seconds := g.seconds
	if compile := p.q.opts.Compile; compile != nil {
		seconds += compile(g.waiting[0].Case.File, w.id)
	}
	return seconds / w.Speed()
}
