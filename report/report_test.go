package report

import (
	"flag"
	"fmt"
	"os"
	"regexp"
	"strings"
	"testing"

	"github.com/labmesh/labmesh"
	"github.com/labmesh/labmesh/internal/must"
	"github.com/labmesh/labmesh/suite"
)

var update = flag.Bool("update", false, "write the golden files")

// ended is a test with its only run.
func ended(file, name string, v labmesh.TestVerdict, seconds float64, message string) suite.Result {
	tc := labmesh.TestCase{Framework: "pytest", File: file, Name: name, Verdict: v, Seconds: seconds, Message: message}
	return suite.Result{Case: suite.Case{ID: file + "::" + name, File: file, Name: name}, Verdict: v, Runs: []suite.Run{{TestCase: tc, Source: suite.Source{Task: "t1"}}}}
}

// odd is text that means something in Markdown, HTML, or to a terminal.
const odd = "a|b `c` <script>alert(1)</script> @everyone </pre></details>\n\n# no heading\n\n- *no* [list](http://x) \x1b[31mred\x1b[0m \u202etfel &amp; ``` ::error::no"

func example() *Run {
	quarantined := ended("tests/test_net.py", "test_peer", labmesh.TestFailed, 0.2, "E   OSError: no route")
	quarantined.Case.Quarantined = true
	flaky := ended("tests/test_a.py", "test_again", labmesh.TestPassed, 0.3, "")
	flaky.Flaky = true
	failed := "    def test_sum():\n>       assert add(1, 2) == 4\nE       assert 3 == 4\n\ntests/test_a.py:12: AssertionError"
	return &Run{
		Name: "tests", Numbers: "2 passed, 5 failed in 3s", More: "labmesh sql 'FROM test_results'",
		Counts: suite.Counts{Total: 8, Passed: 2, Failed: 6, Bad: 5, Flaky: 1, Quarantined: 1},
		Results: []suite.Result{
			ended("tests/test_a.py", "test_sum", labmesh.TestFailed, 0.01, failed), ended("tests/test_a.py", "test_old", labmesh.TestFailed, 0.01, "E   KeyError: 'x'"),
			ended("tests/test_a.py", "test_net", labmesh.TestError, 0.01, "E   TimeoutError: slow"), quarantined, flaky,
			ended("tests/test_b.py", "test_slow", labmesh.TestPassed, 9, ""),
			ended("tests/test_b.py", "test_odd["+odd+"]", labmesh.TestFailed, 1.5, odd), ended("tests/test_b.py", "test_odd2", labmesh.TestFailed, 1.5, odd),
		},
		Errors: []suite.CollectError{{File: "tests/test_c.py", Message: "E   ModuleNotFoundError: No module named 'numpy'"}},
		Past: map[Test]Past{
			{"tests/test_a.py", "test_old", ""}:  {Runs: 9, Failing: 4},
			{"tests/test_a.py", "test_net", ""}:  {Runs: 9, Flaky: 2, Failing: 1},
			{"tests/test_b.py", "test_slow", ""}: {Runs: 9, Median: 2, Longest: 3},
		},
	}
}

func TestReportsAreAsBefore(t *testing.T) {
	t.Parallel()
	run := example()
	for file, got := range map[string]string{
		"testdata/summary.md": run.Markdown(), "testdata/page.html": string(run.Page()),
		"testdata/annotations.txt": strings.Join(run.Annotations("sub", "They are in the summary."), "\n") + "\n",
	} {
		if *update {
			must.Do(t, os.WriteFile(file, []byte(got), 0o644))
		}
		if want := string(must.Get(os.ReadFile(file))(t)); got != want {
			t.Errorf("%s: go test ./report -update writes it; got\n%s", file, got)
		}
	}
}

var (
	ours   = regexp.MustCompile(`</?(p|h4|code|pre|details|summary|ul|li|table|tr|th|td)>`)
	blocks = regexp.MustCompile(`(?s)<pre>\n.*?\n</pre>`)
)

// TestTextStaysText has no text of a test be Markdown or HTML. Markdown takes a line for HTML that begins with one of our tags, up to an empty one.
func TestTextStaysText(t *testing.T) {
	t.Parallel()
	page := example().Markdown()
	if rest := ours.ReplaceAllString(page, ""); strings.ContainsAny(rest, "<>\x1b\u202e") {
		t.Errorf("text became HTML:\n%s", rest)
	}
	before := ""
	for line := range strings.Lines(blocks.ReplaceAllString(page, "")) {
		if line = strings.TrimSuffix(line, "\n"); line != "" && before == "" && !strings.HasPrefix(line, "<") && !strings.HasPrefix(line, "### 5 of 8 tests failed") {
			t.Errorf("Markdown reads this line: %q", line)
		}
		before = line
	}
}

