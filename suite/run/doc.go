// Package run runs a suite of tests on a mesh, from the cases that a worker
// collects to the last verdict: it does what a [suite.Queue] decides, as tasks,
// and tells the queue what the mesh says of them.
//
// Nothing but the tasks and the ledger is kept for it anywhere, and it survives what the mesh does: it
// follows the events of a node, takes them up again where they broke off, and
// where some were missed it asks for the tasks and reads the ledger.
package run

import (
	"cmp"
	"context"
	"io"
	"slices"
	"strings"
	"time"

	"github.com/labmesh/labmesh"
	"github.com/labmesh/labmesh/api"
	"github.com/labmesh/labmesh/suite"
)

// Mesh is what a suite needs of a mesh. [labmesh/client.Client] is one.
type Mesh interface {
	Submit(context.Context, labmesh.Spec) (api.SubmitReply, error)
	Cancel(ctx context.Context, id labmesh.TaskID, reason string) (api.CancelReply, error)
	Release(ctx context.Context, id labmesh.TaskID, cases []string) (api.ReleaseReply, error)
	Extend(ctx context.Context, id labmesh.TaskID, req api.ExtendRequest) (api.ExtendReply, error)
	// Collected reads the list of all cases from a task that runs a share of them, once it has collected them.
	Collected(ctx context.Context, id labmesh.TaskID) (io.ReadCloser, error)
	Task(context.Context, labmesh.TaskID) (api.TaskDetail, error)
	Why(context.Context, labmesh.TaskID) (api.Why, error)
	Workers(context.Context) ([]api.WorkerSummary, error)
	Worker(context.Context, labmesh.WorkerID) (api.Worker, error)
	Query(context.Context, api.QueryRequest) (api.QueryReply, error)
	Artifact(ctx context.Context, id labmesh.TaskID, path string) (io.ReadCloser, error)
	// Feed calls each with every event from when it was opened, and opened
	// whenever it is, saying whether events may have been missed before that. It blocks until ctx ends.
	Feed(ctx context.Context, opened func(gap bool), each func(api.Event) error) error
}

// Config says what to run, and how. Mesh, ID and Framework must be set.
type Config struct {
	Mesh Mesh
	ID   string // of this run of the suite: a label of all its tasks, and part of their ids
	Name string // for people
	// Attempt counts the runs of a suite that goes on after its node was lost: from the second on it takes up what the
	// ledger has of those before.
	Attempt int
	// Leave ends the run when it is done, and leaves the tasks as they are: another attempt takes them up. nil for never.
	Leave <-chan struct{}
	Tests
	Choice

	// Task is what all tasks have in common: bundle, requirements, priority,
	// labels, environment, limits.
	Task        labmesh.Spec
	CaseTimeout time.Duration // 0 for none
	Retries     int
	FailFast    bool
	MaxFail     int  // failures, after which it stops; 0 for none
	CollectOnly bool // run nothing
	Shards      suite.Shards
	Together    suite.Unit        // what one interpreter runs in its order; "" for none
	Quarantine  *suite.Quarantine // nil for none

	// Show is told how far it is, a few times a second and at the end; nil for nobody.
	Show func(Progress)
	// Note says something to people; nil for nobody.
	Note func(format string, args ...any)
	// Patience is how long the mesh may be out of reach; 0 for a usual time.
	Patience time.Duration
}

// Tests says which tests a suite has.
type Tests struct {
	Framework Framework `json:"framework"`
	Paths     []string  `json:"paths,omitempty"`   // from the root of the bundle, for the frameworks that collect
	Select    []string  `json:"select,omitempty"`  // arguments that choose cases: for the collection, and for what Go runs within a test
	Args      []string  `json:"args,omitempty"`    // arguments for the framework
	Command   []string  `json:"command,omitempty"` // of the framework command
	Files     []string  `json:"files,omitempty"`   // for it
	// TestFiles is how many files with tests there are, as far as is known; one with many counts as several. Where there are some, workers begin
	// with a part of the suite each, and the first of them to know them says which cases there are.
	TestFiles int `json:"test_files,omitempty"`
	// Imports are the modules of Python that the project seems to import from others, in small letters. Workers are compared by them.
	Imports []string `json:"imports,omitempty"`
	// Programs are those that it seems to look for on PATH, for the same.
	Programs []string `json:"programs,omitempty"`
	// Starts is [suite.Options.Starts].
	Starts map[string][]string `json:"starts,omitempty"`
	// Outputs says that what tests write or cover is wanted. A chunk that breaks off loses that, so its tests run again, except for failures that count.
	Outputs bool `json:"outputs,omitempty"`
}

