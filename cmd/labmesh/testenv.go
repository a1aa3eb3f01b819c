package main

import (
	"encoding/json"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"unicode/utf8"

	"github.com/labmesh/labmesh"
	"github.com/labmesh/labmesh/cmd/labmesh/detect"
	suiterun "github.com/labmesh/labmesh/suite/run"
)

// addedOptions has options that pytest adds to those of its command line.
const addedOptions = "PYTEST_ADDOPTS"

// testDir says where tests of Python begin, from the root of what is sent. It is no field of a chunk: older workers would refuse that.
const testDir = "MESH_TEST_DIR"

// testProcesses has the -n of pytest-xdist, which pytest does not get: a worker need not have that plugin.
const testProcesses = "MESH_TEST_XDIST"

// testNoPath says that pytest would find the paths of the suite by itself: none was typed.
const testNoPath = "MESH_TEST_NO_PATH"

// testInstalled has what is installed of the project, as JSON of at most installedBytesMax: each task of the suite carries it.
const (
	testInstalled     = "MESH_TEST_INSTALLED"
	installedBytesMax = 32 << 10
)

// testOrder has the order of the files in some directories, as [detect.Uses.Order] writes it.
const testOrder = "MESH_TEST_ORDER"

// pythonShaping are the variables that turn the checks of Python on or off, and choose the settings and back ends of common libraries.
var pythonShaping = strings.Fields(`PYTHONWARNINGS PYTHONDEVMODE PYTHONOPTIMIZE PYTHONWARNDEFAULTENCODING PYTHONASYNCIODEBUG PYTHONUTF8 PYTHONHASHSEED PYTHONDONTWRITEBYTECODE
	PYTHONSAFEPATH PYTHONIOENCODING PYTHONCOERCECLOCALE PYTHONINTMAXSTRDIGITS PYTHONMALLOC DJANGO_SETTINGS_MODULE DJANGO_CONFIGURATION QT_API PYTEST_QT_API MUJOCO_GL PYOPENGL_PLATFORM
	PYTHON_LAZY_IMPORTS PYTHON_CPU_COUNT NUMBA_DISABLE_JIT NUMBA_BOUNDSCHECK NUMBA_ENABLE_CUDASIM JAX_ENABLE_X64 JAX_DEBUG_NANS JAX_DISABLE_JIT TRITON_INTERPRET TORCH_COMPILE_DISABLE
	TORCHDYNAMO_DISABLE KERAS_BACKEND SCIPY_ARRAY_API PANDAS_COPY_ON_WRITE PANDAS_FUTURE_INFER_STRING SQLALCHEMY_WARN_20
	PYTHON_CONTEXT_AWARE_WARNINGS PYTHON_THREAD_INHERIT_CONTEXT PYTHONNODEBUGRANGES PYTHONTRACEMALLOC HYPOTHESIS_NO_PLUGINS PY_IGNORE_IMPORTMISMATCH`)

// commandShaping are those that tell other frameworks which tests to run, and how.
var commandShaping = strings.Fields(`NODE_OPTIONS NODE_ENV MOCHA_OPTIONS GTEST_FILTER GTEST_ALSO_RUN_DISABLED_TESTS GTEST_SHUFFLE GTEST_RANDOM_SEED CMAKE_BUILD_TYPE
	RUSTFLAGS RUST_MIN_STACK RUST_TEST_THREADS NEXTEST_PROFILE SPEC_OPTS NOT_CRAN AUTHOR_TESTING EXTENDED_TESTING RELEASE_TESTING BATS_TEST_TIMEOUT`)

// shaping are the variables by which people say how a framework is to run their tests.
var shaping = map[suiterun.Framework][]string{
	suiterun.Pytest:   append([]string{addedOptions, "PYTEST_PLUGINS", "PYTEST_DISABLE_PLUGIN_AUTOLOAD", "PYTEST_TIMEOUT", "HYPOTHESIS_PROFILE", "COVERAGE_RCFILE"}, pythonShaping...),
	suiterun.Unittest: pythonShaping,
	suiterun.Go:       strings.Fields("GOFLAGS GOEXPERIMENT GODEBUG GORACE GOMAXPROCS GOGC GOMEMLIMIT GOWORK GOFIPS140 GOARCH GOAMD64 GOARM64 CGO_ENABLED CGO_CFLAGS CGO_CPPFLAGS CGO_CXXFLAGS CGO_LDFLAGS"),
	suiterun.Command:  commandShaping,
}

// shapingAll are those that tests of any framework go by. With CI set, a snapshot that is missing is a failure, and not written.
// Sums of floating-point numbers differ with the number of threads. Sanitizers are told whether a find is a failure.
var shapingAll = []string{"CI", "TZ", "OMP_NUM_THREADS", "OPENBLAS_NUM_THREADS", "MKL_NUM_THREADS", "ASAN_OPTIONS", "UBSAN_OPTIONS", "TSAN_OPTIONS", "LSAN_OPTIONS", "MALLOC_PERTURB_", "MALLOC_CHECK_"}

