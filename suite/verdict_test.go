package suite_test

import (
	"fmt"
	"io"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/labmesh/labmesh"
	"github.com/labmesh/labmesh/junit"
	"github.com/labmesh/labmesh/suite"
)

var start = time.Date(2026, 1, 2, 3, 4, 5, 0, time.UTC)

// hand asks a queue for what to do, and wants one chunk.
func hand(t *testing.T, q *suite.Queue, now time.Time) *suite.Chunk {
	t.Helper()
	orders := q.Next(now)
	if len(orders) != 1 || orders[0].Start == nil {
		t.Fatalf("orders %+v, want one chunk", orders)
	}
	return orders[0].Start
}

func casesOf(names ...string) (list []suite.Case) {
	for _, n := range names {
		list = append(list, suite.Case{ID: "f.py::" + n, File: "f.py", Name: n, Seconds: 0.1})
	}
	return list
}

func record(name string, v labmesh.TestVerdict) labmesh.TestCase {
	return labmesh.TestCase{File: "f.py", Name: name, Verdict: v, Seconds: 0.1}
}

// TestOnlyARetryClearsAFailure: another record of the same try is of another test with that name.
func TestOnlyARetryClearsAFailure(t *testing.T) {
	t.Parallel()
	q := suite.New([]suite.Case{{ID: "f.py", File: "f.py", Whole: true}}, suite.Options{})
	q.SetWorkers([]suite.Worker{{ID: "w1", Slots: 1, Speed: 1}})
	c, src := hand(t, q, start), suite.Source{Task: "t1", Attempt: 1, Worker: "w1"}
	q.Recorded(c.ID, src, 0, []labmesh.TestCase{record("a", labmesh.TestFailed), record("a", labmesh.TestPassed)}, start)
	q.Ended(c.ID, src, suite.End{Started: true, Cause: labmesh.CauseExit}, start)
	if r := q.Results()[0]; r.Verdict != labmesh.TestFailed || r.Flaky {
		t.Errorf("%+v", r)
	}
}

// TestASkippedRetryClearsNoFailure: alone a test may not find what others leave behind, and skip itself.
func TestASkippedRetryClearsNoFailure(t *testing.T) {
	t.Parallel()
	for _, later := range [][]labmesh.TestVerdict{{labmesh.TestSkipped, labmesh.TestXFailed}, {labmesh.TestSkipped, labmesh.TestPassed}} {
		q := suite.New(casesOf("a"), suite.Options{Retries: 2})
		q.SetWorkers([]suite.Worker{{ID: "w1", Slots: 1, Speed: 1}})
		for i, v := range append([]labmesh.TestVerdict{labmesh.TestFailed}, later...) {
			c := hand(t, q, start)
			one := record("a", v)
			one.Message = "try " + fmt.Sprint(i+1)
			q.Recorded(c.ID, suite.Source{Task: labmesh.TaskID(fmt.Sprint("t", i)), Attempt: 1, Worker: "w1"}, 0, []labmesh.TestCase{one}, start)
			q.Ended(c.ID, suite.Source{}, suite.End{OK: !v.Bad(), Started: true, Cause: labmesh.CauseExit}, start)
		}
		passed := slices.Contains(later, labmesh.TestPassed)
		r := q.Results()[0]
		if last := r.Last(); !q.Done() || len(r.Runs) != 3 || r.Flaky != passed || r.Bad() == passed || !passed && last.Message != "try 1" || q.Counts().Bad+q.Counts().Flaky != 1 {
			t.Errorf("after %v: %+v, %+v", later, r, q.Counts())
		}
	}
}

