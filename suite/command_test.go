package suite_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/labmesh/labmesh"
	"github.com/labmesh/labmesh/junit"
	"github.com/labmesh/labmesh/suite"
)

// played is how a suite stands whose chunks record this, each as words such as a:failed. The worker of an empty one is lost.
func played(t *testing.T, cases []suite.Case, opts suite.Options, framework string, chunks ...string) (_ suite.Counts, stopped bool) {
	t.Helper()
	q := suite.New(cases, opts)
	q.SetWorkers([]suite.Worker{{ID: "w1", Slots: 1, Speed: 1}})
	for n, words := range chunks {
		c, src := hand(t, q, start), suite.Source{Task: labmesh.TaskID(fmt.Sprint("t", n)), Attempt: 1, Worker: "w1"}
		end := suite.End{Started: true, Cause: labmesh.CauseWorkerLost}
		for i, word := range strings.Fields(words) {
			parts := strings.Split(word+":", ":")
			tc := record(parts[0], labmesh.TestVerdict(parts[1]))
			tc.Framework, tc.Message, end.Cause = framework, strings.ReplaceAll(parts[2], "_", " "), labmesh.CauseExit
			q.Recorded(c.ID, src, i, []labmesh.TestCase{tc}, start)
		}
		end.OK = words != "" && !strings.Contains(words, "failed")
		q.Ended(c.ID, src, end, start)
	}
	if !q.Done() {
		t.Errorf("%q: it goes on", chunks)
	}
	_, counts := q.Final()
	return counts, q.Stopped() != ""
}

func TestTheFilesOfACommand(t *testing.T) {
	t.Parallel()
	retry, listed := suite.Options{Retries: 1}, func(string) bool { return true }
	for name, c := range map[string]struct {
		opts   suite.Options
		more   int
		chunks []string
		want   suite.Counts
	}{
		"a lost worker":              {chunks: []string{"", "a:passed"}, want: suite.Counts{Total: 1, Passed: 1}},
		"which takes no retry":       {opts: retry, chunks: []string{"", "a:failed", "a:passed"}, want: suite.Counts{Total: 1, Passed: 1, Flaky: 1}},
		"a crash, once":              {opts: retry, chunks: []string{":crashed", "a:passed"}, want: suite.Counts{Total: 2, Passed: 2, Flaky: 1}},
		"a bad exit code, once":      {opts: retry, chunks: []string{"a:passed sh:error", "a:passed"}, want: suite.Counts{Total: 2, Passed: 2, Flaky: 1}},
		"a crash, then a skip":       {opts: retry, chunks: []string{":crashed", "a:skipped"}, want: suite.Counts{Total: 2, Skipped: 1, Crashed: 1, Bad: 1}},
		"a crash, then a failure":    {opts: retry, chunks: []string{":crashed", "a:passed b:failed"}, want: suite.Counts{Total: 3, Passed: 1, Failed: 1, Crashed: 1, Bad: 2}},
		"a failure, then a skip":     {opts: retry, chunks: []string{"a:failed b:passed", "a:skipped b:passed"}, want: suite.Counts{Total: 2, Passed: 1, Failed: 1, Bad: 1}},
		"what a failure had skipped": {opts: retry, chunks: []string{"a:failed b:skipped c:skipped", "a:passed b:passed c:failed"}, want: suite.Counts{Total: 3, Passed: 2, Flaky: 1, Failed: 1, Bad: 1}},
		"a pass, then a failure":     {opts: retry, chunks: []string{"a:failed b:passed", "a:passed b:failed"}, want: suite.Counts{Total: 2, Passed: 2, Flaky: 2}},
		"namesakes change places":    {opts: retry, chunks: []string{"a:failed a[2]:passed", "a:passed a[2]:failed"}, want: suite.Counts{Total: 2, Passed: 1, Flaky: 1, Failed: 1, Bad: 1}},
		"a file after the stop":      {opts: suite.Options{FailFast: true}, more: 1, chunks: []string{"a:failed"}, want: suite.Counts{Total: 2, Failed: 1, Bad: 1, NotRun: 1}},
		"in quarantine":              {opts: suite.Options{FailFast: true, Quarantined: listed}, chunks: []string{"a:failed"}, want: suite.Counts{Total: 1, Failed: 1, Quarantined: 1}},
	} {
		files := []suite.Case{{ID: "f.py", File: "f.py", Whole: true, Seconds: 0.01}, {ID: "g.py", File: "g.py", Whole: true, Seconds: 0.01}}
		if got, stopped := played(t, files[:1+c.more], c.opts, "junit", c.chunks...); got != c.want || stopped != (c.want.NotRun > 0) {
			t.Errorf("%s: %+v, stopped: %t", name, got, stopped)
		}
	}
}

