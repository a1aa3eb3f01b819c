package suite

import (
	"cmp"
	"regexp"
	"slices"

	"github.com/labmesh/labmesh"
	"github.com/labmesh/labmesh/junit"
)

// At home a Go package is one program. Where it is split, one part may have a device, a lock or a port, and tests of the others skip
// themselves for want of that. So they run again, together, when the rest of their package is over.

// namesDevice is the reason of a skip that speaks of a device or a lock.
var namesDevice = regexp.MustCompile(`(?i)cam(era)?\b|device|/dev/|serial\b|usb|gpu|cuda|audio|busy|in use|\bf?lock(ed)?\b`)

// namesHeld is one that may be about any such thing, or says that a TestMain has left all tests out.
var namesHeld = regexp.MustCompile(namesDevice.String() + `|serial|display|hardware|socket|server|daemon|memory|` +
	`(un|not )available|\b(port|listen|bind|start|open|connect|acquire)\b|without a word of its tests`)

// lackedHeld reports whether a test, or a subtest of it, may have been skipped so. One that has passed takes all its time once more,
// so the words must be plainer.
func lackedHeld(r Run) bool {
	if r.Verdict == labmesh.TestSkipped {
		return namesHeld.MatchString(r.Message)
	}
	return namesDevice.MatchString(r.undone) || junit.TriedInVain(r.undone)
}

// suspect is a run of a case that may have been skipped so.
type suspect struct {
	it *item
	Source
}

// suspect takes the run of a case that its chunk was to make.
func (s *skips) suspect(it *item, r Run) {
	if r.Framework == "go" && len(it.Left) == 0 && !it.Case.Chained && s.q.opts.Together == "" && s.q.opts.Parallel != 1 && lackedHeld(r) {
		s.suspects = append(s.suspects, suspect{it, r.Source})
	}
}

// runAlone has suspects wait again whose package is over, and has run tests in another chunk. It takes those of one worker at a time:
// several may share a machine.
func (s *skips) runAlone() {
	if len(s.suspects) == 0 {
		return
	}
	goesOn := map[int]bool{} // by group
	for _, c := range s.q.out.chunks {
		for _, it := range c.items {
			goesOn[it.group] = true
		}
	}
	for _, it := range s.q.backlog.retries {
		goesOn[it.group] = true
	}
	ran, turn := map[int]parts{}, map[int]labmesh.WorkerID{} // by group
	s.suspects = slices.DeleteFunc(s.suspects, func(one suspect) bool {
		it, g := one.it, &s.q.backlog.groups[one.it.group]
		if ran[it.group] == nil && !goesOn[it.group] && len(g.waiting) == 0 {
			ran[it.group] = partsOf(g.all)
		}
		switch {
		case ran[it.group] == nil, cmp.Or(turn[it.group], one.Worker) != one.Worker:
			return false
		case (it.Verdict == labmesh.TestSkipped || !it.Flaky && it.Last().undone != "") && ran[it.group].beside(one.Task):
			s.again(it)
			it.Case.Single, it.hoped, turn[it.group] = true, s.q.meet(one.Worker).self, one.Worker
		}
		return true
	})
}

// parts are the chunks in which some cases had their first run, and were not skipped.
type parts map[labmesh.TaskID]bool

func partsOf(items []*item) parts {
	ran := parts{}
	for _, it := range items {
		if len(it.Left) == 0 && len(it.Runs) > 0 && it.Runs[0].Verdict != labmesh.TestSkipped {
			ran[it.Runs[0].Task] = true
		}
	}
	return ran
}

// beside reports whether there is another than this one.
func (p parts) beside(task labmesh.TaskID) bool { return len(p) > 1 || len(p) == 1 && !p[task] }
