package suite

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/labmesh/labmesh"
	"github.com/labmesh/labmesh/internal/must"
	"github.com/labmesh/labmesh/junit"
	"github.com/labmesh/labmesh/process"
)

func TestTheReasonOfAGoTestIsNoLineOfItsLog(t *testing.T) {
	t.Parallel()
	sources, dir := newGoSources(), t.TempDir()
	must.Do(t, os.WriteFile(filepath.Join(dir, "a_test.go"), []byte("t.Log(x)\nt.Errorf(x)\nhelp(t)\nrequire.True(t, x)\ncheckRun(t)\nt.Skip(x)\n"), 0o600))
	must.Do(t, os.WriteFile(filepath.Join(dir, "b_test.go"), []byte(`t.Logf("stdout: %s"); t.Log("status"); t.Fatalf("status of %s")`), 0o600))
	for text, want := range map[string]string{
		"a_test.go:1: up\n    a_test.go:2: first\n    a_test.go:2: second\n    a_test.go:1: down":     "a_test.go:2: first",
		"noise\n    a_test.go:3: up\n    a_test.go:3: bad\n    logger.go:9: down":                     "a_test.go:3: bad",
		"noise\n    a_test.go:4: \n        \tError Trace:\tx\n        \tError:      \tShould be true": "a_test.go:4: Should be true",
		"a_test.go:5: stdout: x\n    a_test.go:5: bad":                                                "a_test.go:5: bad",
		"a_test.go:3: bad\n    a_test.go:3: stdout: x":                                                "a_test.go:3: bad",
		"a_test.go:5: status of x\n    a_test.go:5: next":                                             "a_test.go:5: status of x",
		"a_test.go:6: no GPU\n    a_test.go:5: down\n    a_test.go:2: leak":                           "a_test.go:2: leak",
		"a_test.go:1: up\n    a_test.go:6: no GPU\n    a_test.go:5: down":                             "a_test.go:6: no GPU",
		"a_test.go:1: up\nworking...    a_test.go:2: bad\n    a_test.go:1: down":                      "a_test.go:2: bad",
		"noise\n    a_test.go:99: no such line":                                                       "a_test.go:99: no such line",
		"a_test.go:1: up\n    a_test.go:1: said last":                                                 "a_test.go:1: said last",
		"starting\ngot 1, want 2\n--- FAIL: TestA (0.00s)":                                            "got 1, want 2",
		"--- FAIL: ExampleA (0.00s)\ngot:\na\nwant:\nb":                                               `got "a", want "b"`,
		"--- FAIL: TestA (0.00s)":                                                                     "",
		"a_test.go:1: said before t.Fail":                                                             "a_test.go:1: said before t.Fail",
	} {
		if got := sources.reasonFirst(dir, text); junit.Reason(got) != want || !strings.HasSuffix(got, text) {
			t.Errorf("%q, want the reason %q", got, want)
		}
	}
}

// TestWhatAHelperOfTheModuleLogsIsNoCheck, though Go names the line of the test for it.
func TestWhatAHelperOfTheModuleLogsIsNoCheck(t *testing.T) {
	t.Parallel()
	root := t.TempDir()
	for name, text := range map[string]string{
		"go.mod":       "module example.com/m\n",
		"bad/go.mod":   "module \xff\n",
		"a/a_test.go":  `help(t); import "example.com/m/util"`,
		"a/own.go":     `import "testing"; t.Log("server is up")`,
		"a/product.go": `logger.Log("timed out")`,
		"util/u.go":    `import "testing"; t.Logf("chdir to %s"); t.Log("got all"); t.Fatalf("got all but %d")`,
		"other/o.go":   `import "testing"; t.Log("not imported")`,
	} {
		must.Do(t, os.MkdirAll(filepath.Dir(filepath.Join(root, name)), 0o700))
		must.Do(t, os.WriteFile(filepath.Join(root, name), []byte(text), 0o600))
	}
	for said, want := range map[string]bool{"chdir to /x": false, "server is up": false, "got all but 1": true, "timed out": true, "not imported": true} {
		if got := newGoSources().hasCheck(filepath.Join(root, "a"), "a_test.go:1: "+said); got != want {
			t.Errorf("%q is of a check: %v", said, got)
		}
	}
	if logs := logsIn(filepath.Join(root, "bad")); len(logs) > 0 {
		t.Errorf("a module whose name is no text has %q", logs)
	}
}

func TestAReasonThatIsCutHasNoPartOfASecret(t *testing.T) {
	t.Parallel()
	secrets := map[string]string{"KEY": strings.Repeat("Z", 700), "LINES": "YYYY\nYYYY\nZZZ"}
	for _, text := range []string{"noise\n    a_test.go:2: refused:\n        " + secrets["KEY"], "noise\n" + secrets["LINES"]} {
		for _, kind := range []string{"", "error"} {
			var printed goText
			noise, rest, _ := strings.Cut(text, "\n")
			printed.take(goEvent{Output: noise + "\n"})
			printed.take(goEvent{Output: rest, OutputType: kind})
			if reason := junit.Reason(printed.message(newGoSources(), t.TempDir(), secrets)); !strings.Contains(reason, "[secret ") || strings.Contains(reason, "Z") {
				t.Errorf("the reason is %q", reason)
			}
		}
	}
}

