package environment_test

import (
	"context"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/labmesh/labmesh"
	"github.com/labmesh/labmesh/internal/must"
	"github.com/labmesh/labmesh/worker"
)

// micromamba behaves as version 2.9 does: it makes an environment of a file at a prefix, and runs programs in that.
const micromamba = `#!/bin/sh
echo "$*" >>"$UV_TEST_LOG"
[ "$MAMBA_ALWAYS_YES" = true ] || { echo "error: bad conversion"; exit 1; }
[ "$1" = run ] && { export CONDA_PREFIX="$3" CONDA_SHLVL=1 URL="x:$TOKEN" PROJ_DATA="$3/share"; shift 3; exec "$@"; }
mkdir -p "$4/bin"
! grep -q numpy "$6" || exec ` + python + ` -m venv --without-pip "$4"
`

func TestCondaMakesWhatItsFileNames(t *testing.T) {
	t.Parallel()
	for _, name := range []string{"numpy", "r-base"} {
		m := newMachine(t, "", "micromamba", micromamba)
		a := m.attempt(runs("x", asks("environment.yml")), "environment.yml", "dependencies: ["+name+"]\n")
		a.Secrets = map[string]string{"TOKEN": "sesame"}
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		in := must.Get(m.all.Install(ctx, a, func() {}))(t)
		in.Release()
		at := filepath.Dir(in.Bin)
		if !maps.Equal(in.Env, map[string]string{"CONDA_PREFIX": at, "PROJ_DATA": at + "/share"}) || (in.Python != "") != (name == "numpy") {
			t.Errorf("%s: %+v", name, in)
		}
		if n := m.asked("create --yes --prefix " + at + " --file " + a.Work() + "/environment.yml"); n != 1 {
			t.Errorf("%s: it was made %d times", name, n)
		}
	}
}

func TestCondaIsLeftAloneWhereTheMachineHasAll(t *testing.T) {
	t.Parallel()
	out, err := exec.CommandContext(t.Context(), python, "-c", "import pytest, sys; print(pytest.__version__.split('.')[0], '%d.%d' % sys.version_info[:2])").Output()
	if err != nil {
		t.Skip("there is no pytest")
	}
	major, series, _ := strings.Cut(strings.TrimSpace(string(out)), " ")
	for list, made := range map[string]bool{
		"[python>=3, pip, 'conda-forge::pytest >=6', {pip: [-e ., pluggy]}]": false,
		"[python=" + series + ", pytest=" + major + "]":                      false,
		"[python=2.7, pytest]":           true,
		"[python>=4, pytest]":            true,
		"['python >=2,<3', pytest]":      true,
		"[pytest=1.*=py_0]":              true,
		"[pytest, {pip: [nope]}]":        true,
		"[pytest, c-compiler]":           true,
		"[pytest, {pip: [./lib]}]":       true,
		"[pytest]\nvariables: {SLOW: 1}": true,
	} {
		m := newMachine(t, "", "micromamba", micromamba)
		a := m.attempt(runs("python3", nil), "environment.yml", "channels: [conda-forge]\ndependencies: "+list, "lib/setup.py", "")
		in := must.Get(m.all.Install(t.Context(), a, func() {}))(t)
		if (in != nil) != made {
			t.Errorf("%s: %+v", list, in)
		}
		if in != nil {
			in.Release()
		}
	}
}

// TestMicromambaTakesWhatItIsTold asks the real one, where there is one. It fetches nothing for an empty environment.
func TestMicromambaTakesWhatItIsTold(t *testing.T) {
	t.Parallel()
	program, err := exec.LookPath("micromamba")
	if err != nil {
		t.Skip("there is no micromamba")
	}
	m := newMachine(t, "")
	must.Do(t, os.Symlink(program, filepath.Join(m.dir, "bin", "micromamba")))
	spec := runs("x", asks("environment.yml"))
	spec.Env = map[string]string{"MAMBA_OFFLINE": "true"}
	in := must.Get(m.all.Install(t.Context(), m.attempt(spec, "environment.yml", "dependencies: []\nvariables: {GREETING: hello}\n"), func() {}))(t)
	if in.Release(); in.Env["GREETING"] != "hello" {
		t.Errorf("%+v", in)
	}
}

// TestWhatPipReadsBesideCondaNamesTheEnvironment: else a suite passes with the packages of an earlier bundle.
func TestWhatPipReadsBesideCondaNamesTheEnvironment(t *testing.T) {
	t.Parallel()
	m := newMachine(t, "", "micromamba", micromamba)
	for line, file := range map[string]string{
		"./a-1-py3-none-any.whl": "envs/a-1-py3-none-any.whl", "-f ../wheels": "wheels/a.whl", "--requirement a.txt": "envs/a.txt", "-c a.txt": "envs/a.txt",
	} {
		names := map[string]bool{}
		for _, text := range []string{"a==1", "a==2", "a==1"} {
			a := m.attempt(runs("x", asks("envs/e.yml")), "envs/e.yml", "dependencies: [{pip: ['"+line+"']}]", file, text)
			in := must.Get(m.all.Install(t.Context(), a, func() {}))(t)
			in.Release()
			names[in.Name] = true
		}
		if len(names) != 2 {
			t.Errorf("%s: %d environments for two versions of %s", line, len(names), file)
		}
	}
}

