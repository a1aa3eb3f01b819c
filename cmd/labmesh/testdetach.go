package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"path"
	"path/filepath"
	"strings"
	"time"

	"github.com/labmesh/labmesh"
	"github.com/labmesh/labmesh/api"
	"github.com/labmesh/labmesh/client"
	"github.com/labmesh/labmesh/cmd/labmesh/detect"
	suiterun "github.com/labmesh/labmesh/suite/run"
)

// reportWithin is how long a suite has after its deadline to end its tests and report. One that no node runs ends only then.
const reportWithin = 30 * time.Second

// handOver has the mesh run a suite, and follows it unless it is to be left alone. A suite that was
// submitted with the same key before is followed in its place. taken is false where no node of the mesh can run it.
func (r *testRun) handOver(ctx context.Context, cfg *suiterun.Config) (taken bool, err error) {
	a, f := r.a, r.f
	job := suiterun.JobOf(cfg)
	config, err := json.Marshal(job)
	if err != nil {
		return false, fmt.Errorf("encode the suite: %w", err)
	}
	spec := labmesh.Spec{
		Kind: labmesh.Suite, Name: suiterun.TaskName(cfg.Name), Priority: cfg.Task.Priority, Config: config, Bundle: cfg.Task.Bundle, Labels: cfg.Task.Labels, IdempotencyKey: f.key,
		TaskID: labmesh.TaskID(api.SuiteTaskPrefix + cfg.ID), QueueTimeoutSeconds: cfg.Task.QueueTimeoutSeconds,
	}
	if !cfg.Task.Deadline.IsZero() {
		spec.Deadline = cfg.Task.Deadline.Add(reportWithin)
	}
	var reply api.SubmitReply
	if f.resume != "" {
		reply, err = r.resume(ctx, spec, job)
	} else {
		reply, err = r.submit(ctx, spec)
	}
	if refused := (*labmesh.Error)(nil); errors.As(err, &refused) && !f.outlives() && (refused.Field == "type" || refused.Reason == labmesh.TooLarge) {
		return false, nil
	}
	if err != nil {
		return true, err
	}
	if !reply.Created && f.resume == "" {
		a.note("labmesh: a suite with this key is there already: %s", reply.ID)
	}
	if f.detach {
		a.note("labmesh: the mesh runs it; see its end with `%s`", printable(f.followLine(reply.ID)))
		if a.json {
			return true, a.printJSON(reply)
		}
		_, err := fmt.Fprintln(a.out, reply.ID)
		return true, err
	}
	return true, r.follow(ctx, reply.ID, f.onSignal != signalDetaches)
}

// takeUpSuite follows a suite that the mesh runs, from any machine and as often as wanted.
func takeUpSuite(ctx context.Context, a *app, f *testFlags, id string) error {
	c, err := a.patientClient(testPatience)
	if err != nil {
		return err
	}
	defer c.Close()
	here, err := os.Getwd()
	if err != nil {
		return fmt.Errorf("find out where this is: %w", err)
	}
	t, err := c.Task(ctx, labmesh.TaskID(id))
	if labmesh.ReasonOf(err) == labmesh.NotFound && !strings.HasPrefix(id, api.SuiteTaskPrefix) {
		id = api.SuiteTaskPrefix + id
		t, err = c.Task(ctx, labmesh.TaskID(id))
	}
	switch {
	case err != nil:
		return named(err, id)
	case t.Kind != labmesh.Suite:
		return usagef("--follow %s: that is a %s task; `labmesh logs -f %s` follows it", id, t.Kind, id)
	}
	cfg, _ := suiterun.ParseJob(t.Config, "") // of one that cannot be read the task says why
	if len(f.artifacts) == 0 && len(cfg.Task.Artifacts) > 0 {
		a.note("labmesh: the suite keeps files that its tests write: --artifact '*' brings them")
	}
	run := testRun{a: a, c: c, f: f, p: testPlan{Suite: detect.Suite{Root: rootAround(here, t.Config), Args: cfg.Args}, followed: true}}
	me, err := c.Whoami(ctx)
	run.p.foreign = err != nil || path.Base(string(t.SubmittedBy)) != me.ID
	return run.follow(ctx, labmesh.TaskID(id), f.onSignal == signalCancels)
}

// followLine is the command that follows a suite, and writes the files here that were asked for.
func (f *testFlags) followLine(id labmesh.TaskID) string {
	words := []string{"labmesh", "test", "--follow", string(id)}
	add := func(flag string, values ...string) {
		for _, value := range values {
			if value != "" {
				words = append(words, flag, shellWord(value))
			}
		}
	}
	add("--junit", f.junit)
	add("--summary", f.told.markdown)
	add("--html", f.told.page)
	add("--artifact", f.artifacts...)
	add("--artifacts-dir", f.artifactsDir)
	return strings.Join(words, " ")
}

