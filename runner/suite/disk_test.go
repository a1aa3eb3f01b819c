package suite

import (
	"context"
	"testing"

	"github.com/labmesh/labmesh"
	"github.com/labmesh/labmesh/worker"
)

func TestOnlyADiskThatOthersFilledExcusesAFailure(t *testing.T) {
	t.Parallel()
	const full = "OSError: [Errno 28] No space left on device"
	for name, c := range map[string]struct {
		test, message string
		filled        bool
		records       int
		cause         labmesh.Cause
	}{
		"by others":                 {"test_a", full, true, 0, labmesh.CauseDisk},
		"by the test, or by a mock": {"test_a", full, false, 2, labmesh.CauseExit},
		"another failure":           {"test_a", "assert 0", true, 2, labmesh.CauseExit},
		"after the last test":       {"", full, true, 2, labmesh.CauseExit},
	} {
		records := 0
		a := worker.Attempt{
			Task:       labmesh.Task{ID: "suite-s-1", Spec: &labmesh.Spec{Kind: labmesh.Test, Labels: map[string]string{"suite": "s"}}},
			DiskFilled: func() bool { return c.filled }, Record: func([]labmesh.TestCase) { records++ },
		}
		o, err := whileThereIsRoom(t.Context(), a, func(_ context.Context, a worker.Attempt) (labmesh.Outcome, error) {
			a.Record([]labmesh.TestCase{{Name: c.test, Verdict: labmesh.TestFailed, Message: c.message}})
			a.Record([]labmesh.TestCase{{Name: "next", Verdict: labmesh.TestFailed}})
			return labmesh.Outcome{Cause: labmesh.CauseExit}, nil
		})
		if err != nil || o.Cause != c.cause || records != c.records {
			t.Errorf("%s: %d records, %+v, %v", name, records, o, err)
		}
	}
}

func TestAFullDiskCutsOffWhatGoAndCommandsSay(t *testing.T) {
	t.Parallel()
	for c, want := range map[labmesh.TestCase]bool{
		{Framework: "go", Name: "TestA", Verdict: labmesh.TestCrashed}:      true,
		{Framework: "go", Name: "TestA", Verdict: labmesh.TestFailed}:       false,
		{Framework: "junit", Verdict: labmesh.TestError}:                    true,
		{Framework: "pytest", Name: "test_a", Verdict: labmesh.TestCrashed}: false,
	} {
		if lacksRoom(c) != want {
			t.Errorf("%+v: want %t", c, want)
		}
	}
}
