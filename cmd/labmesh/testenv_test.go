package main

import (
	"io"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/labmesh/labmesh"
	"github.com/labmesh/labmesh/api"
	"github.com/labmesh/labmesh/cmd/labmesh/detect"
	"github.com/labmesh/labmesh/internal/must"
	suiterun "github.com/labmesh/labmesh/suite/run"
)

// TestTheEnvironmentHereShapesTheSuite as it does for the framework alone, unless --env says otherwise.
func TestTheEnvironmentHereShapesTheSuite(t *testing.T) {
	t.Parallel()
	written := filepath.Join(t.TempDir(), "env")
	must.Do(t, os.WriteFile(written, []byte("GOPROXY=off\nGOFLAGS=-tags=big\n"), 0o600))
	for name, c := range map[string]struct {
		framework suiterun.Framework
		here      string // NAME=VALUE
		env       []string
		args      string // what the framework gets
		want      []string
		notes     string
	}{
		"options of pytest":           {suiterun.Pytest, "PYTEST_ADDOPTS=-k 'foo bar' -x", nil, "-k|foo bar|-x|--own", nil, "PYTEST_ADDOPTS=-k 'foo bar' -x is set here"},
		"other ones for the workers":  {suiterun.Pytest, "PYTEST_ADDOPTS=-x", []string{"PYTEST_ADDOPTS=-q"}, "--own", []string{"PYTEST_ADDOPTS=-q"}, ""},
		"of another framework":        {suiterun.Go, "PYTEST_ADDOPTS=-x", nil, "--own", nil, ""},
		"flags of go":                 {suiterun.Go, "GOFLAGS=-race -tags=big", []string{"A=1"}, "--own", []string{"A=1", "GOFLAGS"}, "GOFLAGS=-race -tags=big is set here"},
		"what Go builds":              {suiterun.Go, "CGO_ENABLED=0", nil, "--own", []string{"CGO_ENABLED"}, "CGO_ENABLED=0 is set here"},
		"written by go env":           {suiterun.Go, "GOENV=" + written, nil, "--own", []string{"GOFLAGS=-tags=big"}, "GOFLAGS=-tags=big is set here"},
		"headers of this machine":     {suiterun.Go, "CGO_CFLAGS=-O2 -I/opt/include", nil, "--own", nil, "names a path of this machine"},
		"checks of Python":            {suiterun.Unittest, "PYTHONDEVMODE=1", nil, "--own", []string{"PYTHONDEVMODE"}, "PYTHONDEVMODE=1 is set here"},
		"warnings of each thread":     {suiterun.Pytest, "PYTHON_CONTEXT_AWARE_WARNINGS=1", nil, "--own", []string{"PYTHON_CONTEXT_AWARE_WARNINGS"}, "is set here"},
		"breakpoints that are off":    {suiterun.Unittest, "PYTHONBREAKPOINT=0", nil, "--own", []string{"PYTHONBREAKPOINT"}, "is set here"},
		"a debugger of this machine":  {suiterun.Unittest, "PYTHONBREAKPOINT=ipdb.set_trace", nil, "--own", nil, ""},
		"a seed for each interpreter": {suiterun.Pytest, "PYTHONHASHSEED=random", nil, "--own", nil, ""},
		"tests that CRAN skips":       {suiterun.Command, "NOT_CRAN=true", nil, "--own", []string{"NOT_CRAN"}, "NOT_CRAN=true is set here"},
		"a build server":              {suiterun.Command, "CI=true", nil, "--own", []string{"CI"}, "CI=true is set here"},
		"a zone":                      {suiterun.Go, "TZ=Asia/Tokyo", nil, "--own", []string{"TZ"}, "TZ=Asia/Tokyo is set here"},
		"a number of threads":         {suiterun.Pytest, "OMP_NUM_THREADS=1", nil, "--own", []string{"OMP_NUM_THREADS"}, "OMP_NUM_THREADS=1 is set here"},
		"exact sums on a GPU":         {suiterun.Pytest, "CUBLAS_WORKSPACE_CONFIG=:4096:8", nil, "--own", []string{"CUBLAS_WORKSPACE_CONFIG"}, "is set here"},
		"no GPU":                      {suiterun.Pytest, "CUDA_VISIBLE_DEVICES=", nil, "--own", []string{"CUDA_VISIBLE_DEVICES="}, "tests use no GPU"},
		"JAX without one":             {suiterun.Unittest, "JAX_PLATFORMS=cpu", nil, "--own", []string{"JAX_PLATFORMS=cpu"}, "tests use no GPU"},
		"a GPU of this machine":       {suiterun.Command, "CUDA_VISIBLE_DEVICES=1", nil, "--own", nil, "workers do not get it"},
		"one of the workers":          {suiterun.Pytest, "CUDA_VISIBLE_DEVICES=-1", []string{"CUDA_VISIBLE_DEVICES=0"}, "--own", []string{"CUDA_VISIBLE_DEVICES=0"}, ""},
		"slow tests":                  {suiterun.Pytest, "RUN_SLOW=1", nil, "--own", []string{"RUN_SLOW"}, "RUN_SLOW=1 is set here"},
		"those of a library":          {suiterun.Unittest, "PYTORCH_TEST_WITH_SLOW=True", nil, "--own", []string{"PYTORCH_TEST_WITH_SLOW"}, "is set here"},
		"a switch that is known":      {suiterun.Command, "AUTHOR_TESTING=1", nil, "--own", []string{"AUTHOR_TESTING"}, "is set here"},
		"more than a switch":          {suiterun.Go, "TEST_DATABASE=postgres://u:pw@db", nil, "--own", nil, ""},
		"a switch of other things":    {suiterun.Go, "LATEST_ONLY=1", nil, "--own", nil, ""},
		"one that only nodes set":     {suiterun.Go, "LABMESH_TEST_BROWSER=1", nil, "--own", nil, ""},
		"Qt without a screen":         {suiterun.Pytest, "QT_QPA_PLATFORM=offscreen", nil, "--own", []string{"QT_QPA_PLATFORM"}, "is set here"},
		"Qt on this screen":           {suiterun.Pytest, "QT_QPA_PLATFORM=wayland", nil, "--own", nil, ""},
		"the plainest locale":         {suiterun.Pytest, "LC_ALL=C", nil, "--own", []string{"LC_ALL"}, "LC_ALL=C is set here"},
		"one that a worker may lack":  {suiterun.Pytest, "LC_ALL=de_CH.UTF-8", nil, "--own", nil, ""},
		"a terminal":                  {suiterun.Go, "TERM=xterm", nil, "--own", []string{"TERM=xterm"}, ""},
		"a rare terminal":             {suiterun.Pytest, "TERM=xterm-kitty", nil, "--own", []string{"TERM=xterm-256color"}, ""},
		"another terminal":            {suiterun.Pytest, "TERM=xterm", []string{"TERM=dumb"}, "--own", []string{"TERM=dumb"}, ""},
		"a path of this machine":      {suiterun.Command, `NODE_OPTIONS=--require "/home/u/.vscode/loader.js"`, nil, "--own", nil, "--env NODE_OPTIONS=… says what they get"},
		"a flag with such a path":     {suiterun.Go, "GOFLAGS=-race -modfile=/opt/go.mod -tags=big", nil, "--own", []string{"GOFLAGS=-race -tags=big"}, "workers get only -race -tags=big;"},
		"an option with one":          {suiterun.Command, "UBSAN_OPTIONS=log_path=/tmp/u:halt_on_error=1", nil, "--own", []string{"UBSAN_OPTIONS=halt_on_error=1"}, "workers get only"},
		"one in quotes":               {suiterun.Go, "GOFLAGS='-exec=env /opt/x'", nil, "--own", nil, "workers do not get it"},
		"a whole one of the project":  {suiterun.Go, "GOFLAGS=-exec=/home/u/p/wrap", nil, "--own", []string{"GOFLAGS"}, "is set here, and counts"},
		"one of the project":          {suiterun.Command, "NODE_OPTIONS=--import ./setup.mjs", nil, "--own", []string{"NODE_OPTIONS"}, "is set here, and counts"},
	} {
		var notes strings.Builder
		a := newApp(strings.NewReader(""), io.Discard, &notes, func(name string) (string, bool) {
			if set, value, _ := strings.Cut(c.here, "="); set == name {
				return value, true
			}
			return "", false
		})
		a.environ = func() []string { return []string{c.here} }
		f, p := &testFlags{}, testPlan{Suite: detect.Suite{Framework: c.framework, Root: "/home/u/p", Args: []string{"--own"}}}
		f.env = c.env
		if err := asHere(a, f, &p); err != nil || strings.Join(p.Args, "|") != c.args || !slices.Equal(f.env, c.want) || !strings.Contains(notes.String(), c.notes) || c.notes == "" && notes.Len() > 0 {
			t.Errorf("%s: %v, args %q, env %q, said %q", name, err, p.Args, f.env, notes.String())
		}
	}
}

