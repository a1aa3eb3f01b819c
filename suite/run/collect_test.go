package run

import (
	"strings"
	"testing"

	"github.com/labmesh/labmesh/internal/must"
	"github.com/labmesh/labmesh/suite"
)

func TestEachSignOfAWorkerComesToThePlan(t *testing.T) {
	t.Parallel()
	for field, want := range map[string]suite.Signs{
		`"steady":true`: {Steady: true}, `"leaves":true`: {Leaves: true}, `"chained":true`: {Chained: true}, `"joins":"a"`: {Joins: "a"},
		`"races":true`: {Races: true}, `"single":true`: {Single: true}, `"quick":true`: {Quick: true}, `"slow":true`: {Slow: true},
		`"checked":true`: {Checked: true}, `"of_a_newer_worker":true`: {},
	} {
		list := must.Get(readCollected(strings.NewReader(`{"id":"a::b",` + field + "}\n")))(t)
		if len(list.Cases) != 1 || list.Cases[0].Signs != want {
			t.Errorf("%s: %+v", field, list.Cases)
		}
	}
}
