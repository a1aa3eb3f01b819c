package telemetry

import (
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/labmesh/labmesh"
	"github.com/labmesh/labmesh/internal/disk"
	"github.com/labmesh/labmesh/state"
)

// prioritiesMax is how many priorities of one class of tasks a scrape looks through for the oldest task.
const prioritiesMax = 1000

var (
	oldestWaiting = prometheus.NewDesc("labmesh_oldest_waiting_seconds", "How long the oldest task in the queue has waited; 0 when there is none.", []string{"type"}, nil)
	quarantined   = prometheus.NewDesc("labmesh_workers_quarantined", "Workers that get no tasks because tasks fail only there.", nil, nil)
	diskFree      = prometheus.NewDesc("labmesh_disk_free_bytes", "Free space on the file system that holds the data dir.", nil, nil)
	diskSize      = prometheus.NewDesc("labmesh_disk_size_bytes", "Size of the file system that holds the data dir.", nil, nil)
	diskFloor     = prometheus.NewDesc("labmesh_disk_floor_bytes", "Free space below which this node takes no work.", nil, nil)
)

// Replica is a copy of the log. It is *consensus.Replica.
type Replica interface {
	View() state.View
	Now() time.Time
}

// Gauges reads figures from the view of a replica at each scrape.
func Gauges(r Replica) prometheus.Collector {
	return prometheus.CollectorFunc(func(ch chan<- prometheus.Metric) {
		view := r.View()
		for kind, wait := range longestWaits(view, r.Now()) {
			ch <- prometheus.MustNewConstMetric(oldestWaiting, prometheus.GaugeValue, wait.Seconds(), string(kind))
		}
		held := 0.0
		for w := range view.Workers() {
			if w.Status == labmesh.WorkerQuarantined {
				held++
			}
		}
		ch <- prometheus.MustNewConstMetric(quarantined, prometheus.GaugeValue, held)
	})
}

// longestWaits is how long the oldest queued task of each kind has waited. A retry waits since the end of the attempt before.
func longestWaits(view state.View, now time.Time) map[labmesh.Kind]time.Duration {
	waits := map[labmesh.Kind]time.Duration{}
	for _, kind := range labmesh.Kinds() {
		waits[kind] = 0
	}
	for class := range view.Live.Classes() {
		t := view.Live.Oldest(class.ID, prioritiesMax)
		if t == nil {
			continue
		}
		since := due(t)
		if n := len(t.History); n > 0 {
			since = t.History[n-1].Ended
		}
		waits[class.Kind] = max(waits[class.Kind], now.Sub(since))
	}
	return waits
}

// Disk measures the file system that holds dir at each scrape. Below floor free bytes the node takes no work.
func Disk(dir string, floor func(dir string) (uint64, error)) prometheus.Collector {
	return prometheus.CollectorFunc(func(ch chan<- prometheus.Metric) {
		if room, err := disk.Of(dir); err == nil {
			ch <- prometheus.MustNewConstMetric(diskFree, prometheus.GaugeValue, float64(room.Free))
			ch <- prometheus.MustNewConstMetric(diskSize, prometheus.GaugeValue, float64(room.Total))
		}
		if least, err := floor(dir); err == nil {
			ch <- prometheus.MustNewConstMetric(diskFloor, prometheus.GaugeValue, float64(least))
		}
	})
}
