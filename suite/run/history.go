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

// recentTimes asks for the speed of each worker, in rows without a file, and for the usual time of each case. Of two that is the
// shorter: a case that came first in an interpreter has paid for what others need too.
const recentTimes = `WITH recent AS (
  SELECT file, name, coalesce(parameters, '') AS parameters, worker_id, seconds,
    row_number() OVER (PARTITION BY file, name, parameters ORDER BY log_index DESC) AS n
  FROM test_results
  WHERE verdict IN ('passed', 'failed', 'xfailed', 'xpassed') AND seconds >= 0 AND framework = %s AND time > now()::TIMESTAMP - INTERVAL %d DAY%s
  QUALIFY n <= %d),
mid AS (SELECT file, name, parameters, quantile_disc(seconds, 0.5) AS m FROM recent GROUP BY ALL)
SELECT NULL AS file, worker_id AS name, '' AS parameters, sum(m) / sum(seconds) AS m
FROM recent JOIN mid USING (file, name, parameters) WHERE seconds >= 0.005 GROUP BY worker_id HAVING count(*) >= %d
UNION ALL SELECT file, name, parameters, m FROM mid`

// goTests narrows it to the Go tests of a repository, without subtests.
const goTests = ` AND name NOT LIKE '%%/%%'
    AND task_id IN (SELECT task_id FROM distributed_tasks WHERE type = 'test' AND coalesce(labels->>'repository', '') = %s)`

// What the Go packages of a repository took before their first test, its Python files and classes to be set up, and the files of a
// command in all, as chunks have told.
// It is the lower quartile: the first run on a machine compiles everything, and says little of the next.
const (
	packageStart = 1.0 // seconds, where nobody has
	packageDays  = 30
	started      = `SELECT s.key, quantile_disc(s.value::DOUBLE, 0.25) FROM distributed_tasks AS t, json_each(t.result, '$.starts') AS s
WHERE t.type = 'test' AND t.end_time > now()::TIMESTAMP - INTERVAL %d DAY AND t.result::VARCHAR LIKE '%%"starts":{%%'
  AND coalesce(t.labels->>'repository', '') = %s AND (t.result->>'framework') = %s GROUP BY ALL`
)

// Questions about the newest chunks of a repository that had the same name and ran tests.
const (
	earlierChunks = `WITH chunks AS (SELECT labels, result, end_time FROM distributed_tasks
  WHERE type = 'test' AND starts_with(name, %s) AND coalesce(labels->>'repository', '') = %s AND (result->>'passed') <> '0'
  ORDER BY end_time DESC LIMIT %d) `
	// sharedTimes is what the fixtures of their session took.
	sharedTimes = `SELECT median(coalesce((result->>'shared_seconds')::DOUBLE, 0)) FROM chunks`
	// slotsBusy is how many slots the tests of their last run would keep busy for half a second, if they were so many: else it ran some only.
	slotsBusy = `SELECT greatest(least(count(*), sum(seconds) * 2), 1) FROM test_results
WHERE suite = (SELECT arg_max(labels->>'suite', end_time) FROM chunks) HAVING count(*) >= %d`
)

// history is what the ledger knows of earlier runs. Without it a suite runs too, only less well planned.
type history struct {
	seconds map[estimate.Work]float64
	speeds  map[labmesh.WorkerID]float64
	starts  map[string]float64 // of Go packages, and of files and classes of Python
	shared  float64            // seconds for the fixtures of a session, in each interpreter
	err     error
}

// askHistory returns a function that gives the history of the cases, once they are known. What does not depend on them is looked up
// during the collection, and of a Go suite that is all: none of its tests runs before it is there.
func (l *link) askHistory() func([]suite.Case) history {
	answer := make(chan history, 1)
	l.jobs.Go(func() {
		var h history
		if l.cfg.Framework == Go {
			h = l.readTimes(fmt.Sprintf(goTests, quote(l.cfg.Task.Labels["repository"])))
		}
		h.starts, h.shared = l.readStarts(), l.readNumber(sharedTimes)
		answer <- h
	})
	return func(cases []suite.Case) history {
		if l.cfg.Framework == Go || l.cfg.Framework == Command {
			return <-answer
		}
		h, known := l.readTimes(inFiles(cases)), <-answer
		h.starts, h.shared = known.starts, known.shared
		return h
	}
}

