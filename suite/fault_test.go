package suite_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/labmesh/labmesh"
	"github.com/labmesh/labmesh/junit"
	"github.com/labmesh/labmesh/suite"
)

// ended are results, each of "id verdict message".
func ended(framework string, lines ...string) (results []suite.Result) {
	for _, l := range lines {
		words := strings.SplitN(l, " ", 3)
		file, name, _ := strings.Cut(words[0], "::")
		v := labmesh.TestVerdict(words[1])
		results = append(results, suite.Result{Case: suite.Case{ID: words[0], File: file, Name: name}, Verdict: v,
			Runs: []suite.Run{{TestCase: labmesh.TestCase{Framework: framework, Verdict: v, Message: words[2]}}}})
	}
	return results
}

func faults(list []suite.Fault) string {
	var b strings.Builder
	for _, f := range list {
		fmt.Fprintf(&b, "%d %s|", len(f.Cases), f.Reason)
	}
	return b.String()
}

func TestWhatIsWrongOnceIsOneFault(t *testing.T) {
	t.Parallel()
	python := ended("pytest",
		"a.py::t1 error item = <Function t1>\nE   RuntimeError: no licence\n\nconftest.py:6: RuntimeError",
		"a.py::t2 error item = <Function t2>\nE   RuntimeError: no licence\n\nconftest.py:6: RuntimeError",
		"a.py::t6 error E   OSError: port 5031 for t6 is taken\n\nlab/net.py:6: OSError",
		"a.py::t7 error E   OSError: port 5032 for t7 is taken\n\nlab/net.py:6: OSError",
		"a.py::t8 failed E   assert 3 == 4\n\na.py:30: AssertionError",
		"a.py::t9 failed E   assert 5 == 6\n\na.py:30: AssertionError",
		"a.py::t3 failed E   assert 0\n\na.py:9: AssertionError",
		"a.py::t4 failed E   assert 0\n\na.py:12: AssertionError",
		"a.py::t5 failed E   ModuleNotFoundError: No module named 'yaml'\n\na.py:20: ModuleNotFoundError",
		"b.py::t1 failed E   ModuleNotFoundError: No module named 'yaml'\n\nb.py:1: ModuleNotFoundError",
		"b.py::t2 timeout it ran past its timeout of 3 s\nFile \"b.py\", line 3 in t2",
		"b.py::t3 timeout it ran past its timeout of 3 s\nFile \"b.py\", line 9 in t3",
		"b.py::t7 timeout it ran past its timeout of 3 s\nFile \"b.py\", line 9 in t3"+junit.Stops("too hot")+junit.NotTried,
		"b.py::t4 passed ", "b.py::t5 skipped no GPU", "b.py::t6 skipped no GPU",
	)
	want := "2 RuntimeError: no licence|2 OSError: port 5031 for t6 is taken|1 assert 3 == 4|1 assert 5 == 6|1 assert 0|1 assert 0|2 ModuleNotFoundError: No module named 'yaml'|1 it ran past its timeout of 3 s|2 it ran past its timeout of 3 s|"
	if got := faults(suite.Faults(python, (*suite.Result).Bad)); got != want {
		t.Errorf("%s\nwant %s", got, want)
	}
	skipped := func(r *suite.Result) bool { return r.Verdict == labmesh.TestSkipped }
	if got := faults(suite.Faults(python, skipped)); got != "2 no GPU|" {
		t.Errorf("skipped: %s", got)
	}
	golang := ended("go",
		"./p::TestA failed --- FAIL: TestA (0.00s)", "./p::TestB failed --- FAIL: TestB (0.00s)", "./p::TestC failed c_test.go:3: no\n--- FAIL: TestC (0.00s)",
		"./p::TestA/x failed a_test.go:9: got 1\n--- FAIL: TestA/x (0.00s)", "./p::TestA/y failed a_test.go:9: got 1\n--- FAIL: TestA/y (0.00s)",
	)
	if got := faults(suite.Faults(golang, (*suite.Result).Bad)); got != "1 |1 c_test.go:3: no|2 a_test.go:9: got 1|" {
		t.Errorf("go: %s", got)
	}
	logs := ended("pytest",
		"a.py::t1 error in setup: \nE   OSError: no server:\nE   pid 11 has ended\n\na.py:6: OSError", "a.py::t2 error in setup: \nE   OSError: no server:\nE   pid 12 has ended\n\na.py:6: OSError",
		"a.py::t3 failed E   OSError: log:\nE   10:00:01,5 full\n\na.py:9: OSError", "a.py::t4 failed E   OSError: log:\nE   10:00:02,7 full\n\na.py:9: OSError")
	if got := suite.Faults(logs, (*suite.Result).Bad); len(got) != 2 {
		t.Errorf("with logs: %s", faults(got))
	}
	objects := ended("go", "./p::TestA failed a.go:1: <*E | 0xc0000100>: full", "./q::TestA failed a.go:1: <*E | 0xc0000200>: full")
	if got := suite.Faults(objects, (*suite.Result).Bad); len(got) != 1 {
		t.Errorf("with addresses: %s", faults(got))
	}
	broken := suite.Uncollected([]suite.CollectError{{"a.py", "E   ImportError: x"}, {"b.py", "E   ImportError: x"}, {"c.py", "E   SyntaxError: y"}})
	if got := faults(broken); got != "2 ImportError: x|1 SyntaxError: y|" {
		t.Errorf("not collected: %s", got)
	}
	const unparsed = "\nE     File \"lib.py\", line 2\nE   SyntaxError: y"
	if got := faults(suite.Uncollected([]suite.CollectError{{"a.py", "a.py:1: in <module>" + unparsed}, {"b.py", "b.py:3: in <module>" + unparsed}})); got != "2 SyntaxError: y (lib.py:2)|" {
		t.Errorf("not parsed: %s", got)
	}
}

