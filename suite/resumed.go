package suite

import (
	"time"

	"github.com/labmesh/labmesh"
)

// Resumed takes in what a chunk recorded in an earlier run of the same suite, before any chunk of this run.
// Files that are run as one run again: no record says that all their tests have ended.
func (q *Queue) Resumed(src Source, cases []labmesh.TestCase, now time.Time) {
	q.guess(now)
	var items []*item
	seen := map[*item]bool{}
	for _, tc := range cases {
		it := q.verdicts.byWork[work(tc.File, tc.Name, tc.Params)]
		if it != nil && !it.Case.Whole && (it.at == waiting || it.at == retrying) && !seen[it] {
			items, seen[it] = append(items, it), true
		}
	}
	if len(items) == 0 {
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
