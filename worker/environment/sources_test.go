package environment_test

import (
	"io/fs"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/labmesh/labmesh"
	"github.com/labmesh/labmesh/internal/must"
)

// listsFiles has uv write down the requirements files that it is given.
const listsFiles = `for word; do case "$word" in *.txt) cat "$word" >>"$UV_TEST_LOG" ;; esac; done`

// installs is what uv was asked to install for a task, with WORK for its work directory and COPY for that of an environment.
func installs(t *testing.T, spec labmesh.Spec, files ...string) string {
	t.Helper()
	m := newMachine(t, listsFiles, "uv", uv)
	a := m.attempt(spec, files...)
	in, err := m.all.Install(t.Context(), a, func() {})
	must.Do(t, err)
	if in == nil {
		return said(a)
	}
	defer in.Release()
	var words []string
	for line := range strings.Lines(string(must.Get(os.ReadFile(filepath.Join(m.dir, "asked")))(t))) {
		if !strings.HasPrefix(line, "venv ") && !strings.HasSuffix(line, " pytest\n") {
			words = append(words, strings.Fields(line)...)
		}
	}
	words = slices.DeleteFunc(words, func(w string) bool {
		return w == in.Python || strings.HasSuffix(w, ".txt") || slices.Contains([]string{"pip", "install", "--python", "-r", "--frozen", "--no-install-project"}, w)
	})
	return strings.NewReplacer((&url.URL{Path: a.Work()}).String(), "WORK", a.Work(), "WORK", filepath.Join(m.cfg.Dir, in.Name, "files"), "COPY").Replace(strings.Join(words, " "))
}

func tests(e *labmesh.Environment) labmesh.Spec {
	spec := runs("", e)
	spec.Kind, spec.Config = labmesh.Test, []byte(`{"test_file": "test_a.py"}`)
	return spec
}

// TestAPackageWithASourceIsNotTakenFromTheIndex, where its name may be a stranger's, or an old release.
func TestAPackageWithASourceIsNotTakenFromTheIndex(t *testing.T) {
	t.Parallel()
	const (
		app   = "[project]\nname = 'app'\ndependencies = [\"My_Core[fast]>=1; os_name == 'posix'\"]\n"
		core  = "[project]\nname = 'my-core'\ndependencies = ['needed']\noptional-dependencies = {fast = ['quick'], slow = ['no']}\n"
		space = "[tool.uv.workspace]\nmembers = ['libs/*']\n"
	)
	for name, c := range map[string]struct{ config, found, asked string }{
		"a member":     {app + space + "[tool.uv.sources]\nmy-core = {workspace = true}\n", "needed quick", "-e COPY/libs/core needed quick"},
		"a bare root":  {space, "needed", "-e COPY/libs/core needed"},
		"a path":       {app + "[tool.uv.sources.my_core]\npath = './libs/core'\n", "needed quick", "-e COPY/libs/core needed quick"},
		"of Poetry":    {app + "[tool.poetry.dependencies]\nmy-core = {path = 'libs/core', develop = true}\n", "needed quick", ""},
		"of PDM":       {"[dependency-groups]\ntest = ['-e file:///${PROJECT_ROOT}/libs/core#egg=my-core']\n", "needed", ""},
		"of Hatch":     {"[project]\ndependencies = ['my-core[fast] @ {root:uri}/libs/core']\n", "needed quick", ""},
		"not sent":     {app + "[tool.uv.sources]\nmy-core = {path = '../core'}\n", "", ""},
		"a wheel":      {app + "[tool.uv.sources]\nmy-core = {path = 'c.whl'}\n", "my-core[fast] @ file://WORK/c.whl ; os_name == 'posix'", ""},
		"git":          {app + "[tool.uv.sources]\nmy-core = {git = 'git@ex.org:a/b', tag = 'v1', subdirectory = 'c'}\n", "my-core[fast] @ git+ssh://git@ex.org/a/b@v1#subdirectory=c ; os_name == 'posix'", ""},
		"only on macs": {app + "[tool.uv.sources]\nmy-core = {path = 'libs/core', marker = 'sys_platform == \"darwin\"'}\n", "My_Core[fast]>=1; os_name == 'posix'", ""},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			files := []string{"pyproject.toml", c.config, "libs/core/pyproject.toml", core, "libs/core/data/pyproject.toml", "[broken", "c.whl", ""}
			if got := installs(t, tests(nil), files...); got != c.found {
				t.Errorf("without a flag: %q, want %q", got, c.found)
			}
			if c.asked == "" {
				return
			}
			if got := installs(t, runs("python3", asks("pyproject.toml")), files...); got != c.asked {
				t.Errorf("asked for: %q, want %q", got, c.asked)
			}
		})
	}
}

