package runner_test

import (
	"encoding/json"
	"errors"
	"fmt"
	"math"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/labmesh/labmesh"
	"github.com/labmesh/labmesh/internal/must"
	"github.com/labmesh/labmesh/junit"
	"github.com/labmesh/labmesh/runner/suite"
)

func TestCommandWithJUnit(t *testing.T) {
	t.Parallel()
	b := newBed(t)
	const oneFails = `echo "<testsuite><testcase name='a'><failure message='known'/></testcase></testsuite>" >$1; `
	for name, c := range map[string]struct {
		script string
		files  string
		want   string // the verdicts
		says   string // in the last message
		ok     bool
	}{
		"a report": {`echo "<testsuites><testsuite file='$2'><testcase name='ok'/></testsuite><testsuite file='$3'><testcase name='bad' classname='C'><failure message='as asked'/></testcase></testsuite></testsuites>" >$1; exit 1`,
			"a.x b.x", "a.x::ok passed\nb.x::C::bad failed\n", "as asked", false},
		"all good":                     {`echo "<testsuite><testcase name='ok'/></testsuite>" >$1`, "a.x", "a.x::ok passed\n", "", true},
		"a report that is printed":     {`echo '<testsuite><testcase name="a"/></testsuite>'`, "a.x", "a.x:: error\n", "but printed one: put {junit} where it takes the path for JUnit XML, or end it with >{junit}", false},
		"no report":                    {`echo some words; echo more >&2; exit 3`, "a.x b.x", "a.x:: error\nb.x:: error\n", "exit code 3 and wrote no report: it has stopped early, or does not take {junit} as", false},
		"no report, last words":        {`echo some words; echo more >&2`, "a.x", "a.x:: error\n", "some words\n\nmore", false},
		"killed":                       {`kill -SEGV $$`, "a.x", "a.x:: crashed\n", "SIGSEGV", false},
		"a report cut off":             {`echo "<testsuite><testcase name='ok' file='a.x'/><testcase" >$1`, "a.x b.x", "a.x::ok passed\nb.x:: error\n", "cut off or damaged after 1 test cases", false},
		"a bad end without a bad case": {`echo "<testsuite><testcase name='ok'/></testsuite>" >$1; exit 7`, "a.x", "a.x::ok passed\na.x::sh error\n", "exit code 7, but its report has no bad test case", false},
		"names that repeat":            {`echo "<testsuite><testcase name='adds'/><testcase name='adds'><failure message='5, not 4'/></testcase><testcase name='adds'/><testcase name='adds[2]'/></testsuite>" >$1`, "a.x", "a.x::adds passed\na.x::adds[2] failed\na.x::adds[3] passed\na.x::adds[2][2] passed\n", "", false},
		"a failure that Node passes over": {`echo "<testsuite><testcase name='a'><skipped/><failure type='testCodeFailure' message='it goes on'/></testcase></testsuite>" >$1`,
			"a.x", "a.x::a skipped\n", "it goes on", true},
		"a file that Node could not run": {`printf '✔ one (1ms)\nnode:1\n\nError: no module x\n    at y\n✖ %s (2ms)\n' "$PWD/$2"; echo "<testsuites><testcase name='$PWD/$2' classname='test'><failure message='test failed'/></testcase></testsuites>" >$1; exit 1`,
			"a.x b.x", "a.x:: failed\n", "Error: no module x\nnode:1", false},
		"a directory of reports": {`mkdir $1; echo "<testsuite><testcase classname='A' name='x'/></testsuite>" >$1/TEST-A.xml; echo "<testsuite><testcase classname='B' name='y'><failure message='2, not 3'/></testcase></testsuite>" >$1/TEST-B.xml; exit 1`,
			"pom.xml", "pom.xml::A::x passed\npom.xml::B::y failed\n", "2, not 3", false},
		"after the line of RSpec": {`printf 'Failure/Error: require "x"\n\nLoadError:\n  no such file\n'; exit 1`, "a.x", "a.x:: error\n", "LoadError: no such file\nthe command ended", false},
		"too little coverage":     {`echo 'Line coverage (83%) is below the expected minimum coverage (90%).'; echo more; exit 2`, "a.x", "a.x:: error\n", "coverage (90%).\nthe command ended", false},
		"by Jest":                 {`echo 'Jest: "global" coverage threshold for lines (90%) not met: 40%'; echo more; exit 1`, "a.x", "a.x:: error\n", "not met: 40%\nthe command ended", false},
		"no tests for Vitest":     {`echo 'RUN v3'; echo 'No test files found, exiting with code 1'; echo filter: a.x; exit 1`, "a.x", "a.x:: error\n", "found, exiting with code 1\nthe command ended", false},
		"of R":                    {`printf 'Error in parse(con) : \n  a.R:2:0: unexpected end\nExecution halted\n' >&2; exit 1`, "a.x", "a.x:: error\n", "Error in parse(con) : a.R:2:0: unexpected end\nthe command ended", false},
		"a reason in the output":  {`printf 'loading\nLoadError:\n  no such file\n0 examples\n'; exit 1`, "a.x", "a.x:: error\n", "LoadError: no such file\nthe command ended", false},
		"neither file nor class":  {`echo "<testsuite name='a_t'><testcase name='1'/></testsuite>" >$1`, "a.t b.t", "a_t::1 passed\n", "", true},
		"a failure alone":         {oneFails + `echo 'Error: known'; exit 1`, "a.x", "a.x::a failed\n", "known", false},
		"beside it a hook of RSpec": {oneFails + "printf 'Error: known\\nAn error occurred in an `after(:suite)` hook.\\nFailure/Error: raise\\n\\nRuntimeError:\\n  down\\n'; exit 1",
			"a.x", "a.x::a failed\na.x::sh error\n", "RuntimeError: down\nAn error occurred", false},
		"an error that Vitest caught": {oneFails + `printf 'Vitest caught 1 unhandled error during the test run.\nError: down\n' >&2; exit 1`, "a.x", "a.x::a failed\na.x::sh error\n", "Error: down\nVitest caught", false},
		"and has in its report": {`echo "<testsuite name='vitest unhandled errors'><testcase name='e'><error message='down'/></testcase></testsuite>" >$1; echo 'Vitest caught 1 unhandled error'; exit 1`,
			"a.x", "a.x::e error\n", "down", false},
		"a group of Bun": {oneFails + `printf '# Unhandled error between tests\n9 | log("error: not this")\nerror: down\n' >&2; exit 1`, "a.x", "a.x::a failed\na.x::sh error\n", "error: down\n# Unhandled", false},
		"which Bun 1.5 reports": {`echo "<testsuite><testcase name='(unhandled error)'><failure message='down'/></testcase></testsuite>" >$1; echo '# Unhandled error between tests' >&2; exit 1`,
			"a.x", "a.x::(unhandled error) failed\n", "down", false},
		"a hook of behave": {oneFails + `printf 'HOOK-ERROR in after_all: OSError: down\nError: known\n'; exit 1`, "a.x", "a.x::a failed\na.x::sh error\n", "after_all: OSError: down; its last", false},
		"a suite that GoogleTest reports": {`echo "<testsuite name='Db'><testcase name=''><failure message='down'/></testcase></testsuite>" >$1; echo '[  FAILED  ] Db: SetUpTestSuite or TearDownTestSuite'; exit 1`,
			"a.x", "a.x:: failed\n", "down", false},
		"a suite of Jasmine": {oneFails + `printf 'Error: known\nSuite error: db\n  Message:\n    Error: down\n'; exit 3`, "a.x", "a.x::a failed\na.x::sh error\n", "Error: down\nSuite error: db", false},
		"and nothing else": {`echo "<testsuite><testcase name='a'/></testsuite>" >$1; printf 'Suite error: db\n  Message:\n    Error: down\n'; exit 3`,
			"a.x", "a.x::a passed\na.x::sh error\n", "Error: down\nSuite error: db\nthe command ended", false},
		"a JVM of Maven that dies": {oneFails + `printf '[\033[1;31mERROR\033[m] The forked VM terminated without properly saying goodbye.\n'; exit 1`,
			"a.x", "a.x::a failed\na.x::sh error\n", "goodbye.; its last", false},
		"or runs out of time": {oneFails + `echo '[ERROR] Failed to execute goal a:test on project a: There was a timeout in the fork'; exit 1`,
			"a.x", "a.x::a failed\na.x::sh error\n", "in the fork; its last", false},
		"a module that it cannot build": {oneFails + `printf '[ERROR] Failed to execute goal a:compile on project b: Compilation failure\n[ERROR] B.java:[2,9] cannot find symbol\n[ERROR]   symbol: class C\n'; exit 1`,
			"a.x", "a.x::a failed\na.x::sh error\n", "B.java:[2,9] cannot find symbol symbol: class C\nFailed to", false},
		"tests of Maven that fail": {oneFails + `echo '[ERROR] Failed to execute goal a:test on project a: There are test failures.'; exit 1`, "a.x", "a.x::a failed\n", "known", false},
		"the tear-down of Jest":    {oneFails + `echo 'Error: Jest: Got error running globalTeardown - d.js, reason: down' >&2; exit 1`, "a.x", "a.x::a failed\na.x::sh error\n", "reason: down", false},
		"that of Playwright":       {oneFails + `echo '  1 error was not a part of any test, see above for details'; exit 1`, "a.x", "a.x::a failed\na.x::sh error\n", "not a part of any test", false},
		"with its reason": {oneFails + `printf '    Error: known\nError: down\n  1 error was not a part of any test, see above for details'; exit 1`,
			"a.x", "a.x::a failed\na.x::sh error\n", "Error: down\n1 error", false},
		"a suite of GoogleTest alone": {`echo "<testsuite><testcase name='a'/></testsuite>" >$1; echo '[  FAILED  ] Db: SetUpTestSuite or TearDownTestSuite'; exit 1`,
			"a.x", "a.x::a passed\na.x::sh error\n", "or TearDownTestSuite\nthe command ended", false},
		"Playwright stopped early": {oneFails + `printf 'Testing stopped early after 1 maximum allowed failures.\n  1 error was not a part of any test\n'; exit 1`, "a.x", "a.x::a failed\n", "known", false},
		"an error that Deno did not catch": {oneFails + `printf './b.x (uncaught error)\n\033[31merror\033[0m: Error: down\n  at b.x:1\nThis error was not caught from a test and\n'; exit 1`,
			"b.x", "b.x::a failed\nb.x:: error\n", "Error: down\n  at b.x:1", false},
		"Deno's last line is no reason": {`echo 'error: Test failed' >&2; echo 'Error: down'; exit 1`, "a.x", "a.x:: error\n", "Error: down\nthe command ended", false},
		"no XML":                        {`echo hello >$1`, "a.x", "a.x:: error\n", "no JUnit XML", false},
	} {
		got := b.run(t, b.attempt(t, nil, suite.Config{Framework: suite.Command, Command: []string{"sh", "-c", c.script, "sh", "{junit}", "{files}"}, Files: strings.Fields(c.files)}))
		last := ""
		if len(got.order) > 0 {
			last = got.cases[got.order[len(got.order)-1]].Message
		}
		if got.verdicts() != c.want || !strings.Contains(last, c.says) || got.outcome.OK != c.ok {
			t.Errorf("%s: %+v\n%s%s", name, got.outcome, got.verdicts(), last)
		}
		for _, tc := range got.cases {
			if tc.Framework != "junit" {
				t.Errorf("%+v", tc)
			}
		}
	}
}

