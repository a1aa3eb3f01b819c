package run

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/labmesh/labmesh"
	"github.com/labmesh/labmesh/api"
	"github.com/labmesh/labmesh/estimate"
	"github.com/labmesh/labmesh/internal/must"
	_ "github.com/labmesh/labmesh/store/duckdb" // for its driver
	"github.com/labmesh/labmesh/suite"
)

// oldMesh has DuckDB answer. Ann ran its suite on main once a day for 80 days, and 70 days ago on the branch work.
// The test daily took as many seconds as the run is days old. The test rare last ran 40 days ago, and failed.
type oldMesh struct {
	Mesh
	db *sql.DB
}

func oldRuns(t *testing.T, branch string) *earlierRuns {
	t.Helper()
	db := must.Get(sql.Open("duckdb", ""))(t)
	t.Cleanup(func() { must.Do(t, db.Close()) })
	must.Get(db.Exec(`CREATE TABLE distributed_tasks AS SELECT day, 't' || day AS task_id, 'test' AS type, '' AS name, 'ann' AS submitted_by, 'w' || day AS worker_id, '{}'::JSON AS config,
  now()::TIMESTAMP - to_days(day) AS create_time, create_time AS end_time, '{"framework":"pytest","passed":1,"failed":0}'::JSON AS result,
  json_object('repository', 'r', 'suite', 's' || day, 'branch', if(day = 70, 'work', 'main')) AS labels FROM range(1, 81) AS days(day);
CREATE TABLE test_results AS SELECT (100 - day) * 100 + since AS id, 's' || day AS suite, task_id, 1 AS try, 'w1' AS worker_id, 'pytest' AS framework, 'tests/it''s.py' AS file,
  test AS name, NULL::VARCHAR AS parameters, if(day = fails, 'failed', 'passed') AS verdict, day::DOUBLE AS seconds, create_time AS time
  FROM distributed_tasks, (VALUES ('daily', 1, 70), ('rare', 40, 40)) AS tests(test, since, fails) WHERE day >= since`))(t)
	cfg := &Config{Mesh: oldMesh{db: db}, ID: "now", Tests: Tests{Framework: Pytest, Paths: []string{"./tests"}}, Choice: Choice{By: "ann"},
		Task: labmesh.Spec{Labels: map[string]string{"repository": "r", "branch": branch}}}
	return &earlierRuns{link: &link{cfg: cfg, work: t.Context(), began: time.Now()}}
}

func (m oldMesh) Query(ctx context.Context, q api.QueryRequest) (reply api.QueryReply, err error) {
	rows, err := m.db.QueryContext(ctx, q.SQL)
	if err != nil {
		return reply, err
	}
	defer rows.Close()
	reply.Columns, err = rows.Columns()
	for err == nil && rows.Next() {
		row, into := make([]any, len(reply.Columns)), make([]any, len(reply.Columns))
		for i := range row {
			into[i] = &row[i]
		}
		err, reply.Rows = rows.Scan(into...), append(reply.Rows, row)
	}
	return reply, errors.Join(err, rows.Err())
}

func oldCases() (cases []suite.Case) {
	for _, name := range []string{"daily", "rare", "new"} {
		cases = append(cases, suite.Case{File: "tests/it's.py", Name: name})
	}
	return cases
}

func TestOnlyTheNewestRunsAreRecent(t *testing.T) {
	t.Parallel()
	l := oldRuns(t, "main")
	if n := onlyNumber(must.Get(l.consult("SELECT count(*)::DOUBLE FROM test_results WHERE true" + l.recent()))(t)); n != historyRuns {
		t.Errorf("%g results are recent", n)
	}
}

func TestATestThatRecentRunsLackHasItsLastTime(t *testing.T) {
	t.Parallel()
	h := oldRuns(t, "main").askHistory()(oldCases())
	for name, want := range map[string]float64{"daily": 4, "rare": 40, "new": 0} {
		if got := h.seconds[estimate.Work{Group: "tests/it's.py", Name: name}]; got != want || h.err != nil {
			t.Errorf("%s takes %g s, want %g: %v", name, got, want, h.err)
		}
	}
}

