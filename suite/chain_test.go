package suite_test

import (
	"cmp"
	"fmt"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"github.com/labmesh/labmesh"
	"github.com/labmesh/labmesh/suite"
)

// steps is the queue of the cases a, b and c, which are a chain by a guess or by an option.
func steps(retries int, guessed bool) *suite.Queue {
	list, opts := casesOf("a", "b", "c"), suite.Options{Retries: retries, Divisible: true}
	for i := range list {
		list[i].Chained = guessed
	}
	if !guessed {
		opts.Together = suite.File
	}
	q := suite.New(list, opts)
	q.SetWorkers([]suite.Worker{{ID: "w1", Slots: 2, Speed: 1}})
	return q
}

func namesOf(c *suite.Chunk) (names string) {
	for _, one := range c.Cases {
		names += one.Name
	}
	return names
}

func TestAChainRunsFromItsBeginning(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		retries int
		chunks  []string // the cases of each, and their verdicts until its worker is lost
		want    string
	}{
		"a lost worker":          {0, []string{"abc passed skipped", "abc passed passed failed"}, "passed passed failed"},
		"after a failure":        {0, []string{"abc passed failed", "ac passed passed"}, "passed failed passed"},
		"a retry":                {1, []string{"abc passed failed failed", "abc passed passed passed"}, "passed flaky flaky"},
		"a retry that is lost":   {1, []string{"abc passed failed passed", "abc passed", "abc passed passed passed"}, "passed flaky passed"},
		"or lost near its end":   {1, []string{"abc passed failed skipped", "abc passed passed", "abc passed passed failed"}, "passed flaky failed"},
		"a skip for the failure": {1, []string{"abc passed failed skipped", "abc passed passed failed"}, "passed flaky failed"},
		"another flaky test":     {2, []string{"abc passed failed passed", "abc passed passed failed", "abc passed passed passed"}, "passed flaky flaky"},
		"a pass for it":          {1, []string{"abc passed failed passed", "abc passed passed failed"}, "passed flaky failed"},
		"a step that works once": {1, []string{"abc passed failed passed", "abc failed passed passed"}, "failed flaky passed"},
	} {
		for _, guessed := range []bool{false, true} {
			t.Run(name, func(t *testing.T) {
				t.Parallel()
				q := steps(c.retries, guessed)
				for _, words := range c.chunks {
					runSteps(t, q, strings.Fields(words))
				}
				var got []string
				for _, r := range q.Results() {
					got = append(got, map[bool]string{false: string(r.Verdict), true: "flaky"}[r.Flaky])
				}
				if strings.Join(got, " ") != c.want || !q.Done() {
					t.Errorf("%v, done: %v", got, q.Done())
				}
			})
		}
	}
}

func runSteps(t *testing.T, q *suite.Queue, words []string) {
	t.Helper()
	c := hand(t, q, start)
	if namesOf(c) != words[0] {
		t.Fatalf("%s are to run, want %s", namesOf(c), words[0])
	}
	src, end := suite.Source{Task: labmesh.TaskID(fmt.Sprint(c.ID)), Worker: "w1"}, suite.End{Started: true, Cause: labmesh.CauseExit}
	for i, verdict := range words[1:] {
		if verdict == "stop" {
			break
		}
		if orders := q.Next(start); len(orders) > 0 {
			t.Fatalf("amid the chain: %+v", orders)
		}
		q.Recorded(c.ID, src, i, []labmesh.TestCase{record(c.Cases[i].Name, labmesh.TestVerdict(verdict))}, start)
	}
	if len(words) <= len(c.Cases) {
		end.Cause = labmesh.CauseWorkerLost
	}
	q.Ended(c.ID, src, end, start)
}

func TestAChainBeginsAgainWhereItsSuiteIsTakenUp(t *testing.T) {
	t.Parallel()
	q := steps(0, true)
	q.Resumed(suite.Source{Task: "t1", Worker: "w1"}, []labmesh.TestCase{record("a", labmesh.TestPassed)}, false, start)
	runSteps(t, q, strings.Fields("abc passed passed passed"))
}

