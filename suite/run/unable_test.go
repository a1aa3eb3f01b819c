package run_test

import (
	"cmp"
	"context"
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/labmesh/labmesh"
	"github.com/labmesh/labmesh/suite"
	"github.com/labmesh/labmesh/suite/run"
)

// What Go says on machines that lack something.
const (
	noModules = "a_test.go:2:26: module lookup disabled by GOPROXY=off\n[build failed]"
	noHeader  = "./c.go:2:11: fatal error: pcap.h: No such file or directory\n[build failed]"
)

// ofThree is a suite of three tests.
func ofThree(m *fakeMesh, framework run.Framework) run.Config {
	cfg := config(m)
	if m.collected, cfg.Framework = lines(3), framework; framework == run.Command {
		cfg.Paths, cfg.Command, cfg.Files = nil, []string{"{file}"}, []string{"a", "b", "c"}
	}
	return cfg
}

func TestOneAbleWorkerIsEnough(t *testing.T) {
	t.Parallel()
	for _, framework := range run.Frameworks() {
		for _, able := range []labmesh.WorkerID{"w1", "w5", "none"} {
			synctest.Test(t, func(t *testing.T) {
				m := newFake("w1", "w2", "w3", "w4", "w5")
				defer m.wg.Wait()
				m.machines = map[labmesh.WorkerID]fakeMachine{}
				for _, w := range m.workers {
					m.machines[w] = fakeMachine{unable: labmesh.CauseEnvironment}
				}
				delete(m.machines, able)
				ctx, cancel := context.WithTimeout(t.Context(), time.Hour)
				defer cancel()
				rep, err := run.Run(ctx, ofThree(m, framework))
				if passed := err == nil && rep.OK() && rep.Counts.Passed == 3; passed != (able != "none") || len(m.specs) > 20 {
					t.Errorf("%s, %s is able: %+v in %d tasks, %v", framework, able, rep.Counts, len(m.specs), err)
				}
			})
		}
	}
}

func TestAFailureMovesOnlyToWhatItLacks(t *testing.T) {
	t.Parallel()
	const id, noTorch = "test_a.py::test_a", "E   ModuleNotFoundError: No module named 'torch'"
	for name, c := range map[string]struct {
		message, has string
		second       fakeMachine
		passes       bool
	}{
		"a module":                  {message: noTorch, has: "torch", passes: true},
		"a module that nobody has":  {message: noTorch, has: "numpy"},
		"a part of a module":        {message: "E   ModuleNotFoundError: No module named 'torch.nn'", has: "torch", passes: true},
		"a compiled module":         {message: "E   ModuleNotFoundError: No module named 'app.core'", has: "app.core", passes: true},
		"a fault in the fallback":   {message: noTorch + "\n\nDuring handling of it:\n\nE   NameError: x", has: "torch"},
		"a skip for what it had":    {message: noTorch, has: "torch", second: fakeMachine{skips: map[string]string{id: "needs git"}}},
		"a program":                 {message: "E   FileNotFoundError: [Errno 2] No such file or directory: 'ffmpeg'", has: "ffmpeg", passes: true},
		"a program, in Go":          {message: `a_test.go:3: exec: "ffmpeg": executable file not found in $PATH`, has: "ffmpeg", passes: true},
		"a program that both have":  {message: "sh: 1: git: not found", has: "git"},
		"a GPU":                     {message: "E   RuntimeError: No CUDA GPUs are available", second: fakeMachine{hardware: []string{"cuda"}}, passes: true},
		"a wrong sum":               {message: "E   assert cuda_sum == 3", second: fakeMachine{hardware: []string{"cuda"}}},
		"modules that nobody has":   {message: noModules, second: fakeMachine{lacks: map[string]string{id: noModules}}},
		"a header":                  {message: noHeader, has: "gcc", passes: true},
		"a header, and no compiler": {message: noHeader},
		"a wrong type":              {message: "a.go:1:1: constant overflows int\n[build failed]", has: "gcc"},
	} {
		for _, late := range []time.Duration{0, 20 * time.Second} {
			synctest.Test(t, func(t *testing.T) {
				m := newFake("w1", "w2")
				m.also = map[labmesh.WorkerID]string{"w1": line(id, `,"has":["git"]`), "w2": line(id, fmt.Sprintf(`,"has":[%q]`, c.has))}
				c.second.imports = late
				m.machines = map[labmesh.WorkerID]fakeMachine{"w1": {imports: time.Second, lacks: map[string]string{id: c.message}}, "w2": c.second}
				cfg, said := config(m), ""
				cfg.TestFiles, cfg.FailFast, cfg.Note = 1, late == 0, func(format string, args ...any) { said += fmt.Sprintf(format, args...) }
				if rep := within(t, m, cfg); rep.OK() != c.passes || rep.Counts.Done() != 1 || rep.Counts.Flaky > 0 || strings.Contains(said, "host-w1 leaves "+id) != c.passes {
					t.Errorf("%s, told after %s: %+v, %q", name, late, rep.Counts, said)
				}
			})
		}
	}
}

func TestAPackageWithoutTestsIsBuiltWhereItCan(t *testing.T) {
	t.Parallel()
	const wrong = "undefined: x\n[build failed]"
	for _, c := range [][3]string{{noModules, "", ""}, {noModules, wrong, wrong}, {noModules, noModules, noModules}, {wrong, "", wrong}, {noHeader, "", noHeader}} {
		synctest.Test(t, func(t *testing.T) {
			m := newFake("w1", "w2")
			m.also = map[labmesh.WorkerID]string{}
			for i, w := range m.workers {
				if c[i] != "" {
					m.also[w] = line("./cmd", fmt.Sprintf(`,"error":%q`, c[i]))
				}
			}
			got := ""
			for _, e := range within(t, m, ofThree(m, run.Go)).Errors {
				got += e.Message
			}
			if got != c[2] {
				t.Errorf("%q: %q stands", c, got)
			}
		})
	}
}

