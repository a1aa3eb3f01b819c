-- One run of a suite, summed up. status and error are as in test-runs.
WITH cases AS (
  SELECT framework, file, name, parameters, arg_max(verdict, (verdict NOT IN {unproved}, try, id)) AS verdict, bool_or(verdict IN {bad}) AS was_bad, bool_or(quarantined) AS quarantined,
    sum(seconds) AS seconds, min(time) AS began, max(time) AS ended, max(id) AS id
  FROM test_results WHERE coalesce(suite, task_id) = $run AND id NOT IN {moved} GROUP BY framework, file, name, parameters
), task AS (
  SELECT {suite} AS name, {sha} AS sha, {branch} AS branch FROM distributed_tasks t
  WHERE task_id = (SELECT arg_max(task_id, id) FROM test_results WHERE coalesce(suite, task_id) = $run)
), own AS (
  SELECT name, status, error, {repository} AS repository FROM {suites} t WHERE run = $run LIMIT 1
)
SELECT count(*) AS cases, count(*) FILTER (verdict IN {bad} AND NOT quarantined) AS failed, count(*) FILTER (verdict IN {bad} AND quarantined) AS quarantined,
  count(*) FILTER (verdict NOT IN {bad} AND was_bad) AS flaky, count(*) FILTER (verdict = 'skipped') AS skipped, min(began) AS began, max(ended) AS ended, max(id) AS last,
  sum(seconds) AS seconds, string_agg(DISTINCT framework, ', ') AS framework,
  coalesce((SELECT name FROM task), (SELECT name FROM own)) AS name, (SELECT sha FROM task) AS sha, (SELECT branch FROM task) AS branch,
  (SELECT status FROM own) AS status, (SELECT error FROM own) AS error, (SELECT repository FROM own) AS repository
FROM cases
