package suite_test

import (
	"cmp"
	"fmt"
	"strings"
	"testing"

	"github.com/labmesh/labmesh"
	"github.com/labmesh/labmesh/suite"
)

// twoRuns is what a worker records, then one that has dot as well, and the verdicts that follow. The second gets nothing where rich is empty.
type twoRuns struct {
	framework, poor, rich, want string
	opts                        suite.Options
	tests                       string   // T, where it is empty
	lacked                      string   // one that the second does not have
	marked                      string   // the workers on which a mark skips all
	traits                      []string // of the first
}

func (c twoRuns) listedBy(worker string) (cases []suite.Case) {
	for name := range strings.FieldsSeq(cmp.Or(c.tests, "T")) {
		if name != c.lacked || worker == "poor" {
			cases = append(cases, suite.Case{ID: "f::" + name, File: "f", Name: name, Marked: strings.Contains(c.marked, worker)})
		}
	}
	return cases
}

// queue is that of the suite after these runs.
func (c twoRuns) queue(t *testing.T, resumed bool) *suite.Queue {
	t.Helper()
	all := c.listedBy("poor")
	q, workers := suite.New(all, c.opts), []suite.Worker{{ID: "poor", Slots: 1, Traits: c.traits}, {ID: "rich", Slots: 1}}
	run := func(by labmesh.WorkerID, text string) {
		src, records := suite.Source{Task: labmesh.TaskID(by), Attempt: 1, Worker: by}, partRecords(cmp.Or(c.framework, "go"), text)
		if resumed {
			q.Resumed(src, records, false, start)
			return
		}
		chunk := hand(t, q, start)
		q.Recorded(chunk.ID, src, 0, records, start)
		if q.Ended(chunk.ID, src, suite.End{Started: true, OK: true}, start); chunk.Worker != by || len(chunk.Cases) != len(all) {
			t.Errorf("%s has %v", chunk.Worker, chunk.Cases)
		}
	}
	q.SetWorkers(workers[:1])
	run("poor", c.poor)
	q.SetWorkers(workers)
	q.Listed(suite.List{By: "poor", Cases: all, Has: []string{"sh"}})
	if q.Listed(suite.List{By: "rich", Cases: c.listedBy("rich"), Has: []string{"sh", "dot"}}); c.rich != "" {
		run("rich", c.rich)
	}
	if orders := q.Next(start); len(orders) > 0 || !q.Done() {
		t.Errorf("it goes on: %+v", orders)
	}
	return q
}

func finalVerdicts(t *testing.T, q *suite.Queue) string {
	t.Helper()
	results, _ := q.Final()
	var got []string
	for _, r := range results {
		if got = append(got, fmt.Sprint(r.Case.Name, " ", r.Verdict)); r.Flaky {
			t.Errorf("%s is flaky", r.Case.Name)
		}
	}
	return strings.Join(got, "; ")
}

func checkTwoRuns(t *testing.T, cases map[string]twoRuns) {
	t.Helper()
	for name, c := range cases {
		t.Run(name, func(t *testing.T) {
			for _, resumed := range []bool{false, true} {
				if got := finalVerdicts(t, c.queue(t, resumed)); got != c.want {
					t.Errorf("taken up %v: %s, want %s", resumed, got, c.want)
				}
			}
		})
	}
}

const noDot = `exec: "dot": executable file not found in $PATH`

func TestATableGoesWhereItsProgramIs(t *testing.T) {
	t.Parallel()
	const lacks, passes = "T/a failed " + noDot + "; ", "T/a passed; T/b passed; T passed"
	checkTwoRuns(t, map[string]twoRuns{
		"it passes there":    {poor: lacks + "T/b passed; T failed", rich: passes, want: "T passed; T/a passed; T/b passed"},
		"or fails":           {poor: lacks + "T failed", rich: "T/a failed 1 != 2; T failed", want: "T failed; T/a failed"},
		"within another":     {poor: "T/b/a failed " + noDot + "; T/b failed; T failed", rich: "T/b/a passed; T/b passed; T passed", want: "T passed; T/b/a passed; T/b passed"},
		"nobody has it":      {poor: `T/a failed exec: "xz": executable file not found; T failed`, want: "T failed; T/a failed"},
		"a fault":            {poor: "T/a failed 1 != 2; T failed", want: "T failed; T/a failed"},
		"beside a fault":     {poor: lacks + "T/b failed; T failed", rich: passes, want: "T passed; T/a passed; T/b failed"},
		"of another lack":    {poor: lacks + "T/b failed user not found; T failed", rich: passes, want: "T passed; T/a passed; T/b failed"},
		"it is not there":    {poor: lacks + "T failed", rich: "T/b passed; T passed", want: "T passed; T/a failed; T/b passed"},
		"it was tried again": {poor: lacks + lacks + "T failed", rich: passes, want: "T passed; T/a passed; T/b passed"},
		"a panic":            {poor: "T/a failed; T crashed panic: " + noDot, rich: "T/a passed; T passed", want: "T passed; T/a passed"},
		"after a fault":      {poor: "T/b failed 1 != 2; T crashed panic: " + noDot, rich: "T/b passed; T passed", want: "T passed; T/b failed"},
		"another panic":      {poor: "T crashed panic: index out of range", want: "T crashed"},
		"a crash of others":  {framework: "pytest", poor: "T crashed " + noDot, want: "T crashed"},
		"a timeout":          {poor: "T timeout " + noDot, want: "T timeout"},
	})
}

