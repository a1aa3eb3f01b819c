package runner_test

import (
	"crypto/rand"
	"net"
	"os"
	"path/filepath"
	"runtime"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/labmesh/labmesh"
	"github.com/labmesh/labmesh/internal/must"
	"github.com/labmesh/labmesh/junit"
	"github.com/labmesh/labmesh/output"
	"github.com/labmesh/labmesh/process"
	"github.com/labmesh/labmesh/runner/suite"
	"github.com/labmesh/labmesh/worker"
)

// holdsPort has a port until another program has found it in use. It says so by a file, and learns of that by another.
const holdsPort = `#!/usr/bin/env python3
import os, socket, sys, time
s = socket.socket()
s.bind(("127.0.0.1", PORT))
s.listen()
open("SHARED/held", "w").close()
while not os.path.exists("SHARED/seen"): time.sleep(0.01)
time.sleep(1)  # the other must wait, not try again
open(sys.argv[1], "w").write('<testsuite><testcase name="holds"/></testsuite>')
`

const bindsInPython = `import socket, threading, time, unittest
def bind():
    s = socket.socket()
    s.bind(("127.0.0.1", PORT))
    return s
class T(unittest.TestCase):
    def test_1(self): T.before = True
    def test_2(self): assert 0
    def test_3(self):
        assert T.before
`

const bindsInGo = `package p
import ("log"; "net"; "testing")
var before bool
func bind() net.Listener { l, err := net.Listen("tcp", "127.0.0.1:PORT"); if err != nil { log.Print(err); return nil }; return l }
func Test1(t *testing.T) { before = true }
func Test2(t *testing.T) { t.Fail() }
func Test3(t *testing.T) { t.Run("a", func(*testing.T) {}); if !before { t.Fatal() }
`

// sideBySide are tests that end their program when both run.
const sideBySide = `package p
import ("log"; "sync/atomic"; "testing"; "time")
var n atomic.Int32
func both(t *testing.T) { t.Parallel(); if n.Add(1) > 1 { log.Fatal("address in use") }; time.Sleep(time.Second) }
func TestA(t *testing.T) { both(t) }
func TestB(t *testing.T) { both(t) }
`

