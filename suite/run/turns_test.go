package run_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/labmesh/labmesh"
	"github.com/labmesh/labmesh/suite"
)

// TestAChunkThatGivesWayRunsAgainWhole: its worker has one chunk at a time from then on.
func TestAChunkThatGivesWayRunsAgainWhole(t *testing.T) {
	t.Parallel()
	for _, files := range []int{0, 1, 4} {
		synctest.Test(t, func(t *testing.T) {
			m, said := newFake("w1"), ""
			for i := range 40 {
				m.collected += line(fmt.Sprintf("test_%d.py::test_%d", i/10, i), "")
			}
			m.cores, m.busy["w1"], m.machines = 4, make(chan struct{}, 4), map[labmesh.WorkerID]fakeMachine{"w1": {clashes: "test_0.py::test_2"}}
			m.verdict = func(id string, _ int) (labmesh.TestVerdict, time.Duration) {
				if id == "test_0.py::test_3" {
					return labmesh.TestFailed, time.Second
				}
				return labmesh.TestPassed, time.Second
			}
			cfg, before := config(m), 0
			cfg.TestFiles, cfg.Note = files, func(format string, args ...any) {
				m.mu.Lock()
				defer m.mu.Unlock()
				said, before = said+fmt.Sprintf(format, args...), len(m.specs)
			}
			rep := within(t, m, cfg)
			if n := rep.Counts; n.Total != 40 || n.Passed != 39 || n.Bad != 1 || strings.Count(said, "runs one at a time") != 1 {
				t.Errorf("%d files: %+v; it said %q", files, n, said)
			}
			if m.runs["test_0.py::test_0"] != 2 || m.runs["test_0.py::test_3"] != 1 {
				t.Errorf("%d files: runs %v", files, m.runs)
			}
			if slices.ContainsFunc(m.specs[before:], func(s labmesh.Spec) bool { return s.Env[labmesh.GiveWayVariable] != "" }) {
				t.Errorf("%d files: the worker was given several chunks again", files)
			}
		})
	}
}

func TestFilesThatCannotBeCollectedCountAsFailures(t *testing.T) {
	t.Parallel()
	for most, stops := range map[int]bool{0: false, 2: true, 3: false} {
		synctest.Test(t, func(t *testing.T) {
			m := newFake("w1")
			m.collected = lines(8) + line("test_y.py", `,"error":"NameError"`) + line("test_z.py", `,"error":"NameError"`)
			cfg := config(m)
			cfg.MaxFail = most
			rep := within(t, m, cfg)
			ran := slices.ContainsFunc(rep.Results, func(r suite.Result) bool { return r.Verdict == labmesh.TestPassed })
			if ran == stops || strings.Contains(rep.Stopped, "--maxfail=2") != stops || rep.OK() {
				t.Errorf("--maxfail=%d: %+v, stopped %q", most, rep.Counts, rep.Stopped)
			}
		})
	}
}
