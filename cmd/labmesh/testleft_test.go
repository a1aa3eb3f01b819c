package main

import (
	"io"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/labmesh/labmesh"
	"github.com/labmesh/labmesh/cmd/labmesh/detect"
	"github.com/labmesh/labmesh/internal/must"
	"github.com/labmesh/labmesh/suite"
	suiterun "github.com/labmesh/labmesh/suite/run"
	"github.com/labmesh/labmesh/worker/environment"
)

// runOf is a run of all tests in a directory, and what it says. The variables may name that as $ROOT.
func runOf(root string, framework suiterun.Framework, env map[string]string, leftOut ...string) (*testRun, *strings.Builder) {
	var notes strings.Builder
	a := newApp(strings.NewReader(""), io.Discard, &notes, func(name string) (string, bool) {
		return strings.ReplaceAll(env[name], "$ROOT", root), env[name] != ""
	})
	r := &testRun{a: a, f: &testFlags{}, p: testPlan{Suite: detect.Suite{Root: root, Framework: framework, Paths: []string{"."}}}}
	r.f.ship, r.stays = shipping{root: root, leftOut: leftOut}, func(name string) bool { return env[name] != "" }
	return r, &notes
}

func TestWhatTestsWouldMissIsNamedBeforeTheyRun(t *testing.T) {
	t.Parallel()
	for _, c := range []struct{ file, text, there, leftOut, want string }{
		{"t/test_a.py", `skipif(not (ROOT / "build" / "prog").exists())`, "build/prog", "build/", "--include build/prog"},
		{"t/test_a.py", `DATA = "data/a.csv"`, "data/a.csv", "data/", "--include data/a.csv"},
		{"t/test_a.py", `glob.glob("data/*.csv")`, "data/a.csv", "data/a.csv", "--include data/a.csv"},
		{"t/test_a.py", `os.listdir("data")`, "data/a.csv", "data/a.csv", "--include data/a.csv"},
		{"test_a.py", `glob.glob("../data/*.csv")`, "../data/a.csv", "", "--bundle"},
		{"conftest.py", "load_dotenv()", ".env", ".env", "--include .env"},
		{"test_a.py", "", "pytest.ini", "pytest.ini", "--include pytest.ini"},
		{"p/__init__.py", "", "p/local.py", "p/local.py", "--include p/local.py"},
		{"p/__init__.py", "os.getenv('BACKEND'), os.getenv('EDITOR')", "x", "", "--env BACKEND"},
		{"test_a.py", "def flag(name): return os.getenv(name)\nflag('RUN_SLOW')", "x", "", "--env RUN_SLOW"},
		{"test_a.py", "", ".coveragerc", ".coveragerc", "--include .coveragerc"},
		{"test_a.py", "", ".coveragerc.toml", ".coveragerc.toml", "--include .coveragerc.toml"},
		{"pytest.ini", "[pytest]\npythonpath = . build/py gone", "build/py/a.so", "build/", "--include build/py"},
		{"a.go", "", "go.work", "go.work", "--include go.work"},
		{"a.go", "", "../go.work", "", "go.work is above"},
		{"a.go", "", "vendor/modules.txt", "vendor/", "--include vendor/"},
		{"a.go", "", "a_gen.go", "a_gen.go", "--include a_gen.go"},
		{"p/a.go", "//go:embed all:dist", "p/dist/a.js", "p/dist/a.js", "--include p/dist/a.js"},
		{"test_a.py", `(tmp_path / "build").exists(); x = {"build": 1}`, "build/prog", "build/", ""},
		{"test_a.py", `open("out.txt", "w")`, "out.txt", "out.txt", ""},
		{"test_a.py", `Path("venv")`, "venv/pyvenv.cfg", "venv/", ""},
		{"test_a.py", `open("data/a.csv")`, "data/a.csv", "scratch.py", ""},
	} {
		framework := suiterun.Pytest
		if filepath.Ext(c.file) == ".go" {
			framework = suiterun.Go
		}
		root := filepath.Join(tree(t, map[string]string{"r/" + c.file: c.text, "r/" + c.there: ""}), "r")
		r, notes := runOf(root, framework, map[string]string{"BACKEND": "x", "EDITOR": "vi", "RUN_SLOW": "1"}, strings.Fields(c.leftOut)...)
		r.noteDifferences(nil, nil, r.p.Uses())
		if got := notes.String(); !strings.Contains(got, c.want) || strings.Count(got, "\n") != min(len(c.want), 1) {
			t.Errorf("%+v: %q", c, got)
		}
	}
}

