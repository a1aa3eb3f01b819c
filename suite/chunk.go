package suite

import (
	"math"
	"slices"
	"time"

	"github.com/labmesh/labmesh"
	"github.com/labmesh/labmesh/estimate"
)

// chunk is a chunk that is out.
type chunk struct {
	Chunk
	opening
	asking
	worker   *worker
	end      lastCase
	items    []*item
	left     map[*item]float64 // those without a record, with what was estimated
	starts   map[int]float64   // of the files that it has not come to, by their groups, where each has one
	rest     float64           // of it together
	guessed  time.Time         // when that was last made again
	seen     int               // records
	at       string            // the file of the last one
	handed   time.Time
	started  time.Time // zero before
	progress time.Time // when the last case ended
	ran      float64   // seconds of the cases that ended
	recalled bool
	lingers  bool // it waits for more when it has run all it had, until it hears that there is none
	grows    bool // it knows all cases, and can run more than it has
}

// asking is how it stands with asking a chunk to give cases back, or to take more.
type asking struct {
	asked   time.Time // when it was, while that is open
	keeps   time.Time // it is not asked before
	lent    bool      // it is to end early, for somebody who waits for a slot
	adding  []*item   // cases that it was asked to run, until it answers
	unheard bool      // it may not have all cases that it is thought to, as when an answer was lost
}

// opening is what a chunk has that began before its cases were known.
type opening struct {
	blind   bool  // it did
	share   Share // with this
	strange int   // its records of cases that nobody had collected

	collection float64 // seconds of its start that are over at its first progress
	answers    bool    // it has collected the cases
}

// newChunk makes a chunk of items. They are in the order in which they were collected: what one leaves behind may matter to another.
func newChunk(w *worker, items []*item, try int) *chunk {
	slices.SortFunc(items, inSuite)
	c := &chunk{Chunk: Chunk{Worker: w.id, Try: try}, worker: w, items: items, left: make(map[*item]float64, len(items))}
	for _, it := range items {
		c.Cases = append(c.Cases, it.Case)
		c.left[it] = it.guess
		c.rest += it.guess
		c.Seconds += it.guess / w.Speed()
	}
	return c
}

// startFiles says which files a chunk has to start with, where each has a start of its own.
func (c *chunk) startFiles(groups []group) {
	c.starts = map[int]float64{}
	for _, it := range c.items {
		if _, known := c.starts[it.group]; !known {
			start := groups[it.group].start
			c.starts[it.group] = start
			c.rest += start
			c.Seconds += start / c.worker.Speed()
		}
	}
}

// filesStarted takes in that a chunk came to so many files, and was so long in cases since its last progress: what passed besides was the
// start of these files. It reports whether there were any.
func (c *chunk) filesStarted(files int, inCases float64, start *estimate.Start, now time.Time) bool {
	if files == 0 || c.started.IsZero() {
		return false
	}
	took := max(now.Sub(c.progress).Seconds()-inCases, 0)
	for range files {
		start.Took(max(took/float64(files)*c.worker.Speed(), startLeast))
	}
	return true
}

// behindSlow is how long a new case is thought to take, at least, while the one before it has run for so many seconds at speed 1. Slow tests
// stand together, also after so many quick ones that the mean of their file does not show it.
func behindSlow(running float64) float64 { return (running - slowCase) / 2 }

// slowCase is after how many seconds a case that still runs says something of others.
const slowCase = 3

// guess makes the estimate of what is left again: cases may have been guessed when less was known.
func (c *chunk) guess(times *estimate.Times, now time.Time) {
	if now.Sub(c.guessed) < max(guessEvery, time.Duration(len(c.left))*guessEach) {
		return
	}
	c.guessed, c.rest = now, 0
	at, sofar := c.next(), c.running(0, now)
	for it, before := range c.left {
		if it.reported == c {
			continue
		}
		e := it.estimate(times)
		if it.guess = e.Seconds; c.starts == nil && it.file == at.file && at.Case.Seconds == 0 {
			if it.guess = e.Beside(sofar); it.number == at.number+1 && !it.sure {
				it.guess = max(it.guess, behindSlow(sofar))
			}
		}
		if c.rest += it.guess; it.guess != before { // to write them all takes most of the time of a plan
			c.left[it] = it.guess
		}
	}
	for _, start := range c.starts {
		c.rest += start
	}
}

