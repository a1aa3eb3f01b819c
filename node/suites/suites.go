// Package suites runs suites of tests for the mesh. A suite is a task: it has an id, a state and a verdict, and when the
// node that runs it is lost another takes it up. The tests run in tasks of their own, which [run.Run] hands out.
//
// It knows nothing of the log or of HTTP: [Runner.Mesh] stands between.
package suites

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/dustin/go-humanize/english"

	"github.com/labmesh/labmesh"
	"github.com/labmesh/labmesh/api"
	"github.com/labmesh/labmesh/output"
	"github.com/labmesh/labmesh/suite"
	"github.com/labmesh/labmesh/suite/run"
	"github.com/labmesh/labmesh/worker"
)

// Result is the result of the task of a suite.
type Result struct {
	Suite   string       `json:"suite"`
	Counts  suite.Counts `json:"counts"`
	Errors  int          `json:"not_collected"`                 // files
	Files   []string     `json:"not_collected_files,omitempty"` // the first of them, which --last-failed goes by
	Stopped string       `json:"stopped,omitempty"`             // why it ended before its end
	Error   string       `json:"error,omitempty"`               // why there is no more to tell, as when nothing could be collected
}

// uncollectedBytesMax is for the names of files in a result. JSON may take six bytes for one.
const uncollectedBytesMax = labmesh.ResultBytesMax / 8

// What a suite prints while it runs.
const (
	progressLeast = 200 * time.Millisecond // between two lines of how far it is
	waitingEvery  = 10 * time.Second       // it says again why it waits: the log of a build server shows only some lines
	progressLines = 200                    // of them in the time that it has taken, at most: a long suite says less often how far it is
)

// Mesh is what the task of a suite needs of a mesh.
type Mesh interface {
	run.Mesh
	Files
}

// Files are those that attempts have left.
type Files interface {
	ArtifactsOf(ctx context.Context, id labmesh.TaskID, attempt int) (api.Artifacts, error)
	ArtifactOf(ctx context.Context, id labmesh.TaskID, attempt int, path string) (io.ReadCloser, error)
}

// Runner runs tasks of kind [labmesh.Suite].
type Runner struct {
	// Mesh is the mesh as whoever submitted t may use it, until done is called.
	Mesh func(t *labmesh.Task) (mesh Mesh, done func(), err error)
}

var _ worker.Runner = (*Runner)(nil)

// Run runs a suite to its end. When the node stops, or another one has the suite, it leaves the tests as they are.
func (r *Runner) Run(ctx context.Context, a worker.Attempt) labmesh.Outcome {
	cfg, err := run.ParseJob(a.Task.Spec.Config, a.Task.Spec.Name)
	if err != nil {
		return labmesh.Outcome{Cause: labmesh.CauseConfig, Error: err.Error()}
	}
	mesh, done, err := r.Mesh(&a.Task)
	if err != nil {
		return labmesh.Outcome{Cause: labmesh.CauseConfig, Error: err.Error()}
	}
	defer done()
	leave := make(chan struct{})
	wanted, cancel := context.WithCancel(context.WithoutCancel(ctx))
	defer cancel()
	defer context.AfterFunc(ctx, func() {
		if cause, _, _ := worker.Stopped(ctx); cause == labmesh.CauseWorkerLost {
			close(leave)
		} else {
			cancel()
		}
	})()
	said := &log{out: a.Output, began: time.Now()}
	cfg.By = a.Task.By
	cfg.Mesh, cfg.Attempt, cfg.Leave, cfg.Note, cfg.Show = mesh, a.Number, leave, said.note, said.show
	rep, err := run.Run(wanted, cfg)
	if err == nil && rep.OK() && cfg.Framework == run.Pytest {
		var unread error
		if rep.LowCoverage, unread = lowCoverage(ctx, mesh, rep.Ran); unread != nil && cfg.Outputs {
			err = context.Cause(ctx) // one that is stopped now has not passed
			said.note("labmesh: the mesh does not know whether coverage was required, and reached: %v", unread)
		}
	}
	if cause, message, stopped := worker.Stopped(ctx); stopped && cause == labmesh.CauseWorkerLost {
		return labmesh.Outcome{Cause: cause, Error: message}
	}
	o := outcome(ctx, rep, err) // with the time of this attempt; the report has that of all
	if at := slices.IndexFunc(a.Task.History, func(one labmesh.Attempt) bool { return !one.Started.IsZero() }); at >= 0 {
		before := max(a.Task.Assigned.Sub(a.Task.History[at].Started), 0) // both are by the clock of the mesh
		rep.Began, rep.Took = rep.Began.Add(-before), rep.Took+before
	}
	if kept := keep(a.Keep(), rep); worker.DiskFull(kept) && ctx.Err() == nil {
		return labmesh.Outcome{Cause: labmesh.CauseDisk, Error: "keep the report: " + kept.Error()} // the next attempt makes it from the ledger
	} else if kept != nil {
		said.note("labmesh: the report could not be kept: %v", kept)
	}
	return o
}

