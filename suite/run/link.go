package run

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/labmesh/labmesh"
	"github.com/labmesh/labmesh/api"
	"github.com/labmesh/labmesh/suite"
)

// Between two questions for a list of tests one part in listPart of the time passes that it has taken, at least listLeast: others wait for it.
const (
	listPart  = 20
	listLeast = 10 * time.Millisecond
)

// standInPatience is how long a collection waits for the worker that is to do what another could not: that one may go away.
const standInPatience = 5 * time.Minute

// link is how a run speaks with the mesh. What may work later it repeats for as long as there is patience.
type link struct {
	sole labmesh.WorkerID // see [fleet.sole]; it is set before the first task

	cfg   *Config
	began time.Time
	work  context.Context // of requests: it outlives the user's patience by a little
	jobs  sync.WaitGroup

	submits sync.Map // by the id of a task whose submit is under way: a channel that is closed when it is over

	events chan api.Event
	gaps   chan struct{} // events may have been missed
	failed chan error    // of a submit, or the feed: the run cannot go on

	ending atomic.Bool // what is out is cancelled, and nothing is to take its place
}

// feed passes the events of the mesh on to the loop, for as long as there is
// patience with it.
func (l *link) feed(ready chan struct{}) {
	var first sync.Once
	since, had := time.Now(), false
	for l.work.Err() == nil {
		err := l.cfg.Mesh.Feed(l.work, func(gap bool) {
			gap = gap || had
			had = true
			first.Do(func() { close(ready) })
			if gap {
				select {
				case l.gaps <- struct{}{}:
				default: // one is due already
				}
			}
		}, func(ev api.Event) error {
			since = time.Now()
			switch ev.Type {
			case labmesh.TaskStarted, labmesh.TaskEnded, labmesh.TestsRecorded, labmesh.WorkerJoined, labmesh.WorkerUpdated, labmesh.WorkerGone:
			default:
				return nil
			}
			select {
			case l.events <- ev:
			case <-l.work.Done():
			}
			return nil
		})
		reason := labmesh.ReasonOf(err)
		lasting := !had && reason != labmesh.Unavailable && reason != labmesh.Exhausted
		if l.work.Err() == nil && (lasting || time.Since(since) > l.cfg.Patience) {
			l.fail(fmt.Errorf("follow the events of the mesh: %w", err))
			return
		}
		sleep(l.work, time.Second)
	}
}

// submit has the mesh take a task, and calls refused if it does not. It comes behind the tasks named.
func (l *link) submit(s labmesh.Spec, refused func(error), behind ...labmesh.TaskID) {
	over := make(chan struct{})
	l.submits.Store(s.TaskID, over)
	l.jobs.Go(func() {
		l.awaitSubmits(behind...)
		err := l.again(func() error {
			_, err := l.cfg.Mesh.Submit(l.work, s)
			return err
		})
		l.submits.Delete(s.TaskID)
		close(over)
		if err != nil && l.work.Err() == nil {
			refused(err)
		}
	})
}

// refused ends a task that the mesh did not take.
func (l *link) refused(id labmesh.TaskID, cause labmesh.Cause, err error) {
	end := api.Event{Type: labmesh.TaskEnded, Task: &api.EventTask{Task: api.Task{ID: id, Status: labmesh.Failed}, Error: api.Text(err.Error()), Cause: api.Text(cause)}}
	select {
	case l.events <- end:
	case <-l.work.Done():
	}
}

// awaitSubmits returns when none of these is under way.
func (l *link) awaitSubmits(ids ...labmesh.TaskID) {
	for _, id := range ids {
		submit, _ := l.submits.Load(id)
		if over, under := submit.(chan struct{}); under {
			<-over
		}
	}
}

// fail ends the run.
func (l *link) fail(err error) {
	select {
	case l.failed <- err:
	default: // one is enough
	}
}

// cancel has the mesh cancel a task, once it has that: else it would find none, and the task would stay.
func (l *link) cancel(id labmesh.TaskID, why string) {
	l.jobs.Go(func() {
		l.awaitSubmits(id)
		_ = l.again(func() error { // a task that has ended stays as it is, and one that cannot be cancelled runs to its end
			_, err := l.cfg.Mesh.Cancel(l.work, id, why)
			return err
		})
	})
}

// again repeats what may work later for as long as there is patience.
func (l *link) again(try func() error) error {
	deadline := time.Now().Add(l.cfg.Patience)
	for wait := 100 * time.Millisecond; ; wait = min(2*wait, 2*time.Second) {
		err := try()
		reason := labmesh.ReasonOf(err)
		if err == nil || reason != labmesh.Unavailable && reason != labmesh.Exhausted || time.Now().Add(wait).After(deadline) {
			return err
		}
		if !sleep(l.work, wait) {
			return errors.Join(context.Cause(l.work), err)
		}
	}
}

// remains is what the result of a chunk says of the cases that it has not run.
type remains struct {
	Absent  []string `json:"absent"`  // it has none of these names
	NotRun  []string `json:"not_run"` // begins with those
	More    int      `json:"not_run_more"`
	GaveWay bool     `json:"gave_way"` // see [labmesh.GiveWayVariable]
}

// moreAbsent reports whether the list of absent cases is cut off.
func (r *remains) moreAbsent() bool { return r.More > 0 && len(r.NotRun) == len(r.Absent) }

// remains reads why a chunk has left cases.
func (l *link) remains(id labmesh.TaskID) (result remains) {
	if detail, err := l.cfg.Mesh.Task(l.work, id); err == nil {
		_ = json.Unmarshal(detail.Result, &result) // an older node says nothing of it
	}
	return result
}

