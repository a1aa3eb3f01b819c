package worker

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/labmesh/labmesh"
	"github.com/labmesh/labmesh/internal/portable"
	"github.com/labmesh/labmesh/output"
)

// restarted is said of attempts that an earlier life of the worker had begun.
const restarted = "the worker restarted"

// run is an attempt that the worker knows of. The mutex of [Attempts] guards what changes.
type run struct {
	w    *Worker
	task labmesh.Task
	ctx  context.Context //nolint:containedctx // it is the attempt's own, handed to its goroutine
	stop context.CancelCauseFunc

	state  state
	slots  int
	output *output.Output

	offlineGrace time.Duration // how long it goes on without the mesh
	cut          bool          // that has passed
	divisible    Divisible     // nil when its work is not
	collected    *collected    // nil for one that has ended

	began   time.Time
	early   earlyRun      // how it begins before it has a slot; nil if it does not
	line    *Line         // where its program waits for one; may be nil
	wants   int           // slots, while it waits for them
	granted chan struct{} // closed when it has them

	clock   clock         // without the time for which it is paused
	resumed bool          // an earlier life began it
	release func()        // what was installed for it; nil where nothing can be
	age     time.Duration // and so long before this one took it up
}

// run runs the attempt from its start to the report of its end.
func (r *run) run() {
	defer r.stop(nil)
	w, k := r.w, keyOf(&r.task)
	r.began = time.Now().Add(-r.age)
	var o labmesh.Outcome
	over := false
	if !r.resumed {
		o, over = r.prepare()
	}
	if !over {
		o = r.excuse(r.perform())
	}
	if w.detached.Load() {
		r.output.Leave()
		return // the next life reports it
	}
	r.output.Close()
	gone, temp := w.dirs.give(k), ""
	if gone {
		w.journal.quiet(k)
	} else {
		temp = w.dirs.temp.part(attemptDir(w.cfg.Dir, k))
	}
	why := context.Cause(r.ctx)
	if o.Seconds == 0 {
		o.Seconds = time.Since(r.began).Seconds()
	}
	paused, _ := r.clock.paused()
	o.Seconds = max(o.Seconds-paused.Seconds(), 0)
	r.end(trim(o), why)
	removeTemp(w.cfg.Logger, temp)
	if !gone && !errors.Is(why, ErrShutdown) {
		r.clear(o)
	}
}

// prepare makes the directory of an attempt. Where that cannot be, it gives the
// outcome instead, and done is true.
func (r *run) prepare() (o labmesh.Outcome, done bool) {
	w, k := r.w, keyOf(&r.task)
	if d, free, full := w.Disks.full(); full {
		return labmesh.Outcome{Cause: labmesh.CauseDisk, Error: d.tooFull(free)}, true
	}
	first, err := w.journal.begin(k)
	if err == nil && !first { // by an earlier life, which did not live to report it
		return labmesh.Outcome{Cause: labmesh.CauseWorkerLost, Error: restarted}, true
	}
	if err == nil {
		err = w.dirs.take(k)
	}
	if errors.Is(err, fs.ErrExist) { // begun so long ago that the journal has forgotten
		return labmesh.Outcome{Cause: labmesh.CauseWorkerLost, Error: restarted}, true
	}
	if err != nil {
		return labmesh.Outcome{Cause: labmesh.CauseDisk, Error: diskProblem(err)}, true
	}
	return labmesh.Outcome{}, false
}

