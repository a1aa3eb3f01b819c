package suite_test

import (
	"slices"
	"testing"

	"github.com/labmesh/labmesh"
	"github.com/labmesh/labmesh/suite"
)

// TestWhatAFixtureSkippedRunsWhereItWasSetUp: worker a runs a part of the suite, and b skips the rest.
func TestWhatAFixtureSkippedRunsWhereItWasSetUp(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		setUp, skipped, reason, said string
		where                        labmesh.WorkerID // they run again
	}{
		"the same":            {"rig 1", "rig 1", "reserved", "reserved", "a"},
		"another parameter":   {"rig 1", "rig 2", "reserved", "reserved", ""},
		"for another reason":  {"rig 1", "rig 1", "reserved", "only on Windows", ""},
		"it has tried":        {"", "none", "", "could not start the server", "b"},
		"it lacks that":       {"", "none", "", "could not import zstd", ""},
		"by a mark":           {"", "none", "", "could not start the server", ""},
		"on all workers":      {"", "none", "", "could not start the server", ""},
		"in its own chunk":    {"", "rig 1", "reserved", "reserved", ""},
		"a class":             {"setUpClass 1", "setUpClass 1", "no server", "no server", "a"},
		"a class that is not": {"setUpClass 1", "setUpClass 1", "abstract", "abstract", ""},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			var cases []suite.Case
			for _, file := range []string{"T0", "T1", "T2", "T3"} {
				cases = append(cases, suite.Case{ID: "f::" + file, File: "f", Name: file, Seconds: 20, Marked: name == "by a mark"})
			}
			q := suite.New(cases, suite.Options{Divisible: true})
			q.SetWorkers([]suite.Worker{{ID: "a", Slots: 2, Speed: 1}, {ID: "b", Slots: 2, Speed: 1}})
			q.Listed(suite.List{By: "a", Cases: cases})
			q.Listed(suite.List{By: "b", Cases: cases})
			var told []suite.Fixtures
			run := func(chunk *suite.Chunk, skips bool) {
				how, f := "passed", suite.Fixtures{Source: sourceOf(chunk), SetUp: []string{"other 1", c.setUp}}
				if skips {
					how, f.SetUp, f.SkippedBy = "skipped "+c.said, nil, map[string]string{c.skipped: c.reason}
				}
				allEnd(q, chunk, "pytest", how)
				q.Ended(chunk.ID, f.Source, suite.End{Started: true, OK: true}, start)
				told = append(told, f)
			}
			for _, o := range q.Next(start) {
				suite.RunSkipsAgain(q, func() []suite.Fixtures { t.Error("it asks while chunks are out"); return nil })
				run(o.Start, o.Start.Worker == "b" || name == "on all workers")
			}
			if name == "in its own chunk" {
				told = slices.DeleteFunc(told, func(f suite.Fixtures) bool { return f.SkippedBy == nil })[:1]
				told[0].SetUp = []string{c.skipped}
			}
			skipped := q.Counts().Skipped
			again := func() int { q.Next(start); return suite.RunSkipsAgain(q, func() []suite.Fixtures { return told }) }
			if n := again(); skipped < 2 || (n > 0) != (c.where != "") || q.Done() != (n == 0) || q.Counts().Skipped != skipped-n {
				t.Fatalf("%d run again: %+v", n, q.Counts())
			}
			if c.where == "" {
				return
			}
			alone := hand(t, q, start)
			if run(alone, true); alone.Worker != c.where || len(alone.Cases) != 2 {
				t.Errorf("%+v", alone)
			}
			if again() > 0 || !q.Done() || q.Counts().Skipped != 2 {
				t.Errorf("they run a third time: %+v", q.Counts())
			}
		})
	}
}

// TestWhatFoundNoMemoryRunsAgainAlone: the test in the other slot has had it. Alone it fails, as at home.
func TestWhatFoundNoMemoryRunsAgainAlone(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		how          string
		marked, runs bool
	}{
		"it skips itself":   {"skipped 17.0 GB memory required, but 15.1 GB available", false, true},
		"it calls xfail":    {"xfailed MemoryError raised", false, true},
		"for a bug":         {"xfailed rounds wrongly", false, false},
		"a mark expects it": {"xfailed takes 20 GB of memory", true, false},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			cases := []suite.Case{{ID: "f::T", File: "f", Name: "T", Seconds: 20, Excused: c.marked}, {ID: "g::T", File: "g", Name: "T", Seconds: 20}}
			q := suite.New(cases, suite.Options{Divisible: true})
			q.SetWorkers([]suite.Worker{{ID: "a", Slots: 2, Speed: 1}})
			end := func(chunk *suite.Chunk, how string) {
				record := partRecords("pytest", "T "+how)[0]
				record.File = chunk.Cases[0].File
				q.Recorded(chunk.ID, sourceOf(chunk), 0, []labmesh.TestCase{record}, start)
				q.Ended(chunk.ID, sourceOf(chunk), suite.End{Started: true, OK: how != "failed", Cause: labmesh.CauseExit}, start)
			}
			for _, o := range q.Next(start) {
				end(o.Start, map[string]string{"f": c.how, "g": "passed"}[o.Start.Cases[0].File])
			}
			q.Next(start)
			if again := suite.RunSkipsAgain(q, func() []suite.Fixtures { return nil }); (again == 1) != c.runs {
				t.Fatalf("%d run again", again)
			}
			if !c.runs {
				return
			}
			end(hand(t, q, start), "failed")
			if _, n := q.Final(); n.Bad != 1 || n.Passed != 1 || n.Total != 2 {
				t.Errorf("%+v", n)
			}
		})
	}
}

