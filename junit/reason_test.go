package junit_test

import (
	"strings"
	"testing"

	"github.com/labmesh/labmesh/junit"
)

func TestTheReasonIsTheLineThatSaysWhatWasWrong(t *testing.T) {
	t.Parallel()
	for text, want := range map[string]string{
		"E     File \"a.py\", line 3\nE       def (\nE           ^\nE   SyntaxError: invalid syntax":                                                                         "SyntaxError: invalid syntax (a.py:3)",
		"Traceback (most recent call last):\n  File \"t.py\", line 1, in <module>\n    import a\n  File \"a.py\", line 2\n    def (\n        ^\nSyntaxError: invalid syntax": "SyntaxError: invalid syntax (a.py:2)",

		"thread 'a' (7) panicked at src/lib.rs:2:18:\nno sum\n  left: 1":                                 "src/lib.rs:2:18: no sum",
		"pytest could not collect: exit code 4\nERROR: usage: x\npytest.main(): error: no\n  rootdir: .": "no",

		"TypeError: fetch failed\n    at a.js:1:2 {\n  [cause]: Error: connect ECONNREFUSED ::1:80 {\n    errno: -111": "TypeError: fetch failed: connect ECONNREFUSED ::1:80",
		"fetch failed\nTypeError: fetch failed\n\nCaused by: Caused by: SocketError: other side closed":                "fetch failed: SocketError: other side closed",
		"fetch failed\nTypeError: fetch failed\n    at a.js:1:2":                                                       "fetch failed",

		"E   LookupError: \nE   ************\nE     Resource 'punkt' not found.\nE     Please download it":         "LookupError: Resource 'punkt' not found.",
		"Traceback (most recent call last):\n  File \"a.py\", line 1\nOSError: ==========\nno licence\n==========": "OSError: no licence",

		"f()\n" + strings.Repeat("-", 75) + "\nKeyError      Traceback (most recent call last)\nCell In[1], line 1\n----> 1 f()\n\nKeyError: 'a'\n": "KeyError: 'a'",

		"E   AssertionError: \nE   Arrays are not equal\nE   more":                                                   "AssertionError: Arrays are not equal",
		"# m/b\npackage m/b\n\timports m/c from b.go\n\timports m/b from c.go: import cycle not allowed\n":           "package m/b: import cycle not allowed",
		"# m.test\n/go/link: running gcc failed: exit status 1\ngcc -o m.test\nld: cannot find -lz\ncollect2: error": "ld: cannot find -lz",
		"link: running gcc failed: exit status 1\nld: in function `f':\na.c:4: undefined reference to `g'":           "a.c:4: undefined reference to `g'",
		"a.cc:3\nValue of: ok\n  Actual: false":                                                                      "a.cc:3: Value of: ok Actual: false",
		"a_test.go:9: \n    got 1\n--- FAIL: TestA (0.00s)":                                                          "a_test.go:9: got 1",
		"--- FAIL: ExampleA (0.00s)\ngot:\nb\na\n\nwant (unordered):\na\nc\n":                                        `got "b", want "c"`,
		"--- FAIL: ExampleA (0.00s)\ngot:\na\nb\nwant:\na\nc":                                                        `got "b", want "c"`,
		">>> f()\nExpected:\n    Traceback (most recent call last):\n    ...\n    KeyError: 1\nGot:\n    Traceback (most recent call last):\n      File\n    OSError\n\na.py:4: DocTestFailure": `got "OSError", want "KeyError: 1"`,

		"pytest could not collect: exit code 4\nERROR: while parsing this:\n\n  nope\n\nmore":                      "while parsing this: nope",
		"004     >>> 1+1\nExpected:\n    3\nGot nothing\n\na.py:4: DocTestFailure":                                 `got "", want "3"`,
		"===\nWARNING: DATA RACE\nWrite at 0x1:\n  runtime.mapassign()\n    map.go:1 +0\n  m.F()\n    a.go:5 +0x3": "a.go:5: data race",

		"Traceback (most recent call last):\n  Fi\n[labmesh: 9 characters left out here]\nle a.py\nOSError: x":                   "OSError: x",
		"Traceback (most recent call last):\n  a\nOSError: first\n\nTraceback (most recent call last):\n  b\nOSError: later":     "OSError: first",
		"+ Exception Group Traceback (most recent call last):\n  |   a\n  | Group: g (1 sub-exception)\n  +-+\n    | OSError: x": "Group: g (1 sub-exception): OSError: x",

		"+ Exception Group Traceback (most recent call last):\n  |   a\n  | Group: cause (1 sub-exception)\n  +-+\n    | OSError: x\n\nThe above exception was the direct cause of the following exception:\n\n" +
			"  + Exception Group Traceback (most recent call last):\n  |   b\n  | Group: g (1 sub-exception)\n  +-+\n    | KeyError: y": "Group: g (1 sub-exception): KeyError: y",

		"Traceback (most recent call last):\n  a\nKeyError\n\nDuring handling of the above exception, another exception occurred:\n\nTraceback (most recent call last):\n  b\nOSError": "OSError",

		"def test():\n>       assert 1 == 2\nE       assert 1 == 2\nE        +  where 1 = f()\n\ntest_a.py:3: AssertionError":                                                                            "assert 1 == 2",
		"KeyError\n\nDuring handling of the above exception, another exception occurred:\n\nTraceback (most recent call last):\n  b\nOSError: x\nTraceback (most recent call last):\n  None\nPATH:\n  .": "OSError: x",
		"E   KeyError: 'a'\n\nDuring handling of the above exception, another exception occurred:\n\nE   ValueError: bad\nE   more\n\na.py:3: ValueError":                                                "ValueError: bad",
		">   f()\nE   AssertionError: no\n\na.py:3: AssertionError\nin teardown: x\nE   OSError: gone":                                                                                                   "AssertionError: no",
		"pytest ended without running it: exit code 3\nINTERNALERROR>     raise RuntimeError(1)\nINTERNALERROR> RuntimeError: 1\n\n=== no tests ran ===":                                                 "RuntimeError: 1",
		"in setup: E   OSError: gone":                             "OSError: gone",
		"in teardown: x\nE   OSError: gone":                       "OSError: gone",
		"E   assert 0\n--- Captured stdout call ---\nE   printed": "assert 0",
		"Traceback (most recent call last):\n  File \"a.py\", line 3, in test\n    self.fail()\nAssertionError: None\n":                                            "AssertionError: None",
		"a_test.go:9: got 1, want 2\n--- FAIL: TestA (0.00s)":                                                                                                      "a_test.go:9: got 1, want 2",
		"a_test.go:9: \n        \tError Trace:\t/x/a_test.go:9\n        \tError:      \tNot equal: \n        \t            \texpected: 1\n--- FAIL: TestA (0.00s)": "a_test.go:9: Not equal: expected: 1",
		"crashed while running TestA: panic: boom\n\tx.go:3: see":                                                                                                  "crashed while running TestA: panic: boom",
		"\n  it ran past its timeout of 3 s\r\nThread 1":                                                                                                           "it ran past its timeout of 3 s",
		"(from function `f' in file a.bash, line 3,\n in test file a.bats, line 2)\n  `f 1' failed with status 3\nprinted":                                         "`f 1' failed with status 3",
		"# x/a\n# [x/a]\na/a_test.go:7:42: fmt.Printf format %d has arg \"x\" of wrong type string\n":                                                              "a/a_test.go:7:42: fmt.Printf format %d has arg \"x\" of wrong type string",
		"--- FAIL: TestA (0.00s)": "",
		"":                        "",
		"---\nalone":              "---",
	} {
		if got := junit.Reason(text); got != want {
			t.Errorf("%q: %q, want %q", text, got, want)
		}
	}
}

