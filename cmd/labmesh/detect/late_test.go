package detect

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// TestSourcesThatWouldHideAModuleAreSearchedLast, as they are here.
func TestSourcesThatWouldHideAModuleAreSearchedLast(t *testing.T) {
	site := filepath.Join(tree(t, map[string]string{"site-packages/redis/__init__.py": "", "site-packages/tests/__init__.py": "", "site-packages/a/notes": ""}), "site-packages")
	for name, c := range map[string]struct{ files, test, path, want string }{
		"none":                    {"a/__init__.py test/__init__.py email/b.py", "import a", "SITE", "[src] []"},
		"of the standard library": {"a/__init__.py types.py notes.txt", "import a", "SITE", "[] [{src [types] true}]"},
		"asked for by PYTHONPATH": {"calendar.py", "import calendar", "SRC SITE", "[src] []"},
		"a copy is installed":     {"redis/__init__.py", "import redis", "SITE", "[src] []"},
		"after what is installed": {"a.py redis.py", "import a", "SITE SRC", "[] [{src [redis] false}]"},
		"tests that strayed":      {"a.py tests/__init__.py", "import a", "SITE SRC", "[src] []"},
		"taken for a package":     {"redis.py", "from src.redis import pool", "SITE", "[] []"},
		"among other imports":     {"redis.py", "import os, src.redis", "SITE", "[] []"},
		"patched as one":          {"a.py", "@patch('src.a.b')", "SITE", "[] []"},
		"taken both ways":         {"a/b.py redis.py", "import src.redis\nfrom a import b", "SITE", "[] [{src [redis] true}]"},
		"the root has that too":   {"test_a.py", "import src.test_a\nimport test_a", "SITE", "[] []"},
		"of another language":     {"_fast/a.c", "import _fast", "SITE", "[] []"},
		"a name that begins so":   {"redis.py", "import srcs", "SITE", "[src] []"},
	} {
		files := map[string]string{"pyproject.toml": "[project]\n", "test_a.py": c.test}
		for file := range strings.FieldsSeq(c.files) {
			files["src/"+file] = ""
		}
		p := Suite{Root: tree(t, files), Framework: "pytest", Paths: []string{"."}}
		t.Setenv("PYTHONPATH", strings.NewReplacer("SITE", site, "SRC", filepath.Join(p.Root, "src"), " ", string(os.PathListSeparator)).Replace(c.path))
		if got := p.Project(t.Context()); fmt.Sprint(got.Sources, got.Late) != c.want {
			t.Errorf("%s: %v %v, want %s", name, got.Sources, got.Late, c.want)
		}
	}
}
