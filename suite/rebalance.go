package suite

import (
	"cmp"
	"slices"
	"time"
)

// How chunks that are out are changed.
const (
	// startPatience is how long a chunk may wait for its worker before it is
	// taken back when another would run it.
	startPatience = 2 * time.Second

	// spareLeast is how many of its cases a chunk must have before it: it keeps the one that runs.
	spareLeast = 2
	// divideWorth is how many seconds sooner all must be over for it.
	divideWorth = 0.1
	// wholeBelow is how many seconds a suite may take that stays in one interpreter, as at home.
	wholeBelow = 0.5
	// A fresh interpreter must gain what it takes to start; where that is above startWorth seconds, half of it.
	startWorth = 1.0
	// balanceAfter is how long a chunk has waited for its slot, at least, before it is taken back for that.
	balanceAfter = 300 * time.Millisecond
	// movesMax is how often that happens to a case. After the first time it is only for a slot that is free now.
	movesMax = 3
	// releaseWait is how long the answer of a chunk is waited for.
	releaseWait = 5 * time.Second
	// keepsAfter is how long a chunk that gave nothing is not asked again, keepsLong one that could not answer.
	keepsAfter = time.Second
	// keepsBriefly is for one that gave some: they may come back to it.
	keepsBriefly = 100 * time.Millisecond
	keepsLong    = time.Minute
	// keepsPlaced is for one of cases that others do not know by their names.
	keepsPlaced = 24 * time.Hour
	// freshStarts is how many times what a start takes a chunk has run that is not fresh any more: it has collected, and run cases for as long.
	freshStarts = 2.0
	// overPart is the part of what another slot has to do that a case may take which is left to an idle one.
	overPart = 0.85
	// bondPart is the part of what is set up twice that all must be over sooner for it.
	bondPart = 0.25

	// A case is urgent that takes a part of what is left for all, one in urgentPart, and urgentLeast seconds at least.
	urgentPart  = 2.0
	urgentLeast = 1.0
	// longerBy is how many times as long it must take as those that it goes before.
	longerBy = 1.15
	// passWorth is how many times its start a fresh interpreter must gain, for an urgent case to leave others to it.
	passWorth = 2.0
)

// rebalance decides which chunks that are out are to end, to give back cases, or to run some next.
type rebalance struct {
	q    *Queue
	plan *plan
	now  time.Time
}

// recall takes back chunks that have not begun and will not soon, and with a
// stopped queue all.
func (r rebalance) recall() (orders []Order) {
	var idle []*worker
	for _, s := range r.plan.slots {
		if s.idle() && s.free <= wallLeast {
			idle = append(idle, s.w)
		}
	}
	for _, id := range r.q.out.ids() {
		c := r.q.out.chunks[id]
		var why string
		switch {
		case c.recalled:
			continue
		case r.q.verdicts.stopped != "":
			why = r.q.verdicts.stopped
		case !c.started.IsZero():
			continue
		case !slices.Contains(r.q.workers, c.worker):
			why = "its worker went away before it began"
		case !r.stuck(c):
			continue
		case slices.ContainsFunc(idle, c.relievedBy):
			why = "another worker is free"
			if begun := r.q.out.begun(c.worker); c.worker.room(begun, r.now) > begun { // as where it waits for memory, or a GPU
				c.worker.stuckFor = max(2*c.worker.stuckFor, setAside)
				c.worker.stuck = r.now.Add(c.worker.stuckFor)
			}
			at := slices.IndexFunc(idle, c.relievedBy)
			idle = slices.Delete(idle, at, at+1)
		case min(r.now.Sub(c.handed), r.now.Sub(c.worker.freed)) > hopePatience && r.q.skips.giveUp(c):
			why = NoTimeForSkips
		default:
			continue
		}
		c.recalled = true
		orders = append(orders, Order{Withdraw: id, Why: why})
	}
	return orders
}

// relievedBy reports whether another worker could do the work of a chunk, or some of it. Where that has no better hope
// of a slot, the chunk would only lose its place in the queue.
func (c *chunk) relievedBy(w *worker) bool {
	return len(c.items) == 0 || w != c.worker && (!w.hoped || !c.worker.hoped) && slices.ContainsFunc(c.items, w.can)
}

