package lab_test

import (
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/labmesh/labmesh"
	"github.com/labmesh/labmesh/api"
	"github.com/labmesh/labmesh/internal/must"
	"github.com/labmesh/labmesh/lab"
)

func TestAFailedMessageIsDeliveredFromABackup(t *testing.T) {
	t.Parallel()
	var up atomic.Bool
	var accepted atomic.Value
	receiver := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if !up.Load() {
			http.Error(w, "not today", http.StatusInternalServerError)
			return
		}
		accepted.Store(r.Header.Get("Webhook-Id"))
	}))
	defer receiver.Close()
	m := start(t, lab.Config{Nodes: 1})
	n, file := m.Nodes[0], filepath.Join(t.TempDir(), "mesh.backup")
	want := func(code int, text string, args ...string) string {
		t.Helper()
		out, got := say(t, n, args...)
		if got != code || !strings.Contains(out, text) || strings.Contains(out+n.Log(), "sesame") {
			t.Fatalf("%v: exit %d: %s", args, got, out)
		}
		return out
	}
	want(2, "--allow-local", "webhook", "add", "ci", receiver.URL+"/sesame")
	want(0, "whsec_", "webhook", "add", "ci", receiver.URL+"/sesame", "--allow-local", "--event", "task.completed")
	want(1, "not today", "webhook", "test", "ci")
	run(t, n, program("true"))
	until(t, time.Minute, "a failed try", func() bool { return must.Get(n.Client().Webhooks(t.Context()))(t)[0].Failing == 1 })
	want(0, "paused", "webhook", "pause", "ci")
	failed := want(0, "HTTP 500", "webhook", "failed", "ci")
	want(0, "", "backup", file)
	must.Do(t, m.Close())

	up.Store(true)
	n = m.NewNode()
	want(0, "", "restore", file, "--data-dir", n.Dir)
	must.Do(t, n.Start(t.Context()))
	want(0, "1 message", "webhook", "resend", "ci")
	want(0, "resumed", "webhook", "resume", "ci")
	until(t, time.Minute, "the message with its old id", func() bool { id, ok := accepted.Load().(string); return ok && strings.Contains(failed, id) })
	run(t, n, program("true"))
	until(t, time.Minute, "a new message", func() bool { return must.Get(n.Client().Webhooks(t.Context()))(t)[0].Delivered == 2 })
	want(0, "0 undelivered", "webhook", "remove", "ci")
}

// BenchmarkWebhooks ends 1,000 tasks a minute for four minutes on three nodes, with a receiver that takes two seconds for each
// message. The leader is killed after the first minute. The next one is weighed beside its follower, which has the same tasks.
func BenchmarkWebhooks(b *testing.B) {
	const minutes, batches, batch = 4, 50, 20
	for b.Loop() {
		var seen sync.Map
		var unique, repeats atomic.Int64
		receiver := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
			time.Sleep(2 * time.Second)
			if _, again := seen.LoadOrStore(r.Header.Get("Webhook-Id"), true); again {
				repeats.Add(1)
			} else {
				unique.Add(1)
			}
		}))
		b.Cleanup(receiver.Close)
		m := start(b, lab.Config{Nodes: 3})
		lead := leader(b, m)
		must.Get(lead.Client().AddWebhook(b.Context(), api.WebhookRequest{Name: "slow", URL: receiver.URL, Events: []string{"task.completed"}, AllowLocal: true}))(b)
		next, queued := time.Now(), 0
		for minute := 1; minute <= minutes; minute++ {
			for range batches {
				next = next.Add(time.Minute / batches)
				time.Sleep(time.Until(next))
				submit(b, lead, slices.Repeat([]labmesh.Spec{program("/bin/true")}, batch)...)
				queued = max(queued, must.Get(lead.Client().Webhooks(b.Context()))(b)[0].Queued)
			}
			if lead = leader(b, m); minute == 1 {
				must.Do(b, lead.Kill())
				lead = leader(b, m)
			}
			b.Logf("minute %d: %d received; leader %d MB, follower %d MB", minute, unique.Load(), usage(b, lead).RSSBytes>>20, usage(b, m.Followers(lead)[0]).RSSBytes>>20)
		}
		until(b, time.Minute, "every message", func() bool { return unique.Load() == minutes*batches*batch })
		b.ReportMetric(float64(unique.Load()), "delivered")
		b.ReportMetric(float64(repeats.Load()), "repeats")
		b.ReportMetric(float64(queued), "most-queued")
		b.ReportMetric(time.Since(next).Seconds(), "s-behind")
		busy(b)
	}
}