// withPip is micromamba whose environments have a script, and a pip that installs the file lib/mine.py if it is asked for -e ./lib.
// It keeps a list of packages as the file asked, and has no network for ./far.
const withPip = `#!/bin/sh
echo "$*" >>"$UV_TEST_LOG"
[ "$1" = run ] && { shift 3; exec "$@"; }
` + python + ` -m venv --without-pip "$4" && cd "$4"/lib/python*/site-packages && mkdir __pycache__ && touch "$4/bin/pip"
echo 'import os, shutil, sys, sysconfig
site = sysconfig.get_path("purelib")
if sys.argv[1:] == ["install", "-e", "./lib"]: shutil.copy("lib/mine.py", site); os.mkdir(site + "/mine-1.dist-info")
if "-r" in sys.argv: shutil.copy(sys.argv[-1], sys.prefix + "/asked")
if "./far" in sys.argv: sys.exit("Network is unreachable")' >pip.py
echo 'print("of the first bundle")' >mine.py
printf '#!%s\nimport mine\n' "$4/bin/python" >"$4/bin/tool" && chmod +x "$4/bin/tool"
`

func TestTheProjectsOfEachBundleLieOnTopOfConda(t *testing.T) {
	t.Parallel()
	m := newMachine(t, "", "micromamba", withPip)
	var in *worker.Installed
	for _, version := range []string{"1", "2"} {
		spec := runs("x", asks("envs/e.yml"))
		spec.Bundle = strings.Repeat(version, 64)
		a := m.attempt(spec, "envs/e.yml", "dependencies: [{pip: [-e ../lib]}]", "lib/mine.py", "print("+version+")")
		in = must.Get(m.all.Install(t.Context(), a, func() {}))(t)
		for _, line := range []string{"python -c 'import mine'", "tool", `python "$(command -v tool)"`} {
			cmd := exec.CommandContext(t.Context(), "/bin/sh", "-c", line)
			cmd.Env = []string{"PATH=" + in.Bin}
			if out, err := cmd.CombinedOutput(); string(out) != version+"\n" {
				t.Errorf("%s of version %s: %v: %s", line, version, err, out)
			}
		}
		in.Release()
	}
	if n := m.asked("create"); n != 1 {
		t.Errorf("conda has made %d environments", n)
	}
	defer m.all.Hold(in.Name)()
	must.Do(t, m.all.Sweep(t.Context(), func() bool { return true }))
	for _, dir := range filepath.SplitList(in.Bin) {
		if _, err := os.Stat(dir); err != nil {
			t.Errorf("a full disk has taken what is in use: %v", err)
		}
	}
}

func TestTestsGetNoEnvironmentOfCondaThatWasMadeWithoutPytest(t *testing.T) {
	t.Parallel()
	m := newMachine(t, "", "micromamba", withPip)
	for list, shared := range map[string]bool{"[numpy]": false, "[numpy, pytest=8]": true} {
		plain := must.Get(m.all.Install(t.Context(), m.attempt(runs("x", asks("e.yml")), "e.yml", "dependencies: "+list), func() {}))(t)
		tested := must.Get(m.all.Install(t.Context(), m.attempt(tests(asks("e.yml")), "e.yml", "dependencies: "+list), func() {}))(t)
		plain.Release()
		if tested.Release(); (plain.Name == tested.Name) != shared {
			t.Errorf("%s: %s and %s", list, plain.Name, tested.Name)
		}
	}
}

// TestNothingThatIsNamedBesideCondaIsPassedOver: a test that needs it would skip itself.
func TestNothingThatIsNamedBesideCondaIsPassedOver(t *testing.T) {
	t.Parallel()
	m := newMachine(t, "", "micromamba", withPip, "uv", uv)
	install := func(asked *labmesh.Environment) (*worker.Installed, error) {
		return m.all.Install(t.Context(), m.attempt(runs("x", asked), "e.yml", "dependencies: [{pip: [of-conda]}]", "f.yml", "", "uv.lock", "", "dev.txt", "a==1",
			"b/pyproject.toml", "[project]\ndependencies = ['b']", "c/pyproject.toml", "[project]\ndependencies = ['c']"), func() {})
	}
	in := must.Get(install(asks("dev.txt", "e.yml", "b/pyproject.toml", "c/pyproject.toml")))(t)
	in.Release()
	if asked, err := os.ReadFile(filepath.Join(in.Bin, "..", "asked")); string(asked) != "a==1\nb\nc\n" {
		t.Errorf("pip was asked for %q: %v", asked, err)
	}
	must.Get(install(&labmesh.Environment{Files: []string{"e.yml"}, Python: "3"}))(t).Release()
	for said, asked := range map[string]*labmesh.Environment{
		"e.yml and f.yml each make":   asks("e.yml", "f.yml"),
		"e.yml and uv.lock each make": asks("e.yml", "uv.lock"),
		"which is not 2.7":            {Files: []string{"e.yml"}, Python: "2.7"},
	} {
		if _, err := install(asked); err == nil || !strings.Contains(err.Error(), said) {
			t.Errorf("%+v: %v", asked, err)
		}
	}
}

func TestWithoutANetworkATaskGoesOnInCondaWhereNothingIsStale(t *testing.T) {
	t.Parallel()
	m := newMachine(t, "", "micromamba", withPip)
	for line, goesOn := range map[string]bool{"-e ./far": true, "./far": false} {
		a := m.attempt(runs("python3", nil), "environment.yml", "dependencies: [{pip: ['"+line+"', -c /of/the/machine.txt]}]", "far/setup.py", "")
		in := must.Get(m.all.Install(t.Context(), a, func() {}))(t)
		if in != nil {
			in.Release()
		}
		if (in != nil) != goesOn {
			t.Errorf("%s: %+v", line, in)
		}
	}
}
