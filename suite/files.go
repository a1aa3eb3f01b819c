package suite

import (
	"math"
	"slices"
)

// Where each file of a chunk has a start of its own: a Go package is built and linked before its first test.
const (
	splitStarts = 2.5   // a file is worth being split where its cases take so many times its start
	blindCases  = 4     // that a file must have to be split while nobody knows how long they take
	runsTell    = 20    // of any cases, how long others take
	startsSlow  = 5     // times the usual start, a case that runs is thought to have waited for its file
	slowDoubt   = 2     // times as long as was thought, a part of a file that looks slow may take
	startLeast  = 0.001 // seconds
)

// files fills a chunk with whole files, the longest first. One is split only where that is worth another start, or where nobody
// knows and there are slots without a file, or it looks slow.
func (p *plan) files(s slot) []*item {
	order := p.q.backlog.by(s.w, (*group).total)
	goal, _ := p.goal(s)
	goal *= s.w.Speed()
	f := &filler{goal: math.Inf(1), room: chunkBytesMax}
	left := builders(p)
	if share := p.deal(s, order, goal, left); len(share) > 0 && f.takeAll(share) {
		return share
	}
	for _, g := range order {
		switch builder := left[g.waiting[0].group]; {
		case len(f.items) == 0 && p.splits(g, goal, len(order)):
			f.goal = partOf(p, g, order, goal)
			for _, it := range g.waiting {
				if p.allowed(s, it) && !f.take(it) && f.full {
					break
				}
			}
			if len(f.items) > 0 {
				return f.items
			}
			f.goal = math.Inf(1)
			continue
		case builder != s.w && (builder != nil || !p.ends(s, g.seconds, g.waiting[0])), len(f.items) > 0 && (f.seconds+g.seconds > goal || len(f.items)+len(g.waiting) > chunkCasesMax):
			continue
		}
		f.seconds += g.start
		for _, it := range g.waiting {
			f.take(it) // what no task has room for is left
		}
	}
	return f.items
}

// partOf is how many seconds of a file that is split go into a chunk.
func partOf(p *plan, g *group, order []*group, goal float64) float64 {
	worth := max(g.bound(goal), splitStarts*g.start)
	if p.tells(g) {
		return worth
	}
	share := (g.seconds-g.start)/slotsFor(p, g, order, goal) + startLeast
	if g.waiting[0].Case.Slow {
		return min(share, worth) // the rest makes up for parts that prove long
	}
	return share // to leave a rest would cost one more start
}

// bound is how many seconds of a file may go into a chunk that is to take so many. Of a slow one that has not run before it is less: its
// slowest cases may all be in one part, with which no other slot can help.
func (g *group) bound(goal float64) float64 {
	if g.waiting[0].Case.Slow && g.sure < sureLeast*(g.seconds-g.start) {
		return goal / slowDoubt
	}
	return goal
}

// slotsFor is how many of the idle slots a file gets, beside the others that are split.
func slotsFor(p *plan, g *group, order []*group, goal float64) float64 {
	all := 0.0
	for _, other := range order {
		if p.splits(other, goal, len(order)) {
			all += other.seconds - other.start
		}
	}
	return max(math.Round(float64(p.idle())*(g.seconds-g.start)/max(all, startLeast)), 1)
}

// splits reports whether a file is to be split, where so many wait. One whose cases may build on one another is only for a gain that is known, or likely.
func (p *plan) splits(g *group, goal float64, files int) bool {
	if c := &g.waiting[0].Case; c.Chained || c.Races || c.Single || c.Quick && g.sure < partWorth {
		return false
	}
	if goal = g.bound(goal); !p.tells(g) {
		if g.waiting[0].Case.Slow {
			return len(g.waiting) >= blindCases && (files < p.pieces || g.seconds > goal)
		}
		return len(g.waiting) >= blindCases && files < p.pieces && !slices.ContainsFunc(g.waiting, func(it *item) bool { return it.Case.Leaves })
	}
	cases := g.seconds - g.start
	return g.seconds > goal && cases > splitStarts*g.start && cases-g.longest() >= partWorth
}

// tells reports whether it is known how long the cases of a file take: of most of them, or from others that ended.
func (p *plan) tells(g *group) bool {
	return g.sure >= sureLeast*(g.seconds-g.start) || g.waiting[0].gauge || p.q.times.Runs() >= runsTell
}