// TestANewerGoTellsTheReasonOfATest: the events are as Go 1.27 has them.
func TestANewerGoTellsTheReasonOfATest(t *testing.T) {
	t.Parallel()
	logs, fails := goEvent{Output: "    a_test.go:1: noise\n"}, goEvent{Output: "    a_test.go:2: differs:\n", OutputType: "error"}
	more, much := goEvent{Output: "        1\n", OutputType: "error-continue"}, goEvent{Output: strings.Repeat(logs.Output, 1000)}
	for _, c := range []struct {
		events []goEvent
		want   string
	}{
		{[]goEvent{fails, more, logs}, "a_test.go:2: differs: 1"},
		{[]goEvent{much, fails, more, much}, "a_test.go:2: differs: 1"},
		{[]goEvent{logs, fails, more, {Output: "    a_test.go:3: later\n", OutputType: "error"}, more}, "a_test.go:2: differs: 1"},
		{[]goEvent{{Output: "binary\n", OutputType: "error"}, more, fails, more}, "a_test.go:2: differs: 1"},
		{[]goEvent{{Output: "[38;5;9mno database[0m\n"}}, "no database"},
		{[]goEvent{{Output: "\t[90ma_test.go:10: [39m1 != 2\n"}}, "a_test.go:10: 1 != 2"},
		{[]goEvent{{Output: "rate(x[5m]) took [0ms 1ms]\n"}}, "rate(x[5m]) took [0ms 1ms]"},
	} {
		var printed goText
		for _, e := range c.events {
			printed.take(e)
		}
		if got := junit.Reason(printed.message(newGoSources(), t.TempDir(), nil)); got != c.want {
			t.Errorf("%q, want %q", got, c.want)
		}
	}
}

func TestAGoProgramThatFailsIsKnownByItsLastWords(t *testing.T) {
	t.Parallel()
	const stack, end = "m.F()\n\t/m/a.go:4 +0xf\n", "exit status 1\nFAIL\tm\t0.1s\n"
	for text, want := range map[string]string{
		"2026/01/02 03:04:05 connecting\n2026/01/02 03:04:06 no database\n": "no database",
		"connecting\nno database:\n  refused\n" + stack:                     "no database: refused",
		"connecting\npanic: boom\n\ngoroutine 1 [running]:\n" + stack:       "panic: boom",
		"flag provided but not defined: -x\nUsage of m.test:\n  -test.v\n":  "flag provided but not defined: -x",
		"": "exit status 1",
	} {
		if got := lastWordsFirst(text + end); junit.Reason(got) != want || !strings.HasSuffix(got, text+end) {
			t.Errorf("%q, want the reason %q", got, want)
		}
	}
	for text, want := range map[string]string{"connecting\nPASS\n": "", "PASS\nleaks:\n[one:\n" + stack + "\n two:\n" + stack + "]\n": "leaks: [one:"} {
		if got := afterTests(text + end); got != want {
			t.Errorf("after the tests of %q: %q, want %q", text, got, want)
		}
	}
	if got := goEnding(process.Exit{}, nil, "panic: \n\n\tmock: unexpected call\n\t---\n"); got != "panic: mock: unexpected call" {
		t.Errorf("a panic of several lines: %q", got)
	}
}

func TestAMessageThatIsCutKeepsItsReason(t *testing.T) {
	t.Parallel()
	secrets := map[string]string{"KEY": strings.Repeat("Z", 700)}
	frames := strings.Repeat("  File \"a.py\", line 1, in ü\n", 200)
	const want = "ValueError: [secret KEY]"
	raised := "ValueError: " + secrets["KEY"] + "\n"
	for _, text := range []string{
		frames + "E   " + raised + strings.Repeat("E   more\n", 900),
		frames + "E   " + raised + "--- Captured stdout call ---\n" + frames,
		"Traceback (most recent call last):\n" + frames + raised,
	} {
		if got := fit(text, labmesh.CaseMessageBytesMax, secrets); junit.Reason(got) != want || len(got) > labmesh.CaseMessageBytesMax || strings.Contains(got, "Z") {
			t.Errorf("the reason is %q in %d bytes", junit.Reason(got), len(got))
		}
	}
	if got := clip(frames+labmesh.LeftOut(1e9)+frames, 1000); !strings.Contains(got, "[labmesh: 100001") {
		t.Errorf("what was left out before is not counted: %s", got)
	}
}

func TestTheStackOfAGoroutineWithLabelsIsShown(t *testing.T) {
	t.Parallel()
	const head = "goroutine 7 [sleep] {job: load}:\n"
	h := goHang{test: "TestA"}
	h.add("SIGQUIT: quit\n\n" + strings.Replace(head, "[", "gp=0x1 m=nil [", 1) + "m.TestA(0x1)\n\t/m/a_test.go:4 +0xf\ntesting.tRunner(0x1)\n\t/go/src/testing/testing.go:9 +0xf\n")
	if got := telling(h.dump.String(), h.test, 1000); got != head+"m.TestA\n\t/m/a_test.go:4" {
		t.Errorf("%q", got)
	}
}

