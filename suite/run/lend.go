package run

import (
	"fmt"
	"slices"
	"time"

	"github.com/labmesh/labmesh"
	"github.com/labmesh/labmesh/api"
	"github.com/labmesh/labmesh/suite"
)

// Between two looks at who waits there is waitersEvery, and waitersTimes as long as the last took: with many tasks a look costs much.
const (
	waitersEvery = time.Second
	waitersTimes = 30
)

// withoutSlot asks for some tasks of each suite, and of each submitter outside of suites, that has no slot. Each comes with the oldest of
// them. Newcomers are first: who has waited for long may lack what no suite has. Left out are tasks that take several slots or have a lower
// priority, and those that ask a further worker for its tests: a suite does without them.
const withoutSlot = `WITH live AS (
  SELECT task_id, status, seq, priority, requirements,
    CASE WHEN starts_with(task_id, '` + api.SuiteTaskPrefix + `') THEN ` + suiteID + ` ELSE submitted_by END AS who
  FROM distributed_tasks WHERE status IN ('pending', 'assigned', 'running') AND type <> 'suite' AND not_before IS NULL)
SELECT arg_min(task_id, seq) OVER theirs, task_id FROM live
WHERE who NOT IN (SELECT who FROM live WHERE status <> 'pending' AND who IS NOT NULL) AND priority >= %d AND task_id NOT LIKE '` + api.SuiteTaskPrefix + `%%-tests-%%'
  AND coalesce((requirements->>'cpus')::INT, 1) <= 1 AND coalesce((requirements->>'nodes')::INT, 1) <= 1 AND (requirements->>'exclusive') IS NULL
WINDOW theirs AS (PARTITION BY who) QUALIFY row_number() OVER (theirs ORDER BY seq) <= 3 ORDER BY min(seq) OVER theirs DESC LIMIT 9`

// lender looks for those who wait for a slot while the suite could spare one.
type lender struct {
	*suite.Lender
	link  *link
	asked time.Time // when the look under way began; zero without one
	next  time.Time // of the next
	news  chan []suite.Waiter
}

// refresh asks who waits when it is time to.
func (l *lender) refresh() {
	now := time.Now()
	if !l.asked.IsZero() || now.Before(l.next) {
		return
	}
	if l.next = now.Add(waitersEvery); l.May(now) {
		l.asked = now
		l.link.jobs.Go(func() { l.news <- l.link.waiters() })
	}
}

// take takes in who waits, and says what to do for them.
func (l *lender) take(waiters []suite.Waiter) []suite.Order {
	now := time.Now()
	l.asked, l.next = time.Time{}, now.Add(max(waitersEvery, waitersTimes*now.Sub(l.asked)))
	return l.Lend(waiters, now)
}

// waiters are those who have no slot, as far as the mesh tells.
func (l *link) waiters() (waiters []suite.Waiter) {
	reply, _ := l.cfg.Mesh.Query(l.work, api.QueryRequest{SQL: fmt.Sprintf(withoutSlot, l.cfg.Task.Priority)}) // it is asked again
	for _, row := range reply.Rows {
		why, err := l.cfg.Mesh.Why(l.work, labmesh.TaskID(asText(row[1])))
		if err != nil || why.StartWhy == "" { // its start is looked into only where it waits for room
			continue
		}
		w := suite.Waiter{First: labmesh.TaskID(asText(row[0]))}
		for _, one := range slices.DeleteFunc(why.Workers, lacksMore) {
			w.Workers = append(w.Workers, one.Worker)
		}
		waiters = append(waiters, w)
	}
	return waiters
}

// lacksMore reports whether a slot would not do for a task on a worker.
func lacksMore(w api.WhyWorker) bool { return !w.Fits || len(w.Reasons) != 1 }
