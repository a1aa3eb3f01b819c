package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"sync"
	"syscall"
	"time"

	"github.com/dustin/go-humanize/english"

	"github.com/labmesh/labmesh"
	"github.com/labmesh/labmesh/api"
	"github.com/labmesh/labmesh/client"
)

// Waits of `labmesh run`.
const (
	hintAfter   = 2 * time.Second  // of waiting, it says why
	outputDrain = 10 * time.Second // for output that is still on its way when nobody waits for it any more
	orderlyEnd  = 30 * time.Second // for a task to end that was cancelled
	submitGrace = 2 * time.Second  // after Ctrl-C, for the answer to a submit, to know what to cancel
)

// runTask submits a task, follows it to its end and exits as it did. When ctx
// ends, by Ctrl-C, it cancels the task and still waits for its end.
func runTask(ctx context.Context, a *app, c *client.Client, spec labmesh.Spec, piped client.Peeker, r *runFlags) error {
	work, stop := context.WithCancel(context.WithoutCancel(ctx))
	defer stop()
	watch := c.Watch(work)
	defer watch.Close()
	var reply api.SubmitReply
	err := unhurried(ctx, func(ctx context.Context) (err error) {
		reply, piped, err = submitFed(ctx, a, c, spec, piped)
		return err
	})
	if err != nil {
		return err
	}
	id := reply.ID
	if out, ok := a.out.(*lockedWriter); ok {
		out.outlive()
	}
	ctx, gone := context.WithCancel(ctx)
	defer gone()
	cancelled := cancelWith(ctx, work, a, stop, c, id)
	defer cancelled()
	stdout := a.out
	if a.json {
		stdout = a.err
	}
	fed := feed(work, a, c, id, piped)
	end := followOutput(work, a, c, id, gone, stdout, a.err)
	err = watch.Wait(work, []labmesh.TaskID{id}, !reply.Created, func(client.Verdict) {})
	incomplete := end(ctx, err == nil)
	fed()
	if err != nil {
		return fmt.Errorf("follow %s: %w; see `labmesh task %s`", id, err, id)
	}
	if incomplete != nil {
		a.note("labmesh: not all output of %s came through: %v", id, incomplete)
	}
	t, err := c.Task(work, id)
	if err != nil {
		return err
	}
	if a.json {
		if err := a.printJSON(t); err != nil {
			return err
		}
	}
	if r.out != "" {
		if err := takeLeft(work, a, c, id, r.out, r.task.bundle); err != nil {
			return err
		}
	} else if t.Outputs != nil && len(spec.Artifacts) > 0 {
		a.note("labmesh: it left %s: labmesh artifacts %s -o DIR", english.Plural(t.Outputs.Files, "file", "files"), id)
	}
	if t.Status != labmesh.Completed {
		said := resultOf(t)
		r.task.ship.noteMissing(a, said.Stderr, said.Stdout, string(t.Error))
	}
	if verdict := runVerdict(t, ctx.Err() != nil); verdict != nil || incomplete == nil {
		return verdict
	}
	return exitError{exitNotWhole, ""} // stderr has it
}

// unhurried calls submit with a context that outlives ctx a little: a caller that
// leaves in the middle of a submit would not know what to cancel.
func unhurried(ctx context.Context, submit func(context.Context) error) error {
	if err := ctx.Err(); err != nil {
		return err
	}
	own, cancel := context.WithCancel(context.WithoutCancel(ctx))
	defer cancel()
	defer context.AfterFunc(ctx, func() { time.AfterFunc(submitGrace, cancel) })()
	err := submit(own)
	if err != nil && own.Err() != nil {
		return exitError{exitInterrupted, "interrupted while submitting: `labmesh tasks` shows whether it came in"}
	}
	return err
}

// cancelWith cancels the task when ctx ends, and stops all work when the task
// has not ended some time after that. What it returns undoes and joins it.
func cancelWith(ctx, work context.Context, a *app, stop func(), c *client.Client, id labmesh.TaskID) (join func()) {
	over, leave := context.WithCancel(work)
	var g sync.WaitGroup
	g.Go(func() {
		select {
		case <-ctx.Done():
		case <-over.Done():
			return
		}
		a.note("labmesh: cancelling %s (Ctrl-C again leaves at once)", id)
		if _, err := c.Cancel(over, id, "interrupted"); err != nil && over.Err() == nil && labmesh.ReasonOf(err) != labmesh.Invalid {
			a.note("labmesh: could not cancel it: %v; try `labmesh cancel %s`", err, id)
			stop()
			return
		}
		select {
		case <-time.After(orderlyEnd):
			a.note("labmesh: %s has not ended within %s; see `labmesh task %s`", id, orderlyEnd, id)
			stop()
		case <-over.Done():
		}
	})
	return func() { leave(); g.Wait() }
}

