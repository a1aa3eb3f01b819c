package suite_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/labmesh/labmesh/internal/must"
	"github.com/labmesh/labmesh/suite"
)

// afterImports is a model of slots that have all taken so long to collect files with cases of these seconds.
func afterImports(imports float64, slots int, known bool, files ...[]float64) *model {
	var list []suite.Case
	truths := map[string]truth{}
	for f, times := range files {
		for i, seconds := range times {
			c := suite.Case{File: fmt.Sprintf("test_%d.py", f), Name: fmt.Sprint("test_", i)}
			if c.ID = c.File + "::" + c.Name; known {
				c.Seconds = seconds
			}
			list, truths[c.ID] = append(list, c), truth{seconds: seconds}
		}
	}
	return &model{q: suite.New(list, suite.Options{Divisible: true, Overhead: 0.8 * imports, Collection: imports}), cases: truths,
		workers: machines(imports, slices.Repeat([]float64{1}, slots)...), latency: 0.01, files: 100, ahead: imports, collection: imports}
}

func each(n int, seconds float64) []float64 { return slices.Repeat([]float64{seconds}, n) }

// TestNoInterpreterIdlesAfterSlowImports: a fresh one would import all again.
func TestNoInterpreterIdlesAfterSlowImports(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		files [][]float64
		most  float64 // seconds
	}{
		"few long tests":             {[][]float64{each(4, 1.5)}, 3.7},
		"about as long":              {[][]float64{{1.501, 1.5, 1.502, 1.511}}, 3.7},
		"some short ones":            {[][]float64{each(12, 0.3)}, 2.3},
		"long ones after quick ones": {[][]float64{each(30, 0.01), each(30, 0.01), each(30, 0.01), each(4, 1)}, 3.4},
	} {
		for _, known := range []bool{false, true} {
			m := afterImports(3, 2, known, c.files...)
			if must.Do(t, m.run()); m.now > c.most || len(m.chunks) > 2 {
				t.Errorf("%s, known %v: %.2f s in %d interpreters", name, known, m.now, len(m.chunks))
			}
		}
	}
}

func TestAnInterpreterWhoseLastCaseEndsEarlyGetsMore(t *testing.T) {
	t.Parallel()
	m := afterImports(3, 2, true, each(1, 8), each(8, 1))
	m.cases["test_0.py::test_0"] = truth{seconds: 0.5}
	if must.Do(t, m.run()); m.now > 5.5 || len(m.chunks) > 2 {
		t.Errorf("%.2f s in %d interpreters", m.now, len(m.chunks))
	}
}

func TestNewLongCasesDoNotWaitBehindEachOther(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		imports, most float64
		files         [][]float64
	}{
		{0.4, 34, [][]float64{{10.3, 24.4, 8.6, 22.7, 15.5, 3, 3.9}}},
		{5, 24, [][]float64{{4.1, 3.6, 4.5, 4.6, 4.8, 5.8}, each(3, 0.3), each(6, 0.15), each(4, 0.6)}},
	} {
		m := afterImports(c.imports, 4, false, c.files...)
		if must.Do(t, m.run()); m.now > c.most {
			t.Errorf("%v take %.1f s", c.files, m.now)
		}
	}
}

// TestAQuickFileThatHasBecomeSlowIsParted: earlier runs know 100 quick cases of each file, and say nothing of today.
func TestAQuickFileThatHasBecomeSlowIsParted(t *testing.T) {
	t.Parallel()
	quick := each(100, 0.002)
	for name, c := range map[string]struct {
		today        []float64
		before, most float64 // seconds of the slow ones, and of all
	}{
		"new tests at its end":       {slices.Concat(quick, each(16, 1)), 0, 5},
		"a few that are very long":   {slices.Concat(quick, each(4, 30)), 0, 36},
		"new tests at its beginning": {slices.Concat(each(16, 1), quick), 0, 5},
		"all are slower":             {each(100, 0.2), 0.002, 6},
		"some are slower":            {slices.Concat(quick, each(32, 1)), 0.002, 9},
	} {
		m := afterImports(0.5, 8, true, quick, quick, c.today, quick, quick, quick, quick, quick)
		var list []suite.Case
		for _, r := range m.q.Results() {
			if list = append(list, r.Case); r.Case.Seconds > quick[0] {
				list[len(list)-1].Seconds = c.before
			}
		}
		m.q = suite.New(list, suite.Options{Divisible: true, Overhead: 0.4, Collection: 0.5})
		if must.Do(t, m.run()); m.now > c.most {
			t.Errorf("%s: %.1f s in %d interpreters", name, m.now, len(m.chunks))
		}
	}
}

