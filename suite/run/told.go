package run

import (
	"slices"
	"time"

	"github.com/labmesh/labmesh"
	"github.com/labmesh/labmesh/api"
	"github.com/labmesh/labmesh/suite"
)

// What the collector hears of openings until there is a queue.

// told is what an opening has found in the suite on the way to its share.
type told struct {
	suite.List
	by  *opening // nil for a task that only collects
	err error    // why it tells nothing
}

// ask has one of the openings that have begun tell what the cases are.
func (c *collector) ask() {
	if c.asked != nil && !c.asked.mute {
		return
	}
	at := slices.IndexFunc(c.opened, func(o *opening) bool { return !o.begun.IsZero() && !o.mute })
	if at < 0 {
		return
	}
	o := c.opened[at]
	c.asked = o
	c.link.jobs.Go(func() {
		t := &told{by: o}
		t.List, t.err = c.link.listOf(o.id)
		select {
		case c.tells <- t:
		case <-c.link.work.Done():
		}
	})
}

// doubts reports whether another is to be asked. An opening whose collection broke off may have met a second one on its machine, as at a lock.
func (c *collector) doubts(t *told) bool {
	if t.by == nil {
		return t.err != nil
	}
	if t.err == nil && !t.BrokeOff() {
		return false
	}
	if t.by.mute = true; t.err == nil {
		c.broken = t
	}
	return true
}

// believe takes what an opening has told for the suite.
func (c *collector) believe(t *told) *told {
	c.took = time.Since(t.by.begun)
	c.overhead, t.By = overhead(c.took), t.by.worker
	return t
}

// behind says that events may be missing, of the openings and of workers.
func (c *collector) behind() {
	c.fleet.forgetAll()
	for _, o := range c.opened {
		o.task.behind = true
	}
}

// keep puts an event of an opening by until there is a queue, and notes which workers have changed.
func (c *collector) keep(ev api.Event) {
	if ev.Worker != nil {
		c.fleet.forget(ev)
		return
	}
	at := slices.IndexFunc(c.opened, func(o *opening) bool {
		return ev.Task != nil && ev.Task.ID == o.id || ev.Tests != nil && ev.Tests.Task == o.id
	})
	if at < 0 {
		return
	}
	c.missed = append(c.missed, ev)
	switch o := c.opened[at]; ev.Type {
	case labmesh.TaskStarted:
		o.begun = time.Now()
	case labmesh.TaskEnded:
		answers := o == c.asked && ev.Task.Status == labmesh.Completed // word of its end may overtake that
		o.mute, c.others.brief = o.mute || !answers, append(c.others.brief, o.worker)
		c.fleet.unable(o.worker, labmesh.Cause(ev.Task.Cause), string(ev.Task.Error))
	}
}
