package suite

import (
	"maps"
	"regexp"
	"slices"

	"github.com/labmesh/labmesh"
	"github.com/labmesh/labmesh/estimate"
)

// Not every machine has every test: parameters may be its devices, and what a file lacks here may be there.

// chance is what differs in the names of a test that each interpreter calls otherwise: numbers, addresses, digests.
var chance = regexp.MustCompile(`[0-9a-f]*[0-9][0-9a-f]*|\b[0-9a-f]{4,}\b`)

// alias is a case without what chance may have put into its name.
func alias(c *Case) string {
	return c.File + "::" + chance.ReplaceAllString(c.Name+"["+c.Params+"]", "#")
}

// Others takes the cases that another worker than the first one has collected. What only that one has is added, for it
// to run; a file that skipped itself, and did not there, counts as skipped no more. A case that has the same name as one that
// is missing there, but for numbers, is that one.
func (q *Queue) Others(cases []Case) (added int) {
	there := make(map[estimate.Work]bool, len(cases))
	ran := map[string]bool{}
	for i := range cases {
		there[cases[i].work()] = true
		ran[cases[i].File] = ran[cases[i].File] || cases[i].Skipped == ""
	}
	missing := map[string]int{}
	for _, it := range q.verdicts.items {
		if it.Case.Skipped == "" && !there[it.Case.work()] {
			missing[alias(&it.Case)]++
		}
	}
	q.verdicts.remove(func(it *item) bool { return it.Case.Skipped != "" && ran[it.Case.File] })
	for _, c := range cases {
		if q.verdicts.byWork[c.work()] != nil || c.Skipped != "" {
			continue
		}
		if name := alias(&c); missing[name] > 0 {
			missing[name]--
			continue
		}
		it := q.verdicts.add(c)
		q.backlog.join(it)
		it.only, it.guess = true, q.times.Of(c.work()).Seconds
		if own := q.out.begunWith(it); own != nil {
			it.at, it.chunk = out, own.ID
			own.items, own.left[it] = append(own.items, it), it.guess
			own.rest += it.guess
		} else {
			q.backlog.wait(it)
		}
		added++
	}
	return added
}

// renamed settles the cases that a chunk ran by other names, and returns those to be tried again. A chunk that began before the
// cases were known has its own list, and parameters may hold the time. Its records that nobody collected are of the cases that
// it has no record of, where a function has as many of the ones as of the others. On another machine they must also be alike but
// for numbers: that may have other devices.
func (v *verdicts) renamed(c *chunk, src Source) (again []*item) {
	kin := func(it *item, home labmesh.WorkerID) string {
		if home == c.Worker && it.Case.Params != "" {
			return it.Case.File + "::" + it.Case.Name
		}
		return alias(&it.Case)
	}
	left, home := map[string][]*item{}, labmesh.WorkerID("")
	for _, it := range c.items {
		if _, ok := c.left[it]; ok && !it.only {
			home = it.Case.Home
			left[kin(it, home)] = append(left[kin(it, home)], it)
		}
	}
	others := map[string][]*item{}
	for _, it := range v.items {
		if it.strange && it.Last().Task == src.Task {
			others[kin(it, home)] = append(others[kin(it, home)], it)
		}
	}
	gone := map[*item]bool{}
	for _, name := range slices.Sorted(maps.Keys(others)) {
		if len(left[name]) != len(others[name]) {
			continue
		}
		for i, it := range left[name] {
			other := others[name][i]
			gone[other] = true
			delete(c.left, it)
			v.counts.add(&it.Result, -1)
			it.Runs, it.Verdict = other.Runs, other.Verdict
			v.counts.add(&it.Result, 1)
			if v.settle(it) {
				again = append(again, it)
			}
		}
	}
	v.remove(func(it *item) bool { return gone[it] })
	return again
}

// begunWith is the chunk that has a case since before it was known; nil where there is none.
func (u *underway) begunWith(it *item) *chunk {
	for _, c := range u.chunks {
		if c.blind && c.Worker == it.Case.Home && c.share.Holds(it.Case.ID) {
			return c
		}
	}
	return nil
}

// strays are cases for their own worker: cases that only it has, and cases to be found by their places there, where others have no test
// of their names. Where it is gone, others look for them.
func (p *plan) strays(w *worker) []*item {
	there := func(id labmesh.WorkerID) bool {
		return slices.ContainsFunc(p.q.workers, func(w *worker) bool { return w.id == id })
	}
	f, try, home := &filler{room: chunkBytesMax / 2}, 0, labmesh.WorkerID("")
	for _, it := range p.q.backlog.astray {
		if of := it.Case.Home; of != w.id && there(of) || try > 0 && (of != home || it.try() != try) {
			continue
		}
		try, home = it.try(), it.Case.Home
		f.items = append(f.items, it)
		f.goal += it.guess
	}
	mine := f.items
	f.items, f.goal = nil, max(f.goal/float64(max(w.slots, 1)), w.start.Seconds*w.Speed()) // less is not worth a start
	for _, it := range mine {
		f.take(it)
	}
	return f.items
}