// wall is how long a chunk that is out will take from now, in seconds. A case that runs is
// thought to run for as long again at least: of long ones that is about right, and quick ones are over soon. The last one
// is believed to take its time, where that is known: what follows must be there when it ends. So is a long one of Go.
func (c *chunk) wall(now time.Time) float64 {
	rest := max(c.rest, 0) / c.worker.Speed()
	if c.idle() && c.worker.collects(c) {
		return 2 * aheadSeconds
	}
	if c.idle() || c.waits() {
		return max(c.progress.Sub(now).Seconds(), 0)
	}
	if c.started.IsZero() {
		return rest + c.worker.start.Seconds
	}
	if c.seen == 0 {
		rest += c.starting(c.worker)
	}
	since := now.Sub(c.progress).Seconds()
	switch {
	case len(c.left) > 1 && c.starts == nil && c.running(0, now) > longCase:
		return max(rest-since, c.afterLong(now))
	case c.starts != nil && since > longCase && c.knows(since/overdue): // Go runs tests side by side, so it may be at any
	case len(c.left) != 1 || !c.knows(0):
		return max(rest-since, since)
	}
	return math.Abs(rest - since)
}

// overdue is how many times its usual time a case of Go has run when that is not believed any more.
const overdue = 1.5

// longCase is after how many seconds without a record a chunk is thought to be at one case. Those of quick ones come in batches.
const longCase = 0.25

// afterLong is how many seconds a chunk takes that is at such a case. What follows takes no less for it.
func (c *chunk) afterLong(now time.Time) float64 {
	at, more := c.next(), c.running(0, now)
	if at != nil && at.sure {
		more = math.Abs(more - c.left[at])
	}
	return (more + c.rest - c.left[at]) / c.worker.Speed()
}

// starting is how many seconds a chunk takes from its first progress until its first case.
func (o *opening) starting(w *worker) float64 { return max(w.start.Seconds-o.collection, 0) }

// idle reports whether a chunk has run all it had: it ends, or waits for more.
func (c *chunk) idle() bool { return c.blind && len(c.left) == 0 && !c.started.IsZero() }

// reach is the place in the suite of the last case that a chunk has; -1 where it has none. Its interpreter runs cases in the order in which
// they were collected, so it can have more that come after that.
func (c *chunk) reach() int {
	if len(c.items) == 0 {
		return -1
	}
	return c.items[len(c.items)-1].number
}

// atLast reports whether a chunk has one case left, and nobody knows how long that takes.
func (c *chunk) atLast() bool { return len(c.left) == 1 && !c.knows(0) }

// knows reports whether any case that is left is known to take so many seconds, or more.
func (c *chunk) knows(seconds float64) bool {
	for it, guess := range c.left {
		if it.sure && guess >= seconds*c.worker.Speed() {
			return true
		}
	}
	return false
}

// extend has a chunk under way run what more has: that costs no start.
func (c *chunk) extend(more *chunk, now time.Time) Order {
	o := Order{Extend: c.ID}
	if (c.idle() || c.waits()) && now.After(c.progress) {
		c.progress = now
	}
	for _, it := range more.items {
		c.left[it] = more.left[it]
		o.Cases = append(o.Cases, it.Case.ID)
	}
	c.items = append(c.items, more.items...)
	c.rest += more.rest
	c.asked, c.adding, c.lingers = now, more.items, true
	return o
}

// giveBack takes from a chunk those cases that it has not run.
func (c *chunk) giveBack(which func(*item) bool) (given []*item) {
	c.items = slices.DeleteFunc(c.items, func(it *item) bool {
		guess, left := c.left[it]
		if !left || !which(it) {
			return false
		}
		delete(c.left, it)
		c.rest -= guess
		given = append(given, it)
		return true
	})
	return given
}

// underway are the chunks that were handed out and have not ended.
type underway struct {
	chunks map[ChunkID]*chunk
	last   ChunkID
}

func (u *underway) ids() []ChunkID {
	ids := make([]ChunkID, 0, len(u.chunks))
	for id := range u.chunks {
		ids = append(ids, id)
	}
	slices.Sort(ids)
	return ids
}

