package runner

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/labmesh/labmesh/internal/must"
)

func TestNoFilePassesForWantOfWhatRunsItsTests(t *testing.T) {
	t.Parallel()
	const method = "    def test_a(self): assert False\n"
	const cases = "import unittest\nclass A(unittest.TestCase):\n" + method
	for _, c := range []struct{ name, text, withPytest, without string }{
		{"tests.py", cases, runnerPytest, runnerUnittest},
		{"checks.py", "def test_a(): assert False\n", runnerPytest, ""},
		{"test_a.py", "from base import BaseTest\nclass A(BaseTest):\n" + method, runnerPytest, runnerUnittest},
		{"test_a.py", cases + "def test_b(): assert False\n", runnerPytest, ""},
		{"test_a.py", cases + "def test_main(): pass\n", runnerPytest, runnerUnittest},
		{"tests.py", cases + "unittest.main()\n", runnerPython, runnerPython},
		{"checks.py", "def test_a(): pass\ntest_a()\n", runnerPython, runnerPython},
		{"smoke.py", "import json\n", runnerPython, runnerPython},
	} {
		file := filepath.Join(t.TempDir(), c.name)
		must.Do(t, os.WriteFile(file, []byte(c.text), 0o600))
		for pytest, want := range map[string]string{"python3": c.withPytest, "": c.without} {
			p := newPythons(nil, nil)
			p.candidates, p.found[asksPython], p.found[asksPytest] = nil, "python3", pytest
			if h, err := p.choose(t.Context(), file, "", nil); h.runner != want || (err != nil) != (want == "") {
				t.Errorf("%s with pytest in %q is run by %q, %v:\n%s", c.name, pytest, h.runner, err, c.text)
			}
		}
	}
}