func TestADeepStackLeavesRoomForTheNext(t *testing.T) {
	t.Parallel()
	deep := "goroutine 7 [select]:\nm.waits()\n\ta.go:1\n" + strings.Repeat("m.deep()\n\ta.go:2\n", 500) + "m.TestA()\n\ta_test.go:3\ntesting.tRunner()\n\ttesting.go:4\n"
	got := telling(deep+"\ngoroutine 8 [sleep]:\nm.spec()\n\ta_test.go:5\n", "TestA", 1000)
	if len(got) > 1100 || !strings.Contains(got, "m.waits\n") || !strings.Contains(got, "m.TestA\n") || !strings.Contains(got, "m.spec\n") {
		t.Error(got)
	}
}

func TestCompiledCodeSaysWhyItEndsAProgram(t *testing.T) {
	t.Parallel()
	const sanitizer = "==7==ERROR: AddressSanitizer: SEGV on 0x1\n    #0 f a.c:6\n\nSUMMARY: AddressSanitizer: SEGV a.c:6 in f\n"
	much, long := strings.Repeat("more\n", 400), "l.cc:5: f<"+strings.Repeat("T, ", 200)+"T>(): Assertion `n' failed."
	for printed, want := range map[string]string{
		long: long,
		"python3: l.c:5: f: Assertion `n > 0' failed.\n":                                  "l.c:5: f: Assertion `n > 0' failed.",
		"terminate called after throwing an instance of 'std::range_error'\n  what():  9": "terminate called after throwing an instance of 'std::range_error' what(): 9",
		"STOP 1\nfree(): invalid pointer\n":                                               "free(): invalid pointer",
		"OMP: Error #15: Initializing libomp\nOMP: Hint This means":                       "OMP: Error #15: Initializing libomp",
		"Fatal Python error: PyThreadState_Get: no GIL\n" + much:                          "Fatal Python error: PyThreadState_Get: no GIL",
		"Fatal Python error: Aborted\n":                                                   "",
		"free(): invalid pointer\n" + much:                                                "",
		sanitizer + much + "==7==ABORTING\n":                                              "SUMMARY: AddressSanitizer: SEGV a.c:6 in f",
		sanitizer + "==7==ABORTING\n" + much:                                              "",
	} {
		if got := nativeReason(printed); got != want {
			t.Errorf("%.60q: %q, want %q", printed, got, want)
		}
	}
	for printed, want := range map[string]string{
		"free(): invalid pointer\nSIGABRT: abort\nPC=0x1\n" + much:                                                                 "SIGABRT: free(): invalid pointer",
		"Rerunning Suite\n  It is called\n  twice. Do not.\n\n  \x1b[1mLearn more at:\x1b[0m\n  http://onsi.github.io/ginkgo/#a\n": "it ended its program: It is called twice; go test ended with exit code 0",
		"50%fatal error: sync: unlock\n\ngoroutine 6 [running]:\nm.f()\n\ta.go:1\n":                                                "fatal error: sync: unlock",
		"caught panic: x\n\ngoroutine 6 [running]:\nruntime/debug.Stack()\n\ta.go:1\nexit status 1\n":                              "exit status 1",
		"SIGABRT: abort\nPC=0x1\n":                   "SIGABRT: abort",
		sanitizer + "==7==ABORTING\nexit status 1\n": "SUMMARY: AddressSanitizer: SEGV a.c:6 in f",
	} {
		if got := goEnding(process.Exit{}, nil, printed); got != want {
			t.Errorf("in Go, %.60q: %q, want %q", printed, got, want)
		}
	}
}

func TestTheSkipOfAScriptHasItsLineAndNotItsVariables(t *testing.T) {
	t.Parallel()
	const variables = "    testscript.go:584: WORK=$WORK\n        PATH=/usr/bin\n        HOME=/no-home\n        devnull=/dev/null\n        /=/\n        exe=\n"
	for said, want := range map[string]string{
		"    cmd.go:377: \n" + variables + "        \n        > exec skip\n        > [!exec:docker] skip\n": "[!exec:docker] skip",
		variables + "    a_test.go:9: too slow\n":                                                           "a_test.go:9: too slow",
		"    a_test.go:9: no /data/a.csv\n        DATA=/data\n":                                             "a_test.go:9: no /data/a.csv",
	} {
		var printed goText
		printed.take(goEvent{Output: said + "--- SKIP: TestA/b (0.00s)\n"})
		got := printed.whySkipped(newGoSources(), t.TempDir(), nil)
		if !strings.HasPrefix(junit.Reason(got), want) || strings.Contains(got, "/no-home") || strings.Contains(got, "DATA") != strings.Contains(said, "DATA") {
			t.Errorf("%q, want the reason %q", got, want)
		}
	}
}
