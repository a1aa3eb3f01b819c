package runner_test

import (
	"fmt"
	"testing"

	"github.com/labmesh/labmesh/runner/suite"
)

// readsLimit is beside a resource.py, which it finds unless Python has that module built in.
const readsLimit = `import os, sys, unittest
class Case(unittest.TestCase):
    def test_limit(self):
        self.assertEqual(os.popen("ulimit -S -n").read(), os.popen(%q).read())
        import resource
        self.assertNotEqual(hasattr(resource, "OURS"), "resource" in sys.builtin_module_names)
`

func TestPythonOpensAsManyFilesAsAtHome(t *testing.T) {
	t.Parallel()
	needPytest(t)
	b := newBed(t)
	for _, c := range []struct {
		framework   suite.Framework
		asked, want string
	}{
		{suite.Pytest, "321", "echo 321"},
		{suite.Unittest, "321", "echo 321"},
		{suite.Unittest, "99999999999", "ulimit -H -n"},
	} {
		tree := map[string]string{"test_a.py": fmt.Sprintf(readsLimit, c.want), "src/resource.py": "OURS = 1\n"}
		a := b.attempt(t, tree, suite.Config{Framework: c.framework, Cases: ids("test_a.py::Case::test_limit")})
		a.Task.Spec.Env = map[string]string{"MESH_TEST_OPEN_FILES": c.asked, "PYTHONPATH": "src"}
		if got := b.run(t, a); got.result.Passed != 1 {
			t.Errorf("%+v: %+v", c, got.cases)
		}
	}
}
