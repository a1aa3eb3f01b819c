package main

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/labmesh/labmesh/api"
	"github.com/labmesh/labmesh/client"
	"github.com/labmesh/labmesh/report"
	"github.com/labmesh/labmesh/store/ready"
	"github.com/labmesh/labmesh/suite"
	suiterun "github.com/labmesh/labmesh/suite/run"
)

// Bounds on the question for earlier runs.
const (
	pastPatience = 20 * time.Second
	pastRowsMax  = 100_000
	pastFilesMax = 200 // that are named in it
	pastSlow     = 0.5 // seconds: how long a faster test took before does not matter
)

// pastSQL asks for the 50 newest runs of tests before a suite, in its repository. How often a test has failed in a row is told by
// the runs on the branch of the suite, or by all where it has none there. As in the view flaky_tests, a run was flaky when the test
// passed in it on another try, or failed in it and passed in those around it; a branch has runs around its own alone.
const pastSQL = `WITH mine AS (
  SELECT coalesce(any_value(labels->>'repository'), '') AS repository, coalesce(any_value(labels->>'branch'), '') AS branch FROM distributed_tasks WHERE task_id = %s
), runs AS (
  SELECT r.file, r.name, coalesce(r.parameters, '') AS params, r.suite, coalesce(any_value(t.labels->>'branch'), '') AS branch, max(r.id) AS id, arg_max(r.seconds, r.id) AS seconds,
    bool_or(r.verdict IN {bad}) AS bad, bool_or(r.verdict NOT IN {bad}) AS good, arg_max(r.verdict, (r.verdict NOT IN ('skipped', 'xfailed'), r.try, r.id)) NOT IN {bad} AS ok
  FROM test_results AS r JOIN distributed_tasks AS t USING (task_id)
  WHERE r.framework = %s AND r.suite <> %s AND r.time < %s::TIMESTAMP AND r.time > %[4]s::TIMESTAMP - INTERVAL 90 DAY AND r.verdict <> 'skipped'
    AND coalesce(t.labels->>'repository', '') = (SELECT repository FROM mine)%[5]s AND r.id NOT IN ` + ready.Moved + `
  GROUP BY r.file, r.name, params, r.suite
), placed AS (
  SELECT *, branch = (SELECT branch FROM mine) AS here FROM runs
  QUALIFY row_number() OVER (PARTITION BY file, name, params, here ORDER BY id DESC) <= 50
), judged AS (
  SELECT *, bad AND (good OR coalesce(lag(ok) OVER w AND lead(ok) OVER w, false)) AS flaky, here OR NOT bool_or(here) OVER (PARTITION BY file, name, params) AS counts
  FROM placed WINDOW w AS (PARTITION BY file, name, params, branch ORDER BY id)
), told AS (
  SELECT *, coalesce(max(id) FILTER (ok AND counts) OVER (PARTITION BY file, name, params), -1) AS well FROM judged
)
SELECT to_json({file: file, name: name, params: params, runs: count(*), flaky: count(*) FILTER (flaky), failing: count(*) FILTER (counts AND id > well),
  median: coalesce(median(seconds) FILTER (ok), 0), longest: coalesce(max(seconds) FILTER (ok), 0)})::VARCHAR
FROM told GROUP BY file, name, params ORDER BY count(*) FILTER (bad) DESC, median(seconds) DESC`

// pastQuestion is the question for the tests of a suite that failed, or were slow.
func pastQuestion(rep *suiterun.Report) string {
	quote := func(s string) string { return "'" + strings.ReplaceAll(s, "'", "''") + "'" }
	framework := string(rep.Framework)
	if rep.Framework == suiterun.Command {
		framework = "junit"
	}
	first := rep.Collection
	if len(rep.Ran) > 0 {
		first = rep.Ran[0].Task
	}
	var files []string
	for i := range rep.Results {
		if r := &rep.Results[i]; r.Verdict.Bad() || r.Last().Seconds > pastSlow {
			files = append(files, quote(r.Case.File))
		}
	}
	slices.Sort(files)
	only := ""
	if files = slices.Compact(files); len(files) <= pastFilesMax {
		only = " AND r.file IN (" + strings.Join(files, ", ") + ")"
	}
	sql := strings.ReplaceAll(pastSQL, "{bad}", "('failed', 'error', 'crashed', 'timeout')")
	return fmt.Sprintf(sql, quote(string(first)), quote(framework), quote(rep.ID), quote(rep.Began.UTC().Format("2006-01-02 15:04:05.000000")), only)
}

// pastOf asks the ledger what earlier runs say of the tests of a suite that failed, or were slow.
func pastOf(ctx context.Context, c *client.Client, rep *suiterun.Report) (map[report.Test]report.Past, error) {
	if !slices.ContainsFunc(rep.Results, func(r suite.Result) bool { return r.Verdict.Bad() || r.Last().Seconds > pastSlow }) {
		return map[report.Test]report.Past{}, nil
	}
	ctx, cancel := context.WithTimeout(ctx, pastPatience)
	defer cancel()
	reply, err := c.Query(ctx, api.QueryRequest{SQL: pastQuestion(rep), MaxRows: pastRowsMax})
	if err != nil {
		return nil, err
	}
	return pastFrom(reply.Rows)
}

func pastFrom(rows [][]any) (map[report.Test]report.Past, error) {
	past := make(map[report.Test]report.Past, len(rows))
	for _, row := range rows {
		var one struct {
			report.Test
			report.Past
		}
		text, _ := row[0].(string)
		if err := json.Unmarshal([]byte(text), &one); err != nil {
			return nil, fmt.Errorf("read what the ledger knows of them: %w", err)
		}
		past[one.Test] = one.Past
	}
	return past, nil
}
