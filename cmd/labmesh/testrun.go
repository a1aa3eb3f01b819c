package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"path/filepath"
	"slices"
	"sync"

	"github.com/dustin/go-humanize/english"

	"github.com/labmesh/labmesh"
	"github.com/labmesh/labmesh/api"
	"github.com/labmesh/labmesh/client"
	"github.com/labmesh/labmesh/cmd/labmesh/detect"
	"github.com/labmesh/labmesh/suite"
	suiterun "github.com/labmesh/labmesh/suite/run"
)

// testRun is one suite of `labmesh test`.
type testRun struct {
	a      *app
	c      *client.Client
	f      *testFlags
	p      testPlan
	listed *suite.Quarantine // nil where only a part of the suite is run, or its ids may be hidden
	files  string            // for --resume, the id of its bundle without an outline: that differs from clone to clone

	stays func(variable string) bool // whether it is set here and was not sent; nil for a suite that is only followed
	finds bool                       // its tasks have a PYTHONPATH to find the project, and here there is none
	here  equipment
}

// run takes the files to the mesh, runs the suite and reports.
func (r *testRun) run(ctx context.Context, cfg suiterun.Config) error {
	a, c, f, p := r.a, r.c, r.f, &r.p
	if cfg.Shards == (suite.Shards{}) && len(cfg.Task.Secrets) == 0 {
		r.listed = cfg.Quarantine
	}
	if wanted := cfg.Task.Requirements.Resources; len(wanted) > 0 && cfg.Shards == (suite.Shards{}) {
		shared, _ := c.Resources(ctx) // else more pieces wait for them
		cfg.Shards.Parallel = atOnce(wanted, shared)
	}
	var project detect.Project
	var commit map[string]string
	var asking sync.WaitGroup
	asking.Go(func() { project = p.Project(ctx) }) // it starts an interpreter
	asking.Go(func() { commit = withRepository(gitLabels(p.Root), p.Root) })
	read := sync.OnceValue(p.uses)
	var named []detect.Use
	if len(p.Ship) > 0 {
		uses := read()
		p.Beside = append(p.Beside, f.ship.included(p.Root)...)
		named = detect.TakeNamed(&p.Suite, slices.Concat(uses.Paths, uses.Linked))
	}
	asking.Go(func() { read() }) // while the files are listed
	asksGit := sync.OnceValue(func() string { return cmp.Or(read().Git, f.ship.needs.asksGit(p.Root)) })
	var built []string
	opts := client.BundleOptions{Paths: p.Ship, Beside: p.Beside, Rules: p.Asked, Built: p.Built}
	plain := opts
	opts.WantsOutline, opts.Outline = func() bool { return asksGit() != "" }, func(failed error) { r.noteOutline(asksGit(), failed) }
	opts.TookBuilt = func(name string) { built = append(built, name) }
	id, stats, err := f.ship.send(ctx, a, c, p.Root, opts)
	written := f.ship.ages
	if r.files = id; err == nil && f.resume != "" && opts.WantsOutline() {
		r.files, _, err = f.ship.send(ctx, newApp(nil, io.Discard, io.Discard, a.lookup), c, p.Root, plain)
	}
	asking.Wait()
	if err != nil {
		return fmt.Errorf("take %s to the mesh: %w", p.Root, err)
	}
	uses := read()
	r.noteGitAbove(asksGit())
	p.Ship = f.ship.paths // with what is to be installed
	if _, told := cfg.Task.Env["PYTHONPATH"]; told {
		project.Sources, project.Late, project.Built = nil, nil, nil
	} else {
		r.notePythonPath()
		r.finds = len(project.Sources)+len(project.Late) > 0 && a.getenv("PYTHONPATH") == ""
	}
	a.note("labmesh: suite %s: %s, %s of %s, %s sent%s", cfg.ID, cfg.Framework, english.Plural(stats.Files, "file", "files"), p.Root, bytesText(stats.SentBytes), findThere(&cfg.Task, &project))
	r.settle(ctx, &cfg, &project)
	if uses.Visible {
		setUnlessGiven(&cfg.Task, labmesh.VisibleVariable, "1")
	}
	orderThere(&cfg, &uses, p.Root)
	cfg.Imports, cfg.Programs, cfg.Starts = uses.Modules, uses.Programs, r.here.among(uses.Starts)
	r.noteNamed(named)
	r.noteDifferences(built, project.Sources, uses)
	cfg.Mesh, cfg.Task.Labels = c, withCommit(cfg.Task.Labels, commit)
	shipped{id, written.Text(id, timesBytesMax)}.give(&cfg.Task)
	if !f.collectOnly {
		if taken, err := r.handOver(ctx, &cfg); taken || err != nil {
			return err
		}
	}
	screen := newScreen(a)
	cfg.Show, cfg.Note = screen.show, screen.note
	rep, err := suiterun.Run(ctx, cfg)
	screen.end()
	if f.collectOnly && err == nil && !rep.Interrupted {
		if err := listSuite(a, f, rep); err != nil {
			return err
		}
		return listVerdict(rep, *p)
	}
	return r.conclude(ctx, rep, err)
}