func TestAChainRunsAgainWithoutWhatEndedItInQuarantine(t *testing.T) {
	t.Parallel()
	for _, chunks := range [][]string{
		{"abc passed timeout skipped", "ac passed failed", "ac passed failed"},
		{"abc passed failed stop", "ac passed failed", "abc passed failed failed"},
		{"abc failed skipped skipped", "abc passed crashed skipped", "ac passed failed"},
	} {
		list := casesOf("a", "b", "c")
		list[1].Quarantined = true
		q := suite.New(list, suite.Options{Together: suite.File, Retries: 1})
		q.SetWorkers([]suite.Worker{{ID: "w1", Slots: 1, Speed: 1}})
		for _, words := range chunks {
			runSteps(t, q, strings.Fields(words))
		}
		if !q.Done() || q.Counts().Bad != 1 {
			t.Errorf("%q: %+v", chunks, q.Counts())
		}
	}
}

// TestAChainMayHaveOtherTestsInBetween: plugins order tests across files, and a group of pytest-xdist spans them.
func TestAChainMayHaveOtherTestsInBetween(t *testing.T) {
	t.Parallel()
	for _, together := range []suite.Unit{"", suite.File} {
		list, truths := []suite.Case{}, map[string]truth{}
		for i := range 20 {
			c := suite.Case{File: fmt.Sprint("f", i), Name: fmt.Sprint("t", i), Seconds: 1}
			if i%3 == 0 && together == "" {
				c.File, c.Chained = "steps", true
			} else if i%3 == 0 {
				c.Tie = 1
			}
			c.ID = c.File + "::" + c.Name
			list, truths[c.ID] = append(list, c), truth{seconds: 1}
		}
		m := &model{q: suite.New(list, suite.Options{Divisible: true, Together: together}), cases: truths, workers: machines(0.5, 1, 1, 1), files: 20, part: together != ""}
		if err := m.run(); err != nil {
			t.Fatal(err)
		}
		for i, r := range m.q.Results() {
			if first := m.q.Results()[0].Last().Task; i%3 == 0 && r.Last().Task != first {
				t.Errorf("together %q: %s ran in %s, and the first in %s", together, r.Case.ID, r.Last().Task, first)
			}
		}
	}
}

func TestTheRetryOfAChainIsTakenUpWhole(t *testing.T) {
	t.Parallel()
	q := steps(1, true)
	for try, verdicts := range []string{"passed failed skipped", "passed passed"} {
		var cases []labmesh.TestCase
		for i, verdict := range strings.Fields(verdicts) {
			cases = append(cases, labmesh.TestCase{File: "f.py", Name: "abc"[i : i+1], Verdict: labmesh.TestVerdict(verdict), Try: try + 1})
		}
		q.Resumed(suite.Source{Task: labmesh.TaskID(fmt.Sprint("t", try)), Worker: "w1"}, cases, false, start)
	}
	if runSteps(t, q, strings.Fields("abc passed passed failed")); q.Counts().Bad != 1 {
		t.Errorf("%+v", q.Counts())
	}
}

func TestARetryOfAChainGoesBackToTheWorkerThatHasAll(t *testing.T) {
	t.Parallel()
	q := steps(1, false)
	q.Listed(suite.List{By: "w1", Cases: casesOf("a", "b", "c"), Has: []string{"numpy"}})
	runSteps(t, q, strings.Fields("abc passed failed passed"))
	q.SetWorkers([]suite.Worker{{ID: "w1", Slots: 1}, {ID: "w2", Slots: 1}})
	q.Listed(suite.List{By: "w2", Cases: casesOf("a", "b", "c")})
	c, src, lacking := hand(t, q, start), suite.Source{Task: "t", Worker: "w2"}, record("c", labmesh.TestFailed)
	lacking.Message = "ModuleNotFoundError: No module named 'numpy'"
	q.Recorded(c.ID, src, 0, []labmesh.TestCase{record("a", labmesh.TestPassed), record("b", labmesh.TestPassed), lacking}, start)
	q.Ended(c.ID, src, suite.End{Started: true, Cause: labmesh.CauseExit}, start)
	if back := hand(t, q, start); c.Worker != "w2" || back.Worker != "w1" || namesOf(back) != "abc" || q.Counts().Bad > 0 {
		t.Errorf("%+v, then %+v", c, back)
	}
}

