package suite

import (
	"cmp"
	"regexp"

	"github.com/labmesh/labmesh"
	"github.com/labmesh/labmesh/estimate"
	"github.com/labmesh/labmesh/junit"
)

// Case is one test case of a suite, or a whole file of them.
type Case struct {
	ID     string // how its framework calls it
	File   string
	Name   string
	Params string
	// Seconds is how long it is thought to take at speed 1; 0 when nobody knows.
	Seconds float64
	// Start is how long it is thought to take at speed 1 until the first case of its file begins, in each chunk that has some of
	// them; 0 when nobody knows. It counts where [Options.Start] is given.
	Start float64
	// Whole says that it is a file which is run as one: which cases are in it is known afterwards.
	Whole bool
	// Quarantined says that its failures are shown, and not counted.
	Quarantined bool
	// Skipped is why it is not to be run: a file that skipped itself while it was collected. "" for all others.
	Skipped string
	// Marked says that a mark skips it on the worker that collected it.
	Marked bool `json:"-"`
	// Excused says that a mark expects it to fail there.
	Excused bool `json:"-"`
	Signs
	// Tie is the same, and not 0, for files that are one where files are kept together.
	Tie int `json:"-"`
	// Home is the worker that collected it, "" when nobody knows.
	Home labmesh.WorkerID
}

// Signs are what the text of the file of a case suggests.
type Signs struct {
	// Steady says that its file seems to draw no numbers: a small one in its name is the same in each interpreter of a machine.
	Steady bool `json:"-"`
	// Leaves says that it seems to leave state behind, on which later cases of its file may rely.
	Leaves bool
	// Chained says that cases of its file seem to read what earlier ones have left. Such a file is not parted.
	Chained bool `json:"-"`
	// Joins is the first file of a chain over several that its own is in, or "".
	Joins string `json:"-"`
	// Races says that the race detector is to see the cases of its file side by side. Such a file is not parted either.
	Races bool `json:"-"`
	// Single says that its file seems to use what a machine has once, such as a database, or to run all its tests each time. Nor is that parted.
	Single bool `json:"-"`
	// Quick says that nothing in the text of its file suggests a long run. Such a file is parted only by its own times.
	Quick bool `json:"-"`
	// Slow says that much in it does. Such a file is parted before any time is known, also beside others.
	Slow bool `json:"-"`
	// Checked says that its file has a check at its end, which is made only where all cases have passed.
	Checked bool `json:"-"`
	// Watch says what seems to check it later. It runs again where its chunk breaks off before that.
	Watch labmesh.Watch `json:"-"`
}

// lead is the file that stands for that of the case, and for all that are chained to it.
func (c *Case) lead() string { return cmp.Or(c.Joins, c.File) }

// work is what a case and the records of its runs have in common.
func (c *Case) work() estimate.Work { return work(c.File, c.Name, c.Params) }

func work(file, name, params string) estimate.Work {
	return estimate.Work{Group: file, Name: name, Variant: params}
}

var laterRun = regexp.MustCompile(` \(run \d+\)$`)

// FirstRun is the name of a Python test, from that of any of its runs in one interpreter.
func FirstRun(name string) string { return laterRun.ReplaceAllString(name, "") }

// Worker is a worker that fits the suite and takes work.
type Worker struct {
	ID    labmesh.WorkerID
	Host  string // the name of its machine
	Slots int
	// Taken is how many of the slots have tasks that are not of the suite.
	Taken int
	// Hoped says that none is free: one is counted on, since tasks come and go there.
	Hoped bool
	// Speed is how fast it was in earlier runs, 1 being the middle; 0 when nobody knows.
	Speed float64
	// Gauged is how fast its machine was when it was measured, against a reference; 0 when it was not.
	Gauged float64
	// Traits are what any test may be for: its platform and its devices.
	Traits []string
	Memory Memory

	Collects bool // it is yet to say which cases it has
}