// TestProgramsThatNeedOnePortTakeTurns: each test ends as it does where the suite has the machine to itself.
func TestProgramsThatNeedOnePortTakeTurns(t *testing.T) {
	t.Parallel()
	needPytest(t)
	needProgram(t, "go")
	const (
		inPython = "test_a.py::T::test_1 passed\ntest_a.py::T::test_2 failed\ntest_a.py::T::test_3 "
		inGo     = ".::Test1 passed\n.::Test2 failed\n.::Test3/a passed\n.::Test3 "
		quiet    = "        got = []\n        threading.Thread(target=lambda: got.append(bind())).start()\n        while not got: time.sleep(0.01)\n"
		looks    = "        if not socket.socket().connect_ex(('127.0.0.1', PORT)): print('Port PORT not free on 127.0.0.1.'); __import__('os')._exit(70)\n"
		taken    = "if not socket.socket().connect_ex(('127.0.0.1', PORT)): "
		locks    = "import fcntl, socket\n" + taken + "fcntl.flock(a := open('l', 'w'), fcntl.LOCK_EX); fcntl.flock(open('l'), fcntl.LOCK_EX | fcntl.LOCK_NB)\n"
		child    = `import subprocess, sys; T.before = not subprocess.call([sys.executable, "-c", "import socket; socket.socket().bind(('127.0.0.1', PORT))"])`
		command  = "#!/bin/sh\npython3 -c 'import socket; socket.socket().bind((\"127.0.0.1\", PORT))' && echo '<testsuite><testcase name=\"a\"/></testsuite>' >$1"
	)
	python, goCases := ids("test_a.py::T::test_1 test_a.py::T::test_2 test_a.py::T::test_3"), ids(".::Test1 .::Test2 .::Test3")
	for name, c := range map[string]struct {
		conf       suite.Config
		file, text string
		want       string
	}{
		"pytest":                         {suite.Config{Framework: suite.Pytest, Cases: python}, "test_a.py", bindsInPython + "        bind().close()\n", inPython + "passed\n"},
		"another worker":                 {suite.Config{Framework: suite.Pytest, Cases: python}, "test_a.py", bindsInPython + "        bind().close()\n", inPython + "passed\n"},
		"another suite":                  {suite.Config{Framework: suite.Pytest, Cases: python}, "test_a.py", bindsInPython + "        bind().close()\n", inPython + "passed\n"},
		"another worker, in Go":          {suite.Config{Framework: suite.Go, Cases: goCases}, "a_test.go", bindsInGo + "if bind() == nil { log.Fatal() } }", inGo + "passed\n"},
		"it looks first, and ends":       {suite.Config{Framework: suite.Pytest, Cases: python}, "test_a.py", bindsInPython + looks, inPython + "passed\n"},
		"memory":                         {suite.Config{Framework: suite.Pytest, Cases: python}, "test_a.py", bindsInPython + "        if not socket.socket().connect_ex(('127.0.0.1', PORT)): raise MemoryError\n", inPython + "passed\n"},
		"memory, as a file is imported":  {suite.Config{Framework: suite.Unittest, Cases: python}, "test_a.py", bindsInPython + taken + "raise MemoryError\n", inPython + "passed\n"},
		"a share":                        {suite.Config{Framework: suite.Pytest, Share: &suite.Share{Parts: 1}}, "test_a.py", bindsInPython + "        bind().close()\n", inPython + "passed\n"},
		"a thread that dies of it":       {suite.Config{Framework: suite.Unittest, Cases: python}, "test_a.py", bindsInPython + quiet, inPython + "passed\n"},
		"a server that said so before":   {suite.Config{Framework: suite.Pytest, Cases: python}, "test_a.py", strings.Replace(bindsInPython, "T.before = True", child, 1), inPython + "passed\n"},
		"as a file is imported":          {suite.Config{Framework: suite.Unittest, Cases: python}, "test_a.py", bindsInPython + "bind()\n", inPython + "passed\n"},
		"a lock, as a file is imported":  {suite.Config{Framework: suite.Pytest, Cases: python}, "test_a.py", bindsInPython + locks, inPython + "passed\n"},
		"a lock, in a share":             {suite.Config{Framework: suite.Unittest, Share: &suite.Share{Parts: 1}}, "test_a.py", bindsInPython + locks, ""},
		"a lock, in a conftest.py":       {suite.Config{Framework: suite.Pytest, Cases: python}, "conftest.py", locks, inPython + "passed\n"},
		"a path, as a file is imported":  {suite.Config{Framework: suite.Unittest, Cases: python}, "test_a.py", bindsInPython + taken + "raise FileExistsError(17, 'File exists', '/var/lib/app')\n", inPython + "passed\n"},
		"a file that skips itself":       {suite.Config{Framework: suite.Unittest, Cases: python}, "test_a.py", bindsInPython + taken + "raise unittest.SkipTest('the camera is busy')\n", inPython + "passed\n"},
		"an end that fails alone too":    {suite.Config{Framework: suite.Unittest, Cases: ids("test_a.py::T::test_1")}, "test_a.py", bindsInPython + "import atexit, os; atexit.register(lambda: (print('address in use'), os._exit(3)))\n", "test_a.py::T::test_1 passed\nunittest:: error\n"},
		"a failure that is expected":     {suite.Config{Framework: suite.Pytest, Cases: python}, "test_a.py", strings.Replace(bindsInPython, "    def test_3", "    @__import__('pytest').mark.xfail\n    def test_3", 1) + "        " + child + "; assert T.before\n", inPython + "xpassed\n"},
		"it prints so, and skips itself": {suite.Config{Framework: suite.Pytest, Cases: python}, "test_a.py", bindsInPython + "        " + child + "\n        if not T.before: self.skipTest('no server')\n", inPython + "passed\n"},
		"a port of its own":              {suite.Config{Framework: suite.Pytest, Cases: python}, "test_a.py", bindsInPython + "        s = bind()\n        bind()\n", inPython + "failed\n"},
		"go":                             {suite.Config{Framework: suite.Go, Cases: goCases}, "a_test.go", bindsInGo + "if bind() == nil { t.Fail() } }", inGo + "passed\n"},
		"go skips itself":                {suite.Config{Framework: suite.Go, Cases: goCases}, "a_test.go", bindsInGo + `l, err := net.Listen("tcp", "127.0.0.1:PORT"); if l == nil { t.Skip(err) } }`, inGo + "passed\n"},
		"it skips itself alone too":      {suite.Config{Framework: suite.Unittest, Cases: python}, "test_a.py", bindsInPython + "        self.skipTest('the camera is busy')\n", inPython + "skipped\n"},
		"go ends its program":            {suite.Config{Framework: suite.Go, Cases: goCases}, "a_test.go", bindsInGo + "if bind() == nil { log.Fatal() } }", inGo + "passed\n"},
		"go said so before":              {suite.Config{Framework: suite.Go, Cases: goCases}, "a_test.go", strings.Replace(bindsInGo, "before = true", "before = bind() != nil", 1) + "}", inGo + "passed\n"},
		"go fails alone too":             {suite.Config{Framework: suite.Go, Cases: ids(".::Test1")}, "a_test.go", bindsInGo + "}\nfunc TestMain(m *testing.M) { m.Run(); log.Fatal(`address in use`) }", ".::Test1 passed\n.:: error\n"},
		"go dies side by side":           {suite.Config{Framework: suite.Go, Args: ids("-parallel=2"), Cases: ids(".::TestA .::TestB")}, "a_test.go", sideBySide, ".::TestA passed\n.::TestB passed\n.:: error\n"},
		"go, with a package that fell":   {suite.Config{Framework: suite.Go, Cases: append(ids("./a::TestA ./b::TestA"), goCases...)}, "a_test.go", bindsInGo + `if l, _ := net.Listen("tcp", "127.0.0.1:PORT"); l == nil { log.Fatal("fatal error: runtime: out of memory") } }`, "./a::TestA passed\n" + strings.Replace(inGo, ".::Test3/a", "./b::TestA error\n.::Test3/a", 1) + "passed\n"},
		"go has it itself":               {suite.Config{Framework: suite.Go, Cases: goCases}, "a_test.go", bindsInGo + "if l := bind(); bind() == nil { t.Error(l) } }", inGo + "failed\n"},
		"a command that skips":           {suite.Config{Framework: suite.Command, Command: ids("{file} {junit}"), Files: ids("a.sh")}, "a.sh", strings.Replace(command, " && ", " 2>/dev/null && ", 1) + ` || echo '<testsuite><testcase name="a"><skipped message="could not start it"/></testcase></testsuite>' >$1`, "a.sh::a passed\n"},
		"a command lacks memory":         {suite.Config{Framework: suite.Command, Command: ids("{file} {junit}"), Files: ids("a.sh")}, "a.sh", strings.Replace(command, " && ", " 2>/dev/null && ", 1) + ` || echo '<testsuite><testcase name="a"><skipped message="not enough memory"/></testcase></testsuite>' >$1`, "a.sh::a passed\n"},
		"a command":                      {suite.Config{Framework: suite.Command, Command: ids("{file} {junit}"), Files: ids("a.sh")}, "a.sh", command, "a.sh::a passed\n"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			b, shared := newBed(t), t.TempDir()
			fill := strings.NewReplacer("PORT", freePort(t), "SHARED", shared).Replace
			c.conf.Suite = rand.Text()
			other := b
			if strings.HasPrefix(name, "another worker") {
				other = newBed(t)
			}
			holder := other.attempt(t, map[string]string{"holds": fill(holdsPort)}, suite.Config{Suite: c.conf.Suite, Framework: suite.Command, Command: ids("{file} {junit}"), Files: ids("holds")})
			files := map[string]string{"go.mod": goTree["go.mod"], "test_a.py": fill(bindsInPython)}
			files[c.file] = fill(c.text)
			files["a/a_test.go"] = "package a\nimport \"testing\"\nfunc TestA(*testing.T) {}\n"
			files["b/a_test.go"] = files["a/a_test.go"] + "func init() { panic(1) }\n"
			a := b.attempt(t, files, c.conf)
			if name == "another suite" {
				c.conf.Suite = rand.Text()
				a = b.attempt(t, map[string]string{c.file: fill(c.text)}, c.conf)
				a.Task.Spec.Labels = map[string]string{"repository": "r"}
				holder.Task.Spec.Labels = a.Task.Spec.Labels
			}
			held, ended := make(chan chunk), make(chan chunk)
			go func() { held <- other.run(t, holder) }()
			until(t, func() bool { _, err := os.Stat(filepath.Join(shared, "held")); return err == nil })
			go func() { ended <- b.run(t, a) }()
			until(t, func() bool { return strings.Contains(a.Output.Excerpt(output.Stderr).Text, "they take turns") })
			must.Do(t, os.WriteFile(filepath.Join(shared, "seen"), nil, 0o600))
			if first, got := <-held, <-ended; !first.outcome.OK || got.verdicts() != c.want || strings.Count(a.Output.Excerpt(output.Stderr).Text, "they take turns") != 1 {
				t.Errorf("%s%s%+v", first.verdicts(), got.verdicts(), got.outcome)
			}
			if name != "pytest" {
				return
			}
			for _, when := range []string{"after", "before"} {
				var again []string
				a.Output = output.New(t.TempDir())
				a.Record = func(cases []labmesh.TestCase) {
					again = append(again, idOf(cases[0])+" "+string(cases[0].Verdict)+"\n")
				}
				_, err := suite.Run(t.Context(), &replayed{exits: []process.Exit{{Code: -1, Signal: 15, Stopped: true}, {Code: 1}}}, a, c.conf)
				if err != nil || strings.Join(again, "") != c.want {
					t.Errorf("the worker ended %s it heard of the port: %v, %v", when, again, err)
				}
				must.Do(t, os.Truncate(filepath.Join(a.Tmp(), "labmesh-suite", "turn.0"), 0))
			}
		})
	}
}

