package suite

import (
	"regexp"
	"slices"
	"sync"

	"github.com/labmesh/labmesh"
	"github.com/labmesh/labmesh/junit"
	"github.com/labmesh/labmesh/output"
)

const (
	setUpTries    = 2      // interpreters of a worker may crash or hang in one set-up: the first may be bad luck
	setUpsMax     = 10_000 // are remembered of one try of a suite
	setUpRunsMost = 16     // tries of suites are remembered
)

// notSetUp is in the error that plugin/labmesh_setups.py raises in place of a set-up.
var notSetUp = regexp.MustCompile(`\[labmesh: not set up again: (\w+)\]`)

// SetUps remembers in which set-ups that tests share the interpreters of a worker have crashed or hung. Without that each test that
// needs one would cost another start, or another timeout. The zero value is ready to use, by several goroutines too.
type SetUps struct {
	mu   sync.Mutex
	runs []*runSetUps // the oldest first
}

// runSetUps are those of one try of a suite, by their keys.
type runSetUps struct {
	of  origin
	try int

	mu    sync.Mutex
	known map[string]setUp
}

type setUp struct {
	outlasted bool // by one interpreter: others may only have waited for what that had
	tries     int  // that have ended theirs
	verdict   labmesh.TestVerdict
	message   string // of the last of these
}

func (s setUp) fatal() bool { return s.tries >= setUpTries && !s.outlasted }

// of are those that count for a chunk. One of no suite has its own.
func (s *SetUps) of(c *chunk) *runSetUps {
	run := &runSetUps{of: origin{by: c.a.Task.By, project: c.a.Task.Project, suite: c.conf.Suite}, try: max(c.conf.Try, 1), known: map[string]setUp{}}
	if c.conf.Suite == "" {
		return run
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if at := slices.IndexFunc(s.runs, func(r *runSetUps) bool { return r.of == run.of && r.try == run.try }); at >= 0 {
		return s.runs[at]
	}
	if s.runs = append(s.runs, run); len(s.runs) > setUpRunsMost {
		s.runs = slices.Delete(s.runs, 0, 1)
	}
	return run
}

func (r *runSetUps) change(key string, how func(*setUp)) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if one, is := r.known[key]; key != "" && (is || len(r.known) < setUpsMax) {
		how(&one)
		r.known[key] = one
	}
}

// fatal are the keys of those that no interpreter is to try again.
func (r *runSetUps) fatal() (keys []string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for key, one := range r.known {
		if one.fatal() {
			keys = append(keys, key)
		}
	}
	slices.Sort(keys)
	return keys
}

// passOn gives a test that was refused a set-up the verdict of the last one that tried.
func (r *runSetUps) passOn(e *event) {
	if e.Verdict != labmesh.TestError {
		return
	}
	m := notSetUp.FindStringSubmatch(e.Text)
	if m == nil {
		return
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	one := r.known[m[1]]
	if one.tries == 0 {
		return
	}
	e.Verdict, e.Text = one.verdict, one.message+junit.NotTried
	if e.Verdict == labmesh.TestCrashed { // so that they are one fault
		e.Text = crashedAt(e.ID) + e.Text
	}
}

// sharedAtHand is what tests share, and an interpreter is busy with.
type sharedAtHand struct {
	up   string // the key of what it sets up
	down string // what it tears down, in words
}

// setsUp takes the key of a set-up that begins, or none when that is over.
func (s *sharedAtHand) setsUp(c *pyChunk, key string) {
	if key == "" {
		c.setUps.change(s.up, func(one *setUp) { one.outlasted = true })
	}
	s.up = key
}

// endedIn takes the verdict on a test that the interpreter does not outlast.
func (s *sharedAtHand) endedIn(c *pyChunk, v labmesh.TestVerdict, message string) {
	if s.up != "" && s.down == "" { // unittest tears down one module as it sets up the next
		message = c.message(output.NewRedactor(c.a.Secrets).String(message))
		c.setUps.change(s.up, func(one *setUp) { one.tries, one.verdict, one.message = one.tries+1, v, message })
	}
	s.up = ""
}
