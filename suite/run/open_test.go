package run_test

import (
	"context"
	"fmt"
	"io"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/labmesh/labmesh"
	"github.com/labmesh/labmesh/api"
	"github.com/labmesh/labmesh/internal/must"
	"github.com/labmesh/labmesh/suite"
)

// TestSlowImportsOfASmallSuiteAreMadeAtTheSameTime, and who is still at them at its end is not waited for.
func TestSlowImportsOfASmallSuiteAreMadeAtTheSameTime(t *testing.T) {
	t.Parallel()
	const imports = 10 * time.Second
	for name, c := range map[string]struct {
		second     time.Duration // imports of a second worker; without one the first has two slots
		each, most time.Duration
		quarantine string
		shards     int
	}{
		"two slots":                {each: time.Second, most: imports + 9*time.Second},
		"a quarantine":             {quarantine: "*_3", each: time.Second, most: imports + 9*time.Second},
		"two pieces at most":       {shards: 2, each: time.Second, most: imports + 9*time.Second},
		"two workers":              {second: imports, each: time.Second, most: imports + 9*time.Second},
		"quick tests, two slots":   {each: 15 * time.Millisecond, most: imports + 900*time.Millisecond},
		"quick tests, two workers": {second: imports, each: 15 * time.Millisecond, most: imports + 900*time.Millisecond},
		"a worker that hangs":      {second: 30 * time.Minute, each: 15 * time.Millisecond, most: time.Minute},
	} {
		synctest.Test(t, func(t *testing.T) {
			m := newFake("w1", "w2")
			if c.second == 0 {
				m = newFake("w1")
				m.cores, m.busy["w1"] = 2+c.shards, make(chan struct{}, 2+c.shards)
			}
			m.machines = map[labmesh.WorkerID]fakeMachine{"w1": {imports: imports}, "w2": {imports: c.second}}
			m.verdict = func(string, int) (labmesh.TestVerdict, time.Duration) { return labmesh.TestPassed, c.each }
			for i := range 12 {
				m.collected += line(fmt.Sprint("test_a.py::test_", i), "")
			}
			cfg := config(m)
			cfg.TestFiles, cfg.Shards.Parallel, cfg.Quarantine = 1, c.shards, must.Get(suite.ParseQuarantine(c.quarantine))(t)
			rep := within(t, m, cfg)
			if each(t, m, rep, 12); rep.Took > c.most || len(m.specs) != 2 || c.each < time.Second && len(rep.Ran) != 1 {
				t.Errorf("%s: %s in %d tasks, files of %d", name, rep.Took, len(m.specs), len(rep.Ran))
			}
		})
	}
}

// TestAWorkerThatImportsLongerDoesSoOnce, for the tests that only it has. The others do not wait for that.
func TestAWorkerThatImportsLongerDoesSoOnce(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		m := newFake("w1", "w2")
		m.machines = map[labmesh.WorkerID]fakeMachine{"w2": {imports: 20 * time.Second, hardware: []string{"cuda"}}}
		m.also = map[labmesh.WorkerID]string{"w2": line("test_gpu.py::test_it", "")}
		for i := range 60 {
			m.collected += line(fmt.Sprint("test_a.py::test_", i), "")
		}
		cfg := config(m)
		cfg.TestFiles = 2
		rep := within(t, m, cfg)
		if each(t, m, rep, 61); rep.Took > 22*time.Second || rep.Workers["w2"].Cases != 1 {
			t.Errorf("%s, %+v", rep.Took, rep.Workers)
		}
	})
}

// TestNoSlotImportsTwiceHoweverTheSuiteBegins: before any worker is there, before the second is, or as another node takes it up.
func TestNoSlotImportsTwiceHoweverTheSuiteBegins(t *testing.T) {
	t.Parallel()
	const imports, tests, slack = 10 * time.Second, 200, 3 * time.Second
	for name, c := range map[string]struct {
		first, second time.Duration // until the workers come
		attempt       int
		tasks         int
	}{
		"no worker yet":               {first: time.Second, second: time.Second, tasks: 5},
		"one after the other":         {first: time.Second, second: 2 * time.Second, tasks: 5},
		"the second amid the imports": {second: 2 * time.Second, tasks: 4},
		"the second near their end":   {second: 9 * time.Second, tasks: 4},
		"taken up":                    {attempt: 2, tasks: 4},
	} {
		test := func(t *testing.T) {
			m := newFake("w1", "w2")
			m.cores, m.collected, m.machines = 2, lines(tests), map[labmesh.WorkerID]fakeMachine{}
			m.verdict = func(string, int) (labmesh.TestVerdict, time.Duration) { return labmesh.TestPassed, time.Second }
			for id, after := range map[labmesh.WorkerID]time.Duration{"w1": c.first, "w2": c.second} {
				m.busy[id], m.machines[id] = make(chan struct{}, m.cores), fakeMachine{imports: imports, comes: time.Now().Add(after)}
				time.AfterFunc(after, func() {
					m.mu.Lock()
					defer m.mu.Unlock()
					m.tell(api.Event{Type: labmesh.WorkerJoined, Worker: &api.EventWorker{ID: id}})
				})
			}
			cfg := config(m)
			cfg.TestFiles, cfg.Attempt = 4, c.attempt
			rep := within(t, m, cfg)
			ideal := imports + (c.first+c.second)/2 + tests/4*time.Second
			if each(t, m, rep, tests); rep.Took > ideal+slack || len(m.specs) > c.tasks {
				t.Errorf("%s in %d tasks, want %s in %d", rep.Took, len(m.specs), ideal, c.tasks)
			}
		}
		t.Run(name, func(t *testing.T) { synctest.Test(t, test) })
	}
}