func TestASkipDoesNotGoBackToWhereItLackedSomething(t *testing.T) {
	t.Parallel()
	q := twoRuns{framework: "pytest", poor: "T error " + noDot, rich: "T skipped reserved", opts: suite.Options{Divisible: true}}.queue(t, false)
	told := []suite.Fixtures{
		{Source: suite.Source{Task: "poor", Worker: "poor"}, SetUp: []string{"rig"}},
		{Source: suite.Source{Task: "rich", Worker: "rich"}, SkippedBy: map[string]string{"rig": "reserved"}},
	}
	if again := suite.RunSkipsAgain(q, func() []suite.Fixtures { return told }); again != 0 {
		t.Errorf("%d run again", again)
	}
}

func TestAChainRunsAgainWithWhatItSkipped(t *testing.T) {
	t.Parallel()
	var cases []suite.Case
	for _, name := range []string{"T0", "T1", "T2", "T3"} {
		cases = append(cases, suite.Case{ID: "f::" + name, File: "f", Name: name, Seconds: 5, Signs: suite.Signs{Chained: true}})
	}
	q := suite.New(append(cases, suite.Case{ID: "g::T", File: "g", Name: "T", Seconds: 20}), suite.Options{Divisible: true})
	q.SetWorkers([]suite.Worker{{ID: "a", Slots: 2, Speed: 1}})
	for _, o := range q.Next(start) {
		records := partRecords("pytest", "T0 passed; T1 failed; T2 skipped could not start the rig; T3 skipped T3 depends on T2")
		if o.Start.Cases[0].File == "g" {
			records = []labmesh.TestCase{{Framework: "pytest", File: "g", Name: "T", Verdict: labmesh.TestPassed}}
		}
		q.Recorded(o.Start.ID, sourceOf(o.Start), 0, records, start)
		q.Ended(o.Start.ID, sourceOf(o.Start), suite.End{Started: true, Cause: labmesh.CauseExit}, start)
	}
	q.Next(start)
	suite.RunSkipsAgain(q, func() []suite.Fixtures { return nil })
	names := ""
	for _, one := range hand(t, q, start).Cases {
		names += one.Name
	}
	if names != "T0T2T3" || q.Counts().Bad != 1 {
		t.Errorf("%s run again: %+v", names, q.Counts())
	}
}

// TestOnlyAMarkOnItsOwnWorkerExplainsASkip: the first list may be that of a machine without the device.
func TestOnlyAMarkOnItsOwnWorkerExplainsASkip(t *testing.T) {
	t.Parallel()
	for _, unlike := range []bool{false, true} {
		cases := []suite.Case{{ID: "f::T", File: "f", Name: "T", Seconds: 20}, {ID: "g::T", File: "g", Name: "T", Seconds: 20}}
		marked := slices.Clone(cases)
		marked[0].Marked = true
		q := suite.New(marked, suite.Options{Divisible: true})
		if q.SetWorkers([]suite.Worker{{ID: "gpu", Slots: 2, Speed: 1}}); unlike {
			q.Listed(suite.List{By: "cpu", Cases: marked})
			q.Listed(suite.List{By: "gpu", Cases: cases})
		}
		for _, o := range q.Next(start) {
			record := labmesh.TestCase{Framework: "pytest", File: o.Start.Cases[0].File, Name: "T", Verdict: labmesh.TestPassed}
			if record.File == "f" {
				record.Verdict, record.Message = labmesh.TestSkipped, "could not open the rig"
			}
			q.Recorded(o.Start.ID, sourceOf(o.Start), 0, []labmesh.TestCase{record}, start)
			q.Ended(o.Start.ID, sourceOf(o.Start), suite.End{Started: true, OK: true}, start)
		}
		q.Next(start)
		if again := suite.RunSkipsAgain(q, func() []suite.Fixtures { return nil }); (again == 1) != unlike || q.Counts().Passed != 1 {
			t.Errorf("unlike %v: %d run again, %+v", unlike, again, q.Counts())
		}
	}
}
