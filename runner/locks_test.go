package runner_test

import (
	"crypto/rand"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"testing"

	"github.com/labmesh/labmesh/internal/must"
	"github.com/labmesh/labmesh/output"
	"github.com/labmesh/labmesh/runner/suite"
)

// takesLocks has the ways in which a suite asks for a lock.
const takesLocks = `import fcntl, os, time, unittest
kept = []
def gets(path="SHARED/device", take=fcntl.flock, how=fcntl.LOCK_NB):
    kept.append(open(path, "a"))
    try: return not take(kept[-1], fcntl.LOCK_EX | how)
    except OSError: return False
def until(name):
    while not os.path.exists("SHARED/" + name): time.sleep(0.01)
def say(name): open("SHARED/" + name, "w").close()
`

// TestWhoDoesWithoutALockRunsAgain, however it goes on: at home it would have got that.
func TestWhoDoesWithoutALockRunsAgain(t *testing.T) {
	t.Parallel()
	needPytest(t)
	if runtime.GOOS != "linux" {
		t.Skip("locks are followed on Linux")
	}
	const (
		holds = "#!/usr/bin/env python3\n" + takesLocks + `gets(); gets("SHARED/other", fcntl.lockf); say("held"); until("seen")
open(__import__("sys").argv[1], "w").write('<testsuite><testcase name="holds"/></testsuite>')
`
		test = "class T(unittest.TestCase):\n    def test_a(self):\n        "
		uses = test + "assert not has\n"
	)
	for name, c := range map[string]struct {
		framework suite.Framework
		text      string
		turns     bool
	}{
		"a test skips itself":     {suite.Unittest, "has = gets()\n" + test + "assert not has; self.skipTest('no camera')\n", true},
		"a condition is a string": {suite.Pytest, "import pytest\nhas = gets()\n@pytest.mark.skipif('not has', reason='no camera')\n" + uses, true},
		"a test is not there":     {suite.Pytest, "has = gets()\n" + uses + "if not has: del T.test_a\n", true},
		"a test does nothing":     {suite.Pytest, test + "assert not gets()\n", true},
		"by lockf":                {suite.Unittest, "has = gets('SHARED/other', fcntl.lockf)\n" + uses, true},
		"the import ends":         {suite.Unittest, "has = gets() or os._exit(1)\n" + uses, true},
		"one elsewhere is free":   {suite.Unittest, "has = gets(); os.makedirs('SHARED/d', exist_ok=True); gets('SHARED/d/log')\n" + uses, true},

		"it asks until it is free": {suite.Pytest, "while not gets(): say('seen'); time.sleep(0.05)\nhas = True\n" + uses, false},
		"it waits then":            {suite.Unittest, "has = gets() or say('seen') or gets(how=0)\n" + uses, false},
		"it takes the next":        {suite.Unittest, "has = gets() or gets('SHARED/device2')\n" + uses, false},
		"it has it itself":         {suite.Unittest, "has = gets('SHARED/own') and not gets('SHARED/own')\n" + uses, false},
		"its child has it":         {suite.Unittest, "import subprocess, sys\nchild = subprocess.Popen([sys.executable, '-c', 'import fcntl; fcntl.flock(f := open(\"l\", \"a\"), 2); print(flush=True); input()'], stdin=-1, stdout=-1)\nchild.stdout.readline()\nhas = not gets('l')\nchild.communicate(b'\\n')\n" + uses, false},
		"it has company at home":   {suite.Unittest, "os.environ['PYTEST_XDIST_WORKER'] = 'gw1'\nhas = not gets()\n" + uses, false},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			b, shared, id := newBed(t), t.TempDir(), rand.Text()
			fill := strings.NewReplacer("SHARED", shared).Replace
			holder := b.attempt(t, map[string]string{"holds": fill(holds)}, suite.Config{Suite: id, Framework: suite.Command, Command: ids("{file} {junit}"), Files: ids("holds")})
			a := b.attempt(t, map[string]string{"test_a.py": fill(takesLocks + c.text)}, suite.Config{Suite: id, Framework: c.framework, Cases: ids("test_a.py::T::test_a")})
			_, got, turns := b.beside(t, shared, holder, a, "was locked while")
			if got.verdicts() != "test_a.py::T::test_a failed\n" || turns != c.turns {
				t.Errorf("%s%s", got.verdicts(), a.Output.Excerpt(output.Stderr).Text)
			}
		})
	}
}

func TestWhoWaitsForMoreTestsEndsForWhoWaitsForItsTurn(t *testing.T) {
	t.Parallel()
	if runtime.GOOS != "linux" {
		t.Skip("locks are followed on Linux")
	}
	const tests = takesLocks + `claims = __import__("sys").modules["labmesh_claims"]
claims.PATIENCE_LEAST = claims.PATIENCE_MOST = 3600
has = gets()
say("held")
class T(unittest.TestCase):
    def test_a(self): assert has
`
	for _, where := range []string{"on its worker", "on another"} {
		t.Run(where, func(t *testing.T) {
			t.Parallel()
			b, shared, id := newBed(t), t.TempDir(), rand.Text()
			other := b
			if where == "on another" {
				other = newBed(t)
			}
			files := map[string]string{"test_a.py": strings.ReplaceAll(tests, "SHARED", shared)}
			holder := other.attempt(t, files, suite.Config{Suite: id, Framework: suite.Unittest, Share: &suite.Share{Parts: 1 << 30}})
			a := b.attempt(t, files, suite.Config{Suite: id, Framework: suite.Unittest, Cases: ids("test_a.py::T::test_a")})
			held, ended := make(chan chunk, 1), make(chan chunk, 1)
			go func() { held <- other.run(t, holder) }()
			until(t, func() bool { _, err := os.Stat(filepath.Join(shared, "held")); return err == nil })
			go func() { ended <- b.run(t, a) }()
			until(t, func() bool { return len(held)+len(ended) == 2 })
			if first, got := <-held, <-ended; !first.outcome.OK || got.verdicts() != "test_a.py::T::test_a passed\n" {
				t.Errorf("%+v\n%s", first.outcome, got.verdicts())
			}
			if told := must.Get(os.ReadFile(filepath.Join(holder.Tmp(), "labmesh-suite", "released")))(t); !strings.Contains(string(told), `"over":true`) {
				t.Errorf("it has ended, but was not told to: %q", told)
			}
		})
	}
}