// followOutput is copyOutput, and says why the task waits when it does.
func followOutput(work context.Context, a *app, c *client.Client, id labmesh.TaskID, gone func(), stdout, stderr io.Writer) (end func(ctx context.Context, drain bool) error) {
	hints, noHints := context.WithCancel(work)
	var hint sync.WaitGroup
	hint.Go(func() { hintWhy(hints, a, c, id) })
	copied := copyOutput(work, a, c, id, gone, stdout, stderr)
	return func(ctx context.Context, drain bool) error {
		noHints()
		hint.Wait()
		return copied(ctx, drain)
	}
}

// copyOutput copies a task's output while it runs. The function it returns joins that: after a task that ended well it
// waits for the rest of the output, and returns why it was not complete. It does not wait long once its context has ended.
func copyOutput(work context.Context, a *app, c *client.Client, id labmesh.TaskID, gone func(), stdout, stderr io.Writer) (end func(ctx context.Context, drain bool) error) {
	ctx, stop := context.WithCancel(work)
	var g sync.WaitGroup
	errs := make([]error, 2)
	said := &notes{to: stderr}
	for i, s := range []struct {
		name string
		to   io.Writer
	}{{client.Stdout, stdout}, {client.Stderr, stderr}} {
		g.Go(func() {
			q := client.LogQuery{Stream: s.name, Follow: true, Whole: true, After: api.LogPosition{Attempt: 1}} // whatever was before we came too
			if errs[i] = copyStream(ctx, c, id, q, nil, s.to, said); errors.Is(errs[i], syscall.EPIPE) {
				gone()
			}
		})
	}
	return func(wanted context.Context, drain bool) error {
		if !drain {
			stop()
		}
		defer context.AfterFunc(wanted, func() { time.AfterFunc(outputDrain, stop) })()
		g.Wait()
		stop()
		for i, err := range errs {
			if labmesh.ReasonOf(err) == labmesh.NotFound || errors.Is(err, syscall.EPIPE) {
				errs[i] = nil // it printed nothing, or never ran; or its reader has enough
			}
		}
		if said.missing() {
			return errors.Join(errs[0], errs[1], errMissing)
		}
		return errors.Join(errs...)
	}
}

// errMissing is why output that was followed to its end is not complete.
var errMissing = errors.New("some of it is not to be had")

// hintWhy says on stderr why a task waits, once it has for a while.
func hintWhy(ctx context.Context, a *app, c *client.Client, id labmesh.TaskID) {
	hintVia(ctx, c, id, func(format string, args ...any) { a.note("labmesh: "+format, args...) })
}

func hintVia(ctx context.Context, c *client.Client, id labmesh.TaskID, note func(format string, args ...any)) {
	select {
	case <-time.After(hintAfter):
	case <-ctx.Done():
		return
	}
	w, err := c.Why(ctx, id)
	if err == nil && w.Status == labmesh.Pending {
		note("%s waits: %s", id, printable(w.Summary))
	}
}

// runVerdict is how `labmesh run` ends after a task that ended as t.
func runVerdict(t api.TaskDetail, interrupted bool) error {
	var result struct {
		ExitCode int `json:"exit_code"`
	}
	_ = json.Unmarshal(t.Result, &result) // a task that did not get to run has none
	code := result.ExitCode
	if code < 1 || code > 255 {
		code = exitFailed
	}
	why := string(t.Error)
	switch {
	case t.Status == labmesh.Completed:
		return nil
	case t.Status == labmesh.TimedOut:
		return exitError{exitTimedOut, orElse(why, "the task timed out")}
	case t.Status == labmesh.Cancelled && interrupted:
		return exitError{exitInterrupted, ""}
	case t.Status == labmesh.Cancelled:
		return exitError{exitFailed, orElse(why, "somebody cancelled the task")}
	case labmesh.Cause(t.Cause) == labmesh.CauseExit:
		return exitError{code, ""} // the program has said why
	}
	return exitError{code, orElse(why, "the task failed")}
}

func orElse(s, other string) string {
	if s == "" {
		return other
	}
	return s
}
