package chaos

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/labmesh/labmesh/lab"
)

// stormKills is the number of kills in a [Storm].
const stormKills = 3

// Breaker makes and ends the faults of a network.
type Breaker interface {
	Break(kind Kind, node int) error
	Heal() error
}

// Injector makes the faults of a plan in a mesh.
type Injector struct {
	Mesh    *lab.Mesh
	Network Breaker                // may be nil for a plan of [NewProcessPlan]
	Back    func()                 // called when a node has been started again; may be nil
	Begins  func(Fault, *lab.Node) // called before each fault, with its victim; may be nil
}

// Run makes all faults of a plan at their times. When it returns, all faults have ended, or the error says which has not.
func (i Injector) Run(ctx context.Context, p Plan) error {
	began := time.Now()
	for _, f := range p.Faults {
		if err := sleep(ctx, time.Until(began.Add(f.At))); err != nil {
			return err
		}
		if err := i.inject(ctx, f); err != nil {
			return fmt.Errorf("%s: %w", f, err)
		}
	}
	return nil
}

// inject makes a fault now, and ends it after its time.
func (i Injector) inject(ctx context.Context, f Fault) error {
	n, err := i.victim(ctx, f)
	if err != nil {
		return err
	}
	if i.Begins != nil {
		i.Begins(f, n)
	}
	switch f.Kind {
	case Stop:
		return errors.Join(n.Stop(), sleep(ctx, f.For), i.start(ctx, n))
	case Kill:
		return errors.Join(n.Kill(), sleep(ctx, f.For), i.start(ctx, n))
	case Storm:
		for range stormKills {
			if err := errors.Join(n.Kill(), sleep(ctx, f.For/(2*stormKills)), i.start(ctx, n), sleep(ctx, f.For/(2*stormKills))); err != nil {
				return err
			}
		}
		return nil
	case Freeze:
		return errors.Join(n.Pause(), sleep(ctx, f.For), n.Resume())
	}
	return errors.Join(i.Network.Break(f.Kind, f.Node), sleep(ctx, f.For), i.Network.Heal())
}

// victim is the node that a fault hits. A node that has crashed is an error: a restart would hide the crash.
func (i Injector) victim(ctx context.Context, f Fault) (n *lab.Node, err error) {
	if err := allRunning(i.Mesh); err != nil {
		return nil, err
	}
	if f.Node != Leader {
		return i.Mesh.Nodes[f.Node], nil
	}
	err = bounded(ctx, healWait, "elect a leader", func(ctx context.Context) error {
		n, err = i.Mesh.Leader(ctx)
		return err
	})
	return n, err
}

// allRunning is an error if the process of a node has ended.
func allRunning(m *lab.Mesh) error {
	for _, n := range m.Nodes {
		if !n.Running() {
			return fmt.Errorf("%s has ended, and no planned fault ended it", n.Name)
		}
	}
	return nil
}

func (i Injector) start(ctx context.Context, n *lab.Node) error {
	if ctx.Err() != nil {
		return context.Cause(ctx)
	}
	err := n.Start(ctx)
	if err == nil && i.Back != nil {
		i.Back()
	}
	return err
}

func sleep(ctx context.Context, d time.Duration) error {
	timer := time.NewTimer(d)
	defer timer.Stop()
	select {
	case <-timer.C:
		return nil
	case <-ctx.Done():
		return context.Cause(ctx)
	}
}