// readStarts looks up what packages, files and classes take besides their tests.
func (l *link) readStarts() map[string]float64 {
	sql := fmt.Sprintf(started, packageDays, quote(l.cfg.Task.Labels["repository"]), quote(string(l.cfg.Framework)))
	reply, _ := l.cfg.Mesh.Query(l.work, api.QueryRequest{SQL: sql, MaxRows: api.QueryRowsMax}) // without an answer the run will show it
	starts := make(map[string]float64, len(reply.Rows))
	for _, row := range reply.Rows {
		if len(row) == 2 {
			starts[asText(row[0])] = asNumber(row[1])
		}
	}
	return starts
}

// readNumber answers a question about the earlier chunks of a Python suite of the same name; 0 where nobody knows.
func (l *link) readNumber(question string) float64 {
	if l.cfg.Framework != Pytest && l.cfg.Framework != Unittest {
		return 0
	}
	chunks := fmt.Sprintf(earlierChunks, quote(strings.TrimSuffix(TaskName(l.cfg.Name+", "), "…")), quote(l.cfg.Task.Labels["repository"]), historyRuns)
	reply, err := l.cfg.Mesh.Query(l.work, api.QueryRequest{SQL: chunks + question})
	if err != nil || len(reply.Rows) != 1 || len(reply.Rows[0]) != 1 {
		return 0
	}
	return asNumber(reply.Rows[0][0])
}

// readTimes looks up what the cases took that a condition chooses, and how fast the workers were at them.
func (l *link) readTimes(only string) history {
	only += " AND suite IS DISTINCT FROM " + quote(l.cfg.ID) // its first tests run while it is collected
	sql := fmt.Sprintf(recentTimes, quote(string(l.cfg.Framework)), historyDays, only, historyRuns, speedCases)
	reply, err := l.cfg.Mesh.Query(l.work, api.QueryRequest{SQL: sql, MaxRows: api.QueryRowsMax})
	h := history{seconds: make(map[estimate.Work]float64, len(reply.Rows)), speeds: map[labmesh.WorkerID]float64{}, err: err}
	for _, row := range reply.Rows {
		switch {
		case len(row) != 4:
		case row[0] == nil:
			h.speeds[labmesh.WorkerID(asText(row[1]))] = asNumber(row[3])
		default:
			h.seconds[estimate.Work{Group: asText(row[0]), Name: asText(row[1]), Variant: asText(row[2])}] = asNumber(row[3])
		}
	}
	return h
}

// recall gives cases their times and workers their speeds. It returns what a Go package that never ran is thought to take
// before its first test, and 0 for other frameworks.
func (r *runner) recall(cases []suite.Case, h history) (start float64) {
	if h.err != nil {
		r.cfg.Note("labmesh: no history of the tests could be had: %v", h.err)
	}
	r.fleet.speeds = h.speeds
	for i := range r.fleet.usable {
		r.fleet.usable[i].Speed = h.speeds[r.fleet.usable[i].ID]
	}
	starts := estimate.NewTimes(packageStart)
	for i, c := range cases {
		s, ok := h.seconds[estimate.Work{Group: c.File, Name: c.Name, Variant: c.Params}]
		if c.Whole {
			s, ok = h.starts[c.File]
		}
		if ok {
			cases[i].Seconds = max(s, 1e-4)
			r.history++
		}
		if r.cfg.Framework == Go && h.starts[c.File] > 0 {
			cases[i].Start = h.starts[c.File]
			starts.Took(estimate.Work{Group: c.File}, cases[i].Start)
		}
	}
	if r.cfg.Framework != Go {
		return 0
	}
	starts.Renew(0)
	return starts.OfGroup("").Seconds
}

// inFiles narrows a query to the files of cases, when they are few.
func inFiles(cases []suite.Case) string {
	seen := map[string]bool{}
	names := []string{"NULL"} // there may be no cases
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
