package suite

import (
	"cmp"
	"fmt"
	"maps"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/labmesh/labmesh"
	"github.com/labmesh/labmesh/internal/ends"
	"github.com/labmesh/labmesh/output"
	"github.com/labmesh/labmesh/process"
)

// startTook notes how long a package took before its first test.
func (c *goChunk) startTook(dir string, took time.Duration) {
	if took <= 0 || !c.starts.hasRoom(dir) {
		return // Go was started by an earlier life of this worker
	}
	home, _ := c.goHome(dir)
	c.m.Compiled().started(importPath(c.modulePath(home), home, dir), took)
	if _, again := c.starts[dir]; again {
		return // it has been built before
	}
	c.starts[dir] = took.Seconds()
}

// goSession is what is known of one run of `go test`.
type goSession struct {
	c      *goChunk
	dirOf  string // the package it runs
	pkg    string // its import path, where Go runs others besides
	events string

	chooses bool // the package reads or sets the flags that choose tests

	said   goSaid
	passed bool // it ended well, as Go has it

	began time.Time // when Go was started by this process of the worker
	built bool      // the test program has begun
	idle  goIdle

	repeats goRepeats
	bad     int  // verdicts that were bad
	over    bool // Go has said how the package ended

	want  goWanted
	tests goTests
	order []string // of tests
	clean bool     // all tests ran to their end
	panic bool     // a test is known to have ended the program
	late  *goHang
	ended int
}

func newGoSession(c *goChunk, dir string, cases []string) *goSession {
	s := &goSession{c: c, dirOf: dir, said: goSaid{failed: map[string]string{}, builds: map[string]*ends.Text{}},
		repeats: goRepeats{fine: map[string]bool{}, held: map[string]*goTimes{}}, want: map[string]string{}, tests: goTests{}}
	for _, id := range cases {
		_, name, _ := strings.Cut(id, "::")
		if s.want[name] = id; c.ended[id] {
			s.ended++ // it runs again for a port: how the program ends still counts
		}
	}
	return s
}

func (s *goSession) line(line []byte) { s.event(parseGoEvent(line)) }

func (s *goSession) event(e goEvent) {
	if e.Output != "" {
		s.c.log.write(e.Output)
	}
	if e.Action == "fail" || e.Action == goTimeout || e.Action == "pass" && e.Test == "" {
		s.c.log.flush() // what was printed may explain a verdict
	}
	if s.late != nil && (!s.said.last.endsBy(e) || e.Test == s.late.test) { // a test that was over in time keeps its verdict
		s.late.add(e.Output)
		return
	}
	if e.Test != "" && e.Action != goTimeout {
		s.said.last.take(e)
	}
	for _, v := range s.repeats.follow(e) {
		s.say(v)
	}
	if e.Action == "build-output" {
		textOf(s.said.builds, e.ImportPath).Add(e.Output)
		return
	}
	if len(s.order) == 0 && e.Output != "" {
		s.said.mute.take(e.Output)
	}
	top, _, _ := strings.Cut(e.Test, "/")
	switch {
	case e.Action == goTimeout && e.Test == "":
		s.overdue()
	case e.Action == goTimeout:
		s.timeout(e.Test)
	case e.Test == "":
		s.ofPackage(e)
	case e.Action == "run" && e.Test == top && s.tests[top] != nil && s.tests[top].paused:
		s.tests[top].paused, s.tests[top].namesake = false, true
	case e.Action == "run" && e.Test == top:
		if len(s.order) == 0 {
			s.c.startTook(s.dirOf, e.Time.Sub(s.began))
		}
		s.built = true
		s.tests[top] = &goTest{began: e.Time, from: s.c.log.at, texts: map[string]*goText{}, open: map[string]bool{}, forks: map[string]bool{}}
		s.order = append(s.order, top)
	case s.tests[top] != nil:
		s.ofTest(s.tests[top], top, e)
	case e.Action == "fail" && e.Test == top:
		s.repeats.failedAfter(top, verdict{file: s.dirOf, verdict: labmesh.TestFailed})
	case len(s.order) == 0:
		s.said.text.add(e.Output)
	}
}

