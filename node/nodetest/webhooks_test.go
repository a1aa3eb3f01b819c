package nodetest_test

import (
	"net/http"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/labmesh/labmesh"
	"github.com/labmesh/labmesh/api"
	"github.com/labmesh/labmesh/internal/must"
	"github.com/labmesh/labmesh/node/httpapi"
	"github.com/labmesh/labmesh/node/nodetest"
	"github.com/labmesh/labmesh/worker"
)

func TestAWebhookOutlivesItsLeaderAndItsSealKey(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		const tasks = 20
		m := nodetest.Start(t, 3, map[labmesh.Kind]worker.Runner{labmesh.Custom: &nodetest.Runner{}})
		var mu sync.Mutex
		ids := map[string]bool{}
		count := func() int { mu.Lock(); defer mu.Unlock(); return len(ids) }
		m.Receiver = http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
			mu.Lock()
			ids[r.Header.Get("Webhook-Id")] = true
			mu.Unlock()
			time.Sleep(time.Second)
		})
		old := m.Leader(t)
		key, _, err := old.Service().CreateKey(t.Context(), httpapi.Caller{}, api.KeyRequest{Role: labmesh.RoleAdmin})
		must.Do(t, err)
		if w := request(old, "POST /api/webhooks", key, `{"name":"h","url":"https://example.org/password","events":["task.completed"]}`); !strings.Contains(w.Body.String(), "whsec_") {
			t.Fatal(w.Body)
		}
		must.Get(old.Service().RotateSeal(t.Context(), "ada"))(t)
		time.Sleep(3 * time.Second)
		for range tasks {
			m.Submit(t, old.Index, labmesh.Spec{})
		}
		m.Wait(t, time.Minute, "the first request", func() bool { return count() > 0 })
		m.Cut(old.Index)
		next := m.Leader(t, old.Index)
		m.Wait(t, 2*time.Minute, "all messages", func() bool { return next.Service().ListWebhooks(t.Context())[0].Delivered == tasks })
		if count() != tasks {
			t.Errorf("%d ids for %d events", count(), tasks)
		}
		if list := request(next, "GET /api/webhooks", key, "").Body.String(); !strings.Contains(list, "example.org") || strings.Contains(list, "password") || strings.Contains(list, "whsec_") {
			t.Error(list)
		}
		metrics := request(next, "GET /metrics", key, "").Body.String()
		if !strings.Contains(metrics, "labmesh_webhook_dead_letters 0") || !strings.Contains(metrics, `deliveries_total{result="failed"} 0`) || strings.Contains(metrics, `deliveries_total{result="delivered"} 0`) {
			t.Error(metrics)
		}
		m.Heal(old.Index)
	})
}
