package suite

import (
	"regexp"
	"slices"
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
	of := func(name string) report { return reportOf(run, name) }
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

// reportOf stands for the run of a Go test with this name, in the package and task of another.
func reportOf(run Run, name string) report { return report{work(run.File, name, ""), run.Task} }

// around are the names of the Go tests that a subtest is within.
func around(name string) (names []string) {
	for at := strings.LastIndexByte(name, '/'); at >= 0; at = strings.LastIndexByte(name[:at], '/') {
		names = append(names, name[:at])
	}
	return names
}

// changing is what may be a time, a port or an address in a name.
var changing = regexp.MustCompile(`[[:xdigit:]]*\d[[:xdigit:]]*`)

// retriedAsOthers gives a Go subtest that failed the verdict of its retry, where its test has passed and called it otherwise then.
func retriedAsOthers(results []Result) {
	kin := func(c *Case) (test, all string) {
		top, sub, _ := strings.Cut(c.Name, "/")
		return c.File + "::" + top, c.File + "::" + top + "/" + changing.ReplaceAllString(sub, "0")
	}
	passedAt, anew := map[string]int{}, map[string][]Run{}
	for _, r := range results {
		if run := r.Last(); run.Framework == "go" && run.Try > 1 && run.Verdict == labmesh.TestPassed {
			if passedAt[caseID(&run.TestCase)] = run.Try; len(r.Runs) == 1 {
				_, all := kin(&r.Case)
				anew[all] = append(anew[all], run)
			}
		}
	}
	for i := range results {
		r := &results[i]
		if len(anew) == 0 || !r.Verdict.Bad() {
			continue
		}
		test, all := kin(&r.Case)
		if at := slices.IndexFunc(anew[all], func(run Run) bool { return run.Try == passedAt[test] && run.Try > r.Last().Try }); at >= 0 {
			r.Runs, r.Verdict, r.Flaky = append(slices.Clone(r.Runs), anew[all][at]), labmesh.TestPassed, true
		}
	}
}