// ofPackage takes an event that belongs to no test.
func (s *goSession) ofPackage(e goEvent) {
	switch e.Action {
	case "start":
		s.built, s.idle = true, goIdle{}
	case "output":
		s.said.text.add(e.Output)
		s.said.none = s.said.none || strings.Contains(e.Output, "no tests to run") || strings.HasSuffix(e.Output, "\t[no test files]\n")
		if e.Output == raceLine && (s.clean || len(s.order) == 0) || s.clean && crashLine.MatchString(e.Output) {
			s.said.fell = cmp.Or(s.said.fell, e.Output)
		}
		s.clean = s.clean || e.Output == "PASS\n" || e.Output == "FAIL\n"
	case "fail":
		s.over, s.said.left = true, false
		s.said.fail(e, s.c.a.Secrets)
	case "pass", "skip":
		s.over, s.passed = true, true
		s.said.text = goPrinted{}
		s.release()
	}
}

// ofTest takes an event of a test or of a subtest of it.
func (s *goSession) ofTest(t *goTest, top string, e goEvent) {
	if e.Test != top {
		t.follow(e)
	}
	switch e.Action {
	case "pause":
		if e.Test == top {
			t.paused = true
		}
	case "cont":
		if e.Test == top {
			t.paused, t.resumed, t.began, t.spent, t.since = false, true, e.Time, 0, time.Time{}
		} else if t.forked.IsZero() {
			t.forked = e.Time
		}
	case "output":
		text := strings.TrimLeft(e.Output, " ")
		switch {
		case strings.HasPrefix(text, "=== "):
			return
		case strings.HasPrefix(e.Output, "ok  \t"+e.Package+"\t"):
			s.said.left = true
		case strings.HasPrefix(text, "--- "):
			s.said.left = false // the test has printed that itself
			t.failed = e.Test
		case strings.HasPrefix(e.Output, "panic: ") && t.failed == e.Test:
			t.panics = true
		}
		t.spoke = e.Test
		textOf(t.texts, e.Test).take(e)
	case "attr":
		t.attribute(e)
	case "pass", "fail", "skip":
		if t.panics && (e.Test != top || s.tests.runBesides(top)) && s.said.last.strayPanic() {
			t.panics = false
		}
		if t.panics && e.Test == top && s.repeats.takeBack(textOf(t.texts, top), top, s.order) {
			t.panics, s.panic = false, true
		}
		if e.Action != "fail" || !t.examplePanics(e.Test) {
			s.end(t, top, e)
		}
		s.over = s.over || s.said.left
	}
}

// end takes the end of a test or a subtest.
func (s *goSession) end(t *goTest, top string, e goEvent) {
	v := verdict{file: s.dirOf, name: e.Test, seconds: e.Elapsed, log: span(output.Stdout, t.from, s.c.log.at)}
	v.verdict = map[string]labmesh.TestVerdict{"pass": labmesh.TestPassed, "fail": labmesh.TestFailed, "skip": labmesh.TestSkipped}[e.Action]
	dir := filepath.Join(s.c.a.Work(), filepath.FromSlash(s.dirOf))
	if k := t.texts[e.Test]; k != nil && e.Action != "pass" {
		switch {
		case t.panics:
			v.message = strings.TrimSpace(k.ofDeath(s.c.a.Secrets))
		case e.Action == "skip":
			v.message = k.whySkipped(s.c.sources, dir, s.c.a.Secrets)
		default:
			v.message = k.message(s.c.sources, dir, s.c.a.Secrets)
		}
	}
	if e.Action == "fail" && t.panics && e.Test == top {
		s.panic = s.panic || s.want.of(top) != ""
		sub := t.panicked(top)
		if sub != nil && s.c.sources.hasCheck(dir, sub.message) {
			sub = nil
		}
		panicked(&v, sub, goEnding(process.Exit{}, nil, v.message))
	}
	v.properties = t.attributes[e.Test]
	delete(t.texts, e.Test)
	delete(t.attributes, e.Test)
	if e.Test != top {
		if n := len(t.subs); n < casesMax || v.verdict.Bad() && n < 2*casesMax || s.want[e.Test] != "" { // a failure has the reason for that of its test
			t.subs = append(t.subs, v)
		}
		return
	}
	v.seconds = t.took(e)
	s.finish(t, top, v)
	if t.namesake && !t.panics { // the other one waits, or runs
		t.namesake, t.paused, t.subs, s.tests[top] = false, !t.resumed, nil, t
	}
}

