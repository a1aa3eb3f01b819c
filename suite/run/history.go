package run

import (
	"fmt"
	"strings"

	"github.com/labmesh/labmesh"
	"github.com/labmesh/labmesh/api"
	"github.com/labmesh/labmesh/estimate"
	"github.com/labmesh/labmesh/suite"
)

// What of the past counts.
const (
	historyRuns  = 7  // the newest of a case
	historyDays  = 90 // old
	speedCases   = 5  // that a worker must have run for its speed to be known
	filesInQuery = 200
)

// recent is the runs that predictions rest on.
const recent = `WITH recent AS (
  SELECT file, name, coalesce(parameters, '') AS parameters, worker_id, seconds,
    row_number() OVER (PARTITION BY file, name, parameters ORDER BY log_index DESC) AS n
  FROM test_results
  WHERE verdict IN ('passed', 'failed', 'xfailed', 'xpassed') AND seconds >= 0 AND framework = %s AND time > now()::TIMESTAMP - INTERVAL %d DAY%s
  QUALIFY n <= %d),
mid AS (SELECT file, name, parameters, median(seconds) AS m FROM recent GROUP BY ALL)
`

// What the Go packages of a repository took before their first test, as chunks have told. It is the lower quartile: the
// first run on a machine compiles everything, and says little of the next.
const (
	packageStart = 1.0 // seconds, where nobody has
	packageDays  = 30
	started      = `SELECT s.key, quantile_disc(s.value::DOUBLE, 0.25) FROM distributed_tasks AS t, json_each(t.result, '$.starts') AS s
WHERE t.type = 'test' AND t.end_time > now()::TIMESTAMP - INTERVAL %d DAY AND t.result::VARCHAR LIKE '%%"starts":{%%'
  AND coalesce(t.labels->>'repository', '') = %s GROUP BY ALL`
)

// askStarts looks up what Go packages took before their first test, while the tests are collected. It is nil for other frameworks.
func (l *link) askStarts() <-chan map[string]float64 {
	if l.cfg.Framework != Go {
		return nil
	}
	answer := make(chan map[string]float64, 1)
	l.jobs.Go(func() {
		sql := fmt.Sprintf(started, packageDays, quote(l.cfg.Task.Labels["repository"]))
		reply, _ := l.cfg.Mesh.Query(l.work, api.QueryRequest{SQL: sql, MaxRows: api.QueryRowsMax}) // without an answer the run will show it
		took := make(map[string]float64, len(reply.Rows))
		for _, row := range reply.Rows {
			if len(row) == 2 {
				took[asText(row[0])] = asNumber(row[1])
			}
		}
		answer <- took
	})
	return answer
}

// setStarts gives cases the starts of their packages, and returns what a package is thought to take that never ran.
func setStarts(cases []suite.Case, answer <-chan map[string]float64) (usual float64) {
	if answer == nil {
		return 0
	}
	took := <-answer
	starts := estimate.NewTimes(packageStart)
	for i, c := range cases {
		if cases[i].Start = took[c.File]; cases[i].Start > 0 {
			starts.Took(estimate.Work{Group: c.File}, cases[i].Start)
		}
	}
	starts.Renew(0)
	return starts.OfGroup("").Seconds
}

// recall looks up in the ledger what cases took before, and how fast the workers
// were. Without that a suite runs too, only less well planned.
func (r *runner) recall(cases []suite.Case) {
	r.fleet.speeds = map[labmesh.WorkerID]float64{}
	if len(cases) == 0 {
		return
	}
	with := fmt.Sprintf(recent, quote(string(r.cfg.Framework)), historyDays, inFiles(cases), historyRuns)
	reply, err := r.cfg.Mesh.Query(r.link.work, api.QueryRequest{SQL: with + "SELECT file, name, parameters, m FROM mid", MaxRows: api.QueryRowsMax})
	if err != nil {
		r.cfg.Note("labmesh: no history of the tests could be had: %v", err)
		return
	}
	type key struct{ file, name, params string }
	took := make(map[key]float64, len(reply.Rows))
	for _, row := range reply.Rows {
		if len(row) == 4 {
			took[key{asText(row[0]), asText(row[1]), asText(row[2])}] = asNumber(row[3])
		}
	}
	for i, c := range cases {
		if s, ok := took[key{c.File, c.Name, c.Params}]; ok {
			cases[i].Seconds = max(s, 1e-4)
			r.history++
		}
	}
	reply, err = r.cfg.Mesh.Query(r.link.work, api.QueryRequest{SQL: with + fmt.Sprintf(`SELECT worker_id, sum(m) / sum(seconds) AS speed
FROM recent JOIN mid USING (file, name, parameters) WHERE seconds >= 0.005 GROUP BY worker_id HAVING count(*) >= %d`, speedCases)})
	if err != nil {
		return // the run will show how fast they are
	}
	for _, row := range reply.Rows {
		if len(row) == 2 {
			if speed := asNumber(row[1]); speed > 0 {
				r.fleet.speeds[labmesh.WorkerID(asText(row[0]))] = speed
			}
		}
	}
}

// inFiles narrows a query to the files of cases, when they are few.
func inFiles(cases []suite.Case) string {
	seen := map[string]bool{}
	var names []string
	for _, c := range cases {
		if !seen[c.File] {
			seen[c.File] = true
			if names = append(names, quote(c.File)); len(names) > filesInQuery {
				return ""
			}
		}
	}
	return " AND file IN (" + strings.Join(names, ", ") + ")"
}

func asText(v any) string {
	s, _ := v.(string)
	return s
}
