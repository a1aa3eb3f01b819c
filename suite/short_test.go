package suite_test

import (
	"testing"

	"github.com/labmesh/labmesh/internal/must"
	"github.com/labmesh/labmesh/suite"
)

// TestAShortFileStaysWhole: its tests may build on one another, and little is gained. A long one is parted, also where nobody knew that it is.
func TestAShortFileStaysWhole(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		files, cases int
		each, sixth  float64 // seconds of a case, and of the sixth of each file
		first, later bool    // whether they stay whole in the first run, and when their times are known
		within       float64 // seconds
	}{
		"one file":                 {1, 21, 0.04, 0.04, true, true, 1.5},
		"one long test among them": {1, 19, 0.005, 5, false, true, 5.7},
		"a few":                    {7, 30, 0.02, 0.02, true, true, 2.2},
		"many":                     {60, 12, 0.05, 0.2, true, true, 9.2},
		"a long file":              {1, 60, 0.2, 0.2, false, false, 4},
		"a few long tests":         {1, 6, 4, 4, false, false, 9},
	} {
		for known, whole := range map[bool]bool{false: c.first, true: c.later} {
			for _, opened := range []int{0, c.files, 100} {
				list, truths, _ := withSetUp(c.files, c.cases, 0, c.each)
				for i := range list {
					if i%c.cases == 5 {
						truths[list[i].ID] = truth{seconds: c.sixth}
					}
					if list[i].Seconds = 0; known {
						list[i].Seconds = truths[list[i].ID].seconds
					}
				}
				m := &model{q: suite.New(list, suite.Options{Divisible: true}), cases: truths, workers: machines(0.35, 1, 1, 1, 1, 1, 1), latency: 0.01, files: opened, ahead: 0.35,
					start: func(string) float64 { return 0 }}
				if must.Do(t, m.run()); (m.begins == c.files) != whole || m.now > c.within {
					t.Errorf("%s, times known: %t, opened as %d files: %d pieces of %d files in %.2f s, want them within %g s", name, known, opened, m.begins, c.files, m.now, c.within)
				}
			}
		}
	}
}

// TestAShortPackageStaysWhole, however soon it starts.
func TestAShortPackageStaysWhole(t *testing.T) {
	t.Parallel()
	for seconds, chunks := range map[float64]int{0.15: 1, 0.5: 2} {
		list := casesOf("a", "b", "c", "d", "e", "f")
		for i := range list {
			list[i].Seconds, list[i].Start = seconds, 0.1
		}
		q := suite.New(list, suite.Options{Start: 0.1, Overhead: 0.05})
		q.SetWorkers([]suite.Worker{{ID: "w1", Slots: 2, Speed: 1}})
		if orders := q.Next(start); len(orders) != chunks {
			t.Errorf("tests of %g s: %d chunks", seconds, len(orders))
		}
	}
}

// TestAShortFileStaysWithTheChunkThatHasComeToIt while it was asked for that file.
func TestAShortFileStaysWithTheChunkThatHasComeToIt(t *testing.T) {
	t.Parallel()
	for _, latency := range []float64{0.05, 0.1, 0.2, 0.3, 0.5} {
		for _, files := range []int{6, 12, 30} {
			for _, each := range []float64{0.012, 0.04, 0.08} {
				list, truths, _ := withSetUp(files, 10, 0, each)
				for i := range list {
					list[i].Seconds = 0
				}
				m := &model{q: suite.New(list, suite.Options{Divisible: true}), cases: truths, workers: machines(0.35, 1, 1, 1), latency: latency, files: 100, ahead: 0.35,
					start: func(string) float64 { return 0 }}
				if must.Do(t, m.run()); m.begins != files {
					t.Errorf("tests of %g s, asking takes %g s: %d pieces of %d files", each, latency, m.begins, files)
				}
			}
		}
	}
}

func TestAChainedFileStaysWholeHoweverLongItIs(t *testing.T) {
	t.Parallel()
	for _, opts := range []suite.Options{{Divisible: true}, {Start: 0.1}} {
		for _, files := range []int{1, 2, 3, 7} {
			for _, known := range []float64{0, 1} {
				for _, opened := range []int{0, files, 100} {
					if opened > 0 && !opts.Divisible {
						continue
					}
					list, truths, _ := withSetUp(files, 20, 0, 1)
					for i := range list {
						list[i].Seconds, list[i].Chained = known, true
					}
					m := &model{q: suite.New(list, opts), cases: truths, workers: machines(0.35, 1, 1, 1, 1), latency: 0.01, files: opened, ahead: 0.35,
						start: func(string) float64 { return 0 }}
					if must.Do(t, m.run()); m.begins != files || m.now > float64((files+3)/4*20+4) {
						t.Errorf("divisible: %t, known: %g, opened as %d files: %d pieces of %d files in %.1f s", opts.Divisible, known, opened, m.begins, files, m.now)
					}
				}
			}
		}
	}
}
