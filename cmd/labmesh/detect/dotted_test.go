package detect

import (
	"os"
	"strings"
	"testing"

	"github.com/labmesh/labmesh/internal/must"
)

func TestTestsAreFoundByTheNamesOfUnittest(t *testing.T) {
	t.Chdir(t.TempDir())
	must.Do(t, os.MkdirAll("tests/unit", 0o700))
	must.Do(t, os.WriteFile("tests/unit/test_a.py", []byte("import unittest\nclass A(unittest.TestCase):\n    def test_b(self): pass\n"), 0o600))
	for word, want := range map[string]string{
		"tests.unit":                 "tests/unit",
		"tests.unit.test_a":          "tests/unit/test_a.py",
		"tests.unit.test_a.A.test_b": "tests/unit/test_a.py::A::test_b",
		"tests.unit.test_a.py":       "",
		"tests.unit.test_c":          "",
		"tests..unit":                "",
	} {
		got, err := Find(Ask{Words: []string{word}, Bundle: "."})
		if strings.Join(got.Paths, " ") != want || (err != nil) != (want == "") {
			t.Errorf("%s: %q, %v", word, got.Paths, err)
		}
	}
}
