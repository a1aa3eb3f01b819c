package main

import (
	"database/sql"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/labmesh/labmesh"
	"github.com/labmesh/labmesh/api"
	"github.com/labmesh/labmesh/internal/must"
	"github.com/labmesh/labmesh/report"
	"github.com/labmesh/labmesh/suite"
	suiterun "github.com/labmesh/labmesh/suite/run"
)

// badRun is a run with one failure.
func badRun() *report.Run {
	one := labmesh.TestCase{Framework: "pytest", File: "test_a.py", Name: "test_x", Verdict: labmesh.TestFailed, Message: "test_a.py:3: AssertionError"}
	return &report.Run{Counts: suite.Counts{Total: 1, Failed: 1, Bad: 1}, Results: []suite.Result{{
		Case: suite.Case{ID: "test_a.py::test_x", File: one.File, Name: one.Name}, Verdict: one.Verdict, Runs: []suite.Run{{TestCase: one}},
	}}}
}

func TestSummariesGoWhereTheyAreWanted(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	step, own, page := filepath.Join(dir, "step.md"), filepath.Join(dir, "own.md"), filepath.Join(dir, "page.html")
	for _, c := range []struct {
		name      string
		flags     summaryFlags
		env       map[string]string
		step, own int // headings in the files, which hold one before
		page      bool
		said      string
	}{
		{name: "nowhere", step: 1, own: 1},
		{name: "a file", flags: summaryFlags{own, page}, step: 1, own: 1, page: true},
		{name: "a step", env: map[string]string{stepSummary: step}, step: 2, own: 1},
		{name: "a step by its name", flags: summaryFlags{markdown: step}, env: map[string]string{stepSummary: step}, step: 2, own: 1},
		{name: "another file", flags: summaryFlags{markdown: own}, env: map[string]string{stepSummary: step}, step: 1, own: 1},
		{name: "no directory", flags: summaryFlags{filepath.Join(dir, "no", "x"), filepath.Join(dir, "no", "y")}, step: 1, own: 1, said: "labmesh: no summary: "},
		{name: "annotations", env: map[string]string{onGitHub: "true", workspace: dir}, step: 1, own: 1, said: "::error file=sub/test_a.py,line=3,title="},
	} {
		for _, file := range []string{step, own} {
			must.Do(t, os.WriteFile(file, []byte("### before"), 0o600))
		}
		os.Remove(page)
		var said strings.Builder
		a := newApp(nil, nil, &said, func(name string) (string, bool) { v, ok := c.env[name]; return v, ok })
		if wanted := c.name != "nowhere"; c.flags.wanted(a) != wanted {
			t.Errorf("%s: wanted is %v", c.name, !wanted)
		}
		c.flags.write(a, badRun(), filepath.Join(dir, "sub"))
		_, err := os.Stat(page)
		for file, want := range map[string]int{step: c.step, own: c.own} {
			if text := string(must.Get(os.ReadFile(file))(t)); strings.Count("\n"+text, "\n### ") != want {
				t.Errorf("%s: %s holds\n%s", c.name, file, text)
			}
		}
		if (err == nil) != c.page || !strings.HasPrefix(said.String(), c.said) || c.said == "" && said.Len() > 0 {
			t.Errorf("%s: page %v, said %q", c.name, err, said.String())
		}
	}
}

