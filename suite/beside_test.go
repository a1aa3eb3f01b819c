package suite_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/labmesh/labmesh"
	"github.com/labmesh/labmesh/suite"
)

// splitPackage is a suite of one with six long tests.
func splitPackage(workers ...suite.Worker) *suite.Queue {
	var cases []suite.Case
	for i := range 6 {
		cases = append(cases, suite.Case{ID: fmt.Sprint("f::T", i), File: "f", Name: fmt.Sprint("T", i), Seconds: 2})
	}
	q := suite.New(cases, suite.Options{Start: 0.1})
	q.SetWorkers(workers)
	for _, w := range workers {
		q.Listed(suite.List{By: w.ID, Cases: cases})
	}
	return q
}

func sourceOf(chunk *suite.Chunk) suite.Source {
	return suite.Source{Task: labmesh.TaskID(fmt.Sprint("t", chunk.ID)), Attempt: 1, Worker: chunk.Worker}
}

// allEnd records one verdict and reason for each test of a chunk.
func allEnd(q *suite.Queue, chunk *suite.Chunk, framework, how string) {
	var lines []string
	for _, one := range chunk.Cases {
		lines = append(lines, one.Name+" "+how)
	}
	q.Recorded(chunk.ID, sourceOf(chunk), 0, partRecords(framework, strings.Join(lines, "; ")), start)
}

// TestWhatSkipsBesideItsPackageRunsAgainAlone: of six tests on two slots, those of the second chunk skip themselves.
func TestWhatSkipsBesideItsPackageRunsAgainAlone(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		framework, first, second, alone string
		want                            suite.Counts
	}{
		"they fail then":      {"go", "passed", "skipped no camera", "failed", suite.Counts{Passed: 3, Bad: 3}},
		"they skip again":     {"go", "failed", "skipped no camera", "skipped no camera", suite.Counts{Bad: 3, Skipped: 3}},
		"by their TestMain":   {"go", "passed", "skipped its package ended well without a word of its tests", "passed", suite.Counts{Passed: 6}},
		"for another reason":  {"go", "passed", "skipped only with -long", "", suite.Counts{Passed: 3, Skipped: 3}},
		"nobody has a camera": {"go", "skipped no camera", "skipped no camera", "", suite.Counts{Skipped: 6}},
		"they are not of Go":  {"pytest", "passed", "skipped no camera", "", suite.Counts{Passed: 3, Skipped: 3}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			q := splitPackage(suite.Worker{ID: "w", Slots: 2, Speed: 1})
			says := func(chunk *suite.Chunk, how string) { allEnd(q, chunk, c.framework, how) }
			ends := func(chunk *suite.Chunk) {
				q.Ended(chunk.ID, sourceOf(chunk), suite.End{Started: true, OK: true}, start)
			}
			orders := q.Next(start)
			if len(orders) != 2 || len(orders[0].Start.Cases) != 3 || len(orders[1].Start.Cases) != 3 {
				t.Fatalf("%+v", orders)
			}
			first, second := orders[0].Start, orders[1].Start
			says(second, c.second)
			ends(second)
			says(first, c.first)
			if early := q.Next(start); len(early) > 0 {
				t.Fatalf("the first program has not ended: %+v", early)
			}
			if ends(first); c.alone != "" {
				if q.Done() {
					t.Error("it is done too early")
				}
				alone := hand(t, q, start)
				says(alone, c.alone)
				ends(alone)
			}
			more, n := q.Next(start), q.Counts()
			if len(more) > 0 || !q.Done() || n.Passed != c.want.Passed || n.Bad != c.want.Bad || n.Skipped != c.want.Skipped || n.Flaky > 0 {
				t.Errorf("%+v, and orders %+v", n, more)
			}
		})
	}
}

func TestWhatSkippedOnSeveralWorkersRunsAgainOnOneAfterTheOther(t *testing.T) {
	t.Parallel()
	q := splitPackage(suite.Worker{ID: "a", Slots: 1, Speed: 1}, suite.Worker{ID: "b", Slots: 1, Speed: 1}, suite.Worker{ID: "c", Slots: 1, Speed: 1})
	run := func(chunk *suite.Chunk, how string) {
		allEnd(q, chunk, "go", how)
		q.Ended(chunk.ID, sourceOf(chunk), suite.End{Started: true, OK: true}, start)
	}
	orders := q.Next(start)
	if len(orders) != 3 {
		t.Fatalf("%+v", orders)
	}
	run(orders[0].Start, "passed")
	run(orders[2].Start, "skipped no camera")
	run(orders[1].Start, "skipped no camera")
	for _, before := range []*suite.Chunk{orders[2].Start, orders[1].Start} {
		alone := hand(t, q, start)
		if alone.Worker != before.Worker || len(alone.Cases) != len(before.Cases) {
			t.Errorf("%+v, for %+v", alone, before)
		}
		run(alone, "passed")
	}
	if more := q.Next(start); len(more) > 0 || !q.Done() || q.Counts().Passed != 6 {
		t.Errorf("%+v, and orders %+v", q.Counts(), more)
	}
}

// TestATestRunsAgainAloneForItsSubtest: each test of the second chunk passes, with the subtests a and b.
func TestATestRunsAgainAloneForItsSubtest(t *testing.T) {
	t.Parallel()
	const half = "T/a passed; T/b skipped no camera; T passed"
	for name, c := range map[string]struct {
		beside, alone string
		want          suite.Counts
	}{
		"it fails then":      {half, "T/a passed; T/b failed; T failed", suite.Counts{Passed: 6, Bad: 6}},
		"it skips again":     {half, half, suite.Counts{Passed: 9, Skipped: 3}},
		"the other skips":    {half, "T/a skipped; T/b passed; T passed", suite.Counts{Passed: 12}},
		"it has tried":       {"T/b skipped could not open the rig; T passed", "T/b passed; T passed", suite.Counts{Passed: 9}},
		"for another reason": {"T/b skipped AVX is not available; T passed", "", suite.Counts{Passed: 6, Skipped: 3}},
		"it has failed":      {"T/b skipped no camera; T failed", "", suite.Counts{Passed: 3, Bad: 3, Skipped: 3}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			q := splitPackage(suite.Worker{ID: "w", Slots: 2, Speed: 1})
			run := func(chunk *suite.Chunk, how string) {
				var records []labmesh.TestCase
				for _, one := range chunk.Cases {
					records = append(records, partRecords("go", strings.ReplaceAll(how, "T", one.Name))...)
				}
				q.Recorded(chunk.ID, sourceOf(chunk), 0, records, start)
				q.Ended(chunk.ID, sourceOf(chunk), suite.End{Started: true, OK: true}, start)
			}
			orders := q.Next(start)
			run(orders[1].Start, c.beside)
			if run(orders[0].Start, "T passed"); c.alone != "" {
				run(hand(t, q, start), c.alone)
			}
			more, n := q.Next(start), q.Counts()
			if len(more) > 0 || !q.Done() || n.Passed != c.want.Passed || n.Bad != c.want.Bad || n.Skipped != c.want.Skipped || n.Flaky > 0 {
				t.Errorf("%+v, and orders %+v", n, more)
			}
		})
	}
}
