package suite

import (
	"strings"
	"testing"
)

// steps is a file with two tests, whose lines are parted by "; ".
func steps(first, second string) string {
	return strings.ReplaceAll(`import pytest
STATE = {}
calls: list = []
@pytest.fixture(scope="module")
def shared(): return {}
@pytest.fixture
def fresh():
    calls.clear()
class TestSteps:
    ids = []
    def setUp(self):
        TestSteps.count = 0
    async def test_first(
        self, shared, fresh
    ):; `+first+`
    def test_second(self, shared, fresh):; `+second, "; ", "\n        ")
}

func TestPythonTestsThatBuildOnOneAnotherAreSeen(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		first, second string
		want          bool
	}{
		{"global user; user, _ = create()", "if not user: pytest.skip()", true},
		{"global user; user = create()", "global user; delete(user); user = None", true},
		{"STATE['user'] = create()", "STATE['order'] = buy(STATE['user'])", true},
		{"shared['user'] = create()", "delete(shared['user'])", true},
		{"TestSteps.user = create()", "delete(self.user)", true},
		{"type(self).user=create()", "delete(TestSteps.user)", true},
		{"self.ids.append(create())", "assert self.ids", true},
		{"pass\n    def test_given(self, shared):; shared[1] = 2", "assert shared", true},
		{"pytest.user = create()", "delete(pytest.user)", true},
		{"x = '''\ntext\n'''; STATE[1] = x", "assert STATE", true},
		{"pass\n    @pytest.mark.dependency(depends=['test_first'])", "pass", true},

		{"global user; user = create()", "global user; user = create(); delete(user)", false},
		{"global user; user = create()", "delete(users, my.user, superuser)", false},
		{"assert STATE", "STATE[1] = 2", false},
		{"STATE[1] = 2", "STATE[3] = 4; assert STATE[3]", false},
		{"STATE, y = data(); STATE[1] = 2", "assert STATE", false},
		{"fresh['user'] = create()", "assert not fresh", false},
		{"self.user = create()", "assert self.user", false},
		{"self.ids = []; self.ids.append(1)", "assert not self.ids", false},
		{"calls.append(1)", "assert not calls", false},
		{"TestSteps.count += 1", "assert not self.count", false},
		{"STATE.debug = True; run(); STATE.debug = False", "assert not STATE.debug", false},
		{"pass\n    def test_given(self, STATE: dict) -> None:; STATE[1] = 2", "assert STATE", false},
		{"with pytest.raises(TypeError):;     STATE[1] = 2", "assert STATE", false},
		{"# STATE[1] = 2", "assert STATE", false},
	} {
		for _, end := range []string{"\n", "\r\n"} {
			if pyChained(strings.ReplaceAll(steps(c.first, c.second), "\n", end)) != c.want {
				t.Errorf("%+v, lines end in %q", c, end)
			}
		}
	}
}

func FuzzAnyTextCanBeLookedAtForChains(f *testing.F) {
	f.Add(steps("global a; a = 1; STATE[1] = 2; self.ids.append(1)", "use(b, self.c)"))
	f.Fuzz(func(_ *testing.T, text string) { pyChained(text) })
}
