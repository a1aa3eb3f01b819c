package runner_test

import (
	"bytes"
	"encoding/json"
	"maps"
	"os"
	osexec "os/exec"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/labmesh/labmesh"
	"github.com/labmesh/labmesh/runner/suite"
)

// goPackages are packages whose tests end in unlike ways: what each imports, and its tests.
var goPackages = map[string][2]string{
	"subs": {"fmt", `func TestSubs(t *testing.T) {
	for _, name := range []string{"a b", "same", "same", "ü/x", "", "#", "a\nb", "100%", "TestSubs"} {
		t.Run(name, func(t *testing.T) { if name == "#" { t.Error(fmt.Sprint("no")) } })
	}
}
func TestSkipsWithin(t *testing.T) { t.Run("x", func(t *testing.T) { t.Skip("here") }) }
func TestSkipsAfterError(t *testing.T) { t.Error("first"); t.Skip("then") }`},
	"says": {"fmt", `func TestPrintsAFailure(t *testing.T) { fmt.Println("--- FAIL: TestPrintsAFailure (0.00s)\nFAIL\n=== RUN   TestNobody\n--- FAIL: TestNobody (0.00s)\npanic: not really") }
func TestPrintsJSON(t *testing.T) { fmt.Println("{\"Action\":\"fail\",\"Test\":\"TestPrintsJSON\"}") }
func TestNoNewline(t *testing.T) { fmt.Print("no end") }
func TestFailsWithoutNewline(t *testing.T) { fmt.Print("no end"); t.Fail() }
func TestRunsOthers(t *testing.T) {
	testing.RunTests(func(_, _ string) (bool, error) { return true, nil }, []testing.InternalTest{{Name: "TestRunsOthers/in", F: func(t *testing.T) { t.Error("as it should") }}})
}`},
	"panics":   {"fmt", "func TestBefore(t *testing.T) {}\nfunc TestPanics(t *testing.T) { t.Run(\"in\", func(t *testing.T) { panic(fmt.Sprint(\"boom\")) }) }\nfunc TestAfter(t *testing.T) {}"},
	"breaks":   {"", "func TestBreaks(t *testing.T) { nothing() }"},
	"mainends": {"os", "func TestMain(m *testing.M) { m.Run(); os.Exit(3) }\nfunc TestGood(t *testing.T) {}"},
	"examples": {"fmt", "func ExampleGood() { fmt.Println(1)\n// Output: 1\n}\nfunc ExampleBad() { fmt.Println(1)\n// Output: 2\n}\nfunc ExampleNone() { fmt.Println(1) }\nfunc ExampleAny() { fmt.Println(\"b\\na\")\n// Unordered output: a\n// b\n}"},

	"parallel":  {"time", "func TestP1(t *testing.T) { t.Parallel(); time.Sleep(20*time.Millisecond) }\nfunc TestP2(t *testing.T) { t.Parallel(); t.Error(2) }\nfunc TestP3(t *testing.T) { t.Run(\"g\", func(t *testing.T) { for _, n := range []string{\"a\", \"b\"} { t.Run(n, func(t *testing.T) { t.Parallel(); if n == \"b\" { t.Fail() } }) } }) }"},
	"goroutine": {"time", "func TestG(t *testing.T) { go func() { panic(\"elsewhere\") }(); time.Sleep(time.Minute) }"},
	"mainfalls": {"os", "func TestMain(m *testing.M) { if os.Getpid() > 0 { panic(\"no database\") }; m.Run() }\nfunc TestNever(t *testing.T) {}"},
	"exits":     {"os", "func TestExits0(t *testing.T) { os.Exit(0) }"},
	"killed":    {"os", "func TestKilled(t *testing.T) { p, _ := os.FindProcess(os.Getpid()); p.Kill(); select {} }"},
	"seeds":     {"", "func FuzzGood(f *testing.F) { f.Add(1); f.Fuzz(func(t *testing.T, n int) {}) }\nfunc FuzzBad(f *testing.F) { f.Add(1); f.Add(2); f.Fuzz(func(t *testing.T, n int) { if n == 2 { t.Error(n) } }) }"},
	"benches":   {"", "func BenchmarkX(b *testing.B) { b.Fatal(1) }"},
	"late":      {"", "func TestCleanup(t *testing.T) { t.Cleanup(func() { t.Error(\"late\") }) }\nfunc TestFine(t *testing.T) { t.Cleanup(func() {}) }"},
	"rounds":    {"os", "var round int\nfunc TestMain(m *testing.M) { code := 0; for round = 1; round < 3; round++ { code |= m.Run() }; os.Exit(code) }\nfunc TestFirst(t *testing.T) { if round == 1 { t.Error(1) } }\nfunc TestSecond(t *testing.T) { if round == 2 { t.Error(2) } }\nfunc TestBoth(t *testing.T) {}"},
	"retries":   {"os", "var round int\nfunc TestMain(m *testing.M) { code := 1; for round = 1; round < 3 && code != 0; round++ { code = m.Run() }; os.Exit(code) }\nfunc TestFlaky(t *testing.T) { if round == 1 { t.Error(1) } }"},
	"pardons":   {"os", "func TestMain(m *testing.M) { m.Run(); os.Exit(0) }\nfunc TestBad(t *testing.T) { t.Run(\"in\", func(t *testing.T) { t.Error(1) }) }\nfunc TestGood(t *testing.T) {}"},
	"same":      {"", "func TestSame(t *testing.T) {}"},
	"shows":     {"fmt", "func TestShown(t *testing.T) {}\nfunc TestShows(t *testing.T) { fmt.Print(\"\\x16=== RUN   TestShown\\n\\x16--- FAIL: TestShown (0.00s)\\n\") }"},
	"forges":    {"fmt", "func TestFine(t *testing.T) {}\nfunc TestForges(t *testing.T) { fmt.Print(\"\\x16--- PASS: TestForges (0.00s)\\n\"); t.Fail() }"},
	"races":     {"", "func TestRaces(t *testing.T) { n, done := 0, make(chan bool); for range 2 { go func() { n++; done <- true }() }; <-done; <-done }\nfunc TestCalm(t *testing.T) {}"},
	"asked":     {"flag", `func TestWhenNamed(t *testing.T) { if flag.Lookup("test.run").Value.String() == "" { t.Skip() }; t.Fail() }`},
	"chooses":   {"flag", "func TestMain(m *testing.M) { flag.Parse(); flag.Set(\"test.run\", \"TestOne\"); m.Run() }\nfunc TestOne(t *testing.T) {}\nfunc TestOther(t *testing.T) { t.Fail() }"},
	"blanks":    {"", "func Test_a_b(t *testing.T) { t.Fail() }\nfunc TestC(t *testing.T) {}\nfunc TestD(t *testing.T) { t.Fail() }"},
	"twice":     {"fmt", "func TestVet(t *testing.T) { fmt.Printf(\"%d\\n\", \"x\") }"},
}