// TestAChunkThatMayGivesWay: it ends while the other program has the port, unless nobody would miss a case of it.
func TestAChunkThatMayGivesWay(t *testing.T) {
	t.Parallel()
	const hidden = "        assert 'MESH_TEST_GIVE_WAY' not in __import__('os').environ\n"
	for name, c := range map[string]struct {
		try     int
		text    string
		before  string
		gaveWay bool
	}{
		"in a test":             {1, "        bind().close()\n", "1", true},
		"in a retry":            {2, "        bind().close()\n" + hidden, "1", false},
		"after a failure":       {1, "        try: bind().close()\n        except OSError: time.sleep(60)\n", "2", false},
		"as a file is imported": {1, hidden + "bind()\n", "1", false},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			b, shared, id := newBed(t), t.TempDir(), rand.Text()
			fill := strings.NewReplacer("PORT", freePort(t), "SHARED", shared).Replace
			holder := b.attempt(t, map[string]string{"holds": fill(holdsPort)}, suite.Config{Suite: id, Framework: suite.Command, Command: ids("{file} {junit}"), Files: ids("holds")})
			a := b.attempt(t, map[string]string{"test_a.py": fill(bindsInPython + c.text + "T.before = True\n")},
				suite.Config{Suite: id, Framework: suite.Unittest, Try: c.try, Cases: ids("test_a.py::T::test_" + c.before + " test_a.py::T::test_3")})
			a.Task.Spec.Env = map[string]string{labmesh.GiveWayVariable: "1"}
			held, ended := make(chan chunk), make(chan chunk, 1)
			go func() { held <- b.run(t, holder) }()
			until(t, func() bool { _, err := os.Stat(filepath.Join(shared, "held")); return err == nil })
			go func() { ended <- b.run(t, a) }()
			until(t, func() bool {
				return strings.Contains(a.Output.Excerpt(output.Stderr).Text, "they take turns") && (!c.gaveWay || len(ended) > 0)
			})
			must.Do(t, os.WriteFile(filepath.Join(shared, "seen"), nil, 0o600))
			<-held
			got := <-ended
			if strings.Contains(string(got.outcome.Result), `"gave_way":true`) != c.gaveWay || strings.Contains(got.verdicts(), "test_3 passed") == c.gaveWay {
				t.Errorf("%s%s", got.verdicts(), got.outcome.Result)
			}
		})
	}
}

