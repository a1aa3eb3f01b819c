package environment_test

import (
	"encoding/json"
	"maps"
	"os"
	"path/filepath"
	"testing"

	"github.com/labmesh/labmesh"
	"github.com/labmesh/labmesh/internal/must"
	"github.com/labmesh/labmesh/worker/environment"
)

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
