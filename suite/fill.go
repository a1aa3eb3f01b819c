package suite

import (
	"cmp"
	"math"
	"slices"
	"unicode/utf8"
)

// fill chooses cases for a slot.
func (p *plan) fill(s slot) (items []*item, try int) {
	q := p.q
	if items = p.strays(s.w); len(items) > 0 {
		return items, items[0].try()
	}
	if len(q.backlog.retries) > 0 && (q.opts.FailFast || q.backlog.waiting() == 0) {
		if items = p.retries(s.w); len(items) > 0 {
			return items, items[0].try()
		}
	}
	if q.backlog.waiting() == 0 {
		return nil, 0
	}
	switch {
	case q.opts.Parallel == 1 && q.opts.Divisible && q.opts.Together == "" && s.after() < 0:
		return p.all(s), 1
	case s.grows() && q.opts.Together != "":
		return p.wholeOnward(s), 1
	case s.grows():
		return p.parts.take(s, p.onward(s)), 1
	case q.opts.Together != "":
		return p.whole(s), 1
	case q.opts.Start > 0:
		return p.files(s), 1
	}
	return p.parts.take(s, p.regular(s)), 1
}

// retries are the first case to try again that may run on w, and those that go with it. The last try is made
// on another worker than the one before it, if another can. Each runs alone or with its chain, unless an interpreter for each would take too long.
func (p *plan) retries(w *worker) []*item {
	q := p.q
	fits := func(it *item) bool {
		other := func(s slot) bool { return s.w != w && !s.taken && s.w.can(it) }
		return w.can(it) && q.backlog.mayRetry(it) && (it.try() <= q.opts.Retries || it.Last().Worker != w.id || !slices.ContainsFunc(p.slots, other))
	}
	at := slices.IndexFunc(q.backlog.retries, fits)
	if at < 0 {
		return nil
	}
	first, each := q.backlog.retries[at], (len(q.backlog.retries)+p.pieces-1)/p.pieces
	if chain := q.backlog.retriedWith(first, w); len(chain) > 0 {
		return slices.DeleteFunc(chain, func(it *item) bool { return it.at != retrying })
	}
	if !q.opts.Divisible || float64(each)*w.start.Seconds <= retriesAloneMax {
		return first.again()
	}
	f := &filler{goal: chunkSecondsMax * w.Speed(), room: chunkBytesMax}
	for _, it := range q.backlog.retries[at:] {
		if it.try() == first.try() && (it.group == first.group || q.backlog.chain(it) == nil) && fits(it) && (!f.take(it) || len(f.items) == each) {
			break
		}
	}
	return f.items
}

// goal is how many seconds a chunk for a slot should take there, and whether it is meant to be its last.
func (p *plan) goal(s slot) (seconds float64, final bool) {
	rest := p.rest()
	if s.grows() {
		share := shareGrowing*p.sure + shareGrowingGuess*(1-p.sure)
		return min(max(rest/share, growLeast), chunkSecondsMax), false
	}
	least := chunkWorth * s.w.start.Seconds
	guess, unproved := shareGuess, shareUnproved
	if p.q.opts.Divisible && p.q.opts.Together == "" {
		guess, unproved = shareDivisible, shareDivisible
	}
	share := shareSure*p.sure + guess*(1-p.sure)
	if !s.w.Proved() {
		share = max(share, unproved)
	}
	goal := max(rest/share, least)
	brief := rest-goal < s.w.start.Seconds+p.q.start.Seconds
	if seconds, final := lastBatch(p, s, brief); final {
		return min(seconds, chunkSecondsMax), true
	}
	if brief || p.sure >= sureLeast && s.w.Proved() && p.away < s.w.start.Seconds {
		goal, final = max(p.last()-s.free-s.w.start.Seconds, least), true // what would be left is not worth another start
	}
	return min(goal, chunkSecondsMax), final
}

// last is when all is over if each slot that waits for no chunk starts one more.
func (p *plan) last() float64 {
	work := p.work
	for _, s := range p.slots[:p.pieces] {
		if s.queued == 0 {
			work += s.w.start.Seconds * s.w.Speed()
		}
	}
	return work / p.speed
}

