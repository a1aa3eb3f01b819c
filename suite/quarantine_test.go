package suite_test

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/labmesh/labmesh"
	"github.com/labmesh/labmesh/internal/must"
	"github.com/labmesh/labmesh/suite"
)

func TestEntriesThatNoTestIsMeantByAreTold(t *testing.T) {
	t.Parallel()
	q := must.Get(suite.ParseQuarantine("a.py::x\na.py::y*\na.py::typo\ngone.py::z\nb.py::not_run\n*::x\n*::none\na.py::old until 2020-01-01\npkg.TestB\npkg.TestOld\n"))(t)
	ran := []suite.Result{{Case: suite.Case{ID: "a.py::x", File: "a.py"}}, {Case: suite.Case{ID: "a.py::y[1]", File: "a.py"}}, {Case: suite.Case{ID: "pkg.TestB", File: "pkg"}}}
	got := q.Strangers(ran, time.Now(), func(file string) bool { return file == "gone.py" })
	if want := []string{"a.py::typo", "gone.py::z", "pkg.TestOld"}; !slices.Equal(got, want) {
		t.Errorf("%q, want %q", got, want)
	}
}

// TestQuarantineTakesAnyBlank: what people put between the parts of a line is tabs as often as blanks.
func TestQuarantineTakesAnyBlank(t *testing.T) {
	t.Parallel()
	q := must.Get(suite.ParseQuarantine("a.py::x\tuntil 2030-12-31\t# issue 12\nb.py::y until\t2030-12-31\u00a0#\r\nc.py::z[#1 a]\t\nd.py::until now\n\t# all\n"))(t)
	for id, day := range map[string]int{"a.py::x": 2030, "b.py::y": 2030, "c.py::z[#1 a]": 2090, "d.py::until now": 2090} {
		if !q.Holds(id, time.Date(day, 6, 1, 0, 0, 0, 0, time.UTC)) || day == 2030 && q.Holds(id, time.Date(2031, 1, 1, 0, 0, 0, 0, time.UTC)) {
			t.Errorf("%s is not held as it says", id)
		}
	}
}

func TestAQuestionMarkIsOneCharacter(t *testing.T) {
	t.Parallel()
	for pattern, want := range map[string]bool{"gr??e": true, "gr????e": false, "*?e": true, "gr*???e": false} {
		if got := must.Get(suite.ParseQuarantine(pattern))(t).Holds("größe", time.Now()); got != want {
			t.Errorf("%s: %v", pattern, got)
		}
	}
}

func TestAQuarantinedFailureDoesNotCount(t *testing.T) {
	t.Parallel()
	list := casesOf("a")
	list[0].Quarantined = true
	q := suite.New(list, suite.Options{FailFast: true})
	q.SetWorkers([]suite.Worker{{ID: "w1", Slots: 1}})
	c := hand(t, q, start)
	q.Recorded(c.ID, suite.Source{}, 0, []labmesh.TestCase{record("a", labmesh.TestFailed)}, start)
	q.Ended(c.ID, suite.Source{}, suite.End{Started: true, Cause: labmesh.CauseExit}, start)
	if n := q.Counts(); q.Stopped() != "" || n.Bad != 0 || n.Quarantined != 1 || n.Failed != 1 {
		t.Errorf("stopped %q, counts %+v", q.Stopped(), n)
	}
}

func TestQuarantineExcusesNoPackageThatDoesNotBuild(t *testing.T) {
	t.Parallel()
	list := casesOf("a")
	list[0].Quarantined = true
	q := suite.New(list, suite.Options{})
	q.SetWorkers([]suite.Worker{{ID: "w1", Slots: 1}})
	bad := record("a", labmesh.TestError)
	bad.Message, bad.Quarantined = "# m\n./a.go:3:1: undefined: x\n[build failed]\n", true
	q.Recorded(hand(t, q, start).ID, suite.Source{}, 0, []labmesh.TestCase{bad}, start)
	if n := q.Counts(); n.Bad != 1 || n.Quarantined != 0 {
		t.Errorf("%+v", n)
	}
}

func TestQuarantineLists(t *testing.T) {
	t.Parallel()
	q := must.Get(suite.ParseQuarantine("# flaky ones\n\nf.py::a\nf.py::b[*] until 2026-01-02 # issue 7\ng.py::* until 2025-12-31\nh.py::x[1-?]\n"))(t)
	for id, want := range map[string]bool{"f.py::a": true, "f.py::ab": false, "f.py::b[1]": true, "f.py::b": false, "g.py::x": false, "h.py::x[1-2]": true, "h.py::x1": false} {
		if q.Holds(id, start) != want {
			t.Errorf("%s: %v, want %v", id, !want, want)
		}
	}
	if q.Holds("f.py::b[1]", start.AddDate(0, 0, 1)) || !slices.Equal(q.Expired(start), []string{"g.py::*"}) {
		t.Errorf("expired %q", q.Expired(start))
	}
	if _, err := suite.ParseQuarantine("f.py::a until tomorrow\n"); err == nil || !strings.Contains(err.Error(), "line 1") {
		t.Errorf("error %v", err)
	}
	var none *suite.Quarantine
	if none.Holds("x", start) || none.Expired(start) != nil {
		t.Error("no list holds something")
	}
}

func FuzzParseQuarantine(f *testing.F) {
	f.Add("a until 2026-01-01\n*b?c # x", "abc")
	f.Fuzz(func(t *testing.T, text, id string) {
		if q, err := suite.ParseQuarantine(text); err == nil {
			q.Holds(id, start)
		}
	})
}
