package runner_test

import (
	"slices"
	"strings"
	"testing"

	"github.com/labmesh/labmesh"
	"github.com/labmesh/labmesh/junit"
	"github.com/labmesh/labmesh/runner/suite"
)

// TestAGoProgramThatDiesFailsTheSuite although each of its tests passes.
func TestAGoProgramThatDiesFailsTheSuite(t *testing.T) {
	t.Parallel()
	if testing.Short() {
		t.Skip("TestGoSuite is the sample")
	}
	needProgram(t, "go")
	b := newBed(t)
	tree := map[string]string{
		"go.mod": "module example.com/top\n\ngo 1.21\n",
		"both/b_test.go": `package both
import ("sync/atomic"; "testing")
var begun, running atomic.Int32
func meet(t *testing.T) {
	begun.Add(1)
	t.Parallel()
	if running.Add(1) == 2 { go panic("side by side") }
	if begun.Load() == 2 { select {} }
}
func TestA(t *testing.T) { meet(t) }
func TestB(t *testing.T) { meet(t) }
`,
		"mute/m_test.go": `package mute
import ("os"; "testing")
func TestMain(m *testing.M) { m.Run(); os.Exit(3) }
func TestA(t *testing.T)    { os.Stdout, _ = os.Create(os.DevNull) }
`,
	}
	cases := []string{"./both::TestA", "./both::TestB", "./mute::TestA"}
	c := b.run(t, b.attempt(t, tree, suite.Config{Framework: suite.Go, Cases: cases, Args: []string{"-parallel=2"}}))
	for _, id := range cases {
		c.want(t, id, labmesh.TestPassed, "")
	}
	c.want(t, "./both::", labmesh.TestError, "panic: side by side")
	c.want(t, "./mute::", labmesh.TestError, "and then it failed")
}

func TestTheSubtestThatHangsOrExitsIsNamed(t *testing.T) {
	t.Parallel()
	needProgram(t, "go")
	got := runChunk(t, map[string]string{"go.mod": "module m\n", "a_test.go": `package m
import ("os"; "testing"; "time")
func with(t *testing.T, f func(*testing.T)) {
	t.Run("ends", func(*testing.T) {})
	t.Run("waits", (*testing.T).Parallel)
	t.Run("outer", func(t *testing.T) { t.Run("inner", f) })
}
func TestHangs(t *testing.T) { with(t, func(*testing.T) { time.Sleep(time.Hour) }) }
func TestExits(t *testing.T) { with(t, func(*testing.T) { os.Exit(3) }) }
`}, suite.Config{Framework: suite.Go, Cases: ids(".::TestHangs .::TestExits"), CaseTimeout: 3})
	got.want(t, ".::TestHangs", labmesh.TestTimeout, ", in TestHangs/outer/inner\n")
	got.want(t, ".::TestExits", labmesh.TestCrashed, ", in TestExits/outer/inner\n")
	if got.cases[".::TestExits"].Seconds == 0 {
		t.Error("the crash took no time")
	}
}

func TestAGoTestThatHangsSaysWhere(t *testing.T) {
	t.Parallel()
	needProgram(t, "go")
	got := runChunk(t, map[string]string{"go.mod": "module m\n", "a_test.go": `package m
import ("os/exec"; "testing"; "time")
func TestWaits(t *testing.T) { t.Parallel() }
func TestHangs(t *testing.T) {
	for i := 0; i < 500; i++ { go func() { time.Sleep(time.Hour) }() }
	t.Run("waits", (*testing.T).Parallel)
	t.Run("in", func(*testing.T) { <-make(chan int) })
}
func TestHangsBeforeItsSubtests(t *testing.T) { t.Run("waits", (*testing.T).Parallel); exec.Command("sh", "-c", "trap '' QUIT; sleep 600").Run() }
`}, suite.Config{Framework: suite.Go, Cases: ids(".::TestWaits .::TestHangs .::TestHangsBeforeItsSubtests"), CaseTimeout: 3})
	got.want(t, ".::TestWaits", labmesh.TestPassed, "")
	got.want(t, ".::TestHangs", labmesh.TestTimeout, " [chan receive]:\nm.TestHangs.func2\n\ta_test.go:7\n\ngoroutine")
	got.want(t, ".::TestHangsBeforeItsSubtests", labmesh.TestTimeout, "]:\nos/exec.(*Cmd).Run\n")
}