// filler adds cases to a chunk up to a bound.
type filler struct {
	items         []*item
	seconds, goal float64 // at speed 1
	bytes, room   int     // that their names take, and may
	told          bool    // the chunk can be told of its cases when it runs: only those in quarantine need room
	full          bool    // no case at all goes in any more
}

func (f *filler) take(it *item) bool {
	size := 0
	if !f.told || it.Case.Quarantined {
		size = configBytes(&it.Case)
	}
	full := f.bytes+size > f.room || !f.told && len(f.items) >= chunkCasesMax
	if len(f.items) > 0 && (full || f.seconds+it.guess > f.goal) {
		f.full = f.full || full
		return false
	}
	f.items = append(f.items, it)
	f.seconds += it.guess
	f.bytes += size
	return true
}

// takeAll takes all of items, or none.
func (f *filler) takeAll(items []*item) bool {
	before := *f
	for _, it := range items {
		if !f.take(it) {
			*f = before
			return false
		}
	}
	return true
}

// configBytes is how many bytes a case takes in the JSON of a config, or a few more.
func configBytes(c *Case) int {
	name := c.ID
	if c.Whole {
		name = c.File
	}
	n := len(`"",`)
	for _, r := range name {
		switch {
		case r < ' ', r == '<', r == '>', r == '&', r == utf8.RuneError, r == '\u2028', r == '\u2029':
			n += len(`\u0000`)
		case r == '"', r == '\\':
			n += 2
		default:
			n += utf8.RuneLen(r)
		}
	}
	if c.Quarantined {
		n *= 2
	}
	return n
}

// all fills a chunk with what waits, from the beginning of the suite: where one runs at a time, nothing is gained by more of them.
func (p *plan) all(s slot) []*item {
	f := p.q.opts.filler(s, math.Inf(1))
	for _, it := range p.q.backlog.inOrder(s.w.can) {
		if !f.take(it) {
			break
		}
	}
	return f.items
}

// onward fills what an interpreter under way is to run after all that it has: cases that come later in the suite, in their order. One that
// takes a large part of the time that is left comes first, and what is before it is for others.
func (p *plan) onward(s slot) []*item {
	after := s.last.reach()
	later := p.q.backlog.inOrder(func(it *item) bool { return it.number > after && p.allowed(s, it) })
	if len(later) == 0 {
		return nil
	}
	goal, _ := p.goal(s)
	longest := 0
	for i, it := range later {
		if it.sure && it.guess > longerBy*later[longest].guess {
			longest = i
		}
	}
	reach := 0                       // of later: so many are to be taken, however long they take
	most := float64(chunkSecondsMax) // seconds from now, also to come to the end of a file
	switch it, slack := later[longest], p.slack(s, later[longest:]); {
	case p.urgent(it) && longest > 0 && slack > max(growLeast, later[0].guess/s.w.Speed()): // it could not come back, and would idle at the end
		later, goal, most = later[:longest], min(goal, slack), min(most, s.free+slack+seamLateMax)
	case p.urgent(it) && p.passes(s, later[:longest], it):
		later = later[longest:]
	case p.urgent(it): // nothing is to come between
		reach, goal = longest+1, 0
	case it.sure: // there is to be time for it
		goal = max(min(goal, p.rest()-it.guess/s.w.Speed()), growLeast)
	}
	n, seconds := 0, 0.0
	for n < len(later) && (n < max(reach, 1) || seconds+later[n].guess <= goal*s.w.Speed()) {
		seconds += later[n].guess
		n++
	}
	until := seamShareParted * p.rest()
	if n < len(later) && later[n].unparted(slices.Concat(s.last.items, later[:n])) {
		until = min(seamShare*p.rest(), p.rest()+seamLateMax)
	}
	return later[:seam(later, n, (min(until, most)-s.free)*s.w.Speed()-seconds)]
}

// slack is how many seconds before the others a slot ends that gets no more than some cases.
func (p *plan) slack(s slot, items []*item) float64 {
	seconds := 0.0
	for _, it := range items {
		seconds += it.guess
	}
	return p.rest() - s.free - seconds/s.w.Speed()
}

