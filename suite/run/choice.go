package run

import (
	"cmp"
	"fmt"
	"path"
	"slices"
	"strings"

	"github.com/dustin/go-humanize/english"

	"github.com/labmesh/labmesh"
	"github.com/labmesh/labmesh/api"
	"github.com/labmesh/labmesh/suite"
)

// Choice says which tests of a suite come first, or are the only ones. Which failed last, and which are new, the ledger knows.
type Choice struct {
	LastFailed  bool     `json:"last_failed,omitempty"`  // only tests that failed when they ran last; all where none did
	OrNone      bool     `json:"or_none,omitempty"`      // with it: none where none did
	FailedFirst bool     `json:"failed_first,omitempty"` // they come first
	NewFirst    bool     `json:"new_first,omitempty"`    // tests that never ran come first, and of all others those of the files in Recent
	Recent      []string `json:"recent,omitempty"`       // files, by when they were written, the newest first
	Changed     []string `json:"changed,omitempty"`      // files with tests, and Go packages, that come first because of what has changed
	By          string   `json:"-"`                      // who runs the suite; "" when nobody knows
}

func (c *Choice) any() bool {
	return c.LastFailed || c.FailedFirst || c.NewFirst || len(c.Changed) > 0
}

// asks reports whether the ledger is to be asked.
func (c *Choice) asks() bool { return c.LastFailed || c.FailedFirst || c.NewFirst }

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

// choose leaves out cases of the first list and puts others first, as was asked. Wanted tells of the cases of other lists.
func (r *runner) choose() (chosen []suite.Case, wanted func(suite.Case) bool) {
	c := r.cfg.Choice
	inPart := func(one suite.Case) bool { return one.Whole || r.cfg.Shards.Has(one, r.cfg.Together) }
	cases := slices.DeleteFunc(slices.Clone(r.others.lists[0].Cases), func(one suite.Case) bool { return !inPart(one) })
	if !c.any() {
		return cases, inPart
	}
	p := past{}
	if c.asks() {
		var err error
		if p, err = r.past(); err != nil {
			r.cfg.Note("labmesh: how the tests ended before could not be read, so all run in their order: %v", err)
			return cases, inPart
		}
	}
	failed, all := p.count(r.others.lists, inPart)
	switch {
	case !c.LastFailed && !c.FailedFirst, all == 0:
	case p.runs == "":
		r.cfg.Note("labmesh: no earlier run of these tests is known: all run")
	case failed > 0:
		r.cfg.Note("labmesh: %d of %d tests failed last, by %s", failed, all, p.runs)
	case c.LastFailed && c.OrNone:
		r.cfg.Note("labmesh: none of these tests failed last, by %s", p.runs)
	default:
		r.cfg.Note("labmesh: none of these tests failed last, by %s: all run", p.runs)
	}
	c.OrNone = c.OrNone || failed > 0 // on another worker, perhaps
	return c.pick(cases, &p), func(one suite.Case) bool {
		bad, _ := p.of(&one)
		return inPart(one) && (bad || !c.LastFailed || !c.OrNone)
	}
}

// count says how many cases of a part some lists have between them, and how many of these failed last.
func (p *past) count(lists []suite.List, inPart func(suite.Case) bool) (failed, all int) {
	seen := map[string]bool{}
	for _, l := range lists {
		for _, one := range l.Cases {
			if seen[one.ID] || !inPart(one) {
				continue
			}
			seen[one.ID] = true
			if bad, _ := p.of(&one); bad {
				failed++
			}
		}
	}
	return failed, len(seen)
}

// pick returns the cases to run, in their order.
func (c *Choice) pick(cases []suite.Case, p *past) (chosen []suite.Case) {
	bad := func(one suite.Case) bool { was, _ := p.of(&one); return was }
	chosen = slices.Clone(cases)
	if c.LastFailed && (c.OrNone || slices.ContainsFunc(cases, bad)) {
		chosen = slices.DeleteFunc(chosen, func(one suite.Case) bool { return !bad(one) })
	}
	changed, recent := ranksOf(c.Changed), ranksOf(c.Recent)
	rank := func(one *suite.Case) (group, age int) {
		was, known := p.of(one)
		switch {
		case c.FailedFirst && was:
			return 0, 0
		case changed[path.Clean(one.File)] < 0:
			return 1, changed[path.Clean(one.File)]
		case c.NewFirst && !known:
			return 2, recent[path.Clean(one.File)]
		case c.NewFirst:
			return 3, recent[path.Clean(one.File)]
		}
		return 3, 0
	}
	slices.SortStableFunc(chosen, func(a, b suite.Case) int {
		groupA, ageA := rank(&a)
		groupB, ageB := rank(&b)
		return cmp.Or(cmp.Compare(groupA, groupB), cmp.Compare(ageA, ageB))
	})
	return chosen
}

