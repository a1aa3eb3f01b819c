-- Runs of suites, the newest first, also those that failed before any test. q: part of a repository, a name, an id or a commit.
-- status and error are those of the suite's own task: it may fail though no test did. One that a terminal ran has none.
WITH recorded AS (
  SELECT coalesce(suite, task_id) AS run, min(first) AS first, max(id) AS id, max(log_index) AS log_index, arg_max(task_id, id) AS task_id
  FROM (SELECT suite, task_id, min(id) AS first, max(id) AS id, max(log_index) AS log_index FROM test_results GROUP BY ALL) GROUP BY run
), runs AS (
  SELECT run, first, id, coalesce(r.log_index, s.log_index) AS log_index, coalesce(r.task_id, s.task_id) AS task_id, status, error, end_time
  FROM recorded r FULL JOIN {suites} s USING (run) WHERE id IS NOT NULL OR status IN ('failed', 'timed_out')
), chosen AS (
  SELECT runs.*, {suite} AS name, {sha} AS sha, {branch} AS branch, {repository} AS repository, count(*) OVER () AS total
  FROM runs LEFT JOIN distributed_tasks t ON t.task_id = runs.task_id
  WHERE ($q = '' OR contains(lower(concat_ws(' ', {repository}, {suite}, run, {sha})), lower($q))) AND ($branch = '' OR {branch} = $branch)
  ORDER BY runs.log_index DESC, runs.id DESC {page}
), cases AS (
  SELECT c.run, r.framework, r.test, arg_max(r.verdict, (r.verdict NOT IN {unproved}, r.try, r.id)) AS verdict, bool_or(r.verdict IN {bad}) AS was_bad,
    bool_or(r.quarantined) AS quarantined, sum(r.seconds) AS seconds, min(r.time) AS began, max(r.time) AS ended
  FROM (SELECT *, {test} AS test FROM test_results WHERE id >= (SELECT min(first) FROM chosen)) r
  JOIN chosen c ON c.run = coalesce(r.suite, r.task_id) WHERE r.id NOT IN {moved of chosen} GROUP BY ALL
)
SELECT c.run, c.name, sha, branch, total, string_agg(DISTINCT framework, ', ') AS framework,
  count(test) AS cases, count(*) FILTER (verdict IN {bad} AND NOT quarantined) AS failed, count(*) FILTER (verdict IN {bad} AND quarantined) AS quarantined,
  count(*) FILTER (verdict NOT IN {bad} AND was_bad) AS flaky, count(*) FILTER (verdict = 'skipped') AS skipped,
  coalesce(min(began), end_time) AS began, coalesce(max(ended), end_time) AS ended, coalesce(sum(seconds), 0) AS seconds, status, error, repository
FROM chosen c LEFT JOIN cases ON c.run = cases.run GROUP BY c.run, c.name, sha, branch, total, log_index, id, end_time, status, error, repository ORDER BY log_index DESC, id DESC