func TestASuiteThatAsksForAGPUSeesIt(t *testing.T) {
	t.Parallel()
	for _, fit := range []fitFlags{{gpus: 1}, {gpus: 0.5}, {hardware: []string{"cuda"}}, {compute: 8}} {
		r, notes := runOf(t.TempDir(), suiterun.Pytest, map[string]string{"CUDA_VISIBLE_DEVICES": "-1", "JAX_PLATFORMS": "cpu"})
		r.f.fit = fit
		if must.Do(t, asHere(r.a, r.f, &r.p)); len(r.f.env) > 0 || notes.Len() > 0 {
			t.Errorf("%+v: %q, %s", fit, r.f.env, notes)
		}
	}
}

func TestPythonBeginsWhereTheCommandWasTyped(t *testing.T) {
	root := tree(t, map[string]string{"services/api/test_a.py": ""})
	a := newApp(nil, nil, io.Discard, func(string) (string, bool) { return "", false })
	for _, c := range []struct {
		framework        suiterun.Framework
		dir, given, want string
	}{
		{suiterun.Pytest, "services/api", "", "MESH_TEST_DIR=services/api"},
		{suiterun.Unittest, "services", "", "MESH_TEST_DIR=services"},
		{suiterun.Pytest, "services", "MESH_TEST_DIR=.", "MESH_TEST_DIR=."},
		{suiterun.Pytest, ".", "", ""},
		{suiterun.Pytest, "..", "", ""},
		{suiterun.Command, "services", "", ""},
	} {
		t.Chdir(filepath.Join(root, c.dir))
		f := &testFlags{}
		f.env = strings.Fields(c.given)
		if err := asHere(a, f, &testPlan{Suite: detect.Suite{Framework: c.framework, Root: root}}); err != nil || strings.Join(f.env, " ") != c.want {
			t.Errorf("%+v: %v, %q", c, err, f.env)
		}
	}
}

