package junit_test

import (
	"cmp"
	"html"
	"strings"
	"testing"

	"github.com/labmesh/labmesh/internal/must"
	"github.com/labmesh/labmesh/junit"
)

// failure is the case of a report with one failure, and what the test printed.
func failure(t *testing.T, head, text, printed string) (got junit.Result) {
	t.Helper()
	report := `<testsuite><testcase name="a"><failure message="` + html.EscapeString(head) + `">` + html.EscapeString(text) + `</failure>` +
		`<system-out>` + html.EscapeString(printed) + `</system-out></testcase></testsuite>`
	must.Do(t, junit.Read(strings.NewReader(report), func(r junit.Result) { got = r }))
	return got
}

func TestAFailureHasItsReasonWhereverItsToolPutsThat(t *testing.T) {
	t.Parallel()
	for _, c := range []struct{ by, head, text, want string }{
		{"Playwright", "expect(a).toBe(b)", "  a.spec.js:5:1 › sum ─────\n\n    Error: expect(a).toBe(b)\n\n    Expected: 3\n    Received: 2\n\n    > 5 | x", "Error: expect(a).toBe(b) Expected: 3 Received: 2"},
		{"an older one", "a.spec.js:5:1 sum", "  [webkit] › a.spec.js:5:1 › sum \n\n    Error: no button", "Error: no button"},
		{"Deno", "Uncaught TypeError: bad", "TypeError: bad\n    at a.ts:1:2", "TypeError: bad"},
		{"Node", "The input is wrong:'a'", "[Error [ERR_TEST_FAILURE]: x] {\n  code: 1,\n  cause: AssertionError [A]: The input is wrong:\n  \n  'a'\n      at t (a.js:1:2)\n}", "AssertionError [A]: The input is wrong: 'a'"},
		{"Node, a timeout", "test timed out", "[Error [ERR_TEST_FAILURE]: test timed out] {\n  cause: 'test timed out'\n}", "test timed out"},
		{"Boost", "failure", "ASSERTION FAILURE:\n- file   : b.cpp\n- line   : 3\n- message: check a==3 has failed [2 != 3]", "b.cpp:3: check a==3 has failed [2 != 3]"},
		{"Boost, thrown", "unexpected exception", "UNCAUGHT EXCEPTION:\n- line: 0\n\nEXCEPTION STACK TRACE: ---\nstd::runtime_error: no\n---", "std::runtime_error: no"},
		{"doctest", "exception", "no room", "no room"},
		{"Criterion", "1 assertion(s) failed.", "c.c:3: a is false.", "c.c:3: a is false."},
		{"Minitest", "Expected: 3...", "Failure:\ntest_a(A) [a.rb:4]:\nExpected: 3\n  Actual: 2", "a.rb:4: Expected: 3 Actual: 2"},
		{"Minitest, raised", "KeyError: k...", "Failure:\ntest_a(A) [a.rb:6]:\nKeyError: k\n    a.rb:6:in `test_a'", "a.rb:6: KeyError: k"},
		{"TAP", "", "---\n  operator: equal\n  expected: 3\n  actual: 2\n  at: a.js:1\n...", "operator: equal expected: 3 actual: 2"},
		{"node-tap", "", "compare: ===\nat:\n  fileName: a.js\n  lineNumber: 7\ndiff: |\n  --- expected\n  +++ actual\n  @@ -1,1 +1,1 @@\n   Object {\n  -4\n  +3\nstack: |\n  - x", "a.js:7: -4 +3"},
		{"node-tap, thrown", "", "at:\n  fileName: a.js\n  lineNumber: 7\ntapCaught: returnedPromiseRejection", "a.js:7"},
		{"gotestsum", "Failed", "=== RUN   TestA/x\n=== PAUSE TestA/x\n=== CONT  TestA/x\n    a_test.go:4: got 3, want 4\n--- FAIL: TestA/x (0.00s)\n", "a_test.go:4: got 3, want 4"},
		{"gotestsum, a panic", "Failed", "=== RUN   TestP\n--- FAIL: TestP (0.00s)\npanic: no map\n\ngoroutine 1 [running]:", "panic: no map"},
		{"gotestsum, a skip", "=== RUN   TestS\n    a_test.go:5: no GPU\n--- SKIP: TestS (0.00s)\n", "", "a_test.go:5: no GPU"},
		{"TestNG", "The following asserts failed:\n\tsum expected [2] but found [1]", "java.lang.AssertionError: The following asserts failed:\n\tsum expected [2] but found [1]\n\tat A.a(A.java:3)", "The following asserts failed: sum expected [2] but found [1]"},
		{"Qt", "Compared values are not the same\n   Actual   (sum(1, 2)): 3\n   Expected (4)        : 4", "", "Compared values are not the same Actual (sum(1, 2)): 3 Expected (4) : 4"},
		{"CppUTest", "t.cpp:3: expected <3>{newline}\tbut was  <4>", "", "t.cpp:3: expected <3> but was <4>"},
		{"go-junit-report", "Build error", "b_test.go:2:12: undefined: y", "b_test.go:2:12: undefined: y"},
		{"go-junit-report, a skip", "Skipped", "    a_test.go:5: no GPU", "a_test.go:5: no GPU"},
		{"Ginkgo", "Expected\n    <int>: 3\nto equal\n    <int>: 4", "[FAILED] Expected\n    <int>: 3", "Expected <int>: 3 to equal <int>: 4"},
		{"Catch2, a skip", "", "SKIPPED\nno GPU\nat t.cpp:3", "no GPU"},
		{"JUnit 5", "Multiple Failures (2 failures)\n\ta.AssertionFailedError: expected: <1>", "a.MultipleFailuresError: Multiple Failures (2 failures)", "a.AssertionFailedError: expected: <1>"},
		{"Jest, an afterAll", "", `{"message":"","stack":"Error: no \"db\"\n    at a.test.js:3:41"}`, `Error: no "db"`},
		{"PHPUnit, a data provider", `PHPUnit\Framework\Error`, "a\nThe data provider is invalid.", "The data provider is invalid."},
		{"PHPUnit, with its error", "", "The data provider specified for A::testA is invalid.\nException: no file", "The data provider specified for A::testA is invalid. Exception: no file"},
		{"PHPUnit, a hook", "", "Exception in A::tearDownAfterClass\nno db\n\nA.php:3", "Exception in A::tearDownAfterClass no db"},
		{"testthat", "Expected x to equal 3. ('test-a.R:2:36')", "Expected x to equal 3.\nDifferences:\nactual: 2\nexpected: 3", "test-a.R:2: Expected x to equal 3. actual: 2 expected: 3"},
		{"busted", "", "a.lua:2: Not equal.\nPassed in:\n2\nExpected:\n3\nstack traceback:\n a.lua:2", "a.lua:2: Not equal. Passed in: 2 Expected: 3"},
	} {
		if got := junit.Reason(failure(t, c.head, c.text, "").Message); got != c.want {
			t.Errorf("%s: %q, want %q", c.by, got, c.want)
		}
	}
}