func TestAReasonHasTheValuesThatStandBelowIt(t *testing.T) {
	t.Parallel()
	for _, c := range []struct{ by, text, want string }{
		{"a long diff of Node", "Expected values to be strictly deep-equal:\n+ actual - expected ... Lines skipped\n\n  [\n    0,\n...\n    8,\n+   9,\n-   0,\n    10,\n...\n  ]", "Expected values to be strictly deep-equal: + 9, - 0,"},
		{"Node", "Expected values to be strictly equal:\n\n1 !== 2\n\n  + expected - actual", "Expected values to be strictly equal: 1 !== 2"},
		{"Jest", "Error: expect(received).toBe(expected)\n\nExpected: 2\nReceived: 1\n    at t (a.js:1:2)", "Error: expect(received).toBe(expected) Expected: 2 Received: 1"},
		{"Jest, a diff", "Error: expect(a).toEqual(b)\n\n- Expected  - 1\n+ Received  + 1\n\n  Object {\n-   a: 2,\n+   a: 1,\n  }", "Error: expect(a).toEqual(b) - a: 2, + a: 1,"},
		{"RSpec", "\nexpected: 2\n     got: 1\n\n(compared using ==)", "expected: 2 got: 1"},
		{"PHPUnit", "Failed asserting that two strings are identical.\n--- Expected\n+++ Actual\n@@ @@\n-'a'\n+'b'\n\nA.php:4", "Failed asserting that two strings are identical. -'a' +'b'"},
		{"Hamcrest", "Expected: is <2>\n but: was <1>\njava.lang.AssertionError: \nExpected: is <2>", "Expected: is <2> but: was <1>"},
		{"Java without a class", "a/B\njava.lang.NoClassDefFoundError: a/B\n\tat A.t(A.java:3)", "java.lang.NoClassDefFoundError: a/B"},
		{"Jest without a file", "● Test suite failed to run\n\n    Cannot find module 'x'\n\n    at a.js:1", "Cannot find module 'x'"},
		{"ExUnit", "Assertion with == failed\n1) test a (A)\n     test/a_test.exs:3\n     Assertion with == failed\n     code:  assert f() == 2\n     left:  1\n     right: 2\n     stacktrace:\n       test/a_test.exs:4: (test)",
			"test/a_test.exs:3: Assertion with == failed left: 1 right: 2"},
		{"Julia", "Test failed at a.jl:7\nError in testset \"a\":\nTest Failed at /copy/a.jl:7\n  Expression: f() == 2\n   Evaluated: 1 == 2\nNo Captured Logs", "a.jl:7: Expression: f() == 2 Evaluated: 1 == 2"},
		{"an error in Julia", "Error During Test at /copy/a.jl:7\n  Test threw exception\n  Expression: x\n  UndefVarError: x\n  Stacktrace:\n   [1] f", "a.jl:7: Test threw exception Expression: x UndefVarError: x"},
		{"Java", "a.json\njava.nio.file.NoSuchFileException: a.json\n\tat A.t(A.java:3)", "java.nio.file.NoSuchFileException: a.json"},
		{"GoogleTest, FAIL", "a.cc:5\nFailed\nnot yet", "a.cc:5: Failed not yet"},
		{"GoogleTest, a throw", "unknown file\nC++ exception thrown in the test body.", "C++ exception thrown in the test body."},
		{"Catch2", "a==2\nFAILED:\n  REQUIRE( a==2 )\nwith expansion:\n  1 == 2\nat a.cc:3", "a.cc:3: REQUIRE( a==2 ) with expansion: 1 == 2"},
		{"Catch2, a throw", "TEST_CASE\nFAILED:\nbad\nat a.cc:4", "a.cc:4: bad"},
		{"Rust", "thread 'a' panicked at a.rs:1:2:\nassertion `left == right` failed\n  left: 1\n right: 2\nnote: run with x", "a.rs:1:2: assertion `left == right` failed left: 1 right: 2"},
		{"many values", "Expected equal:\n" + strings.Repeat("ü", 300), "Expected equal: " + strings.Repeat("ü", 200) + "…"},
		{"CTest, whose tests may all begin alike", "Failed\nRunning main()", "Failed"},
		{"go.mod", "go: errors parsing go.mod:\ngo.mod:3: unknown directive: requir\ngo could not list the packages: exit code 1", "go: errors parsing go.mod: go.mod:3: unknown directive: requir"},
		{"no check", "x wrote no report; its last words:\ndone in 3 s", "x wrote no report"},
	} {
		if got := junit.Reason(c.text); got != c.want {
			t.Errorf("%s: %q, want %q", c.by, got, c.want)
		}
	}
}