func TestWhatWasSkippedForAFlakyTestRunsOnceMore(t *testing.T) {
	t.Parallel()
	const skip = "b:skipped:b_depends_on_a"
	for _, c := range []struct {
		chunks []string
		want   suite.Counts
	}{
		{[]string{"a:failed " + skip, "a:passed", "b:failed", "b:failed"}, suite.Counts{Total: 2, Passed: 1, Flaky: 1, Failed: 1, Bad: 1}},
		{[]string{"a:failed " + skip, "a:passed", skip}, suite.Counts{Total: 2, Passed: 1, Flaky: 1, Skipped: 1}},
		{[]string{"a:failed " + skip, "a:failed"}, suite.Counts{Total: 2, Failed: 1, Bad: 1, Skipped: 1}},
	} {
		if got, _ := played(t, casesOf("a", "b"), suite.Options{Retries: 1}, "pytest", c.chunks...); got != c.want {
			t.Errorf("%q: %+v", c.chunks, got)
		}
	}
}

func TestAQuarantineOfGoGoesBySubtests(t *testing.T) {
	t.Parallel()
	const nested = "A/b/c:failed:no A/b:failed A:failed"
	for _, c := range []struct {
		listed, records string
		bad             int
	}{
		{"A", nested, 0}, {"A/b", nested, 0}, {"A/b/c", nested, 0}, {"A/x", nested, 3},
		{"A/b", "A/bb:failed:no A/b:failed:no A:failed", 2},
		{"A/b", "A/b:failed:no A:failed:its-own", 1},
		{"A/b", "A/b:failed:no A:crashed", 1},
		{"A/b", "A/b:passed A:failed", 1},
	} {
		opts := suite.Options{Quarantined: func(id string) bool { return id == "f.py::"+c.listed }}
		if got, _ := played(t, casesOf("A"), opts, "go", c.records); got.Bad != c.bad {
			t.Errorf("%+v: %+v", c, got)
		}
	}
}

// The time that a report leaves out is no start of the chunk, to be saved by giving one slot all that is left.
func TestFilesThatRunOneByOneAreSharedToTheEnd(t *testing.T) {
	t.Parallel()
	var files []suite.Case
	for f := range strings.FieldsSeq("a b c d e f") {
		files = append(files, suite.Case{ID: f, File: f, Whole: true})
	}
	q := suite.New(files, suite.Options{OneByOne: true})
	q.SetWorkers([]suite.Worker{{ID: "w1", Slots: 2}})
	for now := start; !q.Done(); now = now.Add(time.Minute) {
		for _, o := range q.Next(now) {
			if len(o.Start.Cases) != 1 {
				t.Fatalf("after %s: %+v", now.Sub(start), o.Start)
			}
			src := suite.Source{Task: labmesh.TaskID(fmt.Sprint(o.Start.ID)), Worker: "w1"}
			q.Started(o.Start.ID, now)
			q.Recorded(o.Start.ID, src, 0, []labmesh.TestCase{{File: o.Start.Cases[0].File, Name: "x", Verdict: labmesh.TestPassed}}, now.Add(10*time.Second))
			q.Ended(o.Start.ID, src, suite.End{OK: true, Started: true}, now.Add(10*time.Second))
		}
	}
}

