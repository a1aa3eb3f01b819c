package duckdb

import (
	"fmt"
	"slices"
	"strings"

	"github.com/labmesh/labmesh/store/ready"
)

// reportView is a ready view over the ledger, for people. Inside the node it sees
// what the tables of a query show; the stock duckdb client finds it in the file.
type reportView struct {
	name string
	sql  string
}

// casesSQL has, as cases, the results of tests that were not skipped, with the repository that they are of: tests of two
// may have the same names. One that does not say is taken for the same as one that does. What several tests share, such as a
// fixture of the session, each interpreter takes down: where that failed for the same reason more than once in a run, one test has the error.
const casesSQL = `again AS (
		SELECT id FROM test_results WHERE verdict = 'error' AND regexp_matches(message, '^in teardown: (fixture \S+ of|tearDown(Class|Module) \()')
		QUALIFY row_number() OVER (PARTITION BY coalesce(suite, task_id), regexp_extract(message, '^[^\n]*'),
			coalesce(nullif(regexp_extract(message, '(?m)^E +(\S.*)$', 1), ''), regexp_replace(message, '\nthis test: [^\n]*', '')) ORDER BY id) > 1
	),
	cases AS (
		SELECT r.* REPLACE (CASE WHEN id IN (FROM again) THEN 'passed' ELSE verdict END AS verdict), coalesce(t.labels->>'$.repository', max(t.labels->>'$.repository') OVER (PARTITION BY framework, file, r.name, parameters), '') AS repository
		FROM test_results r LEFT JOIN distributed_tasks t ON t.task_id = r.task_id WHERE verdict <> 'skipped' AND r.id NOT IN ` + ready.Moved + `
	)`

// reportRuns is how many of the newest runs of a test case a report looks at.
const reportRuns = 50

// runsSQL has, as newest, a row for each test case and each run of a suite in which it was not
// skipped: good says that it passed in one of its tries, bad that it did not in
// one, ok how its last try ended. n counts runs back from the newest one.
func runsSQL() string {
	return fmt.Sprintf(casesSQL+`,
	tries AS (
		SELECT repository, framework, file, name, parameters, coalesce(suite, task_id) AS run, id, time, try, verdict, seconds,
			message, worker_id, task_id, attempt, log_ref, quarantined,
			verdict IN ('failed', 'error', 'crashed', 'timeout') AS failed
		FROM cases
	),
	runs AS (
		SELECT repository, framework, file, name, parameters, run, max(id) AS id, max(time) AS time,
			bool_or(NOT failed) AS good, bool_or(failed) AS bad,
			NOT arg_max(failed, (verdict <> 'xfailed', try, id)) AS ok, bool_or(NOT failed AND try > 1) AS retried,
			arg_max(message, id) FILTER (failed) AS message, arg_max(verdict, id) FILTER (failed) AS bad_verdict,
			arg_max(worker_id, id) FILTER (failed) AS bad_worker, arg_max(task_id, id) FILTER (failed) AS bad_task,
			arg_max(log_ref, id) FILTER (failed) AS bad_log, bool_or(quarantined) AS quarantined
		FROM tries GROUP BY repository, framework, file, name, parameters, run
	),
	newest AS (
		SELECT *, row_number() OVER (PARTITION BY repository, framework, file, name, parameters ORDER BY id DESC) AS n
		FROM runs QUALIFY n <= %d
	)`, reportRuns)
}

// wilson is the lower bound of the 95 % confidence interval of k in n.
func wilson(k, n string) string {
	return fmt.Sprintf("greatest(0, ((%[1]s + 1.92073) / %[2]s - 1.959964 * sqrt(%[1]s * (%[2]s - %[1]s) / %[2]s + 0.960365) / %[2]s) / (1 + 3.841459 / %[2]s))", k, n)
}

// reports are the views, in the order of their names.
func reports() []reportView { return slices.Concat(benchReports(), testReports()) }

