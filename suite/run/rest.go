package run

import (
	"context"
	"fmt"

	"github.com/labmesh/labmesh"
	"github.com/labmesh/labmesh/api"
	"github.com/labmesh/labmesh/suite"
)

// askEarly has the collection of a Go suite, which has begun, tell the tests as soon as it knows them: it goes on to build the packages that
// have none. Where the number of pieces is bounded, the tests wait for its end.
func (c *collector) askEarly(t api.Task) {
	cfg := c.link.cfg
	if cfg.Framework != Go || cfg.CollectOnly || cfg.Shards.Parallel > 0 {
		return
	}
	c.link.jobs.Go(func() {
		early := &told{}
		early.List, early.err = c.link.listOf(t.ID)
		early.By = labmesh.WorkerID(t.Worker)
		select {
		case c.tells <- early:
		case <-c.link.work.Done():
		}
	})
}

// awaitRest waits for the end of the collection, which has told the tests.
func (c *collector) awaitRest() {
	late := make(chan *told, 1)
	c.late = late
	c.link.jobs.Go(func() {
		t := &told{}
		t.List, t.err = c.link.awaitList(c.collects, nil)
		late <- t
	})
}

// takeRest takes in what is wrong with packages without tests.
func (r *runner) takeRest(t *told) {
	r.collector.late = nil
	first := &r.others.lists[0]
	if first.Errors = t.Errors; t.err != nil {
		first.Errors = []suite.CollectError{{Message: fmt.Sprintf("the packages without tests could not be built (%s): %v", r.collector.collects, t.err)}}
	}
	if r.cfg.FailFast && len(r.others.errors()) > 0 {
		r.queue.Stop("not all could be built, and --fail-fast was given")
	}
}

// leave cancels the collection, where nobody waits for its end any more.
func (c *collector) leave() {
	if c.late == nil {
		return
	}
	ctx, cancel := context.WithTimeout(c.link.work, orderlyEnd)
	defer cancel()
	_, _ = c.link.cfg.Mesh.Cancel(ctx, c.collects, "the suite has ended") // what cannot be cancelled ends by itself
}
