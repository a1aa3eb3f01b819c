package estimate_test

import (
	"math"
	"testing"

	"github.com/labmesh/labmesh/estimate"
)

func TestAnEstimateRestsOnTheNearestRuns(t *testing.T) {
	t.Parallel()
	times := estimate.NewTimes(1)
	train, other := estimate.Work{Group: "train.py", Name: "large"}, estimate.Work{Group: "sweep.py"}
	if e := times.Of(train); e.From != estimate.Nothing || e.Seconds != 1 {
		t.Errorf("of what never ran: %+v", e)
	}
	times.Took(train, 60)
	times.Renew(0)
	for want, work := range map[estimate.Basis]estimate.Work{estimate.Own: train, estimate.Alike: {Group: "train.py", Name: "small"}, estimate.Others: other} {
		if e := times.Of(work); e.From != want || e.Seconds < 10 || e.Seconds > 60 || e.Runs != 1 || e.Most != 60 {
			t.Errorf("%+v: %+v, want it from %s", work, e, want)
		}
	}
	before := times.Of(other).Seconds
	if times.Renew(100); times.Of(other).Seconds <= before {
		t.Error("work that goes on and on does not count")
	}
}

func TestTheSpeedOfAMachineIsKnownBetterWithEachRun(t *testing.T) {
	t.Parallel()
	if m := estimate.Middle([]float64{0, 4, 1, 2, 0}); m != 2 || estimate.Middle([]float64{0}) != 0 {
		t.Errorf("the middle is %g", m)
	}
	m := estimate.Machine{Measured: 2}
	if m.Speed() != 2 || m.Proved() {
		t.Errorf("when nothing has run: %g, proved %v", m.Speed(), m.Proved())
	}
	for range 100 {
		m.Ran(1, 2)
		m.Ran(0.001, 60) // it has changed
	}
	if s := m.Speed(); math.Abs(s-0.5) > 0.01 || !m.Proved() {
		t.Errorf("of what took twice as long: %g, proved %v", s, m.Proved())
	}
}

func TestAStartAndAnErrorAreLearned(t *testing.T) {
	t.Parallel()
	start, e := estimate.Start{Seconds: 1}, estimate.Error{}
	for i := range 30 {
		start.Took(5)
		if e.Took(10, 11); math.IsInf(e.Part(), 1) != (i < 19) {
			t.Errorf("after %d runs the error is %g", i+1, e.Part())
		}
	}
	if math.Abs(start.Seconds-5) > 0.1 || math.Abs(e.Part()-0.1) > 1e-9 {
		t.Errorf("a start takes %g, the error is %g", start.Seconds, e.Part())
	}
}

func TestOneSlowRunIsNoDrift(t *testing.T) {
	t.Parallel()
	var d estimate.Drift
	for _, seconds := range []float64{9, 1, 1} {
		d.Took(1, seconds)
	}
	if d.Late() != 0 || d.Over() != 0 {
		t.Errorf("late by %v, each by %v", d.Late(), d.Over())
	}
	for range 6 {
		d.Took(1, 3)
	}
	if d.Late() != 12 || d.Over() != 2 {
		t.Errorf("late by %v, each by %v", d.Late(), d.Over())
	}
	for range 6 {
		d.Took(1, 1)
	}
	if d.Over() != 0 {
		t.Errorf("each is still late by %v", d.Over())
	}
}

func TestOneSlowGroupIsNoLag(t *testing.T) {
	t.Parallel()
	var l estimate.Lag
	for i, c := range []struct {
		group                 string
		before, seconds, over float64
	}{
		{"a", 1, 9, 0},
		{"a", 1, 9, 0},
		{"b", 0.25, 0.75, 0},   // not a second
		{"b", 0.25, 4.75, 1},   // 5 s besides a
		{"c", 10, 12, 0},       // not twice as long
		{"c", 0.25, 21.25, 3},  // 21 s besides c
		{"a", 20, 0.000001, 0}, // it was quicker
	} {
		if l.Took(c.group, c.before, c.seconds); l.Over() != c.over {
			t.Errorf("after run %d each is late by %v, want %v", i+1, l.Over(), c.over)
		}
	}
	if l.Overdue = 16; l.Over() != 2 {
		t.Errorf("while one is overdue each is late by %v", l.Over())
	}
}