func TestFilesThatOnePatternBringsAreNamedOnce(t *testing.T) {
	t.Parallel()
	root := tree(t, map[string]string{
		"test_a.py": `load("data/a.csv")`, "test_b.py": `load("data/b.csv")`, "test_c.py": `load("data/c.bin")`,
		"data/a.csv": "", "data/b.csv": "", "data/c.csv": "", "data/c.bin": "",
	})
	r, notes := runOf(root, suiterun.Pytest, nil, "data/a.csv", "data/b.csv", "data/c.bin", "data/c.csv")
	r.noteDifferences(nil, nil, r.p.Uses())
	if got := notes.String(); strings.Count(got, "--include 'data/*.csv'") != 1 || !strings.Contains(got, "--include data/c.bin") {
		t.Error(got)
	}
}

func TestWhatALinkOrThePathOfPythonLeadsToIsNamedBeforeTestsRun(t *testing.T) {
	t.Parallel()
	root := tree(t, map[string]string{"test_a.py": `skipif(not exists("data/a.csv"))`, "cache/a.csv": "", "out/c.abi3.so": "", "pk/__init__.py": "", "gen/a.py": "", "src/a.py": ""})
	for link, target := range map[string]string{"data": "cache", "pk/c.abi3.so": "../out/c.abi3.so"} {
		must.Do(t, os.Symlink(target, filepath.Join(root, link)))
	}
	r, notes := runOf(root, suiterun.Pytest, nil, "cache/", "out/", "gen/")
	r.noteDifferences([]string{"pk/c.abi3.so"}, []string{"src", "gen", "out/__editable__.a"}, r.p.Uses())
	if got := regexp.MustCompile(`--include (.*)`).FindAllString(notes.String(), -1); strings.Join(got, " ") != "--include gen --include out/c.abi3.so --include cache/a.csv" {
		t.Error(notes)
	}
}

func TestTestsBehindALinkAreNamedWhereTheyStayHere(t *testing.T) {
	t.Parallel()
	root := tree(t, map[string]string{"tests/test_a.py": "", "made/test_b.py": "", "build/commands.json": ""})
	for link, target := range map[string]string{"tests/more": "../made", "commands.json": "build/commands.json"} {
		must.Do(t, os.Symlink(target, filepath.Join(root, link)))
	}
	r, notes := runOf(root, suiterun.Pytest, nil, "made/", "build/")
	r.p.Paths = []string{"tests", "commands.json"}
	r.noteDifferences(nil, nil, r.p.Uses())
	if got := notes.String(); got != "labmesh: tests/more is a link among the tests: made is here and was not sent: --include made\n" {
		t.Error(got)
	}
}

func TestOnlyWhatTheChosenTestsMayRunAsksGit(t *testing.T) {
	t.Parallel()
	root := tree(t, map[string]string{"test_a.py": "", "test_b.py": `subprocess.run(["sh", "lint.sh"])`, "lint.sh": "git ls-files", "setup.py": `run("git describe")`})
	for path, want := range map[string]string{"test_a.py": "", ".": "lint.sh"} {
		if p := (detect.Suite{Root: root, Framework: suiterun.Pytest, Paths: []string{path}}); p.Uses().Git != want {
			t.Errorf("%s: %+v", path, p.Uses())
		}
	}
}

func TestSearchPathsInTheProjectGoAlong(t *testing.T) {
	t.Parallel()
	root := tree(t, map[string]string{"bin/a": "", "last/a": "", "build/a": "", "venv/pyvenv.cfg": "", "venv/bin/a": ""})
	r, notes := runOf(root, suiterun.Pytest, map[string]string{
		"PATH": "$ROOT/venv/bin:/opt:$ROOT/bin:$ROOT/gone:/usr/bin:/bin:$ROOT/last", "LD_LIBRARY_PATH": "$ROOT/build", "CPATH": "$ROOT", "PYTHONPATH": "$ROOT/bin:$ROOT/..",
	}, "build/", "venv/")
	task := labmesh.Spec{Env: map[string]string{"CPATH": "/own"}}
	r.searchThere(&task)
	r.notePythonPath()
	if got := notes.String(); len(task.Env) != 3 || task.Env["MESH_TEST_PATH"] != "bin:...:last" ||
		!strings.Contains(got, "--include build/\n") || !strings.Contains(got, "/.., which is not sent") || strings.Contains(got, "venv") {
		t.Errorf("%q\n%s", task.Env, got)
	}
	task = labmesh.Spec{Requirements: labmesh.Requirements{Sandbox: labmesh.SandboxBubble}}
	if r.searchThere(&task); task.Env["MESH_TEST_LD_LIBRARY_PATH"] != "" || task.Env["MESH_TEST_PATH"] == "" {
		t.Errorf("in a sandbox: %q", task.Env)
	}
}

