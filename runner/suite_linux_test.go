package runner_test

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/labmesh/labmesh"
	"github.com/labmesh/labmesh/runner"
	"github.com/labmesh/labmesh/runner/suite"
)

// inSandboxes runs a test in each sandbox that there is here.
func inSandboxes(t *testing.T, run func(b *bed, level labmesh.Sandbox)) {
	_, absent, _ := box(t).Probe(t.Context())
	for _, level := range labmesh.Sandboxes() {
		if absent[level] != "" {
			t.Logf("no sandbox %s here: %s", level, absent[level])
			continue
		}
		run(newBed(t, runner.In(box(t))), level)
	}
}

func TestPytestInSandboxes(t *testing.T) {
	t.Parallel()
	needPytest(t)
	if strings.HasPrefix(pythonWithPytest(), "/tmp/") {
		t.Skip("bubblewrap has a /tmp of its own, without", pythonWithPytest())
	}
	inSandboxes(t, func(b *bed, level labmesh.Sandbox) {
		a := b.attempt(t, map[string]string{"test_a.py": "import os\ndef test_1(tmp_path): (tmp_path / 'x').write_text('y')\ndef test_dies(): os.kill(os.getpid(), 11)\ndef test_2(): open('made', 'w').close()\n"},
			suite.Config{Framework: suite.Pytest, CaseTimeout: 20, Cases: ids("test_a.py::test_1 test_a.py::test_dies test_a.py::test_2")})
		a.Task.Spec.Requirements.Sandbox = level
		if c := b.run(t, a); c.verdicts() != "test_a.py::test_1 passed\ntest_a.py::test_dies crashed\ntest_a.py::test_2 passed\n" {
			t.Errorf("%s: %+v\n%s%+v", level, c.outcome, c.verdicts(), c.cases)
		} else {
			c.want(t, "test_a.py::test_dies", labmesh.TestCrashed, "SIGSEGV")
		}
	})
}

func TestGoInSandboxes(t *testing.T) {
	t.Parallel()
	needProgram(t, "go")
	if testing.Short() {
		t.Skip("it compiles the standard library first")
	}
	inSandboxes(t, func(b *bed, level labmesh.Sandbox) {
		b.within = 3 * time.Minute
		for _, conf := range []suite.Config{{Framework: suite.Go, Collect: true}, {Framework: suite.Go, Cases: []string{"./sub::TestS"}}} {
			a := b.attempt(t, goTree, conf)
			a.Task.Spec.Requirements.Sandbox = level
			c := b.run(t, a)
			if conf.Collect && !slices.ContainsFunc(c.collected, func(l collected) bool { return l.ID == "./sub::TestS" }) {
				t.Errorf("%s: collected %+v; %+v", level, c.collected, c.outcome)
			}
			if !conf.Collect && c.verdicts() != "./sub::TestS passed\n" {
				t.Errorf("%s: %+v\n%s%+v", level, c.outcome, c.verdicts(), c.cases)
			}
		}
	})
}
