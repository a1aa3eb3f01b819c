package suite

import (
	"slices"
	"testing"
	"time"

	"github.com/labmesh/labmesh"
)

// TestAFailureWaitsForItsPanicNoLongerThanThatCanTake: it is not shown until then, and is lost with its worker.
func TestAFailureWaitsForItsPanicNoLongerThanThatCanTake(t *testing.T) {
	t.Parallel()
	at := time.Unix(1e9, 0)
	for e, want := range map[goEvent][]string{
		{Action: "cont", Test: "TestB", Time: at.Add(time.Millisecond)}:                    nil,
		{Action: "cont", Test: "TestB", Time: at.Add(2 * time.Second)}:                     {"TestA"},
		{Action: "run", Test: "TestB", Time: at}:                                           {"TestA"},
		{Action: "run", Test: "TestB/x", Time: at}:                                         nil,
		{Action: "output", Test: "TestB", Time: at.Add(time.Minute), Output: "panic: x\n"}: nil,
	} {
		p := goPanics{now: at}
		if !p.doubt(&goTest{}, verdict{name: "TestA", verdict: labmesh.TestFailed}, true, func(string) bool { return false }) {
			t.Fatal("it does not wait")
		}
		if got := p.take(e); !slices.Equal(got, want) {
			t.Errorf("after %+v: %v", e, got)
		}
	}
}

func TestAFailureThatACheckExplainsDoesNotWait(t *testing.T) {
	t.Parallel()
	table := &goTest{subs: []verdict{{name: "TestA/x", verdict: labmesh.TestFailed, message: "check"}, {name: "TestA/y", verdict: labmesh.TestPassed}}}
	if new(goPanics).doubt(table, verdict{name: "TestA", verdict: labmesh.TestFailed}, true, func(message string) bool { return message == "check" }) {
		t.Error("it waits")
	}
}
