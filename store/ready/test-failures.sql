-- The failures of a run by what they say, and by what is known of their tests from the 50 runs before it in the same repository. As in the view
-- flaky_tests, a run was flaky when a test passed in it on another try, or failed in it and passed in those around it.
WITH here AS (
  SELECT framework, file, name, parameters, min(id) AS first, max(id) FILTER (verdict IN {bad}) AS id, bool_or(quarantined) AS quarantined,
    arg_max(message, id) FILTER (verdict IN {bad}) AS message, arg_max(verdict, (verdict NOT IN {unproved}, try, id)) AS verdict
  FROM test_results WHERE coalesce(suite, task_id) = $run AND id NOT IN {moved} GROUP BY framework, file, name, parameters HAVING arg_max(verdict, (verdict NOT IN {unproved}, try, id)) IN {bad}
), elsewhere AS (
  SELECT task_id FROM distributed_tasks t WHERE type = 'test' AND {repository} <>
    (SELECT {repository} FROM distributed_tasks t WHERE task_id = (SELECT max(task_id) FROM test_results WHERE coalesce(suite, task_id) = $run))
), before AS (
  SELECT h.id AS case_id, coalesce(r.suite, r.task_id) AS run, max(r.id) AS id, min(r.time) AS time, arg_max(r.task_id, r.id) AS task_id,
    bool_or(r.verdict NOT IN {bad}) AS good, bool_or(r.verdict IN {bad}) AS bad, arg_max(r.verdict, (r.verdict NOT IN {unproved}, r.try, r.id)) NOT IN {bad} AS ok
  FROM test_results r JOIN here h ON r.framework = h.framework AND r.file = h.file AND r.name = h.name AND r.parameters IS NOT DISTINCT FROM h.parameters
  WHERE r.id < h.first AND r.verdict <> 'skipped' AND r.task_id NOT IN (FROM elsewhere) AND r.id NOT IN {moved} GROUP BY ALL
), numbered AS (
  SELECT *, row_number() OVER (PARTITION BY case_id ORDER BY id DESC) AS n FROM before QUALIFY n <= 50
), judged AS (
  SELECT *, bad AND (good OR lag(ok) OVER w AND lead(ok) OVER w) AS flaky, n < coalesce(min(n) FILTER (ok) OVER (PARTITION BY case_id), 51) AS lately
  FROM numbered WINDOW w AS (PARTITION BY case_id ORDER BY n)
), known AS (
  SELECT case_id, count(*) AS runs, count(*) FILTER (flaky) AS flaky_runs, count(*) FILTER (lately) AS failing, min(time) FILTER (lately) AS since, arg_max(task_id, n) FILTER (lately) AS since_task
  FROM judged GROUP BY case_id
), marked AS (
  SELECT here.*, coalesce(runs, 0) AS runs, coalesce(flaky_runs, 0) AS flaky_runs, coalesce(failing, 0) AS failing, since, since_task,
    CASE WHEN quarantined THEN 'in_quarantine' WHEN flaky_runs > 0 AND failing < 3 THEN 'known_flaky' WHEN failing > 0 THEN 'failing_before' ELSE 'new' END AS mark,
    coalesce({gist}, verdict || ' without a message') AS text
  FROM here LEFT JOIN known ON case_id = id
), grouped AS (
  SELECT mark, {alike} AS kind, count(*) AS cases, sum(runs) AS runs, sum(flaky_runs) AS flaky_runs, max(failing) AS failing, min(since) AS since, arg_min(since_task, since) AS since_task,
    min(id) AS id, arg_min(text, id) AS text, list(id ORDER BY id)[:200] AS ids
  FROM marked GROUP BY mark, kind
)
SELECT g.* EXCLUDE (kind, since_task), {framework: r.framework, file: r.file, name: r.name, parameters: r.parameters, task_id: r.task_id, attempt: r.attempt, log_ref: r.log_ref} AS first,
  {sha} AS sha, count(*) OVER () AS groups, (SELECT histogram(mark) FROM marked) AS marks
FROM grouped g JOIN test_results r ON r.id = g.id LEFT JOIN distributed_tasks t ON t.task_id = g.since_task
ORDER BY list_position(['new', 'known_flaky', 'failing_before', 'in_quarantine'], mark), cases DESC, g.id LIMIT 100
