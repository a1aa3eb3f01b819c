package suite

import (
	"cmp"
	"math"
	"slices"
	"time"
)

// How chunks are cut.
const (
	// Of the time that is left if all finish together, a chunk takes one part in
	// shareSure where the times of all cases are known, in shareGuess where none is.
	shareSure  = 1.25
	shareGuess = 2.2
	// shareUnproved is that of a worker that nobody knows the speed of.
	shareUnproved = 2.0
	// shareDivisible is either, where what proves too much can be taken back.
	shareDivisible = 1.15
	// A chunk that knows all cases takes more of them for growsFor, so that others' tasks have their turn; each time it gets one part in
	// shareGrowing of what is left for it, at least growLeast seconds.
	growsFor     = 5 * time.Minute
	shareGrowing = 2.0
	growLeast    = 0.4
	// shareGrowingGuess is that where no time is known. A part may then take ten times as long as was thought, and the other
	// interpreters, which have gone past it, cannot help.
	shareGrowingGuess = 8.0
	// seamShare is how many times its share of all that is left it may get, to come to the end of a file that it has begun.
	// One that another has begun is parted anyway. Of that it gets less: the others go past, and cannot help it later.
	seamShare       = 1.2
	seamShareParted = 0.8
	// seamLateMax is by how many seconds the suite may end later for that.
	seamLateMax = partWorth / 2
	// chunkWorth is how many times its overhead a chunk takes, at least.
	chunkWorth = 2.5
	// wholeGroups is the part of a chunk that is filled with whole groups before
	// one is split to fill it up.
	wholeGroups = 0.75
	// aheadSeconds before a slot is free its next chunk is handed out, so that word of it
	// is there when the slot is.
	aheadSeconds = 0.6
	// takenSeconds is how long a slot is thought to stay taken. A suite that ends sooner does not ask for it.
	takenSeconds = 10

	// sureLeast is the part of what waits whose time must be known for the rest to be handed out at once, where
	// the times proved right: awayTimes the usual error is less than the start of a chunk.
	sureLeast = 0.9
	awayTimes = 2.0
	// crumbs is how many times its overhead a chunk must be worth, or it goes with another.
	crumbs = 0.5

	// retriesAloneMax is how many seconds a slot may spend on starting an interpreter for each of its retries.
	retriesAloneMax = 30

	chunkSecondsMax = 300
	chunkCasesMax   = 2000
	chunkBytesMax   = 160 << 10 // that its cases take in a config: a task has room for 256 KiB, with all else
	wallLeast       = 0.001     // seconds of a chunk that is out

	// Estimates are made again after guessEvery. Of many cases they are made less often: each puts it off by guessEach.
	guessEvery = 100 * time.Millisecond
	guessEach  = 100 * time.Microsecond
)

// slot is a place on a worker, and when it is free.
type slot struct {
	w      *worker
	free   float64 // seconds from now
	queued int     // chunks handed out that it has not begun
	taken  bool    // by another task, perhaps for hours: a chunk may wait for it, and no plan counts on that
	anew   bool    // what it runs is to make room for a fresh interpreter
	soon   bool    // it has one case left, and nobody knows for how long
	last   *chunk  // of those it has or is to have
}

// grows reports whether what the slot runs can run more.
func (s *slot) grows() bool {
	return s.queued == 0 && s.last != nil && s.last.grows && !s.last.recalled && !s.anew
}

// after is the place in the suite after which the cases come that the slot can have; -1 where it can have any.
func (s *slot) after() int {
	if s.grows() {
		return s.last.reach()
	}
	return -1
}

// idle reports whether the slot has nothing to do, or is about to.
func (s *slot) idle() bool { return s.free <= aheadSeconds && s.queued == 0 && !s.taken }

// start is how long a slot needs besides the cases that it is given now, in seconds.
func (s *slot) start() float64 {
	if s.grows() {
		return 0
	}
	return s.w.start.Seconds
}

// begins is when the first case would that is handed out now, in seconds.
func (s *slot) begins() float64 {
	if s.grows() {
		return s.free
	}
	if s.taken {
		return s.free + s.w.start.Seconds + takenSeconds
	}
	return s.free + s.w.start.Seconds
}

// plan is what one call of Next works with.
type plan struct {
	q      *Queue
	now    time.Time
	slots  []slot
	pieces int     // how many of them may have work at the same time
	speed  float64 // of all slots together
	work   float64 // seconds at speed 1 that are left, of what waits and of what is out
	sure   float64 // part of what waits whose time is known
	waits  float64 // seconds at speed 1 of what waits
	away   float64 // seconds by which a slot may end off its time, if each gets its share of what waits
	parts  parting
	full   bool // as many chunks are out as may be: they can only grow
}

