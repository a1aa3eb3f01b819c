package runner_test

import (
	"encoding/json"
	"testing"

	"github.com/labmesh/labmesh/internal/must"
	"github.com/labmesh/labmesh/runner/suite"
)

// slowlySetUp puts the runner's clock forward, by more than any machine takes.
var slowlySetUp = map[string]string{
	"slow.py":     "import sys\ndef take(seconds):\n    own = sys.modules['labmesh_events'].own\n    own.clock = lambda plain=own.clock: plain() + seconds\n",
	"conftest.py": "import pytest, slow\n@pytest.fixture(scope='session', autouse=True)\ndef all():\n    slow.take(10000)\n    yield\n    slow.take(20000)\n",
	"test_a.py": `
import slow, unittest
def setUpModule(): slow.take(4000)
class A(unittest.TestCase):
    @classmethod
    def setUpClass(cls): slow.take(2000)
    @classmethod
    def tearDownClass(cls): slow.take(1000)
    def test_1(self): pass
    def test_2(self): pass
    def test_3(self): pass
`}

// TestWhatTestsShareIsTimedApart: a test has the time that it has in the whole suite, whichever others run beside it.
func TestWhatTestsShareIsTimedApart(t *testing.T) {
	t.Parallel()
	needPytest(t)
	b := newBed(t)
	b.ahead = 6000
	thousands := func(seconds float64) int { return int(seconds / 1000) }
	for framework, session := range map[suite.Framework]int{suite.Pytest: 30, suite.Unittest: 0} {
		for id, want := range map[string]int{"test_a.py::A::test_1": 6, "test_a.py::A::test_2": 0} {
			c := b.run(t, b.attempt(t, slowlySetUp, suite.Config{Framework: framework, Paths: ids("."), Cases: ids(id)}))
			var told struct {
				Starts map[string]float64
				Shared float64 `json:"shared_seconds"`
			}
			must.Do(t, json.Unmarshal(c.outcome.Result, &told))
			if !c.outcome.OK || thousands(c.cases[id].Seconds) != want || thousands(told.Shared) != session ||
				thousands(told.Starts["test_a.py"]) != 4 || thousands(told.Starts["test_a.py::A"]) != 3 {
				t.Errorf("%s: %s took %g s: %s", framework, id, c.cases[id].Seconds, c.outcome.Result)
			}
		}
	}
}

// TestAFixtureOfFewTestsIsInTheirTime, though it lasts for the session: two models that take long to load can do so on two slots.
func TestAFixtureOfFewTestsIsInTheirTime(t *testing.T) {
	t.Parallel()
	needPytest(t)
	b := newBed(t)
	b.ahead = 4000
	tree := map[string]string{"slow.py": slowlySetUp["slow.py"], "test_a.py": `
import pytest, slow
@pytest.fixture(scope="session")
def model(): slow.take(3000)
def test_1(): pass
def test_2(): pass
def test_3(model): pass
def test_4(model): pass
@pytest.fixture(scope="session", params=["a", "b"])
def each(): slow.take(3000)
def test_5(each): pass
def test_6(each): pass
`}
	for id, counts := range map[string]bool{"test_a.py::test_3": true, "test_a.py::test_4": false, "test_a.py::test_5[b]": true, "test_a.py::test_6[b]": false} {
		if c := b.run(t, b.attempt(t, tree, suite.Config{Framework: suite.Pytest, Cases: ids(id)})); !c.outcome.OK || c.cases[id].Seconds >= 3000 != counts {
			t.Errorf("%s took %g s: %s", id, c.cases[id].Seconds, c.outcome.Result)
		}
	}
}
