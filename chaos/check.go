package chaos

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/labmesh/labmesh"
	"github.com/labmesh/labmesh/api"
	"github.com/labmesh/labmesh/lab"
)

// How long a mesh may take after the last fault.
const (
	healWait  = 60 * time.Second // until it has a leader and all workers
	drainWait = 3 * time.Minute  // until all tasks have ended
	goneWait  = 15 * time.Second // until no process of an attempt is left
)

// Verify waits until all tasks have ended. Then it checks on every running node that no task is lost or has two results,
// that the results are right, that all nodes have the same rows, and that no process of a task is left. The error is
// [Verdict.Err].
func Verify(ctx context.Context, m *lab.Mesh, w *Work, acknowledged []labmesh.TaskID) (Verdict, error) {
	healed := bounded(ctx, healWait, "form again", m.Formed)
	if healed == nil {
		healed = bounded(ctx, drainWait, "end all tasks", func(ctx context.Context) error { return drained(ctx, m) })
	}
	same := m.Identical(ctx)
	v := Verdict{Submitted: len(acknowledged)}
	if e, err := gather(ctx, m, w, acknowledged); err != nil {
		v.add("the ledgers and the diary can be read", err)
	} else {
		v = e.judge()
	}
	v.add("all nodes have the same results", same)
	v.add("the mesh has a leader and finished its work", healed)
	v.add("no process of a task is left", bounded(ctx, goneWait, "leave no process behind", func(ctx context.Context) error { return census(ctx, m) }))
	return v, v.Err()
}

// drained waits until no running node knows of an unfinished task.
func drained(ctx context.Context, m *lab.Mesh) error {
	return lab.Until(ctx, func() bool {
		for _, n := range m.Running() {
			if st, err := n.Client().Status(ctx); err != nil || unfinished(st) > 0 {
				return false
			}
		}
		return true
	})
}

func unfinished(st api.Status) (tasks int) {
	for _, phase := range []labmesh.Phase{labmesh.Pending, labmesh.Assigned, labmesh.Running, labmesh.Cancelling} {
		tasks += st.Tasks[string(phase)]
	}
	return tasks
}

func bounded(ctx context.Context, d time.Duration, what string, do func(context.Context) error) error {
	ctx, cancel := context.WithTimeoutCause(ctx, d, fmt.Errorf("the mesh did not %s within %s", what, d))
	defer cancel()
	return do(ctx)
}

func census(ctx context.Context, m *lab.Mesh) error {
	var left []lab.Process
	err := lab.Until(ctx, func() bool {
		found, err := m.Attempts()
		left = found
		return err == nil && len(found) == 0
	})
	if err != nil {
		return fmt.Errorf("%w: %v", err, left)
	}
	return nil
}

// gather reads the diary, and the ledger of every running node.
func gather(ctx context.Context, m *lab.Mesh, w *Work, acknowledged []labmesh.TaskID) (e evidence, err error) {
	if len(m.Running()) == 0 {
		return e, errors.New("no node is running")
	}
	e = evidence{acknowledged: acknowledged, ledgers: map[string][]record{}}
	for _, n := range m.Running() {
		if e.ledgers[n.Name], err = records(ctx, n, len(acknowledged)/pageRows+1); err != nil {
			return e, fmt.Errorf("read the ledger of %s: %w", n.Name, err)
		}
	}
	e.runs, err = w.Runs()
	return e, err
}

// pageRows is about how many tasks one query reads.
const pageRows = 10_000

// recordSQL reads one page of tasks, each as the JSON of a [record].
const recordSQL = `SELECT json_object('ID', task_id, 'Name', name, 'Key', idempotency_key, 'Kind', type, 'Status', status,
  'Attempt', attempts, 'Worker', worker_id, 'Error', error, 'Exit', result->'exit_code', 'Stdout', result->>'stdout',
  'Accepted', (SELECT count(*) FROM task_execution_history h WHERE h.task_id = t.task_id
    AND h.status NOT IN ('lost', 'superseded') AND (h.attempt = t.attempts OR h.status = 'completed')),
  'Batches', (SELECT list(batch ORDER BY batch) FROM benchmark_results b WHERE b.task_id = t.task_id
    AND b.attempt = t.attempts AND b.status = 'ok' AND b.finite AND b.p50_ms > 0))::VARCHAR
FROM distributed_tasks t WHERE hash(task_id) %% %d = %d`

func records(ctx context.Context, n *lab.Node, pages int) (all []record, err error) {
	for page := range pages {
		reply, err := n.Client().Query(ctx, api.QueryRequest{SQL: fmt.Sprintf(recordSQL, pages, page), MaxRows: api.QueryRowsMax})
		if err != nil {
			return nil, err
		}
		if reply.Truncated {
			return nil, fmt.Errorf("the answer was cut off after %d tasks", len(reply.Rows))
		}
		for _, row := range reply.Rows {
			var r record
			if err := json.Unmarshal(fmt.Append(nil, row[0]), &r); err != nil {
				return nil, err
			}
			all = append(all, r)
		}
	}
	return all, nil
}

// Footprint is what an idle node uses of its machine.
type Footprint struct {
	Goroutines int
	Files      int
	RSSBytes   int64
}

// Weigh measures a node.
func Weigh(ctx context.Context, n *lab.Node) (Footprint, error) {
	u, err := lab.Measure(n.PID())
	if err != nil {
		return Footprint{}, err
	}
	f := Footprint{Files: u.OpenFiles, RSSBytes: u.RSSBytes}
	metrics, err := n.Get(ctx, "/metrics")
	if err != nil {
		return f, err
	}
	for line := range strings.Lines(string(metrics)) {
		if value, ok := strings.CutPrefix(line, "go_goroutines "); ok {
			f.Goroutines, err = strconv.Atoi(strings.TrimSpace(value))
			return f, err
		}
	}
	return f, fmt.Errorf("weigh %s: its metrics have no go_goroutines", n.Name)
}