// plainValues are variables that go along with one of these values: a worker may lack what any other needs.
var plainValues = [][]string{{"LC_ALL", "C", "POSIX"}, {"LANG", "C", "POSIX"}, {"QT_QPA_PLATFORM", "offscreen", "minimal"}, {"SDL_VIDEODRIVER", "dummy", "offscreen"}, {"SDL_AUDIODRIVER", "dummy"}, {"MPLBACKEND", "agg", "Agg", "pdf", "svg"},
	{"PYTHONBREAKPOINT", "0"}}

// everywhere matches the kinds of terminal that every system describes.
var everywhere = regexp.MustCompile(`^(dumb|linux|vt100|vt220|(xterm|screen|tmux)(-256color)?)$`)

// pathHere is a place on this machine, as a debugger's in NODE_OPTIONS.
var pathHere = regexp.MustCompile(`(^|[\s=:,"']|-[IL])/`)

// withoutPaths reports whether a variable names a path of this machine outside of root, and has the settings in it that name none,
// where each stands for itself. A go.work here has the modules here, not their copies.
func withoutPaths(name, value, root string) (rest string, cut bool) {
	outside := func(text string) bool {
		if name != "GOWORK" {
			text = strings.ReplaceAll(text, filepath.Clean(root)+"/", "")
		}
		return pathHere.MatchString(text)
	}
	joint := " "
	switch {
	case !outside(value):
		return value, false
	case strings.ContainsAny(value, `"'`):
		return "", true
	case strings.HasSuffix(name, "SAN_OPTIONS"):
		value, joint = strings.NewReplacer(":", " ", ",", " ").Replace(value), ":"
	case name != "GOFLAGS":
		return "", true
	}
	return strings.Join(slices.DeleteFunc(strings.Fields(value), outside), joint), true
}

// goWritten is what `go env -w` has set a variable to, "" for nothing.
func goWritten(a *app, name string) (value string) {
	file := a.getenv("GOENV")
	if file == "" && a.getenv("HOME") != "" {
		dir, err := os.UserConfigDir()
		if err != nil {
			return ""
		}
		file = filepath.Join(dir, "go", "env")
	}
	text, _ := os.ReadFile(file) // without one nothing is set
	for line := range strings.Lines(string(text)) {
		if set, is := strings.CutPrefix(line, name+"="); is {
			value = strings.TrimRight(set, "\r\n")
		}
	}
	return value
}

// followLink has this process count paths from the directory itself where the shell came to it by a link into a git work tree,
// as git and Python do. It returns words without that link.
func followLink(words []string) []string {
	here, _ := os.Getwd() // without it no link is followed
	resolved, _ := filepath.EvalSymlinks(here)
	root := detect.Above(resolved, ".git")
	if root == "" || strings.TrimPrefix(resolved, root) == strings.TrimPrefix(here, detect.Above(here, ".git")) || os.Setenv("PWD", resolved) != nil {
		return words
	}
	words = slices.Clone(words)
	for i, word := range words {
		if below, is := strings.CutPrefix(word, here); is && (below == "" || below[0] == filepath.Separator) {
			words[i] = resolved + below
		}
	}
	return words
}

// setUnlessGiven sets a variable for the tasks of a suite, unless --env has.
func setUnlessGiven(task *labmesh.Spec, name, value string) {
	env := map[string]string{name: value}
	maps.Copy(env, task.Env)
	task.Env = env
}

// nameThere has the copies of a suite be called as their root is here, unless --env says otherwise.
func nameThere(task *labmesh.Spec, root string) {
	if name := filepath.Base(root); utf8.ValidString(name) {
		setUnlessGiven(task, labmesh.RootVariable, name)
	}
}

// orderThere has Python list the directories of a suite as it does here, unless --env says otherwise. The parts of a suite come
// from other checkouts, each with an order of its own: they go by name.
func orderThere(cfg *suiterun.Config, uses *detect.Uses, root string) {
	if cfg.Framework != suiterun.Pytest && cfg.Framework != suiterun.Unittest || cfg.Shards.Part > 0 {
		return
	}
	if order := uses.Order(root); order != "" {
		setUnlessGiven(&cfg.Task, testOrder, order)
	}
}

// tellOfHere lets the suite compare the Python of its workers with this one, unless the command line says what they are to have.
func tellOfHere(cfg *suiterun.Config, here *detect.Project) {
	if here.Python == "" || cfg.Task.Environment != nil {
		return
	}
	words := []string{here.Python}
	if cfg.Framework == suiterun.Pytest {
		words = append(words, here.Plugins()...)
	}
	setUnlessGiven(&cfg.Task, suiterun.HomeHas, strings.Join(words, " "))
}

// sourcesShown bounds the directories that the first line names.
const sourcesShown = 6