func TestAGoTestThatHasSaidMuchKeepsTheReasonAndPlaceOfItsEnd(t *testing.T) {
	t.Parallel()
	needProgram(t, "go")
	b := newBed(t)
	for name, one := range map[string]struct {
		end     string
		timeout float64
		arg     string
		verdict labmesh.TestVerdict
		reason  string
	}{
		"a panic":      {"deep(200, panics)", 0, "-v", labmesh.TestCrashed, "panic: boom"},
		"a goroutine":  {"go deep(200, panics); select {}", 0, "-v", labmesh.TestCrashed, "panic: boom"},
		"a deadlock":   {"deep(200, hangs)", 60, "-v", labmesh.TestCrashed, "all goroutines are asleep"},
		"Go's timeout": {"deep(200, hangs)", 0, "-timeout=3s", labmesh.TestTimeout, "test timed out after 3s"},
		"our timeout":  {"go time.Sleep(time.Hour); deep(200, hangs)", 3, "-v", labmesh.TestTimeout, "its timeout of 3 s"},
	} {
		a := b.attempt(t, map[string]string{"go.mod": "module m\n", "a_test.go": `package m
import ("testing"; "time")
var _ = time.Sleep
func deep(n int, then func()) { if n == 0 { then() } else { deep(n-1, then) } }
func panics() { panic("boom") }
func hangs() { <-make(chan int) }
func TestA(t *testing.T) {
	for i := 0; i < 100; i++ { go deep(30, func() { select {} }) }
	for i := 0; i < 1000; i++ { t.Log("step", i) }
	` + one.end + `
}
`}, suite.Config{Framework: suite.Go, Cases: ids(".::TestA"), CaseTimeout: one.timeout, Args: ids(one.arg)})
		got := b.run(t, a).cases[".::TestA"]
		at := strings.Contains(got.Message, "\nm.panics(") || strings.Contains(got.Message, "\nm.hangs\n")
		if got.Verdict != one.verdict || !strings.Contains(junit.Reason(got.Message), one.reason) || !at {
			t.Errorf("%s: %s\n%s", name, got.Verdict, got.Message)
		}
	}
}

func TestAPanicOrRaceAmidMuchOutputIsTheReason(t *testing.T) {
	t.Parallel()
	needProgram(t, "go")
	const source = `package p
import ("fmt"; "testing")
func deep(n int, then func()) { if n == 0 { then() } else { deep(n-1, then) } }
func shout() { for i := 0; i < 2000; i++ { fmt.Println("step", i) } }
`
	got := runChunk(t, map[string]string{
		"go.mod":         "module m\n",
		"main/a_test.go": source + `func TestMain(*testing.M) { shout(); deep(200, func() { panic("boom") }) }` + "\nfunc TestA(*testing.T) {}",
		"race/a_test.go": source + `func TestA(t *testing.T) {
	shout()
	fmt.Print("==================\nWARNING: DATA RACE\nWrite at 0x1 by goroutine 7:\n  p.f()\n      a.go:3 +0x1\n\n")
	fmt.Print("Previous read at 0x1 by goroutine 8:\n  p.g()\n      a.go:9 +0x1\n==================\n")
	shout()
	t.Fail()
}`,
	}, suite.Config{Framework: suite.Go, Cases: ids("./main::TestA ./race::TestA")})
	got.says(t, "./main::TestA", "panic: boom")
	got.says(t, "./race::TestA", "a.go:3: data race")
	got.want(t, "./race::TestA", labmesh.TestFailed, "a.go:9")
}

// besideOneThatEnded is a package in which TestA ends by one statement, and TestB then goes on with another. Go tells of the end of
// TestA only when TestB is over.
func besideOneThatEnded(a, b string) string {
	return `package p
import ("log"; "testing"; "time")
var begun, over, _ = make(chan int, 1), make(chan int), log.Fatal
func first(t *testing.T) { t.Parallel(); defer close(over); <-begun; ` + a + ` }
func second(t *testing.T) { t.Parallel(); begun <- 0; <-over; time.Sleep(500 * time.Millisecond); ` + b + ` }
func TestA(t *testing.T) { first(t) }
func TestB(t *testing.T) { second(t) }
func TestSubs(t *testing.T) { t.Run("a", first); t.Run("b", second) }
`
}

