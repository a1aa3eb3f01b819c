package detect

import (
	"slices"
	"strings"
	"testing"

	suiterun "github.com/labmesh/labmesh/suite/run"
)

func TestTheModulesOfOthersThatAProjectImportsAreFound(t *testing.T) {
	t.Parallel()
	for _, c := range []struct{ file, text, want string }{
		{"tests/test_b.py", "import a.b as c, D,e  # import f", "a d e"},
		{"tests/test_b.py", "try: import a; b = 1\r\nif x:\r\n\tfrom c.d import (e,\r\n", "a c"},
		{"tests/test_b.py", `a = pytest.importorskip("b.c")` + "\nif find_spec('d'):", "b d"},
		{"tests/test_b.py", "from . import a\nfrom .b import c\nimportlib.import_module(name)\nimportant = 1", ""},
		{"tests/test_b.py", "lazy import a\nif x: lazy from b import c\n# too lazy import d", "a b"},
		{"tests/test_b.py", `"""What is left to import later."""`, ""},
		{"src/app/fast.py", "import numpy, app.slow", "numpy"},
		{"helper.py", "import yaml", "yaml"},
		{"unused.py", "import yaml", ""},
		{"docs/conf.py", "import sphinx", ""},
	} {
		files := map[string]string{"src/app/__init__.py": "", "helper.py": "", "tests/test_a.py": "import app, helper\n"}
		files[c.file] = c.text
		p := Suite{Framework: suiterun.Pytest, Root: tree(t, files)}
		if got := strings.Join(slices.Sorted(slices.Values(p.Uses().Modules)), " "); got != c.want {
			t.Errorf("%s: %q imports %q, want %q", c.file, c.text, got, c.want)
		}
	}
}

func TestAModuleOutsideOfPackagesIsReadWhereATestImportsIt(t *testing.T) {
	t.Parallel()
	const check = "run(['git', 'ls-files'], cwd=ROOT)\nos.getenv('STRICT')\nif '/.' in path: pass\n"
	for test, want := range map[string]bool{"from tools import check": true, "import check": true, "import os": false} {
		p := Suite{Framework: suiterun.Pytest, Root: tree(t, map[string]string{"tools/check.py": check, "tests/test_a.py": test})}
		if u := p.Uses(); (u.Git != "") != want || u.Visible != want || (len(u.Variables) > 0) != want {
			t.Errorf("%s: %+v", test, u)
		}
	}
}