// TestWhoCountsUpToAFreePortNeedsNoTurn: it runs to its end while the other program has the first.
func TestWhoCountsUpToAFreePortNeedsNoTurn(t *testing.T) {
	t.Parallel()
	b, shared := newBed(t), t.TempDir()
	l := must.Get(new(net.ListenConfig).Listen(t.Context(), "tcp", "127.0.0.1:0"))(t)
	defer l.Close()
	_, port, _ := net.SplitHostPort(l.Addr().String())
	holds := strings.NewReplacer("PORT", "0", "SHARED", shared).Replace(holdsPort)
	other := b.attempt(t, map[string]string{"holds": holds}, suite.Config{Suite: "s", Framework: suite.Command, Command: ids("{file} {junit}"), Files: ids("holds")})
	held := make(chan chunk)
	go func() { held <- b.run(t, other) }()
	until(t, func() bool { _, err := os.Stat(filepath.Join(shared, "held")); return err == nil })
	c := b.run(t, b.attempt(t, map[string]string{"test_a.py": `import contextlib, socket, unittest
class T(unittest.TestCase):
    def test_a(self):
        for port in range(` + port + `, 65536):
            with contextlib.suppress(OSError), socket.socket() as s:
                return s.bind(("127.0.0.1", port))
`}, suite.Config{Suite: "s", Framework: suite.Unittest, Cases: ids("test_a.py::T::test_a")}))
	must.Do(t, os.WriteFile(filepath.Join(shared, "seen"), nil, 0o600))
	if <-held; !c.outcome.OK || strings.Contains(string(c.outcome.Result), "take turns") {
		t.Errorf("%s", c.outcome.Result)
	}
}

// TestAPortThatOthersHaveFailsATestAtOnce: no program of the suite can have had it.
func TestAPortThatOthersHaveFailsATestAtOnce(t *testing.T) {
	t.Parallel()
	needPytest(t)
	l := must.Get(new(net.ListenConfig).Listen(t.Context(), "tcp", "127.0.0.1:0"))(t)
	defer l.Close()
	_, port, _ := net.SplitHostPort(l.Addr().String())
	tree := map[string]string{"test_a.py": strings.ReplaceAll(bindsInPython, "PORT", port) + "        bind()\n"}
	c := runChunk(t, tree, suite.Config{Suite: rand.Text(), Framework: suite.Pytest, Cases: ids("test_a.py::T::test_1 test_a.py::T::test_3")})
	c.want(t, "test_a.py::T::test_3", labmesh.TestFailed, "already in use")
	if strings.Contains(string(c.outcome.Result), "take turns") {
		t.Errorf("%s", c.outcome.Result)
	}
}

