package telemetry

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"maps"
	"net/http"
	"net/url"
	"slices"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/labmesh/labmesh"
	"github.com/labmesh/labmesh/internal/sleep"
)

// Limits of the way to a collector.
const (
	queuedTasksMax = 8192        // that wait to be sent; further ones are dropped
	batchTasksMax  = 256         // in one request
	gatherFor      = time.Second // a task waits for others to share its request
	sendTimeout    = 10 * time.Second
	retryFirst     = time.Second // doubled after each try
	retryLast      = 32 * time.Second
	flushTimeout   = 2 * time.Second // for all that is left when the node stops
	replyBytesMax  = 64 << 10
)

// passing are the statuses after which OTLP allows another try.
var passing = []int{http.StatusTooManyRequests, http.StatusBadGateway, http.StatusServiceUnavailable, http.StatusGatewayTimeout}

// Tracer sends the trace of each task that ends to a collector.
type Tracer struct {
	to       Endpoint
	mesh     labmesh.MeshID
	resource []attribute
	client   *http.Client
	logger   *slog.Logger
	queue    chan []span // of one task each
	traces   *prometheus.CounterVec
	failing  bool // the last request failed, and the log has said so
}

// NewTracer makes a tracer for the tasks of a mesh.
func NewTracer(to Endpoint, mesh labmesh.MeshID, version string, logger *slog.Logger) *Tracer {
	return &Tracer{
		to: to, mesh: mesh, logger: logger, queue: make(chan []span, queuedTasksMax),
		resource: attributes(map[string]string{"service.name": to.Service, "service.version": version, "labmesh.mesh.id": string(mesh)}),
		client:   &http.Client{Timeout: sendTimeout, CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }},
		traces: prometheus.NewCounterVec(prometheus.CounterOpts{
			Name: "labmesh_traces_total", Help: "Tasks whose spans were sent to the collector, or dropped.",
		}, []string{"result"}),
	}
}

// Collector counts what became of traces.
func (t *Tracer) Collector() prometheus.Collector { return t.traces }

// Trace queues the spans of a task, if e is its end. It never waits.
func (t *Tracer) Trace(e *labmesh.Event) {
	if e.Type != labmesh.TaskEnded || e.Task.Ended.IsZero() {
		return
	}
	select {
	case t.queue <- spansOf(t.mesh, e.Task):
	default:
		t.traces.WithLabelValues("dropped").Inc()
	}
}

// Run sends what is queued until ctx ends, and then for a moment what is left.
func (t *Tracer) Run(ctx context.Context) error {
	defer t.client.CloseIdleConnections()
	sending, cancel := context.WithCancel(context.WithoutCancel(ctx))
	defer cancel()
	defer context.AfterFunc(ctx, func() { time.AfterFunc(flushTimeout, cancel) })()
	for ctx.Err() == nil || len(t.queue) > 0 && sending.Err() == nil {
		select {
		case first := <-t.queue:
			if len(t.queue) < batchTasksMax {
				sleep.For(ctx, gatherFor)
			}
			batch := [][]span{first}
			for len(batch) < batchTasksMax && len(t.queue) > 0 {
				batch = append(batch, <-t.queue)
			}
			t.traces.WithLabelValues(t.deliver(sending, slices.Concat(batch...))).Add(float64(len(batch)))
		case <-ctx.Done():
		}
	}
	return nil
}

// deliver sends spans, again while the collector is away, and says what became of them.
func (t *Tracer) deliver(ctx context.Context, spans []span) (result string) {
	for wait := retryFirst; ; wait *= 2 {
		again, err := t.send(ctx, spans)
		if err != nil && !t.failing {
			t.logger.WarnContext(ctx, "the OTLP collector takes no traces", "err", err)
		}
		if t.failing = err != nil; err == nil {
			return "sent"
		}
		if !again || wait > retryLast || !sleep.For(ctx, wait) {
			return "dropped"
		}
	}
}

// send makes one request. Again reports whether another one may succeed.
func (t *Tracer) send(ctx context.Context, spans []span) (again bool, err error) {
	type object = map[string]any
	body, err := json.Marshal(object{"resourceSpans": []object{{
		"resource":   object{"attributes": t.resource},
		"scopeSpans": []object{{"scope": object{"name": "labmesh"}, "spans": spans}},
	}}})
	if err != nil {
		return false, err
	}
	req, err := http.NewRequestWithContext(ctx, http.MethodPost, t.to.URL, bytes.NewReader(body))
	if err != nil {
		return false, err
	}
	maps.Copy(req.Header, t.to.Header)
	req.Header.Set("Content-Type", "application/json")
	reply, err := t.client.Do(req)
	if err != nil {
		if withURL, ok := errors.AsType[*url.Error](err); ok {
			err = withURL.Err // the URL may hold a token
		}
		return true, err
	}
	defer reply.Body.Close()
	_, _ = io.CopyN(io.Discard, reply.Body, replyBytesMax) // so that the connection is used again
	if reply.StatusCode >= http.StatusMultipleChoices {
		return slices.Contains(passing, reply.StatusCode), fmt.Errorf("it answers with status %d", reply.StatusCode)
	}
	return false, nil
}
