package suite

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/labmesh/labmesh"
	"github.com/labmesh/labmesh/internal/must"
	"github.com/labmesh/labmesh/process"
)

// TestAGoPackageEnds: Go may build it for long, as long as it says something, and what it does around its tests has a time.
func TestAGoPackageEnds(t *testing.T) {
	t.Parallel()
	const started, ran, passed = `{"Action":"start"}`, `{"Action":"run","Test":"TestA"}`, `{"Action":"pass","Test":"TestA"}`
	for name, c := range map[string]struct {
		timeout float64
		lines   []string // each after a minute
		most    time.Duration
		verdict labmesh.TestVerdict
		says    string
	}{
		"it is not built":                   {0, nil, buildMax, labmesh.TestTimeout, "Go did not build ./a"},
		"it is built slowly":                {1, []string{`{"Action":"build-output"}`}, time.Minute + buildMax, labmesh.TestTimeout, "Go did not build ./a"},
		"TestMain does not come to tests":   {10, []string{started}, time.Minute + aroundLeast, labmesh.TestTimeout, "TestMain of ./a, or what is set up before it, did not come to the tests within 20s"},
		"and has the time of a long test":   {600, []string{started}, 11 * time.Minute, labmesh.TestTimeout, "within 10m0s"},
		"its program does not end":          {90, []string{started, ran, passed, `{"Action":"output","Output":"PASS\n"}`}, 3*time.Minute + 90*time.Second, labmesh.TestTimeout, "1m30s later its program had not"},
		"a test that runs has its own time": {300, []string{started, ran}, 7 * time.Minute, labmesh.TestTimeout, "it ran past its timeout of 300 s"},
	} {
		conf := Config{Framework: Go, Cases: []string{"./a::TestA"}, CaseTimeout: c.timeout}
		ch, cases := quietIn(t, t.TempDir(), conf)
		must.Do(t, ch.a.Share(ownDir))
		s := newGoSession(newGoChunk(ch), "./a", conf.Cases)
		s.events = ch.file("events")
		read, now, killed := 0, time.Duration(0), false
		for ; now < 2*time.Hour && !killed; now += time.Second {
			if i := int(now/time.Minute) - 1; i >= 0 && i < len(c.lines) && now%time.Minute == 0 {
				s.line([]byte(c.lines[i]))
				ch.a.Output.Write("stderr", []byte("go: "+c.lines[i]))
			}
			if told, err := os.ReadFile(s.events); err == nil && len(told) > read {
				s.line(told[read : len(told)-1])
				read = len(told)
			}
			killed = s.look(time.Time{}.Add(now))
		}
		if over := now - c.most; !killed || over < 0 || over > 10*time.Second {
			t.Errorf("%s: killed %v after %s, want %s", name, killed, now, c.most)
		}
		s.conclude(process.Exit{Code: 1}, nil)
		if last := (*cases)[len(*cases)-1]; last.Verdict != c.verdict || !strings.Contains(last.Message, c.says) || len(ch.open()) > 0 {
			t.Errorf("%s: %+v", name, *cases)
		}
	}
}

// TestAGoTestWaitsForItsTurnInPeace, while B has the only one. B is never late here.
func TestAGoTestWaitsForItsTurnInPeace(t *testing.T) {
	t.Parallel()
	for events, late := range map[string]bool{
		"run A/x,pause A/x":                                   false,
		"run A/g,run A/g/x,pause A/g/x":                       false,
		"run A/g,run A/g/x,pause A/g/x,cont A/g/x,pass A/g/x": false,
		"run A/x,pause A/x,cont A/x":                          true,
		"run A/x,pause A/x,run A/y":                           true,
		"run A/x,pause A/x,pass B":                            true,
		"run A/x,pass A/x":                                    true,
	} {
		ch, _ := quietIn(t, t.TempDir(), Config{Framework: Go, Cases: []string{".::A", ".::B"}, CaseTimeout: 60})
		must.Do(t, ch.a.Share(ownDir))
		s := newGoSession(newGoChunk(ch), ".", ch.conf.Cases)
		s.events = ch.file("events")
		s.event(goEvent{Action: "run", Test: "B"})
		s.tests["B"].told = true
		for event := range strings.SplitSeq("run A,"+events, ",") {
			action, test, _ := strings.Cut(event, " ")
			s.event(goEvent{Action: action, Test: test})
		}
		s.look(time.Unix(0, 0))
		if s.look(time.Unix(61, 0)); s.tests["A"].told != late {
			t.Errorf("after %s it is late: %v", events, !late)
		}
	}
}