// outcome is how the task of a suite ends.
func outcome(ctx context.Context, rep *run.Report, err error) labmesh.Outcome {
	ran := rep.Counts.Total > 0 && !rep.OnlySkippedFiles() && !rep.NoneChosen() || rep.Spared
	o := labmesh.Outcome{OK: err == nil && rep.OK() && ran && rep.LowCoverage == "", Cause: labmesh.CauseTests, Seconds: rep.Took.Seconds()}
	result := Result{Suite: rep.ID, Counts: rep.Counts, Errors: len(rep.Errors), Stopped: rep.Stopped}
	size := 0
	for _, e := range rep.Errors {
		if size += len(e.File) + len(`"",`); size <= uncollectedBytesMax {
			result.Files = append(result.Files, e.File)
		}
	}
	if err != nil {
		result.Error = err.Error()
	}
	o.Result, _ = json.Marshal(result) // it is made of numbers and texts
	cause, message, stopped := worker.Stopped(ctx)
	switch {
	case o.OK:
		o.Cause = ""
	case stopped:
		o.Cause, o.Error = cause, message
	case err != nil:
		o.Error = err.Error()
	case rep.Counts.Total == 0 && len(rep.Errors) == 0 || rep.NoneChosen():
		o.Error = "no tests were found: check the paths and the selection"
	case rep.OnlySkippedFiles():
		o.Error = "no tests ran: each file skipped itself"
	case rep.LowCoverage != "":
		o.Error = "coverage: " + rep.LowCoverage
	default:
		var wrong []string
		if rep.Counts.Bad > 0 || len(rep.Errors) == 0 {
			wrong = append(wrong, fmt.Sprintf("%d of %d tests failed", rep.Counts.Bad, rep.Counts.Total))
		}
		if n := len(rep.Errors); n > 0 {
			wrong = append(wrong, english.Plural(n, "file", "")+" could not be collected")
		}
		o.Error = strings.Join(wrong, ", ")
		if rep.Stopped != "" {
			o.Error += "; " + rep.Stopped
		}
	}
	return o
}

// keep writes what whoever asks for the suite gets.
func keep(dir string, rep *run.Report) error {
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return err
	}
	var xml bytes.Buffer
	writes := make(chan error)
	go func() { writes <- rep.JUnit().WriteJUnit(&xml) }()
	data, err := rep.Encode()
	written := <-writes
	if err != nil {
		return fmt.Errorf("encode the report: %w", err)
	}
	return errors.Join(written,
		os.WriteFile(filepath.Join(dir, path.Base(api.SuiteReportPath)), data, 0o600),
		os.WriteFile(filepath.Join(dir, path.Base(api.SuiteJUnitPath)), xml.Bytes(), 0o600))
}

// log is what a suite prints: to stderr what people read, to stdout a [run.Progress] as JSON on a line now and then.
type log struct {
	out   *output.Output
	began time.Time
	last  time.Time // of a progress
	text  string
	said  time.Time // when that was written
	named int
}

func (l *log) note(format string, args ...any) {
	l.out.Write(output.Stderr, fmt.Appendf(nil, format+"\n", args...))
}

func (l *log) show(p run.Progress) {
	p.Failures(&l.named, func(what, id string) { l.note("%s %s", what, id) })
	now := time.Now()
	if !p.Final && now.Sub(l.last) < max(progressLeast, now.Sub(l.began)/progressLines) {
		return
	}
	l.last = now
	again := p.Waiting != "" && now.Sub(l.said) >= waitingEvery
	if text, err := json.Marshal(p); err == nil && (string(text) != l.text || again) {
		l.text, l.said = string(text), now
		l.out.Write(output.Stdout, append(text, '\n'))
	}
}
