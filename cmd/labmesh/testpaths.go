package main

import (
	"slices"
	"strings"

	"github.com/labmesh/labmesh/cmd/labmesh/detect"
	suiterun "github.com/labmesh/labmesh/suite/run"
)

// configuredPaths are the testpaths of pytest in this directory, by its arguments.
func configuredPaths(args []string) []string {
	file, overrides := pytestConfig(args)
	return detect.TestPaths(file, overrides, slices.Contains(args, "--pyargs"))
}

// defaultPaths are what runs where no path is given, with the arguments for pytest.
func (f *testFlags) defaultPaths(a *app, rest []string) (paths, args []string, err error) {
	paths = configuredPaths(rest)
	f.framework = orElse(f.framework, string(suiterun.Pytest))
	if len(paths) == 0 || f.command != "" || f.framework != string(suiterun.Pytest) || len(rest) > 0 && !strings.HasPrefix(rest[0], "-") {
		return nil, nil, usagef("labmesh test: it takes test files before --, e.g. labmesh test tests/test_model.py, or . for all that is here")
	}
	a.note("labmesh: the testpaths of pytest: %s", shorten(printable(strings.Join(paths, " ")), testNameChars))
	if file := detect.Shadowed(paths); file != "" {
		rest = append([]string{"-c", file}, rest...)
	}
	return paths, rest, nil
}

// notePaths says where other tests may run than the paths were meant to name.
func notePaths(a *app, p *testPlan) {
	if p.Unrun != "" {
		a.note("labmesh: %s", printable(p.Unrun))
	}
	if p.Framework != suiterun.Pytest || p.Name != "." && p.Name != "./" {
		return
	}
	if slices.ContainsFunc(configuredPaths(p.Args), func(path string) bool { return path != "." }) {
		a.note("labmesh: with a path, also with ., pytest passes over its testpaths; labmesh test without a path runs those")
	}
}