// mayWrite reports whether a report goes where the arguments of the suite have it, and says so if not. Somebody else may have typed them.
func (p *testPlan) mayWrite(a *app, file string) bool {
	if !p.foreign || file == "" || filepath.IsLocal(file) {
		return true
	}
	a.note("labmesh: %s is not written: it is outside of this directory, and the suite was submitted with another key", printable(file))
	return false
}

// rootAround is the directory here that stands for the root of a suite: above, for whoever follows it where its tests began.
func rootAround(here string, config json.RawMessage) string {
	var job suiterun.Job
	if json.Unmarshal(config, &job) != nil || job.Task.Env[testDir] == "" {
		return here
	}
	return orElse(strings.TrimSuffix(here, string(filepath.Separator)+filepath.FromSlash(job.Task.Env[testDir])), string(filepath.Separator))
}

// follow shows what a suite says until it has ended, and then all that `labmesh test` shows of one.
func (r *testRun) follow(ctx context.Context, id labmesh.TaskID, owns bool) error {
	a, c := r.a, r.c
	work, stop := context.WithCancel(context.WithoutCancel(ctx))
	defer stop()
	asked, cancel := context.WithCancel(context.WithoutCancel(ctx)) // over when the suite is to end, and not the following alone
	defer cancel()
	defer context.AfterFunc(ctx, func() {
		if owns && !errors.Is(context.Cause(ctx), errHungUp) {
			cancel()
		} else {
			stop()
		}
	})()
	defer cancelWith(asked, work, a, stop, c, id)()
	watch := c.Watch(work)
	defer watch.Close()
	screen := newScreen(a)
	go watch.Lost(lostAfter, func() {
		screen.note("labmesh: the node at %s does not answer, and is waited for; at any other, `%s` follows the suite", c.URL(), r.f.followLine(id))
	})
	end := followOutput(work, a, c, id, stop, &news{line: func(line string) {
		var p suiterun.Progress
		if json.Unmarshal([]byte(line), &p) == nil {
			screen.show(p)
		}
	}}, &news{once: true, line: func(line string) { screen.note("%s", line) }})
	told := tellInstalls(work, c, strings.TrimPrefix(string(id), api.SuiteTaskPrefix), screen.note)
	failed := false
	err := watch.Wait(work, []labmesh.TaskID{id}, true, func(v client.Verdict) { failed = v.Status == labmesh.Failed })
	told(failed)
	_ = end(ctx, err == nil) // the report has all that counts
	screen.end()
	if ctx.Err() != nil && work.Err() != nil && (!owns || errors.Is(context.Cause(ctx), errHungUp)) {
		return exitError{exitInterrupted, "the suite goes on; `" + r.f.followLine(id) + "` takes it up again"}
	}
	if err != nil {
		return fmt.Errorf("follow %s: %w; `%s` takes it up again", id, err, r.f.followLine(id))
	}
	t, err := c.Task(work, id)
	if err != nil {
		return err
	}
	cfg, _ := suiterun.ParseJob(t.Config, string(t.Name)) // the report of an older node does not say that it is of a part
	rep, err := suiteReportOf(work, c, t)
	if t.Status != labmesh.Completed && (err != nil || t.Attempts > 1 && rep.Counts.Total+len(rep.Errors) == 0) {
		cfg.Mesh = c
		if ended, unread := suiterun.Ended(work, cfg); unread == nil && ended.Counts.Total > 0 {
			ended.Began, ended.Took = t.Created.Time, t.Ended.Sub(t.Created.Time)
			rep = ended
		}
	}
	if rep == nil {
		return err
	}
	rep.Interrupted, rep.Part = t.Status == labmesh.Cancelled, cfg.Shards.Part > 0
	r.p.Framework, r.p.Name = rep.Framework, rep.Name
	var result struct {
		Error string `json:"error"`
	}
	if json.Unmarshal(t.Result, &result) == nil && result.Error != "" {
		err = errors.New(result.Error)
	}
	return r.conclude(work, rep, err)
}

// suiteReportOf reads what a suite has left.
func suiteReportOf(ctx context.Context, c *client.Client, t api.TaskDetail) (*suiterun.Report, error) {
	body, err := c.Artifact(ctx, t.ID, api.SuiteReportPath)
	if err != nil {
		if t.Status == labmesh.Completed {
			return nil, exitError{exitNotWhole, fmt.Sprintf("the suite %s has passed, but its report is gone: %v", t.ID, err)}
		}
		if t.Error != "" {
			err = errors.New(string(t.Error))
		}
		code := exitFailed
		if t.Status == labmesh.Cancelled {
			code = exitInterrupted
		}
		return nil, exitError{code, fmt.Sprintf("the suite %s ended without a report: %v", t.ID, err)}
	}
	defer body.Close()
	data, err := io.ReadAll(body)
	if err != nil {
		return nil, fmt.Errorf("fetch the report of %s: %w", t.ID, err)
	}
	rep, err := suiterun.DecodeReport(data)
	if err != nil {
		return nil, fmt.Errorf("read the report of %s: %w", t.ID, err)
	}
	return rep, nil
}