func newPlan(q *Queue, now time.Time) *plan {
	p := &plan{q: q, now: now, parts: parting{q, now, map[*chunk]*item{}}}
	for _, w := range q.workers {
		at := len(p.slots)
		room := w.room(q.out.begun(w), now)
		for i := range w.slots {
			p.slots = append(p.slots, slot{w: w, taken: i >= room})
		}
		mine := p.slots[at:]
		if len(mine) == 0 {
			continue
		}
		for _, begun := range []bool{true, false} {
			for _, id := range q.out.ids() {
				c := q.out.chunks[id]
				if c.worker != w || c.started.IsZero() == begun {
					continue
				}
				s := &mine[0]
				for i := range mine {
					if mine[i].free < s.free {
						s = &mine[i]
					}
				}
				c.guess(q.times, now)
				c.grows = c.grows && now.Sub(c.started) < growsFor
				wall := c.wall(now)
				s.soon = begun && c.atLast()
				s.last = c
				if s.free += max(wall, wallLeast); !begun {
					s.queued++
				}
				p.work += wall * w.Speed()
			}
		}
		if w.aside.After(now) {
			p.slots = p.slots[:at]
		}
	}
	if len(p.slots) == 0 { // all are set aside: better one of them than none
		for _, w := range q.workers {
			for range w.slots {
				p.slots = append(p.slots, slot{w: w})
			}
		}
	}
	pieces := p.freeFirst()
	if q.opts.Parallel > 0 {
		pieces = min(pieces, q.opts.Parallel)
	}
	p.pieces, p.full = pieces, q.opts.Parallel > 0 && len(q.out.chunks) >= q.opts.Parallel
	for i := range p.slots[:pieces] { // workers are in the order of their speed
		p.speed += p.slots[i].w.Speed()
	}
	all, sure, squares := 0.0, 0.0, 0.0
	for i := range q.backlog.groups {
		g := &q.backlog.groups[i]
		all, sure, squares = all+g.seconds, sure+g.sure, squares+g.squares
		if len(g.waiting) > 0 {
			sure += g.waiting[0].Case.Start
		}
	}
	p.waits = all
	if p.away = math.Inf(1); squares > 0 {
		p.away = awayTimes * q.errors.Part() * math.Sqrt(squares/float64(max(pieces, 1)))
	}
	p.sure = 1
	if all > 0 {
		p.sure = sure / all
	}
	for _, it := range slices.Concat(q.backlog.retries, q.backlog.astray) {
		all += it.guess
	}
	p.work += all
	return p
}

// freeFirst puts the slots that are taken behind the others, and returns how many the plan counts on.
func (p *plan) freeFirst() int {
	slices.SortStableFunc(p.slots, takenLast)
	if n := slices.IndexFunc(p.slots, func(s slot) bool { return s.taken }); n > 0 {
		return n
	}
	return len(p.slots)
}

func takenLast(a, b slot) int {
	switch {
	case a.taken == b.taken:
		return 0
	case a.taken:
		return 1
	}
	return -1
}

// sooner orders slots by when they are free. An interpreter that waits for more goes before all: it has made its imports.
func sooner(a, b slot) int {
	when := func(s slot) float64 {
		if s.grows() && s.idle() {
			return s.free - 2*aheadSeconds
		}
		return s.free
	}
	return cmp.Compare(when(a), when(b))
}

// rest is how long it takes from now if all slots finish together; 0 where there are none.
func (p *plan) rest() float64 {
	if len(p.slots) == 0 {
		return 0
	}
	return p.work / p.speed
}

// ways are how a slot can have more to run: by the interpreter that it has, and by a fresh one, which can also run what comes earlier in
// the suite than all that the other had.
func (s slot) ways() []slot {
	if !s.grows() || s.soon && s.last.lingers && !s.last.waits() { // its last case may take minutes
		return []slot{s}
	}
	fresh := s
	fresh.anew = true
	return []slot{s, fresh}
}

// chunk cuts the next chunk, and says for which slot; nil when none should have one now.
func (p *plan) chunk() (*chunk, slot) {
	ready := slices.DeleteFunc(slices.Clone(p.slots), func(s slot) bool {
		return s.free > aheadSeconds && !s.soon || s.queued > 0 || s.grows() && !s.last.asked.IsZero() || p.full && !s.grows()
	})
	slices.SortStableFunc(ready, func(a, b slot) int { return cmp.Or(takenLast(a, b), sooner(a, b)) })
	for _, one := range ready {
		for _, s := range one.ways() {
			if items, try := p.fill(s); len(items) > 0 {
				c := newChunk(s.w, items, try)
				c.Placed = items[0].at == astray || p.q.opts.Together != "" && slices.ContainsFunc(items, (*item).unsteady)
				c.Large = p.q.opts.Divisible && large(items)
				return c, s
			}
		}
	}
	return nil, slot{}
}
