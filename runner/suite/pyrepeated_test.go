package suite

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/labmesh/labmesh/internal/must"
)

// isChained reports whether the cases of these ids are chained, in a file whose only test has these lines, parted by "; ".
func isChained(t *testing.T, lines string, ids ...string) bool {
	t.Helper()
	root := t.TempDir()
	text := strings.ReplaceAll(`import pytest
seen = set()
last = None
REF = {}
errors = []
calls = []
def setup_function():
    calls.clear()
@pytest.fixture(scope="module")
def shared(): return {}
def assert_new(v):
    assert v not in REF
    REF[v] = True
class TestA:
    ids = {}
    def test_a(self, n, shared, fresh):; `+lines, "; ", "\n        ")
	must.Do(t, os.WriteFile(filepath.Join(root, "test_a.py"), []byte(text), 0o600))
	for i := range ids {
		ids[i] = "test_a.py::" + ids[i]
	}
	return chainedFiles(root, new(found).cases(ids))[0].Chained
}

func TestATestThatComparesItsRunsIsAChain(t *testing.T) {
	t.Parallel()
	for lines, want := range map[string]bool{
		"assert n not in seen; seen.add(n)":                               true,
		"assert n not in shared; shared[n] = 1":                           true,
		"if n in self.ids: pytest.fail('twice'); self.ids[n] = 1":         true,
		"first = REF.setdefault('out', run(n)); assert first == run(n)":   true,
		"if n == 'cpu':;     REF['out'] = run(n); close(run(n), REF)":     true,
		"if n == 'cpu':;     TestA.out = run(n); close(run(n), self.out)": true,
		"global last; assert not last or run(n) < last; last = run(n)":    true,
		"errors.append(run(n)); assert errors == sorted(errors)":          true,
		"assert_new(run(n))": true,

		"errors.append(run(n))":                              false,
		"assert REF[n] == run(n)":                            false,
		"shared.volts = n; assert shared.volts == n":         false,
		"global last; last = run(n); assert last":            false,
		"calls.append(n); assert calls == [n]":               false,
		"fresh.setdefault('a', n); assert fresh":             false,
		"REF = {}; REF.setdefault('a', n); assert REF":       false,
		"os.environ.setdefault('A', '1'); assert os.environ": false,
	} {
		if got := isChained(t, lines, "TestA::test_a[1]", "TestA::test_a[2]"); got != want {
			t.Errorf("%s: %v", lines, got)
		}
	}
}

func TestOnlyATestWithSeveralRunsComparesThem(t *testing.T) {
	t.Parallel()
	for ids, want := range map[string]bool{
		"TestA::test_a[1]":                  false,
		"TestA::test_a TestA::test_b":       false,
		"TestA::test_a TestB::test_a":       true, // inherited
		"TestA::test_a_0 TestA::test_a_1_x": true,
	} {
		if got := isChained(t, "assert n not in REF; REF[n] = 1", strings.Fields(ids)...); got != want {
			t.Errorf("%s: %v", ids, got)
		}
	}
}

func TestATearDownThatComparesWhatTestsFoundChainsThem(t *testing.T) {
	t.Parallel()
	const (
		fixture = "@pytest.fixture(scope='module')\ndef found():\n    all = {}\n    yield all\n    "
		tests   = "\nOUT = []\ndef test_a(found, n):\n    found[n] = run(n)\ndef test_b():\n    OUT.append(1)\n"
	)
	for text, want := range map[string]bool{
		fixture + "assert len(set(all.values())) == 1":                   true,
		fixture + "if len(set(OUT)) > 1:\n        pytest.fail('unlike')": true,
		"def teardown_module():\n    assert len(set(OUT)) == 1":          true,
		fixture + "print(all)":                                           false,
		fixture + "assert server.stop()":                                 false,
		"def teardown_function():\n    assert OUT":                       false,
	} {
		if got := pyChained(text + tests); got != want {
			t.Errorf("%v:\n%s", got, text)
		}
	}
}