// passes reports whether a slot is to pass over cases for the sake of an urgent one. What no other interpreter can still come to needs a
// fresh one, and that must be worth its start.
func (p *plan) passes(s slot, over []*item, urgent *item) bool {
	reach := urgent.number
	for _, o := range p.slots {
		if o.grows() && o.last != s.last {
			reach = min(reach, o.last.reach())
		}
	}
	behind := 0.0
	for _, it := range over {
		if it.number <= reach {
			behind += it.guess
		}
	}
	return behind == 0 || min(behind, urgent.guess)/s.w.Speed() > passWorth*s.w.start.Seconds
}

// urgent reports whether a case takes so large a part of what is left for all that it is not to wait for its turn.
func (p *plan) urgent(it *item) bool {
	seconds := it.guess / p.q.workers[0].Speed()
	return it.sure && it.guess > it.bond && seconds >= urgentLeast && seconds*urgentPart >= p.rest()
}

// regular fills a chunk: with the longest case that waits and may run there,
// then what is left of its group, then whole groups, and if need be a part of one.
func (p *plan) regular(s slot) []*item {
	order := p.q.backlog.by(s.w, (*group).longest)
	if slices.ContainsFunc(p.slots, func(o slot) bool { return o.grows() }) { // such a one can take over only what comes after its own
		slices.SortStableFunc(order, func(a, b *group) int {
			return cmp.Or(cmp.Compare(b.longest(), a.longest()), b.waiting[0].number-a.waiting[0].number)
		})
	}
	goal, final := p.goal(s)
	f := p.q.opts.filler(s, goal*s.w.Speed())
	enough := wholeGroups
	if final {
		enough = 1
	}
	taken := map[*group]bool{}
	for _, g := range order { // the longest case
		if at := slices.IndexFunc(g.waiting, func(it *item) bool { return p.allowed(s, it) }); at >= 0 {
			for _, it := range g.waiting[at:] {
				if !f.take(it) && f.full {
					break
				}
			}
			taken[g] = true
			break
		}
	}
	if len(f.items) == 0 {
		return nil
	}
	for _, g := range order { // whole groups
		if !f.full && !taken[g] && f.seconds+g.seconds <= f.goal && p.allowed(s, g.waiting[0]) {
			for _, it := range g.waiting {
				f.take(it)
			}
			taken[g] = true
		}
	}
	for _, g := range order { // parts
		if f.full || f.seconds >= enough*f.goal {
			break
		}
		if taken[g] {
			continue
		}
		for _, it := range g.waiting {
			if p.allowed(s, it) && !f.take(it) && f.full {
				break
			}
		}
	}
	f.complete(s.w, p.q.backlog.groups)
	if p.waits-f.seconds < crumbs*s.start()*s.w.Speed() { // crumbs
		f.goal = math.Inf(1)
		taken := make(map[*item]bool, len(f.items))
		for _, it := range f.items {
			taken[it] = true
		}
		for _, g := range order {
			for _, it := range g.waiting {
				if !taken[it] && p.allowed(s, it) {
					f.take(it)
				}
			}
		}
	}
	return f.items
}

// allowed reports whether a case may run in a slot: it ends there before all is
// over, or no other slot would end it sooner.
func (p *plan) allowed(s slot, it *item) bool { return s.w.can(it) && p.ends(s, it.guess, it) }

// ends reports it of what takes so many seconds at speed 1, and begins with this case.
func (p *plan) ends(s slot, seconds float64, it *item) bool {
	here := s.begins() + seconds/s.w.Speed()
	if here <= p.rest() {
		return true
	}
	for _, o := range p.slots {
		if o.taken && !s.taken || p.full && o.last == nil || o.last != nil && o.w.collects(o.last) {
			continue
		}
		goesOn := o.grows() && o.last.reach() < it.number
		if o.anew = o.grows() && !goesOn; (o.w != s.w || o.taken != s.taken || goesOn && !s.grows()) && o.w.can(it) && o.begins()+seconds/o.w.Speed() < here {
			return false
		}
	}
	return true
}

// idle is how many of the slots that may have work have nothing yet, at least one.
func (p *plan) idle() (n int) {
	for _, s := range p.slots[:p.pieces] {
		if s.idle() {
			n++
		}
	}
	return max(n, 1)
}
