// Package telemetry tells monitoring systems how the mesh does: metrics for Prometheus, and a trace of each task for
// OpenTelemetry. It only watches. Nothing in the mesh waits for it, and it may lose what a collector does not take.
package telemetry

import (
	"cmp"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/labmesh/labmesh"
)

// causeNone is the cause of an attempt that completed.
const causeNone = "none"

// Metrics count what happens on a replica. Only the leader counts tasks and workers, so the sum over all nodes is the
// figure of the mesh.
type Metrics struct {
	commit, fsync prometheus.Histogram
	start         *prometheus.HistogramVec
	attempts      *prometheus.CounterVec
	leases        prometheus.Counter
}

// NewMetrics makes metrics that are all zero.
func NewMetrics() *Metrics {
	logBuckets := prometheus.ExponentialBuckets(0.00025, 2, 16) // 0.25 ms to 8 s
	m := &Metrics{
		commit: prometheus.NewHistogram(prometheus.HistogramOpts{
			Name: "labmesh_commit_seconds", Help: "How long the leader took to commit and apply an entry of the log.", Buckets: logBuckets,
		}),
		fsync: prometheus.NewHistogram(prometheus.HistogramOpts{
			Name: "labmesh_fsync_seconds", Help: "How long this node took to write entries of the log and sync them to its disk.", Buckets: logBuckets,
		}),
		start: prometheus.NewHistogramVec(prometheus.HistogramOpts{
			Name: "labmesh_submit_to_start_seconds", Help: "From the submit of a task, or its start_after, to its first start.",
			Buckets: prometheus.ExponentialBuckets(0.002, 3, 17), // 2 ms to a day
		}, []string{"type"}),
		attempts: prometheus.NewCounterVec(prometheus.CounterOpts{
			Name: "labmesh_attempts_total", Help: "Attempts that ended, by cause; none for completed ones.",
		}, []string{"cause"}),
		leases: prometheus.NewCounter(prometheus.CounterOpts{
			Name: "labmesh_leases_lost_total", Help: "Workers that the leader gave up because they were silent.",
		}),
	}
	// Prometheus sees no increase in a series that appears with its first count.
	for _, kind := range labmesh.Kinds() {
		m.start.WithLabelValues(string(kind))
	}
	for _, cause := range []labmesh.Cause{causeNone, labmesh.CauseExit, labmesh.CauseWorkerLost, labmesh.CauseSpawn, labmesh.CauseDisk, labmesh.CauseOffer, labmesh.CauseBundle, labmesh.CauseWorker} {
		m.attempts.WithLabelValues(string(cause))
	}
	return m
}

// Collectors are the metrics, for a registry.
func (m *Metrics) Collectors() []prometheus.Collector {
	return []prometheus.Collector{m.commit, m.fsync, m.start, m.attempts, m.leases}
}

// Committed counts an entry that the leader has committed.
func (m *Metrics) Committed(took time.Duration) { m.commit.Observe(took.Seconds()) }

// Synced counts a write to the log.
func (m *Metrics) Synced(took time.Duration) { m.fsync.Observe(took.Seconds()) }

// LeaseLost counts a worker that the leader has given up.
func (m *Metrics) LeaseLost() { m.leases.Inc() }

// Count counts an event.
func (m *Metrics) Count(e *labmesh.Event) {
	switch e.Type {
	case labmesh.TaskStarted:
		if t := e.Task; !t.Created.IsZero() && !startedBefore(t) {
			m.start.WithLabelValues(string(t.Spec.Kind)).Observe(max(e.At.Sub(due(t)), 0).Seconds())
		}
	case labmesh.AttemptEnded:
		if a := endedIn(e); a != nil {
			m.attempts.WithLabelValues(string(cmp.Or(a.Cause, causeNone))).Inc()
		}
	}
}

// endedIn is the attempt whose end e tells of. An event that was read back from the ledger has it in the history of its task.
func endedIn(e *labmesh.Event) *labmesh.Attempt {
	if e.Attempt != nil {
		return e.Attempt
	}
	for i := range e.Task.History {
		if a := &e.Task.History[i]; a.Number == e.Task.Attempt {
			return a
		}
	}
	return nil
}

// startedBefore reports whether an earlier attempt of t has started.
func startedBefore(t *labmesh.Task) bool {
	for i := range t.History {
		if a := &t.History[i]; a.Number < t.Attempt && !a.Started.IsZero() {
			return true
		}
	}
	return false
}

// due is the earliest time at which t was allowed to start.
func due(t *labmesh.Task) time.Time {
	if t.Spec.StartAfter.After(t.Created) {
		return t.Spec.StartAfter
	}
	return t.Created
}
