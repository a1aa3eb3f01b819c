package environment

import (
	"context"
	"errors"
	"os"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"github.com/labmesh/labmesh"
	"github.com/labmesh/labmesh/taskconfig"
	"github.com/labmesh/labmesh/worker"
)

// Names of files that say what a project needs.
const (
	requirements = "requirements.txt"
	pyproject    = "pyproject.toml"
	uvLock       = "uv.lock"
)

var (
	condaFiles = []string{"environment.yml", "environment.yaml"}
	// moreForTests are beside requirements.txt what tests need.
	moreForTests = []string{"requirements-test.txt", "requirements-tests.txt", "requirements_test.txt", "test-requirements.txt"}
	// ofTests are the extras and groups of a pyproject.toml that tests need.
	ofTests = []string{"test", "tests", "testing"}
	// runsPython matches programs that run Python and find packages where the first python3 on PATH does.
	runsPython = regexp.MustCompile(`^(python[0-9.]*|ipython3?|pytest|py\.test|coverage|torchrun|accelerate)$|\.py$`)
	runsPip    = regexp.MustCompile(`\bpip3? install\b`)
	// listsPackages matches a pyproject.toml that may ask for some.
	listsPackages = regexp.MustCompile(`dependencies|dependency-groups|uv\.workspace`)
	versioned     = regexp.MustCompile(`^[0-9]+(\.[0-9]+)*$`)
)

// want is what an attempt is to find installed.
type want struct {
	files   []string // of the bundle
	python  string   // a version or a path; "" for the usual interpreter
	setup   string   // a line for the shell
	found   bool     // nobody asked: the files are there
	adds    bool     // no file says what is needed, and the line adds packages to those of the machine
	tests   bool     // they run by pytest
	runs    string   // the program that is run; "" for tests
	command bool     // the tests run by a program of the user's choice

	active *worker.Installed // an environment of this machine that takes the place of all that
	base   *worker.Installed // or one on top of which the line runs, and then the task

	instead *want // the line alone, where nobody has named the files and the task can do without them
}

// doesWithout reports whether the task goes on after this failure to install its files.
func (w *want) doesWithout(err error) bool {
	r, ofTool := errors.AsType[*refusal](err)
	return w.found || w.instead != nil && (!ofTool || r.tool.program != setupName)
}

// extras are those of pyproject.toml that are installed with its dependencies. Who names the file works on the project.
func (w *want) extras() []string {
	switch {
	case !w.found:
		return append([]string{"dev"}, ofTests...)
	case w.tests:
		return ofTests
	}
	return nil
}

// names are the files, for people.
func (w *want) names() string {
	switch {
	case len(w.files) > 0:
		return strings.Join(w.files, ", ")
	case w.setup != "":
		return "setup"
	}
	return "Python " + w.python
}

// wantOf is what a wants, nil for nothing.
func (e *Environments) wantOf(ctx context.Context, a worker.Attempt) *want {
	spec := a.Task.Spec
	w := &want{}
	python := w.of(spec)
	in := active(spec)
	if in != nil && !w.command && (!python || in.Python == "") {
		in = nil
	}
	if asked := spec.Environment; asked != nil {
		if asked.Equal(&labmesh.Environment{}) {
			return nil
		}
		w.files, w.python, w.setup = asked.Files, asked.Python, asked.Setup
		if len(w.files) > 0 {
			return w
		}
		line := *w
		line.adds = python && w.python == "" && runsPip.MatchString(w.setup)
		if in != nil && KeepsActive(asked, python) { // whatever the line installs must not get into it
			line.base, line.python, line.adds = in, in.Python, in.Python != ""
		}
		if python {
			w.files = e.tools.usable(a.Work(), w.tests)
		}
		if len(w.files) == 0 {
			return &line
		}
		if w.python == "" && (line.base != nil || e.hasAll(ctx, a, *w)) {
			w.instead = &line
		}
		return w
	}
	if w.active = in; in != nil {
		return w
	}
	if !python {
		return nil
	}
	if spec.Bundle == "" || spec.Requirements.Sandbox != labmesh.SandboxNone { // to install is to run what the files say, outside of it
		return nil
	}
	w.found = true
	if w.files = e.tools.usable(a.Work(), w.tests); len(w.files) == 0 {
		return nil
	}
	return w
}

// hasAll reports whether a task without a line would have nothing installed for the files of w.
func (e *Environments) hasAll(ctx context.Context, a worker.Attempt, w want) bool {
	w.found, w.setup = true, ""
	p, err := e.plan(ctx, a, &w)
	return p == nil && err == nil
}

// of reads which program a task runs, and reports whether that is Python's.
func (w *want) of(spec *labmesh.Spec) bool {
	switch {
	case spec.Kind == labmesh.Custom:
		c, err := taskconfig.Custom(spec.Config)
		w.runs = c.Name
		return err == nil && !c.Shell && runsPython.MatchString(path.Base(c.Name)) && (!strings.Contains(c.Name, "/") || strings.HasSuffix(c.Name, ".py"))
	case taskconfig.IsChunk(spec.Config):
		c, err := taskconfig.Chunk(spec.Config)
		w.tests, w.command = c.Framework == "pytest", c.Framework == "command"
		return err == nil && (w.tests || c.Framework == "unittest")
	}
	c, err := taskconfig.Test(spec.Config)
	file, _, _ := strings.Cut(c.TestFile, "::")
	w.tests = strings.HasSuffix(file, ".py")
	return err == nil && w.tests
}

// usable are the files of a directory that say what to install, as far as these tools can.
func (t tools) usable(dir string, tests bool) []string {
	return look(dir, tests, t.find("uv") != "", t.conda() != "")
}

// look finds the files that say what the project in dir needs, as far as there are tools that can install it.
func look(dir string, tests, uv, conda bool) []string {
	has := func(name string) bool { return isFile(filepath.Join(dir, name)) }
	switch {
	case has(uvLock) && has(pyproject) && uv:
		return []string{uvLock}
	case has(requirements):
		files := []string{requirements}
		if tests {
			files = append(files, slices.DeleteFunc(slices.Clone(moreForTests), func(name string) bool { return !has(name) })...)
		}
		return files
	case has(pyproject):
		if text, err := os.ReadFile(filepath.Join(dir, pyproject)); err == nil && listsPackages.Match(text) {
			return []string{pyproject}
		}
	}
	for _, name := range condaFiles {
		if has(name) && conda {
			return []string{name}
		}
	}
	return nil
}

func isFile(name string) bool {
	info, err := os.Stat(name)
	return err == nil && info.Mode().IsRegular()
}
