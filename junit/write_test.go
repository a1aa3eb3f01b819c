package junit_test

import (
	"strings"
	"testing"
	"time"

	"github.com/labmesh/labmesh/internal/must"
	"github.com/labmesh/labmesh/junit"
)

func TestWriteCountsAndCleans(t *testing.T) {
	t.Parallel()
	r := junit.Report{Name: "all", Suites: []junit.Suite{
		{Name: "a\x00.py", Timestamp: junit.Timestamp(time.Date(2026, 1, 2, 4, 4, 5, 9, time.FixedZone("", 3600))), Cases: []junit.Case{
			{Name: "red \x1b[31m]]>", Class: "a", Time: 1.25, Failure: junit.NewProblem("failed", "def test():\nE   assert 1 == 2")},
			{Name: "b", Class: "a", Time: -1, Skipped: junit.NewProblem("", "\xff")},
		}},
		{Name: "none"},
	}}
	for range 2 { // counted once, however often it is written
		var b strings.Builder
		must.Do(t, r.Write(&b))
		if b.String() != want {
			t.Errorf("got:\n%s\nwant:\n%s", b.String(), want)
		}
	}
	if got := junit.Timestamp(time.Time{}); got != "" {
		t.Errorf("an unknown time is %q", got)
	}
}

const want = `<?xml version="1.0" encoding="UTF-8"?>
<testsuites name="all" tests="2" failures="1" errors="0" skipped="1" time="1.250">
  <testsuite name="a.py" tests="2" failures="1" errors="0" skipped="1" time="1.250" timestamp="2026-01-02T03:04:05">
    <testcase name="red ]]&gt;" classname="a" time="1.250">
      <failure message="assert 1 == 2" type="failed">def test():&#xA;E   assert 1 == 2</failure>
    </testcase>
    <testcase name="b" classname="a" time="0.000">
      <skipped message="�">�</skipped>
    </testcase>
  </testsuite>
  <testsuite name="none" tests="0" failures="0" errors="0" skipped="0" time="0.000"></testsuite>
</testsuites>
`

func TestTheMessageIsOneShortLine(t *testing.T) {
	t.Parallel()
	p := junit.NewProblem("error", "\n"+strings.Repeat("ä", 1000)+"\r\nmore")
	if n := len([]rune(string(p.Message))); n != 400 || !strings.HasSuffix(string(p.Message), "…") || !strings.HasSuffix(string(p.Text), "more") {
		t.Errorf("%d characters: %s", n, p.Message)
	}
}

// As Maven's surefire writes them, and Jenkins reads them.
func TestEarlierTriesHaveTheirTraceInAnElement(t *testing.T) {
	t.Parallel()
	r := junit.Report{Suites: []junit.Suite{{Name: "a", Cases: []junit.Case{
		{Name: "passed", Flaky: []*junit.Problem{junit.NewProblem("failed", "def test():\nE   assert 1 < 0")}},
		{Name: "failed", Failure: junit.NewProblem("failed", "no"), Rerun: []*junit.Problem{junit.NewProblem("crashed", "")}},
	}}}}
	var b strings.Builder
	must.Do(t, r.Write(&b))
	text := strings.Join(strings.Fields(b.String()), " ")
	for _, want := range []string{
		`<flakyFailure message="assert 1 &lt; 0" type="failed"> <stackTrace>def test():&#xA;E assert 1 &lt; 0</stackTrace> </flakyFailure>`, `<rerunFailure type="crashed"></rerunFailure>`,
	} {
		if !strings.Contains(text, want) {
			t.Errorf("without %s:\n%s", want, b.String())
		}
	}
}

