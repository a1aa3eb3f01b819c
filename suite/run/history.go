package run

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/labmesh/labmesh"
	"github.com/labmesh/labmesh/api"
	"github.com/labmesh/labmesh/estimate"
	"github.com/labmesh/labmesh/suite"
)

// What of the past counts.
const (
	historyRuns = 7  // the newest of a case
	historyDays = 90 // old
	speedCases  = 5  // that a worker must have run for its speed to be known
)

// historyPatience is how long a suite waits for an answer that only makes its plan better.
const historyPatience = 5 * time.Second

// recentTimes asks for the speed of each worker, in rows without a file, and for the usual time of each case. Of two that is the
// shorter: a case that came first in an interpreter has paid for what others need too. Runs that passed count first, since one
// that fails may end at once. Where the two newest took longer, they count. A run that is 20 times off says nothing of its worker: the test has changed.
const recentTimes = `WITH recent AS (
  SELECT file, name, coalesce(parameters, '') AS parameters, worker_id, seconds, verdict,
    rank() OVER (PARTITION BY hash(file, name, parameters) ORDER BY id DESC) AS n
  FROM test_results WHERE ` + timed + ` AND %s
  QUALIFY n <= %d),
mid AS (SELECT file, name, parameters, coalesce(quantile_disc(seconds, 0.5) FILTER (verdict = 'passed'), quantile_disc(seconds, 0.5)) AS m,
    min(seconds) FILTER (n <= 2) AS lately
  FROM recent GROUP BY ALL)
SELECT NULL AS file, worker_id AS name, '' AS parameters, sum(m) / sum(seconds) AS m
FROM recent JOIN mid USING (file, name, parameters) WHERE verdict <> 'timeout' AND seconds >= 0.005 AND seconds BETWEEN m / 20 AND m * 20 GROUP BY worker_id HAVING count(*) >= %d
UNION ALL SELECT file, name, parameters, greatest(m, lately) FROM mid`

// lastTimes asks for the time of each case in its newest run.
const lastTimes = `SELECT file, name, coalesce(parameters, ''), arg_max(seconds, id) FROM test_results WHERE ` + timed + ` AND %s GROUP BY ALL`

// timed chooses the results whose times count. A case that ran out of time may well do so again.
const timed = `verdict IN ('passed', 'failed', 'xfailed', 'xpassed', 'timeout') AND seconds >= 0`

// What the Go packages of a repository took before their first test, its Python files and classes to be set up, and the files of a
// command in all, as chunks have told; where each ran last, and where at all; and the longest that it took.
// It is the lower quartile: the first run on a machine compiles everything, and says little of the next. The file of a command takes
// as long as in its two newest runs at least.
const (
	packageStart = 1.0 // seconds, where nobody has
	packageDays  = 30
	started      = `SELECT s.key, greatest(quantile_disc(s.value::DOUBLE, 0.25), list_min(arg_max(s.value::DOUBLE, t.end_time, 2) FILTER ((t.result->>'framework') = 'command'))),
  arg_max(t.worker_id, t.end_time), string_agg(DISTINCT t.worker_id, ' '), max(s.value::DOUBLE)
FROM distributed_tasks AS t, json_each(t.result, '$.starts') AS s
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
WHERE suite = (SELECT arg_max(` + suiteID + `, end_time) FROM chunks) HAVING count(*) >= %d`
)

// history is what the ledger knows of earlier runs. Without it a suite runs too, only less well planned.
type history struct {
	seconds map[estimate.Work]float64
	speeds  map[labmesh.WorkerID]float64
	starts  map[string]float64 // of Go packages, and of files and classes of Python
	built   builds
	shared  float64 // seconds for the fixtures of a session, in each interpreter
	err     error
}

// builds are the workers that have compiled Go packages, and what that takes.
type builds struct {
	last    map[string]labmesh.WorkerID
	ever    map[string][]string
	compile float64 // seconds. It is the median: the first package on a worker also compiles what all need
}

// lacks is [suite.Options.Compile].
func (b builds) lacks(file string, on labmesh.WorkerID) float64 {
	if slices.Contains(b.ever[file], string(on)) {
		return 0
	}
	return b.compile
}

