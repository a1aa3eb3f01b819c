package chaos

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/google/uuid"

	"github.com/labmesh/labmesh"
	"github.com/labmesh/labmesh/api"
	"github.com/labmesh/labmesh/client"
	"github.com/labmesh/labmesh/lab"
)

// How long a client waits for the answer of one node.
const (
	tryWait    = 3 * time.Second
	statusWait = time.Second
)

// Ack is a task that the mesh has acknowledged.
type Ack struct {
	Task  labmesh.TaskID
	Began time.Time // of the first request
	Had   time.Time // of the answer
}

// Load is a number of clients. Each submits one task after the other, and tries the next node when one does not answer. A
// repeated request has the same idempotency key, as that of labmesh's own client.
type Load struct {
	cancel context.CancelFunc
	wg     sync.WaitGroup

	mu    sync.Mutex
	nodes []*client.Client
	acks  []Ack
}

// StartLoad starts clients against nodes. They end with Stop.
func StartLoad(ctx context.Context, nodes []*lab.Node, clients int, pause time.Duration, task func() labmesh.Spec) (*Load, error) {
	ctx, cancel := context.WithCancel(ctx)
	l := &Load{cancel: cancel}
	if err := l.Aim(nodes); err != nil {
		cancel()
		return nil, err
	}
	for i := range clients {
		l.wg.Go(func() {
			for next := i; ctx.Err() == nil; {
				next = l.submit(ctx, task(), next)
				select {
				case <-time.After(pause):
				case <-ctx.Done():
				}
			}
		})
	}
	return l, nil
}

// Aim gives the clients other nodes, for example after a node was restarted with another port.
func (l *Load) Aim(nodes []*lab.Node) error {
	fresh := make([]*client.Client, len(nodes))
	for i, n := range nodes {
		cfg := n.API
		cfg.Patience = -1 // clients go on to the next node instead
		c, err := client.New(cfg)
		if err != nil {
			return fmt.Errorf("aim at %s: %w", n.Name, err)
		}
		fresh[i] = c
	}
	l.mu.Lock()
	old := l.nodes
	l.nodes = fresh
	l.mu.Unlock()
	for _, c := range old {
		_ = c.Close() // closes idle connections
	}
	return nil
}

// submit submits a task, and returns the node to try first next time.
func (l *Load) submit(ctx context.Context, spec labmesh.Spec, node int) int {
	spec.IdempotencyKey = uuid.NewString()
	for began := time.Now(); ; node++ {
		l.mu.Lock()
		c := l.nodes[node%len(l.nodes)]
		l.mu.Unlock()
		one, cancel := context.WithTimeout(ctx, tryWait)
		reply, err := c.Submit(one, spec)
		cancel()
		if err == nil {
			l.mu.Lock()
			l.acks = append(l.acks, Ack{reply.ID, began, time.Now()})
			l.mu.Unlock()
			return node
		}
		select {
		case <-time.After(5 * time.Millisecond):
		case <-ctx.Done():
			return node
		}
	}
}

// Status is the status of the first node that answers in time.
func (l *Load) Status(ctx context.Context) (st api.Status, err error) {
	l.mu.Lock()
	nodes := l.nodes
	l.mu.Unlock()
	for _, c := range nodes {
		one, cancel := context.WithTimeout(ctx, statusWait)
		st, err = c.Status(one)
		cancel()
		if err == nil {
			break
		}
	}
	return st, err
}

// Acks are the tasks that have been acknowledged.
func (l *Load) Acks() []Ack {
	l.mu.Lock()
	defer l.mu.Unlock()
	return slices.Clone(l.acks)
}

// Tasks are the ids of the tasks that have been acknowledged.
func (l *Load) Tasks() []labmesh.TaskID {
	acks := l.Acks()
	ids := make([]labmesh.TaskID, len(acks))
	for i, a := range acks {
		ids[i] = a.Task
	}
	return ids
}

// Outage is the longest time after t without an acknowledgement. It is over once a task was acknowledged whose first
// request was made after t.
func (l *Load) Outage(t time.Time) (longest time.Duration, over bool) {
	last := t
	for _, a := range l.Acks() {
		if a.Had.Before(t) {
			continue
		}
		longest = max(longest, a.Had.Sub(last))
		last = a.Had
		over = over || a.Began.After(t)
	}
	return longest, over
}

// Stop ends the clients. It may be called twice.
func (l *Load) Stop() {
	l.cancel()
	l.wg.Wait()
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, c := range l.nodes {
		_ = c.Close() // closes idle connections
	}
}