func TestADependencyThatFailsOnlyASecondTimeSkipsNothing(t *testing.T) {
	t.Parallel()
	for own, want := range map[labmesh.TestVerdict]labmesh.TestVerdict{labmesh.TestPassed: labmesh.TestError, labmesh.TestFailed: labmesh.TestSkipped} {
		q := suite.New(casesOf("a", "b"), suite.Options{})
		q.SetWorkers([]suite.Worker{{ID: "w1", Slots: 1, Speed: 1}})
		b := record("b", labmesh.TestSkipped)
		b.Message = "b depends on a\nran before it, and failed here: f.py::a\nE   FileExistsError"
		q.Recorded(hand(t, q, start).ID, suite.Source{Task: "t1", Attempt: 1, Worker: "w1"}, 0, []labmesh.TestCase{record("a", own), b}, start)
		if results, _ := q.Final(); results[1].Verdict != want {
			t.Errorf("a has %s: %+v", own, results[1])
		}
	}
}

func TestAGoSubtestMayHaveAnotherNameInItsRetry(t *testing.T) {
	t.Parallel()
	for retry, bad := range map[string]int{
		"A/port_5120:passed A:passed": 0, "A/port_5120:skipped A:passed": 1, "A/other_1:passed A:passed": 1, "A/port_1:passed A:passed": 1, "A/port_5120:passed A:failed": 2,
	} {
		if got, _ := played(t, casesOf("A"), suite.Options{Retries: 1}, "go", "A/port_1:passed A/port_4096:failed A:failed", retry); got.Bad != bad {
			t.Errorf("%s: %+v", retry, got)
		}
	}
}

// batches runs files of a command on some slots, where each chunk takes a second to start. It returns the time of all, and how many chunks there were.
func batches(t *testing.T, seconds []float64, slots int, known bool) (took time.Duration, chunks int) {
	t.Helper()
	var files []suite.Case
	truth := map[string]float64{}
	for i, s := range seconds {
		name := fmt.Sprint(i, ".js")
		if files, truth[name] = append(files, suite.Case{ID: name, File: name, Whole: true}), s; known {
			files[i].Seconds = s + float64(slots)/float64(len(seconds))
		}
	}
	q := suite.New(files, suite.Options{Batched: true})
	q.SetWorkers([]suite.Worker{{ID: "w1", Slots: slots}})
	type run struct {
		suite.Chunk
		end time.Time
	}
	var runs []run
	now := start
	for ; !q.Done() && now.Sub(start) < time.Hour; now = now.Add(50 * time.Millisecond) {
		for _, o := range q.Next(now) {
			if o.Start != nil {
				runs, chunks = append(runs, run{Chunk: *o.Start}), chunks+1
				continue
			}
			runs = slices.DeleteFunc(runs, func(r run) bool { return r.ID == o.Withdraw })
			q.Ended(o.Withdraw, suite.Source{}, suite.End{Cause: labmesh.CauseCancelled}, now)
		}
		for i := range runs[:min(len(runs), slots)] {
			if r := &runs[i]; r.end.IsZero() {
				q.Started(r.ID, now)
				r.end = now.Add(time.Second)
				for _, f := range r.Cases {
					r.end = r.end.Add(time.Duration(truth[f.File] * float64(time.Second)))
				}
			}
		}
		runs = slices.DeleteFunc(runs, func(r run) bool {
			if r.end.IsZero() || r.end.After(now) {
				return false
			}
			src := suite.Source{Task: labmesh.TaskID(fmt.Sprint("t", r.ID)), Attempt: 1, Worker: "w1"}
			var cases []labmesh.TestCase
			for _, f := range r.Cases {
				cases = append(cases, labmesh.TestCase{File: f.File, Name: "a", Verdict: labmesh.TestPassed, Seconds: truth[f.File]})
			}
			q.Recorded(r.ID, src, 0, cases, now)
			q.Ended(r.ID, src, suite.End{Started: true, OK: true}, now)
			return true
		})
	}
	return now.Sub(start), chunks
}

