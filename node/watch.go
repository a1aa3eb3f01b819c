package node

import (
	"context"
	"math"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/labmesh/labmesh"
	"github.com/labmesh/labmesh/internal/sleep"
	"github.com/labmesh/labmesh/node/telemetry"
	"github.com/labmesh/labmesh/store"
	"github.com/labmesh/labmesh/worker"
)

// watchAgainAfter is how long the leader waits before it follows events again, when the ledger could not be read.
const watchAgainAfter = 10 * time.Second

// watch counts and traces what happens to tasks from now on, until ctx ends. The leader runs it.
func (r *replicaNode) watch(ctx context.Context) error {
	live := func(id labmesh.TaskID) (*labmesh.Task, bool) { return r.replica.View().Task(id) }
	for wait := time.Duration(0); sleep.For(ctx, wait); wait = watchAgainAfter {
		now := store.Position{Index: r.replica.View().Index(), N: math.MaxInt32}
		err := r.ledger.Follow(ctx, live, now, func(e labmesh.Event) error {
			r.metrics.Count(&e)
			if r.tracer != nil {
				r.tracer.Trace(&e)
			}
			return nil
		})
		if err != nil && ctx.Err() == nil {
			r.logger.WarnContext(ctx, "metrics and traces miss some tasks", "err", err)
		}
	}
	return nil
}

// collectors are the metrics that only a replica has.
func (r *replicaNode) collectors() []prometheus.Collector {
	list := append(r.metrics.Collectors(), telemetry.Gauges(r.replica))
	if r.tracer != nil {
		list = append(list, r.tracer.Collector())
	}
	return list
}

// collectors are the metrics that every node has.
func (n *Node) collectors() []prometheus.Collector {
	return append(n.files.Collectors(), telemetry.Disk(n.cfg.DataDir, worker.DiskFloor))
}