// fixtures reads what chunks say of theirs.
func (l *link) fixtures(ran []Ran) []suite.Fixtures {
	all := make([]suite.Fixtures, len(ran))
	for i, one := range ran {
		all[i].Source = one.Source
		_ = l.again(func() error { // else the mesh is gone, and nothing could run again
			detail, err := l.cfg.Mesh.Task(l.work, one.Task)
			_ = json.Unmarshal(detail.Result, &all[i]) // an older node says nothing of them
			return err
		})
	}
	return all
}

// listOf reads what an opening has found, once it has.
func (l *link) listOf(id labmesh.TaskID) (suite.List, error) {
	for began := time.Now(); ; {
		body, err := l.cfg.Mesh.Collected(l.work, id)
		switch {
		case err == nil:
			defer body.Close()
			return readCollected(body)
		case labmesh.ReasonOf(err) != labmesh.Unavailable || !sleep(l.work, min(max(time.Since(began)/listPart, listLeast), tickEvery)): // else it still collects
			return suite.List{}, err
		}
	}
}

// list reads what was collected.
func (l *link) list(id labmesh.TaskID) (list suite.List, err error) {
	var body io.ReadCloser
	err = l.again(func() (err error) {
		body, err = l.cfg.Mesh.Artifact(l.work, id, collectedPath)
		return err
	})
	if err != nil {
		return suite.List{}, fmt.Errorf("read the list of tests of %s: %w", id, err)
	}
	defer body.Close()
	if list, err = readCollected(body); err != nil {
		return suite.List{}, fmt.Errorf("read the list of tests of %s: %w", id, err)
	}
	return list, nil
}

// submitCollection submits a task that does nothing but collect, for one worker or for any. Builds says that Go is to build the packages without tests.
func (l *link) submitCollection(id labmesh.TaskID, by labmesh.WorkerID, builds bool) error {
	if l.cfg.pastDeadline() {
		return errors.New("the suite had not ended at its deadline")
	}
	conf := chunkConfig{Suite: l.cfg.ID, Framework: l.cfg.Framework, Collect: true, Paths: l.cfg.Paths, Args: slices.Concat(l.cfg.Select, l.cfg.Args), Timeout: l.cfg.CaseTimeout.Seconds()}
	s := l.cfg.spec(conf, l.cfg.Name+", collection")
	s.TaskID, s.Artifacts = id, nil // no test runs in it
	if by != "" {
		s.MaxAttempts = 1
		bind(&s, by)
	}
	if by != "" && by != l.sole && builds && s.QueueTimeoutSeconds == 0 {
		s.QueueTimeoutSeconds = standInPatience.Seconds()
	}
	if l.cfg.Framework == Go && !builds {
		s.Env = withOthers(s.Env)
	}
	if err := l.again(func() error { _, err := l.cfg.Mesh.Submit(l.work, s); return err }); err != nil {
		return fmt.Errorf("submit %s: %w", id, err)
	}
	return nil
}

// awaitStart waits for a task to begin, and reports whether it runs.
func (l *link) awaitStart(id labmesh.TaskID) bool {
	l.awaitSubmits(id)
	for {
		t, err := l.cfg.Mesh.Task(l.work, id)
		if err != nil || t.Status.Final() {
			return false
		}
		if !t.Started.IsZero() || !sleep(l.work, tickEvery) {
			return !t.Started.IsZero()
		}
	}
}

// awaitList waits for the end of a collection and reads what it found. It calls began when that has begun.
func (l *link) awaitList(id labmesh.TaskID, began func()) (suite.List, error) {
	for {
		t, err := l.cfg.Mesh.Task(l.work, id)
		if err == nil && !t.Started.IsZero() && began != nil {
			began()
			began = nil
		}
		switch {
		case err == nil && t.Status == labmesh.Completed:
			return l.list(id)
		case err == nil && t.Status.Final():
			return suite.List{}, &endError{t}
		case !sleep(l.work, tickEvery):
			return suite.List{}, l.work.Err()
		}
	}
}

// rows reads all rows of a query that orders them: one answer has room for the messages of some thousand failures.
func (l *link) rows(ctx context.Context, sql string) (api.QueryReply, error) {
	all, err := l.cfg.Mesh.Query(ctx, api.QueryRequest{SQL: sql, MaxRows: api.QueryRowsMax})
	for more := all; err == nil && more.Truncated && len(more.Rows) > 0; {
		more, err = l.cfg.Mesh.Query(ctx, api.QueryRequest{SQL: fmt.Sprintf("%s OFFSET %d", sql, len(all.Rows)), MaxRows: api.QueryRowsMax})
		all.Rows = append(all.Rows, more.Rows...)
	}
	return all, err
}

// ledger reads all that a chunk recorded, once the ledger has it.
func (l *link) ledger(detail api.TaskDetail) (tests []api.EventTests, err error) {
	reply, err := l.rowsAt(detail.Index, fmt.Sprintf(`SELECT place, attempt, worker_id, framework, file, name, parameters, verdict, seconds, try, message, log_ref, quarantined
FROM test_results WHERE task_id = %s ORDER BY attempt, place`, quote(string(detail.ID))))
	return decodeTests(detail.ID, reply), err
}

// rowsAt is rows of a ledger that has come to an index of the log.
func (l *link) rowsAt(index uint64, sql string) (api.QueryReply, error) {
	for end := time.Now().Add(ledgerWait); ; {
		reply, err := l.rows(l.work, sql)
		if err != nil || reply.Index >= index {
			return reply, err
		}
		if time.Now().After(end) || !sleep(l.work, tickEvery) {
			return api.QueryReply{}, labmesh.Refuse(labmesh.Unavailable, "the ledger is behind the log for more than %s", ledgerWait)
		}
	}
}
