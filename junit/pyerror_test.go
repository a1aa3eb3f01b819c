package junit_test

import (
	"strings"
	"testing"

	"github.com/labmesh/labmesh/junit"
)

func TestAnErrorOfPythonHasWhatItsFirstLineLeadsTo(t *testing.T) {
	t.Parallel()
	const head, frame = "Traceback (most recent call last):\n", "  File \"a.py\", line 1, in f\n    g()\n"
	const child = head + frame + "KeyError: 'k'\n"
	for raised, want := range map[string]string{
		"AssertionError: " + child:                       "AssertionError: KeyError: 'k'",
		"AssertionError: 1 != 0 : " + child:              "AssertionError: 1 != 0: KeyError: 'k'",
		"RuntimeError: it has failed.\nstderr: " + child: "RuntimeError: it has failed: KeyError: 'k'",

		"AssertionError: values differ:\n a=1\n b=2\n":                               "AssertionError: values differ: a=1 b=2",
		"AssertionError: expected call not found.\nExpected: f(2)\n  Actual: f(1)\n": "AssertionError: expected call not found. Expected: f(2) Actual: f(1)",
		"AssertionError: \n  same\n- a\n+ b\n":                                       "AssertionError: - a + b",
		"ValueError: no such mode\nSee the manual.\n":                                "ValueError: no such mode",
		"AssertionError: " + head:                                                    "AssertionError: Traceback (most recent call last):",
	} {
		ofPytest := "E   " + strings.ReplaceAll(strings.TrimSpace(raised), "\n", "\nE     ") + "\nE   assert 1 == 0\n\na.py:3: AssertionError"
		for _, message := range []string{ofPytest, head + frame + raised} {
			if got := junit.Reason(message); got != want {
				t.Errorf("%q: %q, want %q", message, got, want)
			}
		}
	}
	for _, between := range []string{"\n", "in subtest (n=2):\n"} {
		if got := junit.Reason(head + frame + "OSError: full\n" + between + child); got != "OSError: full" {
			t.Errorf("before another failure: %q", got)
		}
	}
}

func TestAGoTestHasWhatItsProgramHasSaid(t *testing.T) {
	t.Parallel()
	for said, want := range map[string]string{
		"exit status 1\nTraceback (most recent call last):\n  File \"a.py\", line 1\nOSError: full": "exit status 1: OSError: full",
		"tool: exit status 2\nno such flag": "tool: exit status 2 no such flag",
		"tool: exit status 2":               "tool: exit status 2",
	} {
		message := "a_test.go:9: " + strings.ReplaceAll(said, "\n", "\n        ") + "\n--- FAIL: TestA (0.05s)\n"
		if got := junit.Reason(message); got != "a_test.go:9: "+want {
			t.Errorf("%q: %q, want %q", message, got, want)
		}
	}
}
