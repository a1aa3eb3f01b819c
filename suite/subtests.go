package suite

import (
	"strings"

	"github.com/labmesh/labmesh"
	"github.com/labmesh/labmesh/junit"
)

// subtests are the Go tests that have a subtest which failed, and whether all such are in quarantine. A subtest ends before its test.
type subtests map[report]bool

// quarantined reports whether the failure of a Go test does not count: it or a test around it is listed, or it has failed by such subtests alone.
func (s subtests) quarantined(run Run, listed func(id string) bool) bool {
	if run.Framework != "go" || !run.Verdict.Bad() || listed == nil {
		return false
	}
	of := func(name string) report { return report{work(run.File, name, ""), run.Task} }
	holds := run.Quarantined || listed(caseID(&run.TestCase)) || s[of(run.Name)] && run.Verdict == labmesh.TestFailed && junit.Reason(run.Message) == ""
	for _, name := range around(run.Name) {
		holds = holds || listed(run.File+"::"+name)
	}
	for _, name := range around(run.Name) {
		all, some := s[of(name)]
		s[of(name)] = holds && (all || !some)
	}
	return holds
}

// around are the names of the Go tests that a subtest is within.
func around(name string) (names []string) {
	for at := strings.LastIndexByte(name, '/'); at >= 0; at = strings.LastIndexByte(name[:at], '/') {
		names = append(names, name[:at])
	}
	return names
}
