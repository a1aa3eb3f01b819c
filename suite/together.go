package suite

import (
	"cmp"
	"maps"
	"math"
	"slices"
)

// whole fills a chunk with whole groups, the longest first. One for which it has no room is left to an interpreter that can take on more;
// where there is none it is parted.
func (p *plan) whole(s slot) []*item {
	goal, _ := p.goal(s)
	f := p.q.opts.filler(s, math.Inf(1))
	order := slices.DeleteFunc(p.q.backlog.by(s.w, (*group).total), func(g *group) bool { return p.endsSoonerOnward(s, g) })
	if slices.ContainsFunc(order, (*group).unsteady) {
		f.room, f.told = f.room/2, false // the rest is for their places
	}
	for _, g := range order {
		if len(f.items) > 0 && f.seconds+g.seconds > goal*s.w.Speed() {
			continue
		}
		if !f.takeAll(g.waiting) && len(f.items) == 0 && !p.comesTo(g) {
			for _, it := range slices.SortedFunc(slices.Values(g.waiting), inSuite) {
				if !f.take(it) {
					break
				}
			}
			break
		}
	}
	return f.items
}

// comesTo reports whether an interpreter under way can take a group on.
func (p *plan) comesTo(g *group) bool {
	return !g.unsteady() && slices.ContainsFunc(p.slots, func(s slot) bool {
		return s.last != nil && s.last.grows && !s.last.recalled && s.last.reach() < g.first() && s.w.can(g.waiting[0])
	})
}

// endsSoonerOnward reports whether an interpreter that is there, and has little to do, would end a group sooner than a fresh one in a slot.
func (p *plan) endsSoonerOnward(s slot, g *group) bool {
	return slices.ContainsFunc(p.slots, func(o slot) bool {
		return o.grows() && o.idle() && o.begins()+g.seconds/o.w.Speed() < s.begins()+g.seconds/s.w.Speed() &&
			g.first() > o.last.reach() && !g.unsteady() && !slices.ContainsFunc(g.waiting, o.w.cannot)
	})
}

// wholeOnward fills what an interpreter under way is to run with whole groups that come after all that it has. Where times are known
// it gets its share at once, the longest groups first. Else, or where a fresh interpreter could not have what it passes over, it gets the next ones.
func (p *plan) wholeOnward(s slot) (items []*item) {
	order := slices.DeleteFunc(p.q.backlog.by(s.w, (*group).total), func(g *group) bool { return g.first() <= s.last.reach() || g.unsteady() })
	goal, planned := evenEnd(p.slots[:p.pieces], p.waits)-s.begins(), p.sure >= sureLeast && !slices.ContainsFunc(order, (*group).large)
	if !planned {
		goal, _ = p.goal(s)
		first := make(map[*group]int, len(order))
		for _, g := range order {
			first[g] = g.first()
		}
		slices.SortFunc(order, func(a, b *group) int { return cmp.Compare(first[a], first[b]) })
	}
	room := min(goal, chunkSecondsMax) * s.w.Speed()
	for _, g := range order {
		if len(items) == 0 || g.seconds/2 <= room {
			items, room = append(items, g.waiting...), room-g.seconds
		} else if !planned {
			break
		}
	}
	return items
}

// evenEnd is in how many seconds some slots end together that share out so many seconds at speed 1. One that begins later gets nothing.
func evenEnd(slots []slot, work float64) float64 {
	end, speed := math.Inf(1), 0.0
	for _, s := range slices.SortedFunc(slices.Values(slots), func(a, b slot) int { return cmp.Compare(a.begins(), b.begins()) }) {
		if s.begins() < end {
			work, speed = work+s.begins()*s.w.Speed(), speed+s.w.Speed()
			end = work / speed
		}
	}
	return end
}

// leave rounds the cases that a chunk is to leave to a slot to whole groups that it has not begun. One of several files stays: a chunk gives back
// each file by itself, and may have come to the first.
func (b *backlog) leave(c *chunk, items []*item, to *slot) (whole []*item) {
	asked, at := map[int]float64{}, c.next()
	for _, it := range items {
		asked[it.group] += c.left[it]
	}
	for _, group := range slices.Sorted(maps.Keys(asked)) {
		all := b.groups[group].all
		stays := func(it *item) bool {
			_, left := c.left[it]
			return !left || it == at || it.number <= to.after() || it.Case.File != all[0].Case.File || it.unsteady() || to.w.cannot(it)
		}
		if 2*asked[group] > c.takes(all) && !slices.ContainsFunc(all, stays) {
			whole = append(whole, all...)
		}
	}
	return whole
}

// first is the place in the suite of the first case that waits.
func (g *group) first() int { return slices.MinFunc(g.waiting, inSuite).number }

// large reports whether a task has no room for all that waits.
func (g *group) large() bool { return large(g.waiting) }

// unsteady reports whether another interpreter may have other names for some of the cases: it is then to find all by their places.
func (g *group) unsteady() bool { return slices.ContainsFunc(g.waiting, (*item).unsteady) }

func (it *item) unsteady() bool { return unsteady(it.Case.ID) }
