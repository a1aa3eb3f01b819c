package suite

import (
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/labmesh/labmesh"
	"github.com/labmesh/labmesh/output"
	"github.com/labmesh/labmesh/process"
)

// crashed names the test that ended its program.
func (s *goSession) crashed(top string, exit process.Exit, err error) {
	t := s.tests[top]
	text, rest := t.ofDeath(s.c.a.Secrets), s.said.all(s.c.a.Secrets)
	v := verdict{file: s.dirOf, name: top, verdict: labmesh.TestCrashed, seconds: max(s.said.at.Sub(t.began).Seconds(), 0), log: span(output.Stdout, t.from, s.c.log.at),
		message: fmt.Sprintf("crashed while running %s: %s\n%s", top, goEnding(exit, err, text+"\n"+rest)+t.within(&s.said.last), text+rest)}
	if strings.Contains(text+rest, "panic: test timed out after ") {
		v.verdict = labmesh.TestTimeout
		if id := s.want[s.want.of(top)]; !s.c.quarantine[id] && !likeAny(s.c.conf.Quarantine, id) {
			s.c.deaths.change(s.dirOf, func(d *deaths) { d.count++ })
		}
	}
	s.finish(t, top, v)
}

// endedByStray takes the crash or timeout of a test that nobody asked for, as one that testing.RunTests runs. It counts for
// the tests under way; without any it is a case of its own, which would be in the way of the others in each run.
func (s *goSession) endedByStray(under []string, v verdict) {
	for _, top := range under {
		v.name = top
		s.finish(s.tests[top], top, v)
	}
	if len(under) == 0 {
		s.release()
		s.say(v)
		s.all(verdict{file: s.dirOf, verdict: labmesh.TestError, message: "its program did not get past " + v.name})
	}
}

// goCrash is the death of a test program while several tests ran. Unless one of them dies alone too, it is an error of the
// package: some tests break only side by side, as by concurrent writes to a map.
type goCrash struct {
	suspects []string // ids
	verdict  verdict
}

// crashedTogether notes that the program died while these tests ran, and returns their ids.
func (s *goSession) crashedTogether(names []string, exit process.Exit, err error) (ids []string) {
	for _, name := range names {
		ids = append(ids, s.want[name])
	}
	text := s.printedBy(names)
	v := verdict{file: s.dirOf, verdict: labmesh.TestError,
		message: fmt.Sprintf("crashed while running %s side by side, and with none of them alone: %s\n%s", strings.Join(names, ", "), goEnding(exit, err, text), text)}
	if !s.c.clashes(v) {
		s.c.crashes = append(s.c.crashes, goCrash{ids, v})
	}
	return ids
}

// tooLate is the panic of a goroutine that uses a test which has ended.
var tooLate = regexp.MustCompile(`(?m)^panic: \w+ in goroutine after ([^\s/]+)\S* has completed(?s:.*)`)

// endedByEarlier reports whether the program died of a test that had ended before these, and makes that an error of the package.
// A retry of the tests that it met would pass.
func (s *goSession) endedByEarlier(names []string) bool {
	m := tooLate.FindStringSubmatch(s.printedBy(names))
	if m == nil || s.tests[m[1]] != nil || s.want[m[1]] == "" || !slices.Contains(s.order, m[1]) {
		return false
	}
	v := verdict{file: s.dirOf, verdict: labmesh.TestError, message: m[0]}
	if s.c.quarantine[s.want[m[1]]] {
		v.name = m[1] + "/(after its end)" // the quarantine is not to hold for other errors of the package
	}
	s.say(v)
	return true
}

// printedBy is the output of tests that have not ended, and what belongs to none.
func (s *goSession) printedBy(names []string) string {
	var printed strings.Builder
	for _, name := range names {
		printed.WriteString(s.tests[name].ofDeath(s.c.a.Secrets))
	}
	return printed.String() + s.said.all(s.c.a.Secrets)
}
