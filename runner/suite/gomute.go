package suite

import (
	"maps"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"github.com/labmesh/labmesh"
)

const failLineMax = 4 << 10

var (
	// failLine ends with the head of a failed test or subtest. What a test has printed without a newline stands before it.
	failLine = regexp.MustCompile(`--- FAIL: ([\pL\pN_]+)(/\S*)? \([\d.]+s\)\n$`)
	// loggedBelow begins what a subtest has logged.
	loggedBelow = regexp.MustCompile(`^ {8,}([\pL\pN_.-]+\.go:\d+:)`)
)

// goMute reads a test program that runs without -v, since its TestMain has dropped the flags: it names only the tests that fail.
type goMute struct {
	failed map[string]*goText // by the tests at the top
	now    *goText            // of the last of them
	line   string             // the end of a line that goes on: Go cuts long ones
	many   bool               // there were more than are kept
}

// take takes output from before the first test that is said to run.
func (m *goMute) take(out string) {
	line := m.line + out
	if !strings.HasSuffix(out, "\n") {
		m.line = line[max(0, len(line)-failLineMax):]
		return
	}
	m.line = ""
	head := failLine.FindStringSubmatch(line)
	switch {
	case line == "FAIL\n":
		m.now = nil
	case head == nil || head[2] != "":
		if m.now != nil {
			m.now.add(loggedBelow.ReplaceAllString(line, "    $1"))
		}
	case len(m.failed) >= casesMax:
		m.now, m.many = nil, true
	default:
		if m.failed == nil {
			m.failed = map[string]*goText{}
		}
		m.now = textOf(m.failed, head[1])
	}
}

// fail gives their verdicts to the tests that such a program has named. It reports whether these explain why the package
// has failed, so that its other tests have passed. A failure of a test that nobody has asked for here does not: it would be lost.
func (m *goMute) fail(s *goSession) (explained bool) {
	explained = len(m.failed) > 0 && !m.many && s.said.fell == ""
	dir := filepath.Join(s.c.a.Work(), filepath.FromSlash(s.dirOf))
	for _, name := range slices.Sorted(maps.Keys(m.failed)) {
		id := s.want[name]
		if id == "" || s.c.ended[id] {
			explained = false
			continue
		}
		s.say(verdict{id: id, file: s.dirOf, name: name, verdict: labmesh.TestFailed, message: m.failed[name].message(s.c.sources, dir, s.c.a.Secrets)})
	}
	return explained
}
