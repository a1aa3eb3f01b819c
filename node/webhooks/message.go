package webhooks

import (
	"cmp"
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"slices"
	"strings"

	"github.com/labmesh/labmesh"
	"github.com/labmesh/labmesh/api"
	"github.com/labmesh/labmesh/state"
	"github.com/labmesh/labmesh/store"
)

// Limits that keep a page of messages within one log entry.
const (
	textCharsMax   = 300     // of an error or a name
	countsBytesMax = 1 << 10 // of a suite's counts
	bodyBytesMax   = 8 << 10 // a larger body goes without its labels
)

// page is consecutive events and what is needed to describe them.
type page struct {
	view   state.View
	events []store.Event
	tasks  map[labmesh.TaskID]*labmesh.Task // as they are now; pruned tasks are missing
}

// taskEvents are the types of message that an event about a task can become.
var taskEvents = map[labmesh.EventType][]string{
	labmesh.TaskSubmitted: {"task.submitted"},
	labmesh.TaskStarted:   {"task.started", "suite.started"},
	labmesh.TaskRetried:   {"task.retried"},
	labmesh.TaskEnded:     {"task.completed", "task.failed", "task.cancelled", "suite.passed", "suite.failed", "suite.cancelled"},
}

// mayWantTask reports whether an event is about a task and can become a message that patterns ask for.
func mayWantTask(patterns []string, event labmesh.EventType) bool {
	return slices.ContainsFunc(taskEvents[event], func(name string) bool { return api.MatchWebhookEvent(patterns, name) })
}

func positionOf(e *store.Event) labmesh.EventPosition {
	return labmesh.EventPosition{Index: e.Index, N: e.N}
}

// messages are the events of the page that a webhook asks for.
func (p *page) messages(hook *labmesh.Webhook) (out []labmesh.WebhookMessage) {
	for i := range p.events {
		e := &p.events[i]
		name, subject, data := p.describe(e)
		if name == "" || !wants(hook, name, &data) {
			continue
		}
		// The time is part of the id because a mesh restored from a backup uses log indexes again.
		sum := sha256.Sum256(fmt.Append(nil, hook.ID+" ", e.Index, e.N, e.At.UnixMicro()))
		body := encode(api.WebhookPayload{Type: name, Timestamp: e.At.UTC(), Data: data})
		out = append(out, labmesh.WebhookMessage{Event: positionOf(e), ID: fmt.Sprintf("msg_%x", sum[:10]), Subject: subject, Body: body})
	}
	return out
}

func encode(payload api.WebhookPayload) []byte {
	body, _ := json.Marshal(payload) // texts, finite numbers, and JSON that was parsed
	if len(body) > bodyBytesMax {
		payload.Data.Labels, payload.Data.Summary = nil, cut(payload.Data.Summary)
		body, _ = json.Marshal(payload)
	}
	return body
}

// wants reports whether a webhook asks for an event. Workers have no project or labels, and pass these filters.
func wants(hook *labmesh.Webhook, name string, data *api.WebhookData) bool {
	if !api.MatchWebhookEvent(hook.Events, name) {
		return false
	}
	if strings.HasPrefix(name, "worker.") {
		return true
	}
	for key, value := range hook.Labels {
		if has, ok := data.Labels[key]; !ok || has != value {
			return false
		}
	}
	return hook.Project == "" || hook.Project == data.Project
}

// describe is the type, subject and data of the message for an event. The type is "" if webhooks do not get the event.
func (p *page) describe(e *store.Event) (name, subject string, data api.WebhookData) {
	data = api.WebhookData{Mesh: p.view.Mesh(), Worker: e.Worker, Attempt: e.Attempt}
	if w, ok := p.view.Worker(e.Worker); ok {
		data.Hostname = cut(w.Hostname)
	}
	switch t := p.tasks[e.Task]; {
	case t != nil && taskEvents[e.Type] != nil:
		name, subject = describeTask(e, t, &data), "task/"+string(t.ID)
	case e.Type == labmesh.SweepEnded:
		describeSweep(e, p.view.Coming.Sweeps, &data)
		name, subject = "sweep.ended", "sweep/"+data.Sweep
	default:
		name, subject = describeWorker(e, &data), "worker/"+string(e.Worker)
	}
	if data.Error != "" {
		data.Summary += ": " + data.Error
	}
	data.Summary = strings.Join(strings.Fields(data.Summary), " ")
	return name, subject, data
}