// perform reports the start and runs the attempt.
func (r *run) perform() (o labmesh.Outcome) {
	w, ctx, t, k := r.w, r.ctx, &r.task, keyOf(&r.task)
	runner, ok := w.cfg.Runners[t.Spec.Kind]
	if !ok {
		return labmesh.Outcome{Cause: labmesh.CauseConfig, Error: fmt.Sprintf("this worker cannot run %s tasks", t.Spec.Kind)}
	}
	rec := &recorder{w: w, k: k}
	a := Attempt{Task: *t, Number: t.Attempt, Worker: w.cfg.Worker, Dir: attemptDir(w.cfg.Dir, k), Output: r.output, Record: rec.cases, Flush: w.reports.flush, RecordRows: rec.rows,
		Owner: w.cfg.Owner, Unread: w.cfg.Unread, HandsOverSlot: w.Attempts.slotsOf(t) == 1, programs: new(atomic.Int64)}
	a.Divides = func(work Divisible) {
		w.Attempts.mu.Lock()
		defer w.Attempts.mu.Unlock()
		r.divisible = work
	}
	a.Collects = r.collected.set
	defer r.collected.set(nil)
	if w.cfg.Lease != nil {
		a.OfflineGrace = r.offlineGrace
	}
	if o, failed := entrust(&a, w.cfg.Secrets); failed {
		if r.resumed {
			w.cfg.Programs.Drop(k.name()) // what it still prints could not be hidden
		}
		return o
	}
	defer func() { o = hideIn(a.hide, o) }()
	defer func() {
		if p := recover(); p != nil {
			o = labmesh.Outcome{Cause: labmesh.CauseSpawn, Error: fmt.Sprintf("the %s runner panicked: %v", t.Spec.Kind, p)}
		}
	}()
	a.DiskFilled = func() bool {
		return w.Disks.blame(ctx, a, labmesh.Outcome{Cause: labmesh.CauseExit}).Cause == labmesh.CauseDisk
	}
	rest := func(ctx context.Context) labmesh.Outcome { return runner.Run(ctx, a) }
	var failed bool
	if r.early != nil {
		rest, o, failed = r.awaitSlot(a)
	} else {
		o, failed = r.start(&a)
	}
	if r.release != nil {
		defer r.release()
	}
	if failed {
		return o
	}
	run := ctx
	if at := t.Spec.Deadline; !at.IsZero() {
		var cancel context.CancelFunc
		run, cancel = context.WithDeadlineCause(run, at, ErrDeadline)
		defer cancel()
	}
	if d := t.Spec.Timeout(); d > 0 {
		var cancel context.CancelFunc
		run, cancel = r.clock.bound(run, d, r.age)
		defer cancel()
	}
	run, unwatch := underQuota(run, a)
	defer unwatch()
	o = rest(run)
	if cause, message, stopped := Stopped(run); stopped && !o.OK && o.Cause == "" {
		o.Cause, o.Error = cause, message
	}
	if w.detached.Load() {
		return o
	}
	return keep(run, w.cfg.Files, a, w.Disks.blame(run, a, o))
}

// start reports the start of an attempt, and before that brings it its bundle and has installed what it needs:
// the time for that is not part of the attempt's. Where it takes long the start is reported before, so that the mesh
// does not give the task to another worker, and shows what is printed.
func (r *run) start(a *Attempt) (o labmesh.Outcome, failed bool) {
	report := sync.OnceFunc(r.reportStart)
	if a.Task.Spec.Bundle != "" && a.Task.Spec.Kind != labmesh.Suite { // its tests need the files, where they run
		within := startWithin
		if a.Task.Ahead {
			within = 0 // the mesh does not wait long for what it placed ahead
		}
		defer time.AfterFunc(within, report).Stop()
		if o, failed := unpack(r.ctx, r.w.cfg.Files, *a); failed {
			return o, true
		}
	}
	if o, failed := r.install(a, report); failed {
		return o, true
	}
	report()
	return o, false
}

// reportStart reports the start. The report may wait no less than those of the ends among which it stands.
func (r *run) reportStart() {
	if r.task.Phase != labmesh.Assigned {
		return // an earlier life has said so
	}
	all := r.w.Attempts
	all.mu.Lock()
	linger := max(startLinger, finishLinger(all.queued))
	all.mu.Unlock()
	r.w.reports.add(labmesh.StartTask{ID: r.task.ID, Attempt: r.task.Attempt, Worker: r.w.cfg.Worker}, linger)
}

// end frees the slots of an attempt and reports its end, unless the mesh has
// moved on from it.
func (r *run) end(o labmesh.Outcome, why error) {
	w := r.w
	w.Attempts.mu.Lock()
	w.Attempts.leave(r)
	if errors.Is(why, ErrSuperseded) {
		r.state = declined
	} else {
		r.state = ended
		w.finish(keyOf(&r.task), o)
	}
	w.Attempts.mu.Unlock()
	w.wake()
}

// trim makes an outcome fit for the log: bounded, and valid.
func trim(o labmesh.Outcome) labmesh.Outcome {
	o.Error = strings.ToValidUTF8(o.Error, "\uFFFD")
	if len(o.Error) > errorBytesMax {
		o.Error = strings.ToValidUTF8(o.Error[:errorBytesMax], "") + " …"
	}
	if len(o.Result) > labmesh.ResultBytesMax {
		o.Result = json.RawMessage(fmt.Sprintf(`{"truncated":true,"bytes":%d}`, len(o.Result)))
	}
	return o
}

// DiskFull reports whether err says that a disk has no room left.
func DiskFull(err error) bool {
	return portable.DiskFull(err)
}
