package runner_test

import (
	"go/version"
	"os"
	osexec "os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/labmesh/labmesh"
	"github.com/labmesh/labmesh/internal/must"
	"github.com/labmesh/labmesh/junit"
	"github.com/labmesh/labmesh/runner/suite"
)

var goTree = map[string]string{
	"go.mod": "module example.com/x\n\ngo 1.21\n",
	"x_test.go": `package x

import (
	"fmt"
	"os"
	"testing"
	"time"
)

func TestOK(t *testing.T)   { fmt.Println("said", "so") }
func TestFail(t *testing.T) { fmt.Println("before"); t.Error("as asked") }
func TestSkip(t *testing.T) { t.Skip("not here") }
func TestSubs(t *testing.T) {
	t.Run("a b", func(t *testing.T) {})
	t.Run("bad", func(t *testing.T) { t.Error("in the subtest") })
}
func TestPanics(t *testing.T)   { panic("boom") }
func TestExits(t *testing.T)    { fmt.Println("no licence"); os.Exit(3) }
func TestGoroutine(t *testing.T) {
	go func() { panic("elsewhere") }()
	time.Sleep(time.Minute)
}
func TestP1(t *testing.T)  { t.Parallel(); time.Sleep(300 * time.Millisecond); os.Exit(4) }
func TestP2(t *testing.T)  { t.Parallel(); time.Sleep(500 * time.Millisecond) }
func TestQ(t *testing.T)  { t.Parallel(); time.Sleep(100 * time.Millisecond); panic("in parallel") }
func TestSlow(t *testing.T) { fmt.Println("slow indeed"); time.Sleep(time.Minute) }
func TestZ(t *testing.T)    {}
func Example_two()          { fmt.Println(2) // Output: 2
}
func FuzzX(f *testing.F)          { f.Add("x"); f.Fuzz(func(*testing.T, string) {}) }
func BenchmarkX(b *testing.B)     {}
`,
	"sub/s_test.go": "package sub\n\nimport \"testing\"\n\nfunc TestS(t *testing.T) {}\n",
	"bad/b_test.go": "package bad\n\nimport \"testing\"\n\nfunc TestB(t *testing.T) { nothing() }\n",
	"none/n.go":     "package none\n",
}

func TestGoSuite(t *testing.T) {
	t.Parallel()
	needProgram(t, "go")
	b := newBed(t)
	c := b.run(t, b.attempt(t, goTree, suite.Config{Framework: suite.Go, Collect: true}))
	if !c.outcome.OK || c.result.Cases != 16 || c.result.Errors != 0 {
		t.Fatalf("%+v %+v\n%v", c.outcome, c.result, c.collected)
	}
	var all []string
	for _, l := range c.collected {
		all = append(all, l.ID)
	}
	c = b.run(t, b.attempt(t, goTree, suite.Config{Framework: suite.Go, CaseTimeout: 4, Cases: append(all, ".::TestGone", "./nowhere::TestN")}))
	for id, says := range map[string]string{
		".::TestOK": "passed", ".::TestFail": "failed as asked", ".::TestSkip": "skipped not here", ".::TestSubs": "failed", ".::TestSubs/a_b": "passed", ".::TestSubs/bad": "failed in the subtest",
		".::TestPanics": "crashed crashed while running TestPanics: panic: boom", ".::TestExits": "crashed crashed while running TestExits: it ended its program: no licence; ", ".::TestGoroutine": "crashed panic: elsewhere",
		".::TestP1": "crashed", ".::TestP2": "passed", ".::TestQ": "crashed panic: in parallel", ".::TestSlow": "timeout slow indeed", ".::TestZ": "passed", ".::Example_two": "passed", ".::FuzzX": "passed", ".::FuzzX/seed#0": "passed",
		"./sub::TestS": "passed", "./bad::TestB": "error undefined: nothing\n[build failed]", ".::TestGone": "error no such test", "./nowhere::TestN": "error",
	} {
		v, text, _ := strings.Cut(says, " ")
		c.want(t, id, labmesh.TestVerdict(v), text)
	}
	if len(c.order) != 21 || len(c.result.NotRun) > 0 || c.outcome.OK {
		t.Errorf("%s%+v", c.verdicts(), c.result)
	}
	if log := c.logOf(t, ".::TestFail"); !strings.Contains(log, "before") || !strings.Contains(log, "as asked") || strings.Contains(log, "said so") {
		t.Errorf("%q", log)
	}
}

