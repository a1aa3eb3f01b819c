// Package report tells what came of a run of tests to people who were not there: as Markdown, as a page of HTML, and as
// annotations of GitHub Actions. What tests print is text in all of them, whatever it holds.
package report

import (
	"cmp"
	"slices"

	"github.com/dustin/go-humanize"
	"github.com/dustin/go-humanize/english"

	"github.com/labmesh/labmesh"
	"github.com/labmesh/labmesh/suite"
)

// Run is a run of tests that has ended.
type Run struct {
	Name    string // of the suite
	Numbers string // how many passed, how long it took and the like, in a line
	More    string // a command that shows what is left out here
	OK      bool
	Tasks   bool   // it was of tasks, and not of tests
	Text    string // what else there is to show, as on a terminal: a table of results

	Counts      suite.Counts
	Results     []suite.Result
	Errors      []suite.CollectError
	Interrupted bool

	Past map[Test]Past // what earlier runs say; nil where nobody knows

	sorted []fault // by the first that asks for them
}

// Test is a test as the ledger names it.
type Test struct{ File, Name, Params string }

// Past is what earlier runs say of a test.
type Past struct {
	Runs    int
	Flaky   int     // runs in which it was flaky
	Failing int     // the newest runs in a row that failed
	Median  float64 // seconds that it took when it did not fail
	Longest float64
}

// Mark says what is known of a failure.
type Mark string

// The marks, in the order in which failures are told.
const (
	Uncollected   Mark = "Not collected"
	Failed        Mark = "Failed" // nothing is known of earlier runs
	New           Mark = "New"
	KnownFlaky    Mark = "Known flaky"
	FailingBefore Mark = "Failing before"
	Quarantined   Mark = "In quarantine, not counted"
)

// failingForGood is how many failures in a row a flaky test does not explain.
const failingForGood = 3

// mark is what is known of a test that failed.
func (r *Run) mark(res *suite.Result) Mark {
	past := r.past(res)
	switch {
	case res.Case.Quarantined:
		return Quarantined
	case r.Past == nil:
		return Failed
	case past.Flaky > 0 && past.Failing < failingForGood:
		return KnownFlaky
	case past.Failing > 0:
		return FailingBefore
	}
	return New
}

func (r *Run) past(res *suite.Result) Past {
	return r.Past[Test{res.Case.File, res.Case.Name, res.Case.Params}]
}

// fault is a cause of failures, and what is known of them.
type fault struct {
	suite.Fault
	mark Mark
}

// faults are the failures by what they say: in the order of the marks, and those of most tests first.
func (r *Run) faults() []fault {
	if r.sorted != nil {
		return r.sorted
	}
	for _, mark := range []Mark{Uncollected, Failed, New, KnownFlaky, FailingBefore, Quarantined} {
		var list []suite.Fault
		if mark == Uncollected {
			list = suite.Uncollected(r.Errors)
		} else {
			list = suite.Faults(r.Results, func(res *suite.Result) bool { return res.Verdict.Bad() && r.mark(res) == mark })
		}
		slices.SortStableFunc(list, func(a, b suite.Fault) int { return cmp.Compare(len(b.Cases), len(a.Cases)) })
		for _, f := range list {
			r.sorted = append(r.sorted, fault{f, mark})
		}
	}
	return r.sorted
}

// Verdict is how the run ended, in a sentence.
func (r *Run) Verdict() string {
	c, passed := r.Counts, " passed"
	if r.Tasks {
		passed = " completed"
	}
	uncollected := english.Plural(len(r.Errors), "file", "") + " could not be collected"
	var text string
	switch {
	case c.Bad > 0:
		text = r.some(c.Bad) + " failed" + r.news()
		if len(r.Errors) > 0 {
			text += "; " + uncollected
		}
	case len(r.Errors) > 0:
		text = uncollected
	case c.Total == 0:
		text = "No " + r.noun() + " ran"
	case c.NotRun > 0:
		text = r.some(c.NotRun) + " did not run"
	case !r.OK && !r.Interrupted: // by a gate on speed or coverage
		text = "The run failed, though no " + r.noun() + " did"
	case c.Quarantined > 0:
		text = r.some(c.Passed) + passed + ", and failures in quarantine do not count"
	case c.Passed == c.Total:
		text = english.Plural(c.Total, r.noun(), "") + passed
	default:
		text = r.some(c.Passed) + passed + ", none failed"
	}
	if r.Interrupted {
		text = "Interrupted: " + text
	}
	return text
}

func (r *Run) noun() string {
	if r.Tasks {
		return "task"
	}
	return "test"
}

// some is so many of all, in words.
func (r *Run) some(n int) string {
	return humanize.Comma(int64(n)) + " of " + english.Plural(r.Counts.Total, r.noun(), "")
}

// news says how many of the failures are new.
func (r *Run) news() string {
	if r.Past == nil {
		return ""
	}
	fresh := 0
	for i := range r.Results {
		if res := &r.Results[i]; res.Bad() && r.mark(res) == New {
			fresh++
		}
	}
	switch {
	case fresh == 0:
		return ", but not for the first time"
	case fresh == r.Counts.Bad && fresh > 1:
		return ", all of them new"
	case fresh == r.Counts.Bad:
		return ", which is new"
	}
	return ", " + humanize.Comma(int64(fresh)) + " of them new"
}

// Bounds on what is told of times.
const (
	timesMax    = 10
	slowLeast   = 0.1 // seconds: faster tests are not slow
	slowerRuns  = 5   // earlier runs that it takes to say that a test got slower
	slowerTimes = 1.5
	slowerLeast = 0.5 // seconds
)

// timing is how long a test took.
type timing struct {
	Name    string
	Seconds float64
	Past    Past
}

// slowest are the tests that took longest, and those that took clearly longer than in any of their earlier runs.
func (r *Run) slowest() (slowest, slower []timing) {
	for i := range r.Results {
		res := &r.Results[i]
		t := timing{res.Case.ID, res.Last().Seconds, r.past(res)}
		if res.Verdict == "" || res.Verdict == labmesh.TestSkipped || t.Seconds < slowLeast {
			continue
		}
		slowest = append(slowest, t)
		if !res.Verdict.Bad() && t.Past.Runs >= slowerRuns && t.Seconds > t.Past.Longest && t.Seconds > slowerTimes*t.Past.Median && t.Seconds-t.Past.Median > slowerLeast {
			slower = append(slower, t)
		}
	}
	slices.SortStableFunc(slowest, func(a, b timing) int { return cmp.Compare(b.Seconds, a.Seconds) })
	slices.SortStableFunc(slower, func(a, b timing) int { return cmp.Compare(b.Seconds-b.Past.Median, a.Seconds-a.Past.Median) })
	slowest, slower = slowest[:min(len(slowest), timesMax)], slower[:min(len(slower), timesMax)]
	for _, list := range [][]timing{slowest, slower} {
		for i := range list {
			list[i].Name = line(list[i].Name, nameMax)
		}
	}
	return slowest, slower
}
