package suite

import (
	"cmp"
	"slices"
)

// Each part of a file has a start of its own. Parts that are cut one by one leave a rest, often a single long case, which costs one more
// start when all else is over. So the last parts are cut for all slots together.
const (
	// dealStarts is how many times the start of a part the rest of a suite may take for that. Of a longer one some is kept back, to make up
	// for times that prove wrong.
	dealStarts = 15
	// dealMax bounds the work of it: slots times cases.
	dealMax = 100_000
	// dealSteps is how often the span is halved in which the end of the suite is sought.
	dealSteps = 8
)

// pile is what is left to deal of a file.
type pile struct {
	items  []*item // the longest first
	start  float64
	splits bool
	only   *worker // to which it is left; nil for any
}

// piece is the most seconds of a pile that one slot must take.
func (p pile) piece() float64 {
	if p.splits {
		return p.start + p.items[0].guess
	}
	return p.start + guessed(p.items)
}

func guessed(items []*item) (seconds float64) {
	for _, it := range items {
		seconds += it.guess
	}
	return seconds
}

// deal is the share of a slot where all that waits is dealt out at once; none where no file is split, or it is too early for that.
func (p *plan) deal(s slot, order []*group, goal float64, left map[int]*worker) (share []*item) {
	if p.sure < sureLeast || !s.w.Proved() || p.pieces*p.q.backlog.waiting() > dealMax {
		return nil
	}
	piles, start := make([]pile, len(order)), 0.0
	for i, g := range order {
		if piles[i] = (pile{items: g.waiting, start: g.start, splits: p.splits(g, goal, len(order))}); piles[i].splits {
			start = max(start, g.start)
		} else {
			piles[i].only = left[g.waiting[0].group]
		}
	}
	if start == 0 || p.rest() > min(dealStarts*(start+s.start()), chunkSecondsMax) {
		return nil
	}
	slices.SortStableFunc(piles, func(a, b pile) int { return cmp.Compare(b.piece(), a.piece()) })
	slots, early, late := ledBy(s, p.slots[:p.pieces]), p.rest(), 2*(p.rest()+piles[0].piece())
	slices.SortStableFunc(piles, leftFirst)
	for range dealSteps {
		end := (early + late) / 2
		if first, all := dealUntil(end, slots, piles); all {
			share, late = first, end
		} else {
			early = end
		}
	}
	return share
}

// leftFirst orders the piles that only one worker is to take before the others.
func leftFirst(a, b pile) int {
	switch {
	case (a.only == nil) == (b.only == nil):
		return 0
	case a.only == nil:
		return 1
	}
	return -1
}

// ledBy are some slots with one of them first. Any other takes the place of the last.
func ledBy(s slot, slots []slot) []slot {
	at := slices.Index(slots, s)
	if at < 0 {
		at = len(slots) - 1
	}
	return slices.Concat([]slot{s}, slots[:at], slots[at+1:])
}

// dealUntil fills one slot after the other up to a time. It returns the share of the first, and whether nothing is left.
func dealUntil(end float64, slots []slot, piles []pile) (first []*item, all bool) {
	piles = slices.Clone(piles)
	for i, s := range slots {
		room := (end - s.begins()) * s.w.Speed()
		for j := range piles {
			taken := piles[j].take(s.w, room)
			if len(taken) > 0 {
				room -= piles[j].start + guessed(taken)
			}
			if i == 0 {
				first = append(first, taken...)
			}
		}
		piles = slices.DeleteFunc(piles, func(p pile) bool { return len(p.items) == 0 })
	}
	return first, len(piles) == 0
}

// take takes what a worker does of a pile in so many seconds at speed 1.
func (p *pile) take(w *worker, room float64) (taken []*item) {
	if p.only != nil && p.only != w {
		return nil
	}
	var left []*item
	room -= p.start
	for _, it := range p.items {
		if it.guess <= room && w.can(it) {
			taken, room = append(taken, it), room-it.guess
		} else {
			left = append(left, it)
		}
	}
	if len(left) > 0 && (!p.splits || guessed(taken) < partWorth) {
		return nil
	}
	p.items = left
	return taken
}
