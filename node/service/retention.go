package service

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"log/slog"
	"maps"
	"slices"
	"time"

	"github.com/labmesh/labmesh"
	"github.com/labmesh/labmesh/api"
	"github.com/labmesh/labmesh/node/ledger"
	"github.com/labmesh/labmesh/state"
	"github.com/labmesh/labmesh/store"
)

// Times and sizes of pruning. Ledgers write nothing else while they delete the rows of a step.
const (
	pruneStep  = 2000            // tasks in a step
	pruneFor   = 5 * time.Second // steps of one request
	pruneLook  = 50_000          // tasks that are looked for at once
	pruneEvery = time.Minute     // how often the leader looks whether a day has passed
	pruneDay   = 24 * time.Hour  // how often it prunes, or each tenth of the time for which tasks are kept, if that is less
	testsKept  = 90 * pruneDay   // what suites of tests learn from is not older
	pruneRest  = time.Second     // the longest rest after a step
)

// retention has the mesh forget tasks.
type retention struct {
	log    Log
	ledger *ledger.Ledger
	trail  *Records
	logger *slog.Logger
}

// Retention is for how long tasks are remembered.
func (s *retention) Retention(ctx context.Context) (api.RetentionReply, error) {
	ended := s.log.latest(ctx).Ended
	return api.RetentionReply{Retention: ended.Retention(), Pruned: ended.Pruned()}, nil
}

// SetRetention says for how long.
func (s *retention) SetRetention(ctx context.Context, r labmesh.Retention) error {
	return s.log.do(ctx, labmesh.SetRetention{Retention: r})
}

// pruner is the ledger, if it can tell which tasks are old.
func (s *retention) pruner(ctx context.Context) (store.Pruner, error) {
	p, ok := s.ledger.Pruner()
	if !ok {
		return nil, labmesh.Refuse(labmesh.Unavailable, "prune: this node keeps its ledger in memory, which speaks no SQL; ask another node")
	}
	if gap, lacking, err := s.ledger.Gap(ctx); err != nil || lacking {
		if err == nil {
			err = labmesh.Refuse(labmesh.Unavailable, "prune: the ledger of this node lacks the rows of log entries %d to %d, which it fetches from other nodes: try again later, or ask another node", gap.After+1, gap.Upto)
		}
		return nil, err
	}
	return p, nil
}

// PlanPrune says what would go.
func (s *retention) PlanPrune(ctx context.Context, p labmesh.Prunable) (api.PrunePlan, error) {
	view := s.log.latest(ctx)
	if most := s.log.Now().Add(-labmesh.PruneSecondsMin * time.Second); p.Before.After(most) {
		p.Before = most
	}
	p.Keep, p.Upto, p.Tests = inUse(view), view.Index(), s.log.Now().Add(-testsKept)
	s.ledger.CatchUp(ctx, view.Index())
	ledger, err := s.pruner(ctx)
	if err != nil {
		return api.PrunePlan{}, err
	}
	w, err := ledger.Weigh(ctx, &p)
	return api.PrunePlan{What: p, Tasks: w.Tasks, Oldest: api.Time{Time: w.Oldest}, Newest: api.Time{Time: w.Newest}, Rows: w.Rows, Bytes: w.Bytes}, err
}

// inUse names the tasks, groups, suites and sweeps that what is live needs.
func inUse(view state.View) []string {
	names := map[string]bool{}
	for t := range view.Tasks(0) {
		if t.Phase.Final() {
			continue
		}
		for _, id := range t.Spec.DependsOn {
			names[string(id)] = true
		}
		if t.Group != nil {
			names[string(t.Group.ID)] = true
		}
		suite := t.Spec.SuiteID()
		if t.Spec.Kind == labmesh.Suite {
			var job struct{ Suite string }
			_ = json.Unmarshal(t.Spec.Config, &job) // one that cannot be read runs no tests
			suite = job.Suite
		}
		if suite != "" {
			names[suite] = true
		}
	}
	for sweep := range view.Coming.Sweeps.All() {
		if !sweep.Over() {
			names[sweep.ID] = true
		}
	}
	return slices.Sorted(maps.Keys(names))
}

