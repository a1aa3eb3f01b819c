package suite

import (
	"maps"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/labmesh/labmesh"
)

// hopePatience is how long cases that may well skip themselves again wait for a worker that has other tasks.
const hopePatience = 10 * time.Second

// NoTimeForSkips is why a chunk of such cases is withdrawn. They stay skipped.
const NoTimeForSkips = "its worker is busy, and its tests have skipped themselves on another"

// word is what the reason of a skip may call a module or a program.
var word = regexp.MustCompile(`\w[\w+-]*`)

// skips gives cases that one worker did not run to others that may.
type skips struct {
	q    *Queue
	open []*item // to be looked at
}

// notRun reports whether a worker may say so of a case that it does not have.
func notRun(v labmesh.TestVerdict) bool { return v == labmesh.TestSkipped || v == labmesh.TestError }

// offer has the cases wait again for which there is a better worker.
func (s *skips) offer() {
	open := s.open
	if s.open = nil; s.q.verdicts.stopped != "" {
		return
	}
	for _, it := range open {
		switch {
		case it.Verdict == "" && it.hoped != 0:
			it.hoped |= s.hope(it)
		case it.at != settled || it.strange || it.Case.Skipped != "" || len(it.Runs) != 1 || !notRun(it.Verdict):
		case s.q.meet(it.Last().Worker).misses(it):
			s.q.verdicts.set(it)
			s.q.backlog.wait(it)
		case s.q.opts.Together != "":
			s.move(s.q.backlog.groups[it.group].all...)
		default:
			s.move(it)
		}
	}
}

// move gives cases to others if all were skipped, and there is hope for any.
func (s *skips) move(items ...*item) {
	var hoped listers
	for _, it := range slices.Backward(items) {
		if it.Verdict != labmesh.TestSkipped {
			return
		}
		hoped |= s.hope(it)
	}
	if hoped == 0 {
		return
	}
	for _, it := range items {
		s.again(it)
		it.hoped = hoped &^ it.lacks
	}
}

// again has a case that was skipped wait for another run.
func (s *skips) again(it *item) {
	it.skipped = append(it.skipped, it.Last())
	it.tried |= s.q.meet(it.Last().Worker).self
	s.q.verdicts.set(it)
	s.q.backlog.wait(it)
}

// hope are the workers that are there, and may run a case which was skipped.
func (s *skips) hope(it *item) (hoped listers) {
	for _, w := range s.q.workers {
		if s.may(w, it) {
			hoped |= w.self
		}
	}
	return hoped
}

// may reports whether a worker may run a case which was skipped: it is without the mark that others have on it, or has more than
// each that skipped it.
func (s *skips) may(w *worker, it *item) bool {
	return w.self&^(it.lacks|it.marks|it.tried) != 0 && !slices.ContainsFunc(slices.Concat(it.skipped, it.Runs), func(r Run) bool {
		other := s.q.meet(r.Worker)
		return other == w || it.marks == 0 && it.lacks&other.self == 0 && !w.exceeds(&other.machine, r.Message)
	})
}

// final is the result of a case when the suite has ended. One that is skipped for want of a worker says so. If that worker was lost
// at this very case, the case may be why: that is no skip.
func (s *skips) final(it *item) Result {
	r := it.Result
	if r.Verdict != labmesh.TestSkipped || it.strange || it.Case.Skipped != "" {
		return r
	}
	for _, id := range slices.Sorted(maps.Keys(s.q.known)) {
		w := s.q.known[id]
		if !s.may(w, it) || slices.Contains(s.q.workers, w) {
			continue
		}
		if r.Missed = id; it.lost&w.self != 0 && it.lacks|it.marks != 0 {
			last := r.Last()
			last.Verdict, last.Message = labmesh.TestCrashed, "its worker was lost while it was next, and the others skip it: "+last.Message
			return Result{Case: r.Case, Verdict: last.Verdict, Runs: []Run{last}}
		}
	}
	return r
}

// exceeds reports whether a machine has what another lacks: a trait, or a module or program that the reason of a skip names.
func (m *machine) exceeds(other *machine, reason string) bool {
	return beyond(m.traits, other.traits) ||
		slices.ContainsFunc(word.FindAllString(strings.ToLower(reason), -1), func(name string) bool { return m.has[name] && !other.has[name] })
}

// giveUp leaves the cases of a chunk skipped, and those that wait for its worker, if nothing says that they would run there.
func (s *skips) giveUp(c *chunk) bool {
	sure := func(it *item) bool { return it.hoped&c.worker.self == 0 || it.marks != 0 }
	if c.Try > 1 || len(c.items) == 0 || slices.ContainsFunc(c.items, sure) {
		return false
	}
	items := s.q.backlog.inOrder(func(it *item) bool { return !sure(it) })
	s.q.backlog.take(items, 0)
	for _, it := range append(items, c.giveBack(func(*item) bool { return true })...) {
		s.q.verdicts.set(it, it.skipped[len(it.skipped)-1])
		it.at, it.tried = settled, it.tried|c.worker.self
		s.open = append(s.open, it)
	}
	s.offer()
	return true
}