func TestFilesOfOneChainRunInOneInterpreter(t *testing.T) {
	t.Parallel()
	rapid.Check(t, func(t *rapid.T) {
		list, truths, lead := []suite.Case{}, map[string]truth{}, ""
		known, together := rapid.Bool().Draw(t, "known"), rapid.SampledFrom([]suite.Unit{"", "", suite.File}).Draw(t, "together")
		for f, chained := range rapid.SliceOfN(rapid.Bool(), 2, 12).Draw(t, "chained") {
			for i, seconds := range rapid.SliceOfN(rapid.Float64Range(0.01, 5), 1, 6).Draw(t, "seconds") {
				c := suite.Case{ID: fmt.Sprint("f", f, "::t", i), File: fmt.Sprint("f", f), Name: fmt.Sprint("t", i), Signs: suite.Signs{Chained: chained}}
				if chained {
					lead = cmp.Or(lead, c.File)
					c.Joins = lead
				}
				if known {
					c.Seconds = seconds
				}
				list, truths[c.ID] = append(list, c), truth{seconds: seconds}
			}
		}
		m := &model{q: suite.New(list, suite.Options{Divisible: true, Together: together}), cases: truths, latency: 0.01,
			workers: machines(0.5, 1, 1, 1)[:rapid.IntRange(1, 3).Draw(t, "workers")],
			files:   rapid.SampledFrom([]int{0, 2, 20}).Draw(t, "opened"), part: rapid.Bool().Draw(t, "part") || together != ""}
		if err := m.run(); err != nil {
			t.Fatal(err)
		}
		var first labmesh.TaskID
		for _, r := range m.q.Results() {
			if r.Case.Chained {
				if first = cmp.Or(first, r.Last().Task); r.Last().Task != first || first == "" {
					t.Fatalf("%s ran in %q, and the first in %q", r.Case.ID, r.Last().Task, first)
				}
			}
		}
	})
}

func TestARetryRunsAllThatBelongsTogether(t *testing.T) {
	t.Parallel()
	for _, mark := range []func(*suite.Case){
		func(c *suite.Case) { c.Races = true }, func(c *suite.Case) { c.Checked = true }, func(c *suite.Case) { c.Chained, c.Joins = true, "e.py" },
	} {
		list := casesOf("a", "b")
		mark(&list[0])
		mark(&list[1])
		q := suite.New(list, suite.Options{Retries: 1, Parallel: 1, Divisible: true})
		q.SetWorkers([]suite.Worker{{ID: "w1", Slots: 1, Speed: 1}})
		runSteps(t, q, strings.Fields("ab passed failed"))
		runSteps(t, q, strings.Fields("ab passed passed"))
	}
}

func TestWhatAnEndChecksRunsAgainWhereThatWasNotReached(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		watch labmesh.Watch
		cut   bool
		want  string
	}{{labmesh.Unwatched, true, "d"}, {labmesh.WatchFile, true, "cd"}, {labmesh.WatchSession, true, "acd"}, {labmesh.WatchSession, false, "d"}} {
		for _, resumed := range []bool{false, true} {
			list := casesOf("a", "b", "c", "d")
			records := []labmesh.TestCase{record("a", labmesh.TestPassed), record("b", labmesh.TestFailed), record("c", labmesh.TestPassed)}
			list[0].File, records[0].File = "first.py", "first.py"
			for i := range list {
				list[i].Watch = c.watch
			}
			q, src := suite.New(list, suite.Options{Parallel: 1, Divisible: true}), suite.Source{Task: "t", Worker: "w1"}
			q.SetWorkers([]suite.Worker{{ID: "w1", Slots: 1, Speed: 1}})
			if resumed {
				q.Resumed(src, records, c.cut, start)
			} else {
				chunk := hand(t, q, start)
				q.Recorded(chunk.ID, src, 0, records, start)
				q.Ended(chunk.ID, src, suite.End{Started: true, Cause: labmesh.CausePreempted, Cut: c.cut}, start)
			}
			if got := namesOf(hand(t, q, start)); got != c.want || q.Counts().Bad != 1 {
				t.Errorf("%+v, resumed %v: %q run, with %+v", c, resumed, got, q.Counts())
			}
		}
	}
}
