package suite_test

import (
	"fmt"
	"slices"
	"testing"

	"github.com/labmesh/labmesh/internal/must"
	"github.com/labmesh/labmesh/suite"
)

// withSetUp is a suite whose times are known, and of which the first case of each file has the time of its set-up.
func withSetUp(files, cases int, setup, each float64) (list []suite.Case, truths map[string]truth, setups map[string]float64) {
	truths, setups = map[string]truth{}, map[string]float64{}
	for f := range files {
		for i := range cases {
			one := suite.Case{File: fmt.Sprintf("test_%02d.py", f), Name: fmt.Sprint("test_", i), Seconds: each}
			if one.ID = one.File + "::" + one.Name; i == 0 {
				one.Seconds += setup
			}
			list, truths[one.ID], setups[one.File] = append(list, one), truth{seconds: each, setup: one.Seconds - each}, setup
		}
	}
	return list, truths, setups
}

// TestAFileIsSetUpAgainOnlyWhereThatIsWorthIt: its fixtures may take longer than all its tests.
func TestAFileIsSetUpAgainOnlyWhereThatIsWorthIt(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		files, cases, slots int
		setup, each         float64 // seconds
		begins              int     // how often a file is set up
		within              float64 // seconds
	}{
		"quick tests":              {6, 20, 2, 1.5, 0.02, 6, 6.5},
		"on more slots":            {12, 20, 4, 1.5, 0.02, 12, 6.5},
		"one file":                 {1, 100, 2, 2, 0.005, 1, 3},
		"tests that are worth it":  {1, 100, 2, 1, 0.2, 2, 12.5},
		"set up at the same time":  {1, 100, 2, 10, 0.09, 2, 15},
		"more files than are even": {5, 20, 2, 2, 0.02, 5, 8},
	} {
		list, truths, setups := withSetUp(c.files, c.cases, c.setup, c.each)
		m := &model{q: suite.New(list, suite.Options{Divisible: true, Setups: setups}), cases: truths, workers: machines(0.35, 1), latency: 0.01, files: 100, ahead: 0.35,
			start: func(string) float64 { return c.setup }}
		m.workers[0].Slots = c.slots
		if must.Do(t, m.run()); m.begins != c.begins || m.now > c.within {
			t.Errorf("%s: %d set-ups in %.2f s, want %d within %g s", name, m.begins, m.now, c.begins, c.within)
		}
	}
}

// TestNobodyGetsMoreThanItsShareOfAFileThatIsParted anyway: the others go past, and only a fresh interpreter could help.
func TestNobodyGetsMoreThanItsShareOfAFileThatIsParted(t *testing.T) {
	t.Parallel()
	list, truths, _ := withSetUp(2, 160, 0, 0.1)
	m := &model{q: suite.New(list[:200], suite.Options{Overhead: 1, Divisible: true}), cases: truths, workers: machines(1.2, 1, 1), latency: 0.01, files: 100, ahead: 1.2}
	if must.Do(t, m.run()); len(m.chunks) != 2 || m.now > 10.3 {
		t.Errorf("%d interpreters took %.2f s for 20 s of tests", len(m.chunks), m.now)
	}
}

// TestInterpretersThatHaveCollectedTakeWholeFiles, where tests are to stay together: no other need be started.
func TestInterpretersThatHaveCollectedTakeWholeFiles(t *testing.T) {
	t.Parallel()
	for _, known := range []bool{false, true} {
		list, truths, _ := withSetUp(10, 20, 0, 0.1)
		for i := range list {
			if !known {
				list[i].Seconds = 0
			}
		}
		m := &model{q: suite.New(list, suite.Options{Divisible: true, Together: suite.File}), cases: truths, workers: machines(2, 1, 1), latency: 0.01, files: 100, ahead: 2, part: true,
			start: func(string) float64 { return 0 }}
		if must.Do(t, m.run()); m.begins != 10 || len(m.chunks) != 2 || m.behind > 0 || m.now > 11 {
			t.Errorf("times known: %t: %d pieces of files in %d chunks, %d cases out of order, %.2f s", known, m.begins, len(m.chunks), m.behind, m.now)
		}
	}
}