func describeTask(e *store.Event, t *labmesh.Task, d *api.WebhookData) string {
	if t.OfSuite() {
		return "" // a part of a suite, which has one verdict
	}
	d.Task, d.Kind, d.Name, d.Project, d.Labels, d.By, d.Sweep = t.ID, t.Spec.Kind, cut(t.Spec.Name), t.Project, t.Spec.Labels, t.By, t.Sweep
	if e.Type == labmesh.TaskEnded {
		d.Status, d.Cause, d.Error = t.Phase, t.Cause, cut(t.Error)
		if !t.Started.IsZero() {
			d.Seconds = t.Ended.Sub(t.Started).Seconds()
		}
	}
	if t.Spec.Kind == labmesh.Suite {
		return describeSuite(e, t, d)
	}
	name, verb := "task.failed", "failed"
	switch {
	case e.Type == labmesh.TaskSubmitted:
		name, verb = "task.submitted", "was submitted"
	case e.Type == labmesh.TaskStarted:
		name, verb = "task.started", "started"
	case e.Type == labmesh.TaskRetried:
		name, verb, d.Cause = "task.retried", fmt.Sprintf("will run again after attempt %d", e.Attempt), labmesh.Cause(e.Detail)
	case t.Phase == labmesh.Completed:
		name, verb = "task.completed", "completed"
	case t.Phase == labmesh.Cancelled:
		name, verb = "task.cancelled", "was cancelled"
	}
	d.Summary = "Task " + title(d.Name, string(t.ID)) + " " + verb
	if d.Worker != "" {
		d.Summary += " on " + cmp.Or(d.Hostname, string(d.Worker))
	}
	return name
}

func describeSuite(e *store.Event, t *labmesh.Task, d *api.WebhookData) string {
	var config struct{ Suite string }
	var result struct{ Counts json.RawMessage }
	var counts struct{ Total, Passed int }
	_ = json.Unmarshal(t.Spec.Config, &config) // it was checked at the submit
	if e.Type == labmesh.TaskEnded && json.Unmarshal(t.Result, &result) == nil && len(result.Counts) <= countsBytesMax && json.Unmarshal(result.Counts, &counts) == nil {
		d.Counts = result.Counts
	}
	name, verb := "suite.failed", "failed"
	switch {
	case e.Type == labmesh.TaskStarted:
		name, verb = "suite.started", "started"
	case e.Type != labmesh.TaskEnded:
		return ""
	case t.Phase == labmesh.Completed:
		name, verb = "suite.passed", fmt.Sprintf("passed: %d of %d tests passed", counts.Passed, counts.Total)
	case t.Phase == labmesh.Cancelled:
		name, verb = "suite.cancelled", "was cancelled"
	}
	d.Suite = cut(config.Suite)
	d.Summary = "Suite " + title(d.Name, d.Suite)
	if repository := d.Labels["repository"]; repository != "" { // the name of a suite is only a path
		d.Summary += " of " + cut(repository)
	}
	if branch := d.Labels["branch"]; branch != "" {
		d.Summary += " on " + cut(branch)
	}
	d.Summary += " " + verb
	return name
}

// describeSweep has only the name of a sweep that the state has forgotten.
func describeSweep(e *store.Event, sweeps state.Sweeps, d *api.WebhookData) {
	d.Name = cut(e.Detail)
	d.Summary = "Sweep " + d.Name + " ended"
	for s := range sweeps.All() {
		if s.Name == e.Detail && s.Over() && s.Changed.Equal(e.At) {
			d.Sweep, d.Project, d.By, d.Seconds = s.ID, s.Project, s.By, e.At.Sub(s.Created).Seconds()
			d.Counts, _ = json.Marshal(s.Ended) // numbers
			d.Summary = fmt.Sprintf("Sweep %s ended: %d of %d tasks completed", title(d.Name, s.ID), s.Ended.Completed, s.Cells)
		}
	}
}

func describeWorker(e *store.Event, d *api.WebhookData) (name string) {
	var verb string
	switch {
	case e.Type == labmesh.WorkerJoined:
		name, verb = "worker.joined", "joined"
	case e.Type == labmesh.WorkerGone:
		name, verb = "worker.lost", "was lost"
	case e.Type == labmesh.WorkerUpdated && e.Actor == "the leader": // the leader holds a worker for no other reason
		name, verb = "worker.quarantined", "was quarantined"
	default:
		return ""
	}
	d.Summary, d.Error = "Worker "+title(d.Hostname, string(d.Worker))+" "+verb, cut(e.Detail)
	return name
}

// title names something for people, with the id that commands take.
func title(name, id string) string {
	if name == "" || name == id {
		return id
	}
	return fmt.Sprintf("%q (%s)", name, id)
}

// cut shortens a text to textCharsMax.
func cut(s string) string {
	if short := fmt.Sprintf("%.*s", textCharsMax, s); len(short) < len(s) {
		return short + "…"
	}
	return s
}
