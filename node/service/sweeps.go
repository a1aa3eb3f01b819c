package service

import (
	"context"

	"github.com/labmesh/labmesh"
	"github.com/labmesh/labmesh/api"
	"github.com/labmesh/labmesh/node/httpapi"
	"github.com/labmesh/labmesh/sweep"
)

// sweeps tells of sweeps, and ends them.
type sweeps struct{ log Log }

// cancelsMax is how many tasks one entry of the log cancels.
const cancelsMax = 1000

// Sweeps is those that are under way, and the newest that are over.
func (s *sweeps) Sweeps(ctx context.Context) (list []labmesh.Sweep, _ error) {
	for sweep := range s.log.latest(ctx).Coming.Sweeps.All() {
		list = append(list, *sweep)
	}
	return list, nil
}

// RunningCells is how many tasks of a sweep run now.
func (s *sweeps) RunningCells(id string) (n int) {
	view := s.log.View()
	for w := range view.Workers() {
		for t := range view.Live.Held(w.ID) {
			if t.Sweep == id && t.Phase == labmesh.Running {
				n++
			}
		}
	}
	return n
}

// CancelSweep has no more tasks of a sweep submitted, and cancels those that were, the newest first: else others would
// start in the place of each that ends.
func (s *sweeps) CancelSweep(ctx context.Context, id, by, reason string) (cancelled int, err error) {
	if err := s.log.do(ctx, labmesh.StopSweep{ID: id, By: by, Reason: "cancelled by " + by + ": " + reason}); err != nil {
		return 0, err
	}
	var cmds []labmesh.Command
	send := func() error {
		if len(cmds) == 0 {
			return nil
		}
		rc, err := s.log.Propose(ctx, cmds...)
		if err != nil {
			return err
		}
		for _, a := range rc.Answers {
			if a.Refused == nil { // else it has just ended
				cancelled++
			}
		}
		cmds = nil
		return s.log.Await(ctx, rc.Index)
	}
	for t := range s.log.View().TasksBefore(0) {
		if t.Sweep != id || t.Phase.Final() || t.Phase == labmesh.Cancelling || t.Group != nil && t.Group.Rank > 0 {
			continue
		}
		if cmds = append(cmds, labmesh.CancelTask{ID: t.ID, By: by, Reason: reason}); len(cmds) == cancelsMax {
			if err := send(); err != nil {
				return cancelled, err
			}
		}
	}
	return cancelled, send()
}

// SubmitSweep brings a sweep into the mesh. The leader submits its tasks.
func (s *submits) SubmitSweep(ctx context.Context, by httpapi.Caller, r api.SweepRequest) (made labmesh.Sweep, created bool, err error) {
	if s.log.View().Level() < labmesh.LevelOf(labmesh.PutSweep{}) {
		return made, false, labmesh.Refuse(labmesh.Conflict, "The mesh takes sweeps once all of its nodes that hold the log are upgraded (labmesh doctor shows who is behind)")
	}
	made = labmesh.Sweep{ID: NewID(), Name: r.Name, Project: by.Project, By: by.Who(), Template: r.Template, Matrix: r.Matrix}
	if r.IdempotencyKey != "" {
		made.ID = string(taskIn(by.Project+"/"+r.IdempotencyKey, 0))
	}
	if old, ok := s.log.latest(ctx).Coming.Sweeps.Get(made.ID); ok {
		return *old, false, nil
	}
	first, err := s.checkSweep(ctx, by, &made)
	if err != nil {
		return made, false, err
	}
	made.Lifted = s.lifts(by, &first)
	if err := s.insist(ctx, labmesh.PutSweep{Sweep: made}); err != nil {
		return made, false, err
	}
	s.spreadBundles([]labmesh.Spec{first})
	return made, true, nil
}

// checkSweep refuses a sweep that may not be submitted. It returns the task of its first cell.
func (s *submits) checkSweep(ctx context.Context, by httpapi.Caller, made *labmesh.Sweep) (first labmesh.Spec, err error) {
	plan, err := sweep.New(made.Name, made.Template, made.Matrix)
	if err == nil {
		err = plan.Check()
	}
	if err == nil {
		first, err = plan.Task(0)
	}
	if err != nil {
		return first, err
	}
	if err := api.ValidateSpec(&first); err != nil { // also its bundle
		return first, err
	}
	made.Cells = plan.Cells()
	after, err := s.ledger.FindIDs(ctx, first.DependsOn...)
	if err != nil {
		return first, err
	}
	for _, t := range after {
		if err := sweep.Awaits(&first, t.ID, t.Phase); err != nil {
			return first, err
		}
	}
	_, err = s.admit(ctx, by, []labmesh.Spec{first}, "", 0)
	return first, err
}