// finish gives the verdict on a test at the top, after those on its subtests.
func (s *goSession) finish(t *goTest, top string, v verdict) {
	delete(s.tests, top)
	name := s.want.of(top)
	if name == "" {
		if v.verdict == labmesh.TestCrashed || v.verdict == labmesh.TestTimeout {
			s.repeats.stray = &v
		}
		return
	}
	id := s.want[name]
	if slices.ContainsFunc(t.subs, s.c.clashes) || s.c.clashes(v) {
		return // before any of its subtests is recorded
	}
	if s.c.ended[id] {
		if v.verdict.Bad() {
			s.bad++ // it explains the exit code
		}
		s.repeats.failedAfter(top, v)
		return
	}
	s.repeats.fine[top] = !v.verdict.Bad()
	if t.subs = withoutStaged(t.subs, v); name != top {
		if t.subs, v = narrowed(name, t.subs, v); v.name == "" {
			return
		}
	}
	v.id = id
	for i := range t.subs {
		t.subs[i].name = top + s.c.dir.steady(t.subs[i].name[len(top):])
	}
	checked := func(message string) bool {
		return s.c.sources.hasCheck(filepath.Join(s.c.a.Work(), filepath.FromSlash(s.dirOf)), message)
	}
	if doubted := name == top && s.repeats.panics.doubt(t, v, t.resumed && len(s.tests) > 0, checked); doubted || s.repeats.waits(v, len(s.want)) {
		s.repeats.hold(top, t.subs, v)
		return
	}
	for _, sub := range t.subs {
		s.say(sub)
	}
	s.say(v)
}

// release records the verdicts that waited for the end of the package.
func (s *goSession) release() {
	for _, v := range s.repeats.release(s.order, s.passed) {
		s.say(v)
	}
}

func (s *goSession) say(v verdict) {
	if s.c.clashes(v) {
		return
	}
	if s.ended++; v.verdict.Bad() {
		s.bad++
		s.c.unbegun[s.dirOf] = len(s.order) == 0
	}
	if v.verdict == labmesh.TestCrashed || v.verdict == labmesh.TestTimeout {
		s.c.crashes = slices.DeleteFunc(s.c.crashes, func(c goCrash) bool { return slices.Contains(c.suspects, v.id) })
	}
	s.c.record(v)
}

