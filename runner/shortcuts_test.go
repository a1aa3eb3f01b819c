package runner_test

import (
	"testing"

	"github.com/labmesh/labmesh/runner/suite"
)

// placed has tests that share their code, and not their place.
const placed = `import functools, pytest
from _pytest import compat, fixtures, python
from _pytest._code import getfslineno
def wrapped(f): return functools.wraps(f)(lambda **named: f(**named))
@pytest.fixture(autouse=True)
def place(request): assert request.node.location[1] == getfslineno(request.node.obj)[1]
@pytest.mark.parametrize("n", range(2))
def test_each(n): pass
@wrapped
def test_a(): pass
@wrapped
def test_b(): pass
class TestC:
    def test_c(self): pass
    def test_once(self): assert python.getfslineno(self.test_c) is python.getfslineno(TestC().test_c)
def test_arguments():
    bare = functools.wraps(test_each)(lambda: 0)
    for f in lambda: 0, lambda a: lambda: a, lambda *, b: 0, bare, functools.partial(test_each):
        assert fixtures.getfuncargnames(f, name="f") == compat.getfuncargnames(f, name="f")
`

func TestShortcutsGivePytestItsOwnAnswers(t *testing.T) {
	t.Parallel()
	needPytest(t)
	c := runChunk(t, map[string]string{"test_a.py": placed}, suite.Config{Framework: suite.Pytest, Share: &suite.Share{Parts: 1}})
	if !c.outcome.OK || c.result.Passed != 7 {
		t.Errorf("%+v", c.cases)
	}
}
