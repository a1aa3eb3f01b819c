package main

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/dustin/go-humanize/english"

	"github.com/labmesh/labmesh"
	"github.com/labmesh/labmesh/api"
	"github.com/labmesh/labmesh/client"
)

const (
	manyFollowed = 256                    // tasks whose output is followed at the same time
	groupLook    = 200 * time.Millisecond // between looks whether the tasks of a group are there
	failedNamed  = 8                      // machines that are named as failed
)

// runJob is one of several tasks that run the same program.
type runJob struct {
	spec labmesh.Spec
	name string // before each line that it prints
	id   labmesh.TaskID
}

// runMany is one program on several machines, whose output comes here with the machine's name before each line.
type runMany struct {
	a           *app
	c           *client.Client
	jobs        []runJob
	dir, bundle string // for the files that they leave, and with what they start
}

// eachOf are the tasks of a program for each worker, device or kind of GPU.
func eachOf(ctx context.Context, a *app, c *client.Client, spec labmesh.Spec, by string) (jobs []runJob, err error) {
	workers, err := workersOf(ctx, c)
	if err != nil {
		return nil, err
	}
	made, left, err := expandSpec(a, spec, by, workers)
	if err != nil {
		return nil, err
	}
	noteLeft(a, left)
	count := map[string]int{}
	for _, m := range made {
		count[m.For]++
	}
	for _, m := range made {
		name := m.For
		if count[name] > 1 { // several nodes of one machine
			name += "/" + string(m.Worker)
		}
		jobs = append(jobs, runJob{spec: m.Spec, name: name})
	}
	return jobs, nil
}

// run submits the tasks, shows what they print until all have ended, and is an error if one of them failed.
func (m *runMany) run(ctx context.Context) error {
	work, stop := context.WithCancel(context.WithoutCancel(ctx))
	defer stop()
	watch := m.c.Watch(work)
	defer watch.Close()
	specs := make([]labmesh.Spec, len(m.jobs))
	for i := range m.jobs {
		specs[i] = m.jobs[i].spec
	}
	var reply api.BatchReply
	err := unhurried(ctx, func(ctx context.Context) (err error) {
		reply, err = submitSpecs(ctx, m.a, m.c, specs)
		return err
	})
	if err != nil {
		cancelAll(ctx, m.c, reply.IDs)
		return err
	}
	for i, id := range reply.IDs {
		m.jobs[i].id = id
	}
	if out, ok := m.a.out.(*lockedWriter); ok {
		out.outlive()
	}
	ctx, gone := context.WithCancel(ctx)
	defer gone()
	cancelled := m.cancelWith(ctx, work, stop, reply.IDs)
	defer cancelled()
	hints, noHints := context.WithCancel(work)
	defer noHints()
	go hintWhy(hints, m.a, m.c, reply.IDs[0]) // ends with hints
	if nodes := specs[0].Requirements.Nodes; nodes > 1 && len(m.jobs) == 1 {
		m.jobs = m.ranks(work, watch, nodes)
	}
	ids := make([]labmesh.TaskID, len(m.jobs))
	for i := range m.jobs {
		ids[i] = m.jobs[i].id
	}
	end := m.follow(work, gone)
	failed := map[labmesh.TaskID]client.Verdict{}
	err = watch.Wait(work, ids, true, func(v client.Verdict) {
		if !v.OK() {
			failed[v.ID] = v
		}
	})
	noHints()
	missing := end(ctx, err == nil)
	if err != nil {
		return fmt.Errorf("follow %s: %w; see `labmesh tasks`", english.Plural(len(ids), "task", "tasks"), err)
	}
	if err := m.conclude(work, failed, ctx.Err() != nil); err != nil || missing == nil {
		return err
	}
	m.a.note("labmesh: not all output came through: %v", missing)
	return exitError{exitNotWhole, ""}
}

// ranks waits until a group has been placed, and is its tasks by the machines that they are on.
func (m *runMany) ranks(ctx context.Context, watch *client.Watch, nodes int) []runJob {
	first := m.jobs[0]
	for {
		t, err := m.c.Task(ctx, first.id)
		switch {
		case err != nil || t.Status.Final():
			return m.jobs // it never started
		case t.Group == nil || t.Worker == "" || t.Status == labmesh.Pending:
			select {
			case <-time.After(groupLook):
				continue
			case <-ctx.Done():
				return m.jobs
			}
		}
		hosts := map[labmesh.WorkerID]string{}
		if workers, err := m.c.Workers(ctx); err == nil { // without it their ids do
			for _, w := range workers {
				hosts[w.ID] = w.Hostname
			}
		}
		jobs, taken := make([]runJob, nodes), map[string]bool{}
		for rank := range jobs {
			j := runJob{spec: first.spec, id: t.Group.Member(rank), name: "rank " + strconv.Itoa(rank)}
			if member, err := m.c.Task(ctx, j.id); err == nil {
				if host := orElse(hosts[labmesh.WorkerID(member.Worker)], string(member.Worker)); host != "" && !taken[host] {
					taken[host], j.name = true, host
				} else if host != "" {
					j.name = host + "#" + strconv.Itoa(rank)
				}
			}
			jobs[rank] = j
		}
		return jobs
	}
}

