package suite

import (
	"regexp"
	"slices"
	"strings"

	"github.com/labmesh/labmesh"
)

// A test of Go checks an error at a line of its own, and one of Python may get it there from a call or a name. That line says where the
// error was met, and not where it arose: a server that is down, or a function that was renamed, is met at hundreds.

const (
	metAtLeast   = 3 // places, for an error to be one fault. At fewer, each is worth its own traceback
	wordsAtLeast = 5 // of an error that is known again
)

var (
	goChecked = regexp.MustCompile(`^\S+\.go:\d+: (.*)`)
	// goUnexpected says that it is an error. Testify has after it what the test adds.
	goUnexpected = regexp.MustCompile(`^((?i:received unexpected error|expected (?:no|nil) err(?:or)?,? (?:but )?got):? \S+ \S+ \S.*?)( \(.*)?$`)
	// goCompares is what a test says of a wrong value.
	goCompares = regexp.MustCompile(`(?i)\b(got|want(ed)?|have|expect(ed)?|actual|(not )?equal|should|must|mismatch|assert\w*|wrong)\b|[!=]=`)
	// goExited is all that Go says of a program that has failed, for whatever reason.
	goExited = regexp.MustCompile(`(exit status \d+|signal: \w+)( \(.*)?$`)
	// pythonNames is an error that names something, as one of an index out of range does not.
	pythonNames = regexp.MustCompile(`^[\w.]+(Error|Exception): .*('.+'|\w\(\))`)
)

// met is the error that the tests of a fault have met at a line of their own, without the line; "" where it says too little to be known again.
func (f Fault) met() string {
	first := f.Cases[0]
	if first.Verdict != labmesh.TestFailed {
		return ""
	}
	if first.Last().Framework == "go" {
		return goError(f.Reason)
	}
	own := first.Case.File != "" && strings.Contains(raisedAt(first.Last().Message), first.Case.File)
	if !own || !pythonNames.MatchString(f.Reason) || strings.HasPrefix(f.Reason, "AssertionError") || len(strings.Fields(f.Reason)) < wordsAtLeast {
		return ""
	}
	return f.Reason
}

// goError is the error in the reason of a Go test; "" where it has none. One that is passed on has a colon.
func goError(reason string) string {
	said := goChecked.FindStringSubmatch(reason)
	if said == nil || goExited.MatchString(reason) {
		return ""
	}
	if m := goUnexpected.FindStringSubmatch(said[1]); m != nil {
		return m[1]
	}
	if !strings.Contains(said[1], ": ") || len(strings.Fields(said[1])) < wordsAtLeast || goCompares.MatchString(said[1]) {
		return ""
	}
	return said[1]
}

// joinMet makes one of the faults whose tests have met the same error.
func joinMet(faults []Fault) (joined []Fault) {
	errors, places := make([]string, len(faults)), map[string]int{}
	for i, f := range faults {
		errors[i] = f.met()
		places[errors[i]]++
	}
	index := map[string]int{}
	for i, f := range faults {
		at, known := index[errors[i]]
		switch {
		case errors[i] == "" || places[errors[i]] < metAtLeast:
			joined = append(joined, f)
		case known:
			joined[at].Cases = append(joined[at].Cases, f.Cases...)
		default:
			index[errors[i]] = len(joined)
			joined = append(joined, Fault{Reason: errors[i], Cases: slices.Clone(f.Cases)})
		}
	}
	return joined
}
