package api

import (
	"encoding/json"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/labmesh/labmesh"
)

// The formats of a webhook's requests.
const (
	WebhookStandard   = "standard" // a [WebhookPayload]
	WebhookSlack      = "slack"
	WebhookMattermost = "mattermost"
	WebhookDiscord    = "discord"
)

// webhookURLBytesMax bounds the URL of a webhook.
const webhookURLBytesMax = 4096

// WebhookEvents lists the types of event that a webhook can ask for.
func WebhookEvents() []string {
	return []string{
		"task.submitted", "task.started", "task.retried", "task.completed", "task.failed", "task.cancelled",
		"suite.started", "suite.passed", "suite.failed", "suite.cancelled", "sweep.ended",
		"worker.joined", "worker.lost", "worker.quarantined",
	}
}

// WebhookEventsDefault lists what a webhook gets that asks for no events.
func WebhookEventsDefault() []string {
	return []string{"task.failed", "suite.failed", "worker.lost", "worker.quarantined"}
}

// MatchWebhookEvent reports whether one of patterns (task.failed, task.* or *) names a type of event.
func MatchWebhookEvent(patterns []string, event string) bool {
	group, _, _ := strings.Cut(event, ".")
	return slices.ContainsFunc(patterns, func(p string) bool { return p == event || p == "*" || p == group+".*" })
}

// WebhookRequest is the body of POST /api/webhooks.
type WebhookRequest struct {
	Name       string            `json:"name"`
	URL        string            `json:"url"`
	Events     []string          `json:"events,omitempty"`      // [WebhookEventsDefault] without any
	Project    string            `json:"project,omitempty"`     // only tasks, suites and sweeps of this project
	Labels     map[string]string `json:"labels,omitempty"`      // only tasks and suites with all of these labels
	Format     string            `json:"format,omitempty"`      // standard by default
	AllowLocal bool              `json:"allow_local,omitempty"` // allow loopback and link-local addresses, and proxies
}

// WebhookChange is the body of PATCH /api/webhooks/{name}. What is left out stays as it is.
type WebhookChange struct {
	URL        string   `json:"url,omitempty"`
	Events     []string `json:"events,omitempty"`
	AllowLocal *bool    `json:"allow_local,omitempty"`
	Paused     *bool    `json:"paused,omitempty"`
	NewSecret  bool     `json:"new_secret,omitempty"`
}

// Webhook is a webhook and how far its delivery is.
type Webhook struct {
	Name       string            `json:"name"`
	Origin     string            `json:"origin"`           // scheme and host; the rest of the URL is secret
	Secret     string            `json:"secret,omitempty"` // only in the reply to the request that made it
	Events     []string          `json:"events"`
	Project    Text              `json:"project"`
	Labels     map[string]string `json:"labels,omitempty"`
	Format     string            `json:"format"`
	AllowLocal bool              `json:"allow_local"`
	Paused     Text              `json:"paused"` // why nothing is sent

	Delivered   int  `json:"delivered"`
	Queued      int  `json:"queued"`
	QueueFull   bool `json:"queue_full"` // further events wait in the ledger
	Failing     int  `json:"failing"`    // queued messages that wait for a retry
	DeadLetters int  `json:"dead_letters"`
	Dropped     int  `json:"dropped"` // dead letters over the limit
}

// WebhookList is the reply to GET /api/webhooks.
type WebhookList struct {
	Webhooks []Webhook `json:"webhooks"`
}

// WebhookTest is the reply to POST /api/webhooks/{name}/test.
type WebhookTest struct {
	Error   Text    `json:"error"`  // null if the message was delivered
	Status  int     `json:"status"` // of the receiver's answer; 0 without one
	Answer  string  `json:"answer"` // the start of its body
	Seconds float64 `json:"seconds"`
}

// FailedMessage is a message that a webhook's receiver has not accepted.
type FailedMessage struct {
	ID      string         `json:"id"`
	Dead    bool           `json:"dead"` // it is not tried again unless it is resent
	Tries   int            `json:"tries"`
	Error   string         `json:"error"`
	Retry   Time           `json:"retry"`
	Payload WebhookPayload `json:"payload"`
}