func TestASkipForWhatThisMachineHasGetsAHint(t *testing.T) {
	t.Parallel()
	root := tree(t, map[string]string{"m.pt": "", "bin/dot": "", "bin/file": "", "site/postgres.py": "", "site/torch/__init__.py": ""})
	must.Do(t, os.Chmod(root+"/bin/dot", 0o700))
	must.Do(t, os.Chmod(root+"/bin/file", 0o700))
	for why, want := range map[string]string{
		"could not import 'torch': No module named 'torch'": "--requirements", "requires torch": "--requirements", "m.pt is missing": "--include m.pt",
		`exec: "dot": executable file not found in $PATH`: "PATH", "`dot` binary is not installed": "PATH",
		"No module named 'dot'": "", "requires torch 3 or later": "", "file not found": "", "requires postgres": "", "No module named 'torch.xla'": "",
		"got empty parameter set for (f)": "--include m.pt", "RIG_URL is not set": "--env RIG_URL", "LAB_URL is not set": "",
	} {
		skipped := suite.Result{Verdict: labmesh.TestSkipped, Runs: []suite.Run{{TestCase: labmesh.TestCase{Message: why}}}}
		h := hinter{ship: &shipping{root: root, leftOut: []string{".cache/", "dist/", "m.pt"}}, here: root, has: equipment{programs: []string{root + "/bin"}, modules: []string{root + "/site"}, there: []string{"postgres"}}}
		h.stays = func(name string) bool { return name == "RIG_URL" }
		got := h.ofSkips([]suite.Result{skipped, skipped})
		if len(got) != min(len(want), 1) || !strings.Contains(strings.Join(got, ""), want) {
			t.Errorf("%s: %q", why, got)
		}
	}
}

func TestHintsNameAFlagThatHelps(t *testing.T) {
	t.Parallel()
	root := tree(t, map[string]string{"go.mod": "module ex.org/m\n", "gen/a.go": "", "logs/a.log": "", ".git/objects/a": "",
		"my a[1].pt": "", "data/1.csv": "", "data/2.csv": "", "data/3.csv": "", "gen/lib/ext.py": "", "gen/py/core.cpython-313-x86_64-linux-gnu.so": "", "gen/lib/libq.so.1": "", "gen/b.js": "", "gen/B.pm": "", "gen/ref.db": "", "libr.a": ""})
	for link, target := range map[string]string{"sent.go": "gen/a.go", "kept.go": "gen/a.go", "away": t.TempDir()} {
		must.Do(t, os.Symlink(target, filepath.Join(root, link)))
	}
	for message, want := range map[string]string{
		"can't open file 'my a[1].pt'":                                  `--include 'my\ a\[1].pt'`,
		"a_test.go:3: open ../../my a[1].pt: no such file or directory": `--include 'my\ a\[1].pt'`,
		"E    +    where is_file = PosixPath('gen/a.go').is_file":       "--include gen/a.go",
		"data/1.csv not found.":                                         "--include data/1.csv, or with 2 more like it: --include 'data/*.csv'",
		"sent.go not found":                                             ": --include gen/a.go",
		"kept.go not found":                                             "--include kept.go --include gen/a.go",
		"away not found":                                                "--include away/",
		"No module named 'ext'":                                         "--include gen/lib",
		"No module named 'core'":                                        "--include gen/py",
		"No module named 'torch'":                                       "--requirements installs it on the workers",
		"FileNotFoundError: No such file or directory: '/usr'":          "by --tag",
		"t: libq.so.1: cannot open shared object file":                  "--include 'gen/lib/*.so*' --env MESH_TEST_LD_LIBRARY_PATH=gen/lib:...",
		"Can't locate gen/B.pm in @INC":                                 "--include gen/B.pm",
		"E   sqlite3.OperationalError: no such table: t":                "--include gen/ref.db",
		"ld: cannot find -lr":                                           "--include libr.a",
		"Cannot find module '../gen/b'":                                 "--include gen/b.js",
		"no required module provides package ex.org/m/gen; to add it:":  "--include gen",
		"No such file or directory: 'logs/b.log'":                       "--include 'logs/*'",
		"No such file or directory: '.git/objects'":                     "--include .git",
		"'git commit' returned non-zero exit status 128.\n git config --global user.email": "git config --system",
	} {
		h := hinter{ship: &shipping{root: root, leftOut: []string{"gen/", "logs/a.log", ".git/", "my a[1].pt", "data/", "kept.go", "away", "libr.a"}}, here: root,
			has: equipment{modules: []string{tree(t, map[string]string{"torch.py": ""})}}}
		if got := h.of(message); len(got) != 1 || !strings.HasSuffix(got[0], want) {
			t.Errorf("%s: %q", message, got)
		}
	}
}

