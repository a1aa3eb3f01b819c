package main

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/labmesh/labmesh"
	"github.com/labmesh/labmesh/internal/must"
)

func TestRequirementsAreFilesOfTheBundle(t *testing.T) {
	root := project(t, "sub/more.txt", "wheels/a.whl", "x.py")
	must.Do(t, os.WriteFile(filepath.Join(root, "requirements.txt"), []byte("-r sub/more.txt\n--find-links wheels\na\n"), 0o600))
	t.Chdir(filepath.Join(root, "sub"))
	for _, c := range []struct {
		flags  needFlags
		bundle string
		files  []string
		says   string
	}{
		{needFlags{requirements: []string{"more.txt"}}, root, []string{"sub/more.txt"}, ""},
		{needFlags{requirements: []string{"requirements.txt", "sub/more.txt"}}, "..", []string{"requirements.txt", "sub/more.txt"}, ""},
		{needFlags{requirements: []string{"../requirements.txt"}}, ".", nil, "which goes to the workers"},
		{needFlags{requirements: []string{"nope.txt"}}, ".", nil, "no such file"},
		{needFlags{requirements: []string{"more.txt"}}, "", nil, "add --bundle ."},
		{needFlags{setup: "make"}, "", nil, "add --bundle ."},
		{needFlags{requirements: []string{"none"}, python: "3.12"}, ".", nil, "cannot stand beside it"},
		{needFlags{requirements: []string{"none"}}, "", nil, ""},
		{needFlags{python: "3.12"}, "", nil, ""},
	} {
		e, err := c.flags.read(c.bundle)
		if c.says == "" && (err != nil || !slices.Equal(e.Files, c.files)) || c.says != "" && (err == nil || !strings.Contains(err.Error(), c.says)) {
			t.Errorf("%+v in %q: %+v, %v, want %q", c.flags, c.bundle, e, err, c.says)
		}
	}
	if e, err := (&needFlags{}).read("."); e != nil || err != nil {
		t.Errorf("no flag: %+v, %v", e, err)
	}
	paths, all := (&needFlags{}).along(root)
	if slices.Sort(paths); all || !slices.Equal(paths, []string{"requirements.txt", "sub/more.txt", "wheels"}) {
		t.Errorf("along goes %q", paths)
	}
}

func TestTheActiveVirtualEnvironmentGoesToTheNodeHere(t *testing.T) {
	t.Parallel()
	data := t.TempDir()
	vars := map[string]string{"VIRTUAL_ENV": "/home/ann/venv", "LABMESH_DATA_DIR": data}
	lookup := func(name string) (string, bool) { v, ok := vars[name]; return v, ok }
	at := func(config string, e *labmesh.Environment) string {
		return activeEnvironment(&labmesh.Spec{Kind: labmesh.Custom, Config: []byte(config), Environment: e}, lookup)
	}
	if got := at(`{"name":"python"}`, nil); got != "" {
		t.Errorf("without a node here: %q", got)
	}
	must.Do(t, os.WriteFile(filepath.Join(data, "api.json"), nil, 0o600))
	for config, want := range map[string]string{`{"name":"python3","args":["x.py"]}`: "/home/ann/venv", `{"name":"make"}`: "", `{"name":"/usr/bin/python3"}`: ""} {
		if got := at(config, nil); got != want {
			t.Errorf("%s: %q, want %q", config, got, want)
		}
	}
	if got := at(`{"name":"python"}`, &labmesh.Environment{}); got != "" {
		t.Errorf("with an environment of its own: %q", got)
	}
}

func TestTheRepositoryGoesAlongForABuildThatAsksIt(t *testing.T) {
	t.Parallel()
	scm := tree(t, map[string]string{"pyproject.toml": "[tool.setuptools_scm]\n", "own.txt": "-e .\n", "others.txt": "numpy\n"})
	for _, c := range []struct {
		root, want string
		flags      needFlags
	}{
		{scm, "", needFlags{}},
		{scm, "", needFlags{requirements: []string{"others.txt"}}},
		{scm, "pyproject.toml", needFlags{requirements: []string{"own.txt"}}},
		{scm, "pyproject.toml", needFlags{setup: "pip install -e ."}},
		{tree(t, map[string]string{"pyproject.toml": "[project]\n"}), "", needFlags{setup: "pip install -e ."}},
	} {
		if got := c.flags.asksGit(c.root); got != c.want {
			t.Errorf("%+v: %q, want %q", c.flags, got, c.want)
		}
	}
}
