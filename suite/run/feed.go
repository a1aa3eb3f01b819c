package run

import (
	"encoding/json"
	"strconv"
	"strings"
	"time"

	"github.com/labmesh/labmesh"
	"github.com/labmesh/labmesh/api"
	"github.com/labmesh/labmesh/suite"
)

// hear takes an event.
func (r *runner) hear(ev api.Event) {
	switch ev.Type {
	case labmesh.WorkerJoined, labmesh.WorkerUpdated, labmesh.WorkerGone:
		r.fleet.forget(ev)
	case labmesh.TestsRecorded:
		if ev.Tests == nil {
			return
		}
		if t := r.chunks[ev.Tests.Task]; t != nil {
			r.recorded(t, ev.Tests)
		}
	case labmesh.TaskStarted:
		if t := r.known(ev); t != nil {
			r.started(t, ev.Task.Task)
		}
	case labmesh.TaskEnded:
		if t := r.known(ev); t != nil {
			if t.behind {
				r.check(t)
				return
			}
			r.ended(t, ev.Task.Task, string(ev.Task.Error), labmesh.Cause(ev.Task.Cause))
		}
	}
}

func (r *runner) known(ev api.Event) *task {
	if ev.Task == nil {
		return nil
	}
	t := r.chunks[ev.Task.ID]
	if t != nil {
		t.heard = time.Now()
	}
	return t
}

func (r *runner) started(t *task, info api.Task) {
	t.attempt = max(t.attempt, info.Attempts)
	r.queue.Started(t.chunk.ID, time.Now())
}

func (r *runner) recorded(t *task, tests *api.EventTests) {
	t.heard = time.Now()
	r.fleet.able[tests.Worker], t.spare = true, false
	src := suite.Source{Task: t.id, Attempt: tests.Attempt, Worker: tests.Worker}
	if !r.queue.Recorded(t.chunk.ID, src, tests.From, tests.Cases, time.Now()) || tests.Omitted > 0 {
		t.behind = true // the ledger has them all
	}
}

func (r *runner) ended(t *task, info api.Task, message string, cause labmesh.Cause) {
	end := suite.End{OK: info.Status == labmesh.Completed, Started: !info.Started.IsZero(), Cause: cause, Error: message}
	if cause == labmesh.CauseCancelled && !t.recalled {
		r.queue.Stop("somebody cancelled " + string(t.id))
	}
	if end.Started {
		r.moved = time.Now()
	} else if r.inVain(cause, t) {
		r.queue.Stop(message)
	}
	var left remains
	if end.Started && (end.OK || cause == labmesh.CauseExit) && r.queue.Left(t.chunk.ID) > 0 {
		left = r.link.remains(t.id)
		end.Absent, end.MoreAbsent = left.Absent, left.moreAbsent()
	}
	src := suite.Source{Task: t.id, Attempt: info.Attempts, Worker: labmesh.WorkerID(info.Worker)}
	if cause == labmesh.CauseDisk {
		r.fleet.rest(t.chunk.Worker, message)
		r.queue.SetWorkers(r.others.workers())
	}
	filesLost := cause == labmesh.CauseWorkerLost || cause.Recalled() || cause == labmesh.CauseDisk && len(r.fleet.full) <= fullDisksMax
	end.Cut = filesLost
	end.Void = r.cfg.Outputs && filesLost && t.chunk.Try == 1 && r.queue.Stopped() == ""
	if r.fleet.unable(t.chunk.Worker, cause, message) {
		end = suite.End{Cause: labmesh.CausePreempted} // that counts against no test
		r.queue.SetWorkers(r.others.workers())
	}
	if left.GaveWay { // all of it again: what came before may be what has the port
		end.OK, end.Cause, end.Void = false, labmesh.CausePreempted, r.queue.Stopped() == ""
		r.fleet.single.add(t.chunk.Worker, r.fleet)
		r.queue.SetWorkers(r.others.workers())
	}
	t.spare = t.spare && r.queue.Left(t.chunk.ID) == 0 // else it was stopped in its first test
	repeated := filesLost && r.repeats(t.chunk)
	r.queue.Ended(t.chunk.ID, src, end, time.Now())
	delete(r.chunks, t.id)
	if end.Started && !repeated && !t.spare {
		one := Ran{Source: src, Chunk: t.chunk.ID, void: end.Void && r.cfg.Outputs}
		if info.Status != labmesh.Completed && cause != labmesh.CauseExit && cause != labmesh.CauseCancelled {
			one.Error = message
		}
		r.ran = append(r.ran, one)
	}
}

