package run

import (
	"fmt"
	"regexp"
	"strings"
	"testing"

	"github.com/labmesh/labmesh"
	"github.com/labmesh/labmesh/suite"
)

func TestWhatOnlyTheSubmitterHasIsSaid(t *testing.T) {
	t.Parallel()
	for second, want := range map[string]string{
		"python 3.12,b": "^$", "python 3.12": "^[^0-9]*: b;[^0-9]*$", "python 3.10,b": "with Python 3.11, and yours is 3.12: --python 3.12 runs them with that$", "an older worker": "^$",
	} {
		said := ""
		c := Config{Task: labmesh.Spec{Env: map[string]string{HomeHas: "3.12 a b"}}, Note: func(format string, args ...any) { said += fmt.Sprintf(format, args...) }}
		if c.noteUnlikeHome([]suite.List{{Has: []string{"python 3.11", "a"}}, {Has: strings.Split(second, ",")}}); !regexp.MustCompile(want).MatchString(said) {
			t.Errorf("%s: %q", second, said)
		}
	}
}

func TestACommandThatRunsOtherFilesIsSaidOnce(t *testing.T) {
	t.Parallel()
	var said []string
	c := Config{Note: func(format string, args ...any) { said = append(said, fmt.Sprintf(format, args...)) }}
	results := []suite.Result{{Case: suite.Case{File: "a.js"}}, {Case: suite.Case{File: "b.js"}, Uncalled: true}, {Case: suite.Case{File: "c.js"}, Uncalled: true}}
	c.noteUncalled(results[:1])
	if c.noteUncalled(results); len(said) != 1 || !strings.Contains(said[0], `"b.js"`) {
		t.Errorf("%q", said)
	}
}
