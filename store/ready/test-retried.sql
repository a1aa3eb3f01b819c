-- The tests of a run that passed after they had failed, with what they said at first.
SELECT framework, file, name, parameters, count(*) AS tries, arg_min({gist}, id) FILTER (verdict IN {bad}) AS text,
  arg_min({task_id: task_id, attempt: attempt, log_ref: log_ref}, id) FILTER (verdict IN {bad}) AS place
FROM test_results WHERE coalesce(suite, task_id) = $run AND id NOT IN {moved}
GROUP BY framework, file, name, parameters HAVING bool_or(verdict IN {bad}) AND arg_max(verdict, (verdict NOT IN {unproved}, try, id)) NOT IN {bad}
ORDER BY file, name, parameters {page}