// cancelWith cancels all tasks when ctx ends, and stops all work when they have not ended some time after that. What it
// returns undoes and joins it.
func (m *runMany) cancelWith(ctx, work context.Context, stop func(), ids []labmesh.TaskID) (join func()) {
	over, leave := context.WithCancel(work)
	var g sync.WaitGroup
	g.Go(func() {
		select {
		case <-ctx.Done():
		case <-over.Done():
			return
		}
		m.a.note("labmesh: cancelling %s (Ctrl-C again leaves at once)", english.Plural(len(ids), "task", "tasks"))
		cancelAll(over, m.c, ids)
		select {
		case <-time.After(orderlyEnd):
			m.a.note("labmesh: not all have ended within %s; see `labmesh tasks`", orderlyEnd)
			stop()
		case <-over.Done():
		}
	})
	return func() { leave(); g.Wait() }
}

// follow copies what the tasks print. What it returns joins that, as of [copyOutput].
func (m *runMany) follow(work context.Context, gone func()) (end func(ctx context.Context, drain bool) error) {
	room := make(chan struct{}, manyFollowed)
	ends := make([]func(context.Context, bool) error, len(m.jobs))
	stdout := m.a.out
	if m.a.json {
		stdout = m.a.err
	}
	for i := range m.jobs {
		name := printable(m.jobs[i].name) + ": "
		out, errs := &nameLines{to: stdout, name: name}, &nameLines{to: m.a.err, name: name}
		select {
		case room <- struct{}{}:
		default: // what it printed is read at its end
			ends[i] = func(ctx context.Context, drain bool) error {
				return errors.Join(copyOutput(work, m.a, m.c, m.jobs[i].id, gone, out, errs)(ctx, drain), out.end(), errs.end())
			}
			continue
		}
		end := copyOutput(work, m.a, m.c, m.jobs[i].id, gone, out, errs)
		ends[i] = func(ctx context.Context, drain bool) error {
			return errors.Join(end(ctx, drain), out.end(), errs.end())
		}
	}
	return func(ctx context.Context, drain bool) error {
		var all []error
		for _, end := range ends {
			all = append(all, end(ctx, drain))
		}
		return errors.Join(all...)
	}
}

// conclude fetches the files that the tasks left, and names those that failed.
func (m *runMany) conclude(ctx context.Context, failed map[labmesh.TaskID]client.Verdict, interrupted bool) error {
	var names []string
	var details []api.TaskDetail
	for _, j := range m.jobs {
		if m.dir != "" {
			if err := takeLeft(ctx, m.a, m.c, j.id, filepath.Join(m.dir, strings.ReplaceAll(j.name, "/", "_")), m.bundle); err != nil {
				return err
			}
		}
		if v, bad := failed[j.id]; bad {
			names = append(names, j.name+": "+orElse(v.Error, string(v.Status)))
		}
		if m.a.json {
			t, err := m.c.Task(ctx, j.id)
			if err != nil {
				return err
			}
			details = append(details, t)
		}
	}
	if m.a.json {
		if err := m.a.printJSON(details); err != nil {
			return err
		}
	}
	switch {
	case interrupted:
		return exitError{exitInterrupted, ""}
	case len(names) == 0:
		return nil
	}
	more := ""
	if n := len(names) - failedNamed; n > 0 {
		more = fmt.Sprintf("\n  … and %d more", n)
	}
	return exitError{exitFailed, fmt.Sprintf("%d of %d failed:\n  %s%s", len(names), len(m.jobs), strings.Join(slices.Clip(names[:min(len(names), failedNamed)]), "\n  "), more)}
}

// nameLines writes a name before each line, and whole lines at once, so that those of several do not mix.
type nameLines struct {
	to   io.Writer
	name string
	part []byte // of a line
}

// lineMax bounds what is kept of a line that does not end.
const lineMax = 64 << 10

func (n *nameLines) Write(p []byte) (int, error) {
	var out []byte
	for rest := p; len(rest) > 0; {
		line, after, whole := bytes.Cut(rest, []byte("\n"))
		n.part, rest = append(n.part, line...), after
		if !whole && len(n.part) < lineMax {
			break
		}
		out = append(append(append(out, n.name...), n.part...), '\n')
		n.part = n.part[:0]
	}
	if len(out) > 0 {
		if _, err := n.to.Write(out); err != nil {
			return 0, err
		}
	}
	return len(p), nil
}

// end writes a last line that has no end.
func (n *nameLines) end() error {
	if len(n.part) == 0 {
		return nil
	}
	_, err := n.Write([]byte("\n"))
	return err
}
