-- Tasks that failed after a time, by cause. Numbers and ids in errors do not make them different, exit codes do.
-- Each suite is a cause of its own, and speaks for its parts in which tests have failed: these may have passed on a retry.
SELECT cause, arg_max(error, end_time) AS error, count(*) AS tasks, count(DISTINCT worker_id) FILTER (type <> 'suite') AS machines, max(end_time) AS last,
  arg_max(task_id, end_time) AS task_id, arg_max(name, end_time) AS name, arg_max(worker_id, end_time) AS worker_id, arg_max_null(repository, end_time) AS repository
FROM (SELECT *, {repository} AS repository,
    CASE WHEN type = 'suite' AND cause = 'tests' THEN concat_ws(e'\n', {repository}, name)
    ELSE left(regexp_replace(coalesce(error, ''), '[0-9a-f]{8,}|[0-9]+', '#', 'g'), 200) || regexp_extract(coalesce(error, ''), 'exit code [0-9]+') END AS kind
  FROM distributed_tasks t
  WHERE status IN ('failed', 'timed_out') AND end_time > TRY_CAST($after AS TIMESTAMP)
    AND (type <> 'test' OR cause IS DISTINCT FROM 'exit' OR regexp_extract(task_id, '^suite-([^-.]+)', 1) NOT IN (SELECT run FROM {suites})))
GROUP BY cause, kind ORDER BY tasks DESC, last DESC {page}
