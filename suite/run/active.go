package run

import (
	"context"
	"slices"
	"time"

	"github.com/labmesh/labmesh"
	"github.com/labmesh/labmesh/suite"
)

// PytestAt, in the env of a suite's tasks, names the node on whose machine the submitter's active environment has pytest. That node
// need not know of any.
const PytestAt = "MESH_TEST_PYTEST_AT"

// startPatience is for a node that has just started to say what it has.
const startPatience = 5 * time.Second

// bind has a task run on one worker, which is known to fit.
func bind(s *labmesh.Spec, id labmesh.WorkerID) {
	if s.Requirements.WorkerID = id; s.Env[PytestAt] != "" {
		s.Requirements.Tools = withoutPytest(s.Requirements.Tools)
	}
}

func withoutPytest(tools []string) []string {
	return slices.DeleteFunc(slices.Clone(tools), func(tool string) bool { return tool == "pytest" })
}

// sole is the only worker that fits, if it does so by that environment: the scheduler would not find it. Else it is "".
func (f *fleet) sole(ctx context.Context) labmesh.WorkerID {
	if f.link.cfg.Task.Env[PytestAt] == "" {
		return ""
	}
	for end := time.Now().Add(startPatience); len(f.usable) == 0 && time.Now().Before(end); f.look() {
		select {
		case <-ctx.Done():
			return ""
		case <-time.After(showEvery):
			f.forgetAll()
		}
	}
	if len(f.usable) == 0 || slices.ContainsFunc(f.usable, func(w suite.Worker) bool { return !f.fits[w.ID].lent }) {
		return ""
	}
	return f.usable[0].ID
}
