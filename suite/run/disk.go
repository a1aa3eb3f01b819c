package run

import (
	"slices"
	"time"

	"github.com/labmesh/labmesh"
	"github.com/labmesh/labmesh/suite"
)

// fullDisk is a worker that had no room for a chunk.
type fullDisk struct {
	worker labmesh.WorkerID
	at     time.Time
}

const (
	diskRest     = 10 * time.Second // without chunks, in which a worker makes room or says that it takes no work
	fullDisksMax = 64               // after so many, what a chunk could not keep is not written again
)

// rest has no chunk go to such a worker for a while. It would seem the idlest, and use up the tries of all tests within a second.
func (f *fleet) rest(id labmesh.WorkerID, why string) {
	if !slices.ContainsFunc(f.full, func(d fullDisk) bool { return d.worker == id }) {
		f.link.cfg.Note("labmesh: the disk of %s is full, and its tests run again: %s", f.host(id), why)
	}
	f.full = append(f.full, fullDisk{id, time.Now()})
	f.usable = slices.DeleteFunc(f.usable, func(w suite.Worker) bool { return w.ID == id })
}

// rests reports whether that while lasts.
func rests(full []fullDisk, id labmesh.WorkerID) bool {
	return slices.ContainsFunc(full, func(d fullDisk) bool { return d.worker == id && time.Since(d.at) < diskRest })
}
