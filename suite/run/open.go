package run

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/labmesh/labmesh"
	"github.com/labmesh/labmesh/api"
	"github.com/labmesh/labmesh/suite"
)

// When a suite with few files has been collected for slowCollection, up to slotsForFile slots for each begin too.
const (
	slowCollection = 700 * time.Millisecond
	slotsForFile   = 4
)

// opening is a part of the suite that a worker has begun with before the cases were known.
type opening struct {
	task
	worker labmesh.WorkerID
	share  suite.Share
	begun  time.Time // when there was word that it has begun
	mute   bool      // it does not tell what the cases are, or not any more
	lists  bool      // it is asked which tests its worker has
}

// told is what an opening has found in the suite on the way to its share.
type told struct {
	suite.List
	by  *opening // nil for a task that only collects
	err error    // why it tells nothing
}

// opens reports whether the suite may have openings.
func (c *collector) opens() bool {
	cfg := c.link.cfg
	_, fits := cfg.Quarantine.ForChunk(c.link.began)
	parted := cfg.Shards.Parallel == 1 && cfg.choosesLate() && cfg.Together != "" // it would be dealt the tests in parts, and might pass over some
	return (cfg.Framework == Pytest || cfg.Framework == Unittest) && !cfg.CollectOnly && fits && !parted
}

// choosesLate reports whether the first test to run is known only when all are.
func (c *Config) choosesLate() bool {
	return c.FailFast || c.Shards.Part > 0 || c.Choice.any() || c.Attempt > 1
}

// open has the slots begin with a share of the suite each: else they would be idle while one collects it, and would all load
// their interpreters at the same time after that. Each has to collect all of it to know its share: the first that has says what there is.
func (c *collector) open() {
	cfg := c.link.cfg
	if !c.opens() {
		return
	}
	var slots, taken []labmesh.WorkerID
	fastest := slices.SortedFunc(slices.Values(c.newcomers()), func(a, b suite.Worker) int {
		return cmp.Or(cmp.Compare(c.fleet.busy[a.ID], c.fleet.busy[b.ID]), cmp.Compare(b.Gauged, a.Gauged))
	})
	for _, w := range fastest {
		one := []labmesh.WorkerID{w.ID}
		slots, taken = append(slots, slices.Repeat(one, w.Slots-w.Taken)...), append(taken, slices.Repeat(one, w.Taken)...)
	}
	if len(slots) == 0 {
		slots = taken
	}
	if most := cfg.Shards.Parallel; most > 0 {
		slots = slots[:min(len(slots), most)]
	}
	part := cfg.choosesLate() || cfg.Together != "" && cfg.Shards.Parallel != 1
	if len(slots) < 2 || cfg.TestFiles >= fastest[0].Slots { // the first need not wait for the ledger: its threads do not depend on that
		c.begin(slots, suite.Openings(len(slots), cfg.TestFiles, 1, part), cfg.TestFiles)
	}
	busy := 0
	if cfg.TestFiles > 0 && len(slots) > 1 {
		busy = int(c.earlier.readNumber(fmt.Sprintf(slotsBusy, cfg.TestFiles)))
		c.begin(slots, suite.Openings(len(slots), cfg.TestFiles, busy, part), max(cfg.TestFiles, busy))
	}
	if busy == 0 && (len(cfg.Paths) != 1 || !strings.Contains(cfg.Paths[0], "::")) {
		busy = slotsForFile * cfg.TestFiles
	}
	if len(c.opened) == 1 {
		slots = eachFirst(slots)
	}
	c.room, c.more = busy, slots[len(c.opened):]
	if len(c.opened) == 1 { // it may be over soon
		c.others.ask(c.opened[0].worker, c.openOthers())
	}
}

// newcomers are the workers that can take tests, and could not when this was last asked.
func (c *collector) newcomers() (come []suite.Worker) {
	for _, w := range c.fleet.usable {
		if !slices.Contains(c.met, w.ID) {
			come, c.met = append(come, w), append(c.met, w.ID)
		}
	}
	return come
}

// welcome has newcomers begin beside those that still collect the suite. Else each would collect it to say which tests it has, and
// again to run some.
func (c *collector) welcome() {
	before := len(c.met)
	for i, w := range c.newcomers() {
		free := w.Slots - w.Taken
		if len(c.opened) == 0 || c.link.cfg.Shards.Parallel > 0 || free == 0 {
			continue
		}
		if before+i <= askedAlike {
			c.submit(w.ID, suite.Nothing, c.room).lists, free = true, free-1
		}
		c.more = append(c.more, slices.Repeat([]labmesh.WorkerID{w.ID}, free)...)
	}
}

// eachFirst puts one slot of each worker before all second ones.
func eachFirst(slots []labmesh.WorkerID) []labmesh.WorkerID {
	var first, rest []labmesh.WorkerID
	for i, id := range slots {
		if i > 0 && id == slots[i-1] {
			rest = append(rest, id)
		} else {
			first = append(first, id)
		}
	}
	return append(first, rest...)
}