// TestAFileThatSkippedItselfIsNotRun, though nobody knows how long it takes.
// A check for leaks that a plugin makes after the tests passes where one of them runs alone.
func TestTheRetryOfATestClearsNoFailureOfWhatIsMadeBesideIt(t *testing.T) {
	t.Parallel()
	for made, cleared := range map[string]bool{"no_leaks": false, "no_leaks (run 2)": false, "a (run 2)": true} {
		q := suite.New(casesOf("a"), suite.Options{Retries: 1})
		q.SetWorkers([]suite.Worker{{ID: "w1", Slots: 1, Speed: 1}})
		for i, v := range []labmesh.TestVerdict{labmesh.TestFailed, labmesh.TestPassed} {
			c, records := hand(t, q, start), []labmesh.TestCase{record("a", v), record(made, v)}
			records[0].Framework, records[1].Framework = "pytest", "pytest"
			q.Recorded(c.ID, suite.Source{Task: labmesh.TaskID(fmt.Sprint("t", i)), Attempt: 1, Worker: "w1"}, 0, records, start)
			q.Ended(c.ID, suite.Source{}, suite.End{OK: !v.Bad(), Started: true, Cause: labmesh.CauseExit}, start)
		}
		if n := q.Counts(); !q.Done() || n.Total != 2 || (n.Bad == 0) != cleared {
			t.Errorf("%s: %+v", made, n)
		}
	}
}

func TestAFileThatSkippedItselfIsNotRun(t *testing.T) {
	t.Parallel()
	var cases []suite.Case
	for i := range 8 {
		file := fmt.Sprintf("f%d.py", i)
		cases = append(cases, suite.Case{ID: file, File: file, Skipped: "no device"}, suite.Case{ID: file + "::a", File: file, Name: "a"})
	}
	q := suite.New(cases, suite.Options{})
	q.SetWorkers([]suite.Worker{{ID: "w1", Slots: 2, Speed: 1}})
	for _, o := range q.Next(start) {
		if o.Start == nil || slices.ContainsFunc(o.Start.Cases, func(c suite.Case) bool { return c.Skipped != "" }) {
			t.Errorf("%+v", o.Start)
		}
	}
}

func TestAFailureIsTriedAgainAloneAndLastElsewhere(t *testing.T) {
	t.Parallel()
	q := suite.New(casesOf("a", "b", "c"), suite.Options{Retries: 1})
	q.SetWorkers([]suite.Worker{{ID: "w1", Slots: 1, Speed: 1}})
	c := hand(t, q, start)
	if len(c.Cases) != 3 {
		t.Fatalf("the first chunk is %+v", c)
	}
	q.Started(c.ID, start)
	q.Recorded(c.ID, suite.Source{Task: "t1", Attempt: 1, Worker: "w1"}, 0, []labmesh.TestCase{record("a", labmesh.TestPassed), record("b", labmesh.TestFailed), record("c", labmesh.TestCrashed)}, start)
	q.Ended(c.ID, suite.Source{Task: "t1", Attempt: 1, Worker: "w1"}, suite.End{Started: true, Cause: labmesh.CauseExit}, start)
	q.SetWorkers([]suite.Worker{{ID: "w1", Slots: 1, Speed: 1}, {ID: "w2", Slots: 1, Speed: 1}})
	for n, want := range []labmesh.TestVerdict{labmesh.TestPassed, labmesh.TestFailed} {
		c = hand(t, q, start)
		if len(c.Cases) != 1 || c.Worker != "w2" || c.Try != 2 {
			t.Fatalf("the retry is %+v, want one case on w2", c)
		}
		src := suite.Source{Task: labmesh.TaskID(fmt.Sprint("r", n)), Attempt: 1, Worker: c.Worker}
		q.Started(c.ID, start)
		q.Recorded(c.ID, src, 0, []labmesh.TestCase{record(c.Cases[0].Name, want)}, start)
		q.Ended(c.ID, src, suite.End{OK: want == labmesh.TestPassed, Started: true, Cause: labmesh.CauseExit}, start)
	}
	rs := q.Results()
	if !q.Done() || !rs[1].Flaky || rs[1].Verdict != labmesh.TestPassed || rs[2].Flaky || rs[2].Verdict != labmesh.TestFailed || len(rs[2].Runs) != 2 {
		t.Errorf("done %v, results %+v", q.Done(), rs)
	}
	if n := q.Counts(); n.Flaky != 1 || n.Bad != 1 || n.Passed != 2 || n.Failed != 1 {
		t.Errorf("counts %+v", n)
	}
}

