package environment_test

import (
	"archive/zip"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/labmesh/labmesh"
	"github.com/labmesh/labmesh/internal/must"
	"github.com/labmesh/labmesh/output"
	"github.com/labmesh/labmesh/process"
	"github.com/labmesh/labmesh/worker"
	"github.com/labmesh/labmesh/worker/environment"
)

const python = "/usr/bin/python3"

// uv is a program that behaves as uv says it does, as far as it is asked here, and writes down what it was asked. What
// it is to do when it installs is in $UV_TEST_DOES.
const uv = `#!/bin/sh
echo "$*" >>"$UV_TEST_LOG"
case "$1" in
venv) shift 3; exec ` + python + ` -m venv --without-pip "$@" ;;
pip|sync) eval "$UV_TEST_DOES"; echo "Installed 1 package" ;;
esac
`

// machine is one that installs things for tasks.
type machine struct {
	t    *testing.T
	dir  string
	all  *environment.Environments
	host *process.Host
	cfg  environment.Config
	n    int
}

func newMachine(t *testing.T, does string, tools ...string) *machine {
	t.Helper()
	if _, err := os.Stat(python); err != nil {
		t.Skip("there is no ", python)
	}
	dir := t.TempDir()
	bin := filepath.Join(dir, "bin")
	must.Do(t, os.Mkdir(bin, 0o700))
	for i := 0; i < len(tools); i += 2 {
		must.WriteProgram(t, filepath.Join(bin, tools[i]), tools[i+1])
	}
	host, err := process.Open(t.Context(), process.Config{Dir: filepath.Join(dir, "running"), Grace: 200 * time.Millisecond, NoCgroups: true})
	must.Do(t, err)
	m := &machine{t: t, dir: dir, host: host, cfg: environment.Config{
		Dir: filepath.Join(dir, "environments"), Host: host, Logger: slog.New(slog.DiscardHandler),
		Environ: []string{"PATH=" + bin + ":/usr/bin:/bin", "HOME=" + dir, "UV_TEST_LOG=" + filepath.Join(dir, "asked"), "UV_TEST_DOES=" + does},
		Python:  func(context.Context, bool) string { return python },
	}}
	m.open()
	t.Cleanup(func() {
		m.all.Close()
		must.Do(t, host.Close())
	})
	return m
}

func (m *machine) open() {
	m.t.Helper()
	var err error
	m.all, err = environment.Open(m.cfg)
	must.Do(m.t, err)
}

// asked is what the fake tools were asked for, a line each.
func (m *machine) asked(what string) (n int) {
	text, _ := os.ReadFile(filepath.Join(m.dir, "asked"))
	for line := range strings.Lines(string(text)) {
		if strings.HasPrefix(line, what) {
			n++
		}
	}
	return n
}

// attempt is one of a task whose bundle holds these files: names and texts in turn.
func (m *machine) attempt(spec labmesh.Spec, files ...string) worker.Attempt {
	m.t.Helper()
	m.n++
	a := worker.Attempt{Task: labmesh.Task{ID: "t", Spec: &spec}, Dir: filepath.Join(m.dir, fmt.Sprint("attempt", m.n))}
	must.Do(m.t, errors.Join(os.MkdirAll(a.Work(), 0o700), os.MkdirAll(a.Tmp(), 0o700)))
	for i := 0; i < len(files); i += 2 {
		at := filepath.Join(a.Work(), files[i])
		must.Do(m.t, errors.Join(os.MkdirAll(filepath.Dir(at), 0o700), os.WriteFile(at, []byte(files[i+1]), 0o600)))
	}
	a.Output = output.New(a.Dir)
	m.t.Cleanup(a.Output.Close)
	return a
}

func said(a worker.Attempt) string { return a.Output.Excerpt(output.Stderr).Text }

// runs is a task that runs a program of a bundle.
func runs(program string, e *labmesh.Environment) labmesh.Spec {
	config, _ := json.Marshal(map[string]any{"name": program})
	return labmesh.Spec{Kind: labmesh.Custom, Config: config, Bundle: strings.Repeat("0", 64), Environment: e}
}

func asks(files ...string) *labmesh.Environment { return &labmesh.Environment{Files: files} }

