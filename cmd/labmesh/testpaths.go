package main

import (
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/labmesh/labmesh/cmd/labmesh/detect"
	chunks "github.com/labmesh/labmesh/runner/suite"
	suiterun "github.com/labmesh/labmesh/suite/run"
)

// configuredPaths are the testpaths of pytest in this directory, by its arguments.
func configuredPaths(args []string) []string {
	if slices.ContainsFunc(pytestWords(args), func(w word) bool { return w.name == "--rootdir" && !isHere(w.value) }) {
		return nil // they count only where pytest starts in its root
	}
	file, overrides := pytestConfig(args)
	return detect.TestPaths(file, overrides, slices.Contains(args, "--pyargs"))
}

func isHere(dir string) bool {
	here, _ := os.Stat(".") // what is not there is not the same
	other, _ := os.Stat(dir)
	return os.SameFile(here, other)
}

// defaultPaths are what runs where no path stands before --, with the arguments for pytest.
func (f *testFlags) defaultPaths(a *app, rest []string) (paths, args []string, err error) {
	if f.command != "" {
		return nil, nil, usagef("labmesh test: name the test files after the --command, or . where it finds them itself")
	}
	added, _ := splitWords(a.getenv(addedOptions)) // asHere says what is wrong with them
	all := slices.Concat(added, rest)
	paths = configuredPaths(all)
	said := "the testpaths of pytest: " + shorten(printable(strings.Join(paths, " ")), testNameChars)
	if file, _ := pytestConfig(rest); len(paths) == 0 && file == "" && detect.SetsUpPytest(".") {
		paths, said = []string{"."}, "pytest has no testpaths, so all tests below this directory run"
	}
	if orElse(f.framework, string(suiterun.Pytest)) != string(suiterun.Pytest) {
		paths = nil // other frameworks do not read its configuration
	}
	misplaced := len(rest) > 0 && !strings.HasPrefix(rest[0], "-")
	if packages, others := f.packagesAmong(rest); len(paths) == 0 && !misplaced && len(packages) > 0 {
		return packages, others, nil
	}
	if named, _ := pathsAmong(rest); len(paths)+len(named) == 0 && !misplaced && detect.InProject() {
		f.standIn(a, "no path was given, so all tests below this directory run", all)
		return []string{"."}, rest, nil
	}
	f.framework = orElse(f.framework, string(suiterun.Pytest))
	if len(paths) == 0 && !misplaced && slices.Contains(rest, "--pyargs") {
		return nil, nil, usagef("--pyargs: the directory you are in goes to the workers, so it needs a configuration of pytest: for an installed package, an empty pytest.ini in a new directory")
	}
	if len(paths) == 0 || misplaced {
		return nil, nil, usagef("labmesh test: it takes test files before --, e.g. labmesh test tests/test_model.py, or . for all that is here")
	}
	if named, others := pathsAmong(rest); len(named) > 0 { // pytest passes over its testpaths then
		return named, others, nil
	}
	f.standIn(a, said, all)
	if file := detect.Shadowed(paths); file != "" {
		rest = append([]string{"-c", file}, rest...)
	}
	return paths, rest, nil
}

// standIn says what runs where no path was typed, and has the workers leave that out where pytest finds paths among its arguments.
func (f *testFlags) standIn(a *app, said string, args []string) {
	file, _ := pytestConfig(args)
	all := slices.Concat(detect.AddedOptions(file), args)
	mayBePath := func(w word) bool { return !strings.HasPrefix(w.name, "-") }
	if orElse(f.framework, string(suiterun.Pytest)) == string(suiterun.Pytest) && detect.ModuleIn(".") == "" && slices.ContainsFunc(pytestWords(all), mayBePath) {
		said += ", unless the arguments of pytest name others"
	}
	a.note("labmesh: %s", said)
	f.env = append(slices.Clone(f.env), testNoPath+"=1")
}

// packagesAmong parts the arguments of go test into packages of the module here and all others.
func (f *testFlags) packagesAmong(args []string) (packages, others []string) {
	module := detect.ModuleIn(".")
	packages, others = chunks.GoPackages(args)
	foreign := func(word string) bool {
		return !strings.HasPrefix(word, ".") && !filepath.IsAbs(word) && !strings.HasPrefix(word, module)
	}
	if module == "" || orElse(f.framework, string(suiterun.Go)) != string(suiterun.Go) || slices.ContainsFunc(packages, foreign) {
		return nil, args
	}
	return packages, others
}

// pytestSwitches are options without a value, besides those of pytestOptions.
var pytestSwitches = strings.Fields(`--doctest-modules --doctest-continue-on-failure --strict --strict-markers --strict-config --disable-warnings --no-header --no-summary
	--quiet --showlocals --full-trace --runxfail --cache-clear --noconftest --keep-duplicates --setup-show --no-cov --cov-branch --cov-append --snapshot-update`)

// pathsAmong parts the arguments of pytest into the paths of tests and all others. What follows an unknown option may be its values.
func pathsAmong(args []string) (paths, others []string) {
	mayBeValue := false
	for _, w := range pytestWords(args) {
		file, _, _ := strings.Cut(w.name, "::")
		option := strings.HasPrefix(w.name, "-")
		if _, err := os.Stat(file); !option && err == nil && !mayBeValue {
			paths = append(paths, w.name)
		} else {
			others = append(others, w.given...)
		}
		if _, known := pytestOptions[w.name]; option {
			mayBeValue = !known && !w.valued && !slices.Contains(pytestSwitches, w.name)
		}
	}
	return paths, others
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

// noteUnrun says that unittest may have been the wrong guess: the suite can pass without tests that its author runs.
func noteUnrun(a *app, p *testPlan, rep *suiterun.Report) {
	if p.Guessed && len(rep.Unrun) > 0 {
		a.note("labmesh: unittest has left out what pytest runs, such as %s: say with --framework pytest or unittest which is meant", printable(strings.Join(rep.Unrun, ", ")))
	}
}