func TestAParallelGoTestThatHasEndedIsNotTakenForTheOneThatGoesOn(t *testing.T) {
	t.Parallel()
	needProgram(t, "go")
	const hangs, fails = "time.Sleep(time.Hour)", "t.Log(`noise`)\nt.Error(`wrong`)"
	for name, c := range map[string]struct {
		a, b, arg string
		timeout   float64
		first     labmesh.TestVerdict
		second    labmesh.TestVerdict
		says      string
	}{
		"a hang":                 {"", hangs, "-v", 4, labmesh.TestPassed, labmesh.TestTimeout, "of 4 s"},
		"a hang after a failure": {fails, hangs, "-v", 4, labmesh.TestFailed, labmesh.TestTimeout, "of 4 s"},
		"the timeout of Go":      {fails, hangs, "-timeout=4s", 0, labmesh.TestFailed, labmesh.TestTimeout, "test timed out after 4s"},
		"an exit":                {"t.Skip()", `log.Fatal("no database")`, "-v", 0, labmesh.TestSkipped, labmesh.TestCrashed, "no database"},
		"a goroutine":            {fails, `go panic("boom"); select {}`, "-v", 0, labmesh.TestFailed, labmesh.TestCrashed, "panic: boom"},
		"amid a line":            {"", `print("50%"); go panic("boom"); select {}`, "-v", 0, labmesh.TestPassed, labmesh.TestCrashed, ": panic: boom"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			tree := map[string]string{"go.mod": "module m\n", "a_test.go": besideOneThatEnded(c.a, c.b)}
			conf := suite.Config{Framework: suite.Go, Cases: ids(".::TestA .::TestB"), Args: []string{"-parallel=2", c.arg}, CaseTimeout: c.timeout}
			got := runChunk(t, tree, conf)
			got.want(t, ".::TestA", c.first, "")
			got.want(t, ".::TestB", c.second, c.says)

			conf.Cases = ids(".::TestSubs")
			got = runChunk(t, tree, conf)
			got.want(t, ".::TestSubs/a", c.first, "")
			if c.a == fails {
				got.says(t, ".::TestSubs/a", "wrong")
			}
			got.want(t, ".::TestSubs", c.second, c.says)
			got.want(t, ".::TestSubs", c.second, ", in TestSubs/b\n")
		})
	}
}

// TestAPanicIsNotGivenToTheTestThatSpeaksBeforeItIsPrinted. Go asks the error for its text after it has said that TestA failed.
func TestAPanicIsNotGivenToTheTestThatSpeaksBeforeItIsPrinted(t *testing.T) {
	t.Parallel()
	needProgram(t, "go")
	for then, want := range map[string]labmesh.TestVerdict{
		`t.Log("here"); close(spoken); time.Sleep(time.Hour)`:                       labmesh.TestPassed,
		`time.AfterFunc(time.Second, func() { close(spoken) })`:                     labmesh.TestPassed,
		`time.AfterFunc(time.Second, func() { close(spoken) }); t.Error("its own")`: labmesh.TestFailed,
	} {
		got := runChunk(t, map[string]string{"go.mod": "module m\n", "a_test.go": slowPanic + `
func TestA(t *testing.T) { both = true; t.Parallel(); panic(slow{}) }
func TestB(t *testing.T) { t.Parallel(); if both { <-asked; ` + then + ` } }
`}, suite.Config{Framework: suite.Go, Cases: ids(".::TestA .::TestB"), Args: []string{"-parallel=2"}})
		got.want(t, ".::TestA", labmesh.TestCrashed, "panic: boom")
		if b := got.cases[".::TestB"]; b.Verdict != want || strings.Contains(b.Message, "boom") || want.Bad() && !strings.Contains(b.Message, "its own") {
			t.Errorf("%s: %+v", then, b)
		}
	}
}

func TestTheLastWordsOfParallelSubtestsAreThoseSaidLast(t *testing.T) {
	t.Parallel()
	needProgram(t, "go")
	got := runChunk(t, map[string]string{"go.mod": "module m\n", "a_test.go": `package m
import ("log"; "testing"; "time")
func TestA(t *testing.T) {
	said := make(chan int)
	t.Run("a", func(t *testing.T) { t.Parallel(); <-said; t.Log("connecting"); log.Fatal("no database") })
	t.Run("b", func(t *testing.T) { t.Parallel(); t.Log("begun"); close(said); time.Sleep(time.Hour) })
}`}, suite.Config{Framework: suite.Go, Cases: ids(".::TestA"), Args: []string{"-parallel=2"}})
	got.want(t, ".::TestA", labmesh.TestCrashed, "no database; go test ended")
}