// TestAFailureSaysThatMemoryRanOut, for whoever runs the suite, unless the task has a limit of its own.
func TestAFailureSaysThatMemoryRanOut(t *testing.T) {
	t.Parallel()
	for _, limits := range []*labmesh.Limits{nil, {MemoryGB: 4}} {
		b := newBed(t)
		a := b.attempt(t, map[string]string{"test_a.py": bindsInPython + "        bytearray(1 << 60)\n"},
			suite.Config{Suite: rand.Text(), Framework: suite.Unittest, Cases: ids("test_a.py::T::test_1 test_a.py::T::test_3")})
		a.Task.Spec.Limits = limits
		if c := b.run(t, a); len(c.cases) != 2 || strings.HasSuffix(c.cases["test_a.py::T::test_3"].Message, "\n--- this worker ran out of memory ---") != (limits == nil) {
			t.Errorf("%+v: %+v %+v", limits, c.cases, c.outcome)
		}
	}
}

// TestToWatchPortsChangesNothingElse: a suite may have modules with the names of socket and of what that imports.
func TestToWatchPortsChangesNothingElse(t *testing.T) {
	t.Parallel()
	needPytest(t)
	const test = "import unittest, socket\nclass T(unittest.TestCase):\n    def test_a(self): "
	for name, tree := range map[string]map[string]string{
		"its own": {"socket.py": "mine = True\n", "test_a.py": test + "assert socket.mine\n"},
		"a traceback": {"test_a.py": test + "\n        try: socket.socket().connect(('127.0.0.1', 0))\n" +
			"        except OSError as e: assert not e.__traceback__.tb_next or __import__('sys').version_info < (3, 11)\n"},
		"Python's": {"test_a.py": test + "assert socket.socket.bind.__doc__; self.assertRaises(TypeError, socket.socket().bind, address=('127.0.0.1', 0))\n"},
	} {
		if c := runChunk(t, tree, suite.Config{Framework: suite.Unittest, Cases: ids("test_a.py::T::test_a")}); !c.outcome.OK {
			t.Errorf("%s: %+v", name, c.cases)
		}
	}
}

// portsGiven counts the ports of freePort.
var portsGiven atomic.Int32

// freePort is one that nothing has, below those that the system gives out by itself.
func freePort(t *testing.T) string {
	t.Helper()
	for {
		port := strconv.Itoa(12_000 + os.Getpid()%400*16 + int(portsGiven.Add(1)))
		if l, err := new(net.ListenConfig).Listen(t.Context(), "tcp", "127.0.0.1:"+port); err == nil {
			must.Do(t, l.Close())
			return port
		}
	}
}

// beside runs a while holder has something, which that says by the file "held" in shared and gives up at "seen".
// It reports whether a has said these words.
func (b *bed) beside(t *testing.T, shared string, holder, a worker.Attempt, words string) (first, got chunk, said bool) {
	t.Helper()
	held, ended := make(chan chunk), make(chan chunk, 1)
	go func() { held <- b.run(t, holder) }()
	until(t, func() bool { _, err := os.Stat(filepath.Join(shared, "held")); return err == nil })
	go func() { ended <- b.run(t, a) }()
	says := func() bool { return strings.Contains(a.Output.Excerpt(output.Stderr).Text, words) }
	until(t, func() bool { return len(ended) > 0 || says() })
	must.Do(t, os.WriteFile(filepath.Join(shared, "seen"), nil, 0o600))
	first, got = <-held, <-ended
	return first, got, says()
}

// until waits for something to hold.
func until(t *testing.T, holds func() bool) {
	t.Helper()
	tick := time.NewTicker(10 * time.Millisecond)
	defer tick.Stop()
	for end := time.Now().Add(time.Minute); !holds(); <-tick.C {
		if time.Now().After(end) {
			t.Error("it did not come about")
			return
		}
	}
}

