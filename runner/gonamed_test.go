package runner_test

import (
	"fmt"
	"maps"
	"strconv"
	"strings"
	"testing"

	"github.com/labmesh/labmesh"
	"github.com/labmesh/labmesh/runner/suite"
)

func TestWhatHappensAroundANamedGoTestCounts(t *testing.T) {
	t.Parallel()
	needProgram(t, "go")
	tree := map[string]string{"go.mod": "module m\n", "a_test.go": `package m
import ("os"; "testing"; "time")
var runs int
func sub(t *testing.T) { t.Run("s", func(*testing.T) {}) }
func stray() { testing.RunTests(func(_, _ string) (bool, error) { return true, nil }, []testing.InternalTest{{Name: "Stray", F: func(*testing.T) { panic(1) }}}) }
var after = func() {}
func TestMain(m *testing.M) { m.Run(); after() }
func TestPanicsBefore(t *testing.T) { panic(1) }
func TestSkipsBefore(t *testing.T) { t.Skip() }
func TestPanicsAfter(t *testing.T) { sub(t); panic(1) }
func TestExitsAfter(t *testing.T) { sub(t); os.Exit(1) }
func TestHangsAfter(t *testing.T) { sub(t); time.Sleep(time.Hour) }
func TestFailsAfter(t *testing.T) { sub(t); t.Fail() }
func TestSecondRun(t *testing.T) { t.Run("s", func(t *testing.T) { if runs++; runs == 2 { t.Fail() } }) }
func TestWithout(t *testing.T) {}
func TestStrayWithin(t *testing.T) { stray() }
func TestStrayAfter(t *testing.T) { after = stray }
`}
	b := newBed(t)
	for name, want := range map[string]map[string]string{
		"TestPanicsBefore/s": {"": "crashed"},
		"TestSkipsBefore/s":  {"": "skipped"},
		"TestPanicsAfter/s":  {"": "passed", "TestPanicsAfter": "crashed"},
		"TestExitsAfter/s":   {"": "passed", "TestExitsAfter": "crashed"},
		"TestHangsAfter/s":   {"": "passed", "TestHangsAfter": "timeout"},
		"TestFailsAfter/s":   {"": "passed", "TestFailsAfter": "failed"},
		"TestSecondRun/s":    {"": "failed"},
		"TestWithout/s":      {"": "error"},
		"TestStrayWithin":    {"": "crashed"},
		"TestStrayAfter":     {"": "passed", "Stray": "crashed"},
	} {
		c := b.run(t, b.attempt(t, tree, suite.Config{Framework: suite.Go, Cases: ids(".::" + name), Args: ids("-count=2"), CaseTimeout: 3}))
		got := map[string]string{}
		for _, tc := range c.cases {
			if tc.Name == name {
				tc.Name = ""
			}
			got[tc.Name] += string(tc.Verdict)
		}
		if !maps.Equal(got, want) {
			t.Errorf("%s: %v, want %v", name, got, want)
		}
	}
}

func TestPathsInTheNamesOfSubtestsAreTheSameEverywhere(t *testing.T) {
	t.Parallel()
	needProgram(t, "go")
	got := runChunk(t, map[string]string{"go.mod": "module m\n", "a_test.go": `package m
import ("os"; "runtime"; "testing")
func TestA(t *testing.T) {
	_, file, _, _ := runtime.Caller(0)
	here, _ := os.Getwd()
	for _, name := range []string{file, here + "/data", os.TempDir() + "/made"} { t.Run(name, func(*testing.T) {}) }
}
`}, suite.Config{Framework: suite.Go, Cases: ids(".::TestA")})
	for _, name := range ids("./a_test.go ./data $TMPDIR/made") {
		got.want(t, ".::TestA/"+name, "passed", "")
	}
}

