package suite

import (
	"slices"
	"time"

	"github.com/labmesh/labmesh"
	"github.com/labmesh/labmesh/estimate"
)

// Resumed takes in what a chunk recorded in an earlier run of the same suite, before any chunk of this run.
// Files that are run as one run again: no record says that all their tests have ended. Their failures are kept for the end.
// Cut is [End.Cut].
func (q *Queue) Resumed(src Source, cases []labmesh.TestCase, cut bool, now time.Time) {
	if slices.ContainsFunc(q.verdicts.items, func(it *item) bool { return it.Case.Whole }) {
		for _, tc := range cases {
			if tc.Verdict.Bad() {
				q.verdicts.earlier = append(q.verdicts.earlier, runOf(tc, src))
			}
		}
		return
	}
	q.guess(now)
	var items []*item
	seen, failed := map[*item]bool{}, false
	for _, tc := range cases {
		it := q.verdicts.byWork[work(tc.File, tc.Name, tc.Params)]
		failed = failed || tc.Verdict.Bad() || it != nil && it.Verdict.Bad() // that counts also where nobody has the test any more
		if it != nil && !it.strange && it.Case.Skipped == "" && tc.Try <= 1 && it.Lacks() && !seen[it] && (!it.Verdict.Bad() || it.Last().Worker != src.Worker) {
			q.skips.again(it) // it was given to another worker
		}
		if it != nil && (it.at == waiting || it.at == retrying) && !seen[it] {
			items, seen[it] = append(items, it), true
		}
	}
	if len(items) == 0 && !failed {
		return
	}
	w := q.meet(src.Worker)
	before := *w
	c := newChunk(w, items, 1)
	if q.hand(c, now); len(items) > 0 && cases[0].Try > 1 {
		c.Try = cases[0].Try
		q.backlog.widen(c)
	}
	q.Recorded(c.ID, src, 0, cases, now)
	q.Ended(c.ID, src, End{Started: true, Cut: cut, Cause: labmesh.CausePreempted}, now) // it may have broken off amid a chain
	*w = before                                                                          // it shows nothing of how fast the worker is
}

// withEarlier puts among results the failures that were kept so. They stand, unless retries were asked for: then the new run was one.
func (v *verdicts) withEarlier(results []Result) []Result {
	if len(v.earlier) == 0 {
		return results
	}
	at := make(map[estimate.Work]int, len(results))
	for i := range results {
		at[results[i].Case.work()] = i
	}
	for _, run := range v.earlier {
		c := v.caseOf(&run.TestCase)
		i, known := at[c.work()]
		if !known { // a crash is in a report only when it happens
			if v.opts.Retries == 0 {
				at[c.work()], results = len(results), append(results, Result{Case: c, Verdict: run.Verdict, Runs: []Run{run}})
			}
			continue
		}
		switch r := &results[i]; {
		case r.Verdict.Bad():
		case r.Verdict == labmesh.TestPassed && v.opts.Retries > 0:
			r.Flaky, r.Runs = true, slices.Concat([]Run{run}, r.Runs)
		default:
			r.Verdict, r.Runs = run.Verdict, slices.Concat(r.Runs, []Run{run})
		}
	}
	return results
}
