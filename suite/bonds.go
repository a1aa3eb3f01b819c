package suite

import (
	"math"
	"slices"
)

// bondUsual is the seconds that the cases of a file, and those of a class, are thought to share where nothing is known: a
// suite is parted between them rather than within, where that costs nothing.
const bondUsual = 0.001

// bind gives each case its bond to the one before it. Setups are the seconds of files and classes.
func bind(items []*item, setups map[string]float64) {
	for i := 1; i < len(items); i++ {
		it, before := items[i], items[i-1]
		if it.Case.File != before.Case.File {
			continue
		}
		it.bond = max(setups[it.Case.File], bondUsual)
		if class := Class.of(it.Case); class != it.Case.File && class == Class.of(before.Case) {
			it.bond += max(setups[class], bondUsual)
		}
	}
}

// unparted reports whether all that comes before a case in its file is among some cases.
func (it *item) unparted(some []*item) bool {
	first, before := it, 0
	for _, o := range some {
		if o.group == it.group && o.number < it.number {
			if before++; o.number < first.number {
				first = o
			}
		}
	}
	return first.bond == 0 && before == it.number-first.number
}

// seam is where to part cases, which are in the order of the suite: at a place, or further on, where less is set up twice.
// The cases in between take no longer than that would, or than the seconds to spare, at speed 1.
func seam(items []*item, at int, spare float64) int {
	if at >= len(items) {
		return len(items)
	}
	best, bond := at, items[at].bond
	spare = max(spare, bond)
	for i := at + 1; i <= len(items) && bond > 0; i++ {
		if spare -= items[i-1].guess; spare < 0 {
			break
		}
		switch {
		case i == len(items), items[i].number != items[i-1].number+1: // they are parted there anyway
			return i
		case items[i].bond < bond:
			best, bond = i, items[i].bond
		}
	}
	return best
}

// worthLeaving are those of some cases, in the order of the suite, that take longer than another interpreter does to set up for them.
func worthLeaving(items []*item) (worth []*item) {
	for len(items) > 0 {
		n := 1
		for n < len(items) && items[n].number == items[n-1].number+1 {
			n++
		}
		worth = append(worth, items[seam(items[:n], 0, 0):n]...)
		items = items[n:]
	}
	return worth
}

// complete adds what is left of a group of which a part was taken, where that is not worth setting up for again.
func (f *filler) complete(w *worker, groups []group) {
	taken, touched := map[*item]bool{}, map[int]bool{}
	for _, it := range f.items {
		taken[it] = true
	}
	for _, it := range slices.Clone(f.items) {
		if touched[it.group] {
			continue
		}
		touched[it.group] = true
		left := slices.DeleteFunc(slices.Clone(groups[it.group].waiting), func(it *item) bool { return taken[it] || w.cannot(it) })
		seconds, bond := 0.0, 0.0
		for _, it := range left {
			seconds, bond = seconds+it.guess, max(bond, it.bond)
		}
		if seconds <= bond {
			f.goal = math.Inf(1)
			f.takeAll(left)
		}
	}
}