func TestRunsOfATestThatHasChangedSayNothingOfTheWorker(t *testing.T) {
	t.Parallel()
	for change, want := range map[string]float64{
		"verdict = if(seconds > 1, 'failed', 'passed'), seconds = if(seconds > 1, 0.01, 1)": 1,
		"seconds = if(seconds > 1, 0.01, 1)":                                                0.01,
	} {
		runs := oldRuns(t, "main")
		must.Get(runs.cfg.Mesh.(oldMesh).db.Exec("UPDATE test_results SET " + change))(t)
		h := runs.askHistory()(oldCases())
		if got, speed := h.seconds[estimate.Work{Group: "tests/it's.py", Name: "daily"}], h.speeds["w1"]; got != want || speed != 0 && speed != 1 || h.err != nil {
			t.Errorf("%s: it takes %g s at speed %g: %v", change, got, speed, h.err)
		}
	}
}

func TestWhatRanOutOfTimeTwiceIsLong(t *testing.T) {
	t.Parallel()
	runs := oldRuns(t, "main")
	must.Get(runs.cfg.Mesh.(oldMesh).db.Exec("UPDATE test_results SET verdict = if(seconds <= 2, 'timeout', 'passed'), seconds = if(seconds <= 2, 9, 1)"))(t)
	if h := runs.askHistory()(oldCases()); h.seconds[estimate.Work{Group: "tests/it's.py", Name: "daily"}] != 9 || h.speeds["w1"] != 1 {
		t.Errorf("%+v", h)
	}
}

func TestWhatTookLongerTwiceHasBecomeSlower(t *testing.T) {
	t.Parallel()
	for days, want := range map[int]float64{1: 1, 2: 9} {
		runs := oldRuns(t, "main")
		db := runs.cfg.Mesh.(oldMesh).db
		must.Get(db.Exec("UPDATE test_results SET seconds = if(seconds <= ?, 9, 1)", days))(t)
		if h := runs.askHistory()(oldCases()); h.seconds[estimate.Work{Group: "tests/it's.py", Name: "daily"}] != want {
			t.Errorf("after %d runs: %+v", days, h)
		}
		for framework, want := range map[Framework]float64{Command: want, Go: 1} { // what Go takes longer is to compile
			runs.cfg.Framework = framework
			must.Get(db.Exec("UPDATE distributed_tasks SET result = json_object('framework', ?, 'starts', json_object('a', if(day <= ?, 9, 1)))", string(framework), days))(t)
			if got, built := runs.readStarts(); got["a"] != want || built.last["a"] != "w1" {
				t.Errorf("%s after %d runs: %v, last on %v", framework, days, got, built)
			}
		}
	}
}

// TestAPackageIsToBeCompiledWhereItNeverRan, for as long as most took in their first run: one has also compiled what all need.
func TestAPackageIsToBeCompiledWhereItNeverRan(t *testing.T) {
	t.Parallel()
	runs := oldRuns(t, "main")
	runs.cfg.Framework = Go
	const starts = "json_object('a', if(day = 9, 30, 1), 'b', if(day = 9, 3, 1), 'c', if(day = 9, 2, 1))"
	must.Get(runs.cfg.Mesh.(oldMesh).db.Exec("UPDATE distributed_tasks SET result = json_object('framework', 'go', 'starts', " + starts + ") WHERE day <= 9"))(t)
	_, built := runs.readStarts()
	for on, want := range map[labmesh.WorkerID]float64{"w1": 0, "w9": 0, "w10": 2} {
		if got := built.lacks("a", on); got != want {
			t.Errorf("on %s it takes %g s longer, want %g", on, got, want)
		}
	}
}

func TestAFailureBeforeTheRecentRunsIsFound(t *testing.T) {
	t.Parallel()
	for branch, want := range map[string]string{"main": "rare", "work": "daily", "another": "rare"} {
		p := must.Get(oldRuns(t, branch).past(oldCases()))(t)
		if got := (&Choice{LastFailed: true}).pick(oldCases(), &p, ""); len(got) != 1 || got[0].Name != want {
			t.Errorf("on %s these failed last, by %s: %+v", branch, p.runs, got)
		}
	}
}