func TestFailFastLeavesTheRest(t *testing.T) {
	t.Parallel()
	q := suite.New(casesOf("a", "b", "c"), suite.Options{FailFast: true})
	q.SetWorkers([]suite.Worker{{ID: "w1", Slots: 1}})
	c := hand(t, q, start)
	src := suite.Source{Task: "t1", Attempt: 1, Worker: "w1"}
	q.Recorded(c.ID, src, 0, []labmesh.TestCase{record("a", labmesh.TestFailed)}, start)
	orders := q.Next(start)
	if len(orders) != 1 || orders[0].Start != nil || orders[0].Withdraw != c.ID {
		t.Fatalf("orders %+v, want the chunk taken back", orders)
	}
	q.Ended(c.ID, src, suite.End{Started: true, Cause: labmesh.CauseCancelled}, start)
	if n := q.Counts(); !q.Done() || n.NotRun != 2 || n.Bad != 1 {
		t.Errorf("done %v, counts %+v", q.Done(), n)
	}
}

func TestASuiteStopsWherePytestWasToldTo(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		of          labmesh.TestCase
		quarantined bool
		retries     int
		stops       bool
	}{
		"at a failure":         {record("a", labmesh.TestFailed), false, 0, true},
		"at one in quarantine": {record("a", labmesh.TestFailed), true, 0, false},
		"at one to try again":  {record("a", labmesh.TestCrashed), false, 1, false},
		"at none":              {labmesh.TestCase{File: "pytest", Verdict: labmesh.TestError}, false, 1, true},
	} {
		list := casesOf("a", "b")
		list[0].Quarantined, c.of.Message = c.quarantined, "assert 0"+junit.Stops("pytest was told to stop: too hot")
		q := suite.New(list, suite.Options{Retries: c.retries})
		q.SetWorkers([]suite.Worker{{ID: "w1", Slots: 1}})
		q.Recorded(hand(t, q, start).ID, suite.Source{}, 0, []labmesh.TestCase{c.of}, start)
		if (q.Stopped() == "pytest was told to stop: too hot") != c.stops {
			t.Errorf("%s: stopped %q", name, q.Stopped())
		}
	}
}

func TestAMissedRecordIsNoticed(t *testing.T) {
	t.Parallel()
	q := suite.New(casesOf("a", "b"), suite.Options{})
	q.SetWorkers([]suite.Worker{{ID: "w1", Slots: 1}})
	c := hand(t, q, start)
	if q.Recorded(c.ID, suite.Source{}, 1, []labmesh.TestCase{record("b", labmesh.TestPassed)}, start) || q.Left(c.ID) != 2 {
		t.Error("records after a gap were taken")
	}
	both := []labmesh.TestCase{record("a", labmesh.TestPassed), record("b", labmesh.TestPassed)}
	once := q.Recorded(c.ID, suite.Source{}, 0, both, start)
	if again := q.Recorded(c.ID, suite.Source{}, 0, both, start); !once || !again || q.Left(c.ID) != 0 || q.Counts().Passed != 2 {
		t.Errorf("%d left, %+v", q.Left(c.ID), q.Counts())
	}
}