func TestAnEnvironmentIsMadeOnceForAllThatNeedIt(t *testing.T) {
	t.Parallel()
	m := newMachine(t, "sleep 0.2", "uv", uv)
	ctx := t.Context()
	var all sync.WaitGroup
	got := make([]*worker.Installed, 3)
	for i := range got {
		a := m.attempt(runs("x", asks("requirements.txt")), "requirements.txt", "nope==1\n")
		all.Go(func() {
			var err error
			if got[i], err = m.all.Install(ctx, a, func() {}); err != nil || !strings.Contains(said(a), "installing requirements.txt for Python 3") {
				t.Errorf("%v, said %q", err, said(a))
			}
		})
	}
	all.Wait()
	if m.asked("pip install") != 1 || got[0] == nil || got[1].Name != got[0].Name {
		t.Fatalf("made %d times: %+v", m.asked("pip install"), got)
	}
	if got[0].Env["VIRTUAL_ENV"] == "" || filepath.Dir(got[0].Python) != got[0].Bin {
		t.Errorf("%+v", got[0])
	}
	again := func(why string, text string, made int) {
		t.Helper()
		a := m.attempt(runs("x", asks("requirements.txt")), "requirements.txt", text)
		in, err := m.all.Install(ctx, a, func() {})
		must.Do(t, err)
		defer in.Release()
		if n := m.asked("pip install"); n != made {
			t.Errorf("%s: made %d times, want %d", why, n, made)
		}
	}
	again("the same", "nope==1\n", 1)
	again("as Windows saves it", "\ufeffnope==1\r\n", 1)
	again("with a comment", "# why\nnope==1   # so\n", 1)
	again("another version", "nope==2\n", 2)
	// A task installs something while others use the environment: it is made again when they have ended.
	site, _ := filepath.Glob(filepath.Join(filepath.Dir(got[0].Bin), "lib", "python*", "site-packages"))
	must.Do(t, os.Mkdir(filepath.Join(site[0], "more"), 0o700))
	again("in use", "nope==1\n", 2)
	for _, in := range got {
		in.Release()
	}
	again("changed by a task", "nope==1\n", 3)
	m.all.Close()
	m.open()
	again("after a restart", "nope==1\n", 3)
}

func TestWhatNobodyAskedForDoesNoHarm(t *testing.T) {
	t.Parallel()
	const offline = `echo "error: Failed to fetch: https://pypi.org/simple/nope/"; echo "  Caused by: dns error"; exit 2`
	m := newMachine(t, offline, "uv", uv)
	install := func(spec labmesh.Spec, files ...string) (string, error) {
		t.Helper()
		a := m.attempt(spec, files...)
		in, err := m.all.Install(t.Context(), a, func() {})
		if in != nil {
			t.Errorf("%+v", in)
		}
		return said(a), err
	}
	quiet := map[string][]string{
		"a project that needs nothing":         {"pyproject.toml", "[tool.ruff]\nselect = ['dependencies']\n"},
		"what the interpreter has":             {"requirements.txt", "pip>=9; python_version > '3'\nno-such-thing; python_version < '3'\n"},
		"the project itself, and nothing more": {"requirements.txt", "-e .\n", "pyproject.toml", "[project]\nname = 'x'\ndependencies = []\n"},
	}
	for name, files := range quiet {
		if text, err := install(runs("python3", nil), files...); text != "" || err != nil {
			t.Errorf("%s: %v, said %q", name, err, text)
		}
	}
	if text, err := install(runs("./build.sh", nil), "requirements.txt", "nope\n"); text != "" || err != nil {
		t.Errorf("a program that is not Python's: %v, said %q", err, text)
	}
	for range 2 {
		text, err := install(runs("python3", nil), "requirements.txt", "nope\n")
		if err != nil || !strings.Contains(text, "cannot reach where packages come from") || !strings.Contains(text, "going on with what this machine has") {
			t.Errorf("%v, said %q", err, text)
		}
		text, err = install(runs("python3", asks("requirements.txt")), "requirements.txt", "nope\n")
		var why *worker.InstallError
		if !errors.As(err, &why) || why.Cause != labmesh.CauseBundle || !strings.Contains(text, "packages come from") && !strings.Contains(text, "dns error") {
			t.Errorf("asked for, and no network: %v, said %q", err, text)
		}
	}
	if n := m.asked("pip install"); n != 2 {
		t.Errorf("tried %d times, and nothing had changed", n)
	}
}

