package main

import (
	"context"
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"maps"
	"time"

	"github.com/spf13/pflag"

	"github.com/labmesh/labmesh"
	"github.com/labmesh/labmesh/api"
	"github.com/labmesh/labmesh/internal/locale"
	suiterun "github.com/labmesh/labmesh/suite/run"
)

// What a signal does to the suite that is followed.
const (
	signalCancels  = "cancel"
	signalDetaches = "detach"
)

// resumesMax bounds how often the tests of one --resume run again.
const resumesMax = 1000

// jobFlags say how a suite outlives the command that started it.
type jobFlags struct {
	detach                        bool
	key, resume, follow, onSignal string
}

func (f *jobFlags) bindJob(flags *pflag.FlagSet) {
	flags.BoolVar(&f.detach, "detach", false, "have the mesh run the suite, print its id and do not wait")
	flags.StringVar(&f.key, "key", "", "have the mesh run the suite once: whoever comes with the same `KEY` again follows it, however it ended")
	flags.StringVar(&f.resume, "resume", "", "take up the same tests of this `RUN` of a build server if they still run or have passed, else run them again")
	flags.StringVar(&f.follow, "follow", "", "follow the `SUITE` that the mesh runs, and report its end")
	flags.StringVar(&f.onSignal, "on-signal", "", "`ACTION` at SIGTERM and SIGINT: cancel the suite, or detach and let it go on (default cancel; with --follow detach)")
}

func (f *jobFlags) checkJob() error {
	switch {
	case f.onSignal != "" && f.onSignal != signalCancels && f.onSignal != signalDetaches:
		return usagef("--on-signal %s: it is cancel or detach", f.onSignal)
	case f.resume != "" && (f.key != "" || f.follow != ""):
		return usagef("--resume finds the suite itself: leave out --key and --follow")
	}
	return nil
}

// outlives reports whether the flags need a suite that goes on without this process.
func (f *jobFlags) outlives() bool {
	return f.detach || f.key != "" || f.resume != "" || f.onSignal == signalDetaches
}

// submit submits a suite, and waits a little for the answer after a signal, to know what to cancel.
func (r *testRun) submit(ctx context.Context, spec labmesh.Spec) (reply api.SubmitReply, err error) {
	err = unhurried(ctx, func(ctx context.Context) (err error) {
		reply, err = r.c.Submit(ctx, spec)
		return err
	})
	return reply, err
}

// ofRunner are the variables that tell of the machine which submits a suite: the next try of a job may have another.
var ofRunner = []string{labmesh.RootVariable, labmesh.ZoneVariable, labmesh.UmaskVariable, testOpenFiles, suiterun.PytestAt, suiterun.HomeHas, testOrder, labmesh.TimesVariable}

// inEachTry is a job without what differs between its tries. files is the id of its bundle without an outline.
func inEachTry(job suiterun.Job, files string) suiterun.Job {
	job.Suite, job.Recent, job.Task.Env = "", nil, maps.Clone(job.Task.Env) // they differ with each checkout
	job.Task.StartAfter, job.Task.Deadline = time.Time{}, time.Time{}       // and these with each try, where they are given as durations
	for _, name := range ofRunner {
		delete(job.Task.Env, name)
	}
	// A matrix may go by the locale, so that counts. Without one the key is that of an older labmesh.
	if job.Task.Env[labmesh.LocaleVariable] == locale.Plain {
		delete(job.Task.Env, labmesh.LocaleVariable)
	}
	job.Task.Bundle, job.Imports, job.Programs, job.Starts = files, nil, nil, nil // the files tell these, and an older labmesh has none
	return job
}

// resume finds the suite of an earlier try of this job, unless it failed, was cancelled or has lost its report; else it submits spec.
//
// The tries have numbered idempotency keys, so two jobs that come at once get one suite. The keys depend on the files and the
// settings, so that no job of a matrix reports the results of another.
func (r *testRun) resume(ctx context.Context, spec labmesh.Spec, job suiterun.Job) (api.SubmitReply, error) {
	same, err := json.Marshal([]any{r.f.resume, spec.Name, inEachTry(job, r.files)})
	if err != nil {
		return api.SubmitReply{}, fmt.Errorf("encode the suite: %w", err)
	}
	for try := range resumesMax {
		spec.IdempotencyKey = fmt.Sprintf("resume-%x-%d", sha256.Sum256(same), try)
		reply, err := r.submit(ctx, spec)
		if err != nil || reply.Created {
			return reply, err
		}
		switch t, err := r.c.Task(ctx, reply.ID); {
		case err != nil:
			return reply, err
		case t.Status == labmesh.Completed:
			if files, err := r.c.Artifacts(ctx, t.ID); err != nil || files.Tree == "" {
				continue // the job needs its report
			}
			r.a.note("labmesh: these tests have passed in this run, as %s: they do not run again", reply.ID)
			return reply, nil
		case !t.Status.Final() && (t.Status != labmesh.Cancelling || t.Recall != nil): // one that is recalled goes on elsewhere
			r.a.note("labmesh: taking up %s, which an earlier try of this job started", reply.ID)
			return reply, nil
		}
	}
	return api.SubmitReply{}, usagef("--resume %s: its tests have run %d times: pass an id that is new for each run of the build server", r.f.resume, resumesMax)
}
