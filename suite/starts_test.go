package suite_test

import (
	"fmt"
	"testing"

	"github.com/labmesh/labmesh/internal/must"
	"github.com/labmesh/labmesh/suite"
)

// TestFilesWithAStartOfTheirOwnAreShared, as Go packages are: each is built and linked before its first test. No worker idles while
// another starts with the same again and again, and a file is split only where its tests are worth another start.
func TestFilesWithAStartOfTheirOwnAreShared(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		files, cases int
		start, each  float64 // seconds
		long         float64 // of the cases of the first file
		speeds       []float64
		most         float64 // of the ideal, when nothing is known
		known        float64 // and when all is
		begins       int     // how often one is started with, then
	}{
		"quick tests":         {12, 4, 2, 0.02, 0.02, []float64{1, 1}, 1.25, 1.04, 12},
		"many small packages": {60, 10, 0.4, 0.001, 0.001, []float64{1, 1}, 1.15, 1.05, 60},
		"more workers":        {12, 4, 2, 0.02, 0.02, []float64{1, 1, 1, 1}, 1.5, 1.2, 12},
		"one long package":    {8, 10, 1, 0.01, 3, []float64{1, 1}, 1.9, 1.12, 9},
		"only one package":    {1, 20, 1, 1, 1, []float64{1, 1}, 1.6, 1.3, 4},
		"unequal workers":     {20, 4, 1, 0.05, 0.05, []float64{1, 0.4}, 1.35, 1.25, 20},
	} {
		for _, known := range []bool{false, true} {
			truths := map[string]truth{}
			var list []suite.Case
			work := float64(c.files) * c.start
			for f := range c.files {
				for i := range c.cases {
					one := suite.Case{File: fmt.Sprintf("./p%02d", f), Name: fmt.Sprint("Test", i)}
					one.ID = one.File + "::" + one.Name
					seconds := c.each
					if f == 0 {
						seconds = c.long
					}
					if known {
						one.Seconds, one.Start = seconds, c.start
					}
					truths[one.ID] = truth{seconds: seconds}
					work += seconds
					list = append(list, one)
				}
			}
			m := &model{q: suite.New(list, suite.Options{Overhead: 0.5, Start: 1}), cases: truths, workers: machines(0.15, c.speeds...), latency: 0.01,
				start: func(string) float64 { return c.start }}
			speed := 0.0
			for i, w := range m.workers {
				speed += c.speeds[i]
				if known {
					w.Worker.Speed = w.speed
				}
			}
			if err := m.run(); err != nil {
				t.Errorf("%s: %v", name, err)
				continue
			}
			most := c.most
			if known {
				most = c.known
			}
			ratio := m.now / (work / speed)
			t.Logf("%s, known %v: %.2f of the ideal, %d chunks, %d starts", name, known, ratio, len(m.chunks), m.begins)
			if ratio > most || known && m.begins > c.begins {
				t.Errorf("%s, known %v: %.2f of the ideal, want %.2f; %d starts, want %d", name, known, ratio, most, m.begins, c.begins)
			}
		}
	}
}

// TestAPackageThatLooksSlowIsSplitInItsFirstRun, also among others: once it has begun it cannot be. A wrong look costs little.
func TestAPackageThatLooksSlowIsSplitInItsFirstRun(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		slots      int
		each, late float64 // seconds of a test of it, and of one in its last quarter
		most       float64 // times what the suite takes without the sign
	}{{2, 1, 1, 0.6}, {2, 0.2, 3, 0.65}, {2, 0.1, 0.1, 0.95}, {2, 0.001, 0.001, 1.3}, {6, 1, 1, 0.3}, {6, 0.001, 0.001, 1.6}} {
		took := map[bool]float64{}
		for _, slow := range []bool{false, true} {
			truths := map[string]truth{}
			var list []suite.Case
			for i := range 270 {
				one, seconds := suite.Case{File: fmt.Sprint("./p", i/10), Name: fmt.Sprint("Test", i)}, 0.01
				if i >= 70 {
					one.File, one.Slow, seconds = "./slow", slow, c.each*float64(i%3)
				}
				if i >= 220 {
					seconds = c.late * float64(i%3)
				}
				one.ID = one.File + "::" + one.Name
				list, truths[one.ID] = append(list, one), truth{seconds: seconds}
			}
			m := &model{q: suite.New(list, suite.Options{Overhead: 0.5, Start: 1}), cases: truths, workers: machines(0.15, 1), latency: 0.01, start: func(string) float64 { return 1 }}
			m.workers[0].Slots = c.slots
			must.Do(t, m.run())
			took[slow] = m.now
		}
		if took[true] > c.most*took[false] {
			t.Errorf("%+v: %.1f s, and %.1f s without the sign", c, took[true], took[false])
		}
	}
}

// TestNoInterpreterIsStartedForCrumbs: neither for what two slots would pass over, each for a long test, nor for quick tests behind one.
func TestNoInterpreterIsStartedForCrumbs(t *testing.T) {
	t.Parallel()
	for first := 250; first < 320; first += 3 {
		truths := map[string]truth{}
		var list []suite.Case
		for i := range 340 {
			one := suite.Case{File: fmt.Sprintf("test_%d.py", i/85), Name: fmt.Sprint("test_", i), Seconds: 0.012}
			if one.ID = one.File + "::" + one.Name; i == first || i == 328 {
				one.Seconds = 1.3
			}
			list, truths[one.ID] = append(list, one), truth{seconds: one.Seconds}
		}
		m := &model{q: suite.New(list, suite.Options{Overhead: 1, Divisible: true}), cases: truths, workers: machines(1, 1), latency: 0.02, ahead: 1, files: 8}
		m.workers[0].Slots = 2
		if err := m.run(); err != nil || len(m.chunks) != 2 {
			t.Errorf("long tests at %d and 328: %d interpreters in %.1f s, %v", first, len(m.chunks), m.now, err)
		}
	}
}

// TestWhichPackagesAreSplit: their tests may be over in no time, and end otherwise apart.
func TestWhichPackagesAreSplit(t *testing.T) {
	t.Parallel()
	for c, chunks := range map[suite.Case]int{
		{}: 2, {Signs: suite.Signs{Leaves: true}}: 1, {Signs: suite.Signs{Leaves: true}, Seconds: 5}: 2, {Signs: suite.Signs{Quick: true}}: 1, {Signs: suite.Signs{Quick: true}, Seconds: 5}: 2,
		{Signs: suite.Signs{Races: true}, Seconds: 5}: 1, {Signs: suite.Signs{Single: true}, Seconds: 5}: 1,
		{Signs: suite.Signs{Slow: true, Leaves: true}}: 2, {Signs: suite.Signs{Slow: true, Single: true}}: 1,
	} {
		list := casesOf("a", "b", "c", "d", "e", "f")
		for i := range list {
			list[i].Seconds, list[i].Signs = c.Seconds, c.Signs
			list[i].Leaves = c.Leaves && i == 0
		}
		q := suite.New(list, suite.Options{Start: 1})
		q.SetWorkers([]suite.Worker{{ID: "w1", Slots: 2, Speed: 1}})
		if orders := q.Next(start); len(orders) != chunks {
			t.Errorf("%+v: %d chunks", c, len(orders))
		}
	}
}
