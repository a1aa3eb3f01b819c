package suite

import (
	"cmp"
	"context"
	"os"
	"strings"
	"testing"

	"github.com/labmesh/labmesh"
	"github.com/labmesh/labmesh/internal/must"
	"github.com/labmesh/labmesh/junit"
	"github.com/labmesh/labmesh/process"
	"github.com/labmesh/labmesh/worker"
)

// ender is a machine whose programs print, write a report where there is one, and end with a code.
type ender struct {
	Machine
	code            int
	printed, report string
	file            string // "a" without one
}

func (m ender) Launch(_ context.Context, a worker.Attempt, p worker.Program) (process.Exit, error) {
	a.Output.Write("stdout", []byte(m.printed))
	return process.Exit{Code: m.code}, os.WriteFile(p.Args[len(p.Args)-1], []byte(m.report), 0o600)
}

// runs has it run a command on one file, of a suite with others or without.
func (m ender) runs(t *testing.T, command string, others bool) (labmesh.Outcome, []labmesh.TestCase) {
	t.Helper()
	ch, cases := quietIn(t, t.TempDir(), Config{Command: append(strings.Fields(command), "{files}", "{junit}"), Files: []string{cmp.Or(m.file, "a")}, Others: others})
	must.Do(t, ch.a.Share(ownDir))
	ch.m, ch.starts = m, starts{}
	o := must.Get(ch.command(t.Context()))(t)
	return o, *cases
}

func TestBunNeedsNoReportOfFilesWithoutTests(t *testing.T) {
	t.Parallel()
	for printed, ok := range map[string]bool{"a:\n\n 0 pass\n 0 fail\nRan 0 tests across 1 file. [83.00ms]\n": true, "a:\n": false, "Ran 2 tests across 1 file. [83.00ms]\n": false} {
		if o, cases := (ender{printed: printed}).runs(t, "bun test", true); o.OK != ok {
			t.Errorf("%q: it ends with %q and %+v", printed, o.Error, cases)
		}
	}
}

// The outputs are those of pytest 9.1, unittest-xml-reporting, Robot Framework 7, Bun 1.3, Jasmine, PHPUnit 9, RSpec 3.12, Mocha and Playwright.
func TestARunWithoutATestToRunIsNoFailureOfItsFiles(t *testing.T) {
	t.Parallel()
	const (
		empty      = "<testsuite/>"
		skipped    = `<testsuite><testcase name="x" classname="m"><skipped/></testcase></testsuite>`
		passed     = `<testsuite><testcase name="x" classname="m"/></testsuite>`
		bun        = "error: regex \"smoke\" matched 0 tests. Searched 1 file (skipping 1 test) [66.00ms]\n"
		rspec      = "\n\nFinished in 0.00218 seconds (files took 0.15827 seconds to load)\n0 examples, 0 failures"
		playwright = "Error: No tests found.\nMake sure that arguments are regular expressions matching test files.\nYou may need to escape symbols like \"$\" or \"*\" and quote the arguments.\n\n"
	)
	for _, c := range []struct {
		command string
		ender
		none bool
	}{
		{"pytest -qq -k smoke", ender{code: 5, report: empty}, true},
		{"pytest", ender{code: 5, report: skipped}, true},
		{"./check", ender{code: 5, printed: "===== test session starts =====\n", report: empty}, true},
		{"python3 -m xmlrunner", ender{code: 5, printed: "\nRan 0 tests in 0.000s\n\nOK\n"}, true},
		{"robot -i smoke", ender{code: 252, printed: "[ ERROR ] Suite 'B' contains no tests matching tag 'smoke'.\n"}, true},
		{"bun test -t smoke", ender{code: 1, printed: bun, report: skipped}, true},
		{"npx mocha -g smoke --fail-zero", ender{code: 1, report: empty}, true},
		{"playwright test --grep smoke", ender{code: 1, printed: playwright, report: empty}, true},
		{"jasmine", ender{code: 2, printed: "No specs found\nFinished in 0.011 seconds\nIncomplete: No specs found\n"}, true},
		{"phpunit", ender{code: 1, printed: "Class BaseTest declared in BaseTest.php is abstract\n"}, true},
		{"rspec", ender{code: 1, printed: "All examples were filtered out\n" + rspec + "\n", report: empty}, true},

		{"rspec", ender{code: 1, printed: "No examples found.\n" + rspec + ", 1 error occurred outside of examples\n", report: empty}, false},
		{"rspec", ender{code: 1, printed: "aborted before the suite\n" + rspec + "\n", report: empty}, false},
		{"robot", ender{code: 252, printed: "[ ERROR ] Suite 'B' contains no tests or tasks.\n"}, false},
		{"./check", ender{code: 5, report: empty}, false},
		{"lint && pytest", ender{code: 5}, false},
		{"pytest", ender{code: 4, report: empty}, false},
		{"pytest; lint", ender{code: 5, report: passed}, false},
		{"pytest", ender{code: 5, report: "<testsuite><testcase"}, false},
		{"robot --no-such", ender{code: 252, printed: "[ ERROR ] option --no-such not recognized\n"}, false},
		{"bun test -t smoke", ender{code: 1, printed: "# Unhandled error between tests\nerror: boom\n" + bun, report: empty}, false},
		{"playwright test --grep smoke", ender{code: 1, printed: playwright, report: empty, file: "(auth)/a.spec.js"}, false},
		{"npx mocha", ender{code: 1, report: empty}, false},
		{"playwright test --project chromium", ender{code: 1, printed: playwright, report: empty}, false},
		{"playwright test --grep smoke", ender{code: 1, printed: "'boom'\n\n" + playwright, report: empty}, false},
	} {
		for _, others := range []bool{true, false} {
			o, cases := c.runs(t, c.command, others)
			none := len(cases) == 1 && cases[0].Verdict == labmesh.TestSkipped && strings.Contains(cases[0].Message, junit.NoneChosen)
			if want := c.none && others; o.OK != want || none != want {
				t.Errorf("%+v, with other files %t: it ends with %q and %+v", c, others, o.Error, cases)
			}
		}
	}
}