func TestAFileRunAloneKeepsTheIDsOfItsTests(t *testing.T) {
	t.Parallel()
	b := newBed(t)
	for _, class := range []string{"./tests/a.x", "a.x", "tests/a.x"} { // of Deno, Bats and Vitest
		ids := func(others bool) string {
			script := `echo "<testsuite><testcase classname='` + class + `' name='t'/></testsuite>" >$1`
			return b.run(t, b.attempt(t, nil, suite.Config{Framework: suite.Command, Command: []string{"sh", "-c", script, "sh", "{junit}", "{files}"}, Files: []string{"tests/a.x"}, Others: others})).verdicts()
		}
		if alone, among, want := ids(false), ids(true), class+"::t passed\n"; alone != want || among != want {
			t.Errorf("alone %q, among others %q; want %q", alone, among, want)
		}
	}
}

// The lines are those of Deno 2.9.
func TestAStepOfDenoCountsInTheLastTryOfItsTest(t *testing.T) {
	t.Parallel()
	const (
		retried = "t ... \033[33mretrying (attempt 1 failed)\033[0m (1 test step failed)\n"
		passes  = `<testcase name="t"/>`
		fails   = `<testcase name="t"><failure/></testcase>`
		steps   = `<testcase name="t > s"><failure/></testcase><testcase name="t > s"/>`
		both    = "a.x::t > s failed\na.x::t > s[2] passed\n"
	)
	b := newBed(t)
	for _, c := range []struct{ printed, cases, want string }{
		{retried, passes + steps, "a.x::t passed\na.x::t > s passed\n"},
		{retried, fails + steps, "a.x::t failed\n" + both},
		{retried, fails + passes + steps, "a.x::t failed\na.x::t[2] passed\n" + both},
		{"", passes + steps, "a.x::t passed\n" + both},
	} {
		got := b.run(t, b.attempt(t, map[string]string{"report": "<testsuite>" + c.cases + "</testsuite>", "printed": c.printed},
			suite.Config{Framework: suite.Command, Command: []string{"sh", "-c", "cp report $1; cat printed", "sh", "{junit}"}, Files: []string{"a.x"}}))
		if got.verdicts() != c.want {
			t.Errorf("%q, %s:\n%s", c.printed, c.cases, got.verdicts())
		}
	}
}

