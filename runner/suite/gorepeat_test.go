package suite

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/labmesh/labmesh/internal/must"
)

// Else a test that fails with the second database only is listed as passed, beside an error of its package.
func TestATestMainMayRunTheTestsAgainByWayOfOthers(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		main, helper string
		want         bool
	}{
		{main: `os.Exit(m.Run())`},
		{main: `goleak.VerifyTestMain(m)`},
		{main: `os.Exit(func() int { defer stop(); return m.Run() }())`},
		{main: `os.Exit(run(m))`, helper: `func run(all *testing.M) int { for range 3 { ping() }; return all.Run() }`},
		{main: `m.Run(); m.Run()`, want: true},
		{main: `for _, db := range dbs { with(db, m) }`, want: true},
		{main: `with("a", m.Run); with("b", m.Run)`, want: true},
		{main: `forEach(dbs, func() { m.Run() })`, want: true},
		{main: `run(dbs, m)`, helper: `func run(dbs []string, all *testing.M) { for range dbs { all.Run() } }`, want: true},
	} {
		dir := t.TempDir()
		must.Do(t, os.WriteFile(filepath.Join(dir, "main_test.go"), []byte("package a\nfunc TestMain(m *testing.M) { "+c.main+" }\n"), 0o600))
		must.Do(t, os.WriteFile(filepath.Join(dir, "helper_test.go"), []byte("package a\n"+c.helper+"\n"), 0o600))
		if again, main := runsAgain(dir); again != c.want || !main {
			t.Errorf("%+v: again %v, main %v", c, again, main)
		}
	}
}