func TestGoSuiteArguments(t *testing.T) {
	t.Parallel()
	if testing.Short() {
		t.Skip("TestGoSuite is the sample")
	}
	needProgram(t, "go")
	b := newBed(t)
	c := b.run(t, b.attempt(t, goTree, suite.Config{Framework: suite.Go, Collect: true, Paths: []string{"./...", "nowhere"}, Args: []string{"-run", "^TestS", "-skip=Skip", "-v"}}))
	var got []string
	for _, l := range c.collected {
		got = append(got, l.ID)
	}
	if strings.Join(got, " ") != "nowhere .::TestSubs .::TestSlow ./sub::TestS ./bad" || !strings.Contains(c.collected[4].Error, "undefined: nothing") {
		t.Errorf("%v: a package of which no test is to run must build too", c.collected)
	}
	c = b.run(t, b.attempt(t, goTree, suite.Config{Framework: suite.Go, Collect: true, Paths: []string{".::TestOK", "sub/s_test.go"}}))
	if c.result.Cases != 2 || c.collected[0].ID != ".::TestOK" || c.collected[1].ID != "./sub::TestS" {
		t.Errorf("%+v", c.collected)
	}
	c = b.run(t, b.attempt(t, goTree, suite.Config{Framework: suite.Go, Cases: []string{".::TestSubs/bad"}, Args: []string{"-run=TestSubs", "-args", "x"}}))
	if c.verdicts() != ".::TestSubs/bad failed\n" {
		t.Error(c.verdicts())
	}
	c = b.run(t, b.attempt(t, goTree, suite.Config{Framework: suite.Go, FailFast: true, Cases: []string{".::TestFail", ".::TestZ", "./sub::TestS"}}))
	if c.verdicts() != ".::TestFail failed\n" || len(c.result.NotRun) != 2 {
		t.Errorf("%s%+v", c.verdicts(), c.result)
	}
	c = b.run(t, b.attempt(t, map[string]string{"x_test.go": goTree["x_test.go"]}, suite.Config{Framework: suite.Go, Collect: true}))
	if c.result.Errors != 1 || !strings.Contains(c.collected[0].Error, "main module") {
		t.Errorf("%+v", c.collected)
	}
}

