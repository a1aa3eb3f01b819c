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

// casesSQL has, as cases, the newest results of tests that were not skipped, with the repository that they are of: tests of two
// may have the same names. One that does not say is taken for the same as one that does. What several tests share, such as a
// fixture of the session, each interpreter takes down: where that failed for the same reason more than once in a run, one test has the error.
func casesSQL(of ready.Newest) string {
	return of.SQL() + `, again AS (
		SELECT id FROM test_results WHERE verdict = 'error' AND regexp_matches(message, '^in teardown: (fixture \S+ of|tearDown(Class|Module) \()')
		QUALIFY row_number() OVER (PARTITION BY coalesce(suite, task_id), regexp_extract(message, '^[^\n]*'),
			coalesce(nullif(regexp_extract(message, '(?m)^E +(\S.*)$', 1), ''), regexp_replace(message, '\nthis test: [^\n]*', '')) ORDER BY id) > 1
	),
	homes AS (SELECT test, max(repository) AS repository FROM blocks GROUP BY test HAVING count(repository) < count(*)),
	cases AS (
		SELECT r.* REPLACE (coalesce(r.repository, homes.repository, '') AS repository), verdict IN ` + ready.Bad + ` AND id NOT IN (FROM again) AS failed
		FROM newest r LEFT JOIN homes USING (test)
	)`
}

// runsSQL has, as numbered, a row for each run of each test that had trouble lately: good says that it passed in one of its tries,
// failure is the id of the last one that did not, ok how its last try ended. n counts runs back from the newest one.
func runsSQL() string {
	return casesSQL(ready.Newest{Series: "repository", Troubled: true}) + fmt.Sprintf(`,
	runs AS (
		SELECT repository, test, max(id) AS id, max(time) AS time, bool_or(NOT failed) AS good, max(id) FILTER (failed) AS failure,
			NOT arg_max(failed, weight) AS ok, coalesce(min(try) FILTER (NOT failed) > 1, false) AS retried, bool_or(quarantined) AS quarantined
		FROM cases GROUP BY repository, test, run
	),
	numbered AS (
		SELECT *, rank() OVER (PARTITION BY repository, test ORDER BY id DESC) AS n FROM runs QUALIFY n <= %d
	)`, ready.Runs)
}

// wilson is the lower bound of the 95 % confidence interval of k in n.
func wilson(k, n string) string {
	return fmt.Sprintf("greatest(0, ((%[1]s + 1.92073) / %[2]s - 1.959964 * sqrt(%[1]s * (%[2]s - %[1]s) / %[2]s + 0.960365) / %[2]s) / (1 + 3.841459 / %[2]s))", k, n)
}

// reports are the views, in the order of their names.
func reports() []reportView { return slices.Concat(benchReports(), testReports()) }

// testReports count by numbers. Only then do they look up names and a message, in the result that has the id of their row.
func testReports() []reportView {
	named := ready.Results("SELECT id FROM counted")
	const platform = "(SELECT map(list(w.worker_id), list(w.capabilities->>'$.platform')) FROM worker_nodes w)[worker_id]"
	return []reportView{
		{"failing_tests", `WITH ` + runsSQL() + `,
	lately AS (
		FROM numbered QUALIFY coalesce(n < min(n) FILTER (ok) OVER (PARTITION BY repository, test), true)
	),
	counted AS (
		SELECT repository, arg_min(failure, n) AS id, count(*) AS runs, min(time) AS since, max(time) AS last, arg_min(quarantined, n) AS quarantined
		FROM lately GROUP BY repository, test
	)
	SELECT framework, file, name, parameters, verdict, runs, since, last, message, worker_id, task_id, log_ref, c.quarantined, repository
	FROM ` + named + ` JOIN counted c USING (id)
	ORDER BY last DESC, file, name, parameters`},

		{"flaky_tests", `WITH ` + runsSQL() + `,
	judged AS (
		SELECT *, failure IS NOT NULL AND (good OR lag(ok) OVER w AND lead(ok) OVER w) AS flaky
		FROM numbered WINDOW w AS (PARTITION BY repository, test ORDER BY n)
	),
	counted AS (
		SELECT repository, arg_min(failure, n) FILTER (flaky) AS said, coalesce(said, max(id)) AS id, count(*) AS runs,
			count(*) FILTER (flaky OR retried) AS flaky_runs, count(*) FILTER (NOT ok) AS failed_runs,
			max(time) FILTER (flaky OR retried) AS last_flaky, arg_min(quarantined, n) AS quarantined
		FROM judged GROUP BY repository, test HAVING flaky_runs > 0
	)
	SELECT framework, file, name, parameters, runs, flaky_runs, failed_runs, flaky_runs / runs AS rate,
		` + wilson("flaky_runs", "runs") + ` AS rate_at_least, last_flaky, if(id = said, message, NULL) AS message, c.quarantined, repository
	FROM ` + named + ` JOIN counted c USING (id)
	ORDER BY rate_at_least DESC, file, name, parameters`},

		{"slowest_tests", `WITH ` + casesSQL(ready.Newest{Series: "repository"}) + fmt.Sprintf(`,
	counted AS (
		SELECT repository, count(*) AS runs, median(seconds) AS median_seconds, quantile_cont(seconds, 0.95) AS p95_seconds,
			max(seconds) AS max_seconds, sum(seconds) AS total_seconds, coalesce(arg_max(id, seconds), max(id)) AS id
		FROM (FROM cases QUALIFY rank() OVER (PARTITION BY repository, test ORDER BY id DESC) <= %d) GROUP BY repository, test
	)
	SELECT framework, file, name, parameters, runs, median_seconds, p95_seconds, max_seconds, total_seconds, worker_id AS slowest_worker, repository
	FROM `+named+` JOIN counted USING (id)
	ORDER BY median_seconds DESC, file, name, parameters`, ready.Runs)},

		{"tests_by_platform", `WITH ` + casesSQL(ready.Newest{Series: "repository", Kind: platform}) + fmt.Sprintf(`,
	placed AS (
		SELECT *, coalesce(`+platform+`, 'unknown') AS platform FROM cases
		QUALIFY rank() OVER (PARTITION BY repository, test, platform ORDER BY id DESC) <= %d
	),
	counted AS (
		SELECT repository, test, platform, count(*) AS runs, count(*) FILTER (NOT failed) AS passed, coalesce(max(id) FILTER (failed), max(id)) AS id,
			count(*) FILTER (failed) AS failed, avg(seconds) AS mean_seconds, max(time) AS last
		FROM placed GROUP BY repository, test, platform
	)
	SELECT framework, file, name, parameters, platform, runs, passed, failed, failed / runs AS failed_rate, mean_seconds, last,
		failed > 0 AND sum(failed) OVER cases = failed AND count(*) OVER cases > 1 AS fails_only_here, if(failed > 0, message, NULL) AS message, repository
	FROM `+named+` JOIN counted USING (id) WINDOW cases AS (PARTITION BY repository, test)
	ORDER BY file, name, parameters, platform`, ready.Runs)},
	}
}

// mentioned are the reports whose names are in a statement.
func mentioned(sql string) []reportView {
	sql = strings.ToLower(sql)
	return slices.DeleteFunc(reports(), func(r reportView) bool { return !strings.Contains(sql, r.name) })
}
