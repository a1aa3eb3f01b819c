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
	pastFilesMax = 10 << 10 // bytes of their names, which it has several times
	pastSlow     = 0.5      // seconds: how long a faster test took before does not matter
)

// pastSQL asks for the 50 newest runs of tests before a suite, in its repository. How often a test has failed in a row is told by
// the runs on the branch of the suite, or by all where it has none there. As in the view flaky_tests, a run was flaky when the test
// passed in it on another try, or failed in it and passed in those around it; a branch has runs around its own alone.
const pastSQL = `WITH mine AS (
  SELECT coalesce(any_value(labels->>'repository'), '') AS repository, coalesce(any_value(labels->>'branch'), '') AS branch FROM distributed_tasks WHERE task_id = %s
), %s, runs AS (
  SELECT test, min(hash(coalesce(branch, ''))) AS branch, bool_or(coalesce(branch, '') = (SELECT branch FROM mine)) AS here, max(id) AS id, arg_max(seconds, id) AS seconds,
    bool_or(verdict IN {bad}) AS bad, bool_or(verdict NOT IN {bad}) AS good, arg_max(verdict NOT IN {bad}, weight) AS ok
  FROM newest GROUP BY test, run
), placed AS (
  FROM runs QUALIFY rank() OVER (PARTITION BY test, here ORDER BY id DESC) <= %d
), judged AS (
  SELECT *, bad AND (good OR coalesce(lag(ok) OVER w AND lead(ok) OVER w, false)) AS flaky, here OR NOT bool_or(here) OVER (PARTITION BY test) AS counts
  FROM placed WINDOW w AS (PARTITION BY test, branch ORDER BY id)
), told AS (
  SELECT *, coalesce(max(id) FILTER (ok AND counts) OVER (PARTITION BY test), -1) AS well FROM judged
), counted AS (
  SELECT max(id) AS id, count(*) AS runs, count(*) FILTER (bad) AS bad, count(*) FILTER (flaky) AS flaky, count(*) FILTER (counts AND id > well) AS failing,
    coalesce(median(seconds) FILTER (ok), 0) AS median, coalesce(max(seconds) FILTER (ok), 0) AS longest
  FROM told GROUP BY test
)
SELECT to_json({file: file, name: name, params: coalesce(parameters, ''), runs: runs, flaky: flaky, failing: failing, median: median, longest: longest})::VARCHAR
FROM %s JOIN counted USING (id) ORDER BY bad DESC, median DESC`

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
	before := ready.Newest{
		Results: fmt.Sprintf("framework = %s AND suite <> %s AND time < %s::TIMESTAMP AND time > %[3]s::TIMESTAMP - INTERVAL 90 DAY",
			quote(framework), quote(rep.ID), quote(rep.Began.UTC().Format("2006-01-02 15:04:05.000000"))),
		Tasks:  "coalesce(repository, '') = (SELECT repository FROM mine)",
		Series: "coalesce(branch, '') = (SELECT branch FROM mine)",
	}
	if named := strings.Join(slices.Compact(files), ", "); len(named) <= pastFilesMax {
		before.Results += " AND file IN (" + named + ")"
	}
	return fmt.Sprintf(strings.ReplaceAll(pastSQL, "{bad}", ready.Bad), quote(string(first)), before.SQL(), ready.Runs, ready.Results("SELECT id FROM counted"))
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