func TestAFailureOfNodeIsToldOnceAndWithoutNodesOwnFrames(t *testing.T) {
	t.Parallel()
	text := "Error [ERR_TEST_FAILURE]: no\n    at new Promise (<anonymous>) {\n  cause: Error: no\n      at t (a.js:7:3)\n      at Test.run (node:internal/test:7:2)\n      at node:a:1:2 {\n    errno: 2\n  }\n}"
	if got, want := failure(t, "no", text, "").Message, "Error: no\n    at t (a.js:7:3) {\n  errno: 2\n}"; got != want {
		t.Errorf("%q, want %q", got, want)
	}
}

func TestWhatATestPrintedHasItsReasonWhereTheReportHasNone(t *testing.T) {
	t.Parallel()
	long := strings.Repeat("s", 300)
	for _, c := range []struct{ head, text, printed, want string }{
		{"", "", "starting\nerror: 2 != 3\ncleaning up", "error: 2 != 3"},
		{"Failed", "", "starting\nno luck", "no luck"},
		{"", "", "a.c:3:one:PASS\na.c:9:two:FAIL: Expected 1 Was 2\n\n2 Tests 1 Failures\nFAIL", "a.c:9:two:FAIL: Expected 1 Was 2"},
		{"Failed", "", "", "Failed"},
		{"Failed", "", "==7==ERROR: AddressSanitizer: heap-use-after-free on address 0x60\nSUMMARY: AddressSanitizer: heap-use-after-free a.c:6", "SUMMARY: AddressSanitizer: heap-use-after-free a.c:6"},
		{"Failed", "", "SUMMARY: ThreadSanitizer: data race a.c:6\nThreadSanitizer: reported 1 warnings", "SUMMARY: ThreadSanitizer: data race a.c:6"},
		{"Failed", "", "error: 2 != 3\nSUMMARY: AddressSanitizer: 4 byte(s) leaked", "error: 2 != 3"},
		{"Required Files Missing", "", "Unable to find required file: a.csv", "Unable to find required file: a.csv"},
		{"process aborted with signal 6", "process aborted with signal 6", "running 1 test\nstack overflow", "process aborted with signal 6: stack overflow"},
		{"test failure with exit code 3", "", "running 1 test\nno db", "test failure with exit code 3: no db"},
		{"Timeout", "", "starting\nwaiting for a port", "Timeout: waiting for a port"},
		{"", "", "[ RUN      ] A.Error\na.cc:5: Failure\nValue of: ok\n  Actual: false\n[  FAILED  ] A.Error (0 ms)", "a.cc:5: Failure Value of: ok Actual: false"},
		{"", "", "Filters: a\na.cpp:5: FAILED:\n  REQUIRE( a == 3 )\n\n====", "a.cpp:5: FAILED: REQUIRE( a == 3 )"},
		{"", "", "starting\nerror: the key is " + long, "error: the key is hidden"},
		{"", "", "starting\n" + strings.Repeat("more\n", 90_000) + "no luck", "no luck"},
		{"", "", "error: 2 != 3\n" + strings.Repeat("more\n", 90_000), "error: 2 != 3"},
		{"", "", strings.Repeat("mö &amp; re\n", 90_000) + "a.c:3: Assertion `0' failed.\nAborted", "a.c:3: Assertion `0' failed."},
		{"2 is not 3", "", "error: of the log", "2 is not 3"},
		{"", "2 is not 3", "error: of the log", "2 is not 3"},
	} {
		r := failure(t, c.head, c.text, c.printed)
		if got := cmp.Or(r.Why(strings.NewReplacer(long, "hidden").Replace), junit.Reason(r.Message)); got != c.want {
			t.Errorf("%.80q: %q, want %q", c.printed, got, c.want)
		}
	}
}

