package run_test

import (
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/labmesh/labmesh"
	"github.com/labmesh/labmesh/suite/run"
)

func TestWorkersWithUnlikeVersions(t *testing.T) {
	t.Parallel()
	const (
		id     = "test_a.py::test_a"
		old    = "E   assert 0\n--- this worker has Python 3.8, and the project requires 3.10 ---"
		option = "E   assert 0\n--- pytest on this worker does not know: mark slow, option env ---"
		mocker = "E       fixture 'mocker' not found"
	)
	fails := func(message string, hardware ...string) fakeMachine {
		return fakeMachine{lacks: map[string]string{id: message}, hardware: hardware}
	}
	skips := func(reason string) fakeMachine { return fakeMachine{skips: map[string]string{id: reason}} }
	for name, c := range map[string]struct {
		first     fakeMachine
		secondHas string
		passed    int
		says      string
	}{
		"a Python that is required": {fails(old), "python 3.10", 1, "host-w1 leaves"},
		"which nobody has":          {fails(old), "python 3.9", 0, ""},
		"which is not required":     {fails("E   assert 0"), "python 3.12", 0, "on host-w1 with Python 3.8"},
		"a skip for Python":         {skips("needs 3.9+"), "python 3.9", 1, ""},
		"a skip for something else": {skips("slow"), "python 3.9", 0, ""},
		"a fixture":                 {fails(mocker), "plugin pytest-mock", 1, ""},
		"and the same plugins":      {fails(mocker), "plugin pytest 6", 0, ""},
		"a skip for a plugin":       {skips("async def function and no async plugin installed"), "plugin anyio", 1, ""},
		"an option":                 {fails(option), "option env", 1, `host-w1 ignores "option env"`},
		"that helps no test":        {fails(option), "mark slow", 0, ""},
		"that nobody knows":         {fails(option), "option other", 0, ""},
		"or a fault on the GPU":     {fails(option, "cuda"), "option env", 0, ""},
		"also with an old Python":   {fails(old, "cuda"), "python 3.10", 0, ""},
		"a newer Go":                {fails("a.go:1:1: no\nnote: module requires Go 1.22\n[build failed]"), "go", 1, ""},
	} {
		synctest.Test(t, func(t *testing.T) {
			m := newFake("w1", "w2")
			m.also = map[labmesh.WorkerID]string{
				"w1": line(id, `,"has":["python 3.8","plugin pytest 6","unknown option env"]`), "w2": line(id, fmt.Sprintf(`,"has":[%q]`, c.secondHas)),
			}
			m.machines = map[labmesh.WorkerID]fakeMachine{"w1": c.first}
			cfg, said := config(m), ""
			cfg.TestFiles, cfg.Note = 1, func(format string, args ...any) { said += fmt.Sprintf(format, args...) }
			if rep := within(t, m, cfg); rep.Counts.Passed != c.passed || rep.Counts.Done() != 1 || !strings.Contains(said, c.says) {
				t.Errorf("%s: %+v, %q", name, rep.Counts, said)
			}
		})
	}
}

func TestRepeatedParametersAreTheSameInEachPytest(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		m := newFake("w1", "w2")
		m.also = map[labmesh.WorkerID]string{"w1": line("test_a.py::test_a[11]", ""), "w2": line("test_a.py::test_a[1_1]", "")}
		if rep := within(t, m, config(m)); rep.Counts.Total != 1 {
			t.Errorf("%+v", rep.Counts)
		}
	})
}

func TestThePytestOfAnActiveEnvironmentIsEnough(t *testing.T) {
	t.Parallel()
	for files := range 2 { // by a task that collects, and by an opening
		synctest.Test(t, func(t *testing.T) {
			m := newFake("w1", "w2")
			cfg := ofThree(m, run.Pytest)
			m.lacks, cfg.TestFiles, cfg.Task.Env = true, files, map[string]string{run.PytestAt: "w2"}
			if rep := within(t, m, cfg); rep.Counts.Passed != 3 {
				t.Errorf("%+v", rep.Counts)
			}
			for _, s := range m.specs {
				if s.Requirements.WorkerID != "w2" || len(s.Requirements.Tools) > 0 || s.QueueTimeoutSeconds > 0 {
					t.Errorf("%s: %+v", s.Name, s.Requirements)
				}
			}
		})
	}
}

