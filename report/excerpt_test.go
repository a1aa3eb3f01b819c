package report

import (
	"strings"
	"testing"

	"github.com/labmesh/labmesh"
	"github.com/labmesh/labmesh/suite"
)

func TestAnExcerptShowsWhereATestFailed(t *testing.T) {
	t.Parallel()
	noise, idle := strings.Repeat("noise\n", 90), strings.Repeat("Thread 0x1:\n  in wait\n\n", 30)
	for text, v := range map[string]labmesh.TestVerdict{
		"> HERE\nE   assert 0\n--- Captured stdout call ---\n" + noise + "HERE":                                  labmesh.TestFailed,
		noise + "> HERE\nE   assert 0\n" + strings.Repeat("E   diff\n", 90) + "HERE":                             labmesh.TestFailed,
		"a.go:2: differs:\n        - 1\nHERE\n" + noise + "HERE":                                                 labmesh.TestFailed,
		"HERE\n" + noise + "panic: x\n\ngoroutine 5 [running]:\nHERE\n" + noise:                                  labmesh.TestCrashed,
		"HERE\n" + idle + "Current thread 0x2:\n  HERE":                                                          labmesh.TestCrashed,
		"HERE\n" + idle + "Thread 0x2:\n  HERE in test_a":                                                        labmesh.TestTimeout,
		"HERE\ngoroutine 1 :\ntest_a\n\ngoroutine 2 :\nHERE\ncreated by x/ginkgo/v2/internal.(*Suite).runNode\n": labmesh.TestTimeout,
		"HERE: all goroutines are asleep\n\ngoroutine 1 :\nmain\n\ngoroutine 2 :\nHERE test_a":                   labmesh.TestCrashed,
		"HERE: panic: x\n" + noise + "panic: x\n\ngoroutine 1 [running]:\nHERE\n" + noise:                        labmesh.TestError,
		"HERE\n" + noise + "HERE": labmesh.TestTimeout,
	} {
		if got := Excerpt(text, "A::test_a", v); strings.Count(got, "HERE") != 2 || strings.Count(got, "\n") > FailureLines+3 {
			t.Errorf("%s:\n%s", v, got)
		}
	}
}

func TestWhatATestPrintedLeavesRoomInASummaryForWhereItFailed(t *testing.T) {
	t.Parallel()
	noise := strings.Repeat("a line of the log\n", 200)
	run := Run{Counts: suite.Counts{Total: 2, Bad: 2}, Results: []suite.Result{
		ended("a.py", "test_a", labmesh.TestFailed, 1, "> HERE\nE   assert 0\n--- Captured stdout call ---\n"+noise),
		ended("./a", "TestA", labmesh.TestCrashed, 1, "crashed\n"+noise+"panic: x\n\ngoroutine 5 [running]:\nHERE"),
	}}
	if got := run.Markdown(); strings.Count(got, "HERE") != 2 {
		t.Error(got)
	}
	if got := string(run.Page()); strings.Count(got, noise[:len(noise)-1]) != 2 {
		t.Errorf("a page has room for all:\n%s", got)
	}
}
