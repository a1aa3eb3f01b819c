package suite

import (
	"regexp"
	"strings"
)

// goReported is the test or subtest whose "--- PASS" line, or the like, came last. Go tells of its end only when another test is
// named, and takes all that is printed until then for its output. Beside parallel tests that may be long, and hold the crash of one.
// The line alone ends no test: a test may print it, as when it runs its own program.
type goReported struct {
	test  string
	ended bool // Go has told of that since
	after goPrinted
}

var (
	reportLine = regexp.MustCompile(`^ *--- (?:PASS|FAIL|SKIP): (\S+) \(`)
	// panicStack is that of the goroutine which has panicked.
	panicStack = regexp.MustCompile(`(?m)^goroutine \d+ .*:\n(?:.+\n)+`)
)

// take follows the events of all tests.
func (r *goReported) take(e goEvent) {
	switch {
	case r.endsBy(e):
		r.ended = true
	case strings.Contains(e.Output, "--- ") && reports(e):
		*r = goReported{test: e.Test}
	case r.awaits(e.Test) && e.Action == "output":
		r.after.add(e.Output)
	case r.test != "":
		*r = goReported{}
	}
}

// reports tells whether an event has the line with which its test ends.
func reports(e goEvent) bool {
	m := reportLine.FindStringSubmatch(e.Output)
	return m != nil && m[1] == e.Test
}

// awaits reports whether a test seems to be over, and Go has not told of that.
func (r *goReported) awaits(test string) bool { return test != "" && r.test == test && !r.ended }

// endsBy reports whether an event tells of such an end.
func (r *goReported) endsBy(e goEvent) bool {
	return r.awaits(e.Test) && (e.Action == "pass" || e.Action == "fail" || e.Action == "skip")
}

// ofOthers is what was printed after a test that has ended.
func (r *goReported) ofOthers(secrets map[string]string) string {
	if !r.ended {
		return ""
	}
	return r.after.ofDeath(secrets)
}

// strayPanic reports whether that has a panic which is not the test's own: of Go's timeout, or of a goroutine that some test has started.
func (r *goReported) strayPanic() bool {
	begins := r.after.Head() // further on are other goroutines
	stack := panicStack.FindString(begins)
	return r.ended && stack != "" && !strings.Contains(stack, "\ntesting.tRunner") && !strings.Contains(begins, "[recovered")
}
