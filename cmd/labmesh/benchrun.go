package main

import (
	"context"
	"fmt"
	"io"
	"slices"
	"sync"
	"time"

	"github.com/dustin/go-humanize/english"
	"golang.org/x/sync/errgroup"

	"github.com/labmesh/labmesh"
	"github.com/labmesh/labmesh/api"
	"github.com/labmesh/labmesh/bench"
	"github.com/labmesh/labmesh/bench/plot"
	"github.com/labmesh/labmesh/bench/report"
	"github.com/labmesh/labmesh/client"
	"github.com/labmesh/labmesh/each"
)

// Limits on following benchmarks.
const (
	benchFollowed = 32 // tasks whose progress is followed at the same time
	benchHinted   = 4  // tasks for which it says why they wait
)

// benchJob is one task of `labmesh bench`.
type benchJob struct {
	spec labmesh.Spec
	name string // for people
	id   labmesh.TaskID

	failed bool // once it has ended
}

// benchRun is one call of `labmesh bench`.
type benchRun struct {
	a    *app
	c    *client.Client
	f    *benchFlags
	jobs []benchJob
	left []each.Left // without a job
}

// run submits the benchmarks, follows them to their end and prints what they
// measured. When ctx ends, by Ctrl-C, it cancels them and prints what there is.
func (b *benchRun) run(ctx context.Context, specs []labmesh.Spec) error {
	if err := b.plan(ctx, specs); err != nil {
		return err
	}
	noteLeft(b.a, b.left)
	all := make([]labmesh.Spec, len(b.jobs))
	for i := range b.jobs {
		all[i] = b.jobs[i].spec
	}
	if b.f.detach {
		return submitAll(ctx, b.a, b.c, all, &b.f.ship, false, 0)
	}
	work, stop := context.WithCancel(context.WithoutCancel(ctx))
	defer stop()
	watch := b.c.Watch(work)
	defer watch.Close()
	var reply api.BatchReply
	err := unhurried(ctx, func(ctx context.Context) (err error) {
		reply, err = submitSpecs(ctx, b.a, b.c, all)
		return err
	})
	if err != nil {
		cancelAll(ctx, b.c, reply.IDs)
		return err
	}
	for i, id := range reply.IDs {
		b.jobs[i].id = id
	}
	err = b.follow(ctx, work, stop, watch, reply)
	interrupted := ctx.Err() != nil
	if err != nil && !interrupted {
		return err
	}
	report, err := b.collect(context.WithoutCancel(ctx))
	if err != nil {
		return err
	}
	verdict := b.conclude(report, interrupted)
	b.summarize(report, verdict)
	var failed []labmesh.TaskID
	for _, j := range b.jobs {
		if j.failed {
			failed = append(failed, j.id)
		}
	}
	b.f.ship.noteMissingOf(context.WithoutCancel(ctx), b.a, b.c, failed, func(id labmesh.TaskID) string {
		return b.jobs[slices.IndexFunc(b.jobs, func(j benchJob) bool { return j.id == id })].spec.Bundle
	})
	return verdict
}

// plan uploads the bundles of specs, and makes the jobs that specs stand for.
func (b *benchRun) plan(ctx context.Context, specs []labmesh.Spec) error {
	if err := b.f.ship.uploadAll(ctx, b.a, b.c, specs); err != nil {
		return err
	}
	if b.f.each == "" {
		for _, s := range specs {
			b.jobs = append(b.jobs, benchJob{spec: s, name: benchName(&s)})
		}
		return nil
	}
	workers, err := workersOf(ctx, b.c)
	if err != nil {
		return err
	}
	seen := map[each.Left]bool{}
	for _, s := range specs {
		made, without, err := expandSpec(b.a, s, b.f.each, workers)
		if err != nil {
			return err
		}
		for _, m := range made {
			b.jobs = append(b.jobs, benchJob{spec: m.Spec, name: benchName(&s) + " on " + m.For})
		}
		for _, l := range without {
			if !seen[l] {
				seen[l] = true
				b.left = append(b.left, l)
			}
		}
	}
	return nil
}