// findThere has the tasks of a suite find the packages of its project. It says so.
func findThere(task *labmesh.Spec, project *detect.Project) (said string) {
	dirs, joint := slices.Clone(project.Sources), string(filepath.ListSeparator)
	if len(dirs) > 0 {
		said = ", with PYTHONPATH=" + printable(strings.Join(dirs[:min(len(dirs), sourcesShown)], joint))
	}
	if n := len(dirs) - sourcesShown; n > 0 {
		said += " and " + strconv.Itoa(n) + " more"
	}
	for _, late := range project.Late {
		if dirs = append(dirs, late.Dir); late.Dir != "." { // where tests begin is first all the same
			said += ", with " + printable(late.Dir) + " last on the path"
		}
	}
	if len(dirs) > 0 {
		setUnlessGiven(task, "PYTHONPATH", strings.Join(dirs, joint))
	}
	if len(project.Late) > 0 {
		text, _ := json.Marshal(project.Late) // they are strings
		setUnlessGiven(task, labmesh.LateVariable, string(text))
	}
	return said
}

// installThere has the tasks of a suite find the project installed as it is here, unless --env says otherwise.
func installThere(a *app, task *labmesh.Spec, here detect.Installed) {
	if len(here.Distributions)+len(here.Packages)+len(here.Versions) == 0 {
		return
	}
	text, err := json.Marshal(here)
	if err != nil || len(text) > installedBytesMax {
		a.note("labmesh: the metadata of what is installed here are too large to go along: workers have the sources of the project, without its version, entry points and scripts")
		return
	}
	setUnlessGiven(task, testInstalled, string(text))
}

// installsProject matches a line of --setup that builds the project on each worker.
var installsProject = regexp.MustCompile(`\bpip3? install [^;&|]*?\B\.($|[\s\[;'"])`)

// noteCompiled says what the workers test where the project is installed here with compiled code that its sources lack.
func noteCompiled(a *app, task *labmesh.Spec, project *detect.Project) {
	if e := task.Environment; e != nil && installsProject.MatchString(e.Setup) {
		return
	}
	if project.Unbuilt != "" && task.Env["PYTHONSAFEPATH"] == "" {
		a.note("labmesh: %s is installed here with compiled modules, but the tests import its sources, which lack them, as under python -m pytest; "+
			"--setup 'pip install .' builds them, and --env PYTHONSAFEPATH=1 takes what each worker has installed", printable(project.Unbuilt))
		return
	}
	for _, name := range project.Built {
		a.note("labmesh: %s is installed here with compiled modules, so each worker tests what it has installed; --env PYTHONPATH=DIR takes the sources", printable(name))
	}
	for _, d := range project.Installed.Distributions {
		if d.Compiled {
			a.note("labmesh: %s is installed here with compiled code, which is not sent: each worker needs its own build, and tests that", d.Name)
		}
	}
}

// gives reports whether --env names a variable.
func (f *testFlags) gives(name string) bool {
	return slices.ContainsFunc(f.env, func(v string) bool { return v == name || strings.HasPrefix(v, name+"=") })
}

// asHere has the suite run as the environment here would have the framework run it, but for what --env says.
func asHere(a *app, f *testFlags, p *testPlan) error {
	if term := a.getenv("TERM"); term != "" && !f.gives("TERM") { // libraries print colours by it, and their tests expect them
		if !everywhere.MatchString(term) {
			term = "xterm-256color"
		}
		f.env = append(slices.Clone(f.env), "TERM="+term)
	}
	if dir := p.FromRoot("."); dir != "." && !f.gives(testDir) && (p.Framework == suiterun.Pytest || p.Framework == suiterun.Unittest) {
		f.env = append(slices.Clone(f.env), testDir+"="+dir)
	}
	if p.AsksThreads && !f.gives(suiterun.TestThreads) {
		f.env = append(slices.Clone(f.env), suiterun.TestThreads+"=")
		a.note("labmesh: tests ask how many threads BLAS has, so each interpreter gets all cores; if that is slow: --env %s=1", suiterun.TestThreads)
	}
	gpusAsHere(a, f)
	names := slices.Concat(shaping[p.Framework], shapingAll, gpuShaping, switches(a))
	for _, v := range plainValues {
		if slices.Contains(v[1:], a.getenv(v[0])) {
			names = append(names, v[0])
		}
	}
	for _, name := range names {
		value, passed := a.getenv(name), name
		if value == "" && p.Framework == suiterun.Go {
			value = goWritten(a, name)
			passed += "=" + value
		}
		if value == "" || f.gives(name) || name == "PYTHONHASHSEED" && value == "random" { // it is, and one for all interpreters
			continue
		}
		switch rest, cut := withoutPaths(name, value, p.Root); {
		case name == addedOptions:
			options, err := splitWords(value)
			if err != nil {
				return usagef("%s: %w", name, err)
			}
			p.Args = slices.Concat(options, p.Args)
		case cut:
			gets := "do not get it"
			if rest != "" {
				f.env, gets = append(slices.Clone(f.env), name+"="+rest), "get only "+printable(rest)
			}
			a.note("labmesh: %s=%s is set here and names a path of this machine: workers %s; --env %[1]s=… says what they get", name, printable(value), gets)
			continue
		default:
			f.env = append(slices.Clone(f.env), passed)
		}
		a.note("labmesh: %s=%s is set here, and counts for the workers too", name, printable(value))
	}
	return nil
}