// TestWithoutANetworkNobodyWaitsForAnEnvironment: here it would take an hour to make one.
func TestWithoutANetworkNobodyWaitsForAnEnvironment(t *testing.T) {
	t.Parallel()
	const slow = `#!/bin/sh
case "$2" in
venv) exec sleep 3600 ;;
pip) echo "Temporary failure in name resolution"; exit 1 ;;
esac
exec ` + python + ` "$@"
`
	m := newMachine(t, "", "python3", slow)
	a := m.attempt(runs("python3", nil), "requirements.txt", "nope\n")
	in, err := m.all.Install(t.Context(), a, func() {})
	if in != nil || err != nil || !strings.Contains(said(a), "cannot reach where packages come from") {
		t.Errorf("%+v, %v, said %q", in, err, said(a))
	}
}

func TestTasksFindWhatNoFileNamesAsBefore(t *testing.T) {
	t.Parallel()
	m := newMachine(t, "", "uv", uv)
	for _, asked := range []*labmesh.Environment{nil, asks("requirements.txt")} {
		in, err := m.all.Install(t.Context(), m.attempt(runs("python3", asked), "requirements.txt", "nope\n"), func() {})
		must.Do(t, err)
		err = exec.CommandContext(t.Context(), in.Python, "-c", "import pip").Run()
		if alone := asked != nil; alone != (err != nil) {
			t.Errorf("asked for: %v; a package of the machine: %v", alone, err)
		}
		in.Release()
	}
}

func TestWhyNothingWasInstalled(t *testing.T) {
	t.Parallel()
	m := newMachine(t, `echo "  × No solution found when resolving dependencies:"; exit 1`, "uv", uv)
	for _, c := range []struct {
		files []string
		e     labmesh.Environment
		says  string
	}{
		{[]string{"requirements.txt", "nope\n"}, *asks("requirements.txt"), "requirements.txt not installed: uv: × No solution found"},
		{nil, *asks("requirements.txt"), "there is no requirements.txt in the bundle"},
		{[]string{"requirements.txt", "a\nb # caf\xe9\n"}, *asks("requirements.txt"), "requirements.txt: line 2 is not UTF-8: save the file as UTF-8"},
		{[]string{"requirements.txt", "-r more/base.txt\n"}, *asks("requirements.txt"), "there is no more/base.txt in the bundle"},
		{[]string{"pyproject.toml", "[project\n"}, *asks("pyproject.toml"), "Expected"},
		{[]string{"pyproject.toml", "[tool.poetry.dependencies]\nx = '^1'\n"}, *asks("pyproject.toml"), "poetry export"},
		{[]string{"pyproject.toml", "[project]\ndependencies = ['x']\n[tool.uv.sources]\nx = {path = '../x'}\n"}, *asks("pyproject.toml"), "../x, which is not in the bundle"},
		{[]string{"environment.yml", "dependencies: [numpy]\n"}, *asks("environment.yml"), "neither conda, mamba nor micromamba"},
		{nil, labmesh.Environment{Setup: "echo so; echo fatal: no way; exit 3"}, "exit 3 ended with exit code 3: fatal: no way"},
		{nil, labmesh.Environment{Python: "3.2"}, "there is no Python 3.2 on this machine, which has 3."},
	} {
		a := m.attempt(runs("x", &c.e), c.files...)
		_, err := m.all.Install(t.Context(), a, func() {})
		var why *worker.InstallError
		if !errors.As(err, &why) || why.Cause != labmesh.CauseEnvironment || !strings.Contains(why.Message, c.says) {
			t.Errorf("%q: %v, want %q", c.files, err, c.says)
		}
	}
}

