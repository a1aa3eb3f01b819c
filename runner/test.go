package runner

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"github.com/labmesh/labmesh"
	"github.com/labmesh/labmesh/output"
	"github.com/labmesh/labmesh/process"
	"github.com/labmesh/labmesh/runner/suite"
	"github.com/labmesh/labmesh/taskconfig"
	"github.com/labmesh/labmesh/worker"
)

// Test runs a test file by its kind. The exit code is the verdict.
type Test struct {
	launcher *launcher
	root     string // where relative paths start, of tasks without a bundle
	python   *pythons
	compiled suite.Compiled
	turns    suite.Turns
	deaths   suite.Deaths
}

// Pytest finds the Python that has pytest, "" for none. That takes an import of it, for which the first chunk
// of a suite need not wait if it was asked before.
func (t *Test) Pytest(ctx context.Context) string { return t.python.withPytest(ctx) }

// HasPytest says which Python has pytest, as Pytest found it in an earlier life, or "" to have it looked for again.
func (t *Test) HasPytest(python string) { t.python.know(asksPytest, python) }

// how is the way to run a test file.
type how struct {
	runner  string // its name, for the result
	program worker.Program
	tests   []string // those of a Go file, which it is to run
}

// Run runs the test file of a test task, or its chunk of a suite.
func (t *Test) Run(ctx context.Context, a worker.Attempt) labmesh.Outcome {
	if taskconfig.IsChunk(a.Task.Spec.Config) {
		return t.runChunk(ctx, a)
	}
	conf, refused := taskconfig.Test(a.Task.Spec.Config)
	if refused != nil {
		return fault(refused)
	}
	root := t.root
	if a.Task.Spec.Bundle != "" {
		root = a.Work()
	}
	h, err := t.choose(ctx, t.python.of(a), conf, root)
	if err != nil {
		return faultUnlessStopped(ctx, err)
	}
	if conf.Dir != "" {
		h.program.Dir = conf.Dir
	}
	leave := func() {}
	if h.runner == runnerGo && root == a.Work() {
		var at string
		at, leave = a.Place()
		inPlace(&h.program, a, at)
	}
	h.program.Umask = conf.Umask
	exit, err := t.launcher.Launch(ctx, a, h.program)
	if !errors.Is(err, process.ErrDetached) {
		leave()
	}
	if err != nil {
		return fault(err)
	}
	r := result{Runner: h.runner}
	if h.runner == runnerPytest {
		r.Summary = pytestSummary(a.Output.Excerpt(output.Stdout).Text)
	}
	o := conclude(ctx, a, exit, r)
	if o.OK && len(h.tests) > 0 && goRanNone.MatchString(a.Output.Excerpt(output.Stdout).Text) {
		o.OK, o.Cause, o.Error = false, labmesh.CauseExit, "Go ran no test of the file: it is for another platform, or needs -tags in test_args"
	}
	return t.explain(h.runner, o, exit.Code, a)
}

// The runners, as results name them.
const (
	runnerGo       = "go test"
	runnerPytest   = "pytest"
	runnerUnittest = "unittest"
	runnerPython   = "python"
	runnerProgram  = "program"

	pytestNoTests = 5 // exit code of pytest, and of unittest since Python 3.12
)

// explain says in words what an exit code of a test runner means.
func (t *Test) explain(runner string, o labmesh.Outcome, code int, a worker.Attempt) labmesh.Outcome {
	python := runner == runnerPytest || runner == runnerUnittest
	switch {
	case o.OK && runner == runnerUnittest && strings.Contains(a.Output.Excerpt(output.Stderr).Text, "Ran 0 tests"):
		o.OK, o.Cause, o.Error = false, labmesh.CauseExit, "no tests were found in the file"
	case o.Cause != labmesh.CauseExit:
	case python && code == pytestNoTests:
		o.Error = "no tests were found in the file (exit code 5)"
	case runner == runnerPytest && code == 2:
		o.Error = "the test run was interrupted, or a file could not be imported (pytest exit code 2)"
	case runner == runnerPytest && code == 4:
		o.Error = "pytest did not understand its arguments, or found no such test (exit code 4)"
	case code == 1:
		o.Error = "tests failed (exit code 1)"
	}
	return o
}

