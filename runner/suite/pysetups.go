package suite

import (
	"regexp"

	"github.com/labmesh/labmesh"
	"github.com/labmesh/labmesh/junit"
	"github.com/labmesh/labmesh/output"
)

// setUpTries is how many interpreters of a worker may crash or hang in one set-up that tests share: the first may be bad luck.
const setUpTries = 2

// notSetUp is in the error that plugin/labmesh_setups.py raises in place of a set-up.
var notSetUp = regexp.MustCompile(`\[labmesh: not set up again: (\w+)\]`)

// passOn gives a test that was refused a set-up the verdict of the last one that tried.
func passOn(known *tryDeaths, e *event) {
	if e.Verdict != labmesh.TestError {
		return
	}
	m := notSetUp.FindStringSubmatch(e.Text)
	if m == nil {
		return
	}
	last := known.get(m[1])
	if last.count == 0 {
		return // an earlier life of this worker knew
	}
	if e.Verdict, e.Text = last.verdict, last.message+junit.NotTried; e.Verdict == labmesh.TestCrashed {
		e.Text = crashedAt(e.ID) + e.Text // so that they are one fault
	}
}

// sharedAtHand is what tests share, and an interpreter is busy with.
type sharedAtHand struct {
	up   string // the key of what it sets up
	down string // what it tears down, in words
}

// setsUp takes the key of a set-up that begins, or none when that is over.
func (s *sharedAtHand) setsUp(c *chunk, key string) {
	if key == "" && s.up != "" {
		c.deaths.change(s.up, func(d *deaths) { d.outlasted = true })
	}
	s.up = key
}

// endedIn takes the verdict on a test that the interpreter does not outlast.
func (s *sharedAtHand) endedIn(c *chunk, v labmesh.TestVerdict, message string) {
	if s.up != "" && s.down == "" { // unittest tears down one module as it sets up the next
		message = c.message(output.NewRedactor(c.a.Secrets).String(message))
		c.deaths.change(s.up, func(d *deaths) { d.count, d.verdict, d.message = d.count+1, v, message })
	}
	s.up = ""
}