func TestChecksOfOneLibraryAreFaultsOfTheirOwn(t *testing.T) {
	t.Parallel()
	for message, want := range map[string]int{
		"Error: expect(received).toBe(expected)\n    at Object.toBe (a.js:%d:1)":                    2,
		"java.lang.AssertionError\n\tat org.junit.Assert.fail(Assert.java:86)\n\tat A.t(A.java:%d)": 2,
		"Error: connect ECONNREFUSED\n    at open (db.js:1:1)\n    at t (a.js:%d:1)":                1,

		"Traceback (most recent call last):\n  File \"t.py\", line %d\n  File \"/usr/lib/mock.py\", line 9\nAssertionError: expected call not found.": 2,
	} {
		results := ended("junit", fmt.Sprintf("t.py::x failed "+message, 3), fmt.Sprintf("t.py::y failed "+message, 3), fmt.Sprintf("t.py::z failed "+message, 7))
		if got := suite.Faults(results, (*suite.Result).Bad); len(got) != want {
			t.Errorf("%s, want %d", faults(got), want)
		}
	}
}

func TestJUnitHasTheNamesOfTheFramework(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		framework, file, name, params string
		want                          string
	}{
		{"pytest", "tests/test_a.py", "TestX::test_y", "a::b[1]", `name="test_y[a::b[1]]" classname="tests.test_a.TestX"`},
		{"pytest", "tests/test_a.py", "test_y[x::y] of mine", "", `name="test_y[x::y] of mine" classname="tests.test_a"`},
		{"unittest", "test_a.py", "TestX::test_y", "", `name="test_y" classname="test_a.TestX"`},
		{"junit", "a.rs", "crate::module::works[1::2]", "", `name="module::works[1::2]" classname="a.rs.crate"`},
		{"go", "./sub", "TestX/a::b[1]", "", `name="TestX/a::b[1]" classname="example.com/m/sub"`},
	} {
		r := suite.Report{Results: []suite.Result{{Case: suite.Case{File: c.file, Name: c.name, Params: c.params}, Verdict: "passed",
			Runs: []suite.Run{{TestCase: labmesh.TestCase{Framework: c.framework, Verdict: "passed"}}}}}}
		if c.framework == "go" {
			r.Package = func(dir string) string { return "example.com/m" + strings.TrimPrefix(dir, ".") }
		}
		var b strings.Builder
		if err := r.WriteJUnit(&b); err != nil || !strings.Contains(b.String(), c.want) {
			t.Errorf("%s %s: %v, want %s in\n%s", c.framework, c.name, err, c.want, b.String())
		}
	}
}