func TestAFileThatIsRunAsOneYieldsItsCases(t *testing.T) {
	t.Parallel()
	q := suite.New([]suite.Case{{ID: "x.t", File: "x.t", Whole: true}, {ID: "y.t", File: "y.t", Whole: true}}, suite.Options{Retries: 1})
	q.SetWorkers([]suite.Worker{{ID: "w1", Slots: 1, Speed: 1}})
	verdict := labmesh.TestFailed
	for n := 0; !q.Done(); n++ {
		c := hand(t, q, start)
		src := suite.Source{Task: labmesh.TaskID(fmt.Sprint("t", n)), Attempt: 1, Worker: "w1"}
		q.Started(c.ID, start)
		for i, f := range c.Cases {
			if f.File == "x.t" {
				q.Recorded(c.ID, src, i, []labmesh.TestCase{{File: "x.t", Name: "one", Verdict: verdict}}, start)
				verdict = labmesh.TestPassed
			}
		}
		q.Ended(c.ID, src, suite.End{Started: true, Cause: labmesh.CauseExit, Error: "exit code 1"}, start)
		if n > 5 {
			t.Fatal("it goes on and on")
		}
	}
	rs := q.Results()
	if len(rs) != 2 || q.Counts().Flaky != 1 || q.Counts().Errors != 1 || q.Counts().Total != 2 {
		t.Errorf("results %+v, counts %+v", rs, q.Counts())
	}
}

// Jest leaves out of its report a file that does not load.
func TestAFileWithoutCasesRunsAgainWithoutTheFailuresOfOthers(t *testing.T) {
	t.Parallel()
	var files []suite.Case
	for _, f := range []string{"a", "b", "c", "d"} {
		files = append(files, suite.Case{ID: f, File: f, Whole: true, Seconds: 0.01})
	}
	q := suite.New(files, suite.Options{})
	q.SetWorkers([]suite.Worker{{ID: "w1", Slots: 1, Speed: 1}})
	c, src := hand(t, q, start), suite.Source{Task: "t", Attempt: 1, Worker: "w1"}
	q.Recorded(c.ID, src, 0, []labmesh.TestCase{{File: c.Cases[0].File, Name: "one", Verdict: labmesh.TestFailed}, {File: "./" + c.Cases[0].File, Name: "two", Verdict: labmesh.TestPassed}}, start)
	q.Ended(c.ID, src, suite.End{Started: true, Cause: labmesh.CauseExit, Error: "of 1 tests: 1 failed"}, start)
	q.Ended(hand(t, q, start).ID, suite.Source{Task: "again"}, suite.End{Started: true, OK: true}, start)
	if n := q.Counts(); len(c.Cases) < 2 || n.Failed != 1 || n.Skipped != len(c.Cases)-1 || n.Errors > 0 {
		t.Errorf("of a chunk of %d: %+v", len(c.Cases), n)
	}
}

// TestReportsThatNameNoFileHideNothing: a test that passes does not stand for one of another file with its name.
func TestReportsThatNameNoFileHideNothing(t *testing.T) {
	t.Parallel()
	var files []suite.Case
	for n := range 40 {
		f := fmt.Sprint("f", n)
		files = append(files, suite.Case{ID: f, File: f, Whole: true, Seconds: 5})
	}
	q := suite.New(files, suite.Options{})
	q.SetWorkers([]suite.Worker{{ID: "w1", Slots: 2, Speed: 1}})
	chunks := 0
	for !q.Done() {
		for _, o := range q.Next(start) {
			src := suite.Source{Task: labmesh.TaskID(fmt.Sprint("t", chunks)), Attempt: 1, Worker: "w1"}
			verdict, end := labmesh.TestPassed, suite.End{Started: true, OK: true}
			if chunks == 0 {
				verdict, end = labmesh.TestFailed, suite.End{Started: true, Cause: labmesh.CauseExit}
			}
			q.Recorded(o.Start.ID, src, 0, []labmesh.TestCase{{File: "test", Name: "works", Verdict: verdict}, {File: "test", Name: "works[2]", Verdict: labmesh.TestPassed}}, start)
			q.Ended(o.Start.ID, src, end, start)
			chunks++
		}
	}
	if n := q.Counts(); chunks < 2 || n.Failed != 1 || n.Bad != 1 || n.Flaky != 0 || n.Total != 2*chunks {
		t.Errorf("of %d chunks: %+v", chunks, n)
	}
}