func TestTheTestsOfAnOverlayAreCollected(t *testing.T) {
	t.Parallel()
	needProgram(t, "go")
	const head = "package a\nimport \"testing\"\n"
	got := runChunk(t, map[string]string{
		"go.mod": "module m\n", "o.json": `{"Replace": {"./a/a_test.go": "other", "a/b_test.go": "more"}}`,
		"a/a_test.go": head + "func TestOld(*testing.T) {}", "other": head + "func TestOther(*testing.T) {}", "more": head + "func TestMore(*testing.T) {}",
	}, suite.Config{Framework: suite.Go, Collect: true, Args: ids("-overlay o.json")}).collected
	if len(got) != 2 || got[0].ID != "./a::TestOther" || got[1].ID != "./a::TestMore" {
		t.Errorf("%+v", got)
	}
}

// TestTheTestsOfANewerGoAreCollected: GOFLAGS has Go read other files here than labmesh does.
func TestTheTestsOfANewerGoAreCollected(t *testing.T) {
	t.Parallel()
	needProgram(t, "go")
	const head, tests = "package a\nimport \"testing\"\n", "func TestA(*testing.T) {}\nfunc BenchmarkA(*testing.B) {}\nfunc Example() {\n// Output:\n}\n"
	b := newBed(t)
	a := b.attempt(t, map[string]string{
		"go.mod": "module m\n", "o.json": `{"Replace": {"a/a_test.go": "known", "b/b_test.go": "known"}}`, "known": head + tests,
		"a/a_test.go": head + strings.Repeat("func (T) Map[P any]() {}\n", 20) + "func TestRead(*testing.T) {}\n",
		"b/b_test.go": head + "enum Colour { Red }\n" + tests,
		"c/c_test.go": head + "enum Colour { Red }\n" + tests,
	}, suite.Config{Framework: suite.Go, Collect: true, Paths: ids("./...")})
	a.Task.Spec.Env = map[string]string{"GOFLAGS": "-overlay=o.json"}
	var got []string
	for _, l := range b.run(t, a).collected {
		got = append(got, l.ID+" "+strconv.FormatBool(l.Error != ""))
	}
	if want := "./a::TestRead false, ./b::TestA false, ./b::Example false, ./c true"; strings.Join(got, ", ") != want {
		t.Errorf("%s, want %s", got, want)
	}
}

func TestOfTwoParallelNamesakesTheFailureCounts(t *testing.T) {
	t.Parallel()
	needProgram(t, "go")
	for _, second := range []string{"", "t.Parallel()"} {
		got := runChunk(t, map[string]string{
			"go.mod":    "module m\n",
			"a_test.go": "package m\nimport \"testing\"\nvar Over = make(chan int)\nfunc TestA(t *testing.T) { t.Parallel(); <-Over; t.Run(`s`, func(t *testing.T) { t.Error(`why`) }) }",
			"b_test.go": "package m_test\nimport (\"m\"; \"testing\")\nfunc TestA(t *testing.T) { " + second + "; close(m.Over) }",
		}, suite.Config{Framework: suite.Go, Cases: ids(".::TestA"), Args: ids("-parallel=2")})
		got.want(t, ".::TestA", "failed", "")
		got.want(t, ".::TestA/s", "failed", "why")
	}
}

func TestParallelTestsStayTogetherForTheRaceDetector(t *testing.T) {
	t.Parallel()
	needProgram(t, "go")
	const one = "package a\nimport \"testing\"\nfunc TestA(t *testing.T) { t.Parallel() }\n"
	tree := map[string]string{"go.mod": "module m\n", "a/a_test.go": one, "b/a_test.go": one + "func TestB(t *testing.T) { t.Parallel() }"}
	for flag, want := range map[string]bool{"-race": true, "-race=false": false} {
		got := runChunk(t, tree, suite.Config{Framework: suite.Go, Collect: true, Args: ids(flag)}).collected
		if len(got) != 3 || got[0].Races || got[1].Races != want || !got[1].Quick {
			t.Errorf("%s: %+v", flag, got)
		}
	}
}

