package suite

import (
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/labmesh/labmesh/internal/must"
)

func TestFilesThatBuildOnOneAnotherAreChained(t *testing.T) {
	t.Parallel()
	const conftest = "@pytest.fixture(scope='session')\ndef run(): return {}\n@pytest.fixture(scope='module')\ndef own(): return {}\n"
	for _, c := range []struct {
		first, last string
		want        bool
	}{
		{"run['id'] = 1", `if "id" not in run: pytest.skip()`, true},
		{"run.ids.append(1)", "for one in run.ids: check(one)", true},
		{"pytest.user = 1", "assert getattr(pytest, 'user', None)", true},
		{"state.user = 1", "assert state.user", true},
		{"pass\n@pytest.mark.order(1)\n@pytest.mark.order(2)", "pass\n@pytest.mark.order(3)", true},
		{"pass\n@pytest.mark.order(1)\n@pytest.mark.order(2)", "pass\n@pytest.mark.order(1)\n@pytest.mark.order(3)", false},
		{"made['id'] = 1", "assert made['id']", true},
		{"run['id'] = 1", "assert run['name']", false},
		{"own['id'] = 1", "assert own['id']", false},
		{"run['id'] = 1", "run['id'] = 2\n    assert run['id']", false},
		{"state.user = 1\n    state.user = None", "assert not state.user", false},
		{"sys.argv = []", "assert sys.argv", false},
		{"assert not state.user", "state.user = 1", false},
	} {
		const head = "import sys, state\nlazy from state import made\ndef test_it(run, own):\n    "
		root := t.TempDir()
		for name, text := range map[string]string{"conftest.py": conftest, "state.py": "", "test_a.py": head + c.first, "test_b.py": head + "pass", "test_c.py": head + c.last} {
			must.Do(t, os.WriteFile(filepath.Join(root, name), []byte(text), 0o600))
		}
		list := chainedFiles(root, time.Now(), nil, []collected{{File: "test_a.py"}, {File: "test_b.py"}, {File: "test_c.py"}})
		if (list[2].Joins == "test_a.py") != c.want || list[0].Joins != list[2].Joins || list[1].Chained {
			t.Errorf("%q, then %q: %+v", c.first, c.last, list)
		}
	}
}