// TestSecretsStayWithTheirTask: another task that needs the same is told why it failed, and may not have the secrets of the first.
func TestSecretsStayWithTheirTask(t *testing.T) {
	t.Parallel()
	m := newMachine(t, "")
	spec := runs("x", &labmesh.Environment{Setup: `echo "fatal: no access with $TOKEN"; exit 3`})
	for _, secrets := range []map[string]string{{"TOKEN": "hush-hush-1"}, nil} {
		a := m.attempt(spec)
		a.Secrets = secrets
		if _, err := m.all.Install(t.Context(), a, func() {}); err == nil || !strings.Contains(err.Error(), "[secret TOKEN]") || strings.Contains(err.Error()+said(a), "hush") {
			t.Errorf("with %d secrets: %v\n%s", len(secrets), err, said(a))
		}
	}
}

func TestWhatNobodyUsesMakesRoom(t *testing.T) {
	t.Parallel()
	m := newMachine(t, "", "uv", uv)
	there := func() (n int) {
		list, _ := filepath.Glob(filepath.Join(m.cfg.Dir, "[0-9a-f]*"))
		return len(list)
	}
	var names []string
	for _, age := range []time.Duration{time.Hour, 2 * time.Hour, 15 * 24 * time.Hour} {
		in, err := m.all.Install(t.Context(), m.attempt(runs("x", asks("requirements.txt")), "requirements.txt", fmt.Sprintf("a==%d\n", age)), func() {})
		must.Do(t, err)
		in.Release()
		at := time.Now().Add(-age)
		must.Do(t, os.Chtimes(filepath.Join(m.cfg.Dir, in.Name, "record.json"), at, at))
		names = append(names, in.Name)
	}
	m.all.Close()
	m.open()
	release := m.all.Hold(names[1])
	for _, c := range []struct {
		tight bool
		left  int
		why   string
	}{{false, 2, "the one that is too old goes"}, {true, 1, "the one in use stays on a full disk"}} {
		must.Do(t, m.all.Sweep(t.Context(), func() bool { return c.tight }))
		if n := there(); n != c.left {
			t.Errorf("%s: %d are left", c.why, n)
		}
	}
	release()
	if _, err := os.Stat(filepath.Join(m.cfg.Dir, names[1])); err != nil {
		t.Error(err)
	}
}

func TestAVirtualEnvironmentThatIsActiveIsUsed(t *testing.T) {
	t.Parallel()
	m := newMachine(t, "exit 1", "uv", uv)
	at := filepath.Join(m.dir, "venv")
	must.Do(t, exec.CommandContext(t.Context(), python, "-m", "venv", "--without-pip", at).Run())
	spec := runs("python", nil)
	spec.Env = map[string]string{"VIRTUAL_ENV": at}
	in, err := m.all.Install(t.Context(), m.attempt(spec, "requirements.txt", "nope\n"), func() {})
	if err != nil || in == nil || in.Bin != filepath.Join(at, "bin") || m.asked("pip") > 0 {
		t.Errorf("%+v, %v", in, err)
	}
}

func TestWhatWasCutOffIsNotUsed(t *testing.T) {
	t.Parallel()
	m := newMachine(t, `[ -e "$HOME/fast" ] || { touch "$HOME/begun"; exec sleep 60; }`, "uv", uv)
	ctx, cancel := context.WithCancel(t.Context())
	a := m.attempt(runs("x", asks("requirements.txt")), "requirements.txt", "nope\n")
	done := make(chan error, 1)
	go func() {
		_, err := m.all.Install(ctx, a, func() {})
		done <- err
	}()
	for range 1000 {
		if _, err := os.Stat(filepath.Join(m.dir, "begun")); err == nil {
			break
		}
		time.Sleep(10 * time.Millisecond)
	}
	cancel()
	if err := <-done; !errors.Is(err, context.Canceled) {
		t.Error(err)
	}
	if left, _ := filepath.Glob(filepath.Join(m.cfg.Dir, "[0-9a-f]*")); len(left) > 0 {
		t.Errorf("left: %q", left)
	}
	must.Do(t, os.WriteFile(filepath.Join(m.dir, "fast"), nil, 0o600))
	in, err := m.all.Install(t.Context(), a, func() {})
	must.Do(t, err)
	in.Release()
	// As a node leaves it that was killed while it made an environment.
	m.all.Close()
	must.Do(t, os.Remove(filepath.Join(m.cfg.Dir, in.Name, "record.json")))
	m.open()
	must.Do(t, m.all.Sweep(t.Context(), func() bool { return false }))
	if left, _ := filepath.Glob(filepath.Join(m.cfg.Dir, "[0-9a-f]*")); len(left) > 0 {
		t.Errorf("left: %q", left)
	}
}

