-- Runs of suites, the newest first. q: part of a name, an id or a commit.
WITH runs AS (
  SELECT coalesce(suite, task_id) AS run, min(first) AS first, max(id) AS id, arg_max(task_id, id) AS task_id
  FROM (SELECT suite, task_id, min(id) AS first, max(id) AS id FROM test_results GROUP BY ALL) GROUP BY run
), chosen AS (
  SELECT runs.*, {suite} AS name, {sha} AS sha, {branch} AS branch, count(*) OVER () AS total
  FROM runs LEFT JOIN distributed_tasks t ON t.task_id = runs.task_id
  WHERE ($q = '' OR contains(lower(concat_ws(' ', {suite}, run, {sha})), lower($q))) AND ($branch = '' OR {branch} = $branch)
  ORDER BY runs.id DESC {page}
), cases AS (
  SELECT c.run, r.framework, r.test, arg_max(r.verdict, (r.verdict NOT IN {unproved}, r.try, r.id)) AS verdict, bool_or(r.verdict IN {bad}) AS was_bad,
    bool_or(r.quarantined) AS quarantined, sum(r.seconds) AS seconds, min(r.time) AS began, max(r.time) AS ended
  FROM (SELECT *, {test} AS test FROM test_results WHERE id >= (SELECT min(first) FROM chosen)) r
  JOIN chosen c ON c.run = coalesce(r.suite, r.task_id) WHERE r.id NOT IN {moved of chosen} GROUP BY ALL
)
SELECT c.run, any_value(c.name) AS name, any_value(sha) AS sha, any_value(branch) AS branch, any_value(total) AS total, string_agg(DISTINCT framework, ', ') AS framework,
  count(*) AS cases, count(*) FILTER (verdict IN {bad} AND NOT quarantined) AS failed, count(*) FILTER (verdict IN {bad} AND quarantined) AS quarantined,
  count(*) FILTER (verdict NOT IN {bad} AND was_bad) AS flaky, count(*) FILTER (verdict = 'skipped') AS skipped,
  min(began) AS began, max(ended) AS ended, sum(seconds) AS seconds
FROM cases JOIN chosen c ON c.run = cases.run GROUP BY c.run, c.id ORDER BY c.id DESC
