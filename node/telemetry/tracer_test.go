package telemetry

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/labmesh/labmesh"
	"github.com/labmesh/labmesh/internal/must"
	_ "github.com/labmesh/labmesh/internal/onecore"
)

func second(n int64) time.Time { return time.Unix(n, 0) }

func TestSpansTellTheLifeOfATask(t *testing.T) {
	t.Parallel()
	task := &labmesh.Task{
		ID: "t", Phase: labmesh.Cancelled, Cause: labmesh.CauseCancelled, Created: second(1), Ended: second(20), Error: "hunter2",
		Spec: &labmesh.Spec{Kind: labmesh.Custom, Name: "train", Config: json.RawMessage(`"hunter2"`), Env: map[string]string{"A": "hunter2"}},
		History: []labmesh.Attempt{
			{Number: 1, Cause: labmesh.CauseOffer, Ended: second(3)},
			{Number: 2, Cause: labmesh.CauseExit, Started: second(5), Ended: second(9), Error: "hunter2"},
		},
	}
	spans := spansOf("m", task)
	got, ids := make([]string, len(spans)), map[string]bool{}
	for i, s := range spans {
		got[i] = strings.TrimSpace(fmt.Sprintln(s.Name, s.Start/1e9, s.End/1e9, s.Status.Message))
		if ids[s.ID] || s.Trace != spans[0].Trace || i > 0 && s.Parent != spans[0].ID {
			t.Errorf("span %d has the wrong ids: %+v", i, s)
		}
		ids[s.ID] = true
	}
	if want := []string{"train 1 20", "wait 1 3", "attempt 3 3 offer", "wait 3 5", "attempt 5 9 exit", "wait 9 20"}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
	if sent := must.Get(json.Marshal(spans))(t); bytes.Contains(sent, []byte("hunter2")) {
		t.Errorf("a secret leaves the mesh: %s", sent)
	}
}

func TestChunksAreBelowTheirSuiteAndThatBelowItsSubmitter(t *testing.T) {
	t.Parallel()
	const trace, parent = "0af7651916cd43dd8448eb211c80319c", "b7ad6b7169203331"
	for header, want := range map[string]string{"": "", "nonsense": "", "00-" + trace + "-" + parent + "-01": parent} {
		labels, config := map[string]string{"traceparent": header}, json.RawMessage(`{"suite":"s"}`)
		suite := spansOf("m", &labmesh.Task{ID: "with-a-key", Spec: &labmesh.Spec{Kind: labmesh.Suite, Config: config, Labels: labels}})[0]
		chunk := spansOf("m", &labmesh.Task{ID: labmesh.SuiteTaskPrefix + "s-1", Spec: &labmesh.Spec{Kind: labmesh.Test, Config: config, Labels: labels}})[0]
		if chunk.ID == suite.ID || chunk.Trace != suite.Trace || chunk.Parent != suite.ID || suite.Parent != want || (suite.Trace == trace) != (want != "") {
			t.Errorf("traceparent %q:\n%+v\n%+v", header, suite, chunk)
		}
	}
}

func TestFindEndpoint(t *testing.T) {
	t.Parallel()
	const otlp = "OTEL_EXPORTER_OTLP_"
	type env = map[string]string
	for _, c := range []struct {
		flag string
		env  env
		want string
	}{
		{"", nil, " map[]"},
		{"http://localhost:1", env{otlp + "ENDPOINT": "http://localhost:2", otlp + "PROTOCOL": "grpc"}, "http://localhost:1/v1/traces map[]"},
		{"http://localhost:1/v1/traces", nil, "http://localhost:1/v1/traces map[]"},
		{"", env{otlp + "ENDPOINT": "https://localhost/a/", otlp + "HEADERS": "a=b%20c=, d = e"}, "https://localhost/a/v1/traces map[A:[b c=] D:[e]]"},
		{"", env{otlp + "ENDPOINT": "http://localhost:1", otlp + "TRACES_ENDPOINT": "http://localhost:2/x"}, "http://localhost:2/x map[]"},
		{"", env{otlp + "ENDPOINT": "http://localhost:1", "OTEL_SDK_DISABLED": "TRUE"}, " map[]"},
		{"", env{otlp + "ENDPOINT": "http://localhost:1", otlp + "PROTOCOL": "grpc"}, "refused"},
		{"localhost:4318", nil, "refused"},
		{"http://localhost:1", env{otlp + "HEADERS": "token"}, "refused"},
	} {
		got := "refused"
		if e, err := FindEndpoint(c.flag, func(name string) string { return c.env[name] }); err == nil {
			got = fmt.Sprint(e.URL, " ", e.Header)
		}
		if got != c.want {
			t.Errorf("%q with %v: got %q, want %q", c.flag, c.env, got, c.want)
		}
	}
}

// collector counts the tasks that it takes. It is away until a time.
type collector struct {
	back  time.Time
	tasks int
}

func (c *collector) RoundTrip(r *http.Request) (*http.Response, error) {
	if time.Now().Before(c.back) {
		return nil, io.ErrUnexpectedEOF
	}
	body, err := io.ReadAll(r.Body)
	c.tasks += bytes.Count(body, []byte(`"labmesh.task.id"`))
	return &http.Response{StatusCode: http.StatusOK, Body: http.NoBody}, err
}

func TestTracesWaitForACollectorWithinBounds(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		tasks        int
		away, runs   time.Duration
		sent, logged int
	}{
		"the node stops at once":  {tasks: 1000, sent: 1000},
		"the collector restarts":  {tasks: 1000, away: 20 * time.Second, runs: time.Minute, sent: 1000, logged: 1},
		"the collector is gone":   {tasks: 1000, away: time.Hour, runs: time.Minute, logged: 1},
		"more than a queue holds": {tasks: queuedTasksMax + 5, runs: time.Minute, sent: queuedTasksMax},
	} {
		synctest.Test(t, func(t *testing.T) {
			var log strings.Builder
			to := &collector{back: time.Now().Add(c.away)}
			tracer := NewTracer(Endpoint{URL: "http://localhost/?token=hunter2"}, "m", "v", slog.New(slog.NewTextHandler(&log, nil)))
			tracer.client.Transport = to
			for range c.tasks {
				tracer.Trace(&labmesh.Event{Type: labmesh.TaskEnded, Task: &labmesh.Task{ID: "t", Spec: &labmesh.Spec{}, Created: second(1), Ended: second(2)}})
			}
			ctx, stop := context.WithTimeout(t.Context(), c.runs)
			defer stop()
			began := time.Now()
			must.Do(t, tracer.Run(ctx))
			if took := time.Since(began); to.tasks != c.sent || took > c.runs+flushTimeout {
				t.Errorf("%s: %d tasks sent in %s, want %d", name, to.tasks, took, c.sent)
			}
			if strings.Count(log.String(), "\n") != c.logged || strings.Contains(log.String(), "hunter2") {
				t.Errorf("%s: the log says %s", name, &log)
			}
		})
	}
}