// TestReportsHaveALimit at which they say how many failures they leave out.
func TestReportsHaveALimit(t *testing.T) {
	t.Parallel()
	for name, message := range map[string]string{"long": strings.Repeat("<&>\"'", 800), "short": "no"} {
		const n = 10_000
		run := &Run{Name: odd, Numbers: odd, More: "labmesh sql x", Counts: suite.Counts{Total: n, Failed: n, Bad: n}, Past: map[Test]Past{}}
		for i := range n {
			res := ended(fmt.Sprintf("test_%d.py", i), strings.Repeat("<n>", 500), labmesh.TestFailed, float64(i), fmt.Sprintf("E   <kind %c%c%c%c>\n%s", 'a'+i%26, 'a'+i/26%26, 'a'+i/676%26, 'a'+i/17576, message))
			res.Flaky = i%3 == 0
			run.Results = append(run.Results, res)
		}
		for _, c := range []struct {
			text      string
			most      int
			leavesOut bool
		}{{run.Markdown(), MarkdownMax, true}, {string(run.Page()), PageMax, false}} {
			told, left := strings.Count(c.text, "&lt;kind ")-strings.Count(c.text, "\nE   &lt;kind "), 0
			if at := strings.Index(c.text, "Left out here: "); at >= 0 {
				fmt.Sscanf(strings.ReplaceAll(c.text[at:at+40], ",", ""), "Left out here: %d more", &left)
			}
			if len(c.text) > c.most || told+left != n || told < 20 || c.leavesOut != (left > 0) {
				t.Errorf("%s: %d of %d bytes, %d failures told, %d left out", name, len(c.text), c.most, told, left)
			}
		}
		if lines := run.Annotations("", "see\nthere"); len(lines) != 10 || lines[9] != "::error title=9%2C991 more failures::see%0Athere" {
			t.Errorf("%s: %d annotations, the last is %s", name, len(lines), lines[len(lines)-1])
		}
	}
}

// BenchmarkTenThousandFailures makes all three reports of failures that differ, each with a stack of 25 lines.
func BenchmarkTenThousandFailures(b *testing.B) {
	results := make([]suite.Result, 10_000)
	for i := range results {
		message := fmt.Sprintf("%sE   AssertionError: case %d\n\ntest_a.py:%[2]d: AssertionError", strings.Repeat("    at <module> a line of a stack\n", 25), i)
		results[i] = ended("test_a.py", fmt.Sprint("test_", i), labmesh.TestFailed, 1, message)
	}
	for b.Loop() {
		run := Run{Counts: suite.Counts{Total: len(results), Bad: len(results)}, Results: results, Past: map[Test]Past{}}
		run.Markdown()
		run.Page()
		run.Annotations("", "")
	}
}