func TestALineOfTheTasksOwnRunsOncePerBundle(t *testing.T) {
	t.Parallel()
	m := newMachine(t, "")
	line := `echo run >>"$HOME/asked"; mkdir -p node_modules/a "sub/new dir"; i=0; while [ $i -lt 1100 ]; do : >node_modules/$i; i=$((i+1)); done; echo x >"sub/new dir/it's"; echo more >>kept; rm gone`
	spec := runs("x", &labmesh.Environment{Setup: line})
	for range 2 {
		a := m.attempt(spec, "kept", "as it was\n", "gone", "", "sub/old", "old")
		in, err := m.all.Install(t.Context(), a, func() {})
		must.Do(t, err)
		text := func(name string) string { data, _ := os.ReadFile(filepath.Join(a.Work(), name)); return string(data) }
		if text("kept") != "as it was\nmore\n" || text("sub/new dir/it's") != "x\n" || text("sub/old") != "old" {
			t.Errorf("kept %q, new %q", text("kept"), text("sub/new dir/it's"))
		}
		if _, err := os.Stat(filepath.Join(a.Work(), "gone")); !errors.Is(err, os.ErrNotExist) {
			t.Error("what the line removed is there")
		}
		if _, err := os.Stat(filepath.Join(a.Work(), "node_modules", "1099")); err != nil {
			t.Error(err)
		}
		in.Release()
	}
	if n := m.asked("run"); n != 1 {
		t.Errorf("it ran %d times", n)
	}
}

// wheel makes a package by hand.
func wheel(t *testing.T, dir, name, version, body string) {
	t.Helper()
	must.Do(t, os.MkdirAll(dir, 0o700))
	f, err := os.Create(filepath.Join(dir, name+"-"+version+"-py3-none-any.whl"))
	must.Do(t, err)
	z := zip.NewWriter(f)
	info := name + "-" + version + ".dist-info/"
	for _, file := range [][2]string{
		{name + "/__init__.py", body}, {info + "METADATA", "Metadata-Version: 2.1\nName: " + name + "\nVersion: " + version + "\n"},
		{info + "WHEEL", "Wheel-Version: 1.0\nRoot-Is-Purelib: true\nTag: py3-none-any\n"}, {info + "entry_points.txt", "[console_scripts]\n" + name + " = " + name + ":main\n"}, {info + "RECORD", ""},
	} {
		w, err := z.Create(file[0])
		must.Do(t, err)
		_, err = w.Write([]byte(file[1]))
		must.Do(t, err)
	}
	must.Do(t, errors.Join(z.Close(), f.Close()))
}

// other is another machine, whose environments are copied as they are.
type other struct{ m *machine }

func (o other) Fetch(ctx context.Context, key, dir string) (string, error) {
	from, release := o.m.all.Find(ctx, key)
	defer release()
	if from == "" {
		return "", nil
	}
	out, err := exec.CommandContext(ctx, "sh", "-c", `cp -a "$1" "$2" && rm -f "$2"/python/pyvenv.cfg "$2"/python/bin/python* && find "$2" -lname '/*' -delete`, "sh", from, dir).CombinedOutput()
	if err != nil {
		err = fmt.Errorf("%w: %s", err, out)
	}
	return "other", err
}