// Memory is that of a worker in GiB, and that of its largest GPU. What is 0 is not known.
type Memory struct{ Host, Device float64 }

// Options say how a suite is run.
type Options struct {
	Retries  int     // how often a case that failed is tried again
	FailFast bool    // stop at the first case that failed for good
	MaxFail  int     // stop when so many have; 0 for any number
	Parallel int     // chunks under way at the same time, at most; 0 for as many as there are slots
	Overhead float64 // seconds that a chunk takes besides its cases, until it is known; 0 for a usual one
	Start    float64 // seconds that each file of a chunk takes before its first case, where nobody knows; 0 where files have no start of their own

	// Collection is how many seconds it took to collect the cases. A chunk that began before they were known is ready after that.
	Collection float64

	// Setups are the seconds that files, and classes as file::Class, take to set up and tear down in each interpreter that runs some of their cases.
	Setups map[string]float64

	// Built are the workers on which Go packages ran last.
	Built map[string]labmesh.WorkerID
	// Compile is how many seconds longer a Go package takes on a worker, since that has never built it. Nil where nobody knows.
	Compile func(file string, on labmesh.WorkerID) float64

	// Starts are the programs that files or Go packages name, and that the submitter has. Their tests may fail in any way without one.
	Starts map[string][]string

	// OneByOne says that a command is run for each file alone: a chunk of several saves no start.
	OneByOne bool
	// Batched says that it is run once for all files of a chunk. The time of each has a part of that start.
	Batched bool
	// Wider says that it may run files that it is not given, and that its report has each test under the file that was run. Other
	// reports may name the file that defines a test, and tests of one name there may be several.
	Wider bool
	// Divisible says that chunks under way can give back cases that they have not begun.
	Divisible bool

	// Quarantined tells of cases that were not known before they ran; nil for none.
	Quarantined func(id string) bool
	// Wanted tells whether a case of a [List] is to run; nil for all.
	Wanted func(Case) bool
	// Together is what is never split over chunks, for tests that build on one another; "" where all may be.
	Together Unit
}

// ChunkID names a chunk within its queue.
type ChunkID int

// Chunk is some cases for one worker to run one after the other.
type Chunk struct {
	ID      ChunkID
	Worker  labmesh.WorkerID
	Cases   []Case // in the order in which they were collected
	Try     int    // 1 for the first run of its cases
	Seconds float64
	Placed  bool // its cases are to be found by their places where there are none of their names
	Large   bool // a task has no room for their names: it is to begin with [Nothing], and an order to extend it follows
}

// Order is what is to be done: hand out a chunk, take one back, or have one give back cases or run more of them.
type Order struct {
	Start    *Chunk
	Withdraw ChunkID  // when Start is nil
	Why      string   // of a withdrawal
	Release  ChunkID  // when there is neither; [Queue.Released] is to be told what came of it
	Extend   ChunkID  // when there is none of these; [Queue.Extended] is to be told
	Watch    ChunkID  // is asked as for a Release; only an answer that is not empty is for [Queue.Released]
	Cases    []string // their ids: cases to give back, or to run after all that it has
}

// End is how a chunk ended.
type End struct {
	OK      bool
	Started bool // it ran
	Cause   labmesh.Cause
	Error   string
	Absent  []string // cases, by their ids, that it left because there are none of these names where it ran
	// MoreAbsent says that it had no room to name all of these: then all that it left count as such.
	MoreAbsent bool
	// Void says that the cases which have not failed in it, and those in quarantine, are to run again.
	Void bool
	// Cut says that its program was lost or interrupted, so that no check at its end was heard.
	Cut bool
}

// Source says where a record comes from.
type Source struct {
	Task    labmesh.TaskID   `json:"task_id"`
	Attempt int              `json:"attempt"`
	Worker  labmesh.WorkerID `json:"worker_id"`
}

