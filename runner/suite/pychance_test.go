package suite

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/labmesh/labmesh/internal/must"
)

func TestNumberedTestsThatChanceOrdersStayTogether(t *testing.T) {
	t.Parallel()
	for text, want := range map[string]bool{
		"random.shuffle(CASES)": true,
		"@pytest.mark.parametrize(\n    'p', list(set(DIR.glob('*')) - SKIP))":     true,
		"@pytest.fixture(params={a, b})\ndef p(request): pass":                     true,
		"def cases():\n    return [load(p) for p in set(files)]\nCASES = cases()":  true,
		"def pytest_generate_tests(metafunc):\n    shuffle(CASES)":                 true,
		"CASES = sorted(list(set(files)))":                                         false,
		"def data():\n    rng.shuffle(x)":                                          false,
		"def test_b():\n    assert list(set(x)) == x\ntest_b = mark(test_b)\n# ok": false,
	} {
		root := t.TempDir()
		must.Do(t, os.WriteFile(filepath.Join(root, "test_a.py"), []byte(text+"\ndef test_a(p): pass\n"), 0o600))
		for params, numbered := range map[string]bool{"x-p0": true, "10-cuda:0-1.0": false} {
			if got := chainedFiles(root, []collected{{File: "test_a.py", Name: "test_a", Params: params}})[0].Chained; got != (want && numbered) {
				t.Errorf("%s\nwith %s is a chain: %v", text, params, got)
			}
		}
	}
}
