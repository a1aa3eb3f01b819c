package suite

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"
	"unicode/utf8"

	"pgregory.net/rapid"

	"github.com/labmesh/labmesh"
	"github.com/labmesh/labmesh/internal/must"
	"github.com/labmesh/labmesh/output"
	"github.com/labmesh/labmesh/process"
	"github.com/labmesh/labmesh/worker"
)

func TestClippedTextIsValidAndShort(t *testing.T) {
	t.Parallel()
	rapid.Check(t, func(t *rapid.T) {
		text := string(rapid.SliceOfN(rapid.Byte(), 0, 400).Draw(t, "text")) + strings.Repeat("ä", rapid.IntRange(0, 200).Draw(t, "more"))
		most := rapid.IntRange(100, 600).Draw(t, "most")
		got := clip(text, most)
		if len(got) > most || !utf8.ValidString(got) {
			t.Fatalf("%d bytes of %d, %q", len(got), most, got)
		}
		if valid := strings.ToValidUTF8(text, "\uFFFD"); len(valid) <= most && got != valid {
			t.Fatalf("%q became %q", valid, got)
		}
	})
}

func TestLongNamesStayApart(t *testing.T) {
	t.Parallel()
	long := strings.Repeat("ö", labmesh.CaseNameBytesMax)
	a, b := clipName(long+"a"), clipName(long+"b")
	if a == b || len(a) > labmesh.CaseNameBytesMax || !utf8.ValidString(a) {
		t.Errorf("%q and %q", a, b)
	}
	if got := clipName("short"); got != "short" {
		t.Error(got)
	}
}

func TestPartsOfAnID(t *testing.T) {
	t.Parallel()
	for id, want := range map[string][3]string{
		"a/test_b.py::T::test_c[1-x]": {"a/test_b.py", "T::test_c", "1-x"},
		"a.py::test[a::b[c]]":         {"a.py", "test", "a::b[c]"},
		"a.py::test":                  {"a.py", "test", ""},
		"a.py::test[]":                {"a.py", "test[]", ""},
		"a.py":                        {"a.py", "", ""},
		"a[1].py::test[":              {"a[1].py", "test[", ""},
	} {
		if file, name, params := parts(id); [3]string{file, name, params} != want {
			t.Errorf("%s: %q %q %q", id, file, name, params)
		}
	}
}

func TestTailerReturnsWhileAProgramPrintsFasterThanItReads(t *testing.T) {
	t.Parallel()
	f := must.Get(os.Create(filepath.Join(t.TempDir(), "events")))(t)
	defer f.Close()
	tl := &tailer{open: func() (*os.File, error) { return os.Open(f.Name()) }, most: 100}
	defer tl.close()
	must.Get(f.WriteString("first\n"))(t)
	lines := 0
	must.Do(t, tl.next(func([]byte) {
		if lines++; lines < 100 {
			must.Get(f.WriteString("more\n"))(t)
		}
	}))
	if lines != 1 {
		t.Errorf("it read on for %d lines", lines)
	}
}

func TestTailerSeesEachLineOnce(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	rapid.Check(t, func(rt *rapid.T) {
		path := filepath.Join(dir, fmt.Sprint(time.Now().UnixNano()))
		tl := &tailer{open: func() (*os.File, error) { return os.Open(path) }, most: 100}
		defer tl.close()
		var want, got []string
		take := func(line []byte) { got = append(got, string(line)) }
		if err := tl.next(take); err != nil {
			rt.Fatal(err)
		}
		whole := ""
		for _, n := range rapid.SliceOfN(rapid.SampledFrom([]int{1, 10, 99, 100, 101, 300}), 1, 8).Draw(rt, "lines") {
			line := strings.Repeat(string(rune('a'+len(want))), n)
			whole += line + "\n"
			if n <= 100 {
				want = append(want, line)
			}
		}
		f, err := os.Create(path)
		if err != nil {
			rt.Fatal(err)
		}
		defer f.Close()
		for whole != "" {
			n := min(len(whole), rapid.IntRange(1, 120).Draw(rt, "piece"))
			if _, err := f.WriteString(whole[:n]); err != nil {
				rt.Fatal(err)
			}
			whole = whole[n:]
			if err := tl.next(take); err != nil {
				rt.Fatal(err)
			}
		}
		if strings.Join(got, "\n") != strings.Join(want, "\n") {
			rt.Fatalf("%d lines, want %d", len(got), len(want))
		}
	})
}