// uses is what the tests and the options of their framework ask for.
func (p *testPlan) uses() detect.Uses {
	uses := p.Uses()
	uses.Paths = append(uses.Paths, p.namedByOptions()...)
	return uses
}

// settle has the tasks of a suite find what its tests find here.
func (r *testRun) settle(ctx context.Context, cfg *suiterun.Config, project *detect.Project) {
	a, p := r.a, &r.p
	homeThere(cfg, p.Root)
	r.searchThere(&cfg.Task)
	r.activateThere(ctx, &cfg.Task)
	tellOfHere(cfg, project)
	shellThere(ctx, a, cfg)
	nameThere(&cfg.Task, p.Root)
	installThere(a, &cfg.Task, project.Installed)
	if project.Unasked != nil {
		a.note("labmesh: python3 here has not said where it finds packages (%v): workers go by the files of the project alone; --env PYTHONPATH=DIRS names all directories", project.Unasked)
	}
	noteCompiled(a, &cfg.Task, project)
	r.here = equipment{programs: filepath.SplitList(a.getenv("PATH")), modules: project.Packages, home: a.getenv("HOME")}
	r.stays = func(name string) bool { return staysHere(a, &cfg.Task, name) }
	r.noteTools(&cfg.Task)
}

// atOnce is for how many tasks the resources of the whole mesh are enough; 0 where none of them bounds that.
func atOnce(wanted map[string]int, shared []api.Resource) (most int) {
	for _, r := range shared {
		if each := wanted[r.Name]; each > 0 && r.Count >= each && (most == 0 || r.Count/each < most) {
			most = r.Count / each
		}
	}
	return most
}