func testReports() []reportView {
	return []reportView{
		{"failing_tests", `WITH ` + runsSQL() + `,
	since AS (
		SELECT *, min(n) FILTER (ok) OVER (PARTITION BY repository, framework, file, name, parameters) AS last_ok FROM newest
	)
	SELECT framework, file, name, parameters,
		arg_min(bad_verdict, n) AS verdict, count(*) AS runs, min(time) AS since, max(time) AS last,
		arg_min(message, n) AS message, arg_min(bad_worker, n) AS worker_id, arg_min(bad_task, n) AS task_id,
		arg_min(bad_log, n) AS log_ref, arg_min(quarantined, n) AS quarantined, repository
	FROM since WHERE NOT ok AND (last_ok IS NULL OR n < last_ok)
	GROUP BY repository, framework, file, name, parameters
	ORDER BY last DESC, file, name, parameters`},

		{"flaky_tests", `WITH ` + runsSQL() + `,
	judged AS (
		SELECT *, bad AND (good OR
			lag(ok) OVER (PARTITION BY repository, framework, file, name, parameters ORDER BY n) AND
			lead(ok) OVER (PARTITION BY repository, framework, file, name, parameters ORDER BY n)) AS flaky
		FROM newest
	),
	counted AS (
		SELECT repository, framework, file, name, parameters, count(*) AS runs,
			count(*) FILTER (flaky OR retried) AS flaky_runs, count(*) FILTER (NOT ok) AS failed_runs,
			max(time) FILTER (flaky OR retried) AS last_flaky, arg_min(message, n) FILTER (flaky) AS message,
			arg_min(quarantined, n) AS quarantined
		FROM judged GROUP BY repository, framework, file, name, parameters
	)
	SELECT framework, file, name, parameters, runs, flaky_runs, failed_runs, flaky_runs / runs AS rate,
		` + wilson("flaky_runs", "runs") + ` AS rate_at_least, last_flaky, message, quarantined, repository
	FROM counted WHERE flaky_runs > 0
	ORDER BY rate_at_least DESC, file, name, parameters`},

		{"slowest_tests", fmt.Sprintf(`WITH `+casesSQL+`,
	newest AS (
		SELECT * FROM cases
		QUALIFY row_number() OVER (PARTITION BY repository, framework, file, name, parameters ORDER BY id DESC) <= %d
	)
	SELECT framework, file, name, parameters, count(*) AS runs, median(seconds) AS median_seconds,
		quantile_cont(seconds, 0.95) AS p95_seconds, max(seconds) AS max_seconds, sum(seconds) AS total_seconds,
		arg_max(worker_id, seconds) AS slowest_worker, repository
	FROM newest GROUP BY repository, framework, file, name, parameters
	ORDER BY median_seconds DESC, file, name, parameters`, reportRuns)},

		{"tests_by_platform", fmt.Sprintf(`WITH `+casesSQL+`,
	placed AS (
		SELECT r.*, coalesce(w.capabilities->>'$.platform', 'unknown') AS platform,
			verdict IN ('failed', 'error', 'crashed', 'timeout') AS failed
		FROM cases r LEFT JOIN worker_nodes w ON w.worker_id = r.worker_id
		QUALIFY row_number() OVER (PARTITION BY repository, framework, file, name, parameters, platform ORDER BY id DESC) <= %d
	),
	counted AS (
		SELECT repository, framework, file, name, parameters, platform, count(*) AS runs, count(*) FILTER (NOT failed) AS passed,
			count(*) FILTER (failed) AS failed, avg(seconds) AS mean_seconds, max(time) AS last,
			arg_max(message, id) FILTER (failed) AS message
		FROM placed GROUP BY repository, framework, file, name, parameters, platform
	)
	SELECT framework, file, name, parameters, platform, runs, passed, failed, failed / runs AS failed_rate, mean_seconds, last,
		failed > 0 AND sum(failed) OVER cases = failed AND count(*) OVER cases > 1 AS fails_only_here, message, repository
	FROM counted WINDOW cases AS (PARTITION BY repository, framework, file, name, parameters)
	ORDER BY file, name, parameters, platform`, reportRuns)},
	}
}

// mentioned are the reports whose names are in a statement.
func mentioned(sql string) []reportView {
	sql = strings.ToLower(sql)
	return slices.DeleteFunc(reports(), func(r reportView) bool { return !strings.Contains(sql, r.name) })
}
