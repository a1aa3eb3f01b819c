package suite_test

import (
	"fmt"
	"math/rand/v2"
	"testing"

	"github.com/labmesh/labmesh"
	"github.com/labmesh/labmesh/suite"
)

// TestEachCaseOfAReportCountsOnce, whatever it is called, whichever file the report gives it to, and whatever else is tried again.
func TestEachCaseOfAReportCountsOnce(t *testing.T) {
	t.Parallel()
	for seed := range uint64(2000) {
		r := rand.New(rand.NewPCG(seed, 0))
		retries, other := r.IntN(3), "helper"
		if retries == 0 {
			other = "f0" // a retry goes by the file that the report names
		}
		files, tests, failing := alikeTests(r, other)
		q := suite.New(files, suite.Options{Retries: retries})
		q.SetWorkers([]suite.Worker{{ID: "w1", Slots: 2, Speed: 1}})
		for chunks := 0; !q.Done(); {
			orders := q.Next(start)
			r.Shuffle(len(orders), func(i, j int) { orders[i], orders[j] = orders[j], orders[i] })
			for _, o := range orders {
				chunks++
				src := suite.Source{Task: labmesh.TaskID(fmt.Sprint("t", chunks)), Attempt: 1, Worker: "w1"}
				q.Recorded(o.Start.ID, src, 0, reportOf(o.Start.Cases, tests), start)
				q.Ended(o.Start.ID, src, suite.End{Started: true, Cause: labmesh.CauseExit}, start)
			}
		}
		if n := q.Counts(); n.Total != 3*len(files) || n.Failed != failing || n.Flaky != 0 {
			t.Fatalf("seed %d: of %d tests %d always fail, but the counts are %+v", seed, 3*len(files), failing, n)
		}
	}
}

// alikeTests makes files of three tests each, with few names between them, and says how many fail. Some are said to be of the other file.
func alikeTests(r *rand.Rand, other string) (files []suite.Case, tests map[string][]labmesh.TestCase, failing int) {
	tests = map[string][]labmesh.TestCase{}
	for n := range 2 + r.IntN(12) {
		f := fmt.Sprint("f", n)
		files = append(files, suite.Case{ID: f, File: f, Whole: true, Seconds: 1})
		for range 3 {
			tc := labmesh.TestCase{File: []string{f, f, "class", "class", other}[r.IntN(5)], Name: []string{"a", "a", "a (2)", "a[2]"}[r.IntN(4)], Verdict: labmesh.TestPassed}
			if r.IntN(8) == 0 {
				tc.Verdict = labmesh.TestFailed
				failing++
			}
			tests[f] = append(tests[f], tc)
		}
	}
	return files, tests, failing
}

// reportOf is what a worker records of files that it runs at once: it numbers the names that are repeated.
func reportOf(files []suite.Case, tests map[string][]labmesh.TestCase) (report []labmesh.TestCase) {
	seen := map[[2]string]int{}
	for _, f := range files {
		for _, tc := range tests[f.File] {
			for {
				at := [2]string{tc.File, tc.Name}
				if seen[at]++; seen[at] == 1 {
					break
				}
				tc.Name = fmt.Sprintf("%s[%d]", tc.Name, seen[at])
			}
			report = append(report, tc)
		}
	}
	return report
}
