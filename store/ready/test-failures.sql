-- The failures of a run by what they say, and by what is known of their tests from the 50 runs before it in the same repository. As in the view
-- flaky_tests, a run was flaky when a test passed in it on another try, or failed in it and passed in those around it.
WITH here AS (
  SELECT {test} AS test, file, min(id) AS first, max(id) FILTER (verdict IN {bad}) AS id, bool_or(quarantined) AS quarantined,
    arg_max({gist}, id) FILTER (verdict IN {bad}) AS gist, arg_max(verdict, (verdict NOT IN {unproved}, try, id)) AS verdict
  FROM test_results WHERE coalesce(suite, task_id) = $run AND id NOT IN {moved} GROUP BY framework, file, name, parameters HAVING arg_max(verdict, (verdict NOT IN {unproved}, try, id)) IN {bad}
), mine AS (
  SELECT {repository} FROM distributed_tasks t WHERE task_id = (SELECT max(task_id) FROM test_results WHERE coalesce(suite, task_id) = $run)
), {newest of here}, before AS (
  SELECT h.id AS case_id, run, max(r.id) AS id, min(r.time) AS time,
    bool_or(r.verdict NOT IN {bad}) AS good, bool_or(r.verdict IN {bad}) AS bad, arg_max(r.verdict NOT IN {bad}, weight) AS ok
  FROM newest r JOIN here h USING (test) WHERE r.id < h.first GROUP BY ALL
), numbered AS (
  SELECT *, rank() OVER (PARTITION BY case_id ORDER BY id DESC) AS n FROM before QUALIFY n <= 50
), judged AS (
  SELECT *, bad AND (good OR lag(ok) OVER w AND lead(ok) OVER w) AS flaky, n < coalesce(min(n) FILTER (ok) OVER (PARTITION BY case_id), 51) AS lately
  FROM numbered WINDOW w AS (PARTITION BY case_id ORDER BY n)
), known AS (
  SELECT case_id, count(*) AS runs, count(*) FILTER (flaky) AS flaky_runs, count(*) FILTER (lately) AS failing, min(time) FILTER (lately) AS since, min(id) FILTER (lately) AS since_id
  FROM judged GROUP BY case_id
), marked AS (
  SELECT here.*, coalesce(runs, 0) AS runs, coalesce(flaky_runs, 0) AS flaky_runs, coalesce(failing, 0) AS failing, since, since_id,
    CASE WHEN quarantined THEN 'in_quarantine' WHEN flaky_runs > 0 AND failing < 3 THEN 'known_flaky' WHEN failing > 0 THEN 'failing_before' ELSE 'new' END AS mark,
    coalesce(gist, verdict || ' without a message') AS text
  FROM here LEFT JOIN known ON case_id = id
), grouped AS (
  SELECT mark, {alike} AS kind, count(*) AS cases, sum(runs) AS runs, sum(flaky_runs) AS flaky_runs, max(failing) AS failing, min(since) AS since, arg_min(since_id, since) AS since_id,
    min(id) AS id, arg_min(text, id) AS text, list(id ORDER BY id)[:200] AS ids
  FROM marked GROUP BY mark, kind
), shown AS (
  SELECT id, framework, file, name, parameters, task_id, attempt, log_ref FROM {results of grouped}
)
SELECT g.* EXCLUDE (kind, since_id), {framework: r.framework, file: r.file, name: r.name, parameters: r.parameters, task_id: r.task_id, attempt: r.attempt, log_ref: r.log_ref} AS first,
  {sha} AS sha, count(*) OVER () AS groups, (SELECT histogram(mark) FROM marked) AS marks
FROM grouped g JOIN shown r ON r.id = g.id LEFT JOIN shown s ON s.id = g.since_id LEFT JOIN distributed_tasks t ON t.task_id = s.task_id
ORDER BY list_position(['new', 'known_flaky', 'failing_before', 'in_quarantine'], mark), cases DESC, g.id LIMIT 100
