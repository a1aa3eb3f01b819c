package suite

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/labmesh/labmesh/internal/must"
)

// nearTests is a conftest.py, and a module beside the tests.
const nearTests = `FIRST = {}
MODELS = {}
def agrees(out):
    assert FIRST.setdefault("out", out) == out
def model(name):
    if name not in MODELS:
        MODELS[name] = load(name)
    assert name
    return MODELS[name]
@pytest.fixture(scope="session")
def results():
    all = {}
    yield all
    assert len(set(all.values())) == 1
`

// isChained reports whether the cases of these ids are chained in a file with this text.
func isChained(t *testing.T, text string, ids ...string) bool {
	t.Helper()
	root := t.TempDir()
	for name, text := range map[string]string{"test_a.py": text, "conftest.py": nearTests, "checks.py": nearTests} {
		must.Do(t, os.WriteFile(filepath.Join(root, name), []byte(text), 0o600))
	}
	for i := range ids {
		ids[i] = "test_a.py::" + ids[i]
	}
	return chainedFiles(root, time.Now(), nil, new(found).cases(ids))[0].Chained
}

// oneTest is a file whose only test has these lines, parted by "; ".
func oneTest(lines string) string {
	return strings.ReplaceAll(`import pytest, checks
seen, last = set(), None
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
def cached(v):
    if v not in REF:
        REF[v] = load(v)
    return REF[v]
class TestA:
    ids = {}
    def test_a(self, n, shared, fresh, results):; `+lines, "; ", "\n        ")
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
		"REF[n % 2].append(run(n)); assert len(set(REF[n % 2])) == 1":     true,
		"assert run(n) == errors.pop(0)":                                  true,
		"checks.agrees(run(n))":                                           true,
		"results[n] = run(n)":                                             true,
		"if n == 1: request.cls.out = run(n); assert self.out == run(n)":  true,
		"assert_new(run(n))":                                              true,

		"assert cached(n)":                                   false,
		"assert checks.model(n)":                             false,
		"errors.append(run(n))":                              false,
		"assert REF[n] == run(n)":                            false,
		"shared.volts = n; assert shared.volts == n":         false,
		"global last; last = run(n); assert last":            false,
		"calls.append(n); assert calls == [n]":               false,
		"fresh.setdefault('a', n); assert fresh":             false,
		"REF = {}; REF.setdefault('a', n); assert REF":       false,
		"os.environ.setdefault('A', '1'); assert os.environ": false,
	} {
		if got := isChained(t, oneTest(lines), "TestA::test_a[1]", "TestA::test_a[2]"); got != want {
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
		if got := isChained(t, oneTest("assert n not in REF; REF[n] = 1"), strings.Fields(ids)...); got != want {
			t.Errorf("%s: %v", ids, got)
		}
	}
}

func TestWhereAFunctionKeepsWhatItFinds(t *testing.T) {
	t.Parallel()
	for text, want := range map[string]bool{
		"def test_a(n):; if n == 1:;     test_a.first = run(n); assert test_a.first == run(n)":                       true,
		"ALL = {}\ndef out(request):; ALL[request.param] = run()\ndef test_a(out):; pass\ndef test_b():; agree(ALL)": true,
		"ALL = {}\ndef out():; ALL['n'] = 1\ndef test_a(out):; ALL['id'] = 1\ndef test_b(out):; use(ALL['id'])":      true,
		"ALL = {}\ndef out():; ALL['n'] = 1\ndef test_a(out):; pass\ndef test_b(out):; use(ALL['n'])":                false,
		"def test_a(n):; class A:;     def f(self):;         type(self).calls += 1; assert A.calls == n":             false,
	} {
		if isChained(t, strings.ReplaceAll(text, "; ", "\n    "), "test_a[1]", "test_a[2]") != want {
			t.Errorf("%q: want %v", text, want)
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
		fixture + "assert len(set(all.values())) == 1":                                                                    true,
		fixture + "if len(set(OUT)) > 1:\n        pytest.fail('unlike')":                                                  true,
		"ALL = []\ndef tearDown(self):\n    ALL.append(self.out)\ndef tearDownClass(cls):\n    assert len(set(ALL)) == 1": true,
		"ALL = []\ndef setUpClass(cls):\n    ALL.append(1)\ndef tearDownClass(cls):\n    assert ALL":                      false,
		"def teardown_module():\n    assert len(set(OUT)) == 1":                                                           true,
		fixture + "print(all)":                     false,
		fixture + "assert server.stop()":           false,
		"def teardown_function():\n    assert OUT": false,
	} {
		if got := isChained(t, text+tests, "test_a"); got != want {
			t.Errorf("%v:\n%s", got, text)
		}
	}
}
