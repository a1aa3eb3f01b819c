package suite_test

import (
	"testing"
	"time"

	"github.com/labmesh/labmesh"
	"github.com/labmesh/labmesh/suite"
)

// TestWhatHadEndedIsNotRunAgain when another node takes up a suite: neither what passed, nor what failed as often as it may.
func TestWhatHadEndedIsNotRunAgain(t *testing.T) {
	t.Parallel()
	q := suite.New(casesOf("passed", "flaky", "failed", "once", "open"), suite.Options{Retries: 1})
	q.SetWorkers([]suite.Worker{{ID: "w1", Slots: 1, Speed: 1}})
	for i, chunk := range [][]labmesh.TestCase{
		{record("passed", labmesh.TestPassed), record("flaky", labmesh.TestFailed), record("failed", labmesh.TestFailed), record("once", labmesh.TestFailed)},
		{record("flaky", labmesh.TestPassed)},
		{record("failed", labmesh.TestFailed)},
		{record("gone", labmesh.TestPassed)},
	} {
		if i > 0 {
			chunk[0].Try = 2
		}
		q.Resumed(suite.Source{Task: "t", Attempt: i + 1, Worker: "w0"}, chunk, false, start)
	}
	want := map[string]labmesh.TestVerdict{"passed": labmesh.TestPassed, "flaky": labmesh.TestPassed, "failed": labmesh.TestFailed, "once": labmesh.TestFailed}
	for _, r := range q.Results() {
		if r.Verdict != want[r.Case.Name] || r.Flaky != (r.Case.Name == "flaky") {
			t.Errorf("%s: %s, flaky %v", r.Case.Name, r.Verdict, r.Flaky)
		}
	}
	left := map[string]bool{}
	for !q.Done() {
		c := hand(t, q, start)
		src := suite.Source{Task: "next", Attempt: 1, Worker: c.Worker}
		for i, one := range c.Cases {
			left[one.Name] = true
			q.Recorded(c.ID, src, i, []labmesh.TestCase{record(one.Name, labmesh.TestPassed)}, start)
		}
		q.Ended(c.ID, src, suite.End{OK: true, Started: true}, start)
	}
	if len(left) != 2 || !left["once"] || !left["open"] {
		t.Errorf("%v ran again", left)
	}
}

func TestACaseThatTakesLongIsNamed(t *testing.T) {
	t.Parallel()
	q := suite.New(casesOf("a", "b", "c"), suite.Options{Together: "file"})
	q.SetWorkers([]suite.Worker{{ID: "w1", Slots: 1, Speed: 1}})
	c := hand(t, q, start)
	q.Recorded(c.ID, suite.Source{Task: "t", Attempt: 1, Worker: "w1"}, 0, []labmesh.TestCase{record("a", labmesh.TestPassed)}, start)
	for after, want := range map[time.Duration]string{time.Second: "", time.Hour: c.Cases[1].ID} {
		if _, _, at := q.Busy(start.Add(after)); at != want {
			t.Errorf("after %s at %q, want %q", after, at, want)
		}
	}
}

func TestShardsAndQuarantineAreReadAsTheyAreWritten(t *testing.T) {
	t.Parallel()
	for _, text := range []string{"", "8", "2/5"} {
		if s, err := suite.ParseShards(text); err != nil || s.String() != text {
			t.Errorf("%q is %q: %v", text, s, err)
		}
	}
	const list = "a.py::x[*]\nb.py::y until 2030-12-31\n"
	if q, err := suite.ParseQuarantine("# all\n" + list); err != nil || q.String() != list {
		t.Errorf("%q: %v", q, err)
	}
}

// TestFilesThatAreRunAsOneRunAgain, and their tests count once.
func TestFilesThatAreRunAsOneRunAgain(t *testing.T) {
	t.Parallel()
	q := suite.New([]suite.Case{{ID: "a", File: "a", Whole: true}, {ID: "b", File: "b", Whole: true}}, suite.Options{})
	q.SetWorkers([]suite.Worker{{ID: "w1", Slots: 1, Speed: 1}})
	q.Resumed(suite.Source{Task: "t", Attempt: 1, Worker: "w1"}, []labmesh.TestCase{{File: "a", Verdict: labmesh.TestPassed}, {File: "b", Name: "one", Verdict: labmesh.TestPassed}}, false, start)
	if n := q.Counts(); n.Total != 2 || n.Done() != 0 {
		t.Errorf("%+v", n)
	}
}

func TestAFailureOfACommandOutlivesTheNodeOfItsSuite(t *testing.T) {
	t.Parallel()
	for retries, want := range []suite.Counts{{Total: 2, Failed: 1, Crashed: 1, Bad: 2}, {Total: 1, Passed: 1, Flaky: 1}} {
		q := suite.New([]suite.Case{{ID: "a", File: "a", Whole: true}}, suite.Options{Retries: retries})
		q.SetWorkers([]suite.Worker{{ID: "w1", Slots: 1, Speed: 1}})
		q.Resumed(suite.Source{Task: "t"}, []labmesh.TestCase{{File: "a", Name: "one", Verdict: labmesh.TestFailed}, {File: "a", Verdict: labmesh.TestCrashed}}, false, start)
		c, src := hand(t, q, start), suite.Source{Task: "next", Attempt: 1, Worker: "w1"}
		q.Recorded(c.ID, src, 0, []labmesh.TestCase{{File: "a", Name: "one", Verdict: labmesh.TestPassed}}, start)
		q.Ended(c.ID, src, suite.End{OK: true, Started: true}, start)
		if _, got := q.Final(); got != want || !q.Done() {
			t.Errorf("with %d retries: %+v", retries, got)
		}
	}
}

func TestAFileThatRunsAgainAfterALossIsNoTestOfItsOwn(t *testing.T) {
	t.Parallel()
	q := suite.New([]suite.Case{{ID: "a", File: "a", Whole: true}}, suite.Options{})
	q.SetWorkers([]suite.Worker{{ID: "w1", Slots: 1, Speed: 1}})
	run := func(v labmesh.TestVerdict, end suite.End) {
		c, src := hand(t, q, start), suite.Source{Task: labmesh.TaskID(v), Attempt: 1, Worker: "w1"}
		q.Recorded(c.ID, src, 0, []labmesh.TestCase{{File: "a", Name: "one", Verdict: v}}, start)
		q.Ended(c.ID, src, end, start)
	}
	run(labmesh.TestFailed, suite.End{Started: true, Cause: labmesh.CauseWorkerLost})
	run(labmesh.TestPassed, suite.End{Started: true, OK: true})
	if got := q.Counts(); got != (suite.Counts{Total: 1, Failed: 1, Bad: 1}) {
		t.Errorf("%+v", got)
	}
}