func TestATestHasFailedLastWhenALaterRunOfItHas(t *testing.T) {
	t.Parallel()
	for day, want := range map[int]bool{1: true, 2: false} { // since the second it has passed
		runs := oldRuns(t, "main")
		must.Get(runs.cfg.Mesh.(oldMesh).db.Exec(`INSERT INTO test_results
  SELECT * REPLACE (id + 1 AS id, name || ' (run 2)' AS name, 'failed' AS verdict) FROM test_results WHERE seconds = ?`, day))(t)
		p := must.Get(runs.past(oldCases()))(t)
		if failed, _ := p.of(&oldCases()[0]); failed != want {
			t.Errorf("its second run failed %d days ago: it has failed last: %v", day, failed)
		}
	}
}

func TestNamesThatAStatementHasNoRoomForAreLeftOut(t *testing.T) {
	t.Parallel()
	var cases []suite.Case
	for i := range 100 {
		cases = append(cases, suite.Case{File: "a.py", Name: fmt.Sprint(strings.Repeat("n", 1000), i)})
	}
	if got := about(cases); got != " AND file IN ('a.py', )" {
		t.Errorf("%.100s", got)
	}
}

// busyMesh answers no question.
type busyMesh struct{ Mesh }

func (busyMesh) Query(ctx context.Context, _ api.QueryRequest) (api.QueryReply, error) {
	<-ctx.Done()
	return api.QueryReply{}, ctx.Err()
}

func TestABusyLedgerKeepsASuiteWaitingOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := &earlierRuns{link: &link{cfg: &Config{Mesh: busyMesh{}, Tests: Tests{Framework: Pytest}}, work: t.Context(), began: time.Now()}}
		if h := l.askHistory()(oldCases()); !errors.Is(h.err, errSlowLedger) || time.Since(l.began) != historyPatience {
			t.Errorf("after %s: %v", time.Since(l.began), h.err)
		}
	})
}

func TestASubtestThatFailedByItselfCountsForItsTest(t *testing.T) {
	t.Parallel()
	for day, want := range map[int]bool{1: true, 2: false} {
		e := oldRuns(t, "main")
		e.cfg.Tests = Tests{Framework: Go}
		db := e.cfg.Mesh.(oldMesh).db
		must.Get(db.Exec(`UPDATE test_results SET framework = 'go'; UPDATE distributed_tasks SET result = replace(result::TEXT, 'pytest', 'go')`))(t)
		must.Get(db.Exec(`UPDATE test_results SET name = 'daily/sub', verdict = 'failed' WHERE seconds = ?`, day))(t)
		p := must.Get(e.past(oldCases()))(t)
		if failed, _ := p.of(&oldCases()[0]); failed != want {
			t.Errorf("%d days ago: failed is %t", day, failed)
		}
	}
}

// TestAFailureOfNoFileCountsForAllOfItsSuite: so has Mocha that of a root hook, and the file at fault may pass more tests after it.
func TestAFailureOfNoFileCountsForAllOfItsSuite(t *testing.T) {
	t.Parallel()
	l := oldRuns(t, "main")
	l.cfg.Tests = Tests{Framework: Command, Files: []string{"a.js", "b.js"}}
	must.Get(l.cfg.Mesh.(oldMesh).db.Exec(`DELETE FROM test_results;
INSERT INTO test_results SELECT id, 's' || day, 't' || day, 1, 'w1', 'junit', file, 'x', NULL, verdict, 1, now()::TIMESTAMP - to_days(day) + to_seconds(id)
FROM (VALUES (1, 2, 'undefined', 'failed'), (2, 2, 'a.js', 'passed'), (3, 2, 'b.js', 'passed'), (4, 1, 'b.js', 'passed')) AS runs(id, day, file, verdict)`))(t)
	files := []suite.Case{{File: "a.js"}, {File: "b.js"}}
	p := must.Get(l.past(files))(t)
	if got := (&Choice{LastFailed: true, OrNone: true}).pick(files, &p, ""); len(got) != 1 || got[0].File != "a.js" {
		t.Errorf("%+v have failed last, by %s", got, p.runs)
	}
}
