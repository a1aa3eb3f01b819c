-- Tasks that wait, one for each kind of need, the oldest first.
SELECT arg_min(task_id, create_time) AS task_id, arg_min(name, create_time) AS name, count(*) AS tasks, arg_min_null({repository}, create_time) AS repository FROM distributed_tasks t
WHERE status = 'pending' GROUP BY requirements ORDER BY min(create_time) {page}