// The lines are those of Gradle 9, Criterion 2, pytest 9 and the sanitizers of GCC 12.
func TestWhatEndsOrFailsAProgramIsSeenBesideAFailedTest(t *testing.T) {
	t.Parallel()
	const race = "SUMMARY: ThreadSanitizer: data race a.c:6 in f()"
	b := newBed(t)
	for _, c := range []struct{ ofTest, printed, want string }{
		{"", "> Test process encountered an unexpected problem.\n   > Process 'Gradle Test Executor 1' finished with non-zero exit value 3", "Process 'Gradle Test Executor 1' finished with non-zero exit value 3"},
		{"", "Execution failed for task ':b:test'.\n> Timeout has been exceeded", "Timeout has been exceeded"},
		{"", "> Compilation failed; see the compiler output below.\n  B.java:2: error: cannot find symbol", "B.java:2: error: cannot find symbol"},
		{"", "> There were failing tests. See the report at: file:///index.html", ""},
		{"", "[----] Warning! The test `s::a` crashed during its setup or teardown.", "[----] Warning! The test `s::a` crashed during its setup or teardown."},
		{"", "E   assert 0\n!!!!!! _pytest.outcomes.Exit: no db !!!!!!", "_pytest.outcomes.Exit: no db"},
		{"", "!!!!!! stopping after 1 failures !!!!!!", ""},
		{"", "SUMMARY: AddressSanitizer: 36 byte(s) leaked in 9 allocation(s).", "SUMMARY: AddressSanitizer: 36 byte(s) leaked in 9 allocation(s)."},
		{"", race, race},
		{"", race + strings.Repeat("\nthe other tests go on", 100_000), race},
		{race, race, ""},
		{"WARNING: ThreadSanitizer: data race" + strings.Repeat("\nmore", 20_000), race, ""},
	} {
		report := `<testsuite><testcase name="a"><failure/><system-out>` + c.ofTest + `</system-out></testcase></testsuite>`
		got := b.run(t, b.attempt(t, map[string]string{"report": report, "printed": c.printed},
			suite.Config{Framework: suite.Command, Command: []string{"sh", "-c", "cp report $1; cat printed >&2; exit 1", "sh", "{junit}"}, Files: []string{"a.x"}}))
		if reason := junit.Reason(got.cases["a.x::sh"].Message); reason != c.want {
			t.Errorf("%q, want %q", reason, c.want)
		}
	}
}