func TestTheOnlyWorkerCollectsAgainAfterItMadeWay(t *testing.T) {
	t.Parallel()
	for _, cause := range []labmesh.Cause{labmesh.CauseOwner, labmesh.CausePreempted, labmesh.CauseWorkerLost} {
		synctest.Test(t, func(t *testing.T) {
			m := newFake("w1")
			cfg := ofThree(m, run.Pytest)
			m.lacks, cfg.TestFiles, cfg.Task.Env = true, 0, map[string]string{run.PytestAt: "w1"}
			m.machines = map[labmesh.WorkerID]fakeMachine{"w1": {unable: cause, mended: time.Now().Add(2 * time.Second)}}
			if rep := within(t, m, cfg); rep.Counts.Passed != 3 {
				t.Errorf("%s: %+v", cause, rep.Counts)
			}
		})
	}
}

func TestWorkersWithUnlikeModulesOfTheProject(t *testing.T) {
	t.Parallel()
	const id, extra = "test_a.py::test_a", "E   ImportError: To read settings, install app[files]"
	const ended = "E   subprocess.CalledProcessError: Command 'a.py' returned non-zero exit status 1."
	const child = "\n--- Captured stderr call ---\nModuleNotFoundError: No module named 'torch'"
	fails := func(message string) fakeMachine { return fakeMachine{lacks: map[string]string{id: message}} }
	skips := fakeMachine{skips: map[string]string{id: "no fast path"}}
	for name, c := range map[string]struct {
		first     fakeMachine
		secondHas string
		passed    int
	}{
		"a skip that names no module":  {skips, "yaml", 1},
		"beside one that is not used":  {skips, "torch", 0},
		"an extra":                     {fails(extra), "yaml", 1},
		"that nobody has":              {fails(extra), "torch", 0},
		"that a library names":         {fails("E   ImportError: Missing optional dependency 'openpyxl'."), "openpyxl", 1},
		"by an error of its own":       {fails("E   app.Unsupported: pip install app[files]"), "yaml", 1},
		"its version":                  {fails("E   importlib.metadata.PackageNotFoundError: No package metadata was found for ruamel.yaml-Clib"), "ruamel_yaml_clib", 1},
		"in a program":                 {fails(ended + child), "torch", 1},
		"whose code is checked":        {fails("E   assert 1 == 0\nE    +  where 1 = CompletedProcess(stderr='ModuleNotFoundError: No module named \\'torch\\'').returncode"), "torch", 1},
		"which has done without":       {fails("E   assert 1 == 0" + child), "torch", 0},
		"a test of such a message":     {fails("E   AssertionError: no hint to pip install it"), "yaml", 0},
		"an import that is just wrong": {fails("E   ImportError: cannot import name 'require' from 'app'"), "yaml", 0},
	} {
		synctest.Test(t, func(t *testing.T) {
			m := newFake("w1", "w2")
			m.also = map[labmesh.WorkerID]string{"w1": line(id, `,"has":["python 3.11"]`), "w2": line(id, fmt.Sprintf(`,"has":["python 3.11",%q]`, c.secondHas))}
			m.machines = map[labmesh.WorkerID]fakeMachine{"w1": c.first}
			cfg := config(m)
			cfg.TestFiles, cfg.Imports = 1, []string{"yaml"}
			if rep := within(t, m, cfg); rep.Counts.Passed != c.passed || rep.Counts.Done() != 1 {
				t.Errorf("%s: %+v", name, rep.Counts)
			}
		})
	}
}

func TestAWorkerThatRunsTestsWithoutAModuleIsNamed(t *testing.T) {
	t.Parallel()
	const id = "test_a.py::test_a"
	for name, c := range map[string]struct{ first, second, host, says string }{
		"it lacks one":    {`"python 3.11"`, `"python 3.11","yaml"`, "", `otherwise on host-w1, which lacks "yaml", than on host-w2;`},
		"on one machine":  {`"python 3.11"`, `"python 3.11","yaml"`, "box", `otherwise on box (w1), which lacks "yaml", than on box (w2);`},
		"and ran no test": {`"python 3.11","yaml"`, `"python 3.11"`, "", ""},
		"one never used":  {`"python 3.11"`, `"python 3.11","torch"`, "", ""},
		"a program":       {`"python 3.10"`, `"python 3.11","dot"`, "", `lacks "dot", than on host-w2; install it there`},
		"of a new Python": {`"python 3.10"`, `"python 3.11","tomllib"`, "", ""},
	} {
		synctest.Test(t, func(t *testing.T) {
			m := newFake("w1", "w2")
			m.also = map[labmesh.WorkerID]string{"w1": line(id, `,"has":[`+c.first+"]"), "w2": line(id, `,"has":[`+c.second+"]")}
			m.machines = map[labmesh.WorkerID]fakeMachine{"w1": {host: c.host}, "w2": {host: c.host}}
			cfg, said := config(m), ""
			cfg.Programs = []string{"dot"}
			cfg.TestFiles, cfg.Imports, cfg.Note = 1, []string{"tomllib", "yaml"}, func(format string, args ...any) { said += fmt.Sprintf(format, args...) }
			if within(t, m, cfg); !strings.Contains(said, c.says) || c.says == "" && said != "" {
				t.Errorf("%s: %q", name, said)
			}
		})
	}
}