func TestTheReasonIsTheLineThatSaysWhatWasWrong(t *testing.T) {
	t.Parallel()
	for text, want := range map[string]string{
		"E     File \"a.py\", line 3\nE       def (\nE           ^\nE   SyntaxError: invalid syntax":     "SyntaxError: invalid syntax (a.py:3)",
		"thread 'a' (7) panicked at src/lib.rs:2:18:\nno sum\n  left: 1":                                 "src/lib.rs:2:18: no sum",
		"pytest could not collect: exit code 4\nERROR: usage: x\npytest.main(): error: no\n  rootdir: .": "no",

		"E   AssertionError: \nE   Arrays are not equal\nE   more":                                                 "AssertionError: Arrays are not equal",
		"# m/b\npackage m/b\n\timports m/c from b.go\n\timports m/b from c.go: import cycle not allowed\n":         "package m/b: import cycle not allowed",
		"a.cc:3\nValue of: ok\n  Actual: false":                                                                    "a.cc:3: Value of: ok",
		"a_test.go:9: \n    got 1\n--- FAIL: TestA (0.00s)":                                                        "a_test.go:9: got 1",
		"--- FAIL: ExampleA (0.00s)\ngot:\na\nb\nwant:\na\nc":                                                      `got "b", want "c"`,
		"004     >>> 1+1\nExpected:\n    3\nGot nothing\n\na.py:4: DocTestFailure":                                 `got "", want "3"`,
		"===\nWARNING: DATA RACE\nWrite at 0x1:\n  runtime.mapassign()\n    map.go:1 +0\n  m.F()\n    a.go:5 +0x3": "a.go:5: data race",

		"Traceback (most recent call last):\n  Fi\n[labmesh: 9 characters left out here]\nle a.py\nOSError: x":                   "OSError: x",
		"Traceback (most recent call last):\n  a\nOSError: first\n\nTraceback (most recent call last):\n  b\nOSError: later":     "OSError: first",
		"+ Exception Group Traceback (most recent call last):\n  |   a\n  | Group: g (1 sub-exception)\n  +-+\n    | OSError: x": "Group: g (1 sub-exception): OSError: x",

		"Traceback (most recent call last):\n  a\nKeyError\n\nDuring handling of the above exception, another exception occurred:\n\nTraceback (most recent call last):\n  b\nOSError": "OSError",

		"def test():\n>       assert 1 == 2\nE       assert 1 == 2\nE        +  where 1 = f()\n\ntest_a.py:3: AssertionError":                             "assert 1 == 2",
		"E   KeyError: 'a'\n\nDuring handling of the above exception, another exception occurred:\n\nE   ValueError: bad\nE   more\n\na.py:3: ValueError": "ValueError: bad",
		">   f()\nE   AssertionError: no\n\na.py:3: AssertionError\nin teardown: x\nE   OSError: gone":                                                    "AssertionError: no",
		"pytest ended without running it: exit code 3\nINTERNALERROR>     raise RuntimeError(1)\nINTERNALERROR> RuntimeError: 1\n\n=== no tests ran ===":  "RuntimeError: 1",
		"in teardown: x\nE   OSError: gone":                                                                             "OSError: gone",
		"E   assert 0\n--- Captured stdout call ---\nE   printed":                                                       "assert 0",
		"Traceback (most recent call last):\n  File \"a.py\", line 3, in test\n    self.fail()\nAssertionError: None\n": "AssertionError: None",
		"a_test.go:9: got 1, want 2\n--- FAIL: TestA (0.00s)":                                                           "a_test.go:9: got 1, want 2",
		"a_test.go:9: \n        \tError Trace:\t/x/a_test.go:9\n        \tError:      \tNot equal: \n        \t            \texpected: 1\n--- FAIL: TestA (0.00s)": "a_test.go:9: Not equal:",
		"crashed while running TestA: panic: boom\n\tx.go:3: see":                                                          "crashed while running TestA: panic: boom",
		"\n  it ran past its timeout of 3 s\r\nThread 1":                                                                   "it ran past its timeout of 3 s",
		"(from function `f' in file a.bash, line 3,\n in test file a.bats, line 2)\n  `f 1' failed with status 3\nprinted": "`f 1' failed with status 3",
		"# x/a\n# [x/a]\na/a_test.go:7:42: fmt.Printf format %d has arg \"x\" of wrong type string\n":                      "a/a_test.go:7:42: fmt.Printf format %d has arg \"x\" of wrong type string",
		"--- FAIL: TestA (0.00s)": "",
		"":                        "",
		"---\nalone":              "---",
	} {
		if got := junit.Reason(text); got != want {
			t.Errorf("%q: %q, want %q", text, got, want)
		}
	}
}
