package main

import (
	"io"
	"slices"
	"strings"
	"testing"

	"github.com/labmesh/labmesh"
	"github.com/labmesh/labmesh/cmd/labmesh/detect"
	"github.com/labmesh/labmesh/internal/must"
	suiterun "github.com/labmesh/labmesh/suite/run"
)

func TestVariablesThatStayHereAreNamed(t *testing.T) {
	t.Parallel()
	a := newApp(strings.NewReader(""), io.Discard, io.Discard, func(name string) (string, bool) {
		if name == "UNSET" {
			return "", false
		}
		return "value", true
	})
	stays := func(name string) bool {
		return staysHere(a, &labmesh.Spec{Env: map[string]string{"SENT": ""}, Secrets: []string{"KEPT"}}, name)
	}
	p := detect.Suite{Root: tree(t, map[string]string{
		"a.test.js":       "if (process.env.JS === '1') process.env.OWN = 1",
		"a_test.go":       `os.Getenv("GO"); os.LookupEnv("SENT"); os.Setenv("OWN", "")`,
		"conftest.py":     "if 'SLOW' not in os.environ: os.environ['OWN'] = os.getenv('HOME') or os.environ.get('UNSET')",
		"deploy.py":       "os.environ['TARGET']",
		"tests/helper.py": `os.environ["DATA"] == os.environ["KEPT"] + os.getenv("SLOW") + os.getenv("TMPDIR")`,
	})}
	var got []string
	for _, v := range p.Uses().Variables {
		if stays(v.Name) {
			got = append(got, v.Name+" "+v.File)
		}
	}
	if want := []string{"JS a.test.js", "GO a_test.go", "SLOW conftest.py", "DATA tests/helper.py"}; !slices.Equal(got, want) {
		t.Errorf("%q, want %q", got, want)
	}
	h := &hinter{ship: &shipping{root: p.Root}, here: p.Root, stays: stays}
	want := []string{"DB_URL is set here and was not sent: --env DB_URL", "HF_TOKEN is set here and was not sent: labmesh secret set HF_TOKEN, then --secret HF_TOKEN"}
	if got := h.of("KeyError: 'DB_URL', not UNSET, SENT or PATH; give $HF_TOKEN"); !slices.Equal(got, want) {
		t.Errorf("%q, want %q", got, want)
	}
}

func TestFilesOfPluginsAreSaidToStayOnTheWorkers(t *testing.T) {
	t.Parallel()
	for _, artifacts := range [][]string{nil, {"b.json"}} {
		var notes strings.Builder
		a := newApp(strings.NewReader(""), io.Discard, &notes, func(string) (string, bool) { return "", false })
		f, p := &testFlags{}, testPlan{Suite: detect.Suite{Root: t.TempDir(), Framework: suiterun.Pytest, Args: []string{"--benchmark-json=b.json"}}}
		f.artifacts = artifacts
		if must.Do(t, takeArgs(a, f, &p)); strings.Contains(notes.String(), "--artifact") != (artifacts == nil) || len(p.Args) != 1 {
			t.Errorf("with %q: %q, arguments %q", artifacts, notes.String(), p.Args)
		}
	}
}

func TestASuiteThatNamesItsDatabaseByXdistIsToldOfN(t *testing.T) {
	for _, c := range []struct {
		addopts, args string
		said          bool
	}{{"--no-header -k 'not-n1'", "", true}, {"-nauto", "", false}, {"-q --numprocesses=4", "", false}, {"", "-n 2", false}, {"", "-n0", false}} {
		t.Chdir(tree(t, map[string]string{"pytest.ini": "[pytest]\naddopts = " + c.addopts, "test_a.py": "",
			"conftest.py": "import os\nDB = 'test_' + os.environ.get('PYTEST_XDIST_WORKER', 'main')\n"}))
		var notes strings.Builder
		r := testRun{a: &app{err: &notes}, f: &testFlags{}}
		r.p = must.Get(r.f.plan([]string{"."}, strings.Fields(c.args)))(t)
		must.Do(t, takeArgs(r.a, r.f, &r.p))
		if r.noteUnspread(r.p.Uses().Variables); strings.Contains(notes.String(), "conftest.py reads PYTEST_XDIST_WORKER") != c.said {
			t.Errorf("with %q in addopts and %q: %q", c.addopts, c.args, &notes)
		}
	}
}
