// Package webhooks posts events of the mesh to URLs, signed as Standard Webhooks describe.
//
// The leader reads events from the ledger into a bounded queue in the state (reader.go), posts the queued messages, and
// records each try in the log (sender.go). So the next leader goes on from the view, and a backlog waits on disk.
// Any replica adds, changes and lists webhooks (manage.go). A URL and its secret enter the log only sealed.
package webhooks

import (
	"context"
	"log/slog"
	"net/http"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/labmesh/labmesh"
	"github.com/labmesh/labmesh/internal/sleep"
	"github.com/labmesh/labmesh/security"
	"github.com/labmesh/labmesh/state"
	"github.com/labmesh/labmesh/store"
)

// Log is the log of the mesh. It is *consensus.Replica.
type Log interface {
	View() state.View
	Changed() <-chan struct{}
	Now() time.Time
	CatchUp(ctx context.Context) error
	Insist(ctx context.Context, cmds ...labmesh.Command) (rc labmesh.Receipt, again bool, err error)
	Await(ctx context.Context, index uint64) error
}

// Ledger has the events, and the tasks that the view has forgotten.
type Ledger interface {
	Await(ctx context.Context, index uint64) error
	Gap(ctx context.Context) (store.Gap, bool, error)
	Events(ctx context.Context, after store.Position, limit int) ([]store.Event, error)
	Tasks(ctx context.Context, f store.Filter) ([]labmesh.Task, error)
}

// Config is what the webhooks of a node need.
type Config struct {
	Log       Log
	Ledger    Ledger
	Sealer    security.Sealer
	Transport http.RoundTripper // in place of the network; may be nil
	Version   string
	Logger    *slog.Logger
}

// Webhooks manages the webhooks of the mesh, and delivers to them while this node leads.
type Webhooks struct {
	cfg        Config
	poster     *poster
	deliveries *prometheus.CounterVec
}

// New makes the webhooks of a node.
func New(cfg Config) *Webhooks {
	return &Webhooks{cfg: cfg, poster: newPoster(cfg), deliveries: newDeliveries()}
}

// Lead delivers messages until ctx ends. It starts nothing before the mesh has a webhook.
func (w *Webhooks) Lead(ctx context.Context) error {
	for {
		changed := w.cfg.Log.Changed()
		if w.cfg.Log.View().Webhooks.Len() > 0 {
			break
		}
		if !awaitChange(ctx, changed) {
			return nil
		}
	}
	var running sync.WaitGroup
	running.Go(func() { (&reader{Config: w.cfg}).run(ctx) })
	running.Go(func() { newSender(w).run(ctx) })
	running.Wait()
	return nil
}

// awaitChange waits for readPause and for a change. It returns false when ctx has ended.
func awaitChange(ctx context.Context, changed <-chan struct{}) bool {
	sleep.For(ctx, readPause)
	select {
	case <-changed:
	case <-ctx.Done():
	}
	return ctx.Err() == nil
}

// commit proposes commands and waits until the view has them. It returns the state's answer to the first.
func commit(ctx context.Context, log Log, cmds ...labmesh.Command) (labmesh.Answer, error) {
	rc, _, err := log.Insist(ctx, cmds...)
	if err != nil {
		return labmesh.Answer{}, err
	}
	return rc.Answers[0], log.Await(ctx, rc.Index)
}
