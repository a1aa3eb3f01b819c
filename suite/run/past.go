package run

import (
	"fmt"
	"path"
	"slices"
	"strings"

	"github.com/dustin/go-humanize/english"

	"github.com/labmesh/labmesh"
	"github.com/labmesh/labmesh/api"
	"github.com/labmesh/labmesh/suite"
)

// past is how the tests of a suite ended when they ran last.
type past struct {
	last   map[suiteCase]lastRun
	broken map[string]float64 // when files, or directories, could last not be collected
	runs   string             // which runs are meant, in words
}

// lastRun is the newest run of a test.
type lastRun struct {
	failed bool
	at     float64 // seconds since 1970
	suite  string
}

// suiteCase is a test as the ledger has it.
type suiteCase struct{ file, name, params string }

// of says how a case ended last. It has failed too where its file could not be collected since, or has failed as a whole.
func (p *past) of(c *suite.Case) (failed, known bool) {
	last, known := p.last[suiteCase{c.File, c.Name, c.Params}]
	if file := p.last[suiteCase{file: c.File}]; file.failed && file.at >= last.at {
		return true, known
	}
	for at := path.Clean(c.File); ; at = path.Dir(at) {
		if p.broken[at] > last.at {
			return true, known
		}
		if at == path.Dir(at) || strings.HasPrefix(c.File, "./") { // a Go package does not need the one above it
			return last.failed, known
		}
	}
}

// attribute gives the files of a command what their reports have called otherwise. Playwright names a file by the end of its path.
// A failure under another name, as that of a class, may be of any file that has not run in a later suite.
func (p *past) attribute(files []suite.Case) {
	given, kinds := map[string]bool{}, map[string]bool{}
	for _, f := range files {
		given[f.File], kinds[path.Ext(f.File)] = true, path.Ext(f.File) != ""
	}
	others := map[string]lastRun{}
	var stray lastRun
	for one, last := range p.last {
		switch {
		case one.name != "" || given[one.file]:
		case kinds[path.Ext(one.file)]:
			others[one.file] = last
		case last.failed && last.at > stray.at:
			stray = last
		}
	}
	for _, f := range files {
		own := p.last[suiteCase{file: f.File}]
		for end, more := f.File, true; more; _, end, more = strings.Cut(end, "/") {
			if last := others[end]; last.at > own.at && !own.failed { // it may be another file, whose pass excuses nothing
				own = last
			}
		}
		if stray.at > own.at || stray.failed && stray.suite == own.suite {
			own = stray
		}
		if own.at > 0 {
			p.last[suiteCase{file: f.File}] = own
		}
	}
}

// Questions about earlier runs of a suite's repository. Each test is told of once: by its newest run.
const (
	pastRuns = `SELECT any_value(t.labels->>'branch'), any_value(t.submitted_by), suite, epoch(now()::TIMESTAMP) - epoch(max(time)) AS ago
FROM (SELECT task_id, suite, max(time) AS time FROM test_results WHERE suite IS NOT NULL AND %s GROUP BY ALL)
JOIN distributed_tasks AS t USING (task_id) WHERE %s GROUP BY suite ORDER BY ago`
	pastCases = `SELECT file, name, coalesce(parameters, ''), arg_max(verdict, id), epoch(arg_max(time, id)), arg_max(suite, id)
FROM test_results WHERE suite IS NOT NULL AND %s
  AND NOT (try > 1 AND verdict IN ('skipped', 'xfailed')) -- the failure before it stands
GROUP BY file, name, parameters%s ORDER BY ALL`
	// newestOfFile leaves out the tests that were not in the last run of their file.
	newestOfFile = ` QUALIFY arg_max(suite, id) = arg_max(arg_max(suite, id), max(id)) OVER (PARTITION BY file)`
	pastErrors   = `SELECT file, epoch(max(end_time)) FROM (
  SELECT unnest(t.result->>'$.not_collected_files[*]') AS file, t.end_time FROM distributed_tasks AS t
  WHERE t.type = 'suite' AND (t.config->>'framework') = %s AND t.end_time > now()::TIMESTAMP - INTERVAL %d DAY AND coalesce(t.labels->>'repository', '') = %s%s)
WHERE file <> '' GROUP BY file`
)

