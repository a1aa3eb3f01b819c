package suite

import (
	"maps"
	"os/exec"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/labmesh/labmesh/internal/ends"
	"github.com/labmesh/labmesh/output"
)

// goSaid is what one run of `go test` printed outside of tests.
type goSaid struct {
	text   goPrinted             // since the last package ended
	builds map[string]*ends.Text // by import path: what the compiler said
	failed map[string]string     // by import path: why the package failed
	none   bool                  // the package had no test to run
	left   bool                  // its program has ended with 0 amid a test, and go test tells that as the end of the test
	fell   string                // the line that tells of a race before its tests, or a race or a crash after them
	at     time.Time             // when the package failed
	mute   goMute
	last   goReported
}

// crashLine is how the runtime, or Go, begins to say that a program has died.
var crashLine = regexp.MustCompile(`^(panic: |fatal error: |signal: |SIG[A-Z]+: |\*\*\* Test (killed|I/O incomplete))`)

// fail takes the event that a package failed.
func (s *goSaid) fail(e goEvent, secrets map[string]string) {
	why := s.text.ofDeath(secrets) + e.Output
	if b := s.builds[e.FailedBuild]; b != nil {
		why = b.String() + withoutC(b.String()) + "[build failed]\n" // as Go ends what it says; suite/verdicts.go reads that
	}
	s.failed[e.Package], s.at = why, e.Time
	s.text = goPrinted{}
}

// unbuilt is all that Go before 1.24 says among its events of a package that does not build.
var unbuilt = regexp.MustCompile(`^FAIL\t([[:graph:]]+) \[(?:build|setup) failed\]\n$`)

// explained is why a package has failed, with what such a Go has printed to stderr: of that package, or else of what it imports.
func (c *goChunk) explained(why string) string {
	m := unbuilt.FindStringSubmatch(why)
	if m == nil {
		return why
	}
	said := c.printedSince(output.Stderr, c.errorsFrom, 64<<10)
	if own := regexp.MustCompile(`(?m)^# ` + regexp.QuoteMeta(m[1]) + `(_test)?( .*)?\n(# .*\n)*([^#].*\n)*`).FindString(said); own != "" {
		said = own
	}
	return said + withoutC(said) + "[build failed]\n"
}

// withoutC explains names that the compiler misses: without a word, Go leaves out the files that it has no C compiler for.
func withoutC(said string) string {
	there := func(name string) bool { _, err := exec.LookPath(name); return err == nil }
	if !strings.Contains(said, " undefined") || there("gcc") || there("clang") {
		return ""
	}
	return "this machine has no C compiler, so Go leaves out files that use cgo\n" // suite/lacks.go reads that
}

// why is the reason that a package gave for its failure, or the text of one that gave none.
func (s *goSaid) why() string {
	why := s.text.String()
	for _, text := range s.failed {
		why = text
	}
	return why
}

// all is everything that was printed.
func (s *goSaid) all(secrets map[string]string) string {
	return s.last.ofOthers(secrets) + s.text.String() + strings.Join(slices.Sorted(maps.Values(s.failed)), "")
}

// textOf is the text of one name, which may be new.
func textOf[T any](texts map[string]*T, name string) *T {
	if texts[name] == nil {
		texts[name] = new(T)
	}
	return texts[name]
}
