package suite

import (
	"context"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/labmesh/labmesh"
	"github.com/labmesh/labmesh/internal/must"
	"github.com/labmesh/labmesh/junit"
	"github.com/labmesh/labmesh/process"
	"github.com/labmesh/labmesh/worker"
)

// reporter is a machine whose programs print, mostly to stderr, leave out/a.png and a report, and fail. UP in that leads from it to the root.
type reporter struct {
	Machine
	stdout, printed, cases string
}

func (m reporter) Launch(_ context.Context, a worker.Attempt, p worker.Program) (process.Exit, error) {
	a.Output.Write("stdout", []byte(m.stdout))
	a.Output.Write("stderr", []byte(m.printed))
	up, err := filepath.Rel(filepath.Dir(p.Args[0]), a.Work())
	for file, text := range map[string]string{p.Args[0]: "<testsuite>" + strings.ReplaceAll(m.cases, "UP", up) + "</testsuite>", filepath.Join(a.Work(), "out/a.png"): ""} {
		if err == nil {
			err = os.MkdirAll(filepath.Dir(file), 0o700)
		}
		if err == nil {
			err = os.WriteFile(file, []byte(text), 0o600)
		}
	}
	return process.Exit{Code: 1}, err
}

func reported(t *testing.T, m reporter) []labmesh.TestCase {
	t.Helper()
	ch, cases := quietIn(t, t.TempDir(), Config{Command: []string{"tool", "{junit}", "{files}"}, Files: []string{"a"}})
	must.Do(t, ch.a.Share(ownDir))
	ch.m, ch.starts = m, starts{}
	must.Get(ch.command(t.Context()))(t)
	return *cases
}

func TestAReasonThatTheReportLacksIsTakenFromTheOutput(t *testing.T) {
	t.Parallel()
	typed := func(name string) string {
		return `<testcase name="` + name + `"><failure type="AssertionError"/></testcase>`
	}
	var got []string
	for _, c := range reported(t, reporter{
		printed: "error: logged by a test that passes\n(pass) m > ok [1ms]\nerror: logged\n3 | expect(2).toBe(3)\n    ^\nerror: expect(received).toBe(expected)\n\nExpected: 3\nReceived: 2\n\n(fail) m > sum [0.5ms]\n" +
			"TypeError: bad\n\x1b[31m✗\x1b[0m n > sum\n(fail) slow [50.48ms]\n  ^ this test timed out after 50ms.\n\n(fail) m > sum [0.5ms]\n",
		cases: typed("sum") + typed("sum") + typed("slow") + typed("other") + `<testcase name="ctest"><failure message="Failed"/><system-out>starting&#10;no luck</system-out></testcase>`,
	}) {
		got = append(got, junit.Reason(c.Message))
	}
	if want := "error: expect(received).toBe(expected) Expected: 3 Received: 2|TypeError: bad|this test timed out after 50ms.|AssertionError|no luck"; strings.Join(got, "|") != want {
		t.Errorf("%q\nwant %s", got, want)
	}
}

// The output is that of RSpec 3.12, cut short.
func TestAnExampleOfRSpecWithSeveralFailuresHasTheFirstAsItsReason(t *testing.T) {
	t.Parallel()
	const several = `<testcase name="A a"><failure message="RSpec::Core::MultipleExceptionError"/></testcase>`
	cases := reported(t, reporter{
		cases: several + `<testcase name="A a"><failure message="RSpec::Expectations::MultipleExpectationsNotMetError">./a.rb:4</failure></testcase>`,
		stdout: `Failures:

  1) A a
     Got 0 failures and 2 other errors:

     1.1) Failure/Error:
            load(
              1)

          RuntimeError:
            first
          # ./a.rb:3

     1.2) Failure/Error: raise "second"

  2) A a
     Got 2 failures from failure aggregation block.
     # ./a.rb:4

     2.1) Failure/Error: expect(a).to be_empty
            expected "x" to be empty
          # ./a.rb:5

Finished in 0.1 seconds
`})
	if got := junit.Reason(cases[0].Message) + "|" + junit.Reason(cases[1].Message); got != `RuntimeError: first|expected "x" to be empty` {
		t.Errorf("%q", got)
	}
	if !strings.HasSuffix(cases[0].Message, `raise "second"`) {
		t.Errorf("the other failure is not its end: %q", cases[0].Message)
	}
}

