package suite

import (
	"regexp"
	"slices"
)

// Data may lie on one machine alone. No list says where, so a test that names a path which it has not found is tried on each other machine.

// dataSecondsMax is how long such a run may have taken: it may end in the same way everywhere.
const dataSecondsMax = 10

var (
	// fixedPath is one that a reason names from the root or the home.
	fixedPath = regexp.MustCompile(`(?:^|[\s'"(=])(~?/[\pL\pN_.][^\s'"]*)`)
	// ownPath is of a task or a process, and nowhere else. The TMPDIR of a task ends in t and a number.
	ownPath = regexp.MustCompile(`^(/var)?/tmp/|^/dev/shm/|^/proc/\d|/t/\d+/|/attempts/`)
	// noPathThere is how Python, Go and their libraries fail for one.
	noPathThere = regexp.MustCompile(`(?i)FileNotFoundError|no such file or directory|does(n't| not) exist`)
	// notExisting is how pytest explains that an assert has missed one.
	notExisting = regexp.MustCompile(`False = (?:<function (?:exists|isfile|isdir) at .*|(?:exists|is_file|is_dir)\(\)\n.*)`)
)

// namesData reports whether the reason of a short run has a path that another machine may have.
func namesData(reason string, seconds float64) bool {
	return seconds <= dataSecondsMax &&
		slices.ContainsFunc(fixedPath.FindAllStringSubmatch(reason, -1), func(m []string) bool { return !ownPath.MatchString(m[1]) })
}

// lacksData reports that of a run which has failed for such a path.
func lacksData(r Run, reason string) bool {
	if !noPathThere.MatchString(reason) {
		reason = notExisting.FindString(r.Message)
	}
	return namesData(reason, r.Seconds)
}
