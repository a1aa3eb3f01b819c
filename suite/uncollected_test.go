package suite_test

import (
	"testing"

	"github.com/labmesh/labmesh/suite"
)

func TestAnErrorOfOneMachineStandsUnlessItLacksSomething(t *testing.T) {
	t.Parallel()
	const file, noTorch, fault = "t/test_a.py", "ModuleNotFoundError: No module named 'torch'", "ZeroDivisionError: division by zero"
	const old = "\n--- this worker has Python 3.8, and the project requires 3.10 ---"
	runs, skips := []suite.Case{{File: file, Name: "test_a"}}, []suite.Case{{File: file, Skipped: "no GPU"}}
	for name, c := range map[string]struct {
		at, message string
		other       suite.List
		stands      int
	}{
		"a module":                    {file, noTorch, suite.List{Cases: runs}, 0},
		"for a conftest.py":           {"t", noTorch, suite.List{Cases: runs}, 0},
		"for the whole suite":         {"", noTorch, suite.List{Cases: runs}, 0},
		"for tests that are left out": {file, noTorch, suite.List{Files: []string{file}}, 0},
		"for tests that skip":         {file, noTorch, suite.List{Cases: skips, Has: []string{"torch"}}, 0},
		"a device":                    {file, "RuntimeError: no driver", suite.List{Cases: runs, Devices: []string{"cuda"}}, 0},
		"a module that nobody has":    {file, noTorch, suite.List{Cases: runs, Has: []string{"sh"}}, 1},
		"a compiled module":           {file, "ModuleNotFoundError: No module named 'app.Core'", suite.List{Cases: runs, Has: []string{"app.core"}}, 0},
		"one that was never imported": {file, "ModuleNotFoundError: No module named 'app.gpu'", suite.List{Cases: runs, Has: []string{"app.core"}}, 1},
		"a test that was named":       {"", "ERROR: not found: t/test_a.py::test_a", suite.List{Cases: runs}, 0},
		"a newer Python":              {file, fault + old, suite.List{Cases: runs, Has: []string{"python 3.10"}}, 0},
		"one that nobody has":         {file, fault + old, suite.List{Cases: runs, Has: []string{"python 3.9"}}, 1},
		"newer annotations":           {file, "TypeError: 'type' object is not subscriptable", suite.List{Cases: runs}, 0},
		"a plugin":                    {file, "'timeout' not found in `markers` configuration option", suite.List{Cases: runs}, 0},
		"a free port":                 {"", "OSError: [Errno 98] Address already in use", suite.List{Cases: runs}, 0},
		"a free lock":                 {"", "E   BlockingIOError: [Errno 11] Resource temporarily unavailable", suite.List{Cases: runs}, 0},
		"a free database":             {file, `IO Error: Could not set lock on file "/data/a.db"`, suite.List{Cases: runs}, 0},
		"memory":                      {file, "torch.OutOfMemoryError: CUDA out of memory", suite.List{Cases: runs}, 0},
		"a fault beside a GPU":        {file, fault, suite.List{Cases: runs, Devices: []string{"cuda"}}, 1},
		"a fault":                     {file, fault, suite.List{Cases: runs}, 1},
		"a fault behind a skip":       {file, noTorch, suite.List{Cases: skips, Files: []string{file}}, 1},
		"which a linter has read":     {file, noTorch, suite.List{Cases: append(skips, suite.Case{File: file, Name: "ruff"})}, 1},
		"in a file that is ignored":   {file, noTorch, suite.List{}, 1},
		"on both":                     {file, noTorch, suite.List{Files: []string{file}, Errors: []suite.CollectError{{File: file, Message: fault}}}, 1},
		"above another Go package":    {"./a", "build constraints exclude all Go files", suite.List{Cases: []suite.Case{{File: "./a/b"}}, Devices: []string{"cuda"}}, 1},
	} {
		one := suite.List{By: "one", Has: []string{"sh"}, Errors: []suite.CollectError{{File: c.at, Message: c.message}}}
		for _, lists := range [][]suite.List{{one, c.other}, {c.other, one}} {
			if stand, excused := suite.WeighErrors(lists); len(stand) != c.stands || len(excused["one"]) != 1-c.stands {
				t.Errorf("%s: %v stand, %v are excused", name, stand, excused)
			}
		}
	}
}

func TestTheWordsOfGoExcuseGoAlone(t *testing.T) {
	t.Parallel()
	for message, want := range map[string]int{
		"go: -race requires cgo\ngo could not list the packages: exit code 2": 0,
		"E   ValueError: data.zip: bad CRC":                                   1,
	} {
		lists := []suite.List{{By: "w1", Errors: []suite.CollectError{{Message: message}}}, {By: "w2", Cases: casesOf("a")}}
		if stand, _ := suite.WeighErrors(lists); len(stand) != want {
			t.Errorf("%q: %d stand, want %d", message, len(stand), want)
		}
	}
}