// goOutside are tests of packages from the outside.
var goOutside = map[string]string{"same": "func TestSame(t *testing.T) { t.Error(\"it has the name of another\") }"}

// TestGoVerdictsAreThoseOfGo: each test ends as `go test -json` alone says, and the suite never better than its programs.
func TestGoVerdictsAreThoseOfGo(t *testing.T) {
	t.Parallel()
	needProgram(t, "go")
	for name, c := range map[string]struct {
		packages []string // all where there are none
		args     []string
	}{
		"a few":            {[]string{"subs", "says", "panics", "pardons"}, nil},
		"all":              {nil, nil},
		"some subtests":    {[]string{"subs", "parallel", "seeds"}, []string{"-run=TestSubs/^(a|#)|TestP3/g/b|TestSkips(Within|x)|FuzzBad/seed#1"}},
		"all but some":     {[]string{"subs", "parallel", "says"}, []string{"-skip", "TestSubs/#|TestP2|TestSkipsAfter", "-short", "-v"}},
		"after -args":      {[]string{"blanks", "asked"}, []string{"-args", "-test.run=a b|Test[CDW]", "-test.skip", "TestD"}},
		"data races":       {[]string{"races", "same", "rounds"}, []string{"-race"}},
		"in another order": {[]string{"subs", "says"}, []string{"-shuffle=7", "-count", "2", "-parallel=1"}},
	} {
		if len(c.packages) == 0 {
			c.packages = slices.Sorted(maps.Keys(goPackages))
		}
		if !testing.Short() || name == "a few" {
			t.Run(name, func(t *testing.T) { t.Parallel(); compareWithGo(t, c.packages, c.args) })
		}
	}
}