// stuck reports whether a chunk that has not begun waits for tasks that are not of the suite.
func (r rebalance) stuck(c *chunk) bool {
	begun, patience := r.q.out.begun(c.worker), startPatience
	if c.worker.room(begun, r.now) == begun {
		patience = balanceAfter
	}
	return begun < c.worker.slots && r.now.Sub(c.handed) > patience && r.now.Sub(c.worker.freed) > balanceAfter // else it is about to begin
}

// yield ends interpreters that wait for more cases while a chunk waits for a slot of their worker. Other tasks have the
// other slots: two suites could each hold one, idle, and wait for the other's. Nor may one keep another from its turn.
func (r rebalance) yield() (orders []Order) {
	waits := map[*worker]bool{}
	for _, c := range r.q.out.chunks {
		waits[c.worker] = waits[c.worker] || c.started.IsZero() && !c.recalled && r.now.Sub(c.handed) >= balanceAfter
	}
	for _, id := range r.q.out.ids() {
		if c := r.q.out.chunks[id]; c.mayWait() && c.asked.IsZero() && (waits[c.worker] || c.worker.slots == 1 && r.q.out.begun(c.worker) > 1) {
			orders = append(orders, c.dismiss())
		}
	}
	return orders
}

// taker is the same for slots that could take over the same cases.
type taker struct {
	like  listers
	grows bool
}

// balance has the slots that would be done last leave something to one that nothing waits for: a chunk
// that has not begun, or cases of the one that runs.
func (r rebalance) balance() []Order {
	if r.q.verdicts.stopped != "" {
		return nil
	}
	for _, c := range r.q.out.chunks {
		if c.recalled || !c.asked.IsZero() && r.now.Sub(c.asked) < releaseWait {
			return nil // what comes back may do
		}
	}
	slots := slices.Clone(r.plan.slots)
	slices.SortStableFunc(slots, sooner)
	seen := map[taker]bool{}
	for at, s := range slots {
		kind := taker{s.w.like, s.grows()}
		if s.taken || s.queued > 0 || s.free > aheadSeconds && !s.soon || seen[kind] || r.plan.full && !s.grows() {
			continue
		}
		if seen[kind] = true; r.q.backlog.waitsFor(s.w) {
			return nil
		}
		for i := len(slots) - 1; i > at; i-- {
			for _, to := range s.ways() {
				if o, ok := r.leave(&slots[i], &to, slots); ok {
					return []Order{o}
				}
			}
		}
	}
	return nil
}

// spread is how many seconds at speed 1 a slot leaves to all that are idle, if all are to end at the same time.
func spread(from *slot, slots []slot) float64 {
	work, speed := from.free*from.w.Speed(), from.w.Speed()
	for i := range slots {
		if s := &slots[i]; s.idle() && s.begins() < from.free {
			work += s.begins() * s.w.Speed()
			speed += s.w.Speed()
		}
	}
	return (from.free - work/speed) * from.w.Speed()
}

// leave has a slot leave work to another, if it can and that is worth it.
func (r rebalance) leave(from, to *slot, slots []slot) (o Order, ok bool) {
	c := from.last
	seconds := (from.free - to.begins()) / (1/from.w.Speed() + 1/to.w.Speed()) // at speed 1
	if seconds < divideWorth {
		return o, false
	}
	if c.started.IsZero() {
		stays := func(it *item) bool { return it.moves >= movesMax || it.moves > 0 && to.free > wallLeast }
		if r.now.Sub(c.handed) < balanceAfter || seconds < to.w.start.Seconds*from.w.Speed() || !r.q.out.busy(c.worker) ||
			slices.ContainsFunc(c.items, stays) || !slices.ContainsFunc(c.items, to.w.can) {
			return o, false
		}
		c.recalled = true
		for _, it := range c.items {
			it.moves++
		}
		return Order{Withdraw: c.ID, Why: "another worker is free"}, true
	}
	if !r.q.opts.Divisible || c.Try > 1 || c.adding != nil || c.keeps.After(r.now) || len(c.left) < spareLeast || c.fresh(to, r.now) {
		return o, false
	}
	var items []*item
	over := max(overPart*(1+to.w.Speed()/from.w.Speed()), 1) // even so the idle slot ends first
	whole := c.blind && c.share == all
	if whole && !c.lingers && from.free < wholeBelow {
		return o, false
	}
	if whole && to.grows() && seconds > growLeast {
		items = r.plan.parts.leave(c, c.beyond(firstPart(c, from.free*from.w.Speed()/float64(len(slots))), to, r.plan.urgent), to)
	}
	if whole && !to.grows() {
		seconds = max(seconds, spread(from, slots))
	}
	if len(items) == 0 {
		items = r.plan.parts.leave(c, c.later(seconds, over, to), to)
	}
	if len(items) == 0 || !to.grows() && c.takes(items)/from.w.Speed() < max(divideWorth, min(to.start(), max(startWorth, to.start()/2))) {
		return o, false
	}
	c.asked = r.now
	return Order{Release: c.ID, Cases: r.plan.parts.ask(items)}, true
}

