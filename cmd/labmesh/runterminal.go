package main

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"os"
	"os/signal"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"

	"golang.org/x/term"

	"github.com/labmesh/labmesh"
	"github.com/labmesh/labmesh/client"
)

// ctrlC is the key that leaves a terminal whose program cannot be reached.
const ctrlC = 3

// inTerminal has spec run in a terminal that is joined to the one here.
func (a *app) inTerminal(spec *labmesh.Spec) error {
	in, ok := a.in.(*os.File)
	if !ok || !term.IsTerminal(int(in.Fd())) || !isTerminal(a.out) {
		return usagef("-t: there is no terminal here to join: call labmesh in one, or leave out -t, and what is piped in and out goes along all the same")
	}
	if spec.OwnRetries() > 0 {
		return usagef("--retries: what is typed in a terminal cannot be typed again by itself: leave out one of -t and --retries")
	}
	spec.Attach, spec.MaxAttempts = labmesh.AttachTerminal, 1
	env := map[string]string{}
	for _, name := range []string{"TERM", "COLORTERM"} {
		if v := a.getenv(name); v != "" {
			env[name] = v
		}
	}
	maps.Copy(env, spec.Env)
	spec.Env = env
	return nil
}

// runTerminal submits a task that runs in a terminal, joins it to the one here until it ends, and exits as it did.
func runTerminal(ctx context.Context, a *app, c *client.Client, spec labmesh.Spec, r *runFlags) error {
	work, stop := context.WithCancel(context.WithoutCancel(ctx))
	defer stop()
	watch := c.Watch(work)
	defer watch.Close()
	var id labmesh.TaskID
	err := unhurried(ctx, func(ctx context.Context) error {
		reply, _, err := submitJoined(ctx, a, c, spec, labmesh.AttachTerminal)
		id = reply.ID
		return err
	})
	if err != nil {
		return err
	}
	ctx, leave := context.WithCancel(ctx)
	defer leave()
	t := &terminal{a: a, in: a.in.(*os.File), leave: leave, met: make(chan struct{})}
	defer context.AfterFunc(ctx, t.restore)()
	cancelled := cancelWith(ctx, work, a, stop, c, id)
	defer cancelled()
	hints, noHints := context.WithCancel(work)
	var g sync.WaitGroup
	g.Go(func() { hintWhy(hints, a, c, id) })
	g.Go(func() {
		select {
		case <-t.met:
			noHints()
		case <-hints.Done():
		}
	})
	joined := make(chan error, 1)
	go func() {
		defer t.restore() // also when it panics
		joined <- c.Attach(ctx, id, client.Attachment{Input: t, Output: a.out, Size: t.size, Resized: t.resized(work), Line: t.line})
	}()
	err = watch.Wait(work, []labmesh.TaskID{id}, false, func(client.Verdict) {})
	noHints()
	g.Wait()
	if err == nil {
		select { // the last that it printed may still be on its way
		case err = <-joined:
		case <-ctx.Done():
		}
	}
	leaving := ctx.Err() != nil
	cancelled()
	leave()
	t.restore()
	if err != nil && !leaving && !errors.Is(err, context.Canceled) {
		return fmt.Errorf("follow %s: %w; see `labmesh task %s`", id, err, id)
	}
	d, err := c.Task(work, id)
	if err != nil {
		return err
	}
	if r.out != "" {
		if err := takeLeft(work, a, c, id, r.out, r.task.bundle); err != nil {
			return err
		}
	}
	return runVerdict(d, leaving)
}

// terminal is the one here while a program elsewhere has it.
type terminal struct {
	a     *app
	in    *os.File
	leave func() // gives the program up
	met   chan struct{}
	lost  atomic.Bool // the program cannot be reached

	mu    sync.Mutex
	state *term.State // before the program had it; nil while it does not
	over  bool
}

// line is told when the program is reached, and when it is lost.
func (t *terminal) line(err error) {
	t.lost.Store(err != nil)
	t.mu.Lock()
	defer t.mu.Unlock()
	switch {
	case t.over:
	case err != nil:
		t.a.note("\r\nlabmesh: the connection is lost, and tried again; Ctrl-C gives up\r")
	case t.state == nil:
		t.state, _ = term.MakeRaw(int(t.in.Fd())) // it is a terminal
		close(t.met)
	default:
		t.a.note("labmesh: connected again\r")
	}
}

// restore gives the terminal back as it was. It is safe twice.
func (t *terminal) restore() {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.state != nil && !t.over {
		_ = term.Restore(int(t.in.Fd()), t.state)
	}
	t.over = true
}

// Read reads what is typed, once the program has the terminal.
func (t *terminal) Read(p []byte) (int, error) {
	<-t.met
	n, err := t.in.Read(p)
	if t.lost.Load() && bytes.IndexByte(p[:max(n, 0)], ctrlC) >= 0 {
		t.restore()
		t.leave()
		return 0, io.EOF
	}
	return n, err
}

func (t *terminal) size() (columns, rows int) {
	columns, rows, _ = term.GetSize(int(t.in.Fd())) // 0 has programs take their usual size
	return columns, rows
}

// resized says when the size has changed, until ctx ends.
func (t *terminal) resized(ctx context.Context) <-chan struct{} {
	signals, changed := make(chan os.Signal, 1), make(chan struct{}, 1)
	signal.Notify(signals, syscall.SIGWINCH)
	go func() {
		defer signal.Stop(signals)
		for {
			select {
			case <-signals:
				select {
				case changed <- struct{}{}:
				default:
				}
			case <-ctx.Done():
				return
			}
		}
	}()
	return changed
}

// shell is the program of a terminal that is asked for without one.
const shell = `exec "${SHELL:-/bin/sh}"`

// older reports whether err says that the mesh has nodes that do not know what was asked.
func older(err error) bool {
	var refused *labmesh.Error
	return errors.As(err, &refused) && (refused.Field == "attach" || strings.Contains(refused.Message, "feature level"))
}
