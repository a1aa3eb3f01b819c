package environment_test

import (
	"encoding/json"
	"errors"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/labmesh/labmesh"
	"github.com/labmesh/labmesh/internal/must"
	"github.com/labmesh/labmesh/worker/environment"
)

// TestALineRunsOnTopOfTheActiveEnvironment, which it does not change. Without it tests would skip themselves for its packages.
func TestALineRunsOnTopOfTheActiveEnvironment(t *testing.T) {
	t.Parallel()
	m, at := newMachine(t, "exit 1"), t.TempDir()
	must.Do(t, exec.CommandContext(t.Context(), python, "-m", "venv", "--without-pip", at).Run())
	site := must.Get(filepath.Glob(filepath.Join(at, "lib", "*", "site-packages")))(t)[0]
	must.Do(t, errors.Join(os.WriteFile(filepath.Join(site, "dev.pth"), []byte(m.dir), 0o600), os.WriteFile(filepath.Join(m.dir, "mine.py"), nil, 0o600)))
	must.WriteProgram(t, filepath.Join(at, "bin", "tool"), "#!/bin/sh\n")
	const installs = `; cd "$VIRTUAL_ENV"/lib/*/site-packages; touch more.py; mkdir more-1.dist-info`
	for line, imports := range map[string]string{"": "mine", installs: "mine, more"} {
		spec := tests(&labmesh.Environment{Setup: "tool && python -c 'import mine' || exit 1" + line})
		spec.Env = map[string]string{"VIRTUAL_ENV": at}
		in := must.Get(m.all.Install(t.Context(), m.attempt(spec), func() {}))(t)
		if out, err := exec.CommandContext(t.Context(), in.Python, "-c", "import "+imports).CombinedOutput(); err != nil {
			t.Errorf("%s: %s", imports, out)
		}
		if !strings.HasSuffix(in.Bin, filepath.Join(at, "bin")) || (in.Env["VIRTUAL_ENV"] == at) != (line == "") {
			t.Errorf("%s: %+v", imports, in)
		}
	}
	if left := must.Get(os.ReadDir(site))(t); len(left) != 1 {
		t.Errorf("the environment has %v", left)
	}
}

func TestOnlyALineAloneLeavesASuiteInTheActiveEnvironment(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		asked        labmesh.Environment
		python, want bool
	}{
		{labmesh.Environment{Setup: "pip install ."}, true, true},
		{labmesh.Environment{Setup: "make"}, false, true},
		{labmesh.Environment{Setup: "pip install ."}, false, false},
		{labmesh.Environment{Setup: "make", Python: "3.12"}, true, false},
		{labmesh.Environment{Setup: "make", Files: []string{"a.txt"}}, true, false},
		{labmesh.Environment{}, true, false},
	} {
		if environment.KeepsActive(&c.asked, c.python) != c.want {
			t.Errorf("%+v", c)
		}
	}
}

func TestASuiteRunsInTheActiveCondaEnvironment(t *testing.T) {
	t.Parallel()
	m, at := newMachine(t, "exit 1", "uv", uv), t.TempDir()
	for name, text := range map[string]string{"conda-meta/history": "", "bin/python": "", "bin/x-cc": "", "etc/conda/activate.d/a.sh": "export DATA CC TOKEN PATH UNSET"} {
		must.Do(t, os.MkdirAll(filepath.Dir(filepath.Join(at, name)), 0o700))
		must.Do(t, os.WriteFile(filepath.Join(at, name), []byte(text), 0o600))
	}
	want := map[string]string{"CONDA_PREFIX": at, "DATA": at + "/share", "CC": "x-cc"}
	here := map[string]string{"TOKEN": "secret", "PATH": at + "/bin", "OTHER": at}
	maps.Copy(here, want)
	getenv := func(name string) string { return here[name] }
	vars := environment.ActiveConda(getenv)
	if !maps.Equal(vars, want) {
		t.Fatalf("these go along: %v", vars)
	}
	if here["CONDA_DEFAULT_ENV"] = "base"; environment.ActiveConda(getenv) != nil {
		t.Error("a base without pytest counts")
	}
	vars["LABMESH_TASK_ID"], vars["A=B"] = "other", ""
	const pytest, command = `{"framework":"pytest","collect":true}`, `{"framework":"command","command":["x","{junit}"],"files":["a"]}`
	for _, c := range []struct {
		config, prefix string
		used           bool
	}{{pytest, at, true}, {command, at, true}, {pytest, at + "/elsewhere", false}, {`{"framework":"go","collect":true}`, at, false}} {
		vars["CONDA_PREFIX"] = c.prefix
		spec := runs("", nil)
		spec.Kind, spec.Config = labmesh.Test, []byte(c.config)
		spec.Env = map[string]string{environment.CondaVariable: string(must.Get(json.Marshal(vars))(t))}
		in := must.Get(m.all.Install(t.Context(), m.attempt(spec), func() {}))(t)
		if (in != nil) != c.used || c.used && (in.Python != at+"/bin/python" || !maps.Equal(in.Env, want)) {
			t.Errorf("%+v: %+v", c, in)
		}
	}
}