// past asks the ledger how cases ended when they ran last; with nil, how all tests did.
func (e *earlierRuns) past(cases []suite.Case) (p past, err error) {
	recent := ""
	if cases != nil && e.cfg.Framework != Command { // which tests the file of a command has, only the ledger knows
		recent = e.recent()
	}
	var only string
	if p.runs, only, err = e.meant(recent); err != nil || p.runs == "" {
		return p, err
	}
	p.last = map[suiteCase]lastRun{}
	if err := e.readLast(p.last, e.cfg.own(only)+recent); err != nil {
		return p, err
	}
	if e.cfg.Framework == Command {
		p.attribute(cases)
	}
	unknown := slices.DeleteFunc(slices.Clone(cases), func(c suite.Case) bool { _, known := p.of(&c); return known })
	if recent != "" && len(unknown) > 0 {
		if err := e.readLast(p.last, e.cfg.own(only)+about(unknown)); err != nil {
			return p, err
		}
	}
	sql := fmt.Sprintf(pastErrors, quote(string(e.cfg.Framework)), historyDays, quote(e.cfg.Task.Labels["repository"]), only)
	reply, err := e.cfg.Mesh.Query(e.work, api.QueryRequest{SQL: sql, MaxRows: api.QueryRowsMax})
	p.broken = make(map[string]float64, len(reply.Rows))
	for _, row := range reply.Rows {
		if len(row) == 2 {
			p.broken[path.Clean(asText(row[0]))] = asNumber(row[1])
		}
	}
	return p, err
}

// meant is [nearest] of all runs. The recent ones do where the same person has one on the branch.
func (e *earlierRuns) meant(recent string) (words, only string, err error) {
	branch, by := e.cfg.Task.Labels["branch"], e.cfg.By
	runs, err := e.cfg.Mesh.Query(e.work, api.QueryRequest{SQL: fmt.Sprintf(pastRuns, e.cfg.earlier()+recent, e.cfg.ownTask()), MaxRows: pastRunsMax})
	own := func(row []any) bool { return len(row) == 4 && asText(row[0]) == branch && asText(row[1]) == by }
	if err == nil && recent != "" && !slices.ContainsFunc(runs.Rows, own) {
		return e.meant("")
	}
	words, only = nearest(runs.Rows, branch, by)
	return words, only, err
}

// readLast adds the newest run of each test among the results that a condition chooses.
func (e *earlierRuns) readLast(to map[suiteCase]lastRun, only string) error {
	newest := ""
	if e.cfg.Framework == Command {
		newest = newestOfFile
	}
	reply, err := e.rows(e.work, fmt.Sprintf(pastCases, e.cfg.earlier()+only, newest))
	for _, row := range reply.Rows {
		if len(row) == 6 {
			one, last := suiteCase{asText(row[0]), asText(row[1]), asText(row[2])}, lastRun{labmesh.TestVerdict(asText(row[3])).Bad(), asNumber(row[4]), asText(row[5])}
			if to[one] = last; e.cfg.Framework == Command { // there a file is a case
				whole := suiteCase{file: one.file}
				to[whole] = lastRun{to[whole].failed || last.failed, last.at, last.suite}
			}
			if !last.failed {
				continue
			}
			if one.name = e.cfg.collectedAs(one.name); to[one].at <= last.at {
				to[one] = last
			}
		}
	}
	return err
}

// collectedAs is the name of the test that must run for a case to: a Go subtest may have run by itself, and a test of Python several times.
func (c *Config) collectedAs(name string) string {
	switch c.Framework {
	case Go:
		name, _, _ = strings.Cut(name, "/")
	case Pytest, Unittest:
		name = suite.FirstRun(name)
	case Command:
	}
	return name
}

// pastRunsMax is among how many runs those are looked for that are meant.
const pastRunsMax = 10_000

// nearest says which runs are meant, in words and as a condition: those of the same person on the same branch if there are any, else all on the
// branch, else all. Rows are runs, the newest first.
func nearest(rows [][]any, branch, by string) (words, only string) {
	var row []any
	find := func(is func(row []any) bool) bool {
		at := slices.IndexFunc(rows, func(row []any) bool { return len(row) == 4 && is(row) })
		if at >= 0 {
			row = rows[at]
		}
		return at >= 0
	}
	switch {
	case by != "" && find(func(row []any) bool { return asText(row[0]) == branch && asText(row[1]) == by }):
		only = fmt.Sprintf(" AND coalesce(t.labels->>'branch', '') = %s AND t.submitted_by = %s", quote(branch), quote(by))
		words = "runs of " + by
	case find(func(row []any) bool { return asText(row[0]) == branch }):
		only, words = " AND coalesce(t.labels->>'branch', '') = "+quote(branch), "runs"
	case find(func([]any) bool { return true }):
		words = "runs of all branches"
		branch = ""
	default:
		return "", ""
	}
	if branch != "" {
		words += " on branch " + branch
	}
	return fmt.Sprintf("%s, the newest %s ago (suite %s)", words, roughly(asNumber(row[3])), asText(row[2])), only
}

// roughly is how long something has been, in words.
func roughly(seconds float64) string {
	for _, unit := range []struct {
		name    string
		seconds float64
	}{{"day", 86400}, {"hour", 3600}, {"minute", 60}} {
		if n := int(seconds / unit.seconds); n > 0 {
			return english.Plural(n, unit.name, "")
		}
	}
	return english.Plural(int(seconds), "second", "")
}
