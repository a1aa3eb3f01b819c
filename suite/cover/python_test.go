package cover_test

import (
	"testing"

	"github.com/labmesh/labmesh/suite/cover"
)

func TestMissedIsWhatEachInterpreterMissed(t *testing.T) {
	t.Parallel()
	var all cover.Tally
	all.Add(&cover.Tally{Required: 90, Files: map[string]cover.File{"a.py": {All: 6, Missed: [][2]int{{2, 0}, {2, 3}, {2, -1}}}}})
	all.Add(&cover.Tally{Required: 90}) // it imported nothing of the project
	all.Add(&cover.Tally{Required: 90, Files: map[string]cover.File{"a.py": {All: 6, Missed: [][2]int{{2, -1}, {4, 0}}}, "b.py": {All: 4, Missed: [][2]int{{2, 0}}}}})
	if all.Percent() != 80 || !all.Low() {
		t.Errorf("%g %%: %+v", all.Percent(), all)
	}
}

func TestATotalIsRoundedAsByCoveragePy(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		all, missed, precision int
		required               float64
		low                    bool
	}{
		{7, 4, 0, 43, false},
		{7, 4, 2, 43, true},
		{8, 3, 0, 63, true}, // 62.5 goes to the even number
		{8, 1, 0, 88, false},
		{1000, 1, 0, 100, true},
		{0, 0, 0, 100, false},
	} {
		tally := cover.Tally{Required: c.required, Precision: c.precision, Files: map[string]cover.File{"a.py": {All: c.all, Missed: make([][2]int, c.missed)}}}
		if tally.Low() != c.low {
			t.Errorf("%+v: %g %%", c, tally.Percent())
		}
	}
	if nothing := (cover.Tally{Required: 1}); !nothing.Low() {
		t.Error("nothing was measured, and that is enough")
	}
}
