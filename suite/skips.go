package suite

import (
	"cmp"
	"maps"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/labmesh/labmesh"
)

// hopePatience is how long cases that may well skip themselves again wait for a worker that has other tasks.
const hopePatience = 10 * time.Second

// NoTimeForSkips is why a chunk of such cases is withdrawn. Their verdicts stay.
const NoTimeForSkips = "its worker is busy, and another has tried its tests"

// word is what the reason of a skip may call a module or a program.
var word = regexp.MustCompile(`\w[\w+-]*`)

// namesPython is a reason that may be about the version of the interpreter.
var namesPython = regexp.MustCompile(`(?i)python|\bpy3|\b3\.\d`)

// namesMemory is one that may be about how much of it there is.
var namesMemory = regexp.MustCompile(`(?i)\b(memory|v?ram)\b|\d ?gi?b\b`)

// namesUser is one that may be about whether tests run as root.
var namesUser = regexp.MustCompile(`(?i)\b(root|super-?user|sudo|e?uid|cap_\w+|(un)?privilege[ds]?)\b`)

// skips gives cases that one worker did not run to others that may.
type skips struct {
	q    *Queue
	open []*item // to be looked at

	undone     undone
	subs       failedSubs
	suspects   []suspect
	uncompared bool // a case of Python was skipped, or has given up, since [RunSkipsAgain]
}

// notRun reports whether a worker may say so of a case that it does not have.
func notRun(v labmesh.TestVerdict) bool { return v == labmesh.TestSkipped || v == labmesh.TestError }

// dependent reports whether pytest-dependency has skipped a test for another, which a retry may have passed since.
func dependent(r Run) bool {
	name := r.Name[strings.LastIndexByte(r.Name, ':')+1:]
	return r.Framework == "pytest" && strings.HasPrefix(r.Message, name) && strings.Contains(r.Message, " depends on ")
}

// offer has the cases wait again for which there is a better worker.
func (s *skips) offer() {
	open := s.open
	if s.open = nil; s.q.verdicts.stopped != "" {
		return
	}
	moved := map[int]bool{} // groups that were looked at
	for _, it := range open {
		switch {
		case it.Verdict == "" && it.hoped != 0:
			it.hoped |= s.hope(it)
		case it.at != settled && it.at != retrying || it.strange || it.Case.Skipped != "":
		case len(it.Runs) == 1 && s.q.lists.void(it, s.q.meet(it.Last().Worker), it.Verdict):
			s.reopen(it)
		case it.Verdict == labmesh.TestPassed && it.Last().undone == "" && s.q.opts.Together == "":
		case len(it.Runs) == 1 && (it.Verdict == labmesh.TestXFailed || it.Verdict == labmesh.TestXPassed) && s.q.meet(it.Last().Worker).excuses(it):
			s.reopen(it)
		case it.flaky < s.q.Counts().Flaky && it.Verdict == labmesh.TestSkipped && dependent(it.Last()):
			it.flaky = s.q.Counts().Flaky
			s.reopen(it)
		case s.q.opts.Together == "":
			s.move(it)
		case !moved[it.group]:
			moved[it.group] = true
			s.move(s.q.backlog.groups[it.group].all...)
		}
	}
	s.q.verdicts.release()
	s.runAlone()
}

// move gives cases to others if there is hope for any that was skipped or lacked something. The rest run again with them, so none
// of these may have failed.
func (s *skips) move(items ...*item) {
	var hoped listers
	for _, it := range slices.Backward(items) {
		switch {
		case it.at != out && it.Lacks():
			hoped |= s.hope(it)
		case it.at != settled || it.Verdict.Bad() || it.Flaky:
			return
		}
	}
	if hoped == 0 {
		return
	}
	for _, it := range items {
		s.again(it)
		it.hoped = hoped &^ it.lacks
	}
}