// TestGoSuitesThatAreOdd: what they come to is what `go test` says of them.
func TestGoSuitesThatAreOdd(t *testing.T) {
	t.Parallel()
	if testing.Short() {
		t.Skip("TestGoSuite is the sample")
	}
	needProgram(t, "go")
	b := newBed(t)
	head := func(pkg, imports string) string {
		return "package " + pkg + "\n\nimport (\n\t\"testing\"\n" + imports + ")\n\n"
	}
	tree := map[string]string{
		"go.mod": "module example.com/top\n\ngo 1.21\n",
		"says/s_test.go": head("says", "\"fmt\"\n\"os\"\n") + `func TestMain(m *testing.M) { fmt.Print("before TestNothing... "); os.Exit(m.Run()) }
func TestFirst(t *testing.T)  { t.Error("it is seen") }
func TestSecond(t *testing.T) {}
func TestThird(t *testing.T)  {}
`,
		"leaks/l_test.go": head("leaks", "\"fmt\"\n\"os\"\n") + `var ran bool
func TestMain(m *testing.M) { m.Run(); if ran { fmt.Println("something leaked"); os.Exit(1) } }
func TestL(t *testing.T)    { ran = true }
`,
		"again/a_test.go": head("again", "\"flag\"\n") + `var n int
var own = flag.Bool("own", false, "")
func TestB(t *testing.T) { if n++; n == 2 { t.Error("the second time") }; t.Run("sub", func(t *testing.T) {}) }
func TestOwn(t *testing.T) { if !*own { t.Error("without its flag") } }
`,
		"leaves/l_test.go": head("leaves", "\"os\"\n") + `func TestMain(m *testing.M) { os.Exit(0) }
func TestL(t *testing.T)    { t.Error("never") }
`,
		"mute/m_test.go": head("mute", "\"os\"\n") + `func TestMain(m *testing.M) { os.Args = os.Args[:1]; m.Run() }
func TestM(t *testing.T)    {}
`,
		"verbose/v_test.go": head("verbose", "\"flag\"\n") + `func TestMain(m *testing.M) { flag.Parse(); flag.Set("test.v", "true"); m.Run() }
func TestV(t *testing.T)    { print("no newline") }
`,
		"loud/l_test.go": head("loud", "\"os\"\n") + `func TestMain(m *testing.M) { os.Args = os.Args[:1]; m.Run() }
func TestL(t *testing.T)    { t.Error("the reason") }
func TestM(t *testing.T)    {}
func TestN(t *testing.T)    { print(string(make([]byte, 1020))); t.Run("sub", func(t *testing.T) { t.Error("after a long line") }) }
`,
		"nest/n_test.go":       head("nest", "") + "func TestN(t *testing.T) { t.Run(\"a b\", func(t *testing.T) { t.Run(\"in\", func(t *testing.T) { t.Error(\"within\") }) }) }\n",
		"below/go.mod":         "module example.com/below\n\ngo 1.21\n",
		"below/deep/d_test.go": head("deep", "") + "func TestD(t *testing.T) { t.Run(\"one\", func(t *testing.T) {}); t.Run(\"two\", func(t *testing.T) { t.Error(\"two\") }) }\n",
	}
	for name, c := range map[string]struct {
		conf suite.Config
		want string
	}{
		"a line without an end before the list": {suite.Config{Paths: []string{"./says"}}, "./says::TestSecond passed\n./says::TestFirst failed it is seen\n./says::TestThird passed\n"}, // TestMain has the last word on a failure, and on the last test
		"a failure after the last test":         {suite.Config{Paths: []string{"./leaks"}}, "./leaks::TestL passed\n./leaks:: error something leaked\n"},
		"TestMain runs none":                    {suite.Config{Paths: []string{"./leaves"}}, "./leaves::TestL skipped its TestMain leaves them out\n"},
		"TestMain drops the flags":              {suite.Config{Paths: []string{"./mute"}}, "./mute::TestM passed\n"},
		"and a test fails":                      {suite.Config{Paths: []string{"./loud"}}, "./loud::TestL failed the reason\n./loud::TestN failed after a long line\n./loud::TestM passed\n"},
		"one that is not asked for":             {suite.Config{Paths: []string{"./loud::TestL", "./loud::TestM"}}, "./loud::TestL failed the reason\n./loud::TestM error after a long line\n"},
		"TestMain sets -v":                      {suite.Config{Paths: []string{"./verbose"}}, "./verbose::TestV passed\n"},
		"run three times":                       {suite.Config{Paths: []string{"./again::TestB"}, Args: []string{"-count=3"}}, "./again::TestB/sub passed\n./again::TestB failed the second time\n"},
		"a flag of its own":                     {suite.Config{Paths: []string{"./again::TestOwn"}, Args: []string{"-own"}}, "./again::TestOwn passed\n"},
		"a module below the root":               {suite.Config{Paths: []string{"./below/..."}}, "./below/deep::TestD/one passed\n./below/deep::TestD/two failed\n./below/deep::TestD failed\n"},
		"a subtest with another in it":          {suite.Config{Paths: []string{"./nest::TestN/a b"}}, "./nest::TestN/a_b/in failed within\n./nest::TestN/a_b failed\n"},
		"a subtest in it":                       {suite.Config{Paths: []string{"./below/deep::TestD/one"}}, "./below/deep::TestD/one passed\n"},
	} {
		conf := c.conf
		conf.Framework, conf.Collect = suite.Go, true
		got := b.run(t, b.attempt(t, tree, conf))
		if len(got.collected) == 0 || got.result.Errors > 0 {
			t.Errorf("%s: %+v", name, got.collected)
			continue
		}
		conf.Collect = false
		for _, l := range got.collected {
			conf.Cases = append(conf.Cases, l.ID)
		}
		got = b.run(t, b.attempt(t, tree, conf))
		want, ok := strings.Split(strings.TrimSpace(c.want), "\n"), true
		for i, line := range want {
			id, rest, _ := strings.Cut(line, " ")
			v, says, _ := strings.Cut(rest, " ")
			ok = ok && i < len(got.order) && got.order[i] == id && string(got.cases[id].Verdict) == v && strings.Contains(got.cases[id].Message, says)
		}
		if !ok || len(got.order) != len(want) {
			t.Errorf("%s:\n%swant\n%s%+v", name, got.verdicts(), c.want, got.cases)
		}
	}
	c := b.run(t, b.attempt(t, tree, suite.Config{Framework: suite.Go, Collect: true, Paths: []string{"./again::TestNone"}}))
	if c.result.Errors != 1 || !strings.Contains(c.collected[0].Error, "no such test") {
		t.Errorf("%+v", c.collected)
	}
	tree["Nest/n_test.go"] = tree["nest/n_test.go"]
	tree["uses/u_test.go"] = head("uses", "") + "import _ \"example.com/top/nest\"\nfunc TestU(t *testing.T) {}\n"
	for _, second := range []string{"./nest", "./uses"} {
		c = b.run(t, b.attempt(t, tree, suite.Config{Framework: suite.Go, Collect: true, Paths: []string{"./Nest", second}}))
		if c.result.Errors != 1 || !strings.Contains(c.collected[1].Error, "import collision") {
			t.Errorf("%s, which is or imports a package that differs from another in case: %+v", second, c.collected)
		}
	}
}