// follow shows how far the jobs are until all have ended.
func (b *benchRun) follow(ctx, work context.Context, stop func(), watch *client.Watch, reply api.BatchReply) error {
	screen := newBenchScreen(b.a, len(b.jobs))
	logs, noLogs := context.WithCancel(work)
	var g sync.WaitGroup
	cancelled := b.cancelWith(ctx, work, stop, screen, reply.IDs)
	for i := range b.jobs {
		if i < benchHinted {
			g.Go(func() { hintVia(logs, b.c, b.jobs[i].id, screen.note) })
		}
		if i < benchFollowed {
			g.Go(func() { followProgress(logs, b.c, &b.jobs[i], screen) })
		}
	}
	err := watch.Wait(work, reply.IDs, reply.Created < len(b.jobs), func(v client.Verdict) { screen.ended(v) })
	noLogs()
	g.Wait()
	cancelled()
	screen.end()
	if err != nil && ctx.Err() == nil {
		return fmt.Errorf("follow the benchmarks: %w; they go on: see `labmesh tasks`", err)
	}
	return err
}

// cancelWith cancels the tasks when ctx ends, and stops all work when they have
// not ended some time after that. What it returns undoes and joins it.
func (b *benchRun) cancelWith(ctx, work context.Context, stop func(), s *benchScreen, ids []labmesh.TaskID) (join func()) {
	over, leave := context.WithCancel(work)
	var g sync.WaitGroup
	g.Go(func() {
		select {
		case <-ctx.Done():
		case <-over.Done():
			return
		}
		s.note("cancelling %s (Ctrl-C again leaves at once)", english.Plural(len(ids), "task", "tasks"))
		cancelAll(over, b.c, ids)
		select {
		case <-time.After(orderlyEnd):
			s.note("not all have ended within %s; see `labmesh tasks`", orderlyEnd)
			stop()
		case <-over.Done():
		}
	})
	return func() { leave(); g.Wait() }
}

// followProgress shows what the log of a task says of its progress.
func followProgress(ctx context.Context, c *client.Client, j *benchJob, s *benchScreen) {
	q := client.LogQuery{Stream: client.Stdout, Follow: true, After: api.LogPosition{Attempt: 1}}
	lines := &news{line: func(line string) {
		switch p, ok := bench.ParseProgress(line); {
		case ok:
			s.progress(j, p.String())
		case s.live && line != "": // what it waits for, or what went wrong
			s.progress(j, line)
		}
	}}
	_, _ = copyFrames(ctx, c, j.id, q, lines, &notes{to: lines}) // without it the table is as good
}

// benchScreen shows how far benchmarks are: on a terminal one line that is redrawn,
// elsewhere a new line now and then.
type benchScreen struct {
	a     *app
	live  bool
	total int

	mu    sync.Mutex
	done  int
	bad   int
	drawn bool
	last  time.Time // of a plain line
	said  string
}

func newBenchScreen(a *app, total int) *benchScreen {
	return &benchScreen{a: a, live: isTerminal(a.err), total: total, last: a.now()}
}

// progress shows how far one job is.
func (s *benchScreen) progress(j *benchJob, how string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.said = printable(j.name + ": " + how)
	s.show()
}

func (s *benchScreen) ended(v client.Verdict) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.done++
	if !v.OK() {
		s.bad++
	}
	s.show()
}

// show draws the line. The caller holds mu.
func (s *benchScreen) show() {
	line := s.said
	if s.total > 1 {
		of := fmt.Sprintf("%d/%d", s.done, s.total)
		if s.bad > 0 {
			of += ", " + s.a.paint(s.a.err, red, fmt.Sprintf("%d failed", s.bad))
		}
		line = of + "  " + line
	}
	switch {
	case s.live:
		fmt.Fprint(s.a.err, "\r\x1b[K", shorten(line, screenLineChars))
		s.drawn = true
	case s.a.now().Sub(s.last) >= screenLineEvery && line != "":
		s.last = s.a.now()
		s.a.note("labmesh: %s", line)
	}
}