// Framework is what runs the cases.
type Framework string

// The frameworks.
const (
	Pytest   Framework = "pytest"
	Unittest Framework = "unittest"
	Go       Framework = "go"
	Command  Framework = "command" // whatever writes JUnit XML
)

// Frameworks lists all frameworks.
func Frameworks() []Framework { return []Framework{Pytest, Unittest, Go, Command} }

// tools are what a worker must have.
func (f Framework) tools() []string {
	switch f {
	case Pytest:
		return []string{"pytest"}
	case Unittest:
		return []string{"python3"}
	case Go:
		return []string{"go"}
	}
	return nil
}

// Progress is how far a run is.
type Progress struct {
	Collecting  bool          `json:"collecting,omitempty"`
	Waiting     string        `json:"waiting,omitempty"` // why nothing runs, "" when something does or all has
	Counts      suite.Counts  `json:"counts"`
	Chunks      int           `json:"chunks"`            // that run
	Workers     int           `json:"workers"`           // that run one
	Stalled     string        `json:"stalled,omitempty"` // the case that a chunk has been at for long
	ETA         time.Duration `json:"eta,omitempty"`     // until the end, 0 when nobody knows
	Failed      []string      `json:"-"`                 // ids of cases that failed for good since the last time
	Flaky       []string      `json:"-"`                 // … that passed after they had failed
	Quarantined []string      `json:"-"`                 // … that failed in quarantine
	Final       bool          `json:"final,omitempty"`
}

// Report is what came of a run.
type Report struct {
	ID          string
	Name        string
	Framework   Framework
	Began       time.Time
	Took        time.Duration // from the first submit to the last verdict
	Results     []suite.Result
	Counts      suite.Counts
	Errors      []suite.CollectError // what could not be collected
	Collection  labmesh.TaskID       // the task that did nothing but collect, "" where a chunk told the cases
	Stopped     string               // why it ended before its end, "" when it did not
	Interrupted bool
	LowCoverage string   // why the tests have not covered enough, by the node that ran the suite; "" where they have, or it does not know
	Part        bool     // one of several parts of the suite was asked for
	Spared      bool     // the suite has tests, and none is in the part that was asked for
	Unrun       []string `json:",omitempty"` // see [suite.List]
	Had         []string `json:",omitempty"` // see [suite.Had]
	Chunks      int
	Workers     map[labmesh.WorkerID]Share
	History     int   // cases whose time was known before
	Ran         []Ran // in the order in which they were handed out
}

// Ran is a chunk that ran. What its tests wrote and the task of the suite asks for is to be had as the files of that attempt.
type Ran struct {
	suite.Source
	Chunk suite.ChunkID
	Error string // why what it left could not be taken in, or it broke off; "" when neither

	void bool // its files are lost, and its tests run again but for failures that stand
}

// Share is what one worker did.
type Share struct {
	Hostname string  `json:"hostname"`
	Chunks   int     `json:"chunks"`
	Cases    int     `json:"cases"`
	Seconds  float64 `json:"seconds"` // in cases
}

// JUnit is the report for a JUnit file.
func (r *Report) JUnit() suite.Report {
	return suite.Report{
		Name: r.Name, ID: r.ID, Started: r.Began, Results: r.Results, Errors: r.Errors,
		Host: func(id labmesh.WorkerID) string { return cmp.Or(r.Workers[id].Hostname, string(id)) },
	}
}

// OK reports whether the tests of the suite passed.
func (r *Report) OK() bool {
	return r.Counts.Bad == 0 && len(r.Errors) == 0 && r.Stopped == "" && r.Counts.NotRun == 0
}

// OnlySkippedFiles reports whether each file of a whole suite has skipped itself: pytest then ends as if it had found no tests.
// It does not where it was told to end with 0 before it had any.
func (r *Report) OnlySkippedFiles() bool {
	return r.Framework == Pytest && !r.Part && r.OK() && len(r.Results) > 0 &&
		!slices.ContainsFunc(r.Results, func(one suite.Result) bool {
			return one.Case.Skipped == "" || strings.HasPrefix(one.Case.Skipped, "pytest.exit: ")
		})
}

// NoneChosen reports whether the command of a whole suite has failed since it had no test to run: see [suite.NoneChosen].
func (r *Report) NoneChosen() bool {
	return r.Framework == Command && !r.Part && r.OK() && suite.NoneChosen(r.Results)
}