// ArchivePrunable writes rows of tasks that would go.
func (s *retention) ArchivePrunable(ctx context.Context, p labmesh.Prunable, table string, w io.Writer) error {
	ledger, err := s.pruner(ctx)
	if err != nil {
		return err
	}
	return ledger.Archive(ctx, &p, table, w)
}

// Prune has the mesh forget some of the tasks that p chooses.
func (s *retention) Prune(ctx context.Context, p labmesh.Prunable, by string) (reply api.PruneReply, err error) {
	view := s.log.latest(ctx)
	if most := s.log.Now().Add(-labmesh.PruneSecondsMin * time.Second); p.Before.After(most) {
		return reply, labmesh.RefuseField("before", "before: %s: it must be %d seconds ago at least", p.Before.Format(time.RFC3339), labmesh.PruneSecondsMin)
	}
	p.Keep = append(slices.Clone(p.Keep), inUse(view)...)
	s.ledger.CatchUp(ctx, view.Index())
	ledger, err := s.pruner(ctx)
	if err != nil {
		return reply, err
	}
	ids, err := ledger.Prunable(ctx, &p, pruneLook)
	if err != nil {
		return reply, err
	}
	began := time.Now()
	for some := range slices.Chunk(ids, pruneStep) {
		if err := s.step(ctx, some, by); err != nil {
			if reply.Tasks > 0 && labmesh.ReasonOf(err) == labmesh.Conflict {
				return api.PruneReply{Tasks: reply.Tasks, More: true}, nil // others prune too
			}
			return reply, err
		}
		reply.Tasks += len(some)
		if time.Since(began) > pruneFor {
			break
		}
	}
	reply.More = reply.Tasks < len(ids) || len(ids) == pruneLook
	return reply, nil
}

// step has the mesh forget tasks, and rests for as long as the ledger took: it has other things to write.
func (s *retention) step(ctx context.Context, ids []labmesh.TaskID, by string) error {
	rc, err := s.log.Propose(ctx, labmesh.PruneTasks{Tasks: ids, After: s.log.View().Ended.Pruned(), By: by})
	if err != nil {
		return err
	}
	if refused := rc.Answers[0].Refused; refused != nil {
		return refused
	}
	if err := s.log.Await(ctx, rc.Index); err != nil {
		return err
	}
	began := time.Now()
	if err := s.ledger.Await(ctx, rc.Index); err != nil {
		return err
	}
	select {
	case <-time.After(min(time.Since(began), pruneRest)):
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}

// KeepRetention prunes tasks that are older than the mesh is to remember, until ctx ends. It is the leader's work: what is left to
// do follows from the ledger.
func (s *retention) KeepRetention(ctx context.Context) error {
	ticker := time.NewTicker(pruneEvery)
	defer ticker.Stop()
	for done := (time.Time{}); ; {
		select {
		case <-ticker.C:
		case <-ctx.Done():
			return nil
		}
		view := s.log.View()
		r := view.Ended.Retention()
		keep := time.Duration(r.Seconds) * time.Second
		if keep == 0 {
			continue
		}
		before := s.log.Now().Add(-keep).Truncate(min(pruneDay, keep/10))
		if before.Equal(done) {
			continue
		}
		if err := s.keepTo(ctx, labmesh.Prunable{Before: before, KeepBenchmarks: r.KeepBenchmarks}); err != nil {
			s.logger.WarnContext(ctx, "old tasks not pruned, trying again", "err", err)
			continue
		}
		done = before
	}
}

// keepTo prunes all that p chooses, and puts on record that it did.
func (s *retention) keepTo(ctx context.Context, p labmesh.Prunable) error {
	view, tasks := s.log.View(), 0
	p.Upto, p.Tests = view.Index(), s.log.Now().Add(-testsKept)
	for more := true; more; {
		reply, err := s.Prune(ctx, p, labmesh.PruneActor)
		if err != nil {
			return err
		}
		tasks, more = tasks+reply.Tasks, reply.More
	}
	if tasks == 0 {
		return nil
	}
	s.logger.InfoContext(ctx, "old tasks pruned", "tasks", tasks, "before", p.Before)
	return s.trail.Record(ctx, labmesh.AuditRecord{At: s.log.Now(), Actor: labmesh.PruneActor, Action: "prune", Count: tasks, Outcome: "ok",
		Target: fmt.Sprintf("tasks that ended before %s", p.Before.UTC().Format("2006-01-02 15:04"))})
}