func TestAttachmentsComeOutAsTheyWentIn(t *testing.T) {
	t.Parallel()
	r := failure(t, "no", "", "[[ATTACHMENT|a b.png]]\nsee [[ATTACHMENT|c[1].zip|{\"name\":\"trace\"}]]\nprint(f'[[ATTACHMENT|{p}]]')\n[[ATTACHMENT|a b.png]]")
	all := append(r.Properties, junit.Property{Name: "other", Value: "d.png"}, junit.Property{Name: junit.Attachment, Value: "two\nlines"})
	if got, want := junit.Attaching(all), junit.Text("[[ATTACHMENT|a b.png]]\n[[ATTACHMENT|c[1].zip]]\n"); got != want {
		t.Errorf("%q, want %q", got, want)
	}
}

// A tool may put what a test printed into its report as it is, though that is a report too.
func TestACaseWithinTheTextOfAnotherIsRead(t *testing.T) {
	t.Parallel()
	for _, element := range []string{"system-out", "failure"} {
		var names []string
		report := `<testsuite><testcase name="a"><error/><` + element + `>one` + "\n" + `<testcase name="b"/>two</` + element + `></testcase><testcase name="c"/></testsuite>`
		must.Do(t, junit.Read(strings.NewReader(report), func(r junit.Result) { names = append(names, r.Name) }))
		if got := strings.Join(names, " "); got != "a b c" {
			t.Errorf("%s: %s", element, got)
		}
	}
}