// TestAFileThatSkippedItselfCountsOnce, though the chunk that began with the suite records it too.
func TestAFileThatSkippedItselfCountsOnce(t *testing.T) {
	t.Parallel()
	q := suite.New([]suite.Case{{ID: "a.py", File: "a.py", Skipped: "no device"}}, suite.Options{})
	q.SetWorkers([]suite.Worker{{ID: "w1", Slots: 1, Speed: 1}})
	c := q.Opened("w1", suite.Share{Parts: 1}, start)
	src := suite.Source{Task: "t", Attempt: 1, Worker: "w1"}
	q.Recorded(c.ID, src, 0, []labmesh.TestCase{{File: "a.py", Verdict: labmesh.TestSkipped}}, start)
	q.Ended(c.ID, src, suite.End{OK: true, Started: true}, start)
	if n := q.Counts(); n.Total != 1 || n.Skipped != 1 {
		t.Errorf("%+v", n)
	}
}

// TestFilesAreTriedAgainTogetherWhereTheReportNamesNone: of these each alone would not say which test it has.
func TestFilesAreTriedAgainTogetherWhereTheReportNamesNone(t *testing.T) {
	t.Parallel()
	var files []suite.Case
	for n := range 40 {
		f := fmt.Sprint("f", n)
		files = append(files, suite.Case{ID: f, File: f, Whole: true, Seconds: 5})
	}
	q := suite.New(files, suite.Options{Retries: 2})
	q.SetWorkers([]suite.Worker{{ID: "w1", Slots: 2, Speed: 1}})
	chunks, retried := 0, 0
	var flawed []suite.Case // of the second chunk, whose tests fail: one at first, one always
	for !q.Done() {
		for _, o := range q.Next(start) {
			src, cases := suite.Source{Task: labmesh.TaskID(fmt.Sprint("t", chunks)), Attempt: 1, Worker: "w1"}, []labmesh.TestCase{}
			for i, name := range []string{"works", "works[2]", "works[3]"} {
				v := labmesh.TestPassed
				if chunks == 1 && i > 0 || o.Start.Try > 1 && i != 1 { // one that passed fails later: it may be its namesake
					v = labmesh.TestFailed
				}
				cases = append(cases, labmesh.TestCase{File: "test", Name: name, Verdict: v})
			}
			if chunks == 1 {
				flawed = o.Start.Cases
			}
			if o.Start.Try > 1 {
				if retried++; len(o.Start.Cases) != len(flawed) {
					t.Errorf("%d files are tried again, of %d", len(o.Start.Cases), len(flawed))
				}
			}
			q.Recorded(o.Start.ID, src, 0, cases, start)
			q.Ended(o.Start.ID, src, suite.End{Started: true, Cause: labmesh.CauseExit}, start)
			chunks++
		}
	}
	if n := q.Counts(); retried != 2 || n.Flaky != 1 || n.Failed != 2 || n.Total != 3*(chunks-retried) {
		t.Errorf("%d chunks, %d tried again: %+v", chunks, retried, n)
	}
}

func TestAWorkerThatOnlyFailsIsSetAside(t *testing.T) {
	t.Parallel()
	var names []string
	for i := range 40 {
		names = append(names, fmt.Sprint("t", i))
	}
	q := suite.New(casesOf(names...), suite.Options{})
	q.SetWorkers([]suite.Worker{{ID: "bad", Slots: 1, Speed: 9}, {ID: "good", Slots: 1, Speed: 1}})
	now, bad := start, 0
	for range 50 {
		for _, o := range q.Next(now) {
			if o.Start == nil {
				continue
			}
			src := suite.Source{Task: labmesh.TaskID(fmt.Sprint(o.Start.ID)), Attempt: 1, Worker: o.Start.Worker}
			q.Started(o.Start.ID, now)
			if o.Start.Worker == "bad" {
				bad++
				q.Ended(o.Start.ID, src, suite.End{Started: true, Cause: labmesh.CauseProgram, Error: "no pytest"}, now)
				continue
			}
			for i, c := range o.Start.Cases {
				q.Recorded(o.Start.ID, src, i, []labmesh.TestCase{record(c.Name, labmesh.TestPassed)}, now)
			}
			q.Ended(o.Start.ID, src, suite.End{OK: true, Started: true}, now)
		}
		now = now.Add(100 * time.Millisecond)
	}
	if n := q.Counts(); !q.Done() || n.Passed != 40 || bad > 6 {
		t.Errorf("done %v, %d chunks went to the bad worker, counts %+v", q.Done(), bad, n)
	}
}