func TestASubtestThatPanicsSaysWhy(t *testing.T) {
	t.Parallel()
	needProgram(t, "go")
	got := runChunk(t, map[string]string{"go.mod": goTree["go.mod"], "a_test.go": `package a
import "testing"
func TestA(t *testing.T) { t.Run("bad", (*testing.T).Fail); t.Run("g", func(t *testing.T) { t.Run("s", func(*testing.T) { panic("boom") }) }) }
func TestB(t *testing.T) { t.Run("bad", (*testing.T).Fail); panic("boom") }
func TestC(t *testing.T) { t.Run("logs", func(t *testing.T) { t.Log("a step"); panic("boom") }) }
func TestD(t *testing.T) { t.Run("checks", func(t *testing.T) { t.Error("it is nil"); panic("boom") }) }
`}, suite.Config{Framework: suite.Go, Cases: ids(".::TestA .::TestB .::TestC .::TestD")})
	for name, want := range map[string]bool{
		"TestA": true, "TestA/g/s": true, "TestA/g": false, "TestA/bad": false, "TestB": true, "TestB/bad": false, "TestC/logs": true, "TestD/checks": false,
	} {
		if c := got.cases[".::"+name]; !c.Verdict.Bad() || strings.Contains(junit.Reason(c.Message), "panic: boom") != want {
			t.Errorf("%s: %+v", name, c)
		}
	}
	got.want(t, ".::TestC", labmesh.TestCrashed, "TestC: panic: boom, in TestC/logs\n")
}

func TestAnExampleThatPanicsSaysWhy(t *testing.T) {
	t.Parallel()
	needProgram(t, "go")
	got := runChunk(t, map[string]string{"go.mod": goTree["go.mod"], "a_test.go": "package a\nfunc Example_a() { println(1); panic(\"boom\")\n// Output:\n}\nfunc Example_b() {\n// Output:\n}\n"},
		suite.Config{Framework: suite.Go, Cases: []string{".::Example_a", ".::Example_b"}})
	got.want(t, ".::Example_a", labmesh.TestCrashed, "panic: boom")
	got.want(t, ".::Example_b", labmesh.TestPassed, "")
}

// TestAGoModuleThatIsCalledLikeAPattern: go test fails for that. It is not to be asked for all that the pattern means, which for all or cmd takes hours.
func TestAGoModuleThatIsCalledLikeAPattern(t *testing.T) {
	t.Parallel()
	needProgram(t, "go")
	b := newBed(t)
	tree := map[string]string{"go.mod": "module work\n\ngo 1.21\n", "a.go": "package a\n",
		"b/b_test.go": "package b\n\nimport (\"os\"; \"testing\")\n\nfunc TestB(t *testing.T) { os.WriteFile(\"../ran\", nil, 0o600) }\n"}
	a := b.attempt(t, tree, suite.Config{Framework: suite.Go, Collect: true, Paths: []string{"./..."}})
	if c := b.run(t, a); c.result.Errors != 1 || has(a, "ran") {
		t.Errorf("another package ran: %t, %+v", has(a, "ran"), c.collected)
	}
}

