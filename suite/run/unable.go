package run

import (
	"errors"
	"slices"

	"github.com/labmesh/labmesh"
	"github.com/labmesh/labmesh/api"
	"github.com/labmesh/labmesh/suite"
)

// A worker may fit a suite, and still be unable to begin: it cannot install what that needs, or start its program.

// endError is a task that ended without its result.
type endError struct{ task api.TaskDetail }

func (e *endError) Error() string { return string(e.task.Error) }

// brokeOff reports whether a collection is worth one more try: it made way, lost its worker, or had no room. The mesh starts one that is bound only once.
func brokeOff(err error, try int) bool {
	end, ok := errors.AsType[*endError](err)
	if !ok || end.task.Attempts > 1 {
		return false
	}
	cause := labmesh.Cause(end.task.Cause)
	return cause.Recalled() || (cause == labmesh.CauseWorkerLost || cause == labmesh.CauseDisk) && try < collectTries
}

// failed is unable for the task of an error.
func (f *fleet) failed(err error) bool {
	end, ok := errors.AsType[*endError](err)
	return ok && f.unable(labmesh.WorkerID(end.task.Worker), labmesh.Cause(end.task.Cause), end.Error())
}

// unable takes in why a task has ended, and reports whether its worker leaves the suite to others for that.
func (f *fleet) unable(id labmesh.WorkerID, cause labmesh.Cause, why string) bool {
	if !slices.Contains([]labmesh.Cause{labmesh.CauseEnvironment, labmesh.CauseBundle, labmesh.CauseProgram}, cause) || !f.spares(id) {
		return false
	}
	if !f.left(id) {
		f.able[id] = false
		f.noteLeaves(id, suite.CollectError{Message: why})
	}
	f.dropUnable()
	return true
}

// left reports whether a worker was unable.
func (f *fleet) left(id labmesh.WorkerID) bool {
	able, known := f.able[id]
	return known && !able
}

// hopeful reports whether a worker is able, or can soon show that. One that is busy for long is not waited for: the fault may be the suite's.
func (f *fleet) hopeful(w suite.Worker) bool { return f.able[w.ID] || !f.left(w.ID) && f.frees[w.ID] }

// spares reports whether the suite would go on without a worker that cannot begin.
func (f *fleet) spares(id labmesh.WorkerID) bool {
	return !f.able[id] && slices.ContainsFunc(f.usable, func(w suite.Worker) bool { return w.ID != id && f.hopeful(w) })
}

// dropUnable has no more go to those that were unable, as long as there is hope for another.
func (f *fleet) dropUnable() {
	if slices.ContainsFunc(f.usable, f.hopeful) {
		f.usable = slices.DeleteFunc(f.usable, func(w suite.Worker) bool { return f.left(w.ID) })
	}
}

// collector is the worker that is to collect the suite after others were unable; "" for any.
func (f *fleet) collector() labmesh.WorkerID {
	if at := slices.IndexFunc(f.usable, f.hopeful); at >= 0 && len(f.able) > 0 {
		return f.usable[at].ID
	}
	return f.link.sole
}