func TestASuiteKnowsThePluginsThatAreHere(t *testing.T) {
	t.Parallel()
	site := tree(t, map[string]string{
		"Pytest_Describe-2.0.dist-info/entry_points.txt": "[pytest11]\na = a", "pytest_xdist-3.dist-info/entry_points.txt": "[pytest11]\nb = b",
		"own-1.dist-info/entry_points.txt": "[pytest11]\nc = c", "pip-1.dist-info/entry_points.txt": "[console_scripts]",
	})
	cfg := suiterun.Config{Tests: suiterun.Tests{Framework: suiterun.Pytest}}
	tellOfHere(&cfg, &detect.Project{Python: "3.12", Packages: []string{site}, Installed: detect.Installed{Distributions: []detect.Distribution{{EntryPoints: "[pytest11]\nc = c"}}}})
	if got := cfg.Task.Env[suiterun.HomeHas]; got != "3.12 pytest_describe" {
		t.Error(got)
	}
}

func TestGoGetsPathsOfTheProjectAndNoToolsOfThisMachine(t *testing.T) {
	t.Parallel()
	r, notes := runOf(t.TempDir(), suiterun.Go, map[string]string{
		"CGO_CFLAGS": "-I$ROOT/inc", "CGO_LDFLAGS": "-L$ROOT/lib -L/opt", "GOWORK": "$ROOT/go.work", "CC": "clang", "GOTOOLCHAIN": "local",
	})
	must.Do(t, asHere(r.a, r.f, &r.p))
	notes.Reset()
	if r.noteTools(&labmesh.Spec{}); strings.Join(r.f.env, " ") != "CGO_CFLAGS" || !strings.HasSuffix(notes.String(), "--env CC\n") || strings.Contains(notes.String(), "GOTOOL") {
		t.Errorf("%q: %s", r.f.env, notes)
	}
}

func TestOptionsOfToolsAreNamedWithoutTheirValues(t *testing.T) {
	t.Parallel()
	r, notes := runOf(t.TempDir(), suiterun.Command, map[string]string{"MAVEN_ARGS": "-Pslow -Dpassword=x", "CFLAGS": "-O2", "RUBYOPT": "-w"})
	r.noteTools(&labmesh.Spec{Env: map[string]string{"RUBYOPT": "-w", environment.CondaVariable: `{"CFLAGS":"-O2"}`}})
	if got := notes.String(); got != "labmesh: tests may end otherwise than here: MAVEN_ARGS is set here and was not sent: --env MAVEN_ARGS\n" {
		t.Error(got)
	}
}

func FuzzAnyTextMayBeATestOrAFailure(f *testing.F) {
	for _, text := range []string{"ex.org/m/... not found", "'../a/..' is missing", `open("a" / "..", "*")`, "//go:embed /", "libq.so: cannot open ' '"} {
		f.Add(text)
	}
	f.Fuzz(func(t *testing.T, text string) {
		root := tree(t, map[string]string{"go.mod": "module ex.org/m\n", "a/b": "", "a_test.go": text})
		r, _ := runOf(root, suiterun.Go, nil, "a/")
		r.noteDifferences(nil, nil, r.p.Uses())
		(&hinter{ship: &r.f.ship, here: root}).of(text)
	})
}
