package detect

import (
	"os"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	suiterun "github.com/labmesh/labmesh/suite/run"
)

// Directories that the frameworks do not look into by themselves.
var (
	pythonSkips = regexp.MustCompile(`(^|/)(\.[^/]+|[^/]*\.egg|build|dist|node_modules|venv|__pycache__)/`)
	goSkips     = regexp.MustCompile(`(^|/)([._][^/]+|testdata|vendor|node_modules)/`)
)

// LeftOut is a suite with the paths that do not go to the workers. They count from the root, and those of directories end in a slash.
type LeftOut struct {
	*Suite
	names []string
}

// Without is the suite with such paths.
func (p *Suite) Without(names []string) LeftOut { return LeftOut{p, names} }

// Tests finds the first most that the framework would run here: test
// files, a conftest.py, and directories that hold such. Without them a suite can pass that fails here.
func (p LeftOut) Tests(most int) (tests []string) {
	isTest, skips, project := isPythonTest, pythonSkips, "pyvenv.cfg"
	switch p.Framework {
	case suiterun.Command:
		return nil
	case suiterun.Go:
		isTest, skips, project = func(name string) bool { return strings.HasSuffix(name, "_test.go") }, goSkips, "go.mod"
	}
	holdsTests := func(dir string) bool {
		if _, err := os.Stat(filepath.Join(dir, project)); err == nil {
			return false // a virtual environment, or another module
		}
		for file := range testFiles(dir, testFilesLooked) {
			if isTest(filepath.Base(file)) && !skips.MatchString(filepath.ToSlash(file[len(dir):])) {
				return true
			}
		}
		return false
	}
	for _, name := range p.names {
		if len(tests) == most || skips.MatchString(name) || !slices.ContainsFunc(p.Paths, func(asked string) bool { return reaches(asked, name) }) {
			continue
		}
		if strings.HasSuffix(name, "/") && holdsTests(filepath.Join(p.Root, name)) || isTest(path.Base(name)) {
			tests = append(tests, name)
		}
	}
	return tests
}

// Where tests keep their data, and what builds, runs and editors leave there.
var (
	amongTests = regexp.MustCompile(`(^|/)(tests?|testing|test_?data|fixtures)/`)
	leftOver   = regexp.MustCompile(`(^|/)(\.[^/]+|__pycache__|node_modules|[^/]*\.egg-info|htmlcov)(/|$)|(\.(py[co]|so|o|log|out|test|prof|swp|orig|bak|tmp)|~)$`)
)

// Data finds the first that may be data of the tests; "" where there is none.
// Tests that are made from each file in a directory do not fail without: they are not there.
func (p LeftOut) Data() string {
	if p.Framework == suiterun.Command {
		return ""
	}
	for _, name := range p.names {
		if !amongTests.MatchString(name) || leftOver.MatchString(name) || !slices.ContainsFunc(p.Paths, func(asked string) bool { return beside(asked, name) }) {
			continue
		}
		if !strings.HasSuffix(name, "/") {
			return name
		}
		if dir := filepath.Join(p.Root, name); !isEnvironment(dir) {
			for file := range testFiles(dir, testFilesLooked) {
				if !leftOver.MatchString(filepath.Base(file)) {
					return name
				}
			}
		}
	}
	return ""
}

// AnyData finds, among paths of root that do not go to the workers, the first that no tool seems to have made; "" where there is none.
func AnyData(root string, leftOut []string) string {
	for _, name := range leftOut {
		if !leftOver.MatchString(name) && !pythonSkips.MatchString(name) && path.Ext(name) != ".py" && !isMade(filepath.Join(root, name)) {
			return path.Clean(name)
		}
	}
	return ""
}

// InPackage finds, among paths of root that do not go to the workers, the first that lies in a package of Python; "" where there is none.
// An installation may have made it, and programs look for such files under other names. Several of a directory are dir/*.
func InPackage(root string, leftOut []string) string {
	leftOut = slices.DeleteFunc(slices.Clone(leftOut), leftOver.MatchString)
	dirOf := func(name string) string { return path.Dir(path.Clean(name)) }
	for i, name := range leftOut {
		for dir := dirOf(name); dir != "."; dir = path.Dir(dir) {
			if !holds(filepath.Join(root, dir, "__init__.py"), "") {
				continue
			}
			if slices.ContainsFunc(leftOut[i+1:], func(other string) bool { return dirOf(other) == dirOf(name) }) {
				return dirOf(name) + "/*"
			}
			return name
		}
	}
	return ""
}

// beside reports whether a path lies below one that was asked for, or below the directory of tests that holds that.
func beside(asked, name string) bool {
	asked, _, _ = strings.Cut(asked, "::")
	asked = path.Clean(strings.TrimSuffix(asked, "/..."))
	if at := amongTests.FindStringIndex(asked); at != nil {
		asked = asked[:at[1]]
	}
	return reaches(asked, name)
}

// reaches reports whether a path lies below one that was asked for, or is a conftest.py above it.
func reaches(asked, name string) bool {
	if dir, alone := strings.CutSuffix(asked, "::"); alone {
		return path.Dir(name) == path.Clean(dir)
	}
	asked = path.Clean(strings.TrimSuffix(asked, "/..."))
	if dir, file := path.Split(name); file == "conftest.py" && strings.HasPrefix(asked, dir) {
		return true
	}
	return asked == "." || strings.HasPrefix(name, asked+"/")
}
