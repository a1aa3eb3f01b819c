package runner_test

import (
	osexec "os/exec"
	"strings"
	"testing"

	"github.com/labmesh/labmesh"
	"github.com/labmesh/labmesh/junit"
	"github.com/labmesh/labmesh/runner/suite"
)

// A test may be flaky, or in quarantine. What fails beside it must not pass for its failure.

func TestAMessageNamesTheSharedFixtureThatFailed(t *testing.T) {
	t.Parallel()
	needPytest(t)
	const line = "in teardown: fixture db of test_a.py"
	for name, c := range map[string]struct {
		shared, own, test string
		verdict           labmesh.TestVerdict
		want              string
	}{
		"a crash":              {"os._exit(3)", "pass", "pass", labmesh.TestCrashed, line},
		"a hang":               {"time.sleep(600)", "pass", "pass", labmesh.TestTimeout, line},
		"long messages":        {"raise OSError('y' * 5000)", "pass", "raise OSError('x' * 5000)", labmesh.TestFailed, line},
		"very long messages":   {"raise OSError('y' * 50000)", "pass", "raise OSError('x' * 50000)", labmesh.TestFailed, line},
		"the test's own crash": {"pass", "os._exit(3)", "pass", labmesh.TestCrashed, ""},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			const id = "test_a.py::test_a"
			got := runChunk(t, map[string]string{"test_a.py": "import os, time, pytest\n@pytest.fixture(scope='module')\ndef db(): yield; " + c.shared +
				"\n@pytest.fixture\ndef own(): yield; " + c.own + "\ndef test_a(db, own): " + c.test}, suite.Config{Framework: suite.Pytest, Cases: ids(id), CaseTimeout: 5})
			if got.want(t, id, c.verdict, ""); junit.SharedTearDown(got.cases[id].Message) != c.want {
				t.Errorf("want %q in %s", c.want, got.cases[id].Message)
			}
		})
	}
}

func TestACrashNamesWhatUnittestToreDown(t *testing.T) {
	t.Parallel()
	const id = "test_a.py::T::test_a"
	for add, want := range map[string]string{"self.addCleanup": "", "self.addClassCleanup": "in teardown: tearDownClass (test_a.T)", "unittest.addModuleCleanup": "in teardown: tearDownModule (test_a)"} {
		got := runChunk(t, map[string]string{"test_a.py": "import os, unittest\ndef tearDownModule(): pass\nclass T(unittest.TestCase):\n    def test_a(self): " + add + "(os._exit, 3)"},
			suite.Config{Framework: suite.Unittest, Cases: ids(id)})
		if got.want(t, id, labmesh.TestCrashed, ""); junit.SharedTearDown(got.cases[id].Message) != want {
			t.Errorf("want %q in %s", want, got.cases[id].Message)
		}
	}
}

func TestAPluginMayFailASessionBesideAFailedTest(t *testing.T) {
	t.Parallel()
	needPytest(t)
	for does, fails := range map[string]bool{
		"session.exitstatus = 1":                                    true,
		"session.exitstatus = pytest.ExitCode.TESTS_FAILED":         true,
		"pytest.exit('a leak', returncode=1)":                       true,
		"session.exitstatus = 0 if exitstatus == 5 else exitstatus": false,
		"session.exitstatus = 1 if session.testsfailed else 0":      false,
	} {
		t.Run(does, func(t *testing.T) {
			t.Parallel()
			const id = "test_a.py::test_a"
			got := runChunk(t, map[string]string{"test_a.py": "def test_a(): assert 0", "conftest.py": "import pytest\ndef pytest_sessionfinish(session, exitstatus): " + does},
				suite.Config{Framework: suite.Pytest, Cases: ids(id), Quarantine: ids(id)})
			if got.outcome.OK == fails || strings.Contains(junit.Reason(got.cases["pytest::"].Message), "the exit status was set by") != fails {
				t.Errorf("%+v\n%+v", got.outcome, got.cases)
			}
		})
	}
}

// TestAStatusThatAPluginSetsCountsBesideAStop: the failure that pytest was told to stop at is in quarantine.
func TestAStatusThatAPluginSetsCountsBesideAStop(t *testing.T) {
	t.Parallel()
	needPytest(t)
	for _, stop := range []string{"node.session.shouldstop = 'smoke'", "node.session.shouldfail = 'smoke'", "pytest.exit('smoke', 7)"} {
		for does, fails := range map[string]bool{"session.exitstatus = 9": true, "pass": false} {
			t.Run(stop+", "+does, func(t *testing.T) {
				t.Parallel()
				const id = "test_a.py::test_a"
				conf := "import pytest\ndef pytest_exception_interact(node): " + stop + "\ndef pytest_sessionfinish(session): " + does
				got := runChunk(t, map[string]string{"test_a.py": "def test_a(): assert 0\ndef test_b(): pass", "conftest.py": conf},
					suite.Config{Framework: suite.Pytest, Cases: ids(id + " test_a.py::test_b"), Quarantine: ids(id)})
				if got.outcome.OK == fails || strings.Contains(got.cases["pytest::"].Message, "the exit status was set by") != fails {
					t.Errorf("%+v\n%+v", got.outcome, got.cases)
				}
			})
		}
	}
}

