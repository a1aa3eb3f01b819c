package run

import (
	"context"
	"database/sql"
	"fmt"
	"testing"

	"github.com/labmesh/labmesh"
	"github.com/labmesh/labmesh/api"
	"github.com/labmesh/labmesh/internal/must"
)

// fullMesh has DuckDB answer, and no free slot on w1.
type fullMesh struct{ oldMesh }

func (fullMesh) Why(_ context.Context, id labmesh.TaskID) (api.Why, error) {
	why := api.Why{StartWhy: "nobody can say", Workers: []api.WhyWorker{
		{Worker: "w1", Fits: true, Reasons: []string{"2 of its 2 slots are taken"}},
		{Worker: "w2", Fits: true, Reasons: []string{"2 of its 2 slots are taken", "the devices that it could use are taken"}},
		{Worker: "w3", Reasons: []string{"these tools are not on it: pytest"}},
	}}
	if id == "depends" {
		why.StartWhy = ""
	}
	return why, nil
}

func TestWhoWaitsWithoutASlot(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct{ rows, want string }{
		"a task of the same submitter": {`('a', 'pending', 'ann', NULL, 1, '{}')`, "[{a [w1]}]"},
		"another suite": {`('suite-b', 'running', 'ann', 'b', 1, '{}'), ('suite-b-1', 'pending', 'ann', 'b', 1, '{}'), ('suite-b-2', 'pending', 'ann', 'b', 1, '{}')`,
			"[{suite-b-1 [w1]} {suite-b-1 [w1]}]"},
		"the newcomer first":      {`('a', 'pending', 'bob', NULL, 1, '{}'), ('b', 'pending', 'eve', NULL, 2, '{"cpus":1}')`, "[{b [w1]} {a [w1]}]"},
		"whose tasks have ended":  {`('a', 'completed', 'bob', NULL, 1, '{}'), ('b', 'pending', 'bob', NULL, 1, '{}')`, "[{b [w1]}]"},
		"not the suite itself":    {`('suite-now-2', 'pending', 'ann', 'now', 1, '{}')`, "[]"},
		"not for a further list":  {`('suite-b-tests-1', 'pending', 'ann', 'b', 1, '{}')`, "[]"},
		"not who has a slot":      {`('a', 'running', 'bob', 'x', 1, '{}'), ('b', 'pending', 'bob', 'y', 1, '{}')`, "[]"},
		"not a lower priority":    {`('a', 'pending', 'bob', NULL, 0, '{}')`, "[]"},
		"not for several slots":   {`('a', 'pending', 'bob', NULL, 1, '{"cpus":2}'), ('b', 'pending', 'bob', NULL, 1, '{"exclusive":true}'), ('c', 'pending', 'bob', NULL, 1, '{"nodes":2}')`, "[]"},
		"not for other's results": {`('depends', 'pending', 'bob', NULL, 1, '{}')`, "[]"},
		"not for a later time":    {`('later', 'pending', 'bob', NULL, 1, '{}')`, "[]"},
	} {
		db := must.Get(sql.Open("duckdb", ""))(t)
		must.Get(db.Exec(`CREATE TABLE distributed_tasks AS SELECT task_id, status, submitted_by, priority, needs::JSON AS requirements, row_number() OVER () AS seq,
  json_object('suite', suite) AS labels, if(task_id = 'suite-b', 'suite', 'test') AS type, if(task_id = 'later', now()::TIMESTAMP, NULL) AS not_before
FROM (VALUES ('suite-now-1', 'running', 'ann', 'now', 1, '{}'), ` + c.rows + `) AS t(task_id, status, submitted_by, suite, priority, needs)`))(t)
		l := &link{cfg: &Config{Mesh: fullMesh{oldMesh{db: db}}, Task: labmesh.Spec{Priority: 1}}, work: t.Context()}
		if got := fmt.Sprint(l.waiters()); got != c.want {
			t.Errorf("%s: %s", name, got)
		}
		must.Do(t, db.Close())
	}
}