func parted(results []suite.Result) *suite.Result {
	return suite.Parted(results, suite.Faults(results, (*suite.Result).Bad))
}

func TestAFailureAfterTheFileWasPartedIsFound(t *testing.T) {
	t.Parallel()
	for ran, want := range map[string]string{ // each test: its file, its task, whether it passed, and perhaps why not
		"a1+ a2+ a2- a2-": "2", "a1+ a2+ a1-": "2", "a1+ a1- a2+": "", "a1+ b2-": "", "a1- a2+": "",
		"a1-x a2-x": "", "a1+ a2-x b1-x": "", "a1-x a2-x a2-y": "2", "a1+ a2-x a2-x": "1",
	} {
		var results []suite.Result
		for i, test := range strings.Fields(ran) {
			r := suite.Result{Case: suite.Case{ID: fmt.Sprint(i), File: test[:1]}, Verdict: labmesh.TestPassed, Runs: []suite.Run{{Source: suite.Source{Task: labmesh.TaskID(test[1:2])}}}}
			if test[2] == '-' {
				r.Verdict, r.Runs[0].Message = labmesh.TestFailed, test[3:]
			}
			results = append(results, r)
		}
		got := ""
		if r := parted(results); r != nil {
			got = r.Case.ID
		}
		if got != want {
			t.Errorf("%s: %q, want %q", ran, got, want)
		}
	}
}

func TestFailuresOfACommandAreOneFaultOnlyWhereTheySayTheSame(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		x, y string
		want int
	}{
		{"starting\n2 is not 3", "starting\nno luck", 2},
		{"it ended with 1; its last words:\nno licence", "it ended with 1; its last words:\nno room", 2},
		{"Error: no licence\nit ended with 1; its last words:\none", "Error: no licence\nit ended with 1; its last words:\ntwo", 1},
		{"timed out\nwaiting for #a", "timed out\nwaiting for #b", 2},
		{"no database\n[ RUN ] x\n12:00:01 gave up after 31 ms", "no database\n[ RUN ] y\n12:00:02 gave up after 9 ms", 1},
		{"Error: refused\n> 3 | it('a')\n    |  ^\n  at t (a.js:3:1)", "Error: refused\n> 9 | it('b')\n    |     ^\n  at u (a.js:9:1)", 1},
	} {
		if got := suite.Faults(ended("junit", "t.js::x failed "+c.x, "t.js::y failed "+c.y), (*suite.Result).Bad); len(got) != c.want {
			t.Errorf("%q: %s, want %d", c.x, faults(got), c.want)
		}
	}
}

func TestWhatASkipNamesAndItsWorkerHasIsKnown(t *testing.T) {
	t.Parallel()
	results := ended("pytest", "a::x skipped requires Postgres", "a::y skipped needs dot", "a::z failed no gcc")
	for i := range results {
		results[i].Runs[0].Worker = "w"
	}
	if got := suite.Had([]suite.List{{By: "w", Has: []string{"gcc", "postgres"}}, {By: "other", Has: []string{"dot"}}}, results); fmt.Sprint(got) != "[postgres]" {
		t.Errorf("%q", got)
	}
}

