package suite

import (
	"slices"
	"strings"

	"github.com/labmesh/labmesh"
	"github.com/labmesh/labmesh/junit"
)

// A fixture skips its tests where it cannot have a server, a device or a lock. If it was set up in another chunk, then that one may have had
// the thing, or only its machine has it. So these tests run again at the end, there, in one interpreter. So do those that say that they
// have tried in vain, or have found too little memory.

// Fixtures is what the result of a chunk says of those of pytest, of each setUpClass, and of each call of skip that its tests came by.
type Fixtures struct {
	Source    `json:"-"`
	SetUp     []string          `json:"fixtures"`
	SkippedBy map[string]string `json:"skipped_by"` // with the reason, or its beginning
}

// RunSkipsAgain has such cases wait again where a suite would be done, and says how many they are. Only then it asks what chunks have told.
func RunSkipsAgain(q *Queue, told func() []Fixtures) (again int) {
	if !q.skips.uncompared || q.out.last < 2 || q.opts.Parallel == 1 || q.verdicts.stopped != "" || !q.Done() {
		return 0
	}
	q.skips.uncompared = false
	able, parts := q.skips.ableElsewhere(told()), partsOf(q.verdicts.items)
	for _, it := range q.verdicts.items {
		if it.Verdict != labmesh.TestSkipped && !gaveUp(it, it.Last()) || it.strange || it.Case.Skipped != "" || q.meet(it.Last().Worker).marked(it) {
			continue
		}
		if workers, may := q.skips.mayRunAlone(it, able[it.Last().Task], parts); may {
			for _, one := range q.skips.withChain(it) {
				q.skips.again(one)
				one.hoped, again, q.opts.Parallel = workers&^one.lacks, again+1, 1
			}
		}
	}
	return again
}

// gaveUp reports whether a test has called pytest.xfail in place of a skip, as those of NumPy do at a MemoryError.
func gaveUp(it *item, r Run) bool {
	return r.Verdict == labmesh.TestXFailed && !it.Case.Excused && junit.TriedInVain(r.Message)
}

// mayRunAlone reports whether a case that was skipped may run with no other interpreter beside, and on which workers.
func (s *skips) mayRunAlone(it *item, able []elsewhere, ran parts) (workers listers, may bool) {
	last := it.Last()
	if at := slices.IndexFunc(able, func(a elsewhere) bool { return strings.Contains(last.Message, a.reason) }); at >= 0 {
		var lacking listers // it has failed there for something else
		for _, r := range it.Left {
			if r.Verdict.Bad() {
				lacking |= s.q.meet(r.Worker).self
			}
		}
		workers = able[at].workers &^ lacking
		return workers, workers != 0 || lacking == 0
	}
	return s.q.meet(last.Worker).self, ran.beside(last.Task) && junit.TriedInVain(last.Message)
}

// withChain is a case with those that it may build on, or that build on it. Those that have failed keep that verdict.
func (s *skips) withChain(it *item) []*item {
	all := []*item{it}
	if s.q.opts.Together != "" {
		all = s.q.backlog.groups[it.group].all
	} else if it.Case.Chained {
		all = it.file.items
	}
	return slices.DeleteFunc(slices.Clone(all), func(one *item) bool { return len(one.Runs) != 1 || one.Verdict.Bad() || one.Case.Skipped != "" })
}

// elsewhere is the reason of a fixture that has skipped tests in one chunk, and the workers on which others have set it up.
type elsewhere struct {
	reason  string
	workers listers
}

func (s *skips) ableElsewhere(chunks []Fixtures) map[labmesh.TaskID][]elsewhere {
	setUp := map[string][]Source{}
	for _, c := range chunks {
		for _, key := range c.SetUp {
			setUp[key] = append(setUp[key], c.Source)
		}
	}
	able := map[labmesh.TaskID][]elsewhere{}
	for _, c := range chunks {
		for key, reason := range c.SkippedBy {
			one, some := elsewhere{reason: reason}, false
			for _, other := range setUp[key] {
				if other.Task != c.Task {
					one.workers, some = one.workers|s.q.meet(other.Worker).self, true
				}
			}
			if some && (!strings.HasPrefix(key, "setUpClass ") || namesHeld.MatchString(reason)) { // it may go by its class
				able[c.Task] = append(able[c.Task], one)
			}
		}
	}
	return able
}