// A chunk may have given a case back in an answer that was lost. That says nothing of the case, and still does not go on for ever.
func TestACaseThatChunksEndWithoutIsGivenUpWithAReason(t *testing.T) {
	t.Parallel()
	for answerLost, want := range map[bool]int{false: 3, true: labmesh.InfraRetriesMax + 1} {
		q := suite.New(casesOf("a"), suite.Options{})
		q.SetWorkers([]suite.Worker{{ID: "w1", Slots: 1, Speed: 1}})
		chunks := 0
		for now := start; !q.Done(); now = now.Add(time.Hour) {
			c := hand(t, q, now)
			chunks++
			q.Started(c.ID, now)
			if answerLost {
				q.Released(c.ID, nil, io.ErrUnexpectedEOF, now)
			}
			q.Ended(c.ID, suite.Source{Worker: "w1"}, suite.End{OK: true, Started: true}, now)
		}
		if r := q.Results()[0]; chunks != want || r.Verdict != labmesh.TestError || !strings.HasSuffix(r.Last().Message, "ended without it") {
			t.Errorf("answer lost %v: after %d chunks, want %d: %+v", answerLost, chunks, want, r)
		}
	}
}

func TestWhatDoesNotBeginIsTakenBack(t *testing.T) {
	t.Parallel()
	q := suite.New(casesOf("a", "b"), suite.Options{})
	q.SetWorkers([]suite.Worker{{ID: "w1", Slots: 1, Speed: 1}})
	c := hand(t, q, start)
	q.SetWorkers([]suite.Worker{{ID: "w2", Slots: 1, Speed: 1}})
	orders := q.Next(start.Add(time.Second))
	if len(orders) != 1 || orders[0].Withdraw != c.ID {
		t.Fatalf("orders %+v", orders)
	}
	q.Ended(c.ID, suite.Source{}, suite.End{Cause: labmesh.CauseCancelled}, start)
	if c = hand(t, q, start); c.Worker != "w2" || len(c.Cases) != 2 {
		t.Errorf("then %+v", c)
	}
}

// TestEachCollectorThatSkipsAFileCounts, also beside the case of a linter, until another worker has the tests of that file.
func TestEachCollectorThatSkipsAFileCounts(t *testing.T) {
	t.Parallel()
	lint := suite.Case{ID: "f::ruff", File: "f", Name: "ruff"}
	cases := []suite.Case{lint, {ID: "f", File: "f", Skipped: "no torch"}, {ID: "f::(collector 2)", File: "f", Name: "(collector 2)", Skipped: "no torch"}}
	q := suite.New(cases, suite.Options{})
	q.Listed(suite.List{By: "a", Cases: cases})
	q.Listed(suite.List{By: "b", Cases: cases})
	if n := q.Counts(); n.Skipped != 2 || n.Total != 3 {
		t.Errorf("%+v", n)
	}
	q.Listed(suite.List{By: "c", Cases: []suite.Case{lint, {ID: "f::test_a", File: "f", Name: "test_a"}}})
	if n := q.Counts(); n.Skipped != 0 || n.Total != 2 {
		t.Errorf("with torch: %+v", n)
	}
}