// TestWhoReachesThePortOfAnotherInterpreterRunsAgain, also where it does not say why it gave up.
func TestWhoReachesThePortOfAnotherInterpreterRunsAgain(t *testing.T) {
	t.Parallel()
	if runtime.GOOS != "linux" {
		t.Skip("there are no abstract sockets")
	}
	const test = "import os, socket, time, unittest\nclass T(unittest.TestCase):\n    def test_a(self):\n        s = socket.socket()\n"
	const holds = test + `        s.bind(("127.0.0.1", PORT)); s.listen(); time.sleep(0.5); open("SHARED/held", "w").close()
        while not os.path.exists("SHARED/seen"): time.sleep(0.01)`
	inChild := strings.Replace(holds, "s.bind(", "pid = os.fork()\n        if pid: return os.waitpid(pid, 0) and None\n        s.bind(", 1) + "\n        os._exit(0)"
	for gives, holds := range map[string]string{"os._exit(70)": holds, "self.skipTest('busy')": holds, "assert 0": holds, "self.fail('a child has it')": inChild} {
		t.Run(gives, func(t *testing.T) {
			t.Parallel()
			b, shared := newBed(t), t.TempDir()
			fill := strings.NewReplacer("PORT", freePort(t), "SHARED", shared).Replace
			conf := suite.Config{Suite: rand.Text(), Framework: suite.Unittest, Cases: ids("test_a.py::T::test_a")}
			holder := b.attempt(t, map[string]string{"test_a.py": fill(holds)}, conf)
			a := b.attempt(t, map[string]string{"test_a.py": fill(test + "        if not s.connect_ex(('localhost', PORT)): " + gives)}, conf)
			held, ended := make(chan chunk), make(chan chunk, 1)
			go func() { held <- b.run(t, holder) }()
			until(t, func() bool { _, err := os.Stat(filepath.Join(shared, "held")); return err == nil })
			go func() { ended <- b.run(t, a) }()
			until(t, func() bool {
				return len(ended) > 0 || strings.Contains(a.Output.Excerpt(output.Stderr).Text, "they take turns")
			})
			must.Do(t, os.WriteFile(filepath.Join(shared, "seen"), nil, 0o600))
			if first, got := <-held, <-ended; !first.outcome.OK || got.verdicts() != "test_a.py::T::test_a passed\n" {
				t.Error(first.verdicts(), got.verdicts())
			}
		})
	}
}

// TestWhoLooksForAFreePortNeedsNoTurn: ports that are drawn at random are now and then those of closed connections.
func TestWhoLooksForAFreePortNeedsNoTurn(t *testing.T) {
	t.Parallel()
	const test = `import socket, unittest
class T(unittest.TestCase):
    def test_a(self):
        s = socket.socket()
        try: s.bind(("127.0.0.1", PORT))
        except OSError: `
	for then, turns := range map[string]bool{
		`socket.socket().bind(("127.0.0.2", PORT - 1))`: false,
		`s.bind(("127.0.0.1", 0))`:                      false, `socket.socket().bind(("127.0.0.1", 0))`: true,
	} {
		t.Run(then, func(t *testing.T) {
			t.Parallel()
			if runtime.GOOS != "linux" {
				t.Skip("loopback has one address")
			}
			b, shared := newBed(t), t.TempDir()
			fill := strings.NewReplacer("PORT", freePort(t), "SHARED", shared).Replace
			conf := suite.Config{Suite: rand.Text(), Framework: suite.Unittest, Cases: ids("test_a.py::T::test_a")}
			holder := b.attempt(t, map[string]string{"holds": fill(holdsPort)}, suite.Config{Suite: conf.Suite, Framework: suite.Command, Command: ids("{file} {junit}"), Files: ids("holds")})
			a := b.attempt(t, map[string]string{"test_a.py": fill(test + then)}, conf)
			first, got, said := b.beside(t, shared, holder, a, "they take turns")
			if !first.outcome.OK || !got.outcome.OK || said != turns {
				t.Errorf("%s%sthey take turns: %v", first.verdicts(), got.verdicts(), said)
			}
		})
	}
}

// TestWhoLosesTheServerOfAnotherInterpreterRunsAgain: its own could not start, and nobody has heard of that.
func TestWhoLosesTheServerOfAnotherInterpreterRunsAgain(t *testing.T) {
	t.Parallel()
	if runtime.GOOS != "linux" {
		t.Skip("there are no abstract sockets")
	}
	const test = `import os, socket, subprocess, sys, time, unittest
def wait(name):
    while not os.path.exists("SHARED/" + name): time.sleep(0.01)
def say(name):
    time.sleep(0.5); open("SHARED/" + name, "w").close()
class T(unittest.TestCase):
    def setUp(self):
        self.server = subprocess.Popen([sys.executable, "-m", "http.server", "-b", "127.0.0.1", "PORT"], stderr=subprocess.DEVNULL)
        self.addCleanup(self.server.kill)
        while socket.socket().connect_ex(("127.0.0.1", PORT)): time.sleep(0.01)
    def test_a(self): `
	b, shared := newBed(t), t.TempDir()
	fill := strings.NewReplacer("PORT", freePort(t), "SHARED", shared).Replace
	conf := suite.Config{Suite: rand.Text(), Framework: suite.Unittest, Cases: ids("test_a.py::T::test_a")}
	first := b.attempt(t, map[string]string{"test_a.py": fill(test + `say("up"); wait("met"); self.server.kill(); say("down")`)}, conf)
	second := b.attempt(t, map[string]string{"test_a.py": fill(test +
		`os.path.exists("SHARED/met") or self.server.wait(); say("met"); wait("down"); socket.create_connection(("127.0.0.1", PORT))`)}, conf)
	ended := make(chan chunk)
	go func() { ended <- b.run(t, first) }()
	until(t, func() bool { _, err := os.Stat(filepath.Join(shared, "up")); return err == nil })
	if got, other := b.run(t, second), <-ended; !other.outcome.OK || !got.outcome.OK || !strings.Contains(string(got.outcome.Result), "take turns") {
		t.Errorf("%+v %+v", other.cases, got.cases)
	}
}