func TestWhoFollowsASuiteWhereItBeganHasItsRootAbove(t *testing.T) {
	t.Parallel()
	config := []byte(`{"task":{"env":{"MESH_TEST_DIR":"services/api"}}}`)
	for here, want := range map[string]string{"/repo/services/api": "/repo", "/repo": "/repo", "/repo/myservices/api": "/repo/myservices/api"} {
		if got := rootAround(here, config); got != want {
			t.Errorf("in %s: %s, want %s", here, got, want)
		}
	}
}

// TestALinkIntoARepositoryIsFollowed, as by git and Python: the shell keeps it in PWD.
func TestALinkIntoARepositoryIsFollowed(t *testing.T) {
	root := must.Get(filepath.EvalSymlinks(tree(t, map[string]string{"repo/.git/HEAD": "", "repo/api/t/test_a.py": ""})))(t)
	must.Do(t, os.Symlink(filepath.Join(root, "repo", "api"), filepath.Join(root, "link")))
	for _, word := range []string{"t", filepath.Join(root, "link", "t")} {
		t.Chdir(filepath.Join(root, "link"))
		p := must.Get((&testFlags{}).plan([]string{word}, nil))(t)
		if p.Root != filepath.Join(root, "repo") || !slices.Equal(p.Paths, []string{"api/t"}) || p.FromRoot(".") != "api" {
			t.Errorf("%s: %+v", word, p.Suite)
		}
	}
}