func TestASuiteThatCannotBeginEnds(t *testing.T) {
	t.Parallel()
	nobody := labmesh.Requirements{Tags: map[string]string{"a": "b"}}
	for _, c := range []struct {
		cause labmesh.Cause
		task  labmesh.Spec
		in    time.Duration
		says  string
	}{
		{cause: labmesh.CauseDependency, says: "it cannot"},
		{cause: labmesh.CauseQueue, says: "it cannot"},
		{task: labmesh.Spec{Requirements: nobody, QueueTimeoutSeconds: 5}, says: "queue timeout of 5s: no worker fits"},
		{task: labmesh.Spec{Requirements: nobody}, in: time.Minute, says: "deadline"},
	} {
		synctest.Test(t, func(t *testing.T) {
			m := newFake("w1")
			m.machines = map[labmesh.WorkerID]fakeMachine{"w1": {unable: c.cause}}
			cfg := ofThree(m, run.Command)
			if cfg.Task = c.task; c.in > 0 {
				cfg.Task.Deadline = time.Now().Add(c.in)
			}
			if rep := within(t, m, cfg); rep.Counts.NotRun != 3 || !strings.Contains(rep.Stopped, c.says) || rep.Took < c.in+c.task.QueueTimeout() {
				t.Errorf("%+v after %s: %q, want %q", rep.Counts, rep.Took, rep.Stopped, c.says)
			}
		})
	}
}

func TestACommandThatIsNotToldOfItsFilesRunsOnce(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		m := newFake("w1", "w2", "w3")
		cfg := ofThree(m, run.Command)
		cfg.Command = []string{"make", "check"}
		if rep := within(t, m, cfg); !rep.OK() || len(m.specs) != 1 {
			t.Errorf("%+v in %d tasks", rep.Counts, len(m.specs))
		}
	})
}

func TestAPartWithoutFilesPasses(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		m := newFake("w1")
		cfg := ofThree(m, run.Command)
		cfg.Shards = suite.Shards{Part: 4, Parts: 4}
		if rep := within(t, m, cfg); !rep.Spared || !rep.OK() {
			t.Errorf("%+v", rep)
		}
	})
}

func TestALightWorkerIsNotCountedOn(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		m := newFake("node", "light")
		m.machines = map[labmesh.WorkerID]fakeMachine{"light": {light: true}}
		cfg := ofThree(m, run.Pytest)
		cfg.Task.Artifacts = []string{"*.png"}
		each(t, m, within(t, m, cfg), 3)
		for _, s := range m.specs {
			if s.Requirements.WorkerID == "light" {
				t.Errorf("it is to run %s", s.TaskID)
			}
		}
	})
}

func TestAFullDiskCountsAgainstNoTest(t *testing.T) {
	t.Parallel()
	for _, workers := range [][]labmesh.WorkerID{{"w1"}, {"w1", "w2"}} {
		synctest.Test(t, func(t *testing.T) {
			m := newFake(workers...)
			defer m.wg.Wait()
			m.machines = map[labmesh.WorkerID]fakeMachine{"w1": {unable: labmesh.CauseDisk, mended: time.Now().Add(time.Minute)}}
			rep, err := run.Run(t.Context(), ofThree(m, run.Command))
			if waited := rep.Took >= time.Minute; err != nil || !rep.OK() || rep.Counts.Passed != 3 || waited != (len(workers) == 1) {
				t.Errorf("on %v: %+v after %s, %v", workers, rep.Counts, rep.Took, err)
			}
		})
	}
}

// TestASuiteEndsWhateverItsChunksFailFor, and however early they do.
func TestASuiteEndsWhateverItsChunksFailFor(t *testing.T) {
	t.Parallel()
	for _, cause := range []labmesh.Cause{
		labmesh.CauseExit, labmesh.CauseSignal, labmesh.CauseTimeout, labmesh.CauseProgram, labmesh.CauseConfig, labmesh.CauseSpawn, labmesh.CauseOffer,
		labmesh.CauseOOM, labmesh.CauseQuota, labmesh.CauseBundle, labmesh.CauseWorker, labmesh.CauseEnvironment, labmesh.CauseCancelled, "of a later version",
	} {
		for _, framework := range run.Frameworks() {
			for i := range 8 {
				synctest.Test(t, func(t *testing.T) {
					m := newFake([]labmesh.WorkerID{"w1", "w2"}[:1+i%2]...)
					defer m.wg.Wait()
					broken := fakeMachine{unable: cause, unstarted: i&2 > 0, collects: i&4 > 0}
					m.machines = map[labmesh.WorkerID]fakeMachine{"w1": broken, "w2": broken}
					ctx, cancel := context.WithTimeout(t.Context(), 10*time.Minute)
					defer cancel()
					if rep, err := run.Run(ctx, ofThree(m, framework)); err == nil && rep.OK() || ctx.Err() != nil || len(m.specs) > 100 {
						t.Errorf("%s on %d workers, %+v: %d tasks, %v", framework, len(m.workers), broken, len(m.specs), cmp.Or(ctx.Err(), err))
					}
				})
			}
		}
	}
}
