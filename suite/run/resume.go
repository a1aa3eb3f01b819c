package run

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/labmesh/labmesh"
	"github.com/labmesh/labmesh/api"
	"github.com/labmesh/labmesh/suite"
)

// errLeft is why a run has no report: another attempt goes on with it.
var errLeft = errors.New("the suite goes on elsewhere")

// settle ends the tasks that earlier attempts of the run have left, so that no test is run twice at the same time.
func (r *runner) settle(ctx context.Context) error {
	if r.cfg.Attempt <= 1 {
		return nil
	}
	var left []labmesh.TaskID
	err := r.link.again(func() error {
		reply, err := r.cfg.Mesh.Query(r.link.work, api.QueryRequest{MaxRows: api.QueryRowsMax, SQL: fmt.Sprintf(
			`SELECT task_id FROM distributed_tasks WHERE type = 'test' AND status NOT IN ('completed', 'failed', 'cancelled') AND %s = %s`, suiteID, quote(r.cfg.ID))})
		for _, row := range reply.Rows {
			left = append(left, labmesh.TaskID(asText(row[0])))
		}
		return err
	})
	if err != nil {
		return fmt.Errorf("find the tasks of the suite that an earlier attempt has left: %w", err)
	}
	for _, id := range left {
		r.link.cancel(id, "the suite goes on from another node")
	}
	deadline := time.Now().Add(orderlyEnd)
	for _, id := range left {
		for time.Now().Before(deadline) && ctx.Err() == nil {
			if t, err := r.cfg.Mesh.Task(r.link.work, id); err == nil && t.Status.Final() || !sleep(r.link.work, tickEvery) {
				break
			}
		}
	}
	return nil
}

// recordsOf asks what a suite has recorded, each time with its task, and why that broke off if it did.
const recordsOf = `SELECT task_id, broke, place, attempt, worker_id, framework, file, name, parameters, verdict, seconds, try, message, log_ref, quarantined
FROM test_results LEFT JOIN (SELECT task_id, coalesce(error, 'it has not ended') AS broke FROM distributed_tasks
  WHERE type = 'test' AND status <> 'completed' AND cause IS DISTINCT FROM 'exit') USING (task_id)
WHERE suite = %s%s ORDER BY min(time) OVER (PARTITION BY task_id, attempt), task_id, attempt, place`

// notVoid keeps of chunks that broke off only the retries, and the failures that count with their subtests; see [Tests.Outputs].
const notVoid = `
QUALIFY broke IS NULL OR bool_or(try > 1 OR verdict IN ('failed', 'error', 'crashed', 'timeout') AND quarantined IS NOT TRUE)
  OVER (PARTITION BY task_id, file, split_part(name, '/', 1), parameters)`

// chunkRecords is what an attempt of a chunk has recorded.
type chunkRecords struct {
	suite.Source
	broke string // why it broke off, "" if it did not
	cases []labmesh.TestCase
}

// records reads what the suite has recorded, chunk by chunk.
func (l *link) records() (chunks []chunkRecords, err error) {
	only := ""
	if l.cfg.Outputs {
		only = notVoid
	}
	var reply api.QueryReply
	err = l.again(func() error {
		own, err := l.cfg.Mesh.Task(l.work, labmesh.TaskID(api.SuiteTaskPrefix+l.cfg.ID)) // a ledger that is behind this attempt may lack a failure
		if err != nil && labmesh.ReasonOf(err) != labmesh.NotFound {
			return err
		}
		reply, err = l.rowsAt(own.Index, fmt.Sprintf(recordsOf, quote(l.cfg.ID), only))
		return err
	})
	if err != nil {
		return nil, fmt.Errorf("read what the suite has recorded: %w", err)
	}
	for i, part := range decodeTests("", reply) {
		of := suite.Source{Task: labmesh.TaskID(asText(reply.Rows[i][0])), Attempt: part.Attempt, Worker: part.Worker}
		if len(chunks) == 0 || chunks[len(chunks)-1].Source != of {
			chunks = append(chunks, chunkRecords{Source: of, broke: asText(reply.Rows[i][1])})
		}
		last := &chunks[len(chunks)-1]
		last.cases = append(last.cases, part.Cases...)
	}
	return chunks, nil
}

// resume gives a queue such records; see [Tests.Outputs].
func resume(q *suite.Queue, chunks []chunkRecords, outputs bool) (ran []Ran) {
	for _, c := range chunks {
		q.Resumed(c.Source, c.cases, c.broke != "", time.Now())
		ran = append(ran, Ran{Source: c.Source, Error: c.broke, void: c.broke != "" && outputs && c.cases[0].Try <= 1})
	}
	return ran
}

// takeUp gives the queue what earlier attempts of the run have recorded.
func (r *runner) takeUp() error {
	if r.cfg.Attempt <= 1 {
		return nil
	}
	chunks, err := r.link.records()
	if err != nil {
		return err
	}
	r.ran = append(r.ran, resume(r.queue, chunks, r.cfg.Outputs)...)
	if done := r.queue.Counts().Done(); done > 0 {
		r.cfg.Note("labmesh: the suite goes on: %d of %d tests had ended", done, r.queue.Counts().Total)
	}
	return nil
}

// FromLedger is [Report.Stopped] of a report that [Ended] has made.
const FromLedger = "the ledger has these tests, and the suite may have more"

// Ended reports the tests that had ended, of a suite that could not tell them: its node was lost, and no other has come as far
// as to know its tests. Such a report is never OK.
func Ended(ctx context.Context, cfg Config) (*Report, error) {
	cfg.Outputs = false // nothing runs again
	r := newRunner(ctx, &cfg)
	chunks, err := r.link.records()
	if err != nil {
		return nil, err
	}
	var cases []suite.Case
	for _, c := range chunks {
		for _, tc := range c.cases {
			tc.Name = cfg.collectedAs(tc.Name)
			cases = append(cases, suite.CaseOf(&tc))
		}
	}
	r.queue = suite.New(cases, suite.Options{Retries: cfg.Retries, Quarantined: func(id string) bool { return cfg.Quarantine.Holds(id, r.link.began) }})
	r.ran = resume(r.queue, chunks, false)
	r.fleet.look() // for the names of machines
	rep := r.report()
	rep.Stopped = FromLedger
	return rep, nil
}
