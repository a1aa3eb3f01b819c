package suite_test

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/labmesh/labmesh"
	"github.com/labmesh/labmesh/internal/must"
	"github.com/labmesh/labmesh/suite"
)

// module is a Go module of unlike packages, on workers that are alike.
type module struct {
	rand     *rand.Rand
	workers  int
	slots    int
	cases    []suite.Case
	compiles map[string]float64                     // seconds, by package
	compile  func(string, labmesh.WorkerID) float64 // as the suite is told
}

func newModule(seed uint64) *module {
	r := rand.New(rand.NewPCG(seed, 1))
	m := &module{rand: r, workers: 2 + r.IntN(4), slots: 1 + r.IntN(2), compiles: map[string]float64{}}
	for p := range 3 + r.IntN(40) {
		file, each := fmt.Sprint("./p", p), r.ExpFloat64()*r.ExpFloat64()/10
		m.compiles[file] = 0.5 + 2*r.ExpFloat64()
		for i := range 1 + r.IntN(20) {
			name := fmt.Sprint("Test", i)
			m.cases = append(m.cases, suite.Case{ID: file + "::" + name, File: file, Name: name, Seconds: each, Start: 0.3})
		}
	}
	return m
}

// run runs it with times and speeds that are known to a fifth. It returns how long that took, and where each package ran last.
func (m *module) run(t *testing.T, told map[string]labmesh.WorkerID, cached func(labmesh.WorkerID, string) bool) (float64, map[string]labmesh.WorkerID) {
	t.Helper()
	about := func(x float64) float64 { return x * (0.8 + 0.4*m.rand.Float64()) }
	truths, known, ran := map[string]truth{}, slices.Clone(m.cases), map[string]labmesh.WorkerID{}
	for i, c := range m.cases {
		truths[c.ID], known[i].Seconds = truth{seconds: c.Seconds}, about(c.Seconds)
	}
	mesh := &model{
		q: suite.New(known, suite.Options{Start: 0.3, Built: told, Compile: m.compile}), cases: truths, latency: 0.01,
		workers: machines(0.15, slices.Repeat([]float64{1}, m.workers)...), start: func(string) float64 { return 0.3 },
		compile: func(w labmesh.WorkerID, file string) (seconds float64) {
			if ran[file] != w && !cached(w, file) {
				seconds = m.compiles[file]
			}
			ran[file] = w
			return seconds
		},
	}
	for _, w := range mesh.workers {
		w.Slots, w.Speed = m.slots, about(1)
	}
	must.Do(t, mesh.run())
	return mesh.now, ran
}

// TestAPackageGoesBackToWhereItWasBuilt, which costs next to nothing where that is in vain.
func TestAPackageGoesBackToWhereItWasBuilt(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		cached func(builtHere bool) bool
		most   float64 // of the time that it takes where nobody tells
	}{
		"nothing has changed": {func(here bool) bool { return here }, 0.8},
		"all has changed":     {func(bool) bool { return false }, 1.03},
		"all have built all":  {func(bool) bool { return true }, 1.03},
	} {
		told, untold := 0.0, 0.0
		for seed := range uint64(40) {
			m := newModule(seed)
			_, built := m.run(t, nil, func(labmesh.WorkerID, string) bool { return false })
			cached := func(w labmesh.WorkerID, file string) bool { return c.cached(built[file] == w) }
			with, _ := m.run(t, built, cached)
			without, _ := m.run(t, nil, cached)
			told, untold = told+with, untold+without
		}
		if t.Logf("%s: %.2f", name, told/untold); told > c.most*untold {
			t.Errorf("%s: %.0f s, and %.0f s where nobody tells", name, told, untold)
		}
	}
}

// TestPackagesMoveByWhatItTakesToCompileThem, where a worker with few of them would take on many that it has never built.
func TestPackagesMoveByWhatItTakesToCompileThem(t *testing.T) {
	t.Parallel()
	for changed, most := range map[bool]float64{false: 0.9, true: 1.05} {
		told, untold := 0.0, 0.0
		for seed := range uint64(40) {
			m := newModule(seed)
			_, built := m.run(t, nil, func(labmesh.WorkerID, string) bool { return false })
			cached := func(w labmesh.WorkerID, file string) bool { return !changed && built[file] == w }
			without, _ := m.run(t, built, cached)
			m.compile = func(file string, on labmesh.WorkerID) float64 {
				if built[file] == on {
					return 0
				}
				return 2 // about the median
			}
			with, _ := m.run(t, built, cached)
			told, untold = told+with, untold+without
		}
		if t.Logf("all has changed: %v; %.2f", changed, told/untold); told > most*untold {
			t.Errorf("all has changed: %v; %.0f s, and %.0f s where nobody tells", changed, told, untold)
		}
	}
}

// TestPackagesWaitForALongTestThatIsAboutToEnd: on the worker that is free they would have to be compiled.
func TestPackagesWaitForALongTestThatIsAboutToEnd(t *testing.T) {
	t.Parallel()
	workers := machines(0.15, 1, 1)
	own, other := workers[0].ID, workers[1].ID
	var cases []suite.Case
	truths, built := map[string]truth{}, map[string]labmesh.WorkerID{}
	add := func(file, name string, seconds float64, on labmesh.WorkerID) {
		cases = append(cases, suite.Case{ID: file + "::" + name, File: file, Name: name, Seconds: seconds, Start: 0.05})
		truths[file+"::"+name], built[file] = truth{seconds: seconds}, on
	}
	add("./a", "TestLong", 10, own)
	add("./a", "TestShort", 0.01, own)
	add("./b", "TestLong", 9, other)
	for i := range 20 {
		add(fmt.Sprint("./p", i), "Test", 0.05, own)
	}
	compile := func(file string, on labmesh.WorkerID) float64 {
		if built[file] == on {
			return 0
		}
		return 1
	}
	mesh := &model{
		q: suite.New(cases, suite.Options{Start: 0.05, Built: built, Compile: compile}), cases: truths, latency: 0.01, workers: workers,
		start: func(string) float64 { return 0.05 }, compile: func(w labmesh.WorkerID, file string) float64 { return compile(file, w) },
	}
	if must.Do(t, mesh.run()); mesh.now > 14.5 {
		t.Errorf("it took %.1f s: too many packages have moved", mesh.now)
	}
}

// TestNoWorkerIdlesForWhatAnotherHasBuilt: one that is new would never get any. Nor does a package wait for one that has gone, or is taken.
func TestNoWorkerIdlesForWhatAnotherHasBuilt(t *testing.T) {
	t.Parallel()
	for name, workers := range map[string][]suite.Worker{
		"it is there": {{ID: "old", Slots: 1, Speed: 1}, {ID: "new", Slots: 1, Speed: 1}},
		"it is taken": {{ID: "old", Slots: 9, Taken: 9, Speed: 1}, {ID: "new", Slots: 1, Speed: 1}},
		"it has gone": {{ID: "new", Slots: 1, Speed: 1}},
	} {
		list, built := casesOf("a", "b", "c", "d"), map[string]labmesh.WorkerID{}
		for i := range list {
			c := &list[i]
			c.File, c.Seconds = "./"+c.Name, 2
			built[c.File] = "old"
		}
		q := suite.New(list, suite.Options{Start: 0.3, Built: built})
		q.SetWorkers(workers)
		if !slices.ContainsFunc(q.Next(start), func(o suite.Order) bool { return o.Start.Worker == "new" }) {
			t.Errorf("%s: the new worker gets nothing", name)
		}
	}
}