// TestGoflagsChooseTestsToo, unless the command line says otherwise.
func TestGoflagsChooseTestsToo(t *testing.T) {
	t.Parallel()
	a := newApp(strings.NewReader(""), io.Discard, io.Discard, func(name string) (string, bool) { return "-mod=mod -run=A -skip=B -failfast", name == "GOFLAGS" })
	f, p := &testFlags{}, testPlan{Suite: detect.Suite{Framework: suiterun.Go, Choose: []string{"-run", "C"}, Args: []string{"-race"}}}
	if err := f.goArgs(a, &p); err != nil || !f.failFast || strings.Join(slices.Concat(p.Choose, p.Args), " ") != "-run=A -skip=B -failfast -run C -race" {
		t.Errorf("%q %q, %v", p.Choose, p.Args, err)
	}
}

// TestOlderWorkersFindLateSourcesToo, by the variable that they know.
func TestOlderWorkersFindLateSourcesToo(t *testing.T) {
	t.Parallel()
	var task labmesh.Spec
	said := findThere(&task, &detect.Project{Sources: []string{"lib"}, Late: []detect.Late{{Dir: "src", Yields: []string{"types"}}}})
	want := map[string]string{"PYTHONPATH": "lib:src", labmesh.LateVariable: `[{"dir":"src","yields":["types"]}]`}
	if !maps.Equal(task.Env, want) || said != ", with PYTHONPATH=lib, with src last on the path" {
		t.Errorf("%q, %q", task.Env, said)
	}
}

func TestTheInstallationGoesAlongWhereItFits(t *testing.T) {
	t.Parallel()
	renamed := detect.Installed{Packages: map[string]string{"a": "lib"}}
	large := detect.Installed{Distributions: []detect.Distribution{{Metadata: strings.Repeat("x", installedBytesMax)}}}
	for name, c := range map[string]struct {
		here        detect.Installed
		given, want map[string]string
		note        bool
	}{
		"none":       {},
		"some":       {here: renamed, given: map[string]string{"A": "1"}, want: map[string]string{"A": "1", testInstalled: `{"packages":{"a":"lib"}}`}},
		"a version":  {here: detect.Installed{Versions: map[string]string{"a/_version.py": "v"}}, want: map[string]string{testInstalled: `{"versions":{"a/_version.py":"v"}}`}},
		"turned off": {here: renamed, given: map[string]string{testInstalled: ""}, want: map[string]string{testInstalled: ""}},
		"too large":  {here: large, note: true},
	} {
		var notes strings.Builder
		task := labmesh.Spec{Env: c.given}
		installThere(newApp(strings.NewReader(""), io.Discard, &notes, os.LookupEnv), &task, c.here)
		if !maps.Equal(task.Env, c.want) || strings.Contains(notes.String(), "too large") != c.note {
			t.Errorf("%s: env %q, said %q", name, task.Env, notes.String())
		}
	}
}

func TestASuiteThatAsksForTheNumberOfThreadsGetsAll(t *testing.T) {
	t.Parallel()
	for given, want := range map[string]string{"": "MESH_TEST_THREADS=", "MESH_TEST_THREADS=1": "MESH_TEST_THREADS=1"} {
		a := newApp(strings.NewReader(""), io.Discard, io.Discard, func(string) (string, bool) { return "", false })
		f, p := &testFlags{}, testPlan{Suite: detect.Suite{Framework: suiterun.Pytest, AsksThreads: true}}
		f.env = strings.Fields(given)
		if must.Do(t, asHere(a, f, &p)); strings.Join(f.env, " ") != want {
			t.Errorf("given %q: %q, want %q", given, f.env, want)
		}
	}
}

