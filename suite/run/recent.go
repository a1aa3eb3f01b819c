package run

import (
	"fmt"
	"path"
	"strings"
	"sync/atomic"

	"github.com/labmesh/labmesh/api"
	"github.com/labmesh/labmesh/store/ready"
	"github.com/labmesh/labmesh/suite"
)

// earlierRuns asks the ledger about them. A suite that runs for months leaves millions of results, so it asks about the recent
// runs first, and then only for tests that these lack (decision 47).
type earlierRuns struct {
	*link
	slow atomic.Bool // a question had no answer in time
}

const (
	recentResultsMax = 100_000  // no run is recent after which so many were recorded
	namesBytesMax    = 16 << 10 // of a list in a statement
)

// recentRuns asks when the oldest of the runs began that have so many times the results of the largest one.
const recentRuns = `WITH runs AS (
  SELECT min(create_time) AS began, sum(TRY_CAST(result->>'passed' AS DOUBLE) + TRY_CAST(result->>'failed' AS DOUBLE)) AS n
  FROM distributed_tasks AS t WHERE %s AND create_time > now()::TIMESTAMP - INTERVAL %d DAY AND (result->>'framework') = %s GROUP BY ` + suiteID + `)
SELECT floor(epoch(min(began))) FROM (FROM runs QUALIFY sum(n) OVER (ORDER BY began DESC) - n < least(%d * max(n) OVER (), %d))`

// recent is a condition that chooses the results since the recent runs of the repository began.
func (e *earlierRuns) recent() string {
	since := e.began.Unix() // where it has none
	reply, _ := e.consult(fmt.Sprintf(recentRuns, e.cfg.ownTask(), historyDays, quote(string(e.cfg.Framework)), historyRuns, recentResultsMax))
	if seconds := onlyNumber(reply); seconds > 0 {
		since = int64(seconds)
	}
	return fmt.Sprintf(" AND time >= epoch_ms(%d000)", since)
}

// onlyNumber is the one value of an answer; 0 where there is none.
func onlyNumber(reply api.QueryReply) float64 {
	if len(reply.Rows) != 1 || len(reply.Rows[0]) != 1 {
		return 0
	}
	return asNumber(reply.Rows[0][0])
}

// earlier is a condition that chooses the results of other runs with the same framework, as far back as they count. The first
// tests of this one run while it is collected.
func (c *Config) earlier() string {
	framework := string(c.Framework)
	if c.Framework == Command {
		framework = "junit"
	}
	return fmt.Sprintf("framework = %s AND suite IS DISTINCT FROM %s AND time > now()::TIMESTAMP - INTERVAL %d DAY", quote(framework), quote(c.ID), historyDays)
}

// ownTask is the condition that a task t runs tests of the suite's repository.
func (c *Config) ownTask() string {
	return "t.type = 'test' AND coalesce(t.labels->>'repository', '') = " + quote(c.Task.Labels["repository"])
}

// own narrows results to those of such tasks, which a further condition may choose from.
func (c *Config) own(only string) string {
	return " AND " + ready.Among("task_id", "SELECT task_id FROM distributed_tasks AS t WHERE "+c.ownTask()+only)
}

// below narrows results to about those below some paths.
func below(paths []string) string {
	var terms []string
	for _, p := range paths {
		file, _, _ := strings.Cut(p, "::")
		if file = path.Clean(file); file == "." {
			return ""
		}
		terms = append(terms, "starts_with(file, "+quote(file)+")")
	}
	if either := strings.Join(terms, " OR "); either != "" && len(either) <= namesBytesMax {
		return " AND (" + either + ")"
	}
	return ""
}

// about narrows results to about those of some cases, and of their files as a whole.
func about(cases []suite.Case) string {
	files, names := []string{}, []string{""}
	for _, c := range cases {
		files, names = append(files, c.File), append(names, c.Name)
	}
	return oneOf("file", files) + oneOf("name", names)
}

// oneOf narrows a column to some values, where a statement has room for them.
func oneOf(column string, values []string) string {
	seen := map[string]bool{}
	var list strings.Builder
	for _, v := range values {
		if seen[v] {
			continue
		}
		if seen[v] = true; list.Len()+len(v) > namesBytesMax || strings.ContainsRune(v, 0) {
			return ""
		}
		list.WriteString(quote(v) + ", ")
	}
	return " AND " + column + " IN (" + list.String() + ")"
}