// TestAGoTestIsNotLateWhileGoKeepsItsEndBack. One that is alone has printed that line itself.
func TestAGoTestIsNotLateWhileGoKeepsItsEndBack(t *testing.T) {
	t.Parallel()
	for _, alone := range []bool{false, true} {
		ch, _ := quietIn(t, t.TempDir(), Config{Framework: Go, Cases: []string{".::A", ".::B"}, CaseTimeout: 60})
		must.Do(t, ch.a.Share(ownDir))
		s := newGoSession(newGoChunk(ch), ".", ch.conf.Cases)
		s.events = ch.file("events")
		s.event(goEvent{Action: "run", Test: "A"})
		s.look(time.Unix(0, 0))
		s.look(time.Unix(40, 0))
		if !alone {
			s.event(goEvent{Action: "run", Test: "B"})
		}
		s.event(goEvent{Action: "output", Test: "A", Output: "--- PASS: A (40.00s)\n"})
		if s.look(time.Unix(61, 0)); s.tests["A"].told != alone {
			t.Errorf("alone: %v, late: %v", alone, !alone)
		}
	}
}

// TestPackagesWithoutTestsAreBuiltInPeace, one after the other, however short the time of a test is.
func TestPackagesWithoutTestsAreBuiltInPeace(t *testing.T) {
	t.Parallel()
	ch, _ := quietIn(t, t.TempDir(), Config{Framework: Go, Collect: true, CaseTimeout: 1})
	must.Do(t, ch.a.Share(ownDir))
	s := newGoSession(newGoChunk(ch), "", nil)
	s.events = ch.file("events")
	for i := range 100 {
		s.line([]byte(`{"Action":"start","Package":"p"}`))
		s.line([]byte(`{"Action":"output","Package":"p","Output":"?   \tp\t[no test files]\n"}`))
		for second := range 300 {
			if s.look(time.Time{}.Add(time.Duration(300*i+second) * time.Second)) {
				t.Fatal("it was killed")
			}
		}
	}
	if told, err := os.ReadFile(s.events); err == nil {
		t.Errorf("%s", told)
	}
}

func TestGoFlagsThatASuiteCannotHonour(t *testing.T) {
	t.Parallel()
	for args, says := range map[string]string{
		"-race -count=1 -short -v -run X -skip Y -failfast -timeout 1m -tags a,b -shuffle on -p 1 -parallel 4 -exec env -json -coverprofile c.out": "",
		"-vet off -own -c=false -bench= -args -bench . -c": "", "-run -c": "",
		"-c": "go test -c", "-o x": "brings it back", "-bench .": "--exclusive", "-test.bench=.": "--exclusive", "--fuzz FuzzX": "testdata/fuzz", "-list .": "go test -list",
		"-cpuprofile p": "--artifact FILE", "-C sub": "among the paths", "./other -race": "packages stand before --",
		"-race -run": "-run: it takes a value", "-coverprofile": "takes a value", "-args -test.skip": "takes a value", "-run= -args -own": "",
	} {
		err := CheckGo(strings.Fields(args))
		if (err == nil) != (says == "") || err != nil && !strings.Contains(err.Error(), says) {
			t.Errorf("%s: %v", args, err)
		}
	}
}

// TestGoTestsAreListedAsGoFindsThem in the files.
func TestGoTestsAreListedAsGoFindsThem(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	for name, text := range map[string]string{
		"a_test.go": `package a
import "testing"
func TestMain(m *testing.M) {}
func TestB(t *testing.T) {}
func Test(t *testing.T) {}
func Testify() {}
func TestÄ(t *testing.T) {}
func Test_x(t *testing.T) {}
func (x) TestMethod(t *testing.T) {}
func BenchmarkX(b *testing.B) {}
func FuzzX(f *testing.F) {}
func ExampleB() {
	// Output: x
}
func ExampleA() {
	// Unordered output:
}
func ExampleNone() {}
`, "x_test.go": "package a_test\nimport . \"testing\"\nfunc TestMain(t *T) {}\nfunc TestA(t *T) {}\n",
	} {
		must.Do(t, os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600))
	}
	got, err := GoTests(dir, []string{"a_test.go", "x_test.go"})
	if want := "TestB Test TestÄ Test_x TestMain TestA FuzzX ExampleB ExampleA"; err != nil || strings.Join(got, " ") != want {
		t.Errorf("%v, %v; want %s", got, err, want)
	}
	if _, err := GoTests(dir, []string{"none_test.go"}); err == nil {
		t.Error("a file that is not there")
	}
}

// TestParallelSubtestsCountForTheTimeOfTheirTest, which Go gives without them.
func TestParallelSubtestsCountForTheTimeOfTheirTest(t *testing.T) {
	t.Parallel()
	forked := time.Unix(100, 0)
	subs := []verdict{{seconds: 2}, {seconds: 2}}
	for name, c := range map[string]struct {
		test       goTest
		wall, want float64
	}{
		"no parallel ones":         {goTest{subs: subs}, 9, 0.5},
		"side by side":             {goTest{subs: subs, forked: forked}, 2, 2},
		"between those of another": {goTest{subs: subs, forked: forked}, 9, 4},
	} {
		if got := c.test.took(goEvent{Time: forked.Add(time.Duration(c.wall * float64(time.Second))), Elapsed: 0.5}); got != c.want {
			t.Errorf("%s: %g s, want %g", name, got, c.want)
		}
	}
}
