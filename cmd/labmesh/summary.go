package main

import (
	"context"
	"fmt"
	"os"
	"path/filepath"

	"github.com/spf13/pflag"

	"github.com/labmesh/labmesh/report"
	suiterun "github.com/labmesh/labmesh/suite/run"
)

// summaryFlags say where a run is summed up for people who were not there.
type summaryFlags struct{ markdown, page string }

func (f *summaryFlags) bind(flags *pflag.FlagSet) {
	flags.Var((*reportFile)(&f.markdown), "summary", "sum up the run in this `FILE` as Markdown (default $"+stepSummary+", to which it is added)")
	flags.Var((*reportFile)(&f.page), "html", "sum up the run in this `FILE` as a page for browsers")
}

// wanted reports whether a summary goes anywhere.
func (f *summaryFlags) wanted(a *app) bool {
	return f.markdown != "" || f.page != "" || a.getenv(stepSummary) != "" || a.getenv(onGitHub) == "true" || a.getenv(onBuildkite) == "true"
}

// write puts a summary wherever it is wanted. What cannot be written is said, and changes nothing else. root is the directory that
// the files of the tests are in.
func (f *summaryFlags) write(a *app, run *report.Run, root string) {
	step, rest := a.getenv(stepSummary), "They are in the output of this step."
	if file := orElse(f.markdown, step); file != "" {
		how, text := os.O_TRUNC, run.Markdown()
		if file == step { // other commands of the step write there too
			how, text = os.O_APPEND, "\n"+text
		}
		if err := writeWith(file, how, text); err != nil {
			a.note("labmesh: no summary: %v", err)
		} else if file == step {
			rest = "They are in the summary of this job, or in the output of this step."
		}
	}
	if f.markdown == "" && a.getenv(onBuildkite) == "true" {
		if err := annotateBuild(a, run); err != nil {
			a.note("labmesh: no annotation: %v", err)
		}
	}
	if f.page != "" {
		if err := writeWith(f.page, os.O_TRUNC, string(run.Page())); err != nil {
			a.note("labmesh: no page: %v", err)
		}
	}
	if a.getenv(onGitHub) == "true" {
		for _, line := range run.Annotations(inRepository(a.getenv(workspace), root), rest) {
			a.workflowCommand(line)
		}
	}
}

func writeWith(file string, how int, text string) error {
	w, err := os.OpenFile(file, os.O_CREATE|os.O_WRONLY|how, 0o644)
	if err != nil {
		return err
	}
	if _, err = w.WriteString(text); err != nil {
		w.Close()
		return err
	}
	return w.Close()
}

// inRepository is a directory as seen from that of the repository; "" where it is not in there.
func inRepository(repository, dir string) string {
	at, err := filepath.Abs(dir)
	if err != nil {
		return ""
	}
	if at, err = filepath.Rel(repository, at); err != nil || !filepath.IsLocal(at) {
		return ""
	}
	return filepath.ToSlash(at)
}

// summarize sums up a suite, with what the ledger knows of its tests. verdict is how the command ends.
func (r *testRun) summarize(ctx context.Context, rep *suiterun.Report, verdict error) {
	if !r.f.told.wanted(r.a) {
		return
	}
	run := report.Run{
		Name: rep.Name, Numbers: suiteNumbers(rep), OK: verdict == nil, Counts: rep.Counts, Results: rep.Results, Errors: rep.Errors, Interrupted: rep.Interrupted,
		More: fmt.Sprintf(`labmesh sql "FROM test_results WHERE suite = '%s' AND verdict NOT IN ('passed', 'skipped')"`, rep.ID),
	}
	if verdict != nil && !rep.Interrupted {
		run.Text = verdict.Error()
	}
	if !rep.Interrupted { // who interrupts does not wait
		var err error
		if run.Past, err = pastOf(ctx, r.c, rep); err != nil {
			r.a.note("labmesh: which failures are new is not known: %v", err)
		}
	}
	r.f.told.write(r.a, &run, r.p.Root)
}