// The lines are those of GoogleTest 1.12, CTest 3.25, Node 20, Deno 2, Mocha 12, Jest 30 and RSpec 3.12.
func TestACommandThatEndsEarlySaysWhereAndWhy(t *testing.T) {
	t.Parallel()
	const (
		amid    = "[ RUN      ] A.Ok\n[       OK ] A.Ok (0 ms)\n[ RUN      ] A.Dies\n"
		heap    = "FATAL ERROR: Reached heap limit Allocation failed - JavaScript heap out of memory"
		logged  = "Error: trying again\n"
		thrown  = logged + "a.x:2\nthrow e\n^\n\nTypeError: no config\n    at a.x:2:1\n\nNode.js v20.20.2\n"
		ofNode  = `echo "<testsuites><testcase name='a.x' classname='test'><failure message='test failed'>signal: SIGNAL</failure></testcase></testsuites>" >$1; exit 1`
		ofCTest = `echo "<testsuite><testcase name='a b'><failure message='HEAD'/><system-out>loading</system-out></testcase></testsuite>" >$1; exit 8`
		list    = "The following tests FAILED:\n\t  4 - a b (Timeout)\n"
	)
	long := strings.Repeat("# one of many lines\n", 9000)
	b := newBed(t)
	for name, c := range map[string]struct{ stdout, stderr, end, want string }{
		"an assertion":            {amid + long, "t: a.cc:8: f(): Assertion `0' failed.\n", "kill -ABRT $$", "crashed: the command crashed while running A.Dies: SIGABRT: a.cc:8: f(): Assertion `0' failed."},
		"below a shell":           {amid, "", "exit 139", "crashed: the command crashed while running A.Dies: exit code 139, as after SIGSEGV"},
		"after the last test":     {amid + "[  FAILED  ] A.Dies (0 ms)\n", "", "kill -SEGV $$", "crashed: the command crashed: SIGSEGV"},
		"an exit amid a test":     {amid, "", "exit 0", "error: the command ended with exit code 0 while running A.Dies"},
		"a test that hangs":       {amid + long, "", "exec sleep 600", "timeout: the command was ended while running A.Dies: it ran longer than 5s"},
		"a long dump":             {"", "a.rb:1: [BUG] Segmentation fault at 0x37\n" + long, "kill -ABRT $$", "crashed: the command crashed: SIGABRT: a.rb:1: [BUG] Segmentation fault"},
		"the heap of Deno":        {"", "#\n# Fatal JavaScript out of memory: Reached heap limit\n#\n", "kill -TRAP $$", "crashed: the command crashed: SIGTRAP: Fatal JavaScript out of memory: Reached heap limit"},
		"npx finds nothing":       {long, "npm error code E404\nnpm error no such package\nnpm error A complete log of this run can be found in: a.log\n", "exit 1", "error: npm: no such package"},
		"an empty report":         {long, "loading\nno db\n", ": >$1; exit 3", "error: no report; the last line on stderr: no db"},
		"a usage":                 {"", "Usage: tool\nSee the manual.\n", "exit 2", "error: the command ended with exit code 2 and wrote no report: it has stopped early, or does not take {junit} as the path for JUnit XML or for a directory of such files"},
		"an exit under Jest":      {"", "  ●  process.exit called with \"3\"\n\n  at a.x:1\n", "exit 3", `error: process.exit called with "3"`},
		"a file of Mocha":         {"", logged + "\n Exception during run: TypeError: no config\n", "exit 1", "error: Exception during run: TypeError: no config"},
		"a string that is thrown": {"", strings.Replace(thrown, "TypeError: ", "", 1), "exit 1", "error: no config"},
		"a deep stack":            {"An error occurred while loading a.x.\n\nSystemStackError:\n  too deep\n" + long, "", "exit 1", "error: SystemStackError: too deep"},
		"a file of Node":          {thrown + "✖ a.x (2ms)\n", "", strings.Replace(ofNode, "SIGNAL", "null", 1), "failed: TypeError: no config"},
		"that has crashed":        {heap + "\n 1: 0xb7 node\n✖ a.x (2ms)\n", "", strings.Replace(ofNode, "SIGNAL", "'SIGABRT'", 1), "failed: it crashed: SIGABRT: " + heap},
		"a test of CTest":         {list, "", strings.Replace(ofCTest, "HEAD", "", 1), "failed: Timeout: loading"},
		"and of a newer CTest":    {list, "", strings.Replace(ofCTest, "HEAD", "Timeout", 1), "failed: Timeout: loading"},
	} {
		conf := suite.Config{Framework: suite.Command, Command: []string{"sh", "-c", "cat out; cat err >&2; " + c.end, "sh", "{junit}"}, Files: []string{"a.x"}}
		if strings.HasPrefix(c.want, "timeout") {
			conf.CaseTimeout = 5
		}
		got := b.run(t, b.attempt(t, map[string]string{"out": c.stdout, "err": c.stderr}, conf))
		first := got.cases[got.order[0]]
		if said := string(first.Verdict) + ": " + junit.Reason(first.Message); said != c.want || len(got.order) != 1 {
			t.Errorf("%s: %q, want %q\n%s", name, said, c.want, got.verdicts())
		}
		if name == "a long dump" && !strings.Contains(first.Message, "at 0x37\n# one") {
			t.Errorf("its beginning is lost: %.200q", first.Message)
		}
	}
}