func TestAPackageOfWhichManyTestsWaitLooksSlow(t *testing.T) {
	t.Parallel()
	needProgram(t, "go")
	tree, want := map[string]string{"go.mod": "module m\n"}, map[string]bool{}
	for i, c := range []struct {
		tests int
		body  string
		slow  bool
	}{
		{10, "time.Sleep(1)", true}, {10, "for range 100_000 {}", true}, {9, "time.Sleep(1)", false},
		{10, "_ = time.Second", false}, {10, "t.Parallel(); time.Sleep(1)", false},
	} {
		text := "package a\nimport (\"testing\"; \"time\")\nvar _ time.Time\n"
		for n := range c.tests {
			text += fmt.Sprintf("func TestA%d(t *testing.T) { %s }\n", n, c.body)
		}
		tree[fmt.Sprintf("p%d/a_test.go", i)], want[fmt.Sprint("./p", i)] = text, c.slow
	}
	got := map[string]bool{}
	for _, c := range runChunk(t, tree, suite.Config{Framework: suite.Go, Collect: true}).collected {
		got[c.File] = c.Slow
	}
	if !maps.Equal(got, want) {
		t.Errorf("%v, want %v", got, want)
	}
}

func TestAPackageWhoseTestMainMayFailAtItsEndIsWatched(t *testing.T) {
	t.Parallel()
	needProgram(t, "go")
	tree, want := map[string]string{"go.mod": "module m\n"}, map[string]labmesh.Watch{"./checks": labmesh.WatchFile, "./plain": labmesh.Unwatched}
	for name, main := range map[string]string{"checks": `m.Run(); if os.Getenv("OPEN") != "" { os.Exit(1) }`, "plain": "os.Exit(m.Run())"} {
		tree[name+"/a_test.go"] = "package a\nimport (\"os\"; \"testing\")\nfunc TestA(*testing.T) {}\nfunc TestMain(m *testing.M) { " + main + " }\n"
	}
	got := map[string]labmesh.Watch{}
	for _, c := range runChunk(t, tree, suite.Config{Framework: suite.Go, Collect: true}).collected {
		got[c.File] = c.Watch
	}
	if !maps.Equal(got, want) {
		t.Errorf("%v, want %v", got, want)
	}
}

func TestAChunkNamesASnapshotThatItsTestsWrote(t *testing.T) {
	t.Parallel()
	needProgram(t, "go")
	tree := map[string]string{
		"go.mod": "module m\n", "a/__snapshots__/a.snap": "old", "a/reads": "printf old >a/__snapshots__/a.snap", "a/writes": "echo new >a/__snapshots__/b.snap",
		"a/a_test.go": `package a
import ("os"; "testing")
func TestReads(*testing.T) { os.ReadFile("__snapshots__/a.snap") }
func TestWrites(*testing.T) { os.WriteFile("__snapshots__/b.snap", []byte("new"), 0o600) }`,
	}
	command := []string{"sh", "-c", `. "./$0"; echo '<testsuite><testcase name="a"/></testsuite>' >"$1"`, "{file}", "{junit}"}
	for _, c := range []struct {
		conf suite.Config
		want bool
	}{
		{suite.Config{Framework: suite.Go, Cases: ids("./a::TestReads")}, false},
		{suite.Config{Framework: suite.Go, Cases: ids("./a::TestWrites")}, true},
		{suite.Config{Framework: suite.Command, Command: command, Files: ids("a/reads")}, false},
		{suite.Config{Framework: suite.Command, Command: command, Files: ids("a/writes")}, true},
	} {
		got := runChunk(t, tree, c.conf)
		if result := string(got.outcome.Result); got.result.Passed != 1 || strings.Contains(result, `"snapshot":`) != c.want || strings.Contains(result, `"a/__snapshots__/b.snap"`) != c.want {
			t.Errorf("%s%s: %s", c.conf.Cases, c.conf.Files, result)
		}
	}
}