// repeats reports whether a chunk is a retry that runs again from its beginning if it is lost now.
func (r *runner) repeats(c *suite.Chunk) bool {
	left := r.queue.Left(c.ID)
	return c.Try > 1 && left > 0 && r.queue.Stopped() == "" && (left == len(c.Cases) || r.cfg.Together.Chain(&c.Cases[0]) != "")
}

// catchUp asks after the chunks that are out: after all, or after those of which
// there was no word for a while.
func (r *runner) catchUp(quiet bool) {
	for _, id := range r.queue.Out() {
		t := r.byID[id]
		if t == nil || quiet && time.Since(t.heard) < checkEvery {
			continue
		}
		t.behind = t.behind || !quiet // its last records may be among what was missed
		r.check(t)
	}
}

// check asks how a chunk stands, and reads its records from the ledger where
// events of them may have been missed.
func (r *runner) check(t *task) {
	t.heard = time.Now()
	detail, err := r.cfg.Mesh.Task(r.link.work, t.id)
	if err != nil {
		return // not there yet, or nobody answers: the next time, or the submit, will tell
	}
	if !detail.Started.IsZero() {
		r.started(t, detail.Task)
	}
	if detail.Attempts > 0 && (detail.Status.Final() || t.behind) {
		tests, err := r.link.ledger(detail)
		if err != nil {
			r.cfg.Note("labmesh: read what %s recorded: %v", t.id, err)
			return
		}
		t.behind = false
		for _, part := range tests {
			r.recorded(t, &part)
		}
	}
	if detail.Status.Final() {
		r.ended(t, detail.Task, string(detail.Error), labmesh.Cause(detail.Cause))
	}
}

func decodeTests(id labmesh.TaskID, reply api.QueryReply) (tests []api.EventTests) {
	at := map[string]int{}
	for i, c := range reply.Columns {
		at[c] = i
	}
	for _, row := range reply.Rows {
		text := func(column string) string {
			if i, ok := at[column]; ok && i < len(row) {
				if s, ok := row[i].(string); ok {
					return s
				}
			}
			return ""
		}
		number := func(column string) float64 {
			if i, ok := at[column]; ok && i < len(row) {
				return asNumber(row[i])
			}
			return 0
		}
		quarantined := false
		if i, ok := at["quarantined"]; ok {
			quarantined, _ = row[i].(bool)
		}
		tests = append(tests, api.EventTests{
			Task: id, Attempt: int(number("attempt")), Worker: labmesh.WorkerID(text("worker_id")), From: int(number("place")),
			Cases: []labmesh.TestCase{{
				Framework: text("framework"), File: text("file"), Name: text("name"), Params: text("parameters"),
				Verdict: labmesh.TestVerdict(text("verdict")), Seconds: number("seconds"), Try: int(number("try")),
				Message: text("message"), Log: text("log_ref"), Quarantined: quarantined,
			}},
		})
	}
	return tests
}

func asNumber(v any) float64 {
	switch v := v.(type) {
	case json.Number:
		f, _ := v.Float64() // what is no number counts as 0
		return f
	case float64:
		return v
	case string:
		f, _ := strconv.ParseFloat(v, 64) // as above
		return f
	}
	return 0
}

// quote is s as a string of SQL.
func quote(s string) string { return "'" + strings.ReplaceAll(s, "'", "''") + "'" }

func encode(v any) json.RawMessage {
	data, err := json.Marshal(v)
	if err != nil {
		return nil // it is made of strings and numbers: it cannot be
	}
	return data
}