// The report and the list are those of Node 20, cut short.
func TestWhatNodeListsFillsTheGapsInItsReport(t *testing.T) {
	t.Parallel()
	const cancelled = "test did not finish before its parent and was cancelled"
	report := strings.ReplaceAll(`<testsuites>
<testsuite name="db"><testsuite name="inner"><testcase name="a">CANCELLED</testcase></testsuite><testcase name="b">CANCELLED</testcase></testsuite>
<testsuite name="hasty"><testcase name="late">CANCELLED</testcase></testsuite>
<testsuite name="parent"><testcase name="child"/></testsuite>
<testcase name="says &amp;quot;no&amp;quot;"><failure message="no"/></testcase>
<testcase name="cut"><failure message="Error: long"/></testcase>
<testcase name="later"><skipped type="todo" message="true"/><failure message="not yet"/></testcase></testsuites>`, "CANCELLED", `<failure message="`+cancelled+`"/>`)
	list := "✖ failing tests:\n"
	for _, entry := range []string{
		"a\n  '" + cancelled + "'", "inner\n  '" + cancelled + "'", "b\n  '" + cancelled + "'",
		"db (3.1ms)\n  Error: db down\n      at hook (a.x:2:3)\n      at TestHook.run (node:internal/test_runner/test:796:25)",
		"late (0.9ms)\n  '" + cancelled + "'", "parent (0.6ms)\n  Error: its own", `says "no" (1ms)` + "\n  Error: no",
		"cut short (1ms)\n  Error: long", "later (1ms) # one day\n  Error: not yet",
	} {
		list += "\ntest at a.x:1:1\n✖ " + entry + "\n"
	}
	b := newBed(t)
	run := func(code string) chunk {
		return b.run(t, b.attempt(t, map[string]string{"report": report, "list": list},
			suite.Config{Framework: suite.Command, Command: []string{"sh", "-c", "cp report $1; cat list; exit " + code, "sh", "{junit}", "{file}"}, Files: []string{"a.x"}}))
	}
	const reported = "a.x::a failed\na.x::b failed\na.x::late failed\na.x::child passed\na.x::says &quot;no&quot; failed\na.x::cut failed\na.x::later xfailed\n"
	got := run("1")
	if got.verdicts() != reported+"a.x::parent failed\n" {
		t.Error(got.verdicts())
	}
	const down = "Error: db down\n    at hook (a.x:2:3)\n" + cancelled
	for name, want := range map[string]string{"a": down, "b": down, "late": cancelled, "parent": "Error: its own"} {
		if said := got.cases["a.x::"+name].Message; said != want {
			t.Errorf("%s: %q", name, said)
		}
	}
	if got := run("0"); got.verdicts() != reported {
		t.Errorf("a command that ends well has only printed such a list:\n%s", got.verdicts())
	}
}