// TestCrashesAreSharedOut: each costs the start of an interpreter.
func TestCrashesAreSharedOut(t *testing.T) {
	t.Parallel()
	for _, known := range []bool{false, true} {
		m := afterImports(2, 8, known, each(100, 0.002), each(40, 0.002))
		for id := range m.cases {
			m.cases[id] = truth{seconds: 0.002, crashes: strings.HasPrefix(id, "test_1.py")}
		}
		if must.Do(t, m.run()); m.now > 22 {
			t.Errorf("known %v: %.1f s in %d interpreters", known, m.now, len(m.chunks))
		}
	}
}

// TestWhereALongCaseStands decides much on two slots, since an interpreter cannot go back in the suite.
func TestWhereALongCaseStands(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		files  [][]float64
		known  bool
		opened int     // as how many files
		most   float64 // seconds
	}{
		"in a short file, which a fresh interpreter would end later": {[][]float64{each(3, 0.02), append(each(70, 0.002), 0.8)}, true, 1, 1.1},
		"behind a file that is to be parted for it":                  {[][]float64{each(10, 1.2), each(24, 0.5), {11, 0.7}}, true, 100, 19},
		"beside another, at the end of many quick ones":              {[][]float64{append(each(60, 0.005), 12, 0.005, 12), each(4, 0.3)}, false, 100, 19},
	} {
		m := afterImports(0.3, 2, c.known, c.files...)
		m.files = c.opened
		if must.Do(t, m.run()); m.now > c.most {
			t.Errorf("%s: %.2f s, want at most %g", name, m.now, c.most)
		}
	}
}

// TestInterpretersStayAbreastInAFirstRun: one that runs ahead through quick files cannot come back to help with the slow ones.
func TestInterpretersStayAbreastInAFirstRun(t *testing.T) {
	t.Parallel()
	for from := 0; from <= 75; from += 5 {
		files := slices.Repeat([][]float64{each(10, 0.005)}, 100)
		copy(files[from:], slices.Repeat([][]float64{each(10, 0.08)}, 25))
		m := afterImports(4, 2, false, files...)
		if must.Do(t, m.run()); m.now > m.ideal()+1 || len(m.chunks) > 2 {
			t.Errorf("slow from file %d on: %.1f s in %d interpreters, and it could take %.1f", from, m.now, len(m.chunks), m.ideal())
		}
	}
}

// TestNoEndIsForetoldBeforeTestsHaveRun: a second for each of 20,000 would be hours.
func TestNoEndIsForetoldBeforeTestsHaveRun(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		known   int
		seconds float64
		said    bool
	}{{0, 0, false}, {10, 0.002, false}, {500, 0.001, true}, {1, 2, true}} {
		cases := make([]suite.Case, 20_000)
		for i := range cases {
			if cases[i] = (suite.Case{ID: fmt.Sprint("f::", i), File: "f", Name: fmt.Sprint(i)}); i < c.known {
				cases[i].Seconds = c.seconds
			}
		}
		q := suite.New(cases, suite.Options{})
		q.SetWorkers([]suite.Worker{{ID: "w", Slots: 2}})
		if eta := q.ETA(time.Unix(1, 0)); eta > 0 != c.said {
			t.Errorf("after %d of %g s: %g s are left", c.known, c.seconds, eta)
		}
	}
}