// TestPastIsThatOfTheBranch has the ledger's own engine answer.
func TestPastIsThatOfTheBranch(t *testing.T) {
	t.Parallel()
	db := must.Get(sql.Open("duckdb", ""))(t)
	defer db.Close()
	must.Get(db.Exec(`CREATE TABLE distributed_tasks(task_id VARCHAR, labels JSON);
CREATE TABLE test_results(id BIGINT, suite VARCHAR, task_id VARCHAR, "try" INTEGER, framework VARCHAR, file VARCHAR, "name" VARCHAR, parameters VARCHAR, verdict VARCHAR, seconds DOUBLE, "time" TIMESTAMP, worker_id VARCHAR, quarantined BOOLEAN)`))(t)
	id := 0
	for i, run := range []struct{ repository, branch, ended string }{ // how a to f ended: . passed, F failed, * failed and then passed, - not run
		{"x", "main", "...F.."}, {"x", "main", "..FF.."}, {"x", "main", "...F*."}, {"x", "work", ".F.-.."}, {"x", "work", ".F.-.."}, {"y", "work", "F.FFFF"}, {"x", "work", "FFFFFF"},
	} {
		suiteID, task := string(rune('0'+i)), "t"+string(rune('0'+i))
		must.Get(db.Exec(`INSERT INTO distributed_tasks VALUES (?, json_object('repository', ?, 'branch', ?))`, task, run.repository, run.branch))(t)
		for n, how := range run.ended {
			for try, verdict := range map[rune][]string{'.': {"passed"}, 'F': {"failed"}, '*': {"failed", "passed"}}[how] {
				id++
				must.Get(db.Exec(`INSERT INTO test_results VALUES (?, ?, ?, ?, 'pytest', 'a.py', ?, NULL, ?, ?, ?::TIMESTAMP, 'w1', false)`, id, suiteID, task, try+1, string(rune('a'+n)), verdict, float64(i+1), "2026-01-0"+string(rune('1'+i))))(t)
			}
		}
	}
	rep := &suiterun.Report{ID: "6", Framework: suiterun.Pytest, Began: time.Date(2026, 1, 7, 0, 0, 0, 0, time.UTC), Ran: []suiterun.Ran{{Source: suite.Source{Task: "t6"}}}, Results: badRun().Results}
	rep.Results[0].Case.File = "a.py"
	rows := must.Get(db.Query(pastQuestion(rep)))(t)
	defer rows.Close()
	var all [][]any
	for rows.Next() {
		var text string
		must.Do(t, rows.Scan(&text))
		all = append(all, []any{text})
	}
	must.Do(t, rows.Err())
	past := must.Get(pastFrom(all))(t)
	for name, want := range map[string]report.Past{
		"a": {Runs: 5, Median: 3, Longest: 5},
		"b": {Runs: 5, Failing: 2, Median: 2, Longest: 3}, // on this branch alone
		"c": {Runs: 5, Flaky: 1, Median: 3.5, Longest: 5},
		"d": {Runs: 3, Failing: 3}, // it never ran on this branch
		"e": {Runs: 5, Flaky: 1, Median: 3, Longest: 5},
	} {
		if got := past[report.Test{File: "a.py", Name: name}]; got != want {
			t.Errorf("%s: %+v, want %+v", name, got, want)
		}
	}
}

func TestTasksHaveASummary(t *testing.T) {
	t.Parallel()
	n := newFakeNode(t)
	n.fate = func(s labmesh.Spec, t *api.TaskDetail) {
		if t.Status = labmesh.Completed; s.Name == "bad" {
			t.Status, t.Error = labmesh.Failed, "exit code 7"
		}
	}
	file := filepath.Join(t.TempDir(), "summary.md")
	tasks := `[{"type":"custom","name":"bad","config":{"name":"x"}},{"type":"custom","name":"good","config":{"name":"x"}}]`
	if r := n.with(t, t.Context(), tasks, nil, "submit", "--wait", "--summary", file); r.code != exitFailed {
		t.Errorf("%+v", r)
	}
	text := string(must.Get(os.ReadFile(file))(t))
	if !strings.HasPrefix(text, "### 1 of 2 tasks failed\n") || !strings.Contains(text, "<code>bad</code>: <code>exit code 7</code>") || strings.Contains(text, "good") {
		t.Error(text)
	}
	if r := n.with(t, t.Context(), tasks, nil, "submit", "--summary", file); r.code != exitUsage || !strings.Contains(r.err, "--wait") {
		t.Errorf("without --wait: %+v", r)
	}
}