// compareWithGo runs packages by go test alone and as a chunk, and compares what became of each test.
func compareWithGo(t *testing.T, names, args []string) {
	t.Helper()
	b := newBed(t)
	tree := map[string]string{"go.mod": goTree["go.mod"], "none/n.go": "package none\n"}
	for _, name := range names {
		imports := "\"testing\""
		if p := goPackages[name][0]; p != "" {
			imports += "\n\"" + p + "\""
		}
		tree[name+"/x_test.go"] = "package " + name + "\n\nimport (\n" + imports + "\n)\n\n" + goPackages[name][1] + "\n"
		if text := goOutside[name]; text != "" {
			tree[name+"/y_test.go"] = "package " + name + "_test\n\nimport \"testing\"\n\n" + text + "\n"
		}
	}
	a := b.attempt(t, tree, suite.Config{Framework: suite.Go, Collect: true, Args: args})
	tests, packages := goAlone(t, a.Work(), args)
	list := b.run(t, a)
	conf := suite.Config{Framework: suite.Go, Args: args}
	for _, l := range list.collected {
		if l.Error != "" {
			t.Errorf("%s: %s", l.ID, l.Error)
		}
		conf.Cases = append(conf.Cases, l.ID)
	}
	got := b.run(t, b.attempt(t, tree, conf))
	for id, want := range tests {
		dir, _, _ := strings.Cut(id, "::")
		if want == "fail" && (packages[dir] == "pass" || id == "./forges::TestForges") {
			continue // its package has the last word
		}
		if at := strings.LastIndex(id, "/"); want == "fail" && at > 2 && tests[id[:at]] == "pass" {
			continue // a test ran it on purpose, and passed: it counts for nothing
		}
		v := got.cases[id].Verdict
		if ok := v == labmesh.TestPassed && want == "pass" || v == labmesh.TestSkipped && want == "skip" || v.Bad() && want == "fail"; !ok {
			t.Errorf("%s: %q, and go test says %s", id, v, want)
		}
	}
	bad := map[string]bool{}
	for id, tc := range got.cases {
		if _, known := tests[id]; !known && tc.Name != "" && !tc.Verdict.Bad() && packages[tc.File] != "fail" && id+string(tc.Verdict) != "./chooses::TestOther"+"skipped" {
			t.Errorf("%s: %s, and go test does not know it", id, tc.Verdict)
		}
		bad[tc.File] = bad[tc.File] || tc.Verdict.Bad() && !tc.Quarantined
	}
	for dir, want := range packages {
		if bad[dir] != (want == "fail") {
			t.Errorf("%s: bad is %v, and go test says %s\n%s", dir, bad[dir], want, got.verdicts())
		}
	}
	if tc, ran := got.cases["./pardons::TestBad"]; ran && (tc.Verdict != labmesh.TestFailed || !strings.Contains(tc.Message, "does not count")) {
		t.Errorf("a failure that a TestMain passes over: %+v", tc)
	}
	if got.outcome.OK != !slices.Contains(slices.Collect(maps.Values(packages)), "fail") || len(got.result.NotRun) > 0 {
		t.Errorf("%+v", got.outcome)
	}
}

// goAlone runs go test in a directory and returns how each test ended, by its id, and each package.
func goAlone(t *testing.T, dir string, args []string) (tests, packages map[string]string) {
	t.Helper()
	cmd := osexec.CommandContext(t.Context(), "go", slices.Concat([]string{"test", "-json", "./..."}, slices.DeleteFunc(slices.Clone(args), func(arg string) bool { return arg == "-v" }))...) // with it some of the ends are missing
	cmd.Dir, cmd.Env = dir, append(os.Environ(), "PWD="+dir)
	out, err := cmd.Output()
	tests, packages = map[string]string{}, map[string]string{}
	for line := range bytes.Lines(out) {
		var e struct{ Action, Package, Test string }
		if json.Unmarshal(line, &e) != nil || !slices.Contains([]string{"pass", "fail", "skip"}, e.Action) {
			continue
		}
		at := "./" + path.Base(filepath.ToSlash(e.Package))
		if e.Test == "" {
			packages[at] = e.Action
		} else if tests[at+"::"+e.Test] != "fail" { // once is enough
			tests[at+"::"+e.Test] = e.Action
		}
	}
	if len(tests) == 0 || !strings.HasPrefix(string(out), "{") {
		t.Fatalf("%v\n%s", err, out)
	}
	return tests, packages
}
