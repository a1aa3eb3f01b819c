package run

import (
	"context"
	"fmt"
	"slices"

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
	switch {
	case len(r.collector.builders) > 0:
		r.collector.rebuilt(t)
	case t.err != nil:
		first.Errors = []suite.CollectError{{Message: fmt.Sprintf("the packages without tests could not be built (%s): %v", r.collector.collects, t.err)}}
	default:
		first.Errors = t.Errors
	}
	r.collector.rebuild()
	if r.cfg.FailFast && r.collector.late == nil && len(r.others.errors()) > 0 {
		r.queue.Stop("not all could be built, and --fail-fast was given")
	}
}

// rebuild has one more worker build the packages without tests, where those before it lacked something.
func (c *collector) rebuild() {
	first := &c.others.lists[0]
	if c.link.cfg.Framework != Go || c.link.cfg.CollectOnly || c.late != nil || len(c.builders) == askedAlike || !slices.ContainsFunc(first.Errors, suite.CollectError.Unbuilt) {
		return
	}
	at := slices.IndexFunc(c.fleet.usable, func(w suite.Worker) bool {
		return w.ID != first.By && c.fleet.frees[w.ID] && !slices.Contains(c.builders, w.ID)
	})
	if at < 0 {
		return
	}
	by, late := c.fleet.usable[at].ID, make(chan *told, 1)
	c.builders, c.late = append(c.builders, by), late
	id := c.builds()
	c.link.jobs.Go(func() {
		t := &told{err: c.link.submitCollection(id, by, true)}
		if t.err == nil {
			t.List, t.err = c.link.awaitList(id, nil)
		}
		late <- t
	})
}

// builds is the task that was last asked to build the packages without tests.
func (c *collector) builds() labmesh.TaskID {
	if len(c.builders) == 0 {
		return c.collects
	}
	return c.link.cfg.taskID(fmt.Sprintf("build-%d", len(c.builders)))
}

// rebuilt puts what that task says in the place of what the first worker lacked something for.
func (c *collector) rebuilt(t *told) {
	if t.err != nil || t.Fails("") {
		return
	}
	first := &c.others.lists[0]
	t.Platform = c.fleet.fits[c.builders[len(c.builders)-1]].platform
	var stand, built []suite.CollectError
	for _, e := range first.Errors {
		there := slices.DeleteFunc(slices.Clone(t.Errors), func(one suite.CollectError) bool { return e.File != "" && one.File != e.File })
		if !t.Rebuilds(e, first) {
			stand = append(stand, e)
		} else if stand = append(stand, there...); len(there) == 0 {
			built, c.collects = append(built, e), c.builds()
		}
	}
	first.Errors = stand
	c.fleet.noteLeaves(first.By, built...)
}

// leave cancels the collection, where nobody waits for its end any more.
func (c *collector) leave() {
	if c.late == nil {
		return
	}
	ctx, cancel := context.WithTimeout(c.link.work, orderlyEnd)
	defer cancel()
	_, _ = c.link.cfg.Mesh.Cancel(ctx, c.builds(), "the suite has ended") // what cannot be cancelled ends by itself
}
