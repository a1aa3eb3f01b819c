package suite_test

import (
	"fmt"
	"slices"
	"testing"

	"github.com/labmesh/labmesh/suite"
)

// TestNoLongTestIsLeftForOneMoreStart: a package with a few long tests and many quick ones is started once in each slot.
func TestNoLongTestIsLeftForOneMoreStart(t *testing.T) {
	t.Parallel()
	const start, quick = 0.9, 50
	for name, c := range map[string]struct {
		long, speeds []float64
		others       []float64 // packages of one test
		best         float64   // seconds of the slot that ends last, with its starts
	}{
		"three long tests":  {[]float64{5.5, 7.5, 3}, []float64{1, 1}, nil, 9.4},
		"five":              {[]float64{2.9, 2.5, 2.4, 6, 2}, []float64{1, 1}, nil, 8.9},
		"not longest first": {[]float64{6, 6, 4, 4, 4}, []float64{1, 1}, nil, 12.9},
		"three slots":       {[]float64{7, 5, 4, 3, 2}, []float64{1, 1, 1}, nil, 7.9},
		"a slow worker":     {[]float64{6, 3, 3, 2}, []float64{1, 0.5}, nil, 11.8},
		"other packages":    {[]float64{7, 5, 3}, []float64{1, 1}, []float64{0.2}, 9},
	} {
		var list []suite.Case
		truths := map[string]truth{}
		add := func(file string, seconds ...float64) {
			for i, s := range seconds {
				one := suite.Case{File: file, Name: fmt.Sprint("Test", i), Seconds: s, Start: start}
				one.ID = file + "::" + one.Name
				list, truths[one.ID] = append(list, one), truth{seconds: s}
			}
		}
		add(".", slices.Concat(c.long, slices.Repeat([]float64{0.001}, quick))...)
		for i, seconds := range c.others {
			add(fmt.Sprint("./p", i), seconds)
		}
		m := &model{q: suite.New(list, suite.Options{Overhead: 0.1, Start: 1}), cases: truths, workers: machines(0.1, c.speeds...), latency: 0.01,
			start: func(string) float64 { return start }}
		for _, w := range m.workers {
			w.Worker.Speed = w.speed
		}
		if err := m.run(); err != nil {
			t.Errorf("%s: %v", name, err)
		}
		if want := len(c.speeds) + len(c.others); m.now > c.best+0.3 || m.begins != want {
			t.Errorf("%s: %.1f s and %d starts, want %.1f s and %d", name, m.now, m.begins, c.best, want)
		}
	}
}

// TestNewPackagesShareTheSlots: no package is cut for all of them, with a long rest for the last.
func TestNewPackagesShareTheSlots(t *testing.T) {
	t.Parallel()
	const tests, each = 24, 0.8
	for _, c := range []struct{ packages, slots int }{{2, 4}, {2, 8}, {4, 8}, {4, 16}} {
		var list []suite.Case
		truths := map[string]truth{}
		for i := range c.packages * tests {
			one := suite.Case{File: fmt.Sprint("./p", i/tests), Name: fmt.Sprint("Test", i)}
			one.ID = one.File + "::" + one.Name
			list, truths[one.ID] = append(list, one), truth{seconds: each}
		}
		m := &model{q: suite.New(list, suite.Options{Overhead: 0.1, Start: 1}), cases: truths, workers: machines(0.1, slices.Repeat([]float64{1}, c.slots)...),
			latency: 0.01, start: func(string) float64 { return 1 }}
		if err := m.run(); err != nil {
			t.Errorf("%+v: %v", c, err)
		}
		if best := 1.1 + each*float64(len(list)/c.slots); m.now > best+0.3 || m.begins != c.slots {
			t.Errorf("%+v: %.1f s and %d starts, want %.1f s", c, m.now, m.begins, best)
		}
	}
}
