package suite_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/labmesh/labmesh"
	"github.com/labmesh/labmesh/internal/must"
	"github.com/labmesh/labmesh/suite"
)

// quickBefore is a model of eight slots, and of 16 files of five cases that took a millisecond each in earlier runs. Today they take
// so many seconds, by their places in the suite.
func quickBefore(together suite.Unit, today func(at int) float64) *model {
	list, truths, _ := withSetUp(16, 5, 0, 0.001)
	for at, c := range list {
		truths[c.ID] = truth{seconds: max(today(at), c.Seconds)}
	}
	m := &model{q: suite.New(list, suite.Options{Divisible: true, Together: together, Collection: 0.5}), cases: truths, workers: machines(0.5, 1),
		latency: 0.02, files: 16, busy: 1, ahead: 0.5, collection: 0.5, part: together != "", start: func(string) float64 { return 0 }}
	m.workers[0].Slots = 8
	return m
}

// only has some cases take so many seconds: one of each five from a place on.
func only(seconds float64, from, to int) func(at int) float64 {
	return func(at int) float64 {
		if at%5 == from%5 && at >= from && at <= to {
			return seconds
		}
		return 0
	}
}

// TestAQuickSuiteThatHasBecomeSlowIsSharedOut, as when a server is down. No file shows that before it has begun.
func TestAQuickSuiteThatHasBecomeSlowIsSharedOut(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		today        func(at int) float64
		most         float64 // seconds
		interpreters int     // at most
	}{
		"all are slower":             {func(int) float64 { return 0.2 }, 6, 16},
		"one of each file is":        {only(3, 2, 80), 16, 16},
		"one of each file hangs":     {only(60, 2, 80), 135, 24},
		"one meets a cold cache":     {only(2.5, 2, 2), 2.7, 1},
		"the first sets up for long": {only(60, 0, 0), 60.2, 1},
		"nothing has changed":        {only(0, 0, 0), 0.2, 1},
	} {
		for _, together := range []suite.Unit{"", suite.File} {
			m := quickBefore(together, c.today)
			must.Do(t, m.run())
			if m.now > c.most || len(m.chunks) > c.interpreters || m.begins != 16 || m.behind > 0 {
				t.Errorf("%s, together %q: %.1f s in %d interpreters, %d pieces of files, %d cases out of order", name, together, m.now, len(m.chunks), m.begins, m.behind)
			}
		}
	}
}

// stalledAtFirst is a queue whose only chunk has cases that are to stay together, and has been at the second for a minute. It returns what
// the chunk is asked to give back.
func stalledAtFirst(t *testing.T, together suite.Unit, list []suite.Case) (*suite.Queue, suite.Order) {
	t.Helper()
	q := suite.New(list, suite.Options{Divisible: true, Together: together})
	q.SetWorkers([]suite.Worker{{ID: "w1", Slots: 1, Speed: 1}})
	c := hand(t, q, start)
	q.Recorded(c.ID, suite.Source{Task: "t1", Worker: "w1"}, 0, []labmesh.TestCase{record(list[0].Name, labmesh.TestPassed)}, start)
	q.SetWorkers([]suite.Worker{{ID: "w1", Slots: 2, Speed: 1}})
	if orders := q.Next(start.Add(time.Minute)); len(orders) > 0 {
		return q, orders[0]
	}
	return q, suite.Order{}
}

func TestWhatStaysTogetherIsGivenBackWhole(t *testing.T) {
	t.Parallel()
	inFile := func(file string, tie int, names ...string) (list []suite.Case) {
		for _, n := range names {
			list = append(list, suite.Case{ID: file + "::" + n, File: file, Name: n, Seconds: 0.1, Tie: tie})
		}
		return list
	}
	for name, c := range map[string]struct {
		together suite.Unit
		list     []suite.Case
		want     string
	}{
		"a class":                    {suite.Class, casesOf("A::a", "A::b", "A::c", "B::a", "B::b"), "f.py::B::a f.py::B::b f.py::"},
		"no part of a file":          {suite.File, casesOf("A::a", "A::b", "A::c", "B::a", "B::b"), ""},
		"no functions after a class": {suite.Class, casesOf("a", "A::b", "A::c", "d", "e"), ""},
		"no files of one group":      {suite.File, slices.Concat(casesOf("a", "b", "c"), inFile("g.py", 1, "a"), inFile("h.py", 1, "a")), ""},
	} {
		if _, o := stalledAtFirst(t, c.together, c.list); strings.Join(o.Cases, " ") != c.want {
			t.Errorf("%s: %+v", name, o)
		}
	}
}

// TestAChainOfWhichAPartIsGivenBackBeginsAgain: an older worker does that, where it has come to the chain while it was asked.
func TestAChainOfWhichAPartIsGivenBackBeginsAgain(t *testing.T) {
	t.Parallel()
	q, asked := stalledAtFirst(t, suite.Class, casesOf("A::a", "A::b", "A::c", "B::a", "B::b"))
	now, src := start.Add(time.Minute), suite.Source{Task: "t1", Worker: "w1"}
	q.Released(asked.Release, []string{"f.py::B::b"}, nil, now)
	if orders := q.Next(now); len(orders) > 0 {
		t.Fatalf("amid the chain: %+v", orders)
	}
	q.Recorded(asked.Release, src, 1, []labmesh.TestCase{record("A::b", labmesh.TestPassed), record("A::c", labmesh.TestPassed), record("B::a", labmesh.TestPassed)}, now)
	q.Ended(asked.Release, src, suite.End{Started: true, OK: true}, now)
	if got := fmt.Sprint(namesOf(hand(t, q, now)), " ", q.Counts().Passed); got != "B::aB::b 3" {
		t.Errorf("to run, and passed: %s", got)
	}
}
