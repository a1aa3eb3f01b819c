package worker

import (
	"context"
	"sync"

	"github.com/labmesh/labmesh"
)

// Divisible is the work of an attempt that runs here, which others may have a share of: cases of a chunk of a test suite.
// One that does not run here is refused as NotFound, one whose work cannot be divided as Conflict.
func (a *Attempts) Divisible(task labmesh.TaskID, attempt int) (Divisible, error) {
	work, _, err := a.asked(task, attempt)
	if err == nil && work == nil {
		err = labmesh.Refuse(labmesh.Conflict, "attempt %d of %s has nothing to give back, and takes on nothing", attempt, task)
	}
	return work, err
}

// Collected is the list of all tests of a suite, from an attempt here that runs a share of them: see [Collected]. It waits
// until the attempt knows the list. One that does not run here is refused as NotFound, one that ends without a list as
// Conflict, and where ctx ends before either, as Unavailable.
func (a *Attempts) Collected(ctx context.Context, task labmesh.TaskID, attempt int) (list []byte, err error) {
	_, c, err := a.asked(task, attempt)
	if err != nil {
		return nil, err
	}
	none := labmesh.Refuse(labmesh.Conflict, "attempt %d of %s has no list of its suite", attempt, task)
	if c == nil {
		return nil, none
	}
	select {
	case <-c.there:
	case <-ctx.Done():
		return nil, labmesh.Refuse(labmesh.Unavailable, "attempt %d of %s has not collected its suite yet", attempt, task)
	}
	if c.read == nil {
		return nil, none
	}
	defer func() { // it is the runner's code, at work on the files of a task: that must not end the node
		if recover() != nil {
			list, err = nil, none // the task that collects in its place says why, without secrets
		}
	}()
	return c.read()
}

// asked is what others may ask of an attempt that runs here.
func (a *Attempts) asked(task labmesh.TaskID, attempt int) (Divisible, *collected, error) {
	a.mu.Lock()
	defer a.mu.Unlock()
	r := a.have[key{task, attempt}]
	if r == nil {
		return nil, nil, labmesh.Refuse(labmesh.NotFound, "attempt %d of %s does not run here", attempt, task)
	}
	return r.divisible, r.collected, nil
}

// collected is where the list of a suite is to be from when an attempt knows it.
type collected struct {
	once  sync.Once
	there chan struct{} // closed when it is, or it is clear that there will be none
	read  Collected     // nil for none
}

func newCollected() *collected { return &collected{there: make(chan struct{})} }

func (c *collected) set(read Collected) {
	c.once.Do(func() {
		c.read = read
		close(c.there)
	})
}