// TestGoFindsEachChunkAtTheSamePlace: what it has compiled is kept by directory, and each
// attempt has one of its own.
func TestGoFindsEachChunkAtTheSamePlace(t *testing.T) {
	t.Parallel()
	needProgram(t, "go")
	b := newBed(t)
	for range 2 {
		a := b.attempt(t, map[string]string{"go.mod": goTree["go.mod"], "sub/x_test.go": `package sub

import (
	"os"
	"path/filepath"
	"runtime"
	"testing"
)

func TestWhere(t *testing.T) {
	_, file, _, _ := runtime.Caller(0)
	dir, err := os.Getwd()
	t.Fatal("at", filepath.Base(filepath.Join(file, "..", "..", "..")), dir == filepath.Dir(file), err)
}
`}, suite.Config{Framework: suite.Go, Cases: []string{"./sub::TestWhere"}})
		c := b.run(t, a)
		c.want(t, "./sub::TestWhere", labmesh.TestFailed, "at 0 true <nil>")
	}
}

// TestAPackageThatATestHasBrokenGetsAFreshCopy: at home Go has read it before that test runs.
func TestAPackageThatATestHasBrokenGetsAFreshCopy(t *testing.T) {
	t.Parallel()
	needProgram(t, "go")
	tree := map[string]string{
		"go.mod":      goTree["go.mod"],
		"a/a_test.go": "package a\nimport (\"os\"; \"testing\")\nfunc TestA(t *testing.T) { os.WriteFile(\"../b/out.go\", []byte(\"package other\"), 0o600) }",
		"b/b_test.go": "package b\nimport \"testing\"\nfunc TestB(t *testing.T) {}",
		"c/c_test.go": "package c\nimport \"testing\"\nfunc TestC(t *testing.T) { broken() }",
	}
	b := newBed(t)
	run := func(cases ...string) chunk {
		return b.run(t, b.attempt(t, tree, suite.Config{Suite: "s", Framework: suite.Go, Cases: cases, FailFast: true})) // a run of Go for each package
	}
	if c := run("./a::TestA", "./b::TestB", "./c::TestC"); c.outcome.OK || !strings.Contains(c.outcome.Error, "./b did not build") || len(c.cases) != 1 {
		t.Errorf("after a test that wrote a source: %s\n%+v", c.verdicts(), c.outcome)
	}
	run("./b::TestB").want(t, "./b::TestB", labmesh.TestPassed, "")
	run("./a::TestA", "./c::TestC").want(t, "./c::TestC", labmesh.TestError, "undefined: broken")
}

// TestGoSuiteSaysWhatItCovers in one profile a chunk, and that of packages without tests with the collection.
func TestGoSuiteSaysWhatItCovers(t *testing.T) {
	t.Parallel()
	needProgram(t, "go")
	b := newBed(t)
	tree := map[string]string{"go.mod": goTree["go.mod"], "none/n.go": "package none\n\nfunc N() {}\n",
		"a/a.go":      "package a\n\nfunc A(n int) int {\n\tif n > 1 {\n\t\treturn 1\n\t}\n\treturn 2\n}\n",
		"a/a_test.go": "package a\n\nimport \"testing\"\n\nfunc Test1(t *testing.T) { A(1) }\nfunc Test2(t *testing.T) { A(2) }\n",
	}
	blocks := strings.NewReplacer()
	if here := must.Get(osexec.Command("go", "env", "GOVERSION").Output())(t); version.Compare(strings.Fields(string(here))[0], "go1.27") >= 0 {
		blocks = strings.NewReplacer("3.11,3.12", "3.11,3.11", "3.19,4.11", "4.2,4.11", "4.11,6.3", "5.3,6.1") // it leaves out braces
	}
	for name, c := range map[string]struct {
		conf suite.Config
		want string
	}{
		"packages without tests": {suite.Config{Collect: true, Args: []string{"-cover"}}, "mode: set\nexample.com/x/none/n.go:3.11,3.12 0 0\n"},
		"one of two tests":       {suite.Config{Cases: []string{"./a::Test1"}, Args: []string{"-coverprofile", "c.out"}}, "mode: set\nexample.com/x/a/a.go:3.19,4.11 1 1\nexample.com/x/a/a.go:4.11,6.3 1 0\nexample.com/x/a/a.go:7.2,7.10 1 1\n"},
		"a program for each":     {suite.Config{Cases: []string{"./a::Test1", "./a::Test2/x"}, Args: []string{"-covermode=count"}}, "mode: count\nexample.com/x/a/a.go:3.19,4.11 1 2\nexample.com/x/a/a.go:4.11,6.3 1 1\nexample.com/x/a/a.go:7.2,7.10 1 1\n"},
		"nobody asked":           {suite.Config{Cases: []string{"./a::Test1"}}, ""},
	} {
		c.conf.Framework = suite.Go
		got := b.run(t, b.attempt(t, tree, c.conf))
		profile, _ := os.ReadFile(filepath.Join(got.a.Keep(), "cover.out"))
		if string(profile) != blocks.Replace(c.want) {
			t.Errorf("%s: %s%s%+v", name, profile, got.verdicts(), got.outcome)
		}
		if _, err := os.Stat(filepath.Join(got.a.Work(), "c.out")); err == nil {
			t.Errorf("%s: a profile was left in the bundle", name)
		}
	}
}

