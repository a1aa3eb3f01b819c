package runner_test

import (
	"context"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/labmesh/labmesh/runner/suite"
	"github.com/labmesh/labmesh/worker"
)

// cleansUp takes longer for that than a program has that is to be killed.
const cleansUp = `
import time, unittest
def say(what): open(what, "w").close()
def tearDownModule():
    say("ready")
    time.sleep(1.5)
    say("removed")
class A(unittest.TestCase):
    def test_fails(self): self.fail()
    def test_waits(self):
        say("ready")
        for _ in range(600): time.sleep(.1)
    def test_z(self): pass
`

// TestACancelledChunkTearsDown what its tests had: a container or a database would stay on the worker.
func TestACancelledChunkTearsDown(t *testing.T) {
	t.Parallel()
	needPytest(t)
	for _, c := range []struct {
		framework   suite.Framework
		first, want string
	}{{suite.Pytest, "test_waits", ""}, {suite.Unittest, "test_waits", ""}, {suite.Pytest, "test_fails", "test_a.py::A::test_fails failed"}} {
		t.Run(string(c.framework)+" "+c.first, func(t *testing.T) {
			t.Parallel()
			b := newBed(t)
			ctx, cancel := context.WithCancelCause(t.Context())
			defer cancel(nil)
			a := b.attempt(t, map[string]string{"test_a.py": cleansUp}, suite.Config{Framework: c.framework, FailFast: true, Cases: ids("test_a.py::A::" + c.first + " test_a.py::A::test_z")})
			there := func(name string) bool { _, err := os.Stat(filepath.Join(a.Work(), name)); return err == nil }
			go func() {
				for tick := time.Tick(10 * time.Millisecond); ctx.Err() == nil && !there("ready"); {
					<-tick
				}
				cancel(worker.ErrCancelled)
			}()
			b.ctx = ctx
			if ran := b.run(t, a); !there("removed") || strings.TrimSpace(ran.verdicts()) != c.want {
				t.Errorf("removed: %t\n%s%s", there("removed"), ran.verdicts(), ran.outcome.Error)
			}
		})
	}
}