// passOn gives a case to others whose run has failed for what they may have, and reports that. Such a failure stops no suite.
func (s *skips) passOn(it *item, r Run) bool {
	if !r.Verdict.Bad() || s.q.opts.Together != "" || !movable(r) {
		return false
	}
	if len(it.Runs) > 0 {
		return s.passBack(it, r)
	}
	s.q.verdicts.set(it, r)
	if it.hoped = s.hope(it); it.hoped == 0 {
		s.q.verdicts.set(it)
		return false
	}
	s.again(it)
	return true
}

// Moving counts the cases that have failed for what other workers may have, and wait for those. First is one of them.
func Moving(q *Queue) (n int, first Result) {
	for _, it := range slices.Backward(q.verdicts.items) {
		if it.Verdict == "" && len(it.Left) > 0 && it.Left[0].Verdict.Bad() {
			n, first = n+1, it.Result
		}
	}
	return n, first
}

// passBack has a retry that lacked something made again, on the worker that came to the test itself.
func (s *skips) passBack(it *item, r Run) bool {
	if !r.Verdict.Bad() || !movable(r) || r.Worker == it.Last().Worker {
		return false
	}
	able := s.q.meet(it.Last().Worker).self
	if able == 0 || it.hoped == able || movable(it.Last()) {
		return false
	}
	it.hoped = able
	s.q.backlog.retry(it)
	return true
}

// again has a case wait for another run than those it had.
func (s *skips) again(it *item) {
	for _, r := range it.Runs {
		it.Left, it.tried = append(it.Left, r), it.tried|s.q.meet(r.Worker).self
		s.subs.takeBack(r, &s.q.verdicts)
	}
	s.reopen(it)
}