func TestPipInstallsAndOtherMachinesHaveItFromThere(t *testing.T) {
	t.Parallel()
	if testing.Short() {
		t.Skip("pip takes seconds")
	}
	m := newMachine(t, "")
	wheels := filepath.Join(m.dir, "wheels")
	wheel(t, wheels, "greet", "1.0", "def main(): print('hello from', __file__)\n")
	lines := "--no-index\n--find-links " + wheels + "\ngreet==1.0\n"
	greet := func(m *machine, says string) {
		t.Helper()
		a := m.attempt(runs("greet", asks("requirements.txt")), "requirements.txt", lines)
		in, err := m.all.Install(t.Context(), a, func() {})
		if err != nil {
			t.Fatalf("%v\n%s", err, said(a))
		}
		defer in.Release()
		out, err := exec.CommandContext(t.Context(), filepath.Join(in.Bin, "greet")).CombinedOutput()
		if err != nil || !strings.HasPrefix(string(out), "hello from "+m.dir) {
			t.Errorf("%v: %s", err, out)
		}
		if !strings.Contains(said(a), says) {
			t.Errorf("said %q, want %q", said(a), says)
		}
	}
	greet(m, "1 package in ")
	second := newMachine(t, "")
	second.cfg.Mesh = other{m}
	second.open()
	must.Do(t, os.RemoveAll(wheels)) // it cannot install that itself
	greet(second, "1 package had from other in ")
}

func TestAVirtualEnvironmentOfTheMachineHidesItsBaseAsBefore(t *testing.T) {
	t.Parallel()
	m := newMachine(t, "", "uv", uv)
	must.Do(t, exec.CommandContext(t.Context(), python, "-m", "venv", "--without-pip", filepath.Join(m.dir, "own")).Run())
	m.cfg.Python = func(context.Context, bool) string { return filepath.Join(m.dir, "own", "bin", "python") }
	m.open()
	in := must.Get(m.all.Install(t.Context(), m.attempt(runs("a.py", nil), "requirements.txt", "nope\n"), func() {}))(t)
	defer in.Release()
	if exec.CommandContext(t.Context(), in.Python, "-c", "import pip").Run() == nil {
		t.Error("a task finds what the machine's interpreter does not")
	}
}

// TestALineRunsOnEachMachineThatCan: it may fill a cache of the home, or name its directory, as a build of CMake does.
func TestALineRunsOnEachMachineThatCan(t *testing.T) {
	t.Parallel()
	const failsOnSecond = `; test -z "$UV_TEST_DOES"`
	for line, want := range map[string]string{
		`touch left`:                 "done in",
		`touch left` + failsOnSecond: "exit code 1; going on with what it left on other",
		`touch left; ln -s /data outside` + failsOnSecond: "",
	} {
		first, second := newMachine(t, ""), newMachine(t, "it lacks a tool")
		second.cfg.Mesh = other{first}
		second.open()
		spec := runs("x", &labmesh.Environment{Setup: line})
		must.Get(first.all.Install(t.Context(), first.attempt(spec), func() {}))(t).Release()
		a := second.attempt(spec)
		_, err := second.all.Install(t.Context(), a, func() {})
		if _, missing := os.Stat(filepath.Join(a.Work(), "left")); (err != nil) != (want == "") || (missing != nil) != (want == "") || !strings.Contains(said(a), want) {
			t.Errorf("%s: %v, %v, %q", line, err, missing, said(a))
		}
	}
}

// TestALineRunsWithoutFilesThatNobodyNamed where they cannot be installed, as without a network, and the machine has what they list.
func TestALineRunsWithoutFilesThatNobodyNamed(t *testing.T) {
	t.Parallel()
	m := newMachine(t, "echo 'error: dns error'; exit 1", "uv", uv)
	for _, c := range []struct {
		lists string
		named []string
		runs  bool
	}{{"pip", nil, true}, {"nope", nil, false}, {"pip", []string{"requirements.txt"}, false}} {
		a := m.attempt(runs("python3", &labmesh.Environment{Setup: "touch left", Files: c.named}), "requirements.txt", c.lists)
		_, err := m.all.Install(t.Context(), a, func() {})
		if _, missing := os.Stat(filepath.Join(a.Work(), "left")); (err == nil) != c.runs || (missing == nil) != c.runs || strings.Contains(said(a), "going on") != c.runs {
			t.Errorf("%+v: %v, %q", c, err, said(a))
		}
	}
}