// TestNoInterpreterStartsForAFileBesideOneThatIsIdle: a small suite would take twice as long.
func TestNoInterpreterStartsForAFileBesideOneThatIsIdle(t *testing.T) {
	t.Parallel()
	q := suite.New(casesOf("a", "b", "c"), suite.Options{Divisible: true, Together: suite.File, Overhead: 1})
	q.SetWorkers([]suite.Worker{{ID: "w1", Slots: 2, Speed: 1}, {ID: "w2", Slots: 1, Speed: 1}})
	c := q.Opened("w1", suite.Nothing, start)
	q.Started(c.ID, start)
	if orders := q.Next(start); len(orders) != 1 || orders[0].Extend != c.ID || len(orders[0].Cases) != 3 {
		t.Errorf("%+v", orders)
	}
}

// TestALongCaseIsLeftToWhoEndsItSooner, also where it is more than half of what is left: no test can be split.
func TestALongCaseIsLeftToWhoEndsItSooner(t *testing.T) {
	t.Parallel()
	list := casesOf("a", "b", "c")
	for i, seconds := range []float64{15, 14, 3} {
		list[i].Seconds = seconds
	}
	q := suite.New(list, suite.Options{Divisible: true})
	q.SetWorkers([]suite.Worker{{ID: "w1", Slots: 1, Speed: 1}})
	c := q.Opened("w1", suite.Openings(1, 1, 0, false)[0], start)
	q.Started(c.ID, start)
	q.SetWorkers([]suite.Worker{{ID: "w1", Slots: 2, Speed: 1}})
	if orders := q.Next(start); len(orders) != 1 || !slices.Equal(orders[0].Cases, []string{"f.py::b", "f.py::c"}) {
		t.Errorf("%+v", orders)
	}
}

// TestALargeFileStaysTogether, though no task has room for the names of its cases.
func TestALargeFileStaysTogether(t *testing.T) {
	t.Parallel()
	list, truths, _ := withSetUp(2, 2100, 0, 0.001)
	m := &model{q: suite.New(list, suite.Options{Divisible: true, Together: suite.File}), cases: truths, workers: machines(1, 1, 1), latency: 0.01, files: 1, ahead: 1, part: true,
		start: func(string) float64 { return 0 }}
	if must.Do(t, m.run()); m.begins != 2 || m.behind > 0 {
		t.Errorf("%d pieces of files, %d cases out of order", m.begins, m.behind)
	}
}

// TestCasesWithChangingNamesStayWithTheirFile: each interpreter has its own names for them, and finds them by their places.
func TestCasesWithChangingNamesStayWithTheirFile(t *testing.T) {
	t.Parallel()
	q := suite.New(casesOf("a", "b[1798288516.57]", "c"), suite.Options{Divisible: true, Together: suite.File})
	q.SetWorkers([]suite.Worker{{ID: "w1", Slots: 1, Speed: 1}})
	q.Started(q.Opened("w1", suite.Openings(1, 1, 0, true)[0], start).ID, start)
	orders := q.Next(start)
	if c := orders[len(orders)-1].Start; c == nil || len(c.Cases) != 3 || !c.Placed {
		t.Errorf("%+v", orders)
	}
}

// TestHowManySlotsBegin follows from the last run of a suite, and else from its files.
func TestHowManySlotsBegin(t *testing.T) {
	t.Parallel()
	for _, c := range []struct{ files, busy, want int }{{3, 0, 1}, {40, 0, 4}, {3, 20, 4}, {40, 1, 1}, {40, 2, 4}, {0, 20, 0}} {
		if got := len(suite.Openings(4, c.files, c.busy, false)); got != c.want {
			t.Errorf("%+v: %d begin", c, got)
		}
	}
}
