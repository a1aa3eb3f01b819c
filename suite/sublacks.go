package suite

import (
	"slices"

	"github.com/labmesh/labmesh"
	"github.com/labmesh/labmesh/junit"
)

// A Go test with a table fails by its subtests, and only these say what their worker lacks. It moves for them, and runs again whole.

// wantsRead is how many failed subtests are asked that: a table may have thousands.
const wantsRead = 64

// failedSubs are the Go subtests that have failed, by the runs of all tests around them. A subtest ends before these.
type failedSubs map[report][]*item

// add takes the run of a case.
func (f failedSubs) add(it *item, run Run) {
	if run.Framework != "go" || !run.Verdict.Bad() || !it.strange {
		return
	}
	for _, name := range around(run.Name) {
		f[reportOf(run, name)] = append(f[reportOf(run, name)], it)
	}
}

// wants are what the subtests of a run have failed for, and another machine may have.
func (f failedSubs) wants(run Run) (wants []want) {
	if !run.Verdict.Bad() {
		return nil
	}
	subs := f[reportOf(run, run.Name)]
	for _, sub := range subs[:min(len(subs), wantsRead)] {
		if w := wantOf(sub.Last()); w != (want{}) && !slices.Contains(wants, w) {
			wants = append(wants, w)
		}
	}
	return wants
}

// takeBack has the subtests of a run that moves be without a verdict, where they have lacked something. One that has panicked gives no reason.
func (f failedSubs) takeBack(run Run, v *verdicts) {
	for _, sub := range f[reportOf(run, run.Name)] {
		if sub.Lacks() || len(sub.Runs) == 1 && run.Verdict == labmesh.TestCrashed && junit.Reason(sub.Last().Message) == "" {
			sub.Left = append(sub.Left, sub.Runs...)
			v.set(sub)
		}
	}
	delete(f, reportOf(run, run.Name))
}

// unproved reports whether the failure of a subtest stands that was taken back: it has not run since, or only where that was lacking too.
func (s *skips) unproved(it *item, failed Run) bool {
	if !it.strange || it.Verdict.Bad() || !failed.Verdict.Bad() {
		return false
	}
	return it.Verdict == "" || movable(failed) && !s.q.meet(it.Last().Worker).makesUp(&s.q.meet(failed.Worker).machine, failed)
}