// TestWhatALineNamesByAPathIsInstalledAsPipWould, or what it depends on where it is a directory.
func TestWhatALineNamesByAPathIsInstalledAsPipWould(t *testing.T) {
	t.Parallel()
	const wheel = "v/dep-3.0-py3-none-any.whl"
	outside := filepath.Join(t.TempDir(), "dep-1.tar.gz")
	must.Do(t, os.WriteFile(outside, nil, 0o600))
	for line, want := range map[string]string{
		wheel: "WORK/" + wheel,
		"./" + wheel + "[x]; os_name == 'posix' --hash=sha256:0": "WORK/" + wheel + "[x] ; os_name == 'posix' --hash=sha256:0",
		"./" + wheel + " ; os_name == 'nt'":                      "",
		"dep[x] @ file:v/dep%2D3.0-py3-none-any.whl":             "WORK/" + wheel + "[x]",
		"dep @ file://" + outside + "#sha256=0":                  "dep @ file://" + outside + "#sha256=0",
		"dep @ file:///gone/dep-1-py3-none-any.whl\nother":       "other",
		"dep @ https://example.org/dep-1.zip":                    "dep @ https://example.org/dep-1.zip",
		"dep @ ${WHEELS}/dep-1.zip":                              "dep @ ${WHEELS}/dep-1.zip",
		"# not continued \\\ndep":                                "dep",
		"-f 'v w'\ndep":                                          "--find-links file://WORK/v%20w dep",
		"-e core":                                                "needed>1",
		"./core[fast]\n.[more]":                                  "own extra needed>1 quick",
	} {
		t.Run(line, func(t *testing.T) {
			t.Parallel()
			got := installs(t, tests(nil), "requirements.txt", line+"\n", wheel, "",
				"pyproject.toml", "[project]\ndependencies = ['own']\noptional-dependencies.more = ['extra']\n",
				"core/pyproject.toml", "[tool.setuptools.dynamic]\ndependencies.file = 'r/a.in'\noptional-dependencies.fast = {file = ['b.txt']}\n",
				"core/r/a.in", "needed>1 # why\r\n-r c.txt\r\n", "core/b.txt", "quick")
			if got != want {
				t.Errorf("%q, want %q", got, want)
			}
		})
	}
}

// lock has the form that uv 0.12 writes, without the files of packages.
const lock = `version = 1

[manifest]
members = [
    "acme",
    "acme-core",
]

[[package]]
name = "acme"
version = "1.0"
source = { virtual = "." }

[package.dev-dependencies]
docs = [
    { name = "nope" },
]
test = [
    { name = "nope" },
]

[[package]]
name = "acme-core"
source = { editable = "core" }

[package.optional-dependencies]
testing = [
    { name = "nope" },
]

[[package]]
name = "nope"
version = "1"
source = { registry = "https://pypi.org/simple" }

[package.optional-dependencies]
tests = [
    { name = "more" },
]
`

func TestALockIsInstalledWhereTheMachineLacksSomething(t *testing.T) {
	t.Parallel()
	for config, want := range map[string]string{
		"[dependency-groups]\ntest = ['nope']\n":                                   "sync --all-packages --extra=testing --group=test --no-install-package=acme-core",
		"[project]\ndependencies = ['pip']\n[dependency-groups]\ndev = ['nope']\n": "",
	} {
		if got := installs(t, tests(nil), "uv.lock", strings.ReplaceAll(lock, "\n", "\r\n"), "pyproject.toml", config); got != want {
			t.Errorf("%s: %q, want %q", config, got, want)
		}
	}
}

// TestTheMembersOfALockAreThoseOfTheBundle, and not what the first task had in a work directory that is gone.
func TestTheMembersOfALockAreThoseOfTheBundle(t *testing.T) {
	t.Parallel()
	m := newMachine(t, `cp core/version "$UV_PROJECT_ENVIRONMENT"; pwd >"$UV_PROJECT_ENVIRONMENT/from"`, "uv", uv)
	for _, version := range []string{"1", "2"} {
		spec := runs("python3", asks("uv.lock"))
		spec.Bundle = strings.Repeat(version, 64)
		in := must.Get(m.all.Install(t.Context(), m.attempt(spec, "uv.lock", lock, "pyproject.toml", "", "core/version", version), func() {}))(t)
		read := func(name string) string { return string(must.Get(os.ReadFile(filepath.Join(in.Bin, "..", name)))(t)) }
		if !strings.HasPrefix(read("from"), m.cfg.Dir) || read("version") != version {
			t.Errorf("bundle %s has version %s, from %s", version, read("version"), read("from"))
		}
		in.Release()
	}
}