// askHistory returns a function that gives the history of the cases, once they are known. Most of it is looked up during the collection.
func (e *earlierRuns) askHistory() func([]suite.Case) history {
	near, far := e.cfg.earlier()+e.cfg.own("")+below(e.cfg.Paths), e.cfg.earlier() // a file of Python may have run under another repository's name
	if e.cfg.Framework == Go {
		near = far + " AND name NOT LIKE '%/%'" + e.cfg.own("")
		far = near
	}
	answer := make(chan history, 1)
	e.jobs.Go(func() {
		var h history
		if e.cfg.Framework != Command {
			h = e.readTimes(fmt.Sprintf(recentTimes, near+e.recent(), historyRuns, speedCases))
		}
		h.starts, h.built = e.readStarts()
		h.shared = e.readNumber(sharedTimes)
		answer <- h
	})
	return func(cases []suite.Case) history {
		h := <-answer
		if unknown := slices.DeleteFunc(slices.Clone(cases), h.settles); len(unknown) > 0 {
			older := e.readTimes(fmt.Sprintf(lastTimes, far+about(unknown))).seconds
			maps.Copy(older, h.seconds)
			h.seconds = older
		}
		return h
	}
}

// settles reports whether there is no need to look further for the time of a case.
func (h *history) settles(c suite.Case) bool {
	_, known := h.seconds[estimate.Work{Group: c.File, Name: c.Name, Variant: c.Params}]
	return known || c.Whole || c.Marked || c.Skipped != ""
}

// errSlowLedger is why a question has no answer, after one had none in time.
var errSlowLedger = fmt.Errorf("the ledger did not answer within %s", historyPatience)

// consult asks the ledger what a suite can do without. A ledger that is busy keeps it waiting once.
func (e *earlierRuns) consult(sql string) (api.QueryReply, error) {
	if e.slow.Load() {
		return api.QueryReply{}, errSlowLedger
	}
	ctx, cancel := context.WithTimeout(e.work, historyPatience)
	defer cancel()
	reply, err := e.cfg.Mesh.Query(ctx, api.QueryRequest{SQL: sql, MaxRows: api.QueryRowsMax})
	if err != nil && ctx.Err() != nil {
		e.slow.Store(true)
		err = errSlowLedger
	}
	return reply, err
}

// readStarts looks up what packages, files and classes take besides their tests, and where they have run.
func (e *earlierRuns) readStarts() (starts map[string]float64, built builds) {
	sql := fmt.Sprintf(started, packageDays, quote(e.cfg.Task.Labels["repository"]), quote(string(e.cfg.Framework)))
	reply, _ := e.consult(sql) // without an answer the run will show it
	starts, built = make(map[string]float64, len(reply.Rows)), builds{last: map[string]labmesh.WorkerID{}, ever: map[string][]string{}}
	var longer []float64
	for _, row := range reply.Rows {
		if len(row) == 5 {
			file := asText(row[0])
			starts[file], built.last[file], built.ever[file] = asNumber(row[1]), labmesh.WorkerID(asText(row[2])), strings.Fields(asText(row[3]))
			longer = append(longer, asNumber(row[4])-starts[file])
		}
	}
	if slices.Sort(longer); len(longer) > 0 {
		built.compile = longer[(len(longer)-1)/2]
	}
	return starts, built
}

// readNumber answers a question about the earlier chunks of a Python suite of the same name; 0 where nobody knows.
func (e *earlierRuns) readNumber(question string) float64 {
	if e.cfg.Framework != Pytest && e.cfg.Framework != Unittest {
		return 0
	}
	chunks := fmt.Sprintf(earlierChunks, quote(strings.TrimSuffix(TaskName(e.cfg.Name+", "), "…")), quote(e.cfg.Task.Labels["repository"]), historyRuns)
	reply, _ := e.consult(chunks + question)
	return onlyNumber(reply)
}

// readTimes asks what cases took, and how fast the workers were at them.
func (e *earlierRuns) readTimes(sql string) history {
	reply, err := e.consult(sql)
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

func asText(v any) string {
	s, _ := v.(string)
	return s
}
