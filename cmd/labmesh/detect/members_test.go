package detect

import (
	"fmt"
	"path/filepath"
	"strings"
	"testing"
)

func TestProjectsThatOneTakesPackagesFromAreSources(t *testing.T) {
	for config, want := range map[string]string{
		"[tool.uv.workspace]\n# all\nmembers = [\n  'libs/*',\n  \"gone\",\n]\n": "libs/core/src libs/flat",
		"[tool.uv.workspace]\nexclude = ['libs/f*']\nmembers = ['libs/*']\n":     "libs/core/src",
		"[tool.uv.sources]\ncore = { editable = true, path = 'libs/core' }\n":    "libs/core/src",
		"[tool.poetry.dependencies]\nflat = {path = './libs/flat'}\n":            "libs/flat libs/core/src",
		"dev = ['-e file:///${PROJECT_ROOT}/libs/core#egg=core']\n":              "libs/core/src",
		"dependencies = ['core @ {root:uri}/libs/core']\n":                       "libs/core/src",
		"include = [{ path = 'libs/core' }]\nx = { path = '../away' }\n":         "",
	} {
		p := Suite{Framework: "pytest", Paths: []string{"test_a.py"}, Root: tree(t, map[string]string{
			"pyproject.toml": "[project]\n" + config, "test_a.py": "", "libs/notes/a.py": "",
			"libs/core/pyproject.toml": "[project]\n", "libs/core/src/core/__init__.py": "",
			"libs/demo/pyproject.toml": "[project]\n", "libs/demo/redis.py": "",
			"libs/flat/pyproject.toml": "[build-system]\n[tool.uv.sources]\ncore = { path = '../core' }\n", "libs/flat/flat.py": "",
		})}
		if got := strings.Join(p.Project(t.Context()).Sources, " "); got != want {
			t.Errorf("%s: %q, want %q", config, got, want)
		}
	}
}

func TestProjectsThatARequirementsFileNamesAreSources(t *testing.T) {
	for line, want := range map[string]string{
		"-e libs/core": "libs/core/src", "./libs/core[fast] # why": "libs/core/src", "core @ file:libs/core": "libs/core/src",
		"# -e libs/core": "", "-f libs/core": "", "-e .": "", "../libs/core": "",
	} {
		p := Suite{Framework: "pytest", Paths: []string{"test_a.py"}, Root: tree(t, map[string]string{
			"requirements.txt": "six\r\n" + line + "\r\n", "test_a.py": "", "libs/core/pyproject.toml": "[project]\n", "libs/core/src/core/__init__.py": "",
		})}
		if got := strings.Join(p.Project(t.Context()).Sources, " "); got != want {
			t.Errorf("%s: %q, want %q", line, got, want)
		}
	}
}

// TestWhatAFinderRedirectsToIsSources, as after an editable install by PDM.
func TestWhatAFinderRedirectsToIsSources(t *testing.T) {
	p := Suite{Framework: "pytest", Paths: []string{"."}, Root: tree(t, map[string]string{"code/app/__init__.py": "", "more/one.py": ""})}
	const finder = `import sys
class Finder:
    _redirections = {"app": %q, "one": %q}
    find_spec = staticmethod(lambda *_: None)
sys.meta_path.append(Finder)
`
	t.Setenv("PYTHONPATH", tree(t, map[string]string{"sitecustomize.py": fmt.Sprintf(finder, filepath.Join(p.Root, "code/app/__init__.py"), filepath.Join(p.Root, "more/one.py"))}))
	if got := strings.Join(p.Project(t.Context()).Sources, " "); got != "code more" {
		t.Errorf("%q", got)
	}
}