// TestAFailureNamesTheServerThatOthersUse: nothing else says that they may have changed its data.
func TestAFailureNamesTheServerThatOthersUse(t *testing.T) {
	t.Parallel()
	if runtime.GOOS != "linux" {
		t.Skip("there are no abstract sockets")
	}
	l := must.Get(new(net.ListenConfig).Listen(t.Context(), "tcp", "127.0.0.1:0"))(t)
	defer l.Close()
	_, port, _ := net.SplitHostPort(l.Addr().String())
	const test = `import os, socket, time, unittest
class T(unittest.TestCase):
    def test_a(self):
        socket.create_connection(("127.0.0.1", PORT)).close()
        `
	b, shared := newBed(t), t.TempDir()
	fill := strings.NewReplacer("PORT", port, "SHARED", shared).Replace
	conf := suite.Config{Suite: rand.Text(), Framework: suite.Unittest, Cases: ids("test_a.py::T::test_a")}
	fails := func() string {
		return b.run(t, b.attempt(t, map[string]string{"test_a.py": fill(test + "assert 0, 'no such key'")}, conf)).cases["test_a.py::T::test_a"].Message
	}
	if alone := fails(); strings.Contains(alone, "other tests") {
		t.Error(alone)
	}
	other := b.attempt(t, map[string]string{"test_a.py": fill(test + `open("SHARED/up", "w").close()
        while not os.path.exists("SHARED/seen"): time.sleep(0.01)`)}, conf)
	ended := make(chan chunk)
	go func() { ended <- b.run(t, other) }()
	until(t, func() bool { _, err := os.Stat(filepath.Join(shared, "up")); return err == nil })
	until(t, func() bool { // word of the other's connection may come a moment later
		message := fails()
		return strings.Contains(message, "the server at port "+port) && junit.Reason(message) == "AssertionError: no such key"
	})
	must.Do(t, os.WriteFile(filepath.Join(shared, "seen"), nil, 0o600))
	<-ended
}

// TestWhoFailsAtAServerThatOtherTestsStartedRunsAgain: each interpreter meant to have its own, and the second could not start.
func TestWhoFailsAtAServerThatOtherTestsStartedRunsAgain(t *testing.T) {
	t.Parallel()
	if runtime.GOOS != "linux" {
		t.Skip("there are no abstract sockets")
	}
	const test = `import os, socket, subprocess, sys, time, unittest
class T(unittest.TestCase):
    def test_a(self):
        server = subprocess.Popen([LAUNCHER sys.executable, "-m", "http.server", ARGUMENTS], stderr=subprocess.DEVNULL)
        self.addCleanup(server.wait); self.addCleanup(server.kill)
        while MISSING: time.sleep(0.01)
        `
	for name, c := range map[string]struct{ arguments, missing, launcher string }{
		"Python connects":  {`"-b", "127.0.0.1", "PORT"`, `socket.socket().connect_ex(("127.0.0.1", PORT))`, ""},
		"a child connects": {`"PORT", "-b", "127.0.0.1"`, `subprocess.call([sys.executable, "-c", "import socket; exit(socket.socket().connect_ex(('127.0.0.1', PORT)))"])`, ""},
		"it is a daemon":   {`"-b", "127.0.0.1", "PORT"`, `socket.socket().connect_ex(("127.0.0.1", PORT))`, `"sh", "-c", '"$@" &', "sh",`},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			b, shared := newBed(t), t.TempDir()
			test := strings.NewReplacer("ARGUMENTS", c.arguments, "MISSING", c.missing, "LAUNCHER", c.launcher).Replace(test)
			fill := strings.NewReplacer("PORT", freePort(t), "SHARED", shared).Replace
			conf := suite.Config{Suite: rand.Text(), Framework: suite.Unittest, Cases: ids("test_a.py::T::test_a")}
			first := b.attempt(t, map[string]string{"test_a.py": fill(test + `time.sleep(0.5); open("SHARED/up", "w").close()
        while not os.path.exists("SHARED/seen"): time.sleep(0.01)`)}, conf)
			second := b.attempt(t, map[string]string{"test_a.py": fill(test + `assert os.path.exists("SHARED/seen")`)}, conf)
			first.Task.ID = labmesh.SuiteTaskPrefix + "1"
			held, ended := make(chan chunk), make(chan chunk, 1)
			go func() { held <- b.run(t, first) }()
			until(t, func() bool { _, err := os.Stat(filepath.Join(shared, "up")); return err == nil })
			go func() { ended <- b.run(t, second) }()
			until(t, func() bool {
				return len(ended) > 0 || strings.Contains(second.Output.Excerpt(output.Stderr).Text, "they take turns")
			})
			must.Do(t, os.WriteFile(filepath.Join(shared, "seen"), nil, 0o600))
			if other, got := <-held, <-ended; !other.outcome.OK || !got.outcome.OK {
				t.Errorf("%+v %+v", other.cases, got.cases)
			}
		})
	}
}

