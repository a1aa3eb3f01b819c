package suite_test

import (
	"cmp"
	"fmt"
	"strings"
	"testing"

	"github.com/labmesh/labmesh"
	"github.com/labmesh/labmesh/suite"
)

// TestWhatWasTornDownBadlyIsNotTriedAgain: alone the test may not need what failed, and would pass.
func TestWhatWasTornDownBadlyIsNotTriedAgain(t *testing.T) {
	t.Parallel()
	q := suite.New(casesOf("a"), suite.Options{Retries: 2})
	q.SetWorkers([]suite.Worker{{ID: "w1", Slots: 1, Speed: 1}})
	c, src := hand(t, q, start), suite.Source{Task: "t1", Attempt: 1, Worker: "w1"}
	bad := record("a", labmesh.TestError)
	bad.Message = "in teardown: the connection leaked"
	q.Recorded(c.ID, src, 0, []labmesh.TestCase{bad}, start)
	q.Ended(c.ID, src, suite.End{Started: true, Cause: labmesh.CauseExit}, start)
	if r := q.Results()[0]; !q.Done() || r.Verdict != labmesh.TestError || r.Flaky {
		t.Errorf("%+v", r)
	}
}

// TestQuarantineHidesNoErrorOfWhatOthersShare: the test that ran last gets the error, whichever that is.
func TestQuarantineHidesNoErrorOfWhatOthersShare(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		holder, otherFile string
		bad               int
	}{{"the session", "g", 1}, {"f.py", "", 1}, {"f.py", "g", 0}, {"a/package", "g", 1}} {
		for verdict, before := range map[labmesh.TestVerdict]string{labmesh.TestError: "", labmesh.TestFailed: "E   assert 0\n", labmesh.TestCrashed: "crashed\n"} {
			cases := casesOf("a", "b")
			cases[0].File, cases[1].Quarantined = cmp.Or(c.otherFile, cases[0].File), true
			q := suite.New(cases, suite.Options{})
			q.SetWorkers([]suite.Worker{{ID: "w1", Slots: 1, Speed: 1}})
			bad := record("b", verdict)
			bad.Message, bad.Quarantined = before+"in teardown: fixture db of "+c.holder+"\nE   OSError: gone", true
			q.Recorded(hand(t, q, start).ID, suite.Source{Task: "t1", Attempt: 1, Worker: "w1"}, 0, []labmesh.TestCase{bad}, start)
			if n := q.Counts(); n.Bad != c.bad || n.Quarantined != 1-c.bad {
				t.Errorf("%+v, %s: %+v", c, verdict, n)
			}
		}
	}
}

// TestAFailureBeforeASharedTearDownErrorIsNotRetried: alone the test could pass, and the error would be gone.
func TestAFailureBeforeASharedTearDownErrorIsNotRetried(t *testing.T) {
	t.Parallel()
	for _, what := range []string{"fixture db of the session", "tearDownClass (f.A)"} {
		q := suite.New(casesOf("a"), suite.Options{Retries: 1})
		q.SetWorkers([]suite.Worker{{ID: "w1", Slots: 1, Speed: 1}})
		c, src := hand(t, q, start), suite.Source{Task: "t1", Attempt: 1, Worker: "w1"}
		bad := record("a", labmesh.TestFailed)
		bad.Message = "E   assert 0\nin teardown: " + what + "\nE   OSError: gone"
		q.Recorded(c.ID, src, 0, []labmesh.TestCase{bad}, start)
		q.Ended(c.ID, src, suite.End{Started: true, Cause: labmesh.CauseExit}, start)
		if !q.Done() || q.Counts().Bad != 1 {
			t.Errorf("%s: done: %v, %+v", what, q.Done(), q.Counts())
		}
	}
}

// TestWhatTestsShareIsTornDownBadlyOnce: alone there is one interpreter, and one error.
func TestWhatTestsShareIsTornDownBadlyOnce(t *testing.T) {
	t.Parallel()
	const session, class = "in teardown: fixture db of the session\nE   OSError: ", "in teardown: tearDownClass (f.A)\nTraceback (most recent call last):\n  File \"f.py\", line 3\nOSError: gone"
	said := []string{session + "gone", session + "gone", session + "locked", class, class, "in teardown: E   OSError: gone", "in teardown: E   OSError: gone"}
	q := suite.New(casesOf("0", "1", "2", "3", "4", "5", "6"), suite.Options{})
	q.SetWorkers([]suite.Worker{{ID: "w1", Slots: 1, Speed: 1}})
	c, src := hand(t, q, start), suite.Source{Task: "t1", Attempt: 1, Worker: "w1"}
	for i, message := range said {
		bad := record(fmt.Sprint(i), labmesh.TestError)
		bad.Message = message
		q.Recorded(c.ID, src, i, []labmesh.TestCase{bad}, start)
	}
	var errors []string
	for _, r := range q.Results() {
		if r.Verdict == labmesh.TestError {
			errors = append(errors, r.Case.Name)
		}
	}
	if got := strings.Join(errors, " "); got != "0 2 3 5 6" || q.Counts().Passed != 2 {
		t.Errorf("errors of %s, %+v", got, q.Counts())
	}
}

// TestASharedTearDownErrorIsOnTheTestThatHasItAlone, and those that ran last in other interpreters keep their own verdicts.
func TestASharedTearDownErrorIsOnTheTestThatHasItAlone(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		last        labmesh.TestVerdict // "" where it did not run
		quarantined bool
		want        string
	}{
		"the last one passed":       {labmesh.TestPassed, false, "xfailed skipped error"},
		"it failed":                 {labmesh.TestFailed, false, "xfailed skipped failed"},
		"it did not run":            {"", false, "error skipped "},
		"its failures do not count": {labmesh.TestPassed, true, "error skipped passed"},
	} {
		cases := casesOf("a", "b", "c")
		cases[2].Quarantined = c.quarantined
		q := suite.New(cases, suite.Options{})
		q.SetWorkers([]suite.Worker{{ID: "w1", Slots: 1, Speed: 1}})
		ran := []labmesh.TestCase{record("a", labmesh.TestError), record("b", labmesh.TestError)}
		for i, own := range []string{"xfailed", "skipped"} {
			ran[i].Message = "in teardown: fixture db of the session\nthis test: " + own + "; the last to share it: " + cases[2].ID + "\nE   OSError: gone"
		}
		if c.last != "" {
			ran = append(ran, record("c", c.last))
		}
		q.Recorded(hand(t, q, start).ID, suite.Source{Task: "t1", Attempt: 1, Worker: "w1"}, 0, ran, start)
		results, counts := q.Final()
		var got []string
		for _, r := range results {
			if got = append(got, string(r.Verdict)); r.Bad() && !strings.Contains(r.Last().Message, "gone") {
				t.Errorf("%s: %s says %q", name, r.Case.ID, r.Last().Message)
			}
		}
		if strings.Join(got, " ") != c.want || counts.Bad != 1 || counts.Skipped != 1 || counts.Total != 3 {
			t.Errorf("%s: %q, %+v", name, got, counts)
		}
	}
}