// TestALineSeesTheVariablesThatShapeItsBuild, and runs again for other values of these alone.
func TestALineSeesTheVariablesThatShapeItsBuild(t *testing.T) {
	t.Parallel()
	m := newMachine(t, "")
	for _, c := range [][2]string{{"-O1", "1"}, {"-O1", "2"}, {"-O2", "2"}} {
		spec := runs("x", &labmesh.Environment{Setup: `echo run >>"$HOME/asked"; echo ${KIND} $(env | grep -E '^(CFLAGS|SEED)=') >saw`})
		spec.Env = map[string]string{"CFLAGS": c[0], "SEED": c[1], "KIND": "debug", "HOME": "/elsewhere"}
		a := m.attempt(spec)
		must.Get(m.all.Install(t.Context(), a, func() {}))(t).Release()
		if saw := string(must.Get(os.ReadFile(filepath.Join(a.Work(), "saw")))(t)); saw != "debug CFLAGS="+c[0]+"\n" {
			t.Errorf("with %v: %q", c, saw)
		}
	}
	if n := m.asked("run"); n != 2 {
		t.Errorf("it ran %d times", n)
	}
}

// TestAProgramThatWasSentIsOlderThanItsSources: they may have changed since it was built, and its tests would pass.
func TestAProgramThatWasSentIsOlderThanItsSources(t *testing.T) {
	t.Parallel()
	m := newMachine(t, "")
	a := m.attempt(runs("x", &labmesh.Environment{Setup: "test a.c -nt build/a_test && ! test a.c -nt z.c"}), "a.c", "", "build/a_test", "\x7fELF", "z.c", "int z;")
	must.Get(m.all.Install(t.Context(), a, func() {}))(t).Release()
}

// TestWhatALineHasBuiltIsNewerThanItsSources in each work directory, and these have not changed since they were sent.
func TestWhatALineHasBuiltIsNewerThanItsSources(t *testing.T) {
	t.Parallel()
	m := newMachine(t, "")
	for range 2 {
		a := m.attempt(runs("x", &labmesh.Environment{Setup: "cp src/a.c a.o"}), "src/a.c", "")
		must.Do(t, errors.Join(a.MarkSent(), os.Chtimes(filepath.Join(a.Dir, "unpacked"), time.Time{}, time.Unix(1, 0))))
		must.Get(m.all.Install(t.Context(), a, func() {}))(t).Release()
		find := exec.CommandContext(t.Context(), "find", ".", "-type", "f", "(", "-newer", "src/a.c", "-o", "-cnewer", "../unpacked", ")")
		find.Dir = a.Work()
		if out, err := find.CombinedOutput(); string(out) != "./a.o\n" {
			t.Errorf("%v: %s", err, out)
		}
	}
}

func TestTheReasonOfAFailureMayStandBelowItsHeading(t *testing.T) {
	t.Parallel()
	m := newMachine(t, "")
	for said, want := range map[string]string{
		"ERROR: Exception:\nTraceback (most recent call last):\n  raise Unavailable(\npip._vendor.Unavailable: no setuptools": "1: pip._vendor.Unavailable: no setuptools",
		"PackagesNotFoundError: These are not available:\n\n  - attrs\n\nCurrent channels:":                                   "These are not available: - attrs",
	} {
		spec := runs("x", &labmesh.Environment{Setup: "cat said; exit 1"})
		spec.Bundle = fmt.Sprintf("%064d", len(said))
		if _, err := m.all.Install(t.Context(), m.attempt(spec, "said", said), func() {}); err == nil || !strings.HasSuffix(err.Error(), want) {
			t.Errorf("%v, want %s", err, want)
		}
	}
}

// TestSourcesStayNewBesideWhatALineHasLeft: else what another bundle has built elsewhere, as in a CARGO_TARGET_DIR, is up to date.
func TestSourcesStayNewBesideWhatALineHasLeft(t *testing.T) {
	t.Parallel()
	m := newMachine(t, "")
	a := m.attempt(runs("x", &labmesh.Environment{Setup: "sleep 0.3; touch left"}), "a.rs", "")
	began := time.Now()
	must.Get(m.all.Install(t.Context(), a, func() {}))(t).Release()
	if at := must.Get(os.Stat(filepath.Join(a.Work(), "a.rs")))(t).ModTime(); at.Before(began) {
		t.Errorf("it is from %v, and the task began at %v", at, began)
	}
}
