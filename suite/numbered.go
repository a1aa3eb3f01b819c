package suite

import (
	"iter"
	"strings"

	"github.com/labmesh/labmesh"
)

// pytest numbers the parameters that have no name: device0, device1. Where one worker has more of them than another, a number need not
// mean the same on both: device0 may be the GPU of the one, and the processor of the other. So such cases run where there are most.

// series is the numbered values of one parameter of a function, or, without a stem, the numbered copies of a function or class.
type series struct{ file, name, stem string }

// numbersOf are the series that a case may be in, each with its number there.
func numbersOf(c *Case) iter.Seq2[series, string] {
	const digits = "0123456789"
	return func(yield func(series, string) bool) {
		class, _, _ := strings.Cut(c.Name, "::")
		for _, name := range []string{class, c.Name} { // as parameterized, ddt and absl number them
			if stem := strings.TrimRight(name, digits); stem != name && strings.HasSuffix(c.File, ".py") && !yield(series{c.File, stem, ""}, name[len(stem):]) {
				return
			}
		}
		for part := range strings.SplitSeq(c.Params, "-") {
			stem := strings.TrimRight(part, digits)
			named := stem == "" || strings.ContainsAny(stem, ":. /") || len(part) > 3 && strings.Trim(part, digits+"abcdef") == "" // as is a part of a UUID
			if stem != part && !named && !yield(series{c.File, c.Name, stem}, part[len(stem):]) {
				return
			}
		}
	}
}

// lengths says how many numbers each series has among some cases. Names such as float16 and float32 are none: they lack the 0.
func lengths(cases []Case) map[series]int {
	seen := map[series]map[string]bool{}
	for i := range cases {
		for s, number := range numbersOf(&cases[i]) {
			if seen[s] == nil {
				seen[s] = map[string]bool{}
			}
			seen[s][number] = true
		}
	}
	all := map[series]int{}
	for s, numbers := range seen {
		if numbers["0"] || numbers["1"] && s.stem == "" { // ddt begins with 1
			all[s] = len(numbers)
		}
	}
	return all
}

// longest is who has most of a series.
type longest struct {
	length    int
	by, fewer listers
}

// reserve leaves numbered cases to the workers that have most of their series, now that one more has said which it has.
// Others keep those that they have, which then run again: so the run that counts is the last in the ledger.
func (ls *lists) reserve(w *worker, cases []Case) {
	uneven := false
	for s, n := range lengths(cases) {
		l := ls.longest[s]
		switch {
		case n > l.length:
			l = longest{n, w.self, l.fewer | l.by}
		case n == l.length:
			l.by |= w.self
		default:
			l.fewer |= w.self
		}
		ls.longest[s], uneven = l, uneven || l.fewer != 0
	}
	if !uneven {
		return
	}
	for _, it := range ls.q.verdicts.items {
		for s := range numbersOf(&it.Case) {
			if l := ls.longest[s]; l.fewer&^it.lacks != 0 && !it.strange && l.by&^it.lacks != 0 {
				ls.namesakes[it] |= l.fewer &^ it.lacks
				it.lacks |= l.fewer
			}
		}
	}
}

// namesake reports whether a worker that is said to lack a case has one of its name.
func (ls *lists) namesake(it *item, w *worker) bool { return ls.namesakes[it]&w.self != 0 }

// void reports whether a verdict says nothing of a case, since its worker lacks it. A failure of another by its name counts.
func (ls *lists) void(it *item, by *worker, v labmesh.TestVerdict) bool {
	if ls.namesake(it, by) {
		return by.misses(it) && !v.Bad()
	}
	return by.misses(it) && notRun(v)
}

// Uneven is the first case whose series is longer in one list than in another, and who has the longer; "" where there is none.
func Uneven(lists []List) (id string, by labmesh.WorkerID) {
	if len(lists) < 2 {
		return "", ""
	}
	all := make([]map[series]int, len(lists))
	for i := range lists {
		all[i] = lengths(lists[i].Cases)
	}
	for i, l := range lists {
		for at := range l.Cases {
			for s := range numbersOf(&l.Cases[at]) {
				for _, other := range all {
					if 0 < other[s] && other[s] < all[i][s] {
						return l.Cases[at].ID, l.By
					}
				}
			}
		}
	}
	return "", ""
}