func TestFailuresHaveLines(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		framework, file string
		verdict         labmesh.TestVerdict
		message, want   string
	}{
		{"pytest", "tests/test_a.py", labmesh.TestFailed, "tests/test_a.py:7: \n_ _ _\nlib/add.py:3: ValueError", "tests/test_a.py:7"},
		{"pytest", "tests/test_a.py", labmesh.TestFailed, "tests/test_a.py:7: in test_x\n    helper()\ntests/test_a.py:3: in helper\nE   ValueError", "tests/test_a.py:3"},
		{"pytest", "tests/test_a.py", labmesh.TestTimeout, "it ran longer than 1s\n  File \"/tmp/w/tests/test_a.py\", line 9 in wait\n  File \"/tmp/w/tests/test_a.py\", line 20 in test_x", "tests/test_a.py:9"},
		{"unittest", "test_a.py", labmesh.TestFailed, "Traceback (most recent call last):\n  File \"/tmp/w/test_a.py\", line 6, in test_x\n    self.assertEqual(1, 2)\nAssertionError: 1 != 2", "test_a.py:6"},
		{"pytest", "test_a.py", labmesh.TestFailed, "E   assert 0\n\ntest_a.py:7: AssertionError\n--- Captured stderr call ---\ntest_a.py:2: UserWarning: old", "test_a.py:7"},
		{"pytest", "test_a.py", labmesh.TestFailed, "E   assert 0\n\ntest_a.py:7: AssertionError\nin teardown: fx\nE   OSError\n\ntest_a.py:2: OSError", "test_a.py:7"},
		{"pytest", "test_a.py", labmesh.TestError, "in setup: file test_a.py, line 3\nE   fixture 'db' not found\n\ntest_a.py:3", "test_a.py:3"},
		{"unittest", "test_a.py", labmesh.TestFailed, "Traceback (most recent call last):\n  File \"test_a.py\", line 6, in test_x\nAssertionError: x\n\n" +
			"Traceback (most recent call last):\n  File \"test_a.py\", line 2, in tearDown\nOSError: y", "test_a.py:6"},
		{"go", "./pkg", labmesh.TestCrashed, "crashed\n    x_test.go:3: a log\npanic: no\n\ngoroutine 7 [running]:\nx.TestX()\n\tpkg/x_test.go:9 +0x1d", "pkg/x_test.go:9"},
		{"go", "./pkg", labmesh.TestCrashed, "panic: no\n\ngoroutine 7 [running]:\npanic()\n\truntime/panic.go:8 +0x1\nx.TestX()\n\tex.org/x/pkg/x_test.go:9 +0x1d", "pkg/x_test.go:9"},
		{"go", "./pkg", labmesh.TestFailed, "    x_test.go:3: a log\nWARNING: DATA RACE\nRead at 0x1 by goroutine 8:\n  x.TestX.func1()\n      pkg/x_test.go:9 +0x1d\n", "pkg/x_test.go:9"},
		{"unittest", "test_a.py", labmesh.TestFailed, "no line", "test_a.py:0"},
		{"go", "./pkg", labmesh.TestFailed, "    x_test.go:12: got 1, want 2", "pkg/x_test.go:12"},
		{"go", ".", labmesh.TestFailed, "    x_test.go:12: \n\tError Trace:\t/tmp/x_test.go:12", "x_test.go:12"},
		{"go", "./pkg", labmesh.TestCrashed, "panic: no\n\ngoroutine 7 [running]:\ntesting.tRunner.func1.2()\n\t/usr/local/go/src/testing/testing.go:1872 +0x237\nx.TestX()\n\t/tmp/w/pkg/x_test.go:9 +0x1d", "pkg/x_test.go:9"},
		{"go", "./pkg", labmesh.TestError, "# example.com/x/pkg\npkg/x.go:4:2: undefined: y", "pkg/x.go:4"},
		{"go", "./pkg", labmesh.TestError, "no line", ":0"},
		{"go", "./yaml.v3", labmesh.TestError, "no line", ":0"},
		{"junit", "", labmesh.TestFailed, "a.py:1: x", ":0"},
		{"junit", "tests", labmesh.TestFailed, "no line", ":0"},
		{"junit", "a.test.js", labmesh.TestFailed, "no line", "a.test.js:0"},
		{"junit", "t/a.test.js", labmesh.TestFailed, "Error: no\n at is (node_modules/x/is.js:3:1)\n at f (file://t/a.test.js:7:2)\n at t/a.test.js:9:2", "t/a.test.js:7"},
		{"junit", "a.spec.js", labmesh.TestFailed, "Error: no\n at tests/a.spec.js:5:29", "tests/a.spec.js:5"},
		{"junit", "R/test-a.R", labmesh.TestFailed, "not TRUE ('test-a.R:2')", "R/test-a.R:2"},
		{"junit", "build/a_test", labmesh.TestFailed, "/usr/src/gtest.cc:9\nt/a.cc:4\nt/a.cc:5", "t/a.cc:4"},
		{"junit", "Cargo.toml", labmesh.TestFailed, "panicked at src/lib.rs:2:18:", "src/lib.rs:2"},
	} {
		res := ended(c.file, "test_x", c.verdict, 1, c.message)
		res.Runs[0].Framework = c.framework
		file, line := place(&res)
		if got := fmt.Sprintf("%s:%d", file, line); got != c.want {
			t.Errorf("%s: %q is at %s, want %s", c.framework, c.message, got, c.want)
		}
	}
}

func TestVerdictIsASentence(t *testing.T) {
	t.Parallel()
	for want, run := range map[string]*Run{
		"120 tests passed":                     {OK: true, Counts: suite.Counts{Total: 120, Passed: 120}},
		"118 of 120 tests passed, none failed": {OK: true, Counts: suite.Counts{Total: 120, Passed: 118, Skipped: 2}},
		"119 of 120 tests passed, and failures in quarantine do not count": {OK: true, Counts: suite.Counts{Total: 120, Passed: 119, Failed: 1, Quarantined: 1}},
		"1 file could not be collected":                                    {Errors: make([]suite.CollectError, 1)},
		"Interrupted: 3 of 4 tests did not run":                            {Counts: suite.Counts{Total: 4, Passed: 1, NotRun: 3}, Interrupted: true},
		"2 of 4 tests failed":                                              {Counts: suite.Counts{Total: 4, Bad: 2}},
		"1 of 4 tests failed, which is new":                                {Counts: suite.Counts{Total: 4, Bad: 1}, Results: example().Results[:1], Past: map[Test]Past{}},
		"1 of 4 tests failed, but not for the first time":                  {Counts: suite.Counts{Total: 4, Bad: 1}, Results: example().Results[1:2], Past: example().Past},
		"5 tasks completed":                                                {OK: true, Counts: suite.Counts{Total: 5, Passed: 5}, Tasks: true},
		"No test ran":                                                      {},
		"The run failed, though no test did":                               {Counts: suite.Counts{Total: 5, Passed: 5}},
	} {
		if got := run.Verdict(); got != want {
			t.Errorf("%q, want %q", got, want)
		}
	}
}
