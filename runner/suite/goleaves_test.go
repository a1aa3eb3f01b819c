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
		"ids.Store(1, 2) }; var ids sync.Map; func TestC(t *testing.T) { use(ids.Load(1))":    true,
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

func TestGoTestsThatCompareWhatTheyFindAreSeen(t *testing.T) {
	t.Parallel()
	const tests = "package a\nvar seen map[int]bool\nvar first []int\nfunc TestA(t *testing.T) { note(t, cpu()) }\nfunc TestB(t *testing.T) { note(t, gpu()) }\n"
	for _, c := range []struct {
		note, end string
		want      bool
	}{
		{`if seen[v] { t.Fatal("twice") }; seen[v] = true`, "", true},
		{`if seen[v] { t.FailNow() }; seen[v] = true`, "", true},
		{`if _, is := seen[v]; is { t.Errorf("twice") }; seen[v] = true`, "", true},
		{`if first == nil { first = v; return }; assert.Equal(t, first, v)`, "", true},
		{`seen[v] = true`, `if len(seen) > 1 { code = 1 }`, true},
		{`seen[v] = true`, `}; func run(m *testing.M) int { c := m.Run(); if len(seen) > 1 { return 1 }; return c`, true},
		{`seen[v] = true`, `if !agree() { os.Exit(1) } }; func agree() bool { return len(seen) == 1`, true},

		{`first = v; if len(first) != 1 { t.Fatal(first) }`, "", false},
		{`if seen[v] { t.Log(err.Error()) }; seen[v] = true`, "", false},
		{`first.Store(v); if first.Load() != 1 { t.Fatal(first) }`, "", false},
		{`if first == nil { var err error; first, err = open(); if err != nil { t.Fatal(err) } }; use(first)`, "", false},
		{`seen[v] = true`, `fmt.Println(seen); os.Exit(code)`, false},
		{`seen[v] = true`, `if stop() != nil { os.Exit(1) }`, false},
	} {
		dir := t.TempDir()
		text := tests + "func note(t *testing.T, v int) { " + c.note + " }\nfunc TestMain(m *testing.M) { code := m.Run(); " + c.end + " }\n"
		must.Do(t, os.WriteFile(filepath.Join(dir, "a_test.go"), []byte(text), 0o600))
		if _, state, err := readGoTests(dir, []string{"a_test.go"}); err != nil || state.chained() != c.want {
			t.Errorf("%+v: %v", c, err)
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
