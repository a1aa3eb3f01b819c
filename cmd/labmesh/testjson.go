package main

import (
	"io"
	"time"

	"github.com/labmesh/labmesh"
	"github.com/labmesh/labmesh/junit"
	"github.com/labmesh/labmesh/suite"
	suiterun "github.com/labmesh/labmesh/suite/run"
)

// The report of a suite as JSON.
type (
	suiteReport struct {
		Suite     string                              `json:"suite"`
		Name      string                              `json:"name"`
		Framework suiterun.Framework                  `json:"framework"`
		OK        bool                                `json:"ok"`
		Began     time.Time                           `json:"began"`
		Seconds   float64                             `json:"seconds"`
		Stopped   string                              `json:"stopped,omitempty"`
		Counts    suite.Counts                        `json:"counts"`
		Chunks    int                                 `json:"chunks"`
		Known     int                                 `json:"known_times"` // cases whose time was known before
		Workers   map[labmesh.WorkerID]suiterun.Share `json:"workers"`
		Errors    []suite.CollectError                `json:"collection_errors"`
		Cases     []suiteCase                         `json:"cases"`
		Coverage  *float64                            `json:"coverage_percent,omitempty"` // of Go's statements, where it was asked
		Warnings  []string                            `json:"warnings,omitempty"`         // with --show warnings
		Artifacts []brought                           `json:"artifacts,omitempty"`        // with --artifact
	}
	suiteCase struct {
		ID          string              `json:"id"`
		File        string              `json:"file"`
		Name        string              `json:"name"`
		Params      string              `json:"parameters,omitempty"`
		Verdict     labmesh.TestVerdict `json:"verdict"` // "" when it did not run
		Flaky       bool                `json:"flaky,omitempty"`
		Quarantined bool                `json:"quarantined,omitempty"`
		Seconds     float64             `json:"seconds"`
		Runs        []suiteRun          `json:"runs"`
	}
	suiteRun struct {
		Try     int                 `json:"try"`
		Verdict labmesh.TestVerdict `json:"verdict"`
		Seconds float64             `json:"seconds"`
		Message string              `json:"message,omitempty"`
		Log     string              `json:"log_ref,omitempty"`
		suite.Source
		Properties []junit.Property `json:"properties,omitempty"`
	}
)

func suiteJSON(rep *suiterun.Report) suiteReport {
	out := suiteReport{
		Suite: rep.ID, Name: rep.Name, Framework: rep.Framework, Began: rep.Began.UTC(), Seconds: rep.Took.Seconds(), Stopped: rep.Stopped,
		Counts: rep.Counts, Chunks: rep.Chunks, Known: rep.History, Workers: rep.Workers, Errors: rep.Errors, Cases: make([]suiteCase, 0, len(rep.Results)),
	}
	if out.Errors == nil {
		out.Errors = []suite.CollectError{}
	}
	for _, r := range rep.Results {
		c := suiteCase{
			ID: r.Case.ID, File: r.Case.File, Name: r.Case.Name, Params: r.Case.Params, Verdict: r.Verdict, Flaky: r.Flaky,
			Quarantined: r.Case.Quarantined, Seconds: r.Last().Seconds, Runs: make([]suiteRun, 0, len(r.Runs)),
		}
		for _, one := range r.Runs {
			c.Runs = append(c.Runs, suiteRun{one.Try, one.Verdict, one.Seconds, one.Message, one.Log, one.Source, one.Properties})
		}
		out.Cases = append(out.Cases, c)
	}
	return out
}

// writeSuiteJUnit writes the whole suite as one JUnit file.
func writeSuiteJUnit(a *app, file string, rep *suiterun.Report, p testPlan) error {
	r := rep.JUnit()
	if rep.Framework == suiterun.Go {
		r.Package = p.Imports()
	}
	if a.getenv("GITLAB_CI") == "true" {
		return saveJUnit(file, func(w io.Writer) error { return writeForGitLab(r, w) })
	}
	return saveJUnit(file, r.WriteJUnit)
}
