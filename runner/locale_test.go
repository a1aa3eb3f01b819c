package runner_test

import (
	"strings"
	"testing"

	"github.com/labmesh/labmesh"
	"github.com/labmesh/labmesh/runner/suite"
)

func TestAChunkNamesTheLocaleThatItLacks(t *testing.T) {
	t.Parallel()
	needPytest(t)
	b := newBed(t)
	tree := map[string]string{"test_a.py": "import locale\ndef test_a(): locale.setlocale(locale.LC_ALL, '')\n"}
	a := b.attempt(t, tree, suite.Config{Framework: suite.Pytest, Cases: ids("test_a.py::test_a")})
	a.Task.Spec.Env = map[string]string{labmesh.LocaleVariable: "LANG=C LC_TIME=xx_XX.UTF-8"}
	if c := b.run(t, a); !c.outcome.OK || !strings.Contains(string(c.outcome.Result), "tests ran without LC_TIME=xx_XX.UTF-8") {
		t.Errorf("%s", c.outcome.Result)
	}
}