func TestTheReasonOfAGoTestIsWhatItsLibrarySays(t *testing.T) {
	t.Parallel()
	const (
		below  = "\n        "
		trace  = "a_test.go:4: " + below + "\tError Trace:\ta_test.go:4" + below + "\tError:      \t"
		more   = below + "\t            \t"
		ginkgo = "Running Suite: Books\n=====\n\nWill run 1 of 1 specs\n-----\n"
		sum    = "-----\n\nSummarizing 1 Failure:\n  [FAIL] Book [It] opens\n  a_test.go:7\n"
	)
	for _, c := range []struct{ by, text, want string }{
		{"testify", trace + "Received unexpected error:" + more + "disk is full" + below + "\tTest:       \tTestA", "a_test.go:4: Received unexpected error: disk is full"},
		{"testify, a diff", trace + "Not equal: " + more + "expected: 1" + more + "actual  : 2" + more + more + "Diff:" + more + "- 1", "a_test.go:4: Not equal: expected: 1 actual : 2"},
		{"testify, a message", trace + "Should be true" + below + "\tTest:       \tTestA" + below + "\tMessages:   \tit is there", "a_test.go:4: Should be true (it is there)"},
		{"testify, later", "a_test.go:3: " + below + "first\n    " + trace + "second", "a_test.go:3: first"},
		{"cmp", "a_test.go:4: mismatch (-want +got):" + below + "  []int{" + below + "-\u00a0\t1," + below + "+ \t2," + below + "  }", "a_test.go:4: mismatch (-want +got): - 1, + 2,"},
		{"a diff of texts", "a_test.go:4: not equal:" + below + " usage" + below + below + " -h: help" + below + "-a" + below + "+b", "a_test.go:4: not equal: -a +b"},
		{"by hand", "a_test.go:4: Sum()" + below + "got:  1" + below + "want: 2\n    a_test.go:5: next", "a_test.go:4: Sum() got: 1 want: 2"},
		{"a log", "a_test.go:4: no server" + below + "pid 81 has ended", "a_test.go:4: no server"},
		{"Gomega", "a_test.go:4: " + below + "Expected" + below + "    <int>: 3" + below + "to equal" + below + "    <int>: 4", "a_test.go:4: Expected <int>: 3 to equal <int>: 4"},
		{"testscript", "testscript.go:609: WORK=$WORK" + below + "> stdout ho" + below + "FAIL: testdata/a.txtar:3: no match", "testdata/a.txtar:3: no match"},
		{"Ginkgo", ginkgo + "  [FAILED] in [It] - a_test.go:7 @ 1\n\n  [FAILED] Expected\n      <bool>: false\n  to be true\n  In [It] at: a_test.go:7 @ 1\n" + sum, "a_test.go:7: Expected <bool>: false to be true"},
		{"Ginkgo, a panic", ginkgo + "• [PANICKED] [0.1 seconds]\nBook [It] opens\na_test.go:6\n\n  STEP: x\n\n  [PANICKED] Test Panicked\n  In [It] at: map.go:1 @ 1\n\n  nil map\n" + sum, "a_test.go:6: panic: nil map"},
		{"Ginkgo, cut", ginkgo + sum, "[FAIL] Book [It] opens"},
		{"gocheck", strings.Repeat("-", 70) + "\nFAIL: a_test.go:6: S.TestA\n\na_test.go:6:\n    c.Assert()\n... obtained int = 2\n... expected int = 1\n", "a_test.go:6: S.TestA: obtained int = 2 expected int = 1"},
		{"GoConvey", "x\nFailures:\n\n  * a_test.go \n  Line 3:\n  Expected: 2\n  Actual:   1\n\n\n1 total assertion\n", "a_test.go:3: Expected: 2 Actual: 1"},
		{"GoConvey, a panic", "E\nErrors:\n\n  * a_test.go \n  Line 5: - boom \n  goroutine 9 [running]:\n", "a_test.go:5: boom"},
		{"log", "2026/01/02 03:04:05 no database", "no database"},
	} {
		if got := junit.Reason(c.text + "\n--- FAIL: TestA (0.00s)"); got != c.want {
			t.Errorf("%s: %q, want %q", c.by, got, c.want)
		}
	}
}
