package webhooks

import "github.com/prometheus/client_golang/prometheus"

// The values of the label result.
const (
	resultDelivered = "delivered"
	resultFailed    = "failed"
)

func newDeliveries() *prometheus.CounterVec {
	c := prometheus.NewCounterVec(prometheus.CounterOpts{
		Name: "labmesh_webhook_deliveries_total", Help: "Tries to deliver a message to a webhook that this node made as the leader.",
	}, []string{"result"})
	c.WithLabelValues(resultDelivered) // both series start at 0, so that the first failure is an increase
	c.WithLabelValues(resultFailed)
	return c
}

// Collectors are the metrics of webhooks.
func (w *Webhooks) Collectors() []prometheus.Collector {
	dead := prometheus.NewGaugeFunc(prometheus.GaugeOpts{
		Name: "labmesh_webhook_dead_letters", Help: "Messages to webhooks that were given up and not yet resent or discarded.",
	}, func() (n float64) {
		for box := range w.cfg.Log.View().Webhooks.All() {
			n += float64(box.Dead.Len())
		}
		return n
	})
	return []prometheus.Collector{w.deliveries, dead}
}
