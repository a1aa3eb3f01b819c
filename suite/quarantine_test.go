package suite_test

import (
	"slices"
	"testing"
	"time"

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
