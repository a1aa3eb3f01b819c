package run

import (
	"github.com/labmesh/labmesh"
	"github.com/labmesh/labmesh/suite"
)

// single are the workers on which the programs of a suite take turns. Each gets one chunk at a time: more would wait there with tests
// that others could run, and each would collect the suite anew.
type single map[labmesh.WorkerID]bool

// add takes in that a chunk has given way on a worker of a fleet.
func (s single) add(id labmesh.WorkerID, f *fleet) {
	if !s[id] {
		f.link.cfg.Note("labmesh: tests need the same port, device, file or memory, so %s runs one at a time from now on", f.host(id))
	}
	s[id] = true
	s.narrow(f.usable)
}

// narrow leaves them one slot.
func (s single) narrow(workers []suite.Worker) {
	for i := range workers {
		if w := &workers[i]; s[w.ID] {
			w.Slots, w.Taken = 1, w.Taken/w.Slots
		}
	}
}
