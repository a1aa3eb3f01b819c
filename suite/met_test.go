package suite_test

import (
	"fmt"
	"testing"

	"github.com/labmesh/labmesh/suite"
)

func TestAnErrorThatTestsMeetAtTheirOwnLinesIsOneFault(t *testing.T) {
	t.Parallel()
	const refused = "dial tcp 127.0.0.1:5432: connect: connection refused"
	for _, c := range []struct {
		framework, message string // with the number of the test, for its line
		places             int
		want               string // "" where each is a fault
	}{
		{"go", "a_test.go:%d: " + refused, 40, "40 " + refused + "|"},
		{"go", "a_test.go:%d: open the store: " + refused, 3, "3 open the store: " + refused + "|"},
		{"go", "a_test.go:%d: Received unexpected error: no known hosts (in step %[2]d)", 3, "3 Received unexpected error: no known hosts|"},
		{"go", "a_test.go:%d: expected no error, got " + refused, 3, "3 expected no error, got " + refused + "|"},
		{"go", "a_test.go:%d: " + refused, 2, ""},
		{"go", "a_test.go:%d: Received unexpected error: EOF", 3, ""},
		{"go", "a_test.go:%d: running the tool: exit status 1", 3, ""},
		{"go", "a_test.go:%d: Received unexpected error: exit status 1 (in step 2)", 3, ""},
		{"go", "a_test.go:%d: the list is too short", 3, ""},
		{"go", "a_test.go:%d: length: got 1, want 2", 3, ""},
		{"go", "a_test.go:%d: Not equal: expected: 1 actual : 2", 3, ""},
		{"pytest", "E   AttributeError: module 'm' has no attribute 'f'\n\na.py:%d: AttributeError", 3, "3 AttributeError: module 'm' has no attribute 'f'|"},
		{"unittest", "Traceback (most recent call last):\n  File \"a.py\", line %d, in t\nTypeError: f() takes 0 positional arguments", 3, "3 TypeError: f() takes 0 positional arguments|"},
		{"pytest", "E   AttributeError: module 'm' has no attribute 'f'\n\nlib.py:%d: AttributeError", 3, ""},
		{"pytest", "E   IndexError: list index out of range\n\na.py:%d: IndexError", 3, ""},
		{"pytest", "E   KeyError: 'a'\n\na.py:%d: KeyError", 3, ""},
		{"pytest", "E   AssertionError: assert 'a' == 'b'\n\na.py:%d: AssertionError", 3, ""},
	} {
		var lines []string
		for i := range c.places {
			lines = append(lines, fmt.Sprintf("a.py::t%d failed "+c.message, i, i+1))
		}
		got := suite.Faults(ended(c.framework, lines...), (*suite.Result).Bad)
		if c.want == "" && len(got) != c.places || c.want != "" && faults(got) != c.want {
			t.Errorf("%d times %q: %s", c.places, c.message, faults(got))
		}
	}
}