// TestGoPackagesShareARun after the first, which builds what they need: to start Go takes as long as to link a small one.
func TestGoPackagesShareARun(t *testing.T) {
	t.Parallel()
	needProgram(t, "go")
	b := newBed(t)
	tree, conf, want := map[string]string{"go.mod": goTree["go.mod"]}, suite.Config{Framework: suite.Go}, ""
	for _, name := range []string{"a", "b", "c", "d"} {
		tree[name+"/x_test.go"] = "package " + name + "\n\nimport \"testing\"\n\nfunc Test1(t *testing.T) {}\nfunc Test2(t *testing.T) { t.Run(\"in\", func(t *testing.T) {}) }\n"
		conf.Cases = append(conf.Cases, "./"+name+"::Test1")
		want += "./" + name + "::Test1 passed\n"
		if name != "c" { // of which only a part is run here
			conf.Cases = append(conf.Cases, "./"+name+"::Test2")
			want += "./" + name + "::Test2/in passed\n./" + name + "::Test2 passed\n"
		}
	}
	got := b.run(t, b.attempt(t, tree, conf))
	runs, err := filepath.Glob(filepath.Join(got.a.Tmp(), "labmesh-suite", "events.*"))
	if err != nil || len(runs) != 3 || len(got.order) != 10 || !got.outcome.OK {
		t.Errorf("%d runs of Go for a, b with d, and c\n%swant\n%s", len(runs), got.verdicts(), want)
	}
	for line := range strings.SplitSeq(strings.TrimSpace(want), "\n") {
		if !strings.Contains(got.verdicts(), line+"\n") {
			t.Errorf("%s is missing", line)
		}
	}
}

// TestAPackageThatEndsAmidATestIsOver: after exit(0) in C, or STOP in Fortran, Go tells the end of the package as that of the test.
func TestAPackageThatEndsAmidATestIsOver(t *testing.T) {
	t.Parallel()
	needProgram(t, "go")
	b := newBed(t)
	got := b.run(t, b.attempt(t, map[string]string{
		"go.mod":      goTree["go.mod"],
		"a/x_test.go": "package a\nimport \"testing\"\nfunc Test1(*testing.T) {}\n",
		"b/x_test.go": "package b\nimport (\"syscall\"; \"testing\")\nfunc Test1(*testing.T) { syscall.Exit(0) }\n",
		"c/x_test.go": "package c\nimport (\"testing\"; \"time\")\nfunc Test1(*testing.T) { time.Sleep(30 * time.Second) }\n",
		"d/x_test.go": "package d\nimport \"testing\"\nfunc Test1(t *testing.T) { t.Fail() }\n",
	}, suite.Config{Framework: suite.Go, CaseTimeout: 3, Cases: []string{"./a::Test1", "./b::Test1", "./c::Test1", "./d::Test1"}}))
	if want := "./a::Test1 passed\n./b::Test1 passed\n./c::Test1 timeout\n./d::Test1 failed\n"; got.verdicts() != want {
		t.Errorf("%swant\n%s", got.verdicts(), want)
	}
}