func TestACommandWithACacheFindsEachChunkAtTheSamePlace(t *testing.T) {
	t.Parallel()
	b := newBed(t)
	const tool = `#!/bin/sh
echo "<testsuite><testcase name='a' file='$(pwd -P)/a.x'><failure message='$(pwd -P | cksum)'/></testcase></testsuite>" >$1
exit 1
`
	for flag, same := range map[string]bool{"--cacheDirectory": true, "--other": false} {
		var at [2]string
		for i := range at {
			a := b.attempt(t, map[string]string{"tool": tool}, suite.Config{Framework: suite.Command, Command: []string{"./tool", "{junit}", flag, "{files}"}, Files: []string{"a.x", "b.x"}})
			work, named := a.Work(), filepath.Join(a.Dir, "named", "project") // as a worker has it
			must.Do(t, errors.Join(os.Mkdir(filepath.Dir(named), 0o700), os.Rename(work, named), os.Symlink(named, work)))
			at[i] = b.run(t, a).cases["a.x::a"].Message
		}
		if at[0] == "" || (at[0] == at[1]) != same {
			t.Errorf("%s: %q", flag, at)
		}
	}
}

// TestCommandForEachFile: each has a run, a report and a time of its own, and one that
// crashes or hangs says nothing of the others.
func TestCommandForEachFile(t *testing.T) {
	t.Parallel()
	b := newBed(t)
	conf := suite.Config{Framework: suite.Command, Command: []string{"{file}", "{junit}"}, Files: []string{"good", "hangs", "bad", "crashes", "sub/good"}, CaseTimeout: 2}
	report := "#!/bin/sh\necho \"<testsuite><testcase classname='C' name='c'>%s</testcase></testsuite>\" >$1\n"
	got := b.run(t, b.attempt(t, map[string]string{
		"good": fmt.Sprintf(report, ""), "sub/good": fmt.Sprintf(report, ""), "bad": fmt.Sprintf(report, "<failure/>") + "exit 1\n",
		"hangs": "#!/bin/sh\necho here\nsleep 1000\n", "crashes": "#!/bin/sh\nsleep 100 &\nkill -SEGV $$\n",
	}, conf))
	if want := "good::C::c passed\nhangs:: timeout\nbad::C::c failed\ncrashes:: crashed\nsub/good::C::c passed\n"; got.verdicts() != want || got.outcome.OK {
		t.Errorf("%s%+v", got.verdicts(), got.outcome)
	}
	if m := got.cases["crashes::"].Message; !strings.Contains(m, "./crashes crashed") || strings.Contains(m, "here") {
		t.Errorf("it should name the program, and show nothing of another: %s", m)
	}
	if m := got.cases["hangs::"].Message; !strings.Contains(m, "hangs was ended: it ran longer than 2s") || !strings.Contains(m, "here") {
		t.Error(m)
	}
}

