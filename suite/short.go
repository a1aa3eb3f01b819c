package suite

import (
	"math"
	"slices"
	"time"

	"github.com/labmesh/labmesh"
	"github.com/labmesh/labmesh/estimate"
)

// Tests often need what those before them in their file have left behind, and nobody has said so. So a short file stays whole.

// partWorth is how many seconds at speed 1 the cases of a file take besides its longest one, at least, if it is to be parted.
const partWorth = 1.0

// file is cases of one file that come one after the other in the suite; of a chained one all, with those of files that are chained to it.
type file struct {
	items []*item
	known bool // earlier runs had some of them
	drift estimate.Drift
}

// took takes in how many seconds at speed 1 one of its cases took, and did before. A case that nobody has collected has no file.
func (f *file) took(before, seconds float64) {
	if f != nil {
		f.drift.Took(before, seconds)
	}
}

// late reports whether its cases have taken so much longer than in earlier runs that it is worth parting.
func (f *file) late() bool { return f != nil && f.drift.Late() >= partWorth }

// over is how many seconds at speed 1 each of its cases is thought to take longer than in earlier runs.
func (f *file) over() float64 {
	if !f.late() {
		return 0
	}
	return f.drift.Over()
}

// ofNew is how long a case of it takes that never ran.
func (f *file) ofNew(alike estimate.Estimate) estimate.Estimate {
	if f == nil || !f.known {
		return alike
	}
	return f.drift.OfNew(alike)
}

// joinFiles tells each case which others are of its file.
func joinFiles(items []*item) {
	chained := map[string]*file{}
	for i, it := range items {
		of := chained[it.Case.lead()]
		if i > 0 && it.Case.File == items[i-1].Case.File {
			of = items[i-1].file
		}
		if of != nil {
			it.file, of.items = of, append(of.items, it)
		} else if it.Case.Chained {
			chained[it.Case.lead()] = it.file
		}
		it.file.known = it.file.known || it.Case.Seconds > 0
	}
}

// byFile sorts cases by their files, which are in the order of the first case of each.
func byFile(items []*item) (sorted [][]*item) {
	places := map[*file]int{}
	for _, it := range items {
		if _, known := places[it.file]; !known {
			places[it.file], sorted = len(sorted), append(sorted, nil)
		}
		sorted[places[it.file]] = append(sorted[places[it.file]], it)
	}
	return sorted
}

// parting decides which files may be parted now.
type parting struct {
	q       *Queue
	now     time.Time
	current map[*chunk]*item // the case that each is at, once that was asked for
}

// whole reports whether a file is to stay in one interpreter.
func (p *parting) whole(f *file) bool {
	return p.q.opts.Together != "" || f.items[0].Case.Chained || p.short(f)
}

// short reports whether too little is gained by parting a file. It goes by what was seen, not by guesses:
// a file that proves long while it runs can be parted then.
func (p *parting) short(f *file) bool {
	total, longest, seen := 0.0, 0.0, 0
	fresh, freshSeen, running := 0.0, 0, 0.0 // of those that are new in this run
	for _, it := range f.items {
		seconds, known := p.took(it)
		if known {
			total, longest, seen = total+seconds, max(longest, seconds), seen+1
		}
		if known && it.Case.Seconds == 0 {
			fresh, freshSeen = fresh+seconds, freshSeen+1
			if it.at == out {
				running = max(running, seconds)
			}
		}
	}
	if unknown := len(f.items) - seen; unknown > 0 {
		each := total / float64(max(seen, 1))
		if seen == 0 {
			each = p.q.times.Seen(p.q.out.running(0, p.now))
		}
		if fresh > longCase {
			each = max(each, fresh/float64(freshSeen+1))
		}
		total, longest = total+max(each*float64(unknown), behindSlow(running)), max(longest, each)
	}
	return total-longest < partWorth && !f.late()
}

// took is how many seconds at speed 1 a case took, or has been running for.
func (p *parting) took(it *item) (seconds float64, known bool) {
	if it.Case.Seconds > 0 {
		return it.Case.Seconds + it.file.over(), true // that other files are slower is no reason to part this one
	}
	if e := it.estimate(p.q.times); e.From == estimate.Own {
		return e.Seconds, true
	}
	if c := p.q.out.chunks[it.chunk]; c != nil && p.runs(c) == it {
		return c.running(0, p.now), true
	}
	return 0, it.Verdict != "" // as one that was skipped
}

// runs is the case that a chunk is at; nil where it has not begun.
func (p *parting) runs(c *chunk) *item {
	if p.current[c] == nil && !c.started.IsZero() {
		p.current[c] = c.next()
	}
	return p.current[c]
}

// take adds to the cases for a slot what else waits of their files that stay whole. What a chunk has no room for then is left.
func (p *parting) take(s slot, items []*item) []*item {
	if !p.q.opts.Divisible {
		return items // nothing could be taken back from a file that proves long
	}
	f := p.q.opts.filler(s, math.Inf(1))
	after := s.after()
	for _, some := range byFile(items) {
		of := some[0].file
		if some[0].Case.Chained && slices.ContainsFunc(of.items, func(it *item) bool { return it.at == waiting && it.number <= after }) {
			continue // this interpreter is past its beginning
		}
		all := slices.DeleteFunc(slices.Clone(of.items), func(it *item) bool { return it.at != waiting || it.number <= after || s.w.cannot(it) })
		if len(all) == len(some) || !p.whole(of) {
			f.takeAll(some)
		} else if !f.takeAll(all) && len(f.items) == 0 {
			f.takeAll(some)
		}
	}
	return f.items
}

// leave rounds the cases that a chunk is to leave to a slot: of a file that stays whole it leaves all or none, whichever is closer in time.
func (p *parting) leave(c *chunk, items []*item, to *slot) (whole []*item) {
	if p.q.opts.Together != "" {
		return p.q.backlog.leave(c, items, to)
	}
	for _, some := range byFile(items) {
		of := some[0].file
		if !p.whole(of) {
			whole = append(whole, some...)
			continue
		}
		if some[0].Case.Joins != "" {
			continue // a chunk gives back each file by itself, and may have come to the first
		}
		all := slices.DeleteFunc(slices.Clone(of.items), func(it *item) bool { return it.chunk != c.ID })
		if _, left := c.left[all[0]]; left && all[0] != p.runs(c) && all[0].number > to.after() && 2*c.takes(some) > c.takes(all) && !slices.ContainsFunc(all, to.w.cannot) {
			whole = append(whole, all...)
		}
	}
	return whole
}

// ask is what a chunk is asked for that is to leave cases.
func (p *parting) ask(items []*item) (ids []string) {
	for _, some := range byFile(items) {
		if ids = append(ids, idsOf(some)...); p.whole(some[0].file) {
			ids = append(ids, labmesh.WholeFile(some[0].Case.ID))
		}
	}
	return ids
}