// choose decides how a test file is run; a relative path starts at root.
func (t *Test) choose(ctx context.Context, py *pythons, c labmesh.TestConfig, root string) (how, error) {
	file, node, _ := strings.Cut(c.TestFile, "::")
	if !filepath.IsAbs(file) {
		file = filepath.Join(root, file)
	}
	info, err := os.Stat(file)
	switch {
	case err != nil && root != t.root:
		return how{}, &problem{labmesh.CauseProgram, fmt.Sprintf("config: test_file: there is no %s in the task's bundle", c.TestFile)}
	case err != nil:
		return how{}, &problem{labmesh.CauseProgram, fmt.Sprintf("config: test_file: there is no %s on this machine", file)}
	}
	dir, base := filepath.Split(file)
	switch {
	case info.IsDir():
		return chooseDir(ctx, py, file, c.TestArgs)
	case strings.HasSuffix(base, "_test.go"):
		return goTest(dir, file, c.TestArgs)
	case strings.HasSuffix(base, ".py"):
		return py.choose(ctx, file, node, c.TestArgs)
	case info.Mode()&0o111 != 0:
		return how{runner: runnerProgram, program: worker.Program{Name: file, Args: c.TestArgs, Dir: dir}}, nil
	}
	return how{}, &problem{labmesh.CauseProgram, fmt.Sprintf("config: test_file: %s is no Go test, no Python file and not executable: say what runs it with --command (`labmesh test --help`), or --framework pytest for a plugin of that", file)}
}

func chooseDir(ctx context.Context, py *pythons, dir string, args []string) (how, error) {
	has := func(pattern string) bool {
		m, _ := filepath.Glob(filepath.Join(dir, pattern))
		return len(m) > 0
	}
	switch {
	case has("*_test.go"):
		return goTest(dir, "", args)
	case has("test_*.py") || has("*_test.py"):
		return py.choose(ctx, dir, "", args)
	}
	return how{}, &problem{labmesh.CauseProgram, fmt.Sprintf("config: test_file: the directory %s holds neither Go nor Python tests", dir)}
}

// goTest runs the package in dir; of a file, the tests in it.
func goTest(dir, file string, args []string) (how, error) {
	flags, rest := args, []string(nil)
	if i := slices.Index(args, "-args"); i >= 0 {
		flags, rest = args[:i], args[i:]
	}
	own := slices.ContainsFunc(flags, func(f string) bool {
		name, _, _ := strings.Cut(strings.TrimLeft(f, "-"), "=")
		return slices.Contains([]string{"run", "test.run", "bench", "fuzz", "list"}, name) && f[0] == '-'
	})
	all := []string{"test", "-count=1"}
	var names []string
	if file != "" && !own {
		var err error
		if names, err = testsIn(file); err != nil {
			return how{}, err
		}
		all = append(all, "-run=^("+strings.Join(names, "|")+")$")
	}
	all = append(append(append(all, flags...), "."), rest...)
	names = slices.DeleteFunc(names, func(name string) bool { return !suite.GoRuns(args, name) })
	return how{runner: runnerGo, program: worker.Program{Name: "go", Args: all, Dir: dir}, tests: names}, nil
}

// testsIn lists the functions that `go test` would run of a file.
func testsIn(file string) ([]string, error) {
	names, err := suite.GoTests(filepath.Dir(file), []string{filepath.Base(file)})
	if err != nil {
		return nil, &problem{labmesh.CauseExit, fmt.Sprintf("the test file does not compile: %v", err)}
	}
	if len(names) == 0 && bytes.Contains(head(file), []byte("\nfunc Example")) {
		return nil, nil // Go only compiles those without an output
	}
	if len(names) == 0 {
		return nil, &problem{labmesh.CauseExit, fmt.Sprintf("no tests were found in %s", file)}
	}
	return names, nil
}

var (
	goRanNone  = regexp.MustCompile(`\[no (tests to run|test files)\]\n$`)
	pytestLine = regexp.MustCompile(`^=* ?((?:\d+ [a-z]+, )*\d+ (?:passed|failed|errors?|skipped|deselected|xfailed|xpassed|warnings?)\b.*?|no tests ran.*?) ?=*$`)
)

// pytestSummary is the line of counts at the end of pytest's output, or "".
func pytestSummary(out string) string {
	lines := strings.Split(strings.TrimRight(out, "\n"), "\n")
	for _, l := range slices.Backward(lines) {
		if m := pytestLine.FindStringSubmatch(strings.TrimSpace(l)); m != nil {
			return m[1]
		}
	}
	return ""
}
