package suite

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/labmesh/labmesh/internal/must"
)

func TestGoTestsThatLeaveStateAreSeen(t *testing.T) {
	t.Parallel()
	for body, want := range map[string]bool{
		"NoColor = false":                        true,
		"color.Output = nil":                     true,
		"users[`ann`] = 1":                       true,
		"count++":                                true,
		"t.Run(``, func(*testing.T) { *p = 1 })": true,
		"var err error; id, err = create()":      true,
		"old := Debug; Debug = true; defer func() { Debug = old }()":  false,
		"m := map[int]int{}; m[1] = 2; var s S; s.a = 1; _ = s":       false,
		"for i := range all { i++ }; for range 3 {}; get().field = 1": false,
		"each(func(c *Config) { c.Name = `` })":                       false,
		`}; func TestMain(m *testing.M) { os.RemoveAll("out")`:        true,
		`}; func TestMain(m *testing.M) { os.RemoveAll(dir)`:          false,
		`defer os.RemoveAll("out")`:                                   false,
	} {
		dir := t.TempDir()
		must.Do(t, os.WriteFile(filepath.Join(dir, "a_test.go"), []byte("package a\nfunc TestA(t *testing.T) { "+body+" }\n"), 0o600))
		if _, state, err := readGoTests(dir, []string{"a_test.go"}); err != nil || state.leaving["TestA"] != want {
			t.Errorf("%s: %v, %v", body, state, err)
		}
	}
}

func TestGoTestsThatBuildOnOneAnotherAreSeen(t *testing.T) {
	t.Parallel()
	for second, want := range map[string]bool{
		"use(id)": true, "id = create(); use(id)": false, "id := 2; use(id)": false, "use(Debug)": false, `t.Skip("the previous test failed")`: true,
		"need() }; func need() { use(id)": true, "anew(); use(id) }; func anew() { id = create()": false,
		"anew() }; var key int; func anew() { key = 1 }; func TestC(t *testing.T) { use(key)": true,
	} {
		dir := t.TempDir()
		text := "package a\nfunc TestA(t *testing.T) { id = create(); Debug = true }\nfunc TestB(t *testing.T) { " + second + " }\nvar id int\n"
		must.Do(t, os.WriteFile(filepath.Join(dir, "a_test.go"), []byte(text), 0o600))
		if _, state, err := readGoTests(dir, []string{"a_test.go"}); err != nil || state.chained() != want {
			t.Errorf("%s: %+v, %v", second, state, err)
		}
	}
}

func TestGoTestsThatMayTakeLongAreSeen(t *testing.T) {
	t.Parallel()
	for body, want := range map[string]bool{
		"time.Sleep(d)": true, "work.For(2 * time.Second)": true, "if testing.Short() {}": true, "exec.Command(`go`).Run()": true,
		"for i := 0; i < 1_000_000; i++ {}": true, "for range 1e6 {}": true, "const n = 50000": true,
		"for range 100 {}; for {}": false, "check(time.Now(), 1000000)": false, "}; func BenchmarkA(b *testing.B) { time.Sleep(d)": false,
	} {
		dir := t.TempDir()
		must.Do(t, os.WriteFile(filepath.Join(dir, "a_test.go"), []byte("package a\nfunc TestA(t *testing.T) { "+body+" }\n"), 0o600))
		if _, state, err := readGoTests(dir, []string{"a_test.go"}); err != nil || state.long != want {
			t.Errorf("%s: %+v, %v", body, state, err)
		}
	}
}

func TestWhatAMachineHasOnceIsSeen(t *testing.T) {
	t.Parallel()
	for text, want := range map[string]bool{
		`sql.Open("pgx", "postgres://localhost/test")`: true, `dial("localhost:6379")`: true, `os.Getenv("TEST_DATABASE_URL")`: true, `os.RemoveAll("/tmp/db")`: true,
		"const dir = \"/tmp/db\"\nos.RemoveAll(dir)": true, "want := \"/tmp/db\"\n": false,
		`sql.Open("sqlite3", ":memory:")`: false, `dial("localhost:54321")`: false, `os.RemoveAll("/tmp/db" + id)`: false, `path.Base("/tmp/db")`: false,
	} {
		if usesMachine([]byte(text)) != want {
			t.Errorf("%s: want %v", text, want)
		}
	}
}

func TestAMainThatDropsTheFlagsKeepsItsPackageWhole(t *testing.T) {
	t.Parallel()
	for body, want := range map[string]bool{
		"setUp()\n\tos.Args = os.Args[:1]": true, "os.Args = []string{os.Args[0]}": true, `os.Args = []string{"tool"}`: true,
		`os.Args = append(os.Args, "-x")`: false, "m.Run()\n}\n\nfunc TestA(t *testing.T) {\n\tos.Args = os.Args[:1]": false,
	} {
		dir := t.TempDir()
		must.Do(t, os.WriteFile(filepath.Join(dir, "a_test.go"), []byte("package a\nfunc TestMain(m *testing.M) {\n\t"+body+"\n}\n"), 0o600))
		if _, state, err := readGoTests(dir, []string{"a_test.go"}); err != nil || state.single != want {
			t.Errorf("%s: %+v, %v", body, state, err)
		}
	}
}

func TestAGoroutineThatOutlivesItsTestKeepsItsPackageWhole(t *testing.T) {
	t.Parallel()
	for body, want := range map[string]bool{
		"go func() { time.Sleep(d)\nt.Error(1) }()": true, "go func() { <-t.Context().Done(); assert.True(t, ok) }()": true,
		"defer wg.Wait(); go func() { time.Sleep(d); t.Error(1) }()": false, "go func() { time.Sleep(d); t.Log(1); c <- 1 }(); <-c": false,
		"go func() { t.Log(serve()) }()": false, "time.Sleep(d); t.Error(1)": false,
	} {
		dir := t.TempDir()
		must.Do(t, os.WriteFile(filepath.Join(dir, "a_test.go"), []byte("package a\nfunc TestA(t *testing.T) { "+body+" }\n"), 0o600))
		if _, state, err := readGoTests(dir, []string{"a_test.go"}); err != nil || state.single != want {
			t.Errorf("%s: %+v, %v", body, state, err)
		}
	}
}
