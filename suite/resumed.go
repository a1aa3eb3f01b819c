package suite

import (
	"slices"
	"time"

	"github.com/labmesh/labmesh"
)

// Resumed takes in what a chunk recorded in an earlier run of the same suite, before any chunk of this run.
// Files that are run as one run again: no record says that all their tests have ended.
func (q *Queue) Resumed(src Source, cases []labmesh.TestCase, now time.Time) {
	q.guess(now)
	var items []*item
	seen, failed := map[*item]bool{}, false
	for _, tc := range cases {
		it := q.verdicts.byWork[work(tc.File, tc.Name, tc.Params)]
		failed = failed || tc.Verdict.Bad() || it != nil && it.Verdict.Bad() // that counts also where nobody has the test any more
		if it != nil && !it.strange && it.Case.Skipped == "" && tc.Try <= 1 && it.Lacks() && !seen[it] {
			q.skips.again(it) // it was given to another worker
		}
		if it != nil && !it.Case.Whole && (it.at == waiting || it.at == retrying) && !seen[it] {
			items, seen[it] = append(items, it), true
		}
	}
	if len(items) == 0 && !failed || slices.ContainsFunc(q.verdicts.items, func(it *item) bool { return it.Case.Whole }) {
		return
	}
	w := q.meet(src.Worker)
	before := *w
	c := newChunk(w, items, 1)
	q.hand(c, now)
	q.Recorded(c.ID, src, 0, cases, now)
	q.Ended(c.ID, src, End{OK: true, Started: true}, now)
	*w = before // it shows nothing of how fast the worker is
}