func TestANumberIsNotLookedForInTheOutput(t *testing.T) {
	t.Parallel()
	if got := reported(t, reporter{printed: "1 of 9 have failed", cases: `<testcase name="1"><failure/></testcase>`})[0].Message; got != "" {
		t.Errorf("%q", got)
	}
}

func TestAttachmentsAreNamedFromTheRoot(t *testing.T) {
	t.Parallel()
	for name, want := range map[string]junit.Text{"UP/out/a.png": "out/a.png", "./out/a.png": "out/a.png", "https://ex.org/a.png": "https://ex.org/a.png"} {
		cases := reported(t, reporter{cases: `<testcase name="a"><failure>no</failure><system-out>[[ATTACHMENT|` + name + `]]</system-out></testcase>`})
		if _, got := junit.CutAppendix(cases[0].Message); len(got) != 1 || got[0] != (junit.Property{Name: junit.Attachment, Value: want}) {
			t.Errorf("%s: %q", name, got)
		}
	}
}

func TestAFileThatDoesNotLoadHasTheFirstComplaintAsItsReason(t *testing.T) {
	t.Parallel()
	for printed, want := range map[string]string{
		"Check a\nTS2322 [ERROR]: not a number\n\nerror: Type checking failed.\n":            "TS2322 [ERROR]: not a number",
		"Check a\nerror: Test failed\nerror: (in promise) Error: top\n":                      "error: (in promise) Error: top",
		"CMake Error at CMakeLists.txt:5 (message):\n  no zlib\n":                            "CMake Error at CMakeLists.txt:5 (message): no zlib",
		"Parse error in \"a.feature\" (5:2): got 'x'\n":                                      "Parse error in \"a.feature\" (5:2): got 'x'",
		"==7==ERROR: AddressSanitizer: SEGV on 0x1\nSUMMARY: AddressSanitizer: SEGV a.c:6\n": "SUMMARY: AddressSanitizer: SEGV a.c:6",
		"Failure/Error: require 'a'\n\nBundler::GemNotFound:\n  no gem a\n":                  "Bundler::GemNotFound: no gem a",
		"● Test suite failed to run\n\n  Configuration error:\n\n  No a.css as:\n  b.\n":     "Test suite failed to run Configuration error: No a.css as: b.",
		"Error: a:\nb:\nc:\nd\n":                                     "Error: a: b: c",
		"PASS a\n  ●  Cannot log after tests are done. Why?\n":       "Cannot log after tests are done. Why?",
		"PASS a\n › 2 snapshot files obsolete from 2 test suites.\n": "2 snapshot files obsolete from 2 test suites.",
		"no luck": "tool ended with exit code 1, but its report has no bad test case",
	} {
		if got := junit.Reason(reported(t, reporter{printed: printed})[0].Message); got != want {
			t.Errorf("%q, want %q", got, want)
		}
	}
}

func TestAFileOfPerlThatDiesSaysWhy(t *testing.T) {
	t.Parallel()
	cases := reported(t, reporter{
		printed: "a warning\nCan't locate A.pm at a line 1.\nBEGIN failed--compilation aborted at a line 1.\n# Looks like your test exited\n",
		cases:   `<error message="Dubious, test returned 2 (wstat 512, 0x200)"/>`,
	})
	if got := junit.Reason(cases[0].Message); got != "Can't locate A.pm at a line 1." {
		t.Errorf("%q", got)
	}
}

func TestAnAttachmentThatATestRecordsHasNoPathOfTheWorker(t *testing.T) {
	t.Parallel()
	ch, _ := quietIn(t, t.TempDir(), Config{})
	_, got := junit.CutAppendix(ch.message("", junit.Property{Name: junit.Attachment, Value: junit.Text(filepath.Join(ch.a.Work(), "a.png"))}))
	if len(got) != 1 || got[0].Value != "a.png" {
		t.Errorf("%q", got)
	}
}