func TestCommandInAShellAndMissing(t *testing.T) {
	t.Parallel()
	b := newBed(t)
	got := b.run(t, b.attempt(t, nil, suite.Config{Framework: suite.Command, Command: []string{"sh", "-c", `for f in {files}; do echo "<testcase name=\"$f\" file=\"$f\"/>"; done | (echo "<testsuite>"; cat; echo "</testsuite>") >{junit}`}, Files: []string{"a b", "c'd", "$HOME"}}))
	if got.verdicts() != "a b::a b passed\nc'd::c'd passed\n$HOME::$HOME passed\n" {
		t.Errorf("%s%+v", got.verdicts(), got.outcome)
	}
	got = b.run(t, b.attempt(t, nil, suite.Config{Framework: suite.Command, Command: []string{"no-such-tool", "{junit}"}}))
	if got.outcome.Cause != labmesh.CauseProgram || !strings.Contains(got.outcome.Error, "no-such-tool") {
		t.Errorf("%+v", got.outcome)
	}
}

func TestACommandThatCannotStart(t *testing.T) {
	t.Parallel()
	b := newBed(t)
	files := map[string]string{"good": "#!/bin/sh\necho \"<testsuite><testcase name='c'/></testsuite>\" >$1\n", "env": "#!/usr/bin/env no-such-tool\n", "loader": "#!/no/such\n"}
	for _, first := range []string{"env", "loader"} {
		conf := suite.Config{Suite: "s", Framework: suite.Command, Command: []string{"{file}", "{junit}"}, Files: []string{first, "good"}}
		if got := b.run(t, b.attempt(t, files, conf)); got.verdicts() != first+":: error\ngood::c passed\n" {
			t.Errorf("%s on the only worker: %s%+v", first, got.verdicts(), got.outcome)
		}
		a := b.attempt(t, files, conf)
		a.Task.Spec.Env = map[string]string{labmesh.OthersVariable: "1"}
		if got := b.run(t, a); got.verdicts() != "" || got.outcome.Cause != labmesh.CauseProgram {
			t.Errorf("%s among others: %s%+v", first, got.verdicts(), got.outcome)
		}
	}
}

func TestACommandTellsWhatItsFilesTook(t *testing.T) {
	t.Parallel()
	b := newBed(t)
	b.ahead = 57
	const script = `echo "<testsuite><testcase name='c' file='a' time='57'/><testcase name='c' file='b' time='19'/></testsuite>" >{junit}`
	got := b.run(t, b.attempt(t, nil, suite.Config{Framework: suite.Command, Command: []string{"sh", "-c", script}, Files: []string{"a", "b"}}))
	var result struct{ Starts map[string]float64 }
	must.Do(t, json.Unmarshal(got.outcome.Result, &result))
	if took := result.Starts; math.Round(took["a"]/took["b"]) != 3 || took["a"] >= 57 {
		t.Errorf("%v, want the time by the clock in parts of 3 to 1", took)
	}
}