func TestWhatAFailedTestAttachesByPrintingIsAProperty(t *testing.T) {
	t.Parallel()
	for framework, want := range map[string]int{"pytest": 1, "junit": 0} {
		q := suite.New([]suite.Case{{ID: "f.py::a", File: "f.py", Name: "a"}}, suite.Options{})
		q.SetWorkers([]suite.Worker{{ID: "w1", Slots: 1}})
		tc := record("a", labmesh.TestFailed)
		tc.Framework, tc.Message = framework, "no\n[[ATTACHMENT|a.png]]"
		q.Recorded(hand(t, q, start).ID, suite.Source{Task: "t"}, 0, []labmesh.TestCase{tc}, start)
		if got := q.Results()[0].Last().Properties; len(got) != want {
			t.Errorf("%s: %q", framework, got)
		}
	}
}

func TestASubtestIsNotAfterTheTestsThatFollowItsOwn(t *testing.T) {
	t.Parallel()
	ran := func(name string, task labmesh.TaskID, v labmesh.TestVerdict) suite.Result {
		run := suite.Run{TestCase: labmesh.TestCase{Framework: "go"}, Source: suite.Source{Task: task}}
		return suite.Result{Case: suite.Case{ID: "a/pkg::" + name, File: "a/pkg", Name: name}, Verdict: v, Runs: []suite.Run{run}}
	}
	if r := parted([]suite.Result{ran("TestA", "1", labmesh.TestFailed), ran("TestB", "2", labmesh.TestPassed), ran("TestA/x", "1", labmesh.TestFailed)}); r != nil {
		t.Error(r.Case.Name)
	}
	if parted([]suite.Result{ran("TestA", "1", labmesh.TestPassed), ran("TestB", "2", labmesh.TestFailed), ran("TestB/x/y", "2", labmesh.TestFailed)}) == nil {
		t.Error("it is not after those before its own")
	}
}

func TestAPackageThatDoesNotBuildNeedsNoEarlierTest(t *testing.T) {
	t.Parallel()
	unbuilt := func(name string, task labmesh.TaskID) suite.Result {
		run := suite.Run{TestCase: labmesh.TestCase{Verdict: labmesh.TestError, Message: "undefined: f\n[build failed]\n"}, Source: suite.Source{Task: task}}
		return suite.Result{Case: suite.Case{ID: "pkg::" + name, File: "pkg", Name: name}, Verdict: labmesh.TestError, Runs: []suite.Run{run}}
	}
	if r := parted([]suite.Result{unbuilt("TestA", "1"), unbuilt("TestB", "2")}); r != nil {
		t.Error(r.Case.Name)
	}
}

func TestAMissingFixtureNeedsNoEarlierTest(t *testing.T) {
	t.Parallel()
	ran := func(name string, task labmesh.TaskID, v labmesh.TestVerdict, message string) suite.Result {
		run := suite.Run{TestCase: labmesh.TestCase{Framework: "pytest", Verdict: v, Message: message}, Source: suite.Source{Task: task}}
		return suite.Result{Case: suite.Case{ID: "a.py::" + name, File: "a.py", Name: name}, Verdict: v, Runs: []suite.Run{run}}
	}
	for message, want := range map[string]bool{"E       fixture 'event_loop' not found": false, "E       AttributeError: module 'pytest' has no attribute 'user'": true} {
		if got := parted([]suite.Result{ran("test_a", "1", labmesh.TestPassed, ""), ran("test_b", "2", labmesh.TestError, message)}) != nil; got != want {
			t.Errorf("%s: %v", message, got)
		}
	}
}

func TestCrashesAtOnePlaceAreOneFault(t *testing.T) {
	t.Parallel()
	var results []suite.Result
	for i, line := range []int{3, 3, 9} {
		id := fmt.Sprint("a.py::test_", i)
		message := fmt.Sprintf("crashed while running %s: SIGSEGV\nCurrent thread 0x7f%d (most recent call first):\n  File \"conftest.py\", line %d in gpu", id, i, line)
		results = append(results, suite.Result{Case: suite.Case{ID: id}, Verdict: labmesh.TestCrashed, Runs: []suite.Run{{TestCase: labmesh.TestCase{Message: message}}}})
	}
	if faults := suite.Faults(results, (*suite.Result).Bad); len(faults) != 2 || len(faults[0].Cases) != 2 {
		t.Errorf("%+v", faults)
	}
}

