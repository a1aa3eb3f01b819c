package suite

import (
	"encoding/json"
	"fmt"
	"strings"
	"time"

	"github.com/labmesh/labmesh"
	"github.com/labmesh/labmesh/output"
)

// goTimeout is the action of the supervisor's own event: a test is to be killed, or a program that is at none.
const goTimeout = "labmesh-timeout"

// Limits on what is no test's.
const (
	buildMax    = 30 * time.Minute // for Go to build a package without a word
	aroundLeast = 20 * time.Second // for what comes before the first test of a package and after the last, however short the time of a test
)

// ownTimeoutsMax is how many tests of a package may run past Go's own -timeout on a worker. At home the first ends the package:
// where all wait for the same, each would take 10 minutes.
const ownTimeoutsMax = 3

// giveUp gives an error to those cases whose package has had as many, and reports whether there were any.
func (c *goChunk) giveUp(cases []string) (some bool) {
	for _, id := range cases {
		if dir, name, _ := strings.Cut(id, "::"); c.deaths.get(dir).count >= ownTimeoutsMax {
			some = true
			c.record(verdict{id: id, file: dir, name: name, verdict: labmesh.TestError,
				message: fmt.Sprintf("it did not run: %d tests of its package had run past the -timeout of Go", ownTimeoutsMax)})
		}
	}
	return some
}

// aroundMax is how long a package may take before its first test and after its last. 0 leaves that to Go, which gives a test
// program 10 minutes where no test has a timeout of its own.
func aroundMax(conf *Config) time.Duration {
	if conf.CaseTimeout == 0 {
		return 0
	}
	return max(caseTimeout(conf), aroundLeast)
}

// timeout takes the word that a test ran past its timeout.
func (s *goSession) timeout(top string) {
	t := s.tests[top]
	if t == nil || t.paused || s.late != nil {
		return // it ended just in time
	}
	if s.seemsOver(top) {
		t.told = false
		return
	}
	text := t.text()
	v := verdict{file: s.dirOf, name: top, verdict: labmesh.TestTimeout, seconds: s.c.conf.CaseTimeout, log: span(output.Stdout, t.from, s.c.log.at),
		message: fmt.Sprintf("it ran past its timeout of %g s%s\n%s", s.c.conf.CaseTimeout, t.within(&s.said.last), text)}
	s.late = &goHang{test: top, verdict: v}
}

// look has a program killed whose test runs for too long, or that is at no test for too long.
func (s *goSession) look(now time.Time) (kill bool) {
	s.c.log.flush()
	if s.late != nil {
		return true
	}
	s.lookAround(now)
	if s.c.conf.CaseTimeout == 0 || len(s.want) == 0 {
		return false
	}
	busy := false // else one that seems to wait may hang, after it has made its subtests
	for name, t := range s.tests {
		busy = busy || !t.paused && !t.waits(name) && !s.seemsOver(name)
	}
	for name, t := range s.tests {
		rests := t.paused || s.seemsOver(name)
		if t.count(now, rests || busy && t.waits(name)) > caseTimeout(&s.c.conf) && !t.told && !rests {
			t.told = s.tell(name)
			break
		}
	}
	return false
}

// tell writes among the events that a test ran past its timeout, or with "" that the program is at none for too long.
func (s *goSession) tell(test string) bool {
	data, err := json.Marshal(goEvent{Action: goTimeout, Package: s.pkg, Test: test})
	return err == nil && s.c.appendLine(s.events, data) == nil
}

// goIdle is since when a package is at no test, or Go builds it and prints nothing.
type goIdle struct {
	since   time.Time
	printed int64 // what Go had printed by then
}

// lookAround follows how long no test runs: while Go builds the program, and before its first test and after its last.
func (s *goSession) lookAround(now time.Time) {
	most, builds := buildMax, !s.built || len(s.want) == 0 // without tests to run Go itself holds the programs to their time
	if !builds {
		most = aroundMax(&s.c.conf)
	}
	printed := s.c.a.Output.Size(output.Stdout) + s.c.a.Output.Size(output.Stderr)
	switch {
	case most == 0 || s.tests.runBesides(""):
		s.idle = goIdle{}
	case s.idle.since.IsZero() || builds && printed != s.idle.printed:
		s.idle = goIdle{now, printed}
	case now.Sub(s.idle.since) > most && s.tell(""):
		s.idle = goIdle{}
	}
}

// seemsOver reports whether a test has ended by its output, and Go may wait for another before it says so.
func (s *goSession) seemsOver(top string) bool {
	return s.said.last.awaits(top) && s.tests.runBesides(top)
}

// overdue takes the word that no test ran for too long.
func (s *goSession) overdue() {
	if s.late != nil || s.tests.runBesides("") {
		return // it went on just in time
	}
	s.release()
	v := verdict{file: s.dirOf, verdict: labmesh.TestTimeout, log: span(output.Stdout, 0, s.c.log.at)}
	most := aroundMax(&s.c.conf)
	switch {
	case !s.built:
		v.message = fmt.Sprintf("Go did not build %s: it said nothing for %s", s.dirOf, buildMax)
	case s.ended > 0:
		v.message = fmt.Sprintf("the tests of %s had ended, and %s later its program had not: its TestMain does not return, or a process that a test started keeps its output open", s.dirOf, most)
	default:
		v.message = fmt.Sprintf("TestMain of %s, or what is set up before it, did not come to the tests within %s", s.dirOf, most)
	}
	v.message += "\n" + s.said.text.String()
	s.late = &goHang{verdict: v}
}

// hung gives the verdict on what has run out of time, if anything has, once its program has ended.
func (s *goSession) hung() {
	if s.late == nil {
		return
	}
	v, top := s.late.verdict, s.late.test
	v.message = strings.TrimSpace(strings.TrimSpace(v.message) + "\n" + telling(s.late.dump.String(), top, roomAfter(v.message)))
	switch {
	case top != "":
		s.finish(s.tests[top], top, v)
	case s.ended > 0:
		s.say(v)
	default:
		s.all(v)
	}
}