// running is for how many seconds at speed 1 the cases that run have, together. Each may be at the start of a file.
func (u *underway) running(start float64, now time.Time) (seconds float64) {
	for _, c := range u.chunks {
		seconds += c.running(start, now)
	}
	return seconds
}

// overdue is how many seconds at speed 1 the cases that run have taken too long, together, by what they took before. The first case of a chunk
// does not count: it may set up what each further interpreter would need too.
func (u *underway) overdue(now time.Time) (seconds float64) {
	for _, c := range u.chunks {
		running := c.running(0, now)
		if running <= slowCase || c.seen == 0 || c.starts != nil {
			continue
		}
		if it := c.next(); it != nil && it.Case.Seconds > 0 {
			seconds += max(running-slowCase-2*it.Case.Seconds, 0)
		}
	}
	return seconds
}

// running is that of one chunk.
func (c *chunk) running(start float64, now time.Time) float64 {
	if c.started.IsZero() || len(c.left) == 0 {
		return 0
	}
	if c.waits() {
		now = c.end.over
	}
	since := now.Sub(c.progress).Seconds() - startsSlow*start
	if c.seen == 0 {
		since -= c.starting(c.worker)
	}
	return max(since, 0) * c.worker.Speed()
}

// next is the first case of a chunk that has no record; nil where all have.
func (c *chunk) next() *item {
	for _, it := range c.items {
		if _, left := c.left[it]; left && it.reported != c {
			return it
		}
	}
	return nil
}

// People are told of a case that has taken stalledAfter, and stalledTimes as long as was thought.
const (
	stalledAfter = time.Minute
	stalledTimes = 3
)

// stalled is the next case of the chunk that has ended none for the longest time; "" where all go on.
func (u *underway) stalled(now time.Time) (id string) {
	longest := stalledAfter
	for _, n := range u.ids() {
		c := u.chunks[n]
		since := now.Sub(c.progress)
		if c.started.IsZero() || since < longest {
			continue
		}
		if it := c.next(); it != nil && since.Seconds()*c.worker.Speed() > stalledTimes*it.Case.Seconds {
			id, longest = it.Case.ID, since
		}
	}
	return id
}

// needless reports whether nothing is out but chunks that still collect the suite, and have no part of it.
func (u *underway) needless() bool {
	for _, c := range u.chunks {
		if !c.blind || c.share != Nothing || c.answers || len(c.items)+c.seen > 0 {
			return false
		}
	}
	return len(u.chunks) < int(u.last) // one has come to its end
}

// busy reports whether each slot of a worker has a chunk that has begun.
func (u *underway) busy(w *worker) bool { return u.begun(w) >= w.slots }

// begun is how many chunks run on a worker.
func (u *underway) begun(w *worker) (begun int) {
	for _, c := range u.chunks {
		if c.worker == w && !c.started.IsZero() {
			begun++
		}
	}
	return begun
}

// ahead is how many cases a chunk is still to run. Of those without a record it may have run some by other names.
func (c *chunk) ahead() int { return len(c.left) - c.strange }

// mayWait reports whether a chunk waits for more cases, or is about to. It waits before the tear-down of its last one.
func (c *chunk) mayWait() bool { return c.lingers && !c.started.IsZero() && c.ahead() <= 1 }

// dismiss lets a chunk end that waits for more, or will when it has run all it has.
func (c *chunk) dismiss() Order {
	c.lingers, c.grows = false, false
	return Order{Release: c.ID, Cases: []string{labmesh.NothingMore}}
}

// dismiss lets chunks end that are about to have run all they had, where there is nothing more: no other is to leave them anything.
func (u *underway) dismiss(now time.Time) (orders []Order) {
	for _, c := range u.chunks {
		if !c.asked.IsZero() || c.ahead() >= spareLeast && (!c.knows(0) || c.wall(now) > 2*divideWorth) {
			return nil // what comes back is for them
		}
	}
	for _, id := range u.ids() {
		if c := u.chunks[id]; c.mayWait() && !c.worker.collects(c) {
			orders = append(orders, c.dismiss())
		}
	}
	return orders
}
