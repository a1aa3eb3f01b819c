package ready

import (
	"cmp"
	"strconv"
	"strings"
)

// test_results has millions of rows within weeks, and a statement has memory for a small part of them (decision 47). So these
// parts of statements sort only rows that they need, and with numbers in the place of names and messages.

// Runs is how many of the newest runs of a test are looked at.
const Runs = 50

// Bad are the verdicts of a test that has failed.
const Bad = "('failed', 'error', 'crashed', 'timeout')"

// test is a number for the test of a result.
const test = "hash(framework, file, name, parameters)"

// moved is a subquery of the ids of failures that do not count, among the results that a condition chooses: the suite gave the same
// try to another worker, since the first one lacked something. The reports of a command may have one name for two tests.
func moved(among string) string {
	tries := `SELECT id, hash(suite, file, name, parameters) AS test, hash(worker_id) AS worker, verdict = 'skipped' AS skipped,
		framework = 'go' AND verdict = 'error' AS unbuilt FROM test_results WHERE try = 1 AND ` + among
	return `(SELECT a.id FROM (` + tries + `) AS b
	JOIN (` + tries + ` AND verdict IN ('failed', 'error') AND suite IS NOT NULL AND framework <> 'junit' AND name <> '') AS a USING (test)
	WHERE b.id > a.id AND b.worker <> a.worker AND (a.unbuilt OR NOT b.skipped))`
}

// Newest chooses the results of the [Runs] newest runs of each test, and of fewer than as many more. Skips and failures that were
// moved are left out. Its texts are SQL.
type Newest struct {
	Results  string // a condition on test_results; "" for all
	Tasks    string // one on their tasks: task_id, suite, repository, branch, and first, the id of the first result
	Series   string // a value of these: runs are counted for each
	Kind     string // one of a result, by which they are counted too
	Troubled bool   // only tests that have failed in these runs, or were tried again
}

// Runs are numbered by age, and a test has a bit for each that it was in: one row tells of a block of 50.
// Tasks are grouped by one column: of several DuckDB expects millions of groups, and then holds the wrong side of each join.
const newest = `tasks AS (
	SELECT *, {series} AS series, max(last) OVER (PARTITION BY coalesce(suite, task_id)) AS run FROM (
		FROM (SELECT task_id, first(suite) AS suite, min(id) AS first, max(id) AS last FROM test_results WHERE {results} GROUP BY task_id)
		LEFT JOIN (SELECT task_id, labels->>'repository' AS repository, labels->>'branch' AS branch FROM distributed_tasks) USING (task_id)
	) WHERE {tasks}
), aged AS MATERIALIZED (
	SELECT task_id, repository, branch, hash(series) AS series, dense_rank() OVER (PARTITION BY series ORDER BY run DESC) - 1 AS age FROM tasks
), results AS NOT MATERIALIZED (
	SELECT *, {test} AS test, hash(coalesce(suite, task_id)) AS run FROM test_results WHERE verdict <> 'skipped' AND {results}
), blocks AS MATERIALIZED (
	SELECT test, {line} AS line, age // {runs} AS block, first(repository) AS repository,
		bit_count(bit_or(1::BIGINT << (age % {runs}))) AS runs, bool_or(try > 1 OR verdict IN {bad}) AS troubled
	FROM results JOIN aged USING (task_id) GROUP BY test, line, block
	QUALIFY sum(runs) OVER (PARTITION BY test, line ORDER BY block) - runs < {runs}
), newest AS (
	SELECT id, test, run, time, try, verdict, seconds, quarantined, worker_id, repository, branch,
		(if(verdict = 'xfailed', 0, greatest(try, 1))::HUGEINT << 64) + id AS weight
	FROM results JOIN aged USING (task_id)
	WHERE id NOT IN {moved} AND (hash(test, {line}, age // {runs}) IN (SELECT hash(test, line, block) FROM blocks{troubled})) IS TRUE
)`

// SQL is a part of a WITH. Its table newest has id, time, try, verdict, seconds, quarantined and worker_id of each result, numbers for its
// test and its run, and its repository and branch. Of the results of a test in a run, that with the highest weight decides.
func (n Newest) SQL() string {
	results, troubled := cmp.Or(n.Results, "true"), ""
	if n.Troubled {
		troubled = " QUALIFY bool_or(troubled) OVER (PARTITION BY test)"
	}
	return strings.NewReplacer("{results}", results, "{tasks}", cmp.Or(n.Tasks, "true"), "{series}", cmp.Or(n.Series, "0"), "{troubled}", troubled,
		"{line}", "hash(series, "+cmp.Or(n.Kind, "0")+")", "{moved}", moved(results), "{test}", test, "{runs}", strconv.Itoa(Runs), "{bad}", Bad).Replace(newest)
}

// Among is the condition that a statement selects a value. IS TRUE keeps DuckDB from making a join of that, which may hold all
// results in memory.
func Among(value, statement string) string { return "(" + value + " IN (" + statement + ")) IS TRUE" }

// Results is a subquery of the results whose ids a statement selects.
func Results(ids string) string { return "(FROM test_results WHERE " + Among("id", ids) + ")" }
