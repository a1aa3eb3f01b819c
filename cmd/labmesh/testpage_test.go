package main

import (
	"strings"
	"testing"

	"github.com/labmesh/labmesh"
	"github.com/labmesh/labmesh/suite"
	suiterun "github.com/labmesh/labmesh/suite/run"
)

func TestAGoPackageThatDoesNotBuildHasItsLine(t *testing.T) {
	t.Parallel()
	p := page{a: &app{noColor: true}, rep: &suiterun.Report{}}
	p.rep.Errors = []suite.CollectError{{File: "./b"}, {Message: "of no package"}}
	if p.packages(func(dir string) string { return "m" + dir[1:] }, nil); p.String() != "FAIL\tm/b\t0.000s\n" {
		t.Errorf("%q", p.String())
	}
}

func TestAGoPackageThatWasStoppedIsNotOK(t *testing.T) {
	t.Parallel()
	p := page{a: &app{noColor: true}, rep: &suiterun.Report{}}
	for _, dir := range []string{"./whole", "./part"} {
		p.rep.Results = append(p.rep.Results, suite.Result{Case: suite.Case{File: dir}, Verdict: labmesh.TestPassed})
	}
	p.rep.Results = append(p.rep.Results, suite.Result{Case: suite.Case{File: "./part"}}, suite.Result{Case: suite.Case{File: "./none"}})
	if p.packages(func(dir string) string { return "m" + dir[1:] }, nil); p.String() != "ok  \tm/whole\t0.000s\n?   \tm/part\t0.000s\t[1 not run]\n" {
		t.Errorf("%q", p.String())
	}
	p.Reset()
	p.rep.Results, p.rep.Stopped = p.rep.Results[:1], suiterun.FromLedger
	if p.packages(func(dir string) string { return "m" + dir[1:] }, nil); p.String() != "?   \tm/whole\t0.000s\t[it may have more tests]\n" {
		t.Errorf("%q", p.String())
	}
}

func TestWhatCouldNotBeCollectedIsNotCalledTests(t *testing.T) {
	t.Parallel()
	for framework, want := range map[suiterun.Framework]string{suiterun.Go: "ERROR 2 packages - no", suiterun.Pytest: "ERROR 2 files - no"} {
		p := page{a: &app{noColor: true}, rep: &suiterun.Report{Framework: framework}}
		if p.list(suite.Uncollected([]suite.CollectError{{File: "./b", Message: "no"}, {File: "./c", Message: "no"}}), nil); !strings.HasPrefix(p.String(), want) {
			t.Errorf("%q", p.String())
		}
	}
}

func TestAnErrorAtTheEndOfAPartOfTheSuiteHasAHint(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		id, message string
		ran         int
		inOne, want bool
	}{
		{"pytest", "", 2, false, true}, {"pytest", "", 1, false, false}, {"pytest", "", 2, true, false},
		{"test_a.py::test_a", "in teardown: fixture db of the session\n", 2, false, true}, {"test_a.py::test_a", "in teardown: fixture db of test_a.py\n", 2, false, false},
	} {
		p := page{a: &app{noColor: true}, inOne: c.inOne, rep: &suiterun.Report{Ran: make([]suiterun.Ran, c.ran)}}
		p.partial([]suite.Fault{{Reason: "after the last of its tests it failed: exit code 1", Cases: []*suite.Result{{Case: suite.Case{ID: c.id}, Runs: []suite.Run{{TestCase: labmesh.TestCase{Message: c.message}}}}}}})
		if strings.Contains(p.String(), "--shards 1") != c.want {
			t.Errorf("%+v: %q", c, p.String())
		}
	}
}

func TestAGoPackageThatFailsAfterSomeOfItsTestsHasAHint(t *testing.T) {
	t.Parallel()
	p := page{a: &app{noColor: true}, rep: &suiterun.Report{Framework: suiterun.Go, Results: []suite.Result{
		{Case: suite.Case{ID: "./a::TestA", File: "./a"}, Verdict: labmesh.TestPassed, Runs: []suite.Run{{Source: suite.Source{Task: "one"}}}},
		{Case: suite.Case{ID: "./a", File: "./a"}, Verdict: labmesh.TestError, Runs: []suite.Run{{Source: suite.Source{Task: "two"}}}},
	}}}
	if p.parted(suite.Faults(p.rep.Results, (*suite.Result).Bad)); !strings.Contains(p.String(), "other processes ran some tests of ./a. ") {
		t.Errorf("%q", p.String())
	}
}

func TestACommandThatMissesItsOtherFilesHasAHint(t *testing.T) {
	t.Parallel()
	ended := func(id string, v labmesh.TestVerdict, task labmesh.TaskID, message string) suite.Result {
		file, _, _ := strings.Cut(id, "::")
		return suite.Result{Case: suite.Case{ID: id, File: file}, Verdict: v, Runs: []suite.Run{{TestCase: labmesh.TestCase{Verdict: v, Message: message}, Source: suite.Source{Task: task}}}}
	}
	for _, c := range []struct {
		empty   string // a file without tests
		in      labmesh.TaskID
		verdict labmesh.TestVerdict
		message string
		ran     int
		want    string
	}{
		{"test/_setup.js", "one", labmesh.TestFailed, "no connection", 2, "test/_setup.js has no tests"},
		{"test/common.js", "one", labmesh.TestFailed, "db is not defined", 2, "test/common.js has no tests"},
		{"test/_setup.js", "two", labmesh.TestFailed, "no connection", 2, ""},
		{"setup/common.js", "one", labmesh.TestFailed, "1 == 2", 2, ""},
		{"test/common.js", "one", labmesh.TestError, "ERROR: Coverage for lines (40%) does not meet global threshold (90%)", 2, "runs once"},
		{"test/common.js", "one", labmesh.TestError, `Jest: "global" coverage threshold for lines (90%) not met: 40%`, 2, "runs once"},
		{"test/common.js", "two", labmesh.TestError, `Jest: "global" coverage threshold for lines (90%) not met: 40%`, 1, ""},
		{"test/common.js", "one", labmesh.TestFailed, "coverage has no minimum", 2, ""},
		{"test/common.js", "one", labmesh.TestError, "No tests found, exiting with code 1", 1, "found no tests in test/a.js"},
		{"test/common.js", "one", labmesh.TestError, "Cannot log after tests are done. Did you forget", 1, "--workerIdleMemoryLimit"},
	} {
		p := page{a: &app{noColor: true}, rep: &suiterun.Report{Framework: suiterun.Command, Ran: make([]suiterun.Ran, c.ran)}}
		p.rep.Results = []suite.Result{ended(c.empty, labmesh.TestSkipped, c.in, ""), ended("test/a.js::a", c.verdict, "two", c.message)}
		if p.partialCommand(suite.Faults(p.rep.Results, (*suite.Result).Bad)); !strings.Contains(p.String(), c.want) || c.want == "" && p.Len() > 0 {
			t.Errorf("%+v: %q", c, p.String())
		}
	}
}
