package suite_test

import (
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/labmesh/labmesh"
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
		"the version of a package":    {file, "importlib.metadata.PackageNotFoundError: No package metadata was found for app", suite.List{Cases: runs}, 0},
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

// TestAWorkerThatHasNotComeToAnErrorExcusesNothing: a project may import some of its code only where there is NumPy.
func TestAWorkerThatHasNotComeToAnErrorExcusesNothing(t *testing.T) {
	t.Parallel()
	const (
		misspelt, ofLibrary = "ImportError: cannot import name 'spead' from 'app.fast' (app/fast.py)", "ImportError: cannot import name 'Loader' from 'yaml'"
		syntax, inLibrary   = "E     File \"app/fast.py\", line 3\nE   SyntaxError: invalid syntax", "E     File \"/env/site-packages/a.py\", line 3\nE   SyntaxError: invalid syntax"
		noFile              = "FileNotFoundError: [Errno 2] No such file or directory: "
	)
	for name, c := range map[string]struct {
		message, has string // of the other worker, which imports what it has
		stands       bool
	}{
		"a name of the project":               {misspelt, "python 3.11,yaml", true},
		"whose module it has too":             {misspelt, "python 3.11,yaml,numpy", false},
		"or another that may define it":       {misspelt, "python 3.11,torch", false},
		"or which it has compiled":            {misspelt, "python 3.11,app.fast.spead", false},
		"a name of a library":                 {ofLibrary, "python 3.11,yaml", false},
		"of one that it lacks":                {ofLibrary, "python 3.11", true},
		"a module of the project":             {"ModuleNotFoundError: No module named 'app.fats'", "python 3.11,app", true},
		"a module of a library":               {"ModuleNotFoundError: No module named 'yaml.cyaml'", "python 3.11,yaml", false},
		"a module of a newer Python":          {"ModuleNotFoundError: No module named 'app.new'", "python 3.12,app", false},
		"a file of the project":               {noFile + "'data/table.npy'", "python 3.11", true},
		"a file of the machine":               {noFile + "'/data/table.npy'", "python 3.11", false},
		"a program":                           {noFile + "'ffmpeg'", "python 3.11,ffmpeg", false},
		"syntax":                              {syntax, "python 3.11,yaml,numpy", true},
		"of a newer Python":                   {syntax, "python 3.12", false},
		"in a library":                        {inLibrary, "python 3.11,yaml", false},
		"below the frames of the test runner": {"  File \"/env/site-packages/a.py\", line 3, in load\n" + syntax, "python 3.11", true},
	} {
		has := strings.Split(c.has, ",")
		imports := slices.DeleteFunc(slices.Clone(has), func(name string) bool { return !slices.Contains([]string{"numpy", "yaml", "torch"}, name) })
		lists := []suite.List{
			{By: "one", Has: []string{"python 3.11", "app", "numpy", "yaml"}, Imports: []string{"numpy", "yaml"}, Errors: []suite.CollectError{{File: "f.py", Message: c.message}}},
			{By: "other", Has: has, Imports: imports, Cases: casesOf("a")},
		}
		if stand, _ := suite.WeighErrors(lists); (len(stand) > 0) != c.stands {
			t.Errorf("%s: %v stand", name, stand)
		}
	}
}

// BenchmarkWeighErrors is a large project on eight workers, none of which has what it imports.
func BenchmarkWeighErrors(b *testing.B) {
	lists := make([]suite.List, 8)
	stack := strings.Repeat("/usr/lib/python3.12/importlib/__init__.py:90: in import_module\n", 8)
	for i := range lists {
		lists[i] = suite.List{By: labmesh.WorkerID(strconv.Itoa(i)), Has: []string{"python 3.12"}}
		for file := range 600 {
			lists[i].Errors = append(lists[i].Errors, suite.CollectError{File: "tests/test_" + strconv.Itoa(file) + ".py", Message: stack + "E   ModuleNotFoundError: No module named 'numpy'"})
		}
	}
	for b.Loop() {
		suite.WeighErrors(lists)
	}
}
