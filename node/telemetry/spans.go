package telemetry

import (
	"cmp"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"maps"
	"regexp"
	"slices"
	"strconv"
	"time"

	"github.com/labmesh/labmesh"
)

// Numbers of the OpenTelemetry protocol.
const (
	traceIDBytes = 16
	spanIDBytes  = 8
	kindInternal = 1
	statusError  = 2
)

// traceparent matches the header of W3C Trace Context, with the ids of the trace and of the parent span.
var traceparent = regexp.MustCompile(`^00-([0-9a-f]{32})-([0-9a-f]{16})-[0-9a-f]{2}$`)

// span is a span as OTLP writes it in JSON.
type span struct {
	Trace      string      `json:"traceId"`
	ID         string      `json:"spanId"`
	Parent     string      `json:"parentSpanId,omitempty"`
	Name       string      `json:"name"`
	Kind       int         `json:"kind"`
	Start      int64       `json:"startTimeUnixNano,string"`
	End        int64       `json:"endTimeUnixNano,string"`
	Attributes []attribute `json:"attributes,omitempty"`
	Status     status      `json:"status,omitzero"`
}

type status struct {
	Code    int    `json:"code"`
	Message string `json:"message"`
}

type attribute struct {
	Key   string `json:"key"`
	Value struct {
		Text string `json:"stringValue"`
	} `json:"value"`
}

// attributes lists the values that are not empty, sorted by key.
func attributes(values map[string]string) (list []attribute) {
	for _, key := range slices.Sorted(maps.Keys(values)) {
		a := attribute{Key: key}
		if a.Value.Text = values[key]; a.Value.Text != "" {
			list = append(list, a)
		}
	}
	return list
}

// spansOf is the life of a task that has ended: one span for the task, and within it one for each wait and each attempt.
// Ids follow from the task, so every leader gives the same ones. Configs, results and error texts may hold secrets, and stay out.
func spansOf(mesh labmesh.MeshID, t *labmesh.Task) []span {
	values := map[string]string{
		"labmesh.task.id": string(t.ID), "labmesh.task.type": string(t.Spec.Kind), "labmesh.task.status": string(t.Phase),
		"labmesh.project": t.Project, "labmesh.submitter": t.By, "labmesh.sweep": t.Sweep,
	}
	for name, value := range t.Spec.Labels {
		values["labmesh.label."+name] = value
	}
	root := span{
		Name: cmp.Or(t.Spec.Name, string(t.Spec.Kind)+" task"), Kind: kindInternal,
		Start: t.Created.UnixNano(), End: t.Ended.UnixNano(), Attributes: attributes(values),
	}
	if t.Phase != labmesh.Completed {
		root.Status = statusOf(t.Cause)
	}
	root.Trace, root.Parent, root.ID = placeOf(mesh, t)
	spans := []span{root}
	add := func(name string, from, to time.Time) *span {
		spans = append(spans, span{
			Trace: root.Trace, ID: idOf(mesh, t.ID, strconv.Itoa(len(spans)), spanIDBytes), Parent: root.ID,
			Name: name, Kind: kindInternal, Start: from.UnixNano(), End: to.UnixNano(),
		})
		return &spans[len(spans)-1]
	}
	since := t.Created
	for i := range t.History {
		a := &t.History[i]
		began := a.Started
		if began.IsZero() { // its worker never started it
			began = a.Ended
		}
		if began.After(since) {
			add("wait", since, began)
		}
		s := add("attempt", began, a.Ended)
		s.Status = statusOf(a.Cause)
		s.Attributes = attributes(map[string]string{"labmesh.attempt": strconv.Itoa(a.Number), "labmesh.attempt.status": a.Status, "labmesh.worker.id": string(a.Worker)})
		since = a.Ended
	}
	if t.Ended.After(since) {
		add("wait", since, t.Ended)
	}
	return spans
}

// placeOf is the trace that a task belongs to, the span above it, if any, and its own span. The chunks of a suite are below
// the suite. A label traceparent puts a task into the trace of its submitter.
func placeOf(mesh labmesh.MeshID, t *labmesh.Task) (trace, parent, id string) {
	top := t.ID
	var config struct {
		Suite string `json:"suite"`
	}
	if (t.Spec.Kind == labmesh.Suite || t.Spec.Kind == labmesh.Test) && json.Unmarshal(t.Spec.Config, &config) == nil && config.Suite != "" {
		top = labmesh.TaskID(labmesh.SuiteTaskPrefix + config.Suite) // the task of a suite with a key has another id
	}
	trace, id = idOf(mesh, top, "trace", traceIDBytes), idOf(mesh, top, "task", spanIDBytes)
	if m := traceparent.FindStringSubmatch(t.Spec.Labels["traceparent"]); m != nil {
		trace, parent = m[1], m[2]
	}
	if top != t.ID && t.Spec.Kind == labmesh.Test {
		parent, id = id, idOf(mesh, t.ID, "task", spanIDBytes)
	}
	return trace, parent, id
}

func idOf(mesh labmesh.MeshID, task labmesh.TaskID, part string, bytes int) string {
	sum := sha256.Sum256([]byte(string(mesh) + "\x00" + string(task) + "\x00" + part))
	return hex.EncodeToString(sum[:bytes])
}

// statusOf is the status of a span that ended for a cause. To be cancelled is no error.
func statusOf(cause labmesh.Cause) status {
	if cause == "" || cause == labmesh.CauseCancelled {
		return status{}
	}
	return status{Code: statusError, Message: string(cause)}
}
