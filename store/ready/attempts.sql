-- Attempts that ended after a time, the newest of them, and those that run.
SELECT h.task_id AS task, h.attempt, h.worker_id AS worker, h.status, h.start_time AS start, h.end_time AS stop, t.name, {repository} AS repository
FROM (SELECT * FROM task_execution_history h WHERE end_time > TRY_CAST($after AS TIMESTAMP) AND start_time IS NOT NULL AND status <> 'superseded' ORDER BY end_time DESC LIMIT greatest(least(coalesce(TRY_CAST($limit AS BIGINT), 1000), 4000), 1)) h
  LEFT JOIN distributed_tasks t ON t.task_id = h.task_id
UNION ALL SELECT task_id, attempts, worker_id, status, start_time, NULL, name, {repository} FROM distributed_tasks t
WHERE status IN ('running', 'cancelling') AND start_time IS NOT NULL ORDER BY start
