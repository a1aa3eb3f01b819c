package top

import (
	"context"
	"io"
	"sync"
	"time"

	tea "charm.land/bubbletea/v2"

	"github.com/labmesh/labmesh"
	"github.com/labmesh/labmesh/api"
	"github.com/labmesh/labmesh/client"
)

// ask asks a node how the mesh is, and for its tasks where they are not known yet.
func ask(ctx context.Context, c *client.Client, tasks bool) (n news, err error) {
	if n.status, err = c.Glance(ctx); err != nil {
		return n, err
	}
	if n.workers, err = c.Workers(ctx); err != nil || !tasks {
		return n, err
	}
	n.tasks = []api.EventTask{}
	seen := map[labmesh.TaskID]bool{}
	for _, q := range []client.TaskQuery{
		{Status: labmesh.Running, Limit: api.PageMax}, {Status: labmesh.Assigned, Limit: api.PageMax}, {Status: labmesh.Cancelling}, {Status: labmesh.Pending, Limit: pendingMax},
		{Status: labmesh.Failed, Newest: true}, {Newest: true, Limit: endedMax},
	} {
		list, err := c.Tasks(ctx, q)
		if err != nil {
			return n, err
		}
		for _, t := range list.Tasks {
			if !seen[t.ID] {
				seen[t.ID] = true
				n.tasks = append(n.tasks, api.EventTask{Task: t, Error: t.Error, Cause: t.Cause})
			}
		}
	}
	return n, nil
}

// follow tells of what happens until ctx ends, over as many lives of the node as that takes.
func follow(ctx context.Context, dial func() (*client.Client, error), tell func(tea.Msg)) {
	for ctx.Err() == nil {
		err := followOnce(ctx, dial, tell)
		if ctx.Err() != nil {
			return
		}
		tell(gone{err})
		select {
		case <-time.After(comeBack):
		case <-ctx.Done():
		}
	}
}

func followOnce(ctx context.Context, dial func() (*client.Client, error), tell func(tea.Msg)) error {
	c, err := dial()
	if err != nil {
		return err
	}
	defer c.Close()
	b := batch{tell: tell}
	return c.Feed(ctx, func(bool) { tell(gone{}) }, b.put)
}

// batch keeps events together that come soon after each other: the screen is drawn once for all of them.
type batch struct {
	tell   func(tea.Msg)
	mu     sync.Mutex
	events happened
}

func (b *batch) put(e api.Event) error {
	if e.Task == nil && e.Worker == nil {
		return nil
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.events = append(b.events, e); len(b.events) == 1 {
		time.AfterFunc(gather, func() {
			b.mu.Lock()
			events := b.events
			b.events = nil
			b.mu.Unlock()
			b.tell(events)
		})
	}
	return nil
}

// outputOf is the end of what a task printed; of both streams, as either may hold the reason.
func outputOf(ctx context.Context, c *client.Client, id labmesh.TaskID) (text string) {
	for _, stream := range []string{client.Stdout, client.Stderr} {
		r, err := c.Logs(ctx, id, client.LogQuery{Stream: stream, Tail: logBytes})
		if labmesh.ReasonOf(err) == labmesh.NotFound {
			continue
		}
		if err != nil {
			return text + err.Error()
		}
		end, err := io.ReadAll(io.LimitReader(r, 4*logBytes)) // older nodes know no tail
		_ = r.Close()
		if text += string(end); err != nil {
			return text + err.Error()
		}
	}
	if text == "" {
		return "It has printed nothing yet"
	}
	return text
}