// TestWhoSkipsWhatAnotherInterpreterRunsRunsAgain: the suite has looked for a device as it was imported, and the other had it.
func TestWhoSkipsWhatAnotherInterpreterRunsRunsAgain(t *testing.T) {
	t.Parallel()
	needPytest(t)
	const (
		looks = "import ctypes, os, time, unittest\ndevice = open('SHARED/device', 'a')\nhas = not ctypes.CDLL(None).flock(device.fileno(), 6)\n" // as a library in C does
		tests = `class T(unittest.TestCase):
    def test_0_holds(self):
        open("SHARED/held", "w").close()
        while not os.path.exists("SHARED/seen"): time.sleep(0.01)
    @unittest.skipUnless(has, "no camera")
    def test_a(self): assert 0
`
	)
	for name, c := range map[string]struct {
		framework suite.Framework
		between   string
		want      string
	}{
		"pytest":               {suite.Pytest, "", "failed"},
		"unittest":             {suite.Unittest, "", "failed"},
		"a whole file":         {suite.Pytest, "if not has: raise unittest.SkipTest('no camera')\n", "failed"},
		"a failure is excused": {suite.Pytest, "unittest.skipUnless = lambda has, why: __import__('pytest').mark.xfail(not has, reason=why)\n", "failed"},
		"where both skip it":   {suite.Pytest, "has = False\n", "skipped"},
		"where it skips less":  {suite.Unittest, "has = not has\n", "failed"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			b, shared, id := newBed(t), t.TempDir(), rand.Text()
			files := map[string]string{"test_a.py": strings.ReplaceAll(looks+c.between+tests, "SHARED", shared)}
			holder := b.attempt(t, files, suite.Config{Suite: id, Framework: c.framework, Paths: ids("test_a.py"), Share: &suite.Share{Parts: 1}})
			a := b.attempt(t, files, suite.Config{Suite: id, Framework: c.framework, Cases: ids("test_a.py::T::test_a")})
			_, got, turns := b.beside(t, shared, holder, a, "they take turns")
			if got.verdicts() != "test_a.py::T::test_a "+c.want+"\n" || turns == strings.HasPrefix(name, "where") {
				t.Errorf("%s%s", got.verdicts(), a.Output.Excerpt(output.Stderr).Text)
			}
		})
	}
}

// TestACollectionThatBrokeOffSaysNothingOfSkips, as when its chunk is cancelled.
func TestACollectionThatBrokeOffSaysNothingOfSkips(t *testing.T) {
	t.Parallel()
	needPytest(t)
	const tests = `import os, time, pytest
def test_holds():
    open("SHARED/held", "w").close()
    while not os.path.exists("SHARED/seen"): time.sleep(0.01)
    time.sleep(0.5)
@pytest.mark.skip
def test_a(): pass
`
	for file, text := range map[string]string{
		"test_a.py":   tests + "assert not os.path.exists('SHARED/held')\n",
		"conftest.py": "import os\ndef pytest_collection_modifyitems():\n    if os.path.exists('SHARED/held'): raise KeyboardInterrupt\n",
	} {
		t.Run(file, func(t *testing.T) {
			t.Parallel()
			b, shared := newBed(t), t.TempDir()
			files := map[string]string{"test_a.py": strings.ReplaceAll(tests, "SHARED", shared)}
			files[file] = strings.ReplaceAll(text, "SHARED", shared)
			conf := suite.Config{Suite: rand.Text(), Framework: suite.Pytest, Paths: ids("test_a.py"), Share: &suite.Share{Parts: 1}}
			holder, held := b.attempt(t, files, conf), make(chan chunk)
			go func() { held <- b.run(t, holder) }()
			until(t, func() bool { _, err := os.Stat(filepath.Join(shared, "held")); return err == nil })
			b.run(t, b.attempt(t, files, conf))
			must.Do(t, os.WriteFile(filepath.Join(shared, "seen"), nil, 0o600))
			if got := <-held; got.verdicts() != "test_a.py::test_holds passed\ntest_a.py::test_a skipped\n" {
				t.Errorf("%s%s", got.verdicts(), holder.Output.Excerpt(output.Stderr).Text)
			}
		})
	}
}
