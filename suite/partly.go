package suite

import (
	"regexp"
	"slices"
	"strings"

	"github.com/labmesh/labmesh"
)

// A test may do less on one machine than on another, and not be skipped: a subtest of Go skips itself, or a test calls pytest.xfail.
// It runs again, whole, where it may do more. That takes its time once more, so its reason must point to that worker.

// undoneMax is how many bytes of the names and reasons of its subtests are kept for a test.
const undoneMax = 16 << 10

// namesMachine is a reason that may be about a device or a platform.
var namesMachine = regexp.MustCompile(`(?i)gpu|cuda|nvidia|rocm|metal|device|accelerator|hardware|platform|goos|goarch|linux|darwin|mac ?os|windows|` +
	`amd64|x86|aarch64|arm64|\b(mps|arm|arch|architecture)\b`)

// undone is what the subtests that skipped themselves have said, by their Go tests that have not ended.
type undone map[report]string

// of is why a run has done less than it may elsewhere; "" where it has not. It is to see each run: a subtest ends before its test.
func (u undone) of(run Run) string {
	if run.Framework != "go" {
		if run.Verdict == labmesh.TestXFailed {
			return run.Message
		}
		return ""
	}
	name, sub, within := strings.Cut(run.Name, "/")
	test := reportOf(run, name)
	if within {
		if run.Verdict == labmesh.TestSkipped && len(u[test]) < undoneMax {
			u[test] += sub + ": " + run.Message + "\n"
		}
		return ""
	}
	why := u[test]
	if delete(u, test); run.Verdict != labmesh.TestPassed {
		return ""
	}
	return why
}

// completes reports whether a machine may do what a run has left undone on another.
func (m *machine) completes(other *machine, it *item, r Run) bool {
	name, top := lacked(r.undone, r.undone)
	if m.alone(other, name) || m.alone(other, top) || noCommand.MatchString(r.undone) && m.offersMore(other) || m.makesUp(other, r) {
		return true // a mark may expect another error
	}
	return it.excused&m.self == 0 && (m.hasNamed(other, r.undone) || r.Framework == "pytest" && m.offersMore(other) ||
		beyond(m.traits, other.traits) && namesMachine.MatchString(r.undone))
}

// ranElsewhere takes in that a Go subtest comes again in another chunk, and reports whether the earlier run stays: it does where
// this one is skipped. Neither is a try of the other.
func (v *verdicts) ranElsewhere(it *item, r Run) (stays bool) {
	before := it.Last()
	if !it.strange || r.Framework != "go" || len(it.Runs) != 1 || before.Verdict.Bad() || before.Try != r.Try || before.Source == r.Source {
		return false
	}
	if r.Verdict != labmesh.TestSkipped {
		v.set(it)
	}
	return r.Verdict == labmesh.TestSkipped
}

// inPart is the last run of a case that did some of it, where it was skipped or not run after that; nil where there is none.
func inPart(r *Result) []Run {
	if r.Verdict == "" || r.Verdict == labmesh.TestSkipped {
		for at, run := range slices.Backward(r.Left) {
			if run.undone != "" || run.Verdict == labmesh.TestPassed {
				return r.Left[at : at+1]
			}
		}
	}
	return nil
}