// ranksOf are the ranks of files in a list, all below 0.
func ranksOf(files []string) map[string]int {
	at := make(map[string]int, len(files))
	for i, file := range files {
		at[path.Clean(file)] = i - len(files)
	}
	return at
}

// Questions about earlier runs of a suite's repository. Each test is told of once: by its newest run.
const (
	pastRuns = `SELECT any_value(t.labels->>'branch'), any_value(t.submitted_by), r.suite, epoch(now()::TIMESTAMP) - epoch(max(r.time)) AS ago
FROM test_results AS r JOIN distributed_tasks AS t USING (task_id)
WHERE r.framework = %s AND r.suite <> %s AND r.time > now()::TIMESTAMP - INTERVAL %d DAY AND coalesce(t.labels->>'repository', '') = %s
GROUP BY r.suite ORDER BY ago`
	pastCases = `SELECT r.file, r.name, coalesce(r.parameters, ''), r.verdict, epoch(r.time)
FROM test_results AS r JOIN distributed_tasks AS t USING (task_id)
WHERE r.framework = %s AND r.suite <> %s AND r.time > now()::TIMESTAMP - INTERVAL %d DAY AND coalesce(t.labels->>'repository', '') = %s%s
  AND NOT (r.try > 1 AND r.verdict IN ('skipped', 'xfailed')) -- the failure before it stands
QUALIFY row_number() OVER (PARTITION BY r.file, r.name, r.parameters ORDER BY r.log_index DESC, r.place DESC) = 1%s ORDER BY ALL`
	// newestOfFile leaves out the tests that were not in the last run of their file.
	newestOfFile = ` AND r.suite = arg_max(r.suite, r.id) OVER (PARTITION BY r.file)`
	pastErrors   = `SELECT file, epoch(max(end_time)) FROM (
  SELECT unnest(t.result->>'$.not_collected_files[*]') AS file, t.end_time FROM distributed_tasks AS t
  WHERE t.type = 'suite' AND (t.config->>'framework') = %s AND t.end_time > now()::TIMESTAMP - INTERVAL %d DAY AND coalesce(t.labels->>'repository', '') = %s%s)
WHERE file <> '' GROUP BY file`
)

// past asks the ledger how the tests ended when they ran last.
func (r *runner) past() (p past, err error) {
	framework, newest := string(r.cfg.Framework), ""
	if r.cfg.Framework == Command {
		framework, newest = "junit", newestOfFile
	}
	repository := r.cfg.Task.Labels["repository"]
	runs, err := r.cfg.Mesh.Query(r.link.work, api.QueryRequest{SQL: fmt.Sprintf(pastRuns, quote(framework), quote(r.cfg.ID), historyDays, quote(repository)), MaxRows: pastRunsMax})
	if err != nil || len(runs.Rows) == 0 {
		return p, err
	}
	var only string
	p.runs, only = nearest(runs.Rows, r.cfg.Task.Labels["branch"], r.cfg.Choice.By)
	reply, err := r.link.rows(r.link.work, fmt.Sprintf(pastCases, quote(framework), quote(r.cfg.ID), historyDays, quote(repository), only, newest))
	if err != nil {
		return p, err
	}
	p.last = make(map[suiteCase]lastRun, len(reply.Rows))
	for _, row := range reply.Rows {
		if len(row) == 5 {
			one, last := suiteCase{asText(row[0]), asText(row[1]), asText(row[2])}, lastRun{labmesh.TestVerdict(asText(row[3])).Bad(), asNumber(row[4])}
			if p.last[one] = last; r.cfg.Framework == Command { // there a file is a case
				whole := suiteCase{file: one.file}
				p.last[whole] = lastRun{p.last[whole].failed || last.failed, last.at}
			}
		}
	}
	reply, err = r.cfg.Mesh.Query(r.link.work, api.QueryRequest{SQL: fmt.Sprintf(pastErrors, quote(string(r.cfg.Framework)), historyDays, quote(repository), only), MaxRows: api.QueryRowsMax})
	p.broken = make(map[string]float64, len(reply.Rows))
	for _, row := range reply.Rows {
		if len(row) == 2 {
			p.broken[path.Clean(asText(row[0]))] = asNumber(row[1])
		}
	}
	return p, err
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
