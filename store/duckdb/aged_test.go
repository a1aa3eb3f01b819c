package duckdb

import (
	"testing"

	"github.com/labmesh/labmesh/internal/must"
	"github.com/labmesh/labmesh/store"
	"github.com/labmesh/labmesh/store/ready"
)

// aged is a ledger with the runs s1, s2 and on of a suite, in which one result in 3,001 is a failure. In the last run all tests fail.
func aged(t testing.TB, runs, tests int) *DB {
	t.Helper()
	db := open(t, Config{})
	must.Get(db.db.Exec(`INSERT INTO ledger.main.distributed_tasks BY NAME
SELECT 't' || run AS task_id, 'test' AS type, run AS log_index, '{"repository":"r"}' AS labels FROM generate_series(1, ?) AS runs(run)`, runs))(t)
	must.Get(db.db.Exec(`INSERT INTO ledger.main.test_results BY NAME
SELECT id, id // $2 + 1 AS log_index, 's' || log_index AS suite, 't' || log_index AS task_id, 1 AS try, 'w1' AS worker_id, 'pytest' AS framework,
  'tests/unit/test_module_' || id % $2 // 50 || '.py' AS file, 'TestSomeClass::test_that_something_works_' || id % $2 AS name, repeat('parameter-', 10) AS parameters,
  if(id % 3001 = 0 OR log_index = $1, 'failed', 'passed') AS verdict, if(verdict = 'failed', repeat('a traceback ', 100), NULL) AS message, random() AS seconds, epoch_ms(id) AS time
FROM range($1 * $2) AS results(id)`, runs, tests))(t)
	must.Get(db.db.Exec("UPDATE ledger.main.ledger_meta SET applied_index = ?", runs))(t)
	return db
}

// agedQuestions are what is asked about all tests of such a ledger. Each has the answer 50.
func agedQuestions(t testing.TB, last string) map[string]store.Query {
	t.Helper()
	asked := map[string]store.Query{}
	for name, sql := range map[string]string{
		"flaky_tests":       "SELECT runs FROM flaky_tests",
		"failing_tests":     "SELECT count(message) // 60 FROM failing_tests",
		"slowest_tests":     "SELECT runs FROM slowest_tests",
		"tests_by_platform": "SELECT runs FROM tests_by_platform",
		"test-runs":         "SELECT count(*) FROM (" + must.Get(ready.SQL("test-runs", nil))(t) + ")",
		"test-failures":     "SELECT runs // cases FROM (" + must.Get(ready.SQL("test-failures", map[string]string{"run": last}))(t) + ")",
	} {
		asked[name] = store.Query{SQL: sql, MaxRows: 1, Timeout: store.QueryTimeoutMax, Live: live{index: 1 << 30}}
	}
	return asked
}

func TestMillionsOfResultsFitAStatement(t *testing.T) {
	if testing.Short() {
		t.Skip("it writes three million rows")
	}
	db := aged(t, 1000, 3000)
	for name, q := range agedQuestions(t, "s1000") {
		if got := rowsOf(t, db, q); got != lines("[50]") {
			t.Errorf("%s: %s", name, got)
		}
	}
}

func BenchmarkAged(b *testing.B) {
	db := aged(b, 2000, 3000)
	for name, q := range agedQuestions(b, "s2000") {
		b.Run(name, func(b *testing.B) {
			for b.Loop() {
				must.Get(db.Query(b.Context(), q))(b)
			}
		})
	}
}

func TestRunsAreCountedForEachTestAndPlatform(t *testing.T) {
	t.Parallel()
	suites := []suite{{"arm1", map[string]string{"daily": "p", "gone": "f"}}}
	for i := range 160 {
		suites = append(suites, suite{"w1", map[string]string{"daily": "p", "rare": []string{"fp", "s", ""}[i%3]}})
	}
	db := recorded(t, suites)
	for asked, want := range map[string]string{
		"name, runs, flaky_runs FROM flaky_tests":                    lines(`["rare",50,50]`),
		"name, message FROM failing_tests":                           lines(`["gone","in run 0"]`),
		"platform, runs FROM tests_by_platform WHERE name = 'daily'": lines(`["linux/amd64",50]`, `["linux/arm64",1]`),
	} {
		if got := rowsOf(t, db, store.Query{SQL: "SELECT " + asked + " ORDER BY ALL"}); got != want {
			t.Errorf("%s: %s, want %s", asked, got, want)
		}
	}
}