func TestASuiteTakesTheEnvironmentOfTheFirstPython(t *testing.T) {
	t.Parallel()
	dir := tree(t, map[string]string{
		"venv/pyvenv.cfg": "", "venv/bin/python3": "", "venv/bin/pytest": "", "bare/pyvenv.cfg": "", "bare/bin/python3": "", "conda/conda-meta/history": "", "conda/bin/python3": "",
	})
	for first, want := range map[string]string{"venv": "/venv", "nothing": "/venv", "bare": "", "conda": "/conda"} {
		here := map[string]string{"PATH": dir + "/" + first + "/bin:" + dir + "/venv/bin/", "CONDA_PREFIX": dir + "/conda"}
		var task labmesh.Spec
		getenv := func(name string) string { return here[name] }
		if got := activate(new(labmesh.Spec), suiterun.Pytest, getenv); got == here["CONDA_PREFIX"] {
			t.Error("a suite of pytest runs in an environment without it")
		}
		if got := activate(&task, suiterun.Unittest, getenv); strings.TrimPrefix(got, dir) != want || (len(task.Env) == 1) != (want != "") {
			t.Errorf("with %s first: %q, %v", first, got, task.Env)
		}
	}
}

func TestTheOrderOfFilesGoesWithAWholeSuiteAlone(t *testing.T) {
	t.Parallel()
	root := t.TempDir()
	must.Do(t, os.WriteFile(filepath.Join(root, "test_a.py"), nil, 0o600))
	for part, digits := range []int{6, 0} {
		var cfg suiterun.Config
		cfg.Framework, cfg.Shards.Part = suiterun.Pytest, part
		if orderThere(&cfg, &detect.Uses{Lists: []string{"test_a.py"}}, root); len(cfg.Task.Env[testOrder]) != digits {
			t.Errorf("part %d: %v", part, cfg.Task.Env)
		}
	}
}

func TestAnEnvironmentOfTheProjectThatIsNotActiveIsNamed(t *testing.T) {
	t.Parallel()
	root := tree(t, map[string]string{".venv/bin/pytest": ""})
	for name, task := range map[string]labmesh.Spec{
		"nothing is said": {}, "another is active": {Env: map[string]string{"VIRTUAL_ENV": "/other"}}, "--requirements": {Environment: &labmesh.Environment{}},
	} {
		var notes strings.Builder
		a := newApp(strings.NewReader(""), io.Discard, &notes, func(string) (string, bool) { return "", false })
		r := &testRun{a: a, p: testPlan{Suite: detect.Suite{Framework: suiterun.Pytest, Root: root}}}
		if r.activateThere(t.Context(), &task); strings.Contains(notes.String(), "do not run in "+root+"/.venv") != (name == "nothing is said") {
			t.Errorf("%s: %q", name, notes.String())
		}
	}
}

func TestASuiteHasNoMorePiecesAtOnceThanItsResourcesAllow(t *testing.T) {
	t.Parallel()
	shared := []api.Resource{{Name: "licence", Count: 7}, {Name: "database", Count: 2}}
	for want, wanted := range []map[string]int{{"board": 1, "licence": 8}, {"database": 2}, {"licence": 1, "database": 1}, {"licence": 2}} {
		if got := atOnce(wanted, shared); got != want {
			t.Errorf("%v: %d, want %d", wanted, got, want)
		}
	}
}

func TestSourcesWithoutTheirCompiledModulesAreNamed(t *testing.T) {
	t.Parallel()
	project := detect.Project{Unbuilt: "pk", Installed: detect.Installed{Distributions: []detect.Distribution{{Name: "pk", Compiled: true}}}}
	for _, c := range []struct{ setup, safe, want string }{
		{want: "the tests import its sources"},
		{setup: "pip install tool==1.2 && cd .", want: "the tests import its sources"},
		{safe: "1", want: "each worker needs its own build"},
		{setup: "pip install ."},
		{setup: "make && pip3 install -e '.[test]'"},
	} {
		var said strings.Builder
		task := labmesh.Spec{Env: map[string]string{"PYTHONSAFEPATH": c.safe}, Environment: &labmesh.Environment{Setup: c.setup}}
		noteCompiled(newApp(nil, io.Discard, &said, os.LookupEnv), &task, &project)
		if got := said.String(); !strings.Contains(got, c.want) || strings.Count(got, "\n") != min(len(c.want), 1) {
			t.Errorf("%+v: %q", c, got)
		}
	}
}
