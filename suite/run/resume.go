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

// takeUp gives the queue what earlier attempts of the run have recorded.
func (r *runner) takeUp() error {
	if r.cfg.Attempt <= 1 {
		return nil
	}
	only := ""
	if r.cfg.Outputs {
		only = notVoid
	}
	var reply api.QueryReply
	err := r.link.again(func() error {
		own, err := r.cfg.Mesh.Task(r.link.work, labmesh.TaskID(api.SuiteTaskPrefix+r.cfg.ID)) // a ledger that is behind this attempt may lack a failure
		if err != nil && labmesh.ReasonOf(err) != labmesh.NotFound {
			return err
		}
		reply, err = r.link.rowsAt(own.Index, fmt.Sprintf(recordsOf, quote(r.cfg.ID), only))
		return err
	})
	if err != nil {
		return fmt.Errorf("read what the suite has recorded: %w", err)
	}
	var src suite.Source
	var broke string
	var cases []labmesh.TestCase
	flush := func() {
		if len(cases) > 0 {
			r.queue.Resumed(src, cases, time.Now())
			r.ran = append(r.ran, Ran{Source: src, Error: broke, void: broke != "" && r.cfg.Outputs && cases[0].Try <= 1})
		}
		cases = nil
	}
	for i, part := range decodeTests("", reply) {
		of := suite.Source{Task: labmesh.TaskID(asText(reply.Rows[i][0])), Attempt: part.Attempt, Worker: part.Worker}
		if of != src {
			flush()
		}
		src, broke, cases = of, asText(reply.Rows[i][1]), append(cases, part.Cases...)
	}
	flush()
	if done := r.queue.Counts().Done(); done > 0 {
		r.cfg.Note("labmesh: the suite goes on: %d of %d tests had ended", done, r.queue.Counts().Total)
	}
	return nil
}
