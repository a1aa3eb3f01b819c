// Package leader is what only the leader of a mesh does: it places tasks, says whose
// fault a failure is, keeps the leases of workers, watches deadlines, submits what is to
// run at set times, and chooses who holds the log. It hands nothing over to the next leader: all follows from the view.
package leader

import (
	"context"
	"log/slog"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/labmesh/labmesh"
	"github.com/labmesh/labmesh/consensus"
	"github.com/labmesh/labmesh/mesh"
)

// Config is what a leader needs.
type Config struct {
	Replica     *consensus.Replica
	Roster      Roster
	MaxReplicas int
	Feature     int    // the feature level that this node knows
	LeaseLost   func() // is called for each silent worker that is given up; may be nil
	Logger      *slog.Logger
}

// Roster is who is heard of in the mesh. It is *[mesh.Host].
type Roster interface {
	ID() labmesh.NodeID
	Heard() map[labmesh.NodeID]mesh.Heard
	Changed() <-chan struct{}
}

// Leader does the leader's work whenever this node leads.
type Leader struct {
	cfg    Config
	leases atomic.Pointer[leases] // of this leadership; nil while this node does not lead
}

// New makes the leader of a node.
func New(cfg Config) *Leader { return &Leader{cfg: cfg} }

// Lead does the leader's work until ctx ends. began is when this leadership did, on
// the leader's clock: workers that were not heard of since have a whole lease from then on.
func (l *Leader) Lead(ctx context.Context, began time.Time) error {
	leases := newLeases(l.cfg.Replica)
	l.leases.Store(leases)
	defer l.leases.CompareAndSwap(leases, nil)
	p := &placement{Config: l.cfg, leases: leases, began: began, last: map[labmesh.NodeID]time.Time{}}
	s := &schedules{l.cfg}
	r := &replicas{Config: l.cfg, yielded: time.Now(), heard: map[labmesh.NodeID]time.Time{}}
	defer l.cfg.Replica.OnEntry(consensus.EntryHook{Amend: p.attribute, Add: p.placeWithSubmit})()
	g, ctx := errgroup.WithContext(ctx)
	g.Go(func() error { return p.place(ctx) })
	g.Go(func() error { return p.tend(ctx) })
	g.Go(func() error { return s.keep(ctx) })
	g.Go(func() error { return r.keep(ctx) })
	g.Go(func() error { return (&sweeps{Config: l.cfg}).keep(ctx) })
	return g.Wait()
}

// propose hands in what was planned. The state may refuse some of it, as it has
// moved on since.
func (c *Config) propose(ctx context.Context, cmds []labmesh.Command) error {
	rc, err := c.Replica.ProposeHere(ctx, cmds...)
	if err != nil {
		return err
	}
	for i, a := range rc.Answers {
		if a.Refused != nil {
			c.Logger.DebugContext(ctx, "not done: the mesh has moved on", "command", cmds[i].CommandName(), "why", a.Refused.Message)
		}
	}
	return nil
}