func TestGoTestsThatEndTheirProgramWithTheSameWordsAreOneFault(t *testing.T) {
	t.Parallel()
	results := ended("go", ".::TestA crashed crashed while running TestA: it ended its program: 04:56:33 no db",
		".::TestB crashed crashed while running TestB: it ended its program: 04:56:34 no db", ".::TestC crashed crashed while running TestC: it ended its program: 04:56:35 no disk")
	if faults := suite.Faults(results, (*suite.Result).Bad); len(faults) != 2 || len(faults[0].Cases) != 2 {
		t.Errorf("%+v", faults)
	}
}

func TestWhatTestsPrintOrTearDownDoesNotMakeThemOneFault(t *testing.T) {
	t.Parallel()
	for _, after := range []string{"--- Captured log call ---\ndb.py:3: connected", "in teardown: db\nE   OSError\n\nconftest.py:3: OSError"} {
		results := ended("pytest", "a.py::t1 failed E   assert 0\n\na.py:9: AssertionError\n"+after, "a.py::t2 failed E   assert 0\n\na.py:12: AssertionError\n"+after)
		if got := faults(suite.Faults(results, (*suite.Result).Bad)); got != "1 assert 0|1 assert 0|" {
			t.Errorf("%q: %s", after, got)
		}
	}
}

func TestUnlikeFailuresWithOneReasonAreNotOneFault(t *testing.T) {
	t.Parallel()
	raised := func(line int, what string) string {
		return fmt.Sprintf("Traceback (most recent call last):\n  File \"a.py\", line %d, in f\n%s\n\n", line, what)
	}
	down := raised(2, "OSError: down")
	for framework, lines := range map[string][]string{
		"unittest": {"a.py::t1 failed " + raised(5, "no") + down, "a.py::t2 failed " + raised(7, "no") + down},
		"pytest":   {"a.py::t1 failed a.py:5: \nE   AssertionError\n\nh.py:3: AssertionError", "a.py::t2 failed a.py:7: \nE   AssertionError\n\nh.py:3: AssertionError"},
		"go":       {"./p::TestA failed a_test.go:3: no", "./q::TestA failed a_test.go:3: no"},
	} {
		if got := faults(suite.Faults(ended(framework, lines...), (*suite.Result).Bad)); strings.Count(got, "|") != 2 {
			t.Errorf("%s: %s", framework, got)
		}
	}
}

func TestThePanicOfASubtestIsListedOnce(t *testing.T) {
	t.Parallel()
	results := ended("go", "./p::TestA/x failed panic: no", "./p::TestA/y failed a_test.go:3: wrong", "./p::TestA crashed panic: no, in TestA/x\ngoroutine 5")
	if got := faults(suite.Faults(results, (*suite.Result).Bad)); got != "1 a_test.go:3: wrong|1 panic: no, in TestA/x|" {
		t.Error(got)
	}
	if got := faults(suite.Faults(results, func(r *suite.Result) bool { return r.Verdict == labmesh.TestFailed })); got != "1 panic: no|1 a_test.go:3: wrong|" {
		t.Errorf("without its test: %s", got)
	}
}

func TestWhatKeepsSeveralPackagesFromBuildingIsOneFault(t *testing.T) {
	t.Parallel()
	const message = " error # m\n./si.go:52:2: invalid operation\n[build failed]\n"
	if got := faults(suite.Faults(ended("go", ".::TestA"+message, "./p::TestB"+message), (*suite.Result).Bad)); got != "2 ./si.go:52:2: invalid operation|" {
		t.Error(got)
	}
}