// TestAFailureThatMayMoveIsNotShownUntilOthersHaveCollected: else a suite that passes would print FAILED.
func TestAFailureThatMayMoveIsNotShownUntilOthersHaveCollected(t *testing.T) {
	t.Parallel()
	const id, noTorch = "test_a.py::test_a", "E   ModuleNotFoundError: No module named 'torch'"
	for name, c := range map[string]struct {
		message, secondHas string
		shown              int
	}{
		"it moves":        {noTorch, "torch", 0},
		"nobody has that": {noTorch, "yaml", 1},
		"a fault":         {"E   assert 0", "torch", 1},
	} {
		synctest.Test(t, func(t *testing.T) {
			m := newFake("w1", "w2")
			m.also = map[labmesh.WorkerID]string{"w1": line(id, `,"has":["python 3.11"]`), "w2": line(id, fmt.Sprintf(`,"has":["python 3.11",%q]`, c.secondHas))}
			m.machines = map[labmesh.WorkerID]fakeMachine{"w1": {lacks: map[string]string{id: c.message}}, "w2": {imports: 5 * time.Second}}
			cfg, shown := config(m), 0
			cfg.TestFiles, cfg.Show = 1, func(p run.Progress) { shown += len(p.Failed) }
			if rep := within(t, m, cfg); shown != c.shown || rep.Counts.Bad != c.shown {
				t.Errorf("%s: %d shown, with %+v", name, shown, rep.Counts)
			}
		})
	}
}

func TestFailuresThatWaitLongForOtherMachinesAreExplainedOnce(t *testing.T) {
	t.Parallel()
	const id = "test_a.py::test_a"
	for takes, want := range map[time.Duration]int{time.Second: 0, time.Minute: 1} {
		synctest.Test(t, func(t *testing.T) {
			m := newFake("w1", "w2")
			m.also = map[labmesh.WorkerID]string{"w1": line(id, `,"has":["python 3.11"]`), "w2": line(id, `,"has":["python 3.11","torch"]`)}
			m.machines = map[labmesh.WorkerID]fakeMachine{"w1": {lacks: map[string]string{id: "E   ModuleNotFoundError: No module named 'torch'"}}, "w2": {imports: time.Second}}
			m.verdict = func(string, int) (labmesh.TestVerdict, time.Duration) { return labmesh.TestPassed, takes }
			cfg, notes := config(m), ""
			cfg.TestFiles, cfg.Note = 1, func(format string, args ...any) { notes += fmt.Sprintf(format+"\n", args...) }
			if rep := within(t, m, cfg); !rep.OK() || strings.Count(notes, "1 test failed for what other machines may have") != want {
				t.Errorf("%v: %+v\n%s", takes, rep.Counts, notes)
			}
		})
	}
}

func TestAFailureThatMayMoveStopsNoSuiteUntilOthersHaveCollected(t *testing.T) {
	t.Parallel()
	const id = "test_a.py::test_a"
	for _, maxFail := range []int{0, 1} {
		for secondHas, bad := range map[string]int{"torch": 0, "yaml": 1} {
			synctest.Test(t, func(t *testing.T) {
				m := newFake("w1", "w2")
				m.also = map[labmesh.WorkerID]string{"w1": line(id, `,"has":["python 3.11"]`), "w2": line(id, fmt.Sprintf(`,"has":["python 3.11",%q]`, secondHas))}
				m.machines = map[labmesh.WorkerID]fakeMachine{"w1": {lacks: map[string]string{id: "E   ModuleNotFoundError: No module named 'torch'"}}, "w2": {imports: 5 * time.Second}}
				cfg := config(m)
				cfg.TestFiles, cfg.MaxFail, cfg.FailFast = 1, maxFail, maxFail == 0
				if rep := within(t, m, cfg); rep.Counts.Bad != bad || rep.Counts.Done() != 1 || (rep.Stopped != "") != (bad > 0) {
					t.Errorf("--maxfail=%d, beside %s: %+v, stopped by %q", maxFail, secondHas, rep.Counts, rep.Stopped)
				}
			})
		}
	}
}
