package runner_test

import (
	"crypto/rand"
	"os"
	"path/filepath"
	"regexp"
	"runtime"
	"strings"
	"testing"

	"github.com/labmesh/labmesh/internal/must"
	"github.com/labmesh/labmesh/output"
	"github.com/labmesh/labmesh/runner/suite"
)

// hasPath keeps a directory until it is told by a file.
const hasPath = `import os, shutil, sqlite3, time, unittest
class T(unittest.TestCase):
    def test_1(self): os.mkdir("FIXED"); sqlite3.connect("FIXED/db").close(); open("FIXED/w", "w").close(); open("FIXED/f", "w").close()
    def test_2(self):
        while not os.path.exists("SIGNS/seen"): time.sleep(0.01)
        shutil.rmtree("FIXED", ignore_errors=True)
`

const wantsPath = `import os, pathlib, shutil, sqlite3, subprocess, time, unittest
def alone(): return not os.path.exists("FIXED/f")
class T(unittest.TestCase):
    @classmethod
    def setUpClass(cls): os.mkdir("SIGNS/left")
    @classmethod
    def tearDownClass(cls): os.rmdir("SIGNS/left")
    def test_1(self): TEST
    def test_2(self):
        while WAITS and not os.path.exists("SIGNS/seen"): time.sleep(0.01)
        time.sleep(WAITS)
    def test_3(self): open("SIGNS/third", "x").close()
`

// fixedPath is a new one in /tmp, with a name that does not look drawn.
func fixedPath(t *testing.T) string {
	t.Helper()
	path := "/tmp/labmesh-test-" + rand.Text()
	t.Cleanup(func() { must.Do(t, os.RemoveAll(path)) })
	return path
}

// TestProgramsThatWriteToOnePathTakeTurns: the one that fails runs no more tests, tears down what it has made, and runs again alone.
func TestProgramsThatWriteToOnePathTakeTurns(t *testing.T) {
	t.Parallel()
	needPytest(t)
	if runtime.GOOS != "linux" {
		t.Skip("there are no abstract sockets")
	}
	const quietly = "os.makedirs('FIXED', exist_ok=True); "
	for name, c := range map[string]struct {
		framework suite.Framework
		test      string
		turns     bool
	}{
		"a file":             {suite.Pytest, quietly + "open('FIXED/w', 'w').close(); assert alone()", true},
		"under unittest":     {suite.Unittest, quietly + "pathlib.Path('FIXED/w').write_text(''); assert alone()", true},
		"a database":         {suite.Pytest, quietly + "sqlite3.connect(pathlib.Path('FIXED/db')).close(); assert alone()", true},
		"from there":         {suite.Pytest, quietly + "os.chdir('FIXED'); open('w', 'w').close(); assert alone()", true},
		"a tree":             {suite.Pytest, "was = alone(); shutil.rmtree('FIXED', ignore_errors=True); assert was", true},
		"it names it":        {suite.Pytest, "subprocess.call(['sh', '-c', 'cat FIXED/f']); assert alone()", true},
		"to a shell":         {suite.Pytest, "os.system('cat FIXED/f'); assert alone()", true},
		"a directory":        {suite.Unittest, "os.mkdir('FIXED')", true},
		"another program":    {suite.Pytest, "subprocess.run(['mkdir', 'FIXED'], check=True, env={'LC_ALL': 'C', 'PATH': os.environ['PATH']})", true},
		"it reads":           {suite.Pytest, quietly + "assert alone() or open('FIXED/f').read()", true},
		"it appends":         {suite.Pytest, "open('FIXED/f', 'a').close(); assert alone()", false},
		"and reads there":    {suite.Pytest, quietly + "was = alone(); open('FIXED/f', 'a+').close(); assert was", true},
		"another path":       {suite.Pytest, "open('FIXED/mine', 'w').close(); open('FIXED/mine').close(); assert alone()", false},
		"it is there anyway": {suite.Pytest, quietly + "assert alone()", false},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			first, second, signs := newBed(t), newBed(t), t.TempDir()
			fill := strings.NewReplacer("FIXED", fixedPath(t), "SIGNS", signs, "WAITS", map[bool]string{false: "0", true: "1"}[c.turns]).Replace
			conf := suite.Config{Suite: rand.Text(), Framework: c.framework, Cases: ids("test_a.py::T::test_1 test_a.py::T::test_2")}
			holder := first.attempt(t, map[string]string{"test_a.py": fill(hasPath)}, conf)
			conf.Cases = ids("test_a.py::T::test_1 test_a.py::T::test_2 test_a.py::T::test_3")
			a := second.attempt(t, map[string]string{"test_a.py": fill(strings.Replace(wantsPath, "TEST", c.test, 1))}, conf)
			held, ended := make(chan chunk), make(chan chunk, 1)
			go func() { held <- first.run(t, holder) }()
			until(t, func() bool { _, err := os.Stat(fill("FIXED/f")); return err == nil })
			go func() { ended <- second.run(t, a) }()
			said := func() bool {
				return strings.Contains(a.Output.Excerpt(output.Stderr).Text, " was written to")
			}
			until(t, func() bool { return len(ended) > 0 || said() })
			must.Do(t, os.WriteFile(filepath.Join(signs, "seen"), nil, 0o600))
			if other, got := <-held, <-ended; !other.outcome.OK || got.outcome.OK != c.turns || said() != c.turns || strings.Count(got.verdicts(), "passed") < 2 {
				t.Error(other.verdicts(), got.verdicts(), a.Output.Excerpt(output.Stderr).Text)
			}
		})
	}
}

// writesAround writes to a fixed path and a serial port, and to what does no harm.
const writesAround = `import contextlib, os, tempfile, unittest
class T(unittest.TestCase):
    def test_a(self):
        for path in "/dev/null", "mine", "FIXED": open(path, "w").close()
        with tempfile.TemporaryDirectory(dir="/tmp") as drawn: open(drawn + "/a", "w").close()
        with contextlib.suppress(OSError): os.open("/dev/ttyNONE0", os.O_RDWR)
`

// TestOnlyInterpretersThatMayHaveCompanySayWhereTheyWrite: the hook makes id and copy.deepcopy slower.
func TestOnlyInterpretersThatMayHaveCompanySayWhereTheyWrite(t *testing.T) {
	t.Parallel()
	if runtime.GOOS != "linux" {
		t.Skip("there are no abstract sockets")
	}
	writes := regexp.MustCompile(`"([^"]*)","e":"writes"`)
	for _, c := range []struct {
		exclusive bool
		try       int
		want      string
	}{{false, 1, "FIXED /dev/ttyNONE0 "}, {true, 1, ""}, {false, 2, ""}} {
		b, fill := newBed(t), strings.NewReplacer("FIXED", fixedPath(t)).Replace
		a := b.attempt(t, map[string]string{"test_a.py": fill(writesAround)},
			suite.Config{Suite: rand.Text(), Framework: suite.Unittest, Try: c.try, Cases: ids("test_a.py::T::test_a")})
		a.Task.Spec.Requirements.Exclusive = c.exclusive
		ran, got := b.run(t, a), ""
		events := must.Get(os.ReadFile(filepath.Join(a.Tmp(), "labmesh-suite", "events.0")))(t)
		for _, found := range writes.FindAllSubmatch(events, -1) {
			got += string(found[1]) + " "
		}
		if !ran.outcome.OK || got != fill(c.want) {
			t.Errorf("%+v: %s%q", c, ran.verdicts(), got)
		}
	}
}
