package runner_test

import (
	"testing"

	"github.com/labmesh/labmesh"
	"github.com/labmesh/labmesh/runner/suite"
)

// TestAGoProgramThatDiesFailsTheSuite although each of its tests passes.
func TestAGoProgramThatDiesFailsTheSuite(t *testing.T) {
	t.Parallel()
	if testing.Short() {
		t.Skip("TestGoSuite is the sample")
	}
	needProgram(t, "go")
	b := newBed(t)
	tree := map[string]string{
		"go.mod": "module example.com/top\n\ngo 1.21\n",
		"both/b_test.go": `package both
import ("sync/atomic"; "testing")
var begun, running atomic.Int32
func meet(t *testing.T) {
	begun.Add(1)
	t.Parallel()
	if running.Add(1) == 2 { go panic("side by side") }
	if begun.Load() == 2 { select {} }
}
func TestA(t *testing.T) { meet(t) }
func TestB(t *testing.T) { meet(t) }
`,
		"mute/m_test.go": `package mute
import ("os"; "testing")
func TestMain(m *testing.M) { m.Run(); os.Exit(3) }
func TestA(t *testing.T)    { os.Stdout, _ = os.Create(os.DevNull) }
`,
	}
	cases := []string{"./both::TestA", "./both::TestB", "./mute::TestA"}
	c := b.run(t, b.attempt(t, tree, suite.Config{Framework: suite.Go, Cases: cases, Args: []string{"-parallel=2"}}))
	for _, id := range cases {
		c.want(t, id, labmesh.TestPassed, "")
	}
	c.want(t, "./both::", labmesh.TestError, "panic: side by side")
	c.want(t, "./mute::", labmesh.TestError, "and then it failed")
}