// conclude gives verdicts to the cases that the end of the program decides. It
// returns those of which it cannot tell which ended it: they are to run alone.
func (s *goSession) conclude(exit process.Exit, err error) (alone []string) {
	defer s.release()
	s.hung()
	var under []string // way
	for _, name := range s.order {
		s.findEnd(name)
		if t := s.tests[name]; t != nil && !t.paused && s.want.of(name) != "" && !slices.Contains(under, name) {
			under = append(under, name)
		}
	}
	switch {
	case s.repeats.stray != nil && !s.passed && !s.c.halted:
		s.endedByStray(under, *s.repeats.stray)
		return nil
	case s.panic, s.late == nil && !s.clean && s.repeats.takePanic(s.order):
		s.repeats.died()
		return nil // what was under way besides is to run again
	case s.late != nil || s.c.halted, len(under) > 0 && s.endedByEarlier(under):
		return nil // the same
	case len(under) == 1:
		s.crashed(under[0], exit, err)
		return nil
	case len(under) > 1:
		return s.crashedTogether(under, exit, err)
	}
	if len(s.order) == 0 && s.ended == len(s.want) && s.c.unbegun[s.dirOf] {
		return nil // it has run again with a package that needed a turn, and that is no news
	}
	s.release()
	why := output.NewRedactor(s.c.a.Secrets).String(s.c.explained(s.said.why())) // before a line is taken from it
	if s.ended > 0 && (exit.Code != 0 || exit.Signal != 0) && !s.passed && !s.said.left && (s.bad == 0 || s.said.fell != "") {
		what := "its tests passed, and then it failed: " + ending(exit, err) + afterColon(afterTests(why))
		if s.bad > 0 {
			what = "it also failed outside of its tests: " + strings.TrimSpace(s.said.fell)
		}
		s.say(verdict{file: s.dirOf, verdict: labmesh.TestError, message: what + "\n" + why})
	}
	s.rest(why, exit)
	return nil
}

// findEnd takes the end of a test from its output, where all tests have ended and Go has missed that of one: under a TestMain
// that sets -v it misses what follows output without a newline.
func (s *goSession) findEnd(top string) {
	for _, action := range []string{"fail", "skip", "pass"} {
		if t := s.tests[top]; t != nil && s.clean && strings.Contains(t.text(), "--- "+strings.ToUpper(action)+": "+top+" (") {
			s.end(t, top, goEvent{Action: action, Test: top, Time: t.forked})
		}
	}
}

// rest gives verdicts to the cases of a package that did not run although it has ended.
func (s *goSession) rest(why string, exit process.Exit) {
	v := verdict{file: s.dirOf, verdict: labmesh.TestError, message: why}
	switch {
	case s.ended > 0 && (!s.clean || s.c.conf.FailFast && s.bad > 0):
		return // the program died, or stopped at a failure that does not count: they are still to run
	case s.c.amongOthers && (s.said.none || s.clean && len(s.order) > 0 || strings.Contains(why, "build constraints exclude all Go files")):
		s.c.leaveAbsent(slices.Collect(maps.Values(s.want))) // their files may be for another platform
		return
	case s.clean && s.chooses:
		v.verdict, v.message = labmesh.TestSkipped, "its package chooses its tests itself, and leaves it out"
	case s.clean && len(s.order) == 0 && !s.said.none:
		if v.message = "its package says nothing of single tests, as when TestMain drops the flags in os.Args\n" + why; s.passed || s.said.mute.fail(s) {
			v.verdict = labmesh.TestPassed
		}
	case s.clean:
		v.message = "there is no such test now, or the arguments leave it out"
	case s.passed:
		v.verdict, v.message = labmesh.TestSkipped, "its package ended well without a word of its tests: its TestMain leaves them out, or os.Stdout is replaced"
	case strings.Contains(why, "*** Test killed"):
		v.verdict, v.message = labmesh.TestTimeout, fmt.Sprintf("TestMain of %s, or what is set up before it, did not come to the tests\n%s", s.dirOf, why)
	case strings.TrimSpace(why) == "":
		v.message = fmt.Sprintf("go test ended without running it: %s\n%s", s.how(exit), s.c.lastWords())
	case !strings.HasSuffix(why, "[build failed]\n"):
		v.message = lastWordsFirst(why)
	}
	s.all(v)
}

// all gives one verdict to all cases of the package that have none.
func (s *goSession) all(v verdict) {
	for _, id := range s.c.open() {
		if _, name, _ := strings.Cut(id, "::"); s.want[name] == id {
			v.id, v.name = id, name
			s.say(v)
		}
	}
}

// how says in words how Go ended.
func (s *goSession) how(exit process.Exit) string {
	if s.late != nil {
		return "it was ended, as it took too long"
	}
	return ending(exit, nil)
}
