package suite_test

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/labmesh/labmesh"
	"github.com/labmesh/labmesh/suite"
)

// TestWhatTheFirstChunkCallsOtherwiseRunsOnce, where another interpreter has said what the cases are.
func TestWhatTheFirstChunkCallsOtherwiseRunsOnce(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		by          labmesh.WorkerID
		listed, ran []string
		total, next int // cases, and the try of the next chunk
	}{
		"the time":                    {"home", []string{"12:01", "x", "noon 1"}, []string{"12:02", "x", "noon 2"}, 3, 2},
		"chance":                      {"home", []string{"qz"}, []string{"wy"}, 1, 2},
		"the time on another machine": {"other", []string{"12:01"}, []string{"12:02"}, 1, 2},
		"another device":              {"other", []string{"cuda"}, []string{"mps"}, 2, 1},
		"another type":                {"other", []string{"a-float16"}, []string{"a-float64"}, 2, 1},
		"a process":                   {"other", []string{"pid4711"}, []string{"pid8150"}, 1, 2},
		"not as many":                 {"home", []string{"1", "2"}, []string{"3"}, 3, 1},
	} {
		var cases []suite.Case
		for _, p := range c.listed {
			cases = append(cases, suite.Case{ID: "f.py::t[" + p + "]", File: "f.py", Name: "t", Params: p, Home: "home"})
		}
		records := make([]labmesh.TestCase, len(c.ran))
		for i, p := range c.ran {
			records[i] = labmesh.TestCase{File: "f.py", Name: "t", Params: p, Verdict: labmesh.TestPassed}
		}
		records[0].Verdict = labmesh.TestFailed
		q := suite.New(cases, suite.Options{Retries: 1})
		q.SetWorkers([]suite.Worker{{ID: c.by, Slots: 1, Speed: 1}})
		first, src := q.Opened(c.by, suite.Share{Parts: 1}, start), suite.Source{Task: "t", Attempt: 1, Worker: c.by}
		q.Recorded(first.ID, src, 0, records, start)
		q.Ended(first.ID, src, suite.End{Started: true, Cause: labmesh.CauseExit}, start)
		next := hand(t, q, start)
		if n := q.Counts(); n.Total != c.total || n.Failed != 1 || next.Try != c.next || next.Cases[0].Params != c.listed[0] {
			t.Errorf("%s: %+v, and next is %+v", name, n, next)
		}
	}
}

// TestAChunkThatRanAllByOtherNamesDoesNotWaitForMore, which would hold the suite up for seconds.
func TestAChunkThatRanAllByOtherNamesDoesNotWaitForMore(t *testing.T) {
	t.Parallel()
	q := suite.New(casesOf("b1", "c1", "d"), suite.Options{Divisible: true})
	q.SetWorkers([]suite.Worker{{ID: "w1", Slots: 1, Speed: 1}})
	c := q.Opened("w1", suite.Share{Parts: 1}, start)
	q.Released(c.ID, []string{"f.py::d"}, nil, start)
	q.Recorded(c.ID, suite.Source{Task: "t"}, 0, []labmesh.TestCase{record("b2", labmesh.TestPassed), record("c2", labmesh.TestPassed)}, start)
	q.Extended(c.ID, q.Next(start)[0].Cases, nil)
	orders := q.Next(start.Add(time.Second))
	if !slices.ContainsFunc(orders, func(o suite.Order) bool { return slices.Contains(o.Cases, labmesh.NothingMore) }) {
		t.Errorf("%+v", orders)
	}
}

// TestQuickCasesThatOthersDoNotFindGoInOneChunk: halving them for the slots again and again cost a start for each.
func TestQuickCasesThatOthersDoNotFindGoInOneChunk(t *testing.T) {
	t.Parallel()
	q := suite.New(at("home", casesOf("t[1]", "t[2]", "t[3]", "t[4]")), suite.Options{Overhead: 1})
	q.SetWorkers([]suite.Worker{{ID: "home", Slots: 2, Speed: 1}})
	c := q.Opened("home", suite.Share{Parts: 1}, start)
	q.Ended(c.ID, suite.Source{Task: "t"}, suite.End{Started: true, Cause: labmesh.CauseExit, Absent: []string{"f.py::t[1]", "f.py::t[2]", "f.py::t[3]", "f.py::t[4]"}}, start)
	if orders := q.Next(start); len(orders) != 1 || len(orders[0].Start.Cases) != 4 {
		t.Errorf("%+v", orders)
	}
}

// TestACaseRunsWhereItIsNotExpectedToFail, unless it is skipped there, or is so everywhere.
func TestACaseRunsWhereItIsNotExpectedToFail(t *testing.T) {
	t.Parallel()
	for there, again := range map[suite.Case]bool{{}: true, {Excused: true}: false, {Marked: true}: false} {
		lists := []suite.List{{By: "cpu", Cases: casesOf("a")}, {By: "gpu", Cases: casesOf("a")}}
		lists[0].Cases[0].Excused, lists[1].Cases[0].Excused, lists[1].Cases[0].Marked = true, there.Excused, there.Marked
		q := suite.New(lists[0].Cases, suite.Options{Divisible: true})
		q.SetWorkers([]suite.Worker{{ID: "cpu", Slots: 1, Speed: 1}, {ID: "gpu", Slots: 1, Speed: 1}})
		first, src := q.Opened("cpu", suite.Share{Parts: 1}, start), suite.Source{Task: "t", Attempt: 1, Worker: "cpu"}
		q.Recorded(first.ID, src, 0, []labmesh.TestCase{record("a", labmesh.TestXFailed)}, start)
		q.Ended(first.ID, src, suite.End{Started: true, OK: true}, start)
		q.Listed(lists[0])
		q.Listed(lists[1])
		if orders := q.Next(start); q.Done() == again || again && orders[0].Start.Worker != "gpu" {
			t.Errorf("%+v: %+v", there, orders)
		}
	}
}