// firstPart is how many seconds of its share a chunk keeps that has the whole suite, when others are ready: the rest is dealt out in order.
func firstPart(c *chunk, share float64) float64 {
	if c.knows(0) {
		return share / shareGrowing
	}
	return share / shareGrowingGuess
}

// fresh reports whether a chunk that has the whole suite may be over before another slot is of use, where no times are known: an interpreter is
// yet to start there, or is there while none of the cases has ended.
func (c *chunk) fresh(to *slot, now time.Time) bool {
	switch {
	case !c.blind || c.share != all || c.knows(0):
		return false
	case to.grows():
		return c.seen == 0 && now.Sub(c.handed) < keepsBriefly
	}
	return now.Sub(c.started).Seconds() <= freshStarts*c.worker.start.Seconds
}

// takes is how many seconds at speed 1 these cases of a chunk take.
func (c *chunk) takes(items []*item) (seconds float64) {
	for _, it := range items {
		seconds += c.left[it]
	}
	return seconds
}

// spare are the cases that a chunk can leave to a worker: not the one that runs.
func (c *chunk) spare(w *worker) []*item {
	left := slices.DeleteFunc(slices.Clone(c.items), func(it *item) bool { _, left := c.left[it]; return !left })
	return slices.DeleteFunc(left[min(len(left), 1):], w.cannot)
}

// later are the last cases of a chunk that take so many seconds at speed 1, as far as a slot can have them.
// One of them may be longer than what is left of that, by the factor over.
// Where none are worth setting up for again, it leaves as many as the other slot still ends sooner, as when both set up at the same time.
func (c *chunk) later(seconds, over float64, to *slot) []*item {
	items := c.last(seconds, over, to)
	if worth := worthLeaving(items); len(worth) > 0 || len(items) == 0 {
		return worth
	}
	bond := slices.MaxFunc(items, func(a, b *item) int { return cmp.Compare(a.bond, b.bond) }).bond
	if seconds -= bond / 2; seconds < max(divideWorth, bondPart*bond) {
		return nil
	}
	return c.last(seconds, 1, to)
}

// last is later without regard to what cases share.
func (c *chunk) last(seconds, over float64, to *slot) (items []*item) {
	for _, it := range slices.Backward(c.spare(to.w)) {
		if it.guess <= seconds*over && it.number > to.after() {
			seconds -= it.guess
			items = append(items, it)
		}
	}
	slices.SortFunc(items, inSuite)
	return items
}

// beyond are the cases of a chunk that come after those which it does in so many seconds at speed 1, or from the first urgent one on, as far as
// a slot can have them.
func (c *chunk) beyond(seconds float64, to *slot, urgent func(*item) bool) []*item {
	items, more := c.spare(to.w), seconds
	seconds -= c.rest
	for _, it := range items {
		seconds += it.guess // so what it keeps anyway is taken off
	}
	at := slices.IndexFunc(items, func(it *item) bool {
		if seconds -= it.guess; urgent(it) {
			seconds, more = -1, 0
		}
		return seconds < 0 && it.number > to.after()
	})
	if at < 0 {
		return nil
	}
	return items[seam(items, at, more):]
}

func idsOf(items []*item) []string {
	ids := make([]string, len(items))
	for i, it := range items {
		ids[i] = it.Case.ID
	}
	return ids
}
