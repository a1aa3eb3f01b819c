package suite

import (
	"cmp"
	"regexp"
	"slices"

	"github.com/labmesh/labmesh"
)

// At home a Go package is one program. Where it is split, one part may have a device, a lock or a port, and tests of the others skip
// themselves for want of that. So they run again, together, when the rest of their package is over.

// namesHeld is the reason of a skip that may be about such a thing, or says that a TestMain has left all tests out.
var namesHeld = regexp.MustCompile(`(?i)cam(era)?\b|device|/dev/|serial|usb|gpu|cuda|audio|display|hardware|socket|server|daemon|memory|busy|in use|` +
	`(un|not )available|\b(f?lock(ed)?|port|listen|bind|start|open|connect|acquire)\b|without a word of its tests`)

// suspect is a run of a case that may have been skipped so.
type suspect struct {
	it *item
	Source
}

// suspect takes the run of a case that its chunk was to make.
func (s *skips) suspect(it *item, r Run) {
	if r.Framework == "go" && r.Verdict == labmesh.TestSkipped && len(it.Left) == 0 && !it.Case.Chained &&
		s.q.opts.Together == "" && s.q.opts.Parallel != 1 && namesHeld.MatchString(r.Message) {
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
	ran, turn := map[int]map[labmesh.TaskID]bool{}, map[int]labmesh.WorkerID{} // by group
	s.suspects = slices.DeleteFunc(s.suspects, func(one suspect) bool {
		it, g := one.it, &s.q.backlog.groups[one.it.group]
		if ran[it.group] == nil && !goesOn[it.group] && len(g.waiting) == 0 {
			ran[it.group] = g.parts()
		}
		switch parts := ran[it.group]; {
		case parts == nil, cmp.Or(turn[it.group], one.Worker) != one.Worker:
			return false
		case it.Verdict == labmesh.TestSkipped && (len(parts) > 1 || len(parts) == 1 && !parts[one.Task]):
			s.again(it)
			it.Case.Single, it.hoped, turn[it.group] = true, s.q.meet(one.Worker).self, one.Worker
		}
		return true
	})
}

// parts are the chunks in which cases of a group had their first run, and were not skipped.
func (g *group) parts() map[labmesh.TaskID]bool {
	parts := map[labmesh.TaskID]bool{}
	for _, it := range g.all {
		if len(it.Left) == 0 && len(it.Runs) > 0 && it.Runs[0].Verdict != labmesh.TestSkipped {
			parts[it.Runs[0].Task] = true
		}
	}
	return parts
}