// TestNamesThatDifferByASmallNumberAreTwoTests, unless their file draws numbers.
func TestACaseThatLacksMemoryGoesWhereThereIsMore(t *testing.T) {
	t.Parallel()
	const host, device = "boom\n--- this worker ran out of memory ---", "boom\n--- the GPU of this worker ran out of memory ---"
	for _, c := range []struct {
		verdict labmesh.TestVerdict
		message string
		other   suite.Memory
		moves   bool
	}{
		{labmesh.TestFailed, host, suite.Memory{Host: 16}, true},
		{labmesh.TestCrashed, host, suite.Memory{Host: 16}, true},
		{labmesh.TestFailed, host, suite.Memory{Host: 8.2, Device: 24}, false},
		{labmesh.TestFailed, device, suite.Memory{Host: 4, Device: 24}, true},
		{labmesh.TestFailed, device, suite.Memory{Host: 256}, false},
		{labmesh.TestSkipped, "12 GB are required, and 7 available", suite.Memory{Host: 16}, true},
		{labmesh.TestSkipped, "Insufficient cuda memory", suite.Memory{Host: 8, Device: 24}, true},
		{labmesh.TestSkipped, "Insufficient cuda memory", suite.Memory{Host: 8, Device: 4}, false},
		{labmesh.TestSkipped, "slow", suite.Memory{Host: 16}, false},
		{labmesh.TestCrashed, "boom", suite.Memory{Host: 256, Device: 24}, false},
	} {
		q, small := suite.New(casesOf("a"), suite.Options{}), suite.Worker{ID: "w1", Slots: 1, Memory: suite.Memory{Host: 8, Device: 4}}
		q.SetWorkers([]suite.Worker{small})
		q.Listed(suite.List{By: "w1", Cases: casesOf("a")})
		first, src, failed := hand(t, q, start), suite.Source{Task: "t", Worker: "w1"}, record("a", c.verdict)
		q.SetWorkers([]suite.Worker{small, {ID: "w2", Slots: 1, Memory: c.other}})
		q.Listed(suite.List{By: "w2", Cases: casesOf("a")})
		failed.Message = c.message
		q.Recorded(first.ID, src, 0, []labmesh.TestCase{failed}, start)
		q.Ended(first.ID, src, suite.End{Started: true, Cause: labmesh.CauseExit}, start)
		moved := slices.ContainsFunc(q.Next(start), func(o suite.Order) bool { return o.Start != nil && o.Start.Worker == "w2" })
		if moved != c.moves || (q.Counts().Done() == 0) != c.moves {
			t.Errorf("%+v: %+v", c, q.Counts())
		}
	}
}

// TestNamesThatDifferByASmallNumberAreTwoTests, and so are those that differ by a word. Those with another order in a set are one.
func TestNamesThatDifferByASmallNumberAreTwoTests(t *testing.T) {
	t.Parallel()
	for params, two := range map[[2]string]bool{
		{"gcc-12", "gcc-13"}: true, {"80", "90"}: true, {"RTX 3090", "RTX 4090"}: true, {"cuda:0", "cuda:1"}: true,
		{"1-43817", "1-39201"}: false, {"1-9f3c2a", "1-77e0b1"}: false, {"2027-01-01 12:00:01", "2027-01-01 12:00:02"}: false,
		{"x-{<class 'int'>, None}", "x-{None, <class 'int'>}"}: false, {"{'cpu', 'cuda'}", "{'cpu', 'rocm'}"}: true, {"cpu-cuda-{}", "cuda-cpu-{}"}: true,
	} {
		for _, steady := range []bool{false, true} {
			var lists []suite.List
			for i, by := range []labmesh.WorkerID{"a", "b"} {
				lists = append(lists, suite.List{By: by, Cases: []suite.Case{{ID: "f.py::t[" + params[i] + "]", File: "f.py", Name: "t", Params: params[i], Signs: suite.Signs{Steady: steady}, Home: by}}})
			}
			q := suite.New(lists[0].Cases, suite.Options{})
			q.SetWorkers([]suite.Worker{{ID: "a", Slots: 1}, {ID: "b", Slots: 1}})
			first, src := q.Opened("b", suite.Share{Parts: 1}, start), suite.Source{Task: "t", Attempt: 1, Worker: "b"}
			q.Listed(lists[0])
			q.Listed(lists[1])
			q.Recorded(first.ID, src, 0, []labmesh.TestCase{{File: "f.py", Name: "t", Params: params[1], Verdict: labmesh.TestPassed}}, start)
			q.Ended(first.ID, src, suite.End{Started: true, OK: true}, start)
			byWords := !strings.ContainsAny(params[0], "0123456789")
			if n := q.Counts(); (n.Total == 2) != (two && (steady || byWords)) || n.Passed != 1 || n.NotRun != n.Total-1 {
				t.Errorf("%q, steady %v: %+v", params, steady, n)
			}
		}
	}
}