// reopen takes back the verdict of a case.
func (s *skips) reopen(it *item) {
	switch {
	case it.at == retrying:
		s.q.backlog.take([]*item{it}, 0)
	case s.q.verdicts.held[it]:
		delete(s.q.verdicts.held, it)
	case it.at == settled && it.Bad():
		s.q.verdicts.lost = max(s.q.verdicts.lost-1, 0)
	}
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
// each that skipped it. Of one that failed it must have what was wanted.
func (s *skips) may(w *worker, it *item) bool {
	marks := it.marks
	if it.Verdict.Bad() && s.q.meet(it.Last().Worker).marked(it) {
		marks = 0 // the set-up of its class has failed
	}
	return w.self&^(it.lacks|marks|it.tried) != 0 && !slices.ContainsFunc(slices.Concat(it.Left, it.Runs), func(r Run) bool {
		other := s.q.meet(r.Worker)
		if r.Verdict.Bad() {
			return other == w || !w.makesUp(&other.machine, r)
		}
		if w.host != other.host && namesData(cmp.Or(r.undone, r.Message), r.Seconds) && it.excused&w.self == 0 {
			return false
		}
		if r.undone != "" {
			return other == w || !w.completes(&other.machine, it, r)
		}
		return other == w || it.marks == 0 && it.lacks&other.self == 0 && !w.exceeds(&other.machine, r.Message)
	})
}

// final is the result of a case when the suite has ended. One that is skipped for want of a worker says so. If that worker was lost
// at this very case, the case may be why: that is no skip.
func (s *skips) final(it *item) Result {
	r := it.Result
	if at := slices.IndexFunc(r.Left, func(failed Run) bool { return s.unproved(it, failed) || s.stands(failed, r.Last()) }); at >= 0 {
		return Result{Case: r.Case, Verdict: r.Left[at].Verdict, Runs: r.Left[at : at+1]}
	}
	if runs := inPart(&r); runs != nil {
		return Result{Case: r.Case, Verdict: runs[0].Verdict, Runs: runs}
	}
	if r.Verdict != labmesh.TestSkipped || it.strange || it.Case.Skipped != "" {
		return r
	}
	if last := r.Last(); s.unmet(last) {
		last.Verdict, last.Message = labmesh.TestError, "what it depends on failed when it ran a second time; with --together file or --shards 1 it runs once\n--- why it was skipped ---\n"+last.Message
		return Result{Case: r.Case, Verdict: last.Verdict, Runs: []Run{last}}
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

// unmet reports whether a test was skipped for one that has passed, and has failed when it ran once more for this one's sake.
func (s *skips) unmet(r Run) bool {
	_, rest, some := strings.Cut(r.Message, "\nran before it, and failed here: ")
	id, _, _ := strings.Cut(rest, "\n")
	return some && slices.ContainsFunc(s.q.verdicts.items, func(it *item) bool { return it.Case.ID == id && it.Verdict == labmesh.TestPassed })
}

// stands reports whether a run failed, and the last one does not make up for that: it skipped itself for what the first machine has.
func (s *skips) stands(failed, last Run) bool {
	return failed.Verdict.Bad() && last.Verdict == labmesh.TestSkipped && !wantOf(failed).build && wantOf(failed).python == 0 &&
		s.q.meet(failed.Worker).exceeds(&s.q.meet(last.Worker).machine, last.Message)
}

// exceeds reports whether a machine has what another lacks: a trait, a module or program that the project uses, or what the reason of a skip
// names: a module, program, plugin, newer Python, memory or user.
func (m *machine) exceeds(other *machine, reason string) bool {
	return beyond(m.traits, other.traits) || m.offersMore(other) || m.hasNamed(other, reason)
}

// hasNamed is that by the reason alone.
func (m *machine) hasNamed(other *machine, reason string) bool {
	return other.python > 0 && m.python > other.python && namesPython.MatchString(reason) ||
		(larger(m.memory.Host, other.memory.Host) || larger(m.memory.Device, other.memory.Device)) && namesMemory.MatchString(reason) ||
		(m.has["user root"] && other.has["user other"] || m.has["user other"] && other.has["user root"]) && namesUser.MatchString(reason) ||
		m.plugsMore(other) && noPlugin.MatchString(reason) || m.hasWord(other, reason)
}

func wordsOf(text string) []string { return word.FindAllString(strings.ToLower(text), -1) }

// hasWord reports whether a word of a text is a module or program that a machine has, and another has not.
func (m *machine) hasWord(other *machine, text string) bool {
	return slices.ContainsFunc(wordsOf(text), func(name string) bool { return m.alone(other, name) })
}

// Had are the modules and programs that reasons of skips name, and that the worker which skipped has: something else is meant, as a
// server by "needs postgres".
func Had(lists []List, results []Result) []string {
	named := map[labmesh.WorkerID]map[string]bool{}
	for i := range results {
		if r := &results[i]; r.Verdict == labmesh.TestSkipped {
			by := cmp.Or(r.Last().Worker, r.Case.Home)
			if named[by] == nil {
				named[by] = map[string]bool{}
			}
			named[by][cmp.Or(r.Case.Skipped, r.Last().Message)] = true
		}
	}
	var had []string
	for _, l := range lists {
		reasons := strings.Join(slices.Collect(maps.Keys(named[l.By])), "\n")
		words := setOf(wordsOf(reasons))
		had = append(had, slices.DeleteFunc(slices.Clone(l.Has), func(name string) bool { return !words[name] })...)
	}
	slices.Sort(had)
	return slices.Compact(had)
}

// giveUp leaves the cases of a chunk as they were, and those that wait for its worker, if nothing says that they would run there.
func (s *skips) giveUp(c *chunk) bool {
	sure := func(it *item) bool { return it.hoped&c.worker.self == 0 || it.marks != 0 }
	if c.Try > 1 || len(c.items) == 0 || slices.ContainsFunc(c.items, sure) {
		return false
	}
	items := s.q.backlog.inOrder(func(it *item) bool { return !sure(it) })
	s.q.backlog.take(items, 0)
	for _, it := range append(items, c.giveBack(func(*item) bool { return true })...) {
		s.q.verdicts.set(it, it.Left[len(it.Left)-1])
		it.at, it.tried = settled, it.tried|c.worker.self
		s.open = append(s.open, it)
	}
	s.offer()
	return true
}