// FailedMessages is the reply to GET /api/webhooks/{name}/failed: dead letters, then messages that wait for a retry.
type FailedMessages struct {
	Messages []FailedMessage `json:"messages"`
}

// MessageChoice chooses failed messages to resend or discard.
type MessageChoice struct {
	IDs []string `json:"ids,omitempty"` // all failed messages without any
}

// MessageCount says how many messages were resent or discarded.
type MessageCount struct {
	Messages int `json:"messages"`
}

// WebhookPayload is the body that a webhook of the standard format receives.
type WebhookPayload struct {
	Type      string      `json:"type"`
	Timestamp time.Time   `json:"timestamp"` // of the event
	Data      WebhookData `json:"data"`
}

// WebhookData says what happened. Fields that do not apply to an event are left out.
type WebhookData struct {
	Summary string         `json:"summary"` // a sentence for people
	Mesh    labmesh.MeshID `json:"mesh_id"`

	Task    labmesh.TaskID    `json:"task_id,omitempty"`
	Kind    labmesh.Kind      `json:"task_type,omitempty"`
	Suite   string            `json:"suite,omitempty"`
	Sweep   string            `json:"sweep,omitempty"`
	Name    string            `json:"name,omitempty"`
	Project string            `json:"project,omitempty"`
	Labels  map[string]string `json:"labels,omitempty"`
	By      string            `json:"submitted_by,omitempty"`

	Attempt  int              `json:"attempt,omitempty"`
	Worker   labmesh.WorkerID `json:"worker_id,omitempty"`
	Hostname string           `json:"hostname,omitempty"`

	Status  labmesh.Phase   `json:"status,omitempty"`
	Cause   labmesh.Cause   `json:"cause,omitempty"`
	Error   string          `json:"error,omitempty"`
	Seconds float64         `json:"seconds,omitempty"`
	Counts  json.RawMessage `json:"counts,omitempty"` // of a suite's tests or a sweep's tasks
}

// ValidateWebhook checks a request for a new webhook.
func ValidateWebhook(r *WebhookRequest) error {
	switch {
	case !ValidID(r.Name) || !alnum(r.Name[0]): // not shown: it may be the URL, in the wrong place
		return refuse("name", "it must be 1 to %d of A-Z a-z 0-9 . _ : - and begin with a letter or digit", IDBytesMax)
	case r.URL == "":
		return missing("url")
	case r.Project != "" && (!ValidID(r.Project) || len(r.Project) > labmesh.ProjectCharMax):
		return refuse("project", "%.40q is not 1 to %d of A-Z a-z 0-9 . _ : -", r.Project, labmesh.ProjectCharMax)
	case !slices.Contains([]string{"", WebhookStandard, WebhookSlack, WebhookMattermost, WebhookDiscord}, r.Format):
		return refuse("format", "%.40q is not standard, slack, mattermost or discord", r.Format)
	}
	if refused := validatePairs("labels", r.Labels); refused != nil {
		return refused
	}
	return ValidateWebhookChange(&WebhookChange{URL: r.URL, Events: r.Events})
}

// ValidateWebhookChange checks a change to a webhook. Its refusals never repeat the URL.
func ValidateWebhookChange(c *WebhookChange) error {
	if c.URL != "" {
		u, err := url.Parse(c.URL)
		if err != nil || u.Scheme != "http" && u.Scheme != "https" || u.Hostname() == "" || len(c.URL) > webhookURLBytesMax {
			return refuse("url", "it must look like https://HOST/PATH or http://HOST:PORT/PATH, and have at most %d bytes", webhookURLBytesMax)
		}
	}
	for i, pattern := range c.Events {
		switch {
		case !slices.ContainsFunc(WebhookEvents(), func(event string) bool { return MatchWebhookEvent([]string{pattern}, event) }):
			return refuse("events", "%.40q is no event; there are %s, and patterns such as suite.*", pattern, strings.Join(WebhookEvents(), ", "))
		case slices.Contains(c.Events[:i], pattern):
			return refuse("events", "%s is named twice", pattern)
		}
	}
	return nil
}