// screenLineChars bounds a line that is redrawn: a line that wraps could
// not be wiped.
const screenLineChars = 110

// note says something between two drawings.
func (s *benchScreen) note(format string, args ...any) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.wipe()
	s.a.note("labmesh: %s", printable(fmt.Sprintf(format, args...)))
}

func (s *benchScreen) end() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.wipe()
}

func (s *benchScreen) wipe() {
	if s.drawn {
		fmt.Fprint(s.a.err, "\r\x1b[K")
		s.drawn = false
	}
}

// collect asks for how the jobs ended and what they measured.
func (b *benchRun) collect(ctx context.Context) (*benchReport, error) {
	tasks := make([]benchTask, len(b.jobs))
	g, gctx := errgroup.WithContext(ctx)
	g.SetLimit(fetchersMax)
	for i := range b.jobs {
		g.Go(func() error {
			t, err := b.c.Task(gctx, b.jobs[i].id)
			if err != nil {
				return fmt.Errorf("how %s ended: %w", b.jobs[i].id, err)
			}
			tasks[i] = benchTask{job: &b.jobs[i], detail: t}
			b.jobs[i].failed = t.Status != labmesh.Completed
			for r, err := range b.c.Benchmarks(gctx, b.jobs[i].id) {
				if err != nil { // the other tasks are shown all the same
					tasks[i].lacks = fmt.Errorf("what %s measured could not be read: %w; try `labmesh sql` later", b.jobs[i].id, err)
					break
				}
				tasks[i].rows = append(tasks[i].rows, report.Row{Task: r.Task, Attempt: r.Attempt, Worker: r.Worker, BenchRow: r.BenchRow})
			}
			return nil
		})
	}
	if err := g.Wait(); err != nil {
		return nil, err
	}
	hosts := map[labmesh.WorkerID]string{}
	if workers, err := b.c.Workers(ctx); err == nil { // without it their ids do
		for _, w := range workers {
			hosts[w.ID] = w.Hostname
		}
	}
	return newBenchReport(tasks, hosts, b.left), nil
}

// conclude prints the report, and is an error when the work failed.
func (b *benchRun) conclude(r *benchReport, interrupted bool) error {
	f := b.f
	if f.ab {
		if err := r.compare(f.files[0], f.files[1]); err != nil {
			return err
		}
	}
	if b.a.json {
		if err := b.a.printJSON(r); err != nil {
			return err
		}
	} else if err := printBench(b.a, r); err != nil {
		return err
	}
	if f.plot != "" && r.measured() {
		if err := r.draw(f.plot); err != nil {
			return err
		}
	}
	switch {
	case interrupted:
		return exitError{exitInterrupted, ""}
	case r.failed() > 0:
		return exitError{exitFailed, ""}
	case !r.measured():
		return exitError{exitFailed, "nothing could be measured"}
	case f.gate && r.Comparison != nil:
		return gate(r.Comparison, f.strict)
	case f.gate && !slices.ContainsFunc(r.Results, func(x report.Summary) bool { return x.Arm == "b" && x.P50 != nil }):
		return exitError{exitFailed, "gate: the candidate measured nothing"}
	}
	return nil
}

// draw draws latency and throughput over the batch size.
func (r *benchReport) draw(file string) error {
	set, title := report.Curves(r.rows), "benchmark"
	if r.Comparison != nil {
		set = r.Comparison.Curves()
	}
	if len(set.Curves) > 0 {
		title = set.Curves[0].Model
	}
	return drawTo(file, func(w io.Writer, form plot.Format) error { return plot.Curves(w, title, set, form) })
}
