package runner_test

import (
	"fmt"
	"testing"

	"github.com/labmesh/labmesh/runner/suite"
)

// readsThreads has a shell read the variables, as a library would: from the process, and not from os.environ.
const readsThreads = `
import os, subprocess, unittest
class Case(unittest.TestCase):
    def test_threads(self):
        seen = subprocess.check_output("echo $OMP_NUM_THREADS,$OPENBLAS_NUM_THREADS,$OMP_WAIT_POLICY", shell=True)
        self.assertEqual(seen.decode().strip(), %q)
        self.assertEqual([name for name in os.environ if "THREADS" in name or name.startswith("OMP_")], %q.split())
`

func TestLibrariesGetTheirThreadsAndTestsTheirVariables(t *testing.T) {
	t.Parallel()
	needPytest(t)
	b := newBed(t)
	for _, c := range []struct{ threads, given, want string }{
		{"", "", ",,"},
		{"1", "", "2,1,passive"},
		{"4", "", "4,,passive"},
		{"1", "OMP_NUM_THREADS", "3,,passive"},
		{"1", "OPENBLAS_NUM_THREADS", "2,3,passive"},
	} {
		for _, f := range []suite.Framework{suite.Pytest, suite.Unittest} {
			tree := map[string]string{"test_a.py": fmt.Sprintf(readsThreads, c.want, c.given)}
			a := b.attempt(t, tree, suite.Config{Framework: f, Paths: ids("."), Share: &suite.Share{Parts: 1}})
			if a.Task.Spec.Env = map[string]string{"MESH_TEST_THREADS": c.threads}; c.given != "" {
				a.Task.Spec.Env[c.given] = "3"
			}
			if got := b.run(t, a); got.result.Passed != 1 {
				t.Errorf("%s, %+v: %+v", f, c, got.cases)
			}
		}
	}
}
