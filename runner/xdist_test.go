package runner_test

import (
	"io/fs"
	"os"
	osexec "os/exec"
	"strings"
	"testing"

	"github.com/labmesh/labmesh"
	"github.com/labmesh/labmesh/runner/suite"
)

// meeting is a suite whose one test leaves the value of a Python expression in a directory, and waits for a second interpreter to do so.
type meeting struct {
	tree map[string]string
	dir  string
}

func newMeeting(t *testing.T, addopts, conftest, fixtures, expression string) meeting {
	t.Helper()
	dir := t.TempDir()
	return meeting{dir: dir, tree: map[string]string{
		"pytest.ini": "[pytest]\naddopts = " + addopts + "\n", "conftest.py": conftest,
		"test_a.py": strings.NewReplacer("DIR", dir, "FIXTURES", fixtures, "EXPRESSION", expression).Replace(`import os, sys, time
def test_a(FIXTURES):
    os.mkdir("DIR/%s" % (EXPRESSION))
    while len(os.listdir("DIR")) < 2: time.sleep(0.01)
`)}}
}

// inChunks runs it in two chunks at once. Processes is the -n of the command line.
func (m meeting) inChunks(t *testing.T, processes string) string {
	t.Helper()
	b, ended := newBed(t), make(chan chunk)
	for range 2 {
		a := b.attempt(t, m.tree, suite.Config{Framework: suite.Pytest, CaseTimeout: 60, Cases: ids("test_a.py::test_a")})
		a.Task.Spec.Labels, a.Task.Spec.Env = map[string]string{"repository": m.dir}, map[string]string{"MESH_TEST_XDIST": processes}
		go func() { ended <- b.run(t, a) }()
	}
	for range 2 {
		got := <-ended
		got.want(t, "test_a.py::test_a", labmesh.TestPassed, "")
	}
	return m.values()
}

// alone runs it in each process of pytest-xdist.
func (m meeting) alone(t *testing.T) string {
	t.Helper()
	cmd := osexec.CommandContext(t.Context(), pythonWithPytest(), "-m", "pytest", "--dist=each")
	cmd.Dir = files(t, m.tree)
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	return m.values()
}

func (m meeting) values() string {
	all, _ := fs.Glob(os.DirFS(m.dir), "*") // the pattern is sound
	return strings.Join(all, "|")
}

// TestInterpretersAreWorkersOfXdistWhereThatIsAskedFor: by the configuration, or by the command line, which counts first.
func TestInterpretersAreWorkersOfXdistWhereThatIsAskedFor(t *testing.T) {
	t.Parallel()
	needPlugin(t, "xdist")
	with := func(addopts string) meeting {
		return newMeeting(t, addopts, `import os, pytest
WHO = "%s of %s" % (os.getenv("PYTEST_XDIST_WORKER"), os.getenv("PYTEST_XDIST_WORKER_COUNT"))
@pytest.fixture
def who(): return WHO
`, "who, worker_id", `", ".join([who, worker_id, os.path.basename(sys.argv[0])])`)
	}
	for _, c := range []struct{ configured, given, want string }{
		{"-n 2", "", with("-n 2").alone(t)},
		{"", "1", "gw0 of 1, gw0, -c|gw1 of 2, gw1, -c"},
		{"-n 2", "0", "None of None, gw1, pytest|None of None, master, pytest"},
	} {
		if got := with(c.configured).inChunks(t, c.given); got != c.want {
			t.Errorf("with %q in addopts and -n %q tests see %s, want %s", c.configured, c.given, got, c.want)
		}
	}
}

// TestInterpretersOfOneMachineGetDatabasesOfTheirOwn also without -n, by a fixture like that of pytest-django. Tests see no workerinput then.
func TestInterpretersOfOneMachineGetDatabasesOfTheirOwn(t *testing.T) {
	t.Parallel()
	needPytest(t)
	const fixture = "django_db_modify_db_settings_xdist_suffix"
	m := newMeeting(t, "", `import pytest
@pytest.fixture(scope="session")
def `+fixture+`(request): return getattr(request.config, "workerinput", {}).get("workerid", "master")
`, fixture+", request", fixture+` + " %s" % hasattr(request.config, "workerinput")`)
	if got := m.inChunks(t, ""); got != "gw1 False|master False" {
		t.Error(got)
	}
}

// TestXdistStartsNoProcesses, whoever asks for them: each would run tests that other interpreters have.
func TestXdistStartsNoProcesses(t *testing.T) {
	t.Parallel()
	needPlugin(t, "xdist")
	for name, text := range map[string]string{
		"pytest.ini":  "[pytest]\naddopts = -n 2\n",
		"conftest.py": "def pytest_configure(config): config.option.dist, config.option.tx = 'load', ['popen', 'popen']\n",
	} {
		c := runChunk(t, map[string]string{name: text, "test_b.py": "def test_b(): pass\n",
			"test_a.py": "import os\ndef test_a(request): assert not hasattr(request.config, 'workeroutput') and os.environ['PYTEST_XDIST_WORKER'].startswith('gw')\n",
		}, suite.Config{Framework: suite.Pytest, Cases: ids("test_a.py::test_a")})
		if c.verdicts() != "test_a.py::test_a passed\n" {
			t.Errorf("by %s: %s%+v", name, c.verdicts(), c.cases)
		}
	}
}

// TestTestsFindTheWorkerInputOfXdist, and their fixtures, unless they may want more of it, which only a controller has.
func TestTestsFindTheWorkerInputOfXdist(t *testing.T) {
	t.Parallel()
	needPytest(t)
	for hook, finds := range map[string]string{"": "True", "@pytest.hookimpl(optionalhook=True)\ndef pytest_configure_node(node): pass\n": "False"} {
		b := newBed(t)
		conf := "import pytest\ndef pytest_sessionfinish(session): assert not hasattr(session.config, 'workerinput')\n" + hook
		a := b.attempt(t, map[string]string{"conftest.py": conf, "test_a.py": `import os, pytest
def look(request): assert (getattr(request.config, "workerinput", {}).get("workerid") == os.environ["PYTEST_XDIST_WORKER"]) is ` + finds + `
@pytest.fixture(scope="session")
def shared(request):
    yield look(request)
    look(request)
def test_a(shared, request): look(request)
`}, suite.Config{Framework: suite.Pytest, Cases: ids("test_a.py::test_a")})
		a.Task.Spec.Env = map[string]string{"MESH_TEST_XDIST": "auto"}
		if got := b.run(t, a); got.verdicts() != "test_a.py::test_a passed\n" || !got.outcome.OK {
			t.Errorf("with %q: %+v", hook, got.cases)
		}
	}
}
