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

// opener decides which slots begin before the cases are known, and submits their openings.
type opener struct {
	link    *link
	fleet   *fleet
	others  *others
	earlier *earlierRuns

	opened []*opening
	more   []labmesh.WorkerID // further slots that are to have openings if it takes long to collect the suite
	room   int                // for how many openings in all there seems to be work
	met    []labmesh.WorkerID // that could take tests when openings were made
}

// opens reports whether the suite may have openings.
func (op *opener) opens() bool {
	cfg := op.link.cfg
	_, fits := cfg.Quarantine.ForChunk(op.link.began)
	parted := cfg.Shards.Parallel == 1 && cfg.choosesLate() && cfg.Together != "" // it would be dealt the tests in parts, and might pass over some
	return (cfg.Framework == Pytest || cfg.Framework == Unittest) && !cfg.CollectOnly && fits && !parted
}

// choosesLate reports whether the first test to run is known only when all are.
func (c *Config) choosesLate() bool {
	return c.FailFast || c.Shards.Part > 0 || c.Choice.any() || c.Attempt > 1
}

// open has the slots begin with a share of the suite each: else they would be idle while one collects it, and would all load
// their interpreters at the same time after that. Each has to collect all of it to know its share: the first that has says what there is.
func (op *opener) open() {
	cfg := op.link.cfg
	if !op.opens() {
		return
	}
	var slots, taken []labmesh.WorkerID
	fastest := slices.SortedFunc(slices.Values(op.newcomers()), func(a, b suite.Worker) int {
		return cmp.Or(cmp.Compare(op.fleet.busy[a.ID], op.fleet.busy[b.ID]), cmp.Compare(b.Gauged, a.Gauged))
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
		op.begin(slots, suite.Openings(len(slots), cfg.TestFiles, 1, part), cfg.TestFiles)
	}
	busy := 0
	if cfg.TestFiles > 0 && len(slots) > 1 {
		busy = int(op.earlier.readNumber(fmt.Sprintf(slotsBusy, cfg.TestFiles)))
		op.begin(slots, suite.Openings(len(slots), cfg.TestFiles, busy, part), max(cfg.TestFiles, busy))
	}
	if busy == 0 && (len(cfg.Paths) != 1 || !strings.Contains(cfg.Paths[0], "::")) {
		busy = slotsForFile * cfg.TestFiles
	}
	if len(op.opened) == 1 {
		slots = eachFirst(slots)
	}
	op.room, op.more = busy, slots[len(op.opened):]
	if len(op.opened) == 1 { // it may be over soon
		op.others.ask(op.opened[0].worker, op.openOthers())
	}
}

// newcomers are the workers that can take tests, and could not when this was last asked.
func (op *opener) newcomers() (come []suite.Worker) {
	for _, w := range op.fleet.usable {
		if !slices.Contains(op.met, w.ID) {
			come, op.met = append(come, w), append(op.met, w.ID)
		}
	}
	return come
}

// welcome has newcomers begin beside those that still collect the suite. Else each would collect it to say which tests it has, and
// again to run some.
func (op *opener) welcome() {
	before := len(op.met)
	for i, w := range op.newcomers() {
		free := w.Slots - w.Taken
		if len(op.opened) == 0 || op.link.cfg.Shards.Parallel > 0 || free == 0 {
			continue
		}
		if before+i <= askedAlike {
			op.submit(w.ID, suite.Nothing, op.room).lists, free = true, free-1
		}
		op.more = append(op.more, slices.Repeat([]labmesh.WorkerID{w.ID}, free)...)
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
func (op *opener) openOthers() map[labmesh.WorkerID]labmesh.TaskID {
	by := map[labmesh.WorkerID]labmesh.TaskID{}
	for op.mayWiden() && len(by) < askedAlike && op.more[0] != op.opened[0].worker && by[op.more[0]] == "" {
		o := op.beside()
		o.lists, by[o.worker] = true, o.id
	}
	return by
}

// widen has more slots collect a suite whose imports prove slow. One that is not needed is not waited for.
func (op *opener) widen() {
	for op.collecting() && op.mayWiden() {
		op.beside().late = time.Now()
	}
}

// mayWiden reports whether there is a slot for one more opening, and seems to be work for it.
func (op *opener) mayWiden() bool { return len(op.more) > 0 && len(op.opened) < op.room }

// beside submits one more opening, which runs only what it is given.
func (op *opener) beside() *opening {
	o := op.submit(op.more[0], suite.Nothing, op.room)
	o.mute, op.more = true, op.more[1:]
	return o
}

// begin submits an opening for each share that has none yet.
func (op *opener) begin(slots []labmesh.WorkerID, shares []suite.Share, interpreters int) {
	for i := len(op.opened); i < len(shares); i++ {
		op.submit(slots[i], shares[i], interpreters)
	}
}

// submit submits an opening. There seems to be work for so many interpreters.
func (op *opener) submit(worker labmesh.WorkerID, share suite.Share, interpreters int) *opening {
	cfg, n := op.link.cfg, len(op.opened)+1
	o := &opening{worker: worker, share: share}
	o.id, o.heard = cfg.taskID(fmt.Sprintf("open-%d", n)), time.Now()
	op.opened = append(op.opened, o)
	conf := chunkConfig{Suite: cfg.ID, Framework: cfg.Framework, Share: &o.share, Paths: cfg.Paths, Args: slices.Concat(cfg.Select, cfg.Args), Timeout: cfg.CaseTimeout.Seconds(), Try: 1,
		FailFast: cfg.FailFast && cfg.Retries == 0 && cfg.Quarantine == nil} // the interpreter reads no patterns
	conf.Quarantine, _ = cfg.Quarantine.ForChunk(op.link.began)
	s := cfg.spec(conf, fmt.Sprintf("%s, opening %d", cfg.Name, n))
	s.TaskID, s.MaxAttempts = o.id, 1
	s.Env = op.fleet.env(worker, interpreters)
	bind(&s, worker)
	op.link.submit(s, func(err error) { op.link.refused(o.id, labmesh.CauseConfig, err) }) // as by an older node: the suite goes on without it
	return o
}

// openings are the tasks by which workers have begun, one for each.
func (op *opener) openings() map[labmesh.WorkerID]labmesh.TaskID {
	by := map[labmesh.WorkerID]labmesh.TaskID{}
	for _, o := range op.opened {
		if !o.mute && by[o.worker] == "" {
			by[o.worker] = o.id
		}
	}
	return by
}

// silent reports whether no opening will tell what the cases are.
func (op *opener) silent() bool {
	return !slices.ContainsFunc(op.opened, func(o *opening) bool { return !o.mute })
}

// collecting reports whether an opening has begun, and will tell what the cases are.
func (op *opener) collecting() bool {
	return slices.ContainsFunc(op.opened, func(o *opening) bool { return !o.begun.IsZero() && !o.mute })
}

// shut cancels the openings of a suite that does not go on.
func (op *opener) shut() {
	var ids []labmesh.TaskID
	for _, o := range op.opened {
		ids = append(ids, o.id)
	}
	op.link.cancelNow(ids, "the suite does not go on")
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
