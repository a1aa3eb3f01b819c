package suite

import (
	"path"
	"regexp"
	"slices"
	"strings"

	"github.com/labmesh/labmesh"
	"github.com/labmesh/labmesh/junit"
)

// tornDown reports whether a tear-down failed that may be of what was set up for other tests: a retry of this one alone
// would prove nothing.
func tornDown(r Run) bool {
	return r.Verdict == labmesh.TestError && strings.HasPrefix(r.Message, "in teardown") || junit.SharedTearDown(r.Message) != ""
}

// sharesWithCounted reports whether a test that is not in quarantine may share with a case what could not be torn down after a run of it.
func (v *verdicts) sharesWithCounted(it *item, run Run) bool {
	if !run.Verdict.Bad() || junit.SharedTearDown(run.Message) == "" {
		return false
	}
	_, holder, _ := strings.Cut(junit.SharedTearDown(run.Message), " of ")
	wide := holder != "" && !strings.Contains(holder, path.Base(it.Case.File)) // the session, or a package
	return slices.ContainsFunc(v.items, func(other *item) bool {
		return other != it && !other.Case.Quarantined && (wide || other.Case.File == it.Case.File)
	})
}

// sharedDown says what else was wrong than the test itself, where each interpreter has that of its own; "" for all others.
func sharedDown(r Run) string {
	if r.Verdict != labmesh.TestError {
		return ""
	}
	if what := junit.SharedTearDown(r.Message); what != "" && strings.HasPrefix(r.Message, what) {
		return what + "\n" + junit.Reason(r.Message)
	}
	return ""
}

// besides is the second line of such a message: how the test itself ended, and after which test the framework alone has the error.
var besides = regexp.MustCompile(`^(in teardown: .*)\nthis test: (passed|skipped|xfailed|xpassed)(?:; the last to share it: (.*))?`)

// ownPart is a run without the error of what its test shares with others.
func ownPart(r Run) Run {
	m := besides.FindStringSubmatch(r.Message)
	if r.Verdict, r.Message = labmesh.TestPassed, ""; m != nil {
		r.Verdict = labmesh.TestVerdict(m[2])
	}
	return r
}

// placeShared moves errors of what tests share from the test that an interpreter ran last to the one that the framework alone runs last.
func placeShared(results []Result) {
	for i := range results {
		from := &results[i]
		run := from.Last()
		if from.Verdict != labmesh.TestError || len(from.Runs) != 1 || !from.Bad() {
			continue
		}
		m := besides.FindStringSubmatch(run.Message)
		if m == nil || m[3] == "" {
			continue
		}
		at := slices.IndexFunc(results, func(r Result) bool { return r.Case.ID == m[3] })
		if at < 0 || at == i || results[at].Verdict == "" || results[at].Case.Quarantined {
			continue // it must count somewhere
		}
		from.Runs = []Run{ownPart(run)}
		from.Verdict = from.Last().Verdict
		to := &results[at]
		last := to.Last()
		switch said := m[1] + run.Message[len(m[0]):]; {
		case !to.Verdict.Bad():
			last.Verdict, last.Message, last.Source, last.Log = labmesh.TestError, said, run.Source, run.Log
		case !strings.Contains(last.Message, m[1]):
			last.Message += "\n" + said
		}
		to.Runs, to.Verdict, to.Flaky = append(slices.Clone(to.Runs[:len(to.Runs)-1]), last), last.Verdict, false
	}
}
