package detect

import (
	"testing"

	suiterun "github.com/labmesh/labmesh/suite/run"
)

func TestWhatUnittestAloneDoesNotComeToIsNamed(t *testing.T) {
	t.Parallel()
	root := tree(t, map[string]string{"p/__init__.py": "", "p/samples/q/__init__.py": ""})
	for _, c := range []struct{ path, file, want string }{
		{".", "p/samples/q/test_a.py", "p/samples"},
		{"p", "p/samples/test_a.py", "p/samples"},
		{"p/samples", "p/samples/q/test_a.py", ""},
		{"p/samples/test_a.py::T", "p/samples/test_a.py", ""},
		{".", "p/test_a.py", ""},
		{".", "tests/test_a.py", ""},
		{"other", "p/samples/test_a.py", ""},
	} {
		p := Suite{Framework: suiterun.Unittest, Root: root, Paths: []string{c.path}}
		if got := p.Undiscovered(c.file); got != c.want {
			t.Errorf("%+v: %q", c, got)
		}
	}
}