// Run is one run of a case.
type Run struct {
	labmesh.TestCase
	Source
	Properties []junit.Property `json:"properties,omitempty"` // that the test has recorded

	undone string // see [undone.of]
	within []want // that its own reason does not tell: see [failedSubs.wants] and [machine.unstarted]
	wanted *wanted
}

// runOf is the run of which a record tells.
func runOf(tc labmesh.TestCase, src Source) Run {
	run := Run{TestCase: tc, Source: src}
	run.Message, run.Properties = junit.CutAppendix(tc.Message)
	if tc.Verdict.Bad() && tc.Framework != "junit" { // what it printed is in its message; of a command the report has told
		run.Properties = junit.WithAttachments(run.Properties, run.Message)
	}
	return run
}

// Result is what became of a case. Verdict is "" while there is none: the case did not run.
type Result struct {
	Case    Case
	Verdict labmesh.TestVerdict
	Runs    []Run // in their order, but for the last one: it gave the verdict
	Flaky   bool  // it passed, after it had failed
	// Left are the runs after which it was given to other workers: skips, and failures for what a machine lacks.
	Left []Run `json:"-"`
	// Missed is a worker that went away, and might have run a case which is skipped.
	Missed labmesh.WorkerID `json:"-"`
	// Uncalled says that a command ran it though it was given other files.
	Uncalled bool `json:"-"`
}

// Bad reports whether the result makes the suite fail.
func (r *Result) Bad() bool { return r.Verdict.Bad() && !r.Case.Quarantined }

// Last is the run that gave the verdict.
func (r *Result) Last() Run {
	if len(r.Runs) == 0 {
		return Run{}
	}
	return r.Runs[len(r.Runs)-1]
}

// Counts is a suite in numbers. Every case is in exactly one of Passed to NotRun.
type Counts struct {
	Total    int `json:"total"`
	Passed   int `json:"passed"`
	Failed   int `json:"failed"`
	Errors   int `json:"errors"`
	Crashed  int `json:"crashed"`
	Timeouts int `json:"timeouts"`
	Skipped  int `json:"skipped"`
	XFailed  int `json:"xfailed"`
	XPassed  int `json:"xpassed"`
	NotRun   int `json:"not_run"`

	Flaky       int `json:"flaky"`       // passed, after they had failed
	Quarantined int `json:"quarantined"` // failed, and do not count
	Bad         int `json:"bad"`         // make the suite fail

	Deselected int `json:"deselected,omitempty"` // by pytest, as for -k: they are no cases, and not in Total
}

// Done is how many have a verdict.
func (c Counts) Done() int { return c.Total - c.NotRun }

func (c *Counts) add(r *Result, sign int) {
	c.Total += sign
	switch r.Verdict {
	case labmesh.TestPassed:
		c.Passed += sign
	case labmesh.TestFailed:
		c.Failed += sign
	case labmesh.TestCrashed:
		c.Crashed += sign
	case labmesh.TestTimeout:
		c.Timeouts += sign
	case labmesh.TestSkipped:
		c.Skipped += sign
	case labmesh.TestXFailed:
		c.XFailed += sign
	case labmesh.TestXPassed:
		c.XPassed += sign
	case "":
		c.NotRun += sign
	default:
		c.Errors += sign
	}
	switch {
	case r.Flaky:
		c.Flaky += sign
	case r.Bad():
		c.Bad += sign
	case r.Verdict.Bad():
		c.Quarantined += sign
	}
}

// Unit is a part of a suite whose tests may belong together.
type Unit string

// Chain names the cases that one is to keep its place among; "" where it has none. The zero Unit goes by what was guessed.
func (u Unit) Chain(c *Case) string {
	switch {
	case u != "":
		return u.of(*c)
	case c.Chained:
		return c.lead()
	}
	return ""
}

// The units.
const (
	Class Unit = "class" // and the tests of a file that are in none
	File  Unit = "file"
)
