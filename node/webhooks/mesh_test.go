package webhooks

import (
	"context"
	"crypto/rand"
	"encoding/json"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/labmesh/labmesh"
	"github.com/labmesh/labmesh/api"
	"github.com/labmesh/labmesh/internal/must"
	_ "github.com/labmesh/labmesh/internal/onecore"
	"github.com/labmesh/labmesh/security"
	"github.com/labmesh/labmesh/state"
	"github.com/labmesh/labmesh/store"
	"github.com/labmesh/labmesh/store/memory"
)

// mesh is the real state and ledger without raft, and a receiver. A day of it costs little.
type mesh struct {
	*Webhooks
	*memory.DB
	t      *testing.T
	key    security.SealKey
	answer func(http.ResponseWriter, api.WebhookPayload) // nil accepts everything

	mu      sync.Mutex
	cluster *state.Cluster
	changed chan struct{}
	gap     store.Gap
	got     []received
}

type received struct {
	api.WebhookPayload
	id, host string
}

func newMesh(t *testing.T) *mesh {
	t.Helper()
	m := &mesh{t: t, DB: memory.New(), key: must.Get(security.MintSealKey(rand.Reader))(t), cluster: state.New(), changed: make(chan struct{})}
	m.Webhooks = New(Config{Log: m, Ledger: m, Sealer: m, Transport: m, Logger: slog.New(slog.DiscardHandler)})
	m.apply(labmesh.FoundMesh{Mesh: "m1", Level: labmesh.Feature, Key: labmesh.Key{ID: "k", Hash: []byte("x"), Role: labmesh.RoleAdmin}},
		labmesh.PutWorker{Worker: labmesh.Worker{ID: "w1", Hostname: "lab1", Slots: 4, Kinds: labmesh.Kinds()}})
	return m
}

func (m *mesh) Now() time.Time                            { return time.Now() }
func (m *mesh) CatchUp(context.Context) error             { return nil }
func (m *mesh) Await(context.Context, uint64) error       { return nil }
func (m *mesh) Seal(plain []byte) (labmesh.Sealed, error) { return m.key.Seal(plain) }
func (m *mesh) Open(s labmesh.Sealed) ([]byte, error)     { return security.Ring{}.With(m.key).Open(s) }

func (m *mesh) View() state.View {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.cluster.View()
}

func (m *mesh) Changed() <-chan struct{} {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.changed
}

func (m *mesh) Gap(context.Context) (store.Gap, bool, error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.gap, m.gap != store.Gap{}, nil
}

func (m *mesh) Insist(ctx context.Context, cmds ...labmesh.Command) (labmesh.Receipt, bool, error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	index, _ := m.cluster.Size()
	events, answers := m.cluster.Apply(index+1, labmesh.Entry{At: time.Now(), Commands: cmds})
	close(m.changed)
	m.changed = make(chan struct{})
	return labmesh.Receipt{Index: index + 1, Answers: answers}, false, m.Append(ctx, index+1, events)
}

func (m *mesh) RoundTrip(r *http.Request) (*http.Response, error) {
	got := received{id: r.Header.Get("Webhook-Id"), host: r.URL.Host}
	if err := json.NewDecoder(r.Body).Decode(&got.WebhookPayload); err != nil {
		return nil, err
	}
	m.mu.Lock()
	m.got = append(m.got, got)
	m.mu.Unlock()
	w := httptest.NewRecorder()
	if m.answer != nil {
		m.answer(w, got.WebhookPayload)
	}
	return w.Result(), nil
}

// after lets time pass, and returns all requests so far.
func (m *mesh) after(d time.Duration) []received {
	time.Sleep(d)
	m.mu.Lock()
	defer m.mu.Unlock()
	return slices.Clone(m.got)
}

// lead starts a leadership, which lasts until stop is called or the test ends.
func (m *mesh) lead() (stop func()) {
	ctx, cancel := context.WithCancel(m.t.Context())
	var leading sync.WaitGroup
	leading.Go(func() { _ = m.Lead(ctx) })
	m.t.Cleanup(leading.Wait)
	return func() { cancel(); leading.Wait() }
}

func (m *mesh) apply(cmds ...labmesh.Command) {
	m.t.Helper()
	rc, _, err := m.Insist(m.t.Context(), cmds...)
	must.Do(m.t, err)
	for _, a := range rc.Answers {
		if a.Refused != nil {
			m.t.Fatal(a.Refused)
		}
	}
}

// add adds a webhook whose host is its name.
func (m *mesh) add(r api.WebhookRequest) {
	m.t.Helper()
	r.URL = "https://" + r.Name + "/hook"
	must.Get(m.AddWebhook(m.t.Context(), r, "ada"))(m.t)
}

func (m *mesh) first() api.Webhook { return m.ListWebhooks(m.t.Context())[0] }

// run takes a task from its submit to its end.
func (m *mesh) run(submit labmesh.SubmitTask, o labmesh.Outcome) {
	m.t.Helper()
	id := submit.ID
	m.apply(submit, labmesh.PlaceTask{ID: id, Attempt: 1, Worker: "w1"}, labmesh.StartTask{ID: id, Attempt: 1, Worker: "w1"},
		labmesh.FinishTask{ID: id, Attempt: 1, Worker: "w1", Outcome: o, Blame: labmesh.BlameTask})
}

var exit3 = labmesh.Outcome{Cause: labmesh.CauseExit, Error: "exit\ncode 3"}

func (m *mesh) fail(id string) {
	m.t.Helper()
	m.run(labmesh.SubmitTask{ID: labmesh.TaskID(id), Spec: &labmesh.Spec{Kind: labmesh.Custom}}, exit3)
}
