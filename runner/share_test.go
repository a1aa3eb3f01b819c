package runner_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/labmesh/labmesh"
	"github.com/labmesh/labmesh/internal/must"
	"github.com/labmesh/labmesh/runner/suite"
	mesh "github.com/labmesh/labmesh/suite"
	"github.com/labmesh/labmesh/worker"
)

// TestSharesMakeUpTheSuite run by workers that nobody told what is in them, and as whoever
// hands them out thinks.
func TestSharesMakeUpTheSuite(t *testing.T) {
	t.Parallel()
	const parts = 3
	for framework, tree := range map[suite.Framework]map[string]string{
		suite.Pytest: {
			"tests/test_a.py": "import pytest\n@pytest.mark.parametrize('v', ['ü', 'a b', '\\udcff', *range(20)])\ndef test_p(v): pass\n",
			"tests/test_b.py": "import os\ndef test_dies(): os._exit(3)\ndef test_1(): pass\ndef test_2(): pass\n", "tests/test_bad.py": "import nowhere\n",
		},
		suite.Unittest: {"tests/test_a.py": "import os, unittest\nclass A(unittest.TestCase):\n    def test_dies(self): os._exit(3)\n" + methods(20), "tests/test_bad.py": "import nowhere\n"},
	} {
		t.Run(string(framework), func(t *testing.T) {
			t.Parallel()
			if needProgram(t, "python3"); framework == suite.Pytest {
				needPytest(t)
			}
			b := newBed(t)
			all := map[string]bool{}
			whole := b.run(t, b.attempt(t, tree, suite.Config{Framework: framework, Collect: true, Paths: []string{"tests"}})).collected
			for _, l := range whole {
				if l.Error == "" {
					all[l.ID] = true
				}
			}
			if len(all) < 20 {
				t.Fatalf("collected: %v", all)
			}
			for part := range parts {
				a := b.attempt(t, tree, suite.Config{Framework: framework, Share: &suite.Share{Part: part, Parts: parts}, Paths: []string{"tests"}})
				var told []collected
				a.Collects = func(read worker.Collected) {
					list, err := read()
					if err != nil {
						t.Error(err)
					}
					told = collectedIn(t, list)
				}
				c := b.run(t, a)
				if !slices.EqualFunc(told, whole, func(a, b collected) bool { return a.ID == b.ID && (a.Error == "") == (b.Error == "") }) {
					t.Errorf("part %d tells of %+v\nwant %+v", part, told, whole)
				}
				for id := range all {
					_, ran := c.cases[id]
					if want := (mesh.Share{Part: part, Parts: parts}).Holds(id); ran != want {
						t.Errorf("%q ran in part %d: %v, want %v", id, part, ran, want)
					}
				}
				for id, tc := range c.cases {
					if !all[id] || (tc.Verdict == "crashed") != strings.HasSuffix(id, "test_dies") {
						t.Errorf("%q: %+v", id, tc)
					}
				}
			}
			none := b.run(t, b.attempt(t, tree, suite.Config{Framework: framework, Share: &suite.Share{Part: 0, Parts: 1 << 30}, Paths: []string{"tests"}}))
			if !none.outcome.OK || len(none.cases) > 0 {
				t.Errorf("a share with nothing in it: %+v %v", none.outcome, none.cases)
			}
		})
	}
}

func methods(n int) string {
	var b strings.Builder
	for i := range n {
		fmt.Fprintf(&b, "    def test_%d(self): pass\n", i)
	}
	return b.String()
}

// TestAShareTakesPatternsForItsQuarantine: its cases are not known before. An id with a star is no pattern.
func TestAShareTakesPatternsForItsQuarantine(t *testing.T) {
	t.Parallel()
	needPytest(t)
	tree := map[string]string{"test_a.py": "def test_net(): assert 0\ndef test_sum(): assert 0\n"}
	c := runChunk(t, tree, suite.Config{Framework: suite.Pytest, Share: &suite.Share{Parts: 1}, Quarantine: []string{labmesh.QuarantinePattern + "*_net", "*_sum"}})
	if len(c.cases) != 2 || !c.cases["test_a.py::test_net"].Quarantined || c.cases["test_a.py::test_sum"].Quarantined {
		t.Errorf("%+v", c.cases)
	}
}

// TestAShareTellsWhyItsCollectionBrokeOff: the suite is wrong then, and not each of its tests.
func TestAShareTellsWhyItsCollectionBrokeOff(t *testing.T) {
	t.Parallel()
	needPytest(t)
	for reason, c := range map[string]struct {
		conftest string
		args     []string
	}{
		"nowhere":          {conftest: "import nowhere\n"},
		"no server":        {conftest: "def pytest_configure(): raise OSError('no server')\n"},
		"no device":        {conftest: "def pytest_collection_modifyitems(): raise OSError('no device')\n"},
		"--nope":           {args: []string{"--nope"}},
		"Wrong expression": {args: []string{"-k", "a and"}},
	} {
		t.Run(reason, func(t *testing.T) {
			t.Parallel()
			b, tree := newBed(t), map[string]string{"conftest.py": c.conftest, "test_a.py": "def test_a(): pass\n"}
			a := b.attempt(t, tree, suite.Config{Suite: "s", Framework: suite.Pytest, Share: &suite.Share{Parts: 1}, Args: c.args})
			var told []collected
			a.Collects = func(read worker.Collected) { told = collectedIn(t, must.Get(read())(t)) }
			if ran := b.run(t, a).cases; len(ran) > 0 {
				t.Errorf("verdicts: %+v", ran)
			}
			alone := b.run(t, b.attempt(t, tree, suite.Config{Framework: suite.Pytest, Collect: true, Args: c.args})).collected
			for _, list := range [][]collected{told, alone} {
				if len(list) != 1 || list[0].ID != "" || !strings.Contains(list[0].Error, reason) {
					t.Errorf("it tells of %+v", list)
				}
			}
		})
	}
}
