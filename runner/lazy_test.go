package runner_test

import (
	"testing"

	"github.com/labmesh/labmesh"
	"github.com/labmesh/labmesh/runner/suite"
)

func needLazyImports(t *testing.T) {
	t.Helper()
	needPytest(t)
	if !isPython(t, "3, 15") {
		t.Skip("it takes Python 3.15: make test-newest")
	}
}

// TestTheRunnerBearsThatAllImportsAreLazy, and those of the tests stay so. Pytest itself bears it only without its own asserts.
func TestTheRunnerBearsThatAllImportsAreLazy(t *testing.T) {
	t.Parallel()
	needLazyImports(t)
	tree := map[string]string{"helper.py": "import absent\n", "test_a.py": `import sys, unittest, helper
class T(unittest.TestCase):
    def test_it(self): self.assertEqual((helper.__name__, sys.get_lazy_imports_filter()), ("helper", None))
`}
	for framework, args := range map[suite.Framework][]string{suite.Unittest: nil, suite.Pytest: {"--assert=plain"}} {
		b := newBed(t)
		a := b.attempt(t, tree, suite.Config{Framework: framework, Args: args, Cases: []string{"test_a.py::T::test_it"}})
		a.Task.Spec.Env = map[string]string{"PYTHON_LAZY_IMPORTS": "all"}
		b.run(t, a).want(t, "test_a.py::T::test_it", labmesh.TestPassed, "")
	}
}

func TestLazyImportsTellWhatModulesAreCalled(t *testing.T) {
	t.Parallel()
	needLazyImports(t)
	const test = "import unittest\nclass T(unittest.TestCase):\n    def test_it(self): self.assertEqual(__name__, 'tests.test_a')\n"
	for _, line := range []string{"lazy from . import helper\n", "lazy import tests.helper\n"} {
		tree := map[string]string{"tests/helper.py": "", "tests/test_a.py": line + test}
		c := runChunk(t, tree, suite.Config{Framework: suite.Unittest, Cases: []string{"tests/test_a.py::T::test_it"}})
		c.want(t, "tests/test_a.py::T::test_it", labmesh.TestPassed, "")
	}
}