func TestGoArguments(t *testing.T) {
	t.Parallel()
	f := splitArgs([]string{"-race", "-run", "A/b", "--skip=C", "-tags", "x", "-args", "-run", "y"})
	if f.run != "A/b" || f.skip != "C" || strings.Join(f.rest, " ") != "-race -tags=x" || strings.Join(f.own, " ") != "-args -run y" || strings.Join(f.selects(), " ") != "-race -tags=x" {
		t.Errorf("%+v", f)
	}
	if f := splitArgs(strings.Fields("-args -test.skip A -test.count=2 word -test.run=B")); f.skip != "A" || f.run != "" || !f.repeat() || strings.Join(f.own, " ") != "-args word -test.run=B" {
		t.Errorf("after -args: %+v", f)
	}
	if !f.chosen("TestA") || f.chosen("TestB") || f.chosen("TestAC") {
		t.Error("chosen")
	}
	if got := runPattern([]string{".::TestA", ".::TestB"}, "Test/sub$"); got != "^(TestA|TestB)$/sub$" {
		t.Error(got)
	}
	if got := runPattern([]string{".::TestA", ".::TestB", ".::TestC"}, "TestA/x|Test(B|C)/[/|]y|TestC"); got != "^(TestA)$/x|^(TestB|TestC)$/[/|]y|^(TestC)$" {
		t.Errorf("alternatives: %s", got)
	}
	if f := (goFlags{run: "TestA/x|TestB/y"}); !f.chosen("TestA") || !f.chosen("TestB") || f.chosen("TestC") {
		t.Error("each alternative of a pattern chooses tests")
	}
	for _, args := range []string{"-run *A", "-run A|[", "-run A|C/[", "-skip C/[", "-args -test.run=("} {
		if splitArgs(strings.Fields(args)).chosen("TestA") {
			t.Errorf("%s: Go would not get to refuse it", args)
		}
	}
	if f := splitArgs(strings.Fields("-v -skip A ./b -race")); f.rest != nil || strings.Join(f.own, " ") != "-args ./b -race" {
		t.Errorf("a word after flags that are taken out: %+v", f)
	}
	if f := splitArgs(strings.Fields("-v=F -json=maybe -failfast=False")); f.on("failfast") || strings.Join(f.rest, " ") != "-json=maybe -failfast=False" {
		t.Errorf("%+v", f)
	}
	if got := runPattern([]string{".::TestA/b.c/d"}, ""); got != `^TestA$/^b\.c$/^d$` {
		t.Error(got)
	}
	dir, cases := nextGroup([]string{"./a::T1", "./b::T2", "./a::T3", "./a::T4/sub", "./a::T5"}, map[string]bool{"./a::T5": true})
	if dir != "./a" || strings.Join(cases, " ") != "./a::T1 ./a::T3" {
		t.Error(dir, cases)
	}
	if _, cases := nextGroup([]string{"./a::T4/sub", "./a::T1"}, nil); len(cases) != 1 {
		t.Error(cases)
	}
}

// quietIn is a chunk whose cases go nowhere.
func quietIn(t testing.TB, dir string, conf Config) (*chunk, *[]labmesh.TestCase) {
	t.Helper()
	var cases []labmesh.TestCase
	a := worker.Attempt{Dir: dir, Output: output.New(dir), Record: func(more []labmesh.TestCase) { cases = append(cases, more...) }}
	t.Cleanup(a.Output.Close)
	return &chunk{a: a, conf: conf, dir: newWorkDir(a), quarantine: map[string]bool{}, ended: map[string]bool{}, counts: map[labmesh.TestVerdict]int{}, turn: &turn{},
		deaths: &tryDeaths{at: map[string]deaths{}}}, &cases
}

// FuzzEvents has what programs wrote read as events: whatever it is, a case gets
// one verdict at most, and only one that was asked for.
func FuzzEvents(f *testing.F) {
	f.Add([]byte(`{"e":"start","id":"a::b"}` + "\n" + `{"e":"end","id":"a::b","verdict":"passed","seconds":1}` + "\n" + `{"e":"done"}`))
	f.Add([]byte(`{"e":"importing","id":"a"}` + "\n" + `{"e":"start","id":"a::c"}` + "\n" + `{"e":"timeout","id":"a::c"}` + "\n" + `{"e":"start","id":"a::b"}`))
	f.Add([]byte(`{"Action":"run","Test":"b"}` + "\n" + `{"Action":"output","Test":"b","Output":"panic: x\n"}` + "\n" + `{"Action":"fail","Test":"b/c"}` + "\n" + `{"Action":"fail","Test":"b","Elapsed":-1}`))
	f.Add([]byte(`{"e":"missing","id":"a::b"}` + "\n" + `{"e":"error","id":"a","text":"x"}` + "\n" + `{"Action":"pause","Test":"c"}`))
	f.Add([]byte("FAIL\t\xff [build failed]"))
	dir := f.TempDir() // one for each would take most of the time
	f.Fuzz(func(t *testing.T, data []byte) {
		for _, framework := range []Framework{Pytest, Go} {
			c, cases := quietIn(t, dir, Config{Framework: framework, Cases: []string{"a::b", "a::c"}, CaseTimeout: 1})
			var w interface {
				line([]byte)
				look(time.Time) bool
			}
			py, g := newSession(newPyChunk(c), c.conf.Cases), newGoSession(newGoChunk(c), "a", c.conf.Cases)
			py.plan.Events, g.events = os.DevNull, os.DevNull
			if w = py; framework == Go {
				w = g
			}
			now := time.Time{}
			for line := range strings.SplitSeq(string(data), "\n") {
				w.line([]byte(line))
				now = now.Add(time.Second)
				w.look(now)
			}
			if framework == Go {
				g.conclude(process.Exit{Code: 1}, nil)
			} else {
				py.timedOut()
				py.conclude(process.Exit{Code: 1}, nil)
			}
			seen := map[string]bool{}
			for _, tc := range *cases {
				if id := tc.File + "::" + tc.Name; tc.File == string(framework) && tc.Name == "" {
					continue // what failed after the last test
				} else if framework == Pytest || !strings.Contains(tc.Name, "/") {
					if seen[id] || id != "a::b" && id != "a::c" {
						t.Errorf("%s: a verdict on %q", framework, id)
					}
					seen[id] = true
				}
				if _, err := json.Marshal(tc); err != nil || len(tc.Message) > labmesh.CaseMessageBytesMax || tc.Seconds < 0 || !utf8.ValidString(tc.Message) {
					t.Errorf("%+v: %v", tc, err)
				}
			}
		}
	})
}
