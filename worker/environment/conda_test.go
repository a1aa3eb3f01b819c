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

	"github.com/labmesh/labmesh/internal/must"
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
		"[python=2.7, pytest]":      true,
		"[python>=4, pytest]":       true,
		"['python >=2,<3', pytest]": true,
		"[pytest=1.*=py_0]":         true,
		"[pytest, {pip: [nope]}]":   true,
		"[pytest, c-compiler]":      true,
	} {
		m := newMachine(t, "", "micromamba", micromamba)
		in := must.Get(m.all.Install(t.Context(), m.attempt(runs("python3", nil), "environment.yml", "channels: [conda-forge]\ndependencies: "+list), func() {}))(t)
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