// slowPanic is a file of tests with a value whose panic is printed when another test has spoken.
const slowPanic = `package m
import ("testing"; "time")
var both, asked, spoken = false, make(chan int), make(chan int)
type slow struct{}
func (slow) Error() string { close(asked); <-spoken; return "boom" }
func speak(t *testing.T) { <-asked; t.Log("here"); close(spoken); time.Sleep(time.Hour) }
`

func TestAPanicThatIsOvertakenStaysWithItsTest(t *testing.T) {
	t.Parallel()
	needProgram(t, "go")
	for name, c := range map[string]struct{ tests, want string }{
		"after a log": {`func TestA(t *testing.T) { both = true; t.Parallel()
t.Log("begun")
panic(slow{}) }
func TestB(t *testing.T) { t.Parallel(); if both { speak(t) } }`, "TestA: panic: boom\n"},
		"by a subtest beside it": {`func TestA(t *testing.T) {
t.Run("x", func(t *testing.T) { t.Parallel(); panic(slow{}) })
t.Run("y", func(t *testing.T) { t.Parallel(); speak(t) }) }
func TestB(t *testing.T) {}`, "TestA: panic: boom, in TestA/x\n"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			got := runChunk(t, map[string]string{"go.mod": "module m\n", "a_test.go": slowPanic + c.tests},
				suite.Config{Framework: suite.Go, Cases: ids(".::TestA .::TestB"), Args: []string{"-parallel=2"}})
			got.want(t, ".::TestA", labmesh.TestCrashed, c.want)
			got.want(t, ".::TestB", labmesh.TestPassed, "")
		})
	}
}

// TestOfTwoPanicsAtOnceGoPrintsOne: the other test has failed too, and would have no reason.
func TestOfTwoPanicsAtOnceGoPrintsOne(t *testing.T) {
	t.Parallel()
	needProgram(t, "go")
	got := runChunk(t, map[string]string{"go.mod": "module m\n", "a_test.go": slowPanic + `
func TestA(t *testing.T) { t.Parallel(); panic(slow{}) }
func TestB(t *testing.T) { t.Parallel(); <-asked; panic("bang") }
`}, suite.Config{Framework: suite.Go, Cases: ids(".::TestA .::TestB"), Args: []string{"-parallel=2"}})
	got.want(t, ".::TestA", labmesh.TestFailed, "it may have panicked too")
	got.want(t, ".::TestB", labmesh.TestCrashed, "panic: bang")
}

// TestAPackageIsGivenUpAtTheThirdTimeoutOfGo, of which each takes 10 minutes by default. TestQ is in quarantine.
func TestAPackageIsGivenUpAtTheThirdTimeoutOfGo(t *testing.T) {
	t.Parallel()
	needProgram(t, "go")
	hangs := "package a\nimport \"testing\"\n"
	for _, name := range ids("Q A B C D") {
		hangs += "func Test" + name + "(*testing.T) { select {} }\n"
	}
	tree := map[string]string{"go.mod": "module m\n", "a/a_test.go": hangs, "b/b_test.go": "package b\nimport \"testing\"\nfunc TestA(*testing.T) {}\n"}
	conf := suite.Config{Framework: suite.Go, Suite: "s", Args: ids("-timeout=1s"), Quarantine: ids("./a::TestQ"), Cases: ids("./a::TestQ ./a::TestA ./a::TestB")}
	b := newBed(t)
	b.run(t, b.attempt(t, tree, conf)).want(t, "./a::TestB", labmesh.TestTimeout, "test timed out")

	conf.Cases = ids("./a::TestC ./a::TestD")
	got := b.run(t, b.attempt(t, tree, conf))
	got.want(t, "./a::TestC", labmesh.TestTimeout, "test timed out")
	got.want(t, "./a::TestD", labmesh.TestError, "it did not run: 3 tests of its package")

	conf.Cases = ids("./a::TestD ./b::TestA")
	if got = b.run(t, b.attempt(t, tree, conf)); !slices.Equal(got.result.NotRun, ids("./b::TestA")) {
		t.Errorf("%+v", got.result)
	}
}
