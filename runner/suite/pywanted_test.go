package suite

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/labmesh/labmesh/internal/must"
)

func TestFilesThatPassAFileOnAreOneChain(t *testing.T) {
	t.Parallel()
	const (
		conftest = "@pytest.fixture\ndef model():; if not os.path.exists('m.pt'):;     pytest.skip('nothing to do')"
		saves    = `def test_a():; torch.save(train(), "m.pt")`
		wants    = `def test_c():; if not Path("m.pt").exists():;     pytest.skip("nothing to do")`
	)
	for _, c := range []struct {
		first, last string
		want        bool
	}{
		{saves, wants, true},
		{saves, "def test_c(model):; use(model)", true},
		{"OUT = HERE / 'm.pt'\ndef test_a():; run(['train', OUT])", "M = Path('m.pt')\nclass T:; def setUp(self):;     if not M.exists():;         self.skipTest('no')", true},
		{"from paths import OUT\ndef test_a():; train(OUT)", "from paths import OUT\ndef test_c():; if not OUT.exists():;     return", true},
		{"def test_a(n):; save(f'out/{n}.json')", "def test_c():; for f in Path('out').glob('*.json'):;     check(f)", true},
		{saves, "def test_c():; check(torch.load('m.pt'))", true},

		{wants, saves, false},
		{wants, wants, false},
		{`def test_a():; check(torch.load("m.pt"))`, wants, false},
		{`def test_a(tmp_path):; torch.save(train(), tmp_path / "m.pt")`, wants, false},
		{saves, "def test_c():; pass", false},
		{strings.ReplaceAll(saves, "m.pt", "conftest.py"), strings.ReplaceAll(wants, "m.pt", "conftest.py"), false}, // it was sent
		{strings.ReplaceAll(saves, "m.pt", "/dev/kvm"), strings.ReplaceAll(wants, "m.pt", "/dev/kvm"), false},
	} {
		root := t.TempDir()
		for name, text := range map[string]string{"conftest.py": conftest, "test_a.py": c.first, "test_b.py": "def test_b(): pass", "test_c.py": c.last} {
			must.Do(t, os.WriteFile(filepath.Join(root, name), []byte(strings.ReplaceAll(text, "; ", "\n    ")), 0o600))
		}
		list := chainedFiles(root, time.Now(), nil, []collected{{File: "test_a.py"}, {File: "test_b.py"}, {File: "test_c.py"}})
		if (list[2].Joins == "test_a.py") != c.want || list[0].Chained != c.want || list[1].Chained {
			t.Errorf("%+v: %+v", c, list)
		}
	}
}

func TestAFileThatATestHasJustMadeDoesNotCountAsSent(t *testing.T) {
	t.Parallel()
	root, began := t.TempDir(), time.Now().Add(-time.Minute)
	for name, text := range map[string]string{
		"test_a.py": "def test_a():\n    train('m.pt')", "m.pt": "",
		"test_b.py": "def test_b():\n    if not os.path.exists('m.pt'):\n        return",
	} {
		must.Do(t, os.WriteFile(filepath.Join(root, name), []byte(text), 0o600))
	}
	if list := chainedFiles(root, began, nil, []collected{{File: "test_a.py"}, {File: "test_b.py"}}); list[1].Joins != "test_a.py" {
		t.Errorf("%+v", list)
	}
}