// openOthers has workers that are asked for their tests collect them in openings: else they would import all again to run some.
func (c *collector) openOthers() map[labmesh.WorkerID]labmesh.TaskID {
	by := map[labmesh.WorkerID]labmesh.TaskID{}
	for c.mayWiden() && len(by) < askedAlike && c.more[0] != c.opened[0].worker && by[c.more[0]] == "" {
		o := c.beside()
		o.lists, by[o.worker] = true, o.id
	}
	return by
}

// widen has more slots collect a suite whose imports prove slow. One that is not needed is not waited for.
func (c *collector) widen() {
	for c.collecting() && c.mayWiden() {
		c.beside().late = time.Now()
	}
}

// mayWiden reports whether there is a slot for one more opening, and seems to be work for it.
func (c *collector) mayWiden() bool { return len(c.more) > 0 && len(c.opened) < c.room }

// beside submits one more opening, which runs only what it is given.
func (c *collector) beside() *opening {
	o := c.submit(c.more[0], suite.Nothing, c.room)
	o.mute, c.more = true, c.more[1:]
	return o
}

// begin submits an opening for each share that has none yet.
func (c *collector) begin(slots []labmesh.WorkerID, shares []suite.Share, interpreters int) {
	for i := len(c.opened); i < len(shares); i++ {
		c.submit(slots[i], shares[i], interpreters)
	}
}

// submit submits an opening. There seems to be work for so many interpreters.
func (c *collector) submit(worker labmesh.WorkerID, share suite.Share, interpreters int) *opening {
	cfg, n := c.link.cfg, len(c.opened)+1
	o := &opening{worker: worker, share: share}
	o.id, o.heard = cfg.taskID(fmt.Sprintf("open-%d", n)), time.Now()
	c.opened = append(c.opened, o)
	conf := chunkConfig{Suite: cfg.ID, Framework: cfg.Framework, Share: &o.share, Paths: cfg.Paths, Args: slices.Concat(cfg.Select, cfg.Args), Timeout: cfg.CaseTimeout.Seconds(), Try: 1,
		FailFast: cfg.FailFast && cfg.Retries == 0 && cfg.Quarantine == nil} // the interpreter reads no patterns
	conf.Quarantine, _ = cfg.Quarantine.ForChunk(c.link.began)
	s := cfg.spec(conf, fmt.Sprintf("%s, opening %d", cfg.Name, n))
	s.TaskID, s.MaxAttempts = o.id, 1
	s.Env = c.fleet.env(worker, interpreters)
	bind(&s, worker)
	c.link.submit(s, func(err error) { c.link.refused(o.id, labmesh.CauseConfig, err) }) // as by an older node: the suite goes on without it
	return o
}

// openings are the tasks by which workers have begun, one for each.
func (c *collector) openings() map[labmesh.WorkerID]labmesh.TaskID {
	by := map[labmesh.WorkerID]labmesh.TaskID{}
	for _, o := range c.opened {
		if !o.mute && by[o.worker] == "" {
			by[o.worker] = o.id
		}
	}
	return by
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
		o.mute, c.others.brief = true, append(c.others.brief, o.worker)
		c.fleet.unable(o.worker, labmesh.Cause(ev.Task.Cause), string(ev.Task.Error))
	}
}

// silent reports whether no opening will tell what the cases are.
func (c *collector) silent() bool {
	return !slices.ContainsFunc(c.opened, func(o *opening) bool { return !o.mute })
}

// collecting reports whether an opening has begun, and will tell what the cases are.
func (c *collector) collecting() bool {
	return slices.ContainsFunc(c.opened, func(o *opening) bool { return !o.begun.IsZero() && !o.mute })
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

// behind says that events may be missing, of the openings and of workers.
func (c *collector) behind() {
	c.fleet.forgetAll()
	for _, o := range c.opened {
		o.task.behind = true
	}
}

// shut cancels the openings of a suite that does not go on.
func (c *collector) shut() {
	var ids []labmesh.TaskID
	for _, o := range c.opened {
		ids = append(ids, o.id)
	}
	c.link.cancelNow(ids, "the suite does not go on")
}

// cancelNow cancels the last tasks of a suite, and returns when the mesh has heard.
func (l *link) cancelNow(ids []labmesh.TaskID, why string) {
	l.ending.Store(true)
	ctx, cancel := context.WithTimeout(l.work, orderlyEnd)
	defer cancel()
	errs := make([]error, len(ids))
	var asking sync.WaitGroup
	for i, id := range ids {
		asking.Go(func() { _, errs[i] = l.cfg.Mesh.Cancel(ctx, id, why) })
	}
	asking.Wait()
	for i, err := range errs {
		if reason := labmesh.ReasonOf(err); err != nil && reason != labmesh.NotFound && reason != labmesh.Invalid { // it was not taken, or has ended
			l.cfg.Note("labmesh: cancel %s: %v", ids[i], err)
		}
	}
}