// conclude brings what a suite has left, reports it, and says how `labmesh test` ends. err is why there is no more to tell, if anything.
func (r *testRun) conclude(ctx context.Context, rep *suiterun.Report, err error) error {
	a, c, f, p := r.a, r.c, r.f, r.p
	files, missing := r.artifacts(ctx, rep)
	covered, uncovered := goCoverage(ctx, a, c, p, rep)
	coverage, lacking := pythonCoverage(ctx, a, c, p, rep)
	if low := (exitError{}); rep.LowCoverage != "" && (lacking != nil || p.followed) && !errors.As(lacking, &low) { // the sources are not here, or may be others
		a.note("labmesh: coverage, as the workers count it: %s", printable(rep.LowCoverage))
		lacking = exitError{exitFailed, rep.LowCoverage}
	}
	if id := endedItsProgram(rep); id != "" && (covered != nil || coverage != "" || lacking != nil) {
		a.note("labmesh: the coverage may lack the tests that ran before %s: their program ended at that one", printable(id))
	}
	if f.junit != "" { // also of no tests: an older report must not stand
		if werr := writeSuiteJUnit(a, f.junit, rep, p); werr != nil {
			a.note("labmesh: %v", werr)
			missing = cmp.Or(missing, werr)
		}
	}
	verdict := suiteVerdict(rep, p, err)
	defer r.summarize(ctx, rep, cmp.Or(verdict, lacking, uncovered, missing)) // nor an older summary
	if low := (exitError{}); verdict == nil && errors.As(lacking, &low) {
		verdict = exitError{low.code, ""}
	}
	if rep.Spared {
		a.note("labmesh: all tests of the suite are in its other parts")
	}
	if rep.Counts.Total > 0 || len(rep.Errors) > 0 || rep.Spared {
		var warnings []string
		if slices.Contains(f.shown, shownWarnings) && !rep.Interrupted {
			var werr error
			if warnings, werr = suiteWarnings(ctx, c, rep.Ran); werr != nil {
				a.note("labmesh: %v", werr)
			}
		}
		writeCoverage(a, coverage)
		if perr := r.report(rep, verdict == nil, files, covered, warnings); perr != nil {
			return perr
		}
		noteStrangers(a, r.listed, rep, p)
		noteUnrun(a, &p, rep)
		r.noteSnapshot(ctx, rep)
		if a.json { // else it is said below each failure
			f.ship.noteMissing(a, failureTexts(rep)...)
		}
	}
	if verdict != nil || missing == nil && uncovered == nil && lacking == nil {
		return verdict
	}
	return exitError{exitNotWhole, ""} // stderr has it
}

// artifacts brings what the tests of a suite wrote and the command line asks for, also after Ctrl-C, and says what is missing.
func (r *testRun) artifacts(ctx context.Context, rep *suiterun.Report) ([]brought, error) {
	f, p := r.f, &r.p
	if len(f.artifacts) == 0 || len(rep.Ran) == 0 {
		return nil, nil
	}
	if rep.Interrupted {
		late, cancel := context.WithTimeout(context.WithoutCancel(ctx), orderlyEnd)
		defer cancel()
		ctx = late
	}
	files, err := bringArtifacts(ctx, r.a, r.c, rep.Ran, f.wanted(p), orElse(f.artifactsDir, p.Root), f.began)
	if attachBrought(rep.Results, files, f.artifactsDir); err != nil {
		r.a.note("labmesh: not all that tests wrote is here: %s", printable(err.Error()))
	}
	return files, err
}

// suiteVerdict is how `labmesh test` ends.
func suiteVerdict(rep *suiterun.Report, p testPlan, err error) error {
	switch {
	case rep.Interrupted && rep.Stopped == suiterun.FromLedger:
		return exitError{exitInterrupted, "interrupted: the tests that had not ended were cancelled"}
	case rep.Interrupted:
		return exitError{exitInterrupted, fmt.Sprintf("interrupted: %d of %d tests had ended, the rest were cancelled", rep.Counts.Done(), rep.Counts.Total)}
	case err != nil:
		return err
	case rep.Counts.Total == 0 && len(rep.Errors) == 0 && !rep.Spared:
		return usagef("no tests were found in %s (%s): check the paths and the selection", p.Name, p.Framework)
	case !rep.OK():
		return exitError{exitFailed, ""}
	case rep.NoneChosen():
		return exitError{exitFailed, "the command has found no test to run in any file: check its filter"}
	case rep.OnlySkippedFiles():
		return usagef("no tests ran in %s: each of its files skipped itself; -rs says why", p.Name)
	}
	return nil
}

func bytesText(n int64) string {
	switch {
	case n < 10<<10:
		return fmt.Sprintf("%d bytes", n)
	case n < 10<<20:
		return fmt.Sprintf("%d KiB", n>>10)
	}
	return fmt.Sprintf("%d MiB", n>>20)
}