// TestPackagesWithHashesAreInstalledApart: beside them pip refuses any other.
func TestPackagesWithHashesAreInstalledApart(t *testing.T) {
	t.Parallel()
	got := installs(t, tests(nil), "requirements.txt", "--pre\na==1 \\\n    --hash=sha256:0\n", "requirements-test.txt", "b\n")
	if want := "--pre a==1 --hash=sha256:0 --pre b"; got != want {
		t.Errorf("%q, want %q", got, want)
	}
}

// TestTestsGetCopiesOfLargeDirectories, but for installed packages: a walk passes over a link.
func TestTestsGetCopiesOfLargeDirectories(t *testing.T) {
	t.Parallel()
	m := newMachine(t, "")
	wanted := &labmesh.Environment{Setup: `for d in data node_modules; do (mkdir $d; cd $d; seq 1100 | xargs touch); done`}
	for want, spec := range map[string]labmesh.Spec{"data": tests(wanted), "": runs("x", wanted)} {
		a := m.attempt(spec)
		must.Get(m.all.Install(t.Context(), a, func() {}))(t).Release()
		for _, d := range must.Get(os.ReadDir(a.Work()))(t) {
			if files := must.Get(os.ReadDir(filepath.Join(a.Work(), d.Name())))(t); len(files) != 1100 || d.IsDir() != (d.Name() == want) {
				t.Errorf("a task of the kind %s has %v, with %d files", spec.Kind, d, len(files))
			}
		}
	}
}

// TestALinkToTheProjectLeadsToTheWorkDirectory, also from a directory that tasks share.
func TestALinkToTheProjectLeadsToTheWorkDirectory(t *testing.T) {
	t.Parallel()
	m := newMachine(t, "")
	const line = `mkdir -p node_modules/@a/other node_modules/.bin; cd node_modules; seq 1100 | xargs touch; ln -s ../../core @a/core; ln -s ../@a/core/cli .bin/cli; ln -s ../7 .bin/seven`
	a := m.attempt(runs("x", &labmesh.Environment{Setup: line}), "core/cli", "")
	in := must.Get(m.all.Install(t.Context(), a, func() {}))(t)
	defer in.Release()
	for name, own := range map[string]bool{"@a/core": true, ".bin/cli": true, "@a/other": false, ".bin/seven": false, "1100": false} {
		if to, err := filepath.EvalSymlinks(filepath.Join(a.Work(), "node_modules", name)); err != nil || strings.HasPrefix(to, a.Work()) != own {
			t.Errorf("%s leads to %s, %v", name, to, err)
		}
	}
}

func TestModulesThatPipCompilesInPlaceAreInTheWorkDirectory(t *testing.T) {
	t.Parallel()
	m := newMachine(t, `mkdir -p build/lib; touch build/lib/test_a.py app/c.so app/c.c app/_version.py`, "uv", uv)
	a := m.attempt(runs("x", asks("requirements.txt")), "requirements.txt", "-e .\n", "app/a.py", "")
	must.Get(m.all.Install(t.Context(), a, func() {}))(t).Release()
	if got, _ := fs.Glob(os.DirFS(a.Work()), "*/*"); strings.Join(got, " ") != "app/_version.py app/a.py app/c.so" {
		t.Errorf("%q", got)
	}
}

func TestALineOfTheTasksOwnInstallsNothingIntoTheMachinesPython(t *testing.T) {
	t.Parallel()
	m := newMachine(t, "", "uv", uv, "pip", "#!/bin/sh\necho \"real pip $*\" >>\"$UV_TEST_LOG\"\n")
	for _, file := range []string{"requirements.txt", "setup.py"} {
		a := m.attempt(runs("python3", &labmesh.Environment{Setup: "pip install ."}), file, "")
		in := must.Get(m.all.Install(t.Context(), a, func() {}))(t)
		if m.asked("real pip --python "+in.Python+" install .") != 1 {
			t.Errorf("beside %s pip was not told of an environment", file)
		}
		if err := exec.CommandContext(t.Context(), in.Python, "-c", "import pip").Run(); (err == nil) != (file == "setup.py") {
			t.Errorf("beside %s a package of the machine: %v", file, err)
		}
		in.Release()
	}
}

func TestABuildThatFailsSaysItsReason(t *testing.T) {
	t.Parallel()
	m := newMachine(t, `printf '%s\n' '  error: subprocess-exited-with-error' '      LookupError: no version' 'error: subprocess-exited-with-error' '× It did not run successfully.' '╰─> See above for output.'; exit 1`, "uv", uv)
	_, err := m.all.Install(t.Context(), m.attempt(runs("x", asks("requirements.txt")), "requirements.txt", "-e .\n"), func() {})
	if err == nil || !strings.HasSuffix(err.Error(), "uv: LookupError: no version") {
		t.Error(err)
	}
}