func TestFilesThatRunAtOnceShareFewStarts(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		files  int
		mean   float64
		known  bool
		within float64
	}{{70, 0.05, true, 3.6}, {70, 0.05, false, 4.6}, {8, 0.5, true, 4}, {16, 1, true, 10}, {13, 0.6, true, 5.6}, {200, 1, true, 106}, {200, 1, false, 109}, {8, 60, false, 290}} {
		seconds := make([]float64, c.files)
		for i := range seconds {
			seconds[i] = c.mean * []float64{0.2, 0.5, 2.5, 0.8}[i%4]
		}
		if took, chunks := batches(t, seconds, 2, c.known); took.Seconds() > c.within {
			t.Errorf("%+v: %s in %d chunks", c, took, chunks)
		}
	}
}

func TestEvenFilesOnManySlotsTakeOneStart(t *testing.T) {
	t.Parallel()
	for _, c := range []struct{ files, slots int }{{48, 8}, {31, 8}, {48, 16}, {12, 4}} {
		seconds := make([]float64, c.files)
		for i := range seconds {
			seconds[i] = 1 + float64(i%3)/200
		}
		if took, chunks := batches(t, seconds, c.slots, true); chunks != c.slots {
			t.Errorf("%+v: %s in %d chunks", c, took, chunks)
		}
	}
}

// Each chunk reports the tests of both files, as Mocha does with a spec in its configuration. Those of f.py are one test, wherever they ran.
func TestACommandThatRunsMoreFilesThanItIsGiven(t *testing.T) {
	t.Parallel()
	retry := suite.Options{Retries: 1}
	for name, c := range map[string]struct {
		opts   suite.Options
		chunks []string
		want   suite.Counts
	}{
		"passes":              {chunks: []string{"a:passed b:skipped", "a:passed b:skipped"}, want: suite.Counts{Total: 2, Passed: 1, Skipped: 1}},
		"fails in both":       {chunks: []string{"a:failed", "a:failed"}, want: suite.Counts{Total: 1, Failed: 1, Bad: 1}},
		"fails in its own":    {chunks: []string{"a:failed", "a:passed"}, want: suite.Counts{Total: 1, Failed: 1, Bad: 1}},
		"fails in the other":  {chunks: []string{"a:passed", "a:failed"}, want: suite.Counts{Total: 1, Failed: 1, Bad: 1}},
		"passes in the retry": {opts: retry, chunks: []string{"a:failed", "a:failed", "a:passed", "a:passed"}, want: suite.Counts{Total: 1, Passed: 1, Flaky: 1}},
		"in quarantine":       {opts: suite.Options{Quarantined: func(id string) bool { return id == "f.py::a" }}, chunks: []string{"a:failed", "a:failed"}, want: suite.Counts{Total: 1, Failed: 1, Quarantined: 1}},
	} {
		files := []suite.Case{{ID: "f.py", File: "f.py", Whole: true, Seconds: 100}, {ID: "g.py", File: "g.py", Whole: true, Seconds: 100}}
		c.opts.Wider = true
		if got, _ := played(t, files, c.opts, "junit", c.chunks...); got != c.want {
			t.Errorf("%s: %+v", name, got)
		}
	}
}

// TestASuiteHasNoTestToRunWhereNoRunHadOne: Bun fails for a filter that matches nothing, but not for a file without any test.
func TestASuiteHasNoTestToRunWhereNoRunHadOne(t *testing.T) {
	t.Parallel()
	const none, empty = junit.NoneChosen, "no result of a test was found in what it wrote"
	for messages, want := range map[[2]string]bool{{none, "no numpy\n" + none}: true, {empty, none}: true, {none, "no GPU"}: false, {empty, empty}: false} {
		var results []suite.Result
		for _, message := range messages {
			results = append(results, suite.Result{Runs: []suite.Run{{TestCase: labmesh.TestCase{Verdict: labmesh.TestSkipped, Message: message}}}})
		}
		if suite.NoneChosen(results) != want {
			t.Errorf("%q: want %t", messages, want)
		}
	}
}