// TestNoInterpreterIdlesBesideSlotsThatHaveNone, on machines with more slots than begin to collect a suite of few files.
func TestNoInterpreterIdlesBesideSlotsThatHaveNone(t *testing.T) {
	t.Parallel()
	const imports, tests = 8 * time.Second, 400
	for _, c := range []struct {
		workers, slots, files int
		most                  time.Duration
	}{{1, 8, 1, 34 * time.Second}, {1, 16, 1, 27 * time.Second}, {1, 16, 3, 27 * time.Second}, {3, 8, 1, 25 * time.Second}} {
		test := func(t *testing.T) {
			m := newFake([]labmesh.WorkerID{"w1", "w2", "w3"}[:c.workers]...)
			m.cores, m.machines = c.slots, map[labmesh.WorkerID]fakeMachine{}
			m.verdict = func(string, int) (labmesh.TestVerdict, time.Duration) {
				return labmesh.TestPassed, 300 * time.Millisecond
			}
			for _, id := range m.workers {
				m.busy[id], m.machines[id] = make(chan struct{}, m.cores), fakeMachine{imports: imports}
			}
			for i := range tests {
				m.collected += line(fmt.Sprintf("test_%d.py::test_%d", i*c.files/tests, i), "")
			}
			cfg := config(m)
			cfg.TestFiles = c.files
			rep := within(t, m, cfg)
			if each(t, m, rep, tests); rep.Took > c.most || len(m.records) < len(m.specs) {
				t.Errorf("%s, and %d of %d tasks have run tests", rep.Took, len(m.records), len(m.specs))
			}
		}
		t.Run(fmt.Sprint(c), func(t *testing.T) { synctest.Test(t, test) })
	}
}

const brokenOff = `{"error":"pytest could not collect"}` + "\n"

// breaking is a mesh on which some openings say that their collection broke off, when their imports are over.
type breaking struct {
	*fakeMesh
	openings string // their numbers
}

func (m breaking) Collected(ctx context.Context, id labmesh.TaskID) (io.ReadCloser, error) {
	if _, n, opening := strings.Cut(string(id), "-open-"); !opening || !strings.Contains(m.openings, n) {
		return m.fakeMesh.Collected(ctx, id)
	}
	for ; ; time.Sleep(10 * time.Millisecond) {
		m.mu.Lock()
		over := m.tasks[id].next > 0
		m.mu.Unlock()
		if over {
			return io.NopCloser(strings.NewReader(brokenOff)), nil
		}
	}
}

// TestWhyACollectionBrokeOffIsKnownAfterOneImport, but one opening alone is not believed: it may have met the other, as at a lock.
func TestWhyACollectionBrokeOffIsKnownAfterOneImport(t *testing.T) {
	t.Parallel()
	const imports = 10 * time.Second
	for name, c := range map[string]struct {
		workers  []labmesh.WorkerID
		files    int
		openings string
		errors   int
	}{
		"one worker":                    {[]labmesh.WorkerID{"w1"}, 100, "12", 1},
		"two workers":                   {[]labmesh.WorkerID{"w1", "w2"}, 1, "1234", 1},
		"the first of two openings":     {[]labmesh.WorkerID{"w1"}, 100, "1", 0},
		"an opening of a second worker": {[]labmesh.WorkerID{"w1", "w2"}, 1, "2", 0},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				m := newFake(c.workers...)
				m.cores, m.machines, m.collected = 2, map[labmesh.WorkerID]fakeMachine{}, brokenOff
				for _, w := range c.workers {
					m.busy[w], m.machines[w] = make(chan struct{}, 2), fakeMachine{imports: imports}
				}
				if c.errors == 0 {
					m.collected = line("test_a.py::test_it", "")
				}
				cfg := config(m)
				cfg.Mesh, cfg.TestFiles = breaking{m, c.openings}, c.files
				rep := within(t, m, cfg)
				if len(rep.Errors) != c.errors || rep.Counts.Passed != 1-c.errors || c.errors > 0 && rep.Took > imports+time.Second {
					t.Errorf("after %s: %+v, %+v", rep.Took, rep.Errors, rep.Counts)
				}
			})
		})
	}
}