func TestAnyFailureMovesWhereItsPackageLacksAProgram(t *testing.T) {
	t.Parallel()
	starts := func(file, program string) suite.Options {
		return suite.Options{Starts: map[string][]string{file: {program}}}
	}
	checkTwoRuns(t, map[string]twoRuns{
		"it passes there":   {opts: starts("f", "dot"), poor: "T/a failed 0 != 2; T failed", rich: "T/a passed; T passed", want: "T passed; T/a passed"},
		"a subtest skips":   {opts: starts("f", "dot"), poor: "T/a skipped no; T passed", rich: "T/a failed; T failed", want: "T failed; T/a failed"},
		"another package":   {opts: starts("g", "dot"), poor: "T failed 0 != 2", want: "T failed"},
		"on its own device": {opts: starts("f", "dot"), traits: []string{"cuda"}, poor: "T failed 0 != 2", want: "T failed"},
		"both have it":      {opts: starts("f", "sh"), poor: "T failed 0 != 2", want: "T failed"},
		"neither has it":    {opts: starts("f", "xz"), poor: "T failed 0 != 2", want: "T failed"},
		"what tests share":  {opts: starts("f", "dot"), framework: "pytest", poor: "T error in teardown: fixture db of f", want: "T error"},
	})
}

func TestAFailureThatIsTakenUpHasNotMovedOnItsOwnWorker(t *testing.T) {
	t.Parallel()
	q := suite.New([]suite.Case{{ID: "f::T", File: "f", Name: "T"}}, suite.Options{})
	for attempt, text := range []string{"T failed " + noDot, "T passed"} {
		q.Resumed(suite.Source{Task: "t", Attempt: attempt + 1, Worker: "w"}, partRecords("go", text), false, start)
	}
	if got := finalVerdicts(t, q); got != "T failed" {
		t.Error(got)
	}
}

// TestASkippedTestMovesWithTheSetUpOfItsClass: unittest runs that before it looks at the mark.
func TestASkippedTestMovesWithTheSetUpOfItsClass(t *testing.T) {
	t.Parallel()
	checkTwoRuns(t, map[string]twoRuns{
		"marked on both": {framework: "unittest", poor: "T error " + noDot, marked: "poor rich", rich: "T skipped later", want: "T skipped"},
		"on the other":   {framework: "unittest", poor: "T error " + noDot, marked: "rich", want: "T error"},
	})
}

func TestWhatStaysTogetherMovesWhole(t *testing.T) {
	t.Parallel()
	cases := map[string]twoRuns{
		"one fails":        {poor: "A failed " + noDot + "; B passed", rich: "A passed; B passed", want: "A passed; B passed"},
		"one skips itself": {poor: "A passed; B skipped needs dot", rich: "A passed; B failed", want: "A passed; B failed"},
		"or its subtest":   {poor: "A/a skipped needs dot; A passed; B passed", rich: "A/a passed; A passed; B passed", want: "A passed; B passed; A/a passed"},
		"for other causes": {poor: "A passed; B skipped later", want: "A passed; B skipped"},
		"another failed":   {poor: "A failed 1 != 2; B skipped needs dot", want: "A failed; B skipped"},
		"one is not there": {poor: "A passed; B skipped needs dot", lacked: "A", want: "A passed; B skipped"},
	}
	for name, c := range cases {
		c.tests, c.opts.Together = "A B", suite.File
		cases[name] = c
	}
	checkTwoRuns(t, cases)
}

// TestAGroupIsLookedAtWhenItsLastTestHasPassed, which says nothing of its worker.
func TestAGroupIsLookedAtWhenItsLastTestHasPassed(t *testing.T) {
	t.Parallel()
	all := []suite.Case{{ID: "f::A", File: "f", Name: "A"}, {ID: "f::B", File: "f", Name: "B"}}
	q, workers := suite.New(all, suite.Options{Together: suite.File}), []suite.Worker{{ID: "poor", Slots: 1}, {ID: "rich", Slots: 1}}
	q.SetWorkers(workers[:1])
	chunk, src := hand(t, q, start), suite.Source{Task: "t", Attempt: 1, Worker: "poor"}
	q.SetWorkers(workers)
	q.Listed(suite.List{By: "poor", Cases: all, Has: []string{"sh"}})
	q.Listed(suite.List{By: "rich", Cases: all, Has: []string{"sh", "dot"}})
	for at, record := range partRecords("go", "A skipped needs dot; B passed") {
		q.Next(start)
		q.Recorded(chunk.ID, src, at, []labmesh.TestCase{record}, start)
	}
	if next := hand(t, q, start); next.Worker != "rich" || len(next.Cases) != 2 {
		t.Errorf("%+v", next)
	}
	q.Stop("no time")
	if results, _ := q.Final(); results[1].Verdict != labmesh.TestPassed {
		t.Errorf("what it has done is lost: %+v", results[1])
	}
}