func TestALimitOfASessionCountsBesideAFailedTest(t *testing.T) {
	t.Parallel()
	needPytest(t)
	const known, fine = "def test_known(request): assert 0\n", "def test_fine(request): pass\n"
	const stops = "request.session.shouldfail = 'too slow'; "
	for name, c := range map[string]struct{ source, arg, says string }{
		"a plugin stops it":      {known + strings.Replace(fine, "pass", stops, 1), "-q", "session.shouldfail: too slow"},
		"for the failure":        {fine + strings.Replace(known, "assert", stops+"assert", 1), "-q", ""},
		"pytest does":            {fine + known, "--maxfail=1", ""},
		"pytest goes stepwise":   {known + fine, "--sw", ""},
		"too many warnings":      {"import warnings\nwarnings.warn('old')\n" + known + fine, "--max-warnings=0", "--max-warnings: 1 > 0"},
		"as many as it may have": {"import warnings\nwarnings.warn('old')\n" + known + fine, "--max-warnings=1", ""},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			if strings.Contains(c.arg, "warnings") && osexec.CommandContext(t.Context(), pythonWithPytest(), "-c", "import pytest; pytest.ExitCode.MAX_WARNINGS_ERROR").Run() != nil {
				t.Skip("this pytest has no --max-warnings")
			}
			got := runChunk(t, map[string]string{"test_a.py": c.source},
				suite.Config{Framework: suite.Pytest, Args: []string{c.arg}, Cases: []string{"test_a.py::test_known", "test_a.py::test_fine"}, Quarantine: ids("test_a.py::test_known")})
			if got.outcome.OK != (c.says == "") || !strings.Contains(junit.Reason(got.cases["pytest::"].Message), c.says) {
				t.Errorf("%+v\n%+v", got.outcome, got.cases)
			}
		})
	}
}

func TestAHookThatFailsASessionAtItsEndIsTheReason(t *testing.T) {
	t.Parallel()
	needPytest(t)
	got := runChunk(t, map[string]string{"test_a.py": "def test_a(): pass", "conftest.py": "import pytest\ndef pytest_sessionfinish(): pytest.fail('a leak')"},
		suite.Config{Framework: suite.Pytest, Cases: ids("test_a.py::test_a")})
	if reason := junit.Reason(got.cases["pytest::"].Message); !strings.HasSuffix(reason, "Failed: a leak") {
		t.Errorf("%q", reason)
	}
}

func TestAGoPackageMayFailBesideAFailedTest(t *testing.T) {
	t.Parallel()
	needProgram(t, "go")
	const fails = "\nfunc TestA(t *testing.T) {}\nfunc TestB(t *testing.T) { t.Fail() }"
	const late = "var a *testing.T\nfunc TestA(t *testing.T) { a = t }\nfunc TestB(t *testing.T) { if a != nil { go a.Fail(); select {} } }"
	for name, c := range map[string]struct {
		code, quarantined, says string
		ok                      bool
	}{
		"a panic after the tests":     {`func TestMain(m *testing.M) { m.Run(); panic("a leak") }` + fails, ".::TestB", "panic: a leak", false},
		"a word after the tests":      {`func TestMain(m *testing.M) { m.Run(); println("stopped") }` + fails, ".::TestB", "", true},
		"a test that fails too late":  {late, ".::TestB", "after TestA has completed", false},
		"and is in quarantine itself": {late, ".::TestA", "", true},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			got := runChunk(t, map[string]string{"go.mod": "module m\n", "a_test.go": "package m\nimport \"testing\"\n" + c.code},
				suite.Config{Framework: suite.Go, Cases: ids(".::TestA .::TestB"), Quarantine: ids(c.quarantined)})
			if got.outcome.OK != c.ok || !strings.Contains(junit.Reason(got.cases[".::"].Message), c.says) {
				t.Errorf("%+v\n%+v", got.outcome, got.cases)
			}
		})
	}
}

func TestACommandMayCrashInAShellBesideAFailedTest(t *testing.T) {
	t.Parallel()
	for end, crashes := range map[string]bool{"exit 2": false, "sh -c 'kill -9 $$'; exit $?": true} {
		got := runChunk(t, map[string]string{"a.sh": `echo '<testsuite><testcase name="q"><failure/></testcase></testsuite>' >"$1"; ` + end},
			suite.Config{Framework: suite.Command, Command: ids("sh {file} {junit}"), Files: ids("a.sh")})
		if got.want(t, "a.sh::q", labmesh.TestFailed, ""); (got.cases["a.sh::sh"].Verdict == labmesh.TestCrashed) != crashes {
			t.Errorf("%s: %+v", end, got.cases)
		}
	}
}
