package suite

import (
	"os"
	"path/filepath"
	"testing"
	"time"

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
		for id, numbered := range map[[2]string]bool{{"test_a", "x-p0"}: true, {"T::test_a_0"}: true, {"test_a", "10-cuda:0-1.0"}: false} {
			if got := chainedFiles(root, time.Now(), nil, []collected{{File: "test_a.py", Name: id[0], Params: id[1]}})[0].Chained; got != (want && numbered) {
				t.Errorf("%s\nwith %s is a chain: %v", text, id, got)
			}
		}
	}
}

func TestNumberedTestsThatAnotherModuleShufflesStayTogether(t *testing.T) {
	t.Parallel()
	const function = "def cases():\n    random.shuffle(ALL)\n    return ALL\n"
	for _, c := range []struct {
		head, other, text string
		want              bool
	}{
		{"from .data import ALL", "tests/data.py", "random.shuffle(ALL)", true},
		{"from data import cases\n@pytest.mark.parametrize('p', cases())", "tests/data.py", function, true},
		{"import app.data\nALL = app.data.cases()", "app/data.py", function, true},
		{"", "conftest.py", "def pytest_generate_tests(metafunc):\n    random.shuffle(ALL)", true},
		{"from app.data import cases", "app/data.py", function, false},
		{"", "conftest.py", "SKIP = list(set(ALL))", false},
		{"", "tests/data.py", "random.shuffle(ALL)", false},
		{"", "conftest.py", "def pytest_collection_modifyitems(items):\n    random.shuffle(items)", false},
	} {
		root := t.TempDir()
		for name, text := range map[string]string{"tests/test_a.py": c.head + "\ndef test_a(p): pass\n", c.other: c.text} {
			must.Do(t, os.MkdirAll(filepath.Join(root, filepath.Dir(name)), 0o700))
			must.Do(t, os.WriteFile(filepath.Join(root, name), []byte(text), 0o600))
		}
		if got := chainedFiles(root, time.Now(), nil, []collected{{File: "tests/test_a.py", Name: "test_a", Params: "p0"}})[0].Chained; got != c.want {
			t.Errorf("%+v is a chain: %v", c, got)
		}
	}
}

func TestNamesAreSteadyUnlessNumbersAreDrawn(t *testing.T) {
	t.Parallel()
	for text, steady := range map[string]bool{
		"import random, time\nCC = [operand(c) for c in compilers()]":   true,
		"def test_b():\n    assert random.random() < time.time()":       true,
		"@pytest.fixture\ndef port():\n    return free_port()":          true,
		"@pytest.mark.parametrize('p', [random.randint(0, 9)])":         false,
		"def pytest_generate_tests(metafunc):\n    n = os.getpid()":     false,
		"def cases():\n    return [datetime.now().second]\nN = cases()": false,
	} {
		for _, name := range []string{"tests/test_a.py", "tests/cases.py", "conftest.py"} {
			root := t.TempDir()
			must.Do(t, os.Mkdir(filepath.Join(root, "tests"), 0o700))
			must.Do(t, os.WriteFile(filepath.Join(root, "tests/test_a.py"), []byte("from .cases import N\n"), 0o600))
			must.Do(t, os.WriteFile(filepath.Join(root, name), []byte(text+"\ndef test_a(p): pass\n"), 0o600))
			if got := chainedFiles(root, time.Now(), nil, []collected{{File: "tests/test_a.py", Name: "test_a", Params: "3"}})[0].Steady; got != steady {
				t.Errorf("%s\nin %s is steady: %v", text, name, got)
			}
		}
	}
}
