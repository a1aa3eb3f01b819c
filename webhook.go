package labmesh

import (
	"encoding/json"
	"time"
)

// Webhook is a URL to which the mesh posts chosen events.
type Webhook struct {
	Name     string `json:"name"`
	ID       string `json:"id"`       // differs from that of a removed webhook with the same name
	Revision int    `json:"revision"` // 0 when it is added, one more with each change

	Events  []string          `json:"events"`            // types such as task.failed, or patterns such as task.*
	Project string            `json:"project,omitempty"` // only work of this project; "" for all
	Labels  map[string]string `json:"labels,omitempty"`  // only work with all of these labels

	Format     string `json:"format"`                // standard, or the name of a chat system
	Origin     string `json:"origin"`                // scheme and host of the URL, which may be shown
	Target     Sealed `json:"target"`                // the whole URL and the signing secret
	AllowLocal bool   `json:"allow_local,omitempty"` // it may reach loopback and link-local addresses
	Paused     string `json:"paused,omitempty"`      // why nothing is sent; "" while messages are sent
}

// WebhookMessage is one event on its way to a webhook.
type WebhookMessage struct {
	Webhook string          `json:"webhook"` // its id
	Event   EventPosition   `json:"event"`
	ID      string          `json:"id"`      // the webhook-id header, the same in every try
	Subject string          `json:"subject"` // messages with the same subject are delivered in order
	Body    json.RawMessage `json:"body"`

	Tries        int       `json:"tries,omitempty"` // that failed
	Error        string    `json:"error,omitempty"` // of the last try
	FailingSince time.Time `json:"failing_since,omitzero"`
	Retry        time.Time `json:"retry,omitzero"` // no try before this time
}

// EventPosition is the place of an event in the order of all events.
type EventPosition struct {
	Index uint64 `json:"log_index"`
	N     int    `json:"n"`
}

// Before reports whether p comes before o.
func (p EventPosition) Before(o EventPosition) bool {
	return p.Index < o.Index || p.Index == o.Index && p.N < o.N
}

// Limits on webhooks. The state applies them, so a change needs a feature level.
const (
	WebhooksMax    = 32   // in one mesh
	DeadLettersMax = 5000 // of one webhook; beyond this the oldest are dropped
)

// PutWebhook adds a webhook, or replaces the revision before.
type PutWebhook struct {
	Webhook Webhook `json:"webhook"`
	By      string  `json:"by,omitempty"`
}

// DropWebhook removes a webhook with its messages.
type DropWebhook struct {
	ID string `json:"id"`
	By string `json:"by,omitempty"`
}

// QueueMessages queues what the leader made of the events in (After, Upto] for a webhook. After must be the webhook's cursor.
type QueueMessages struct {
	Webhook  string           `json:"webhook"`
	After    EventPosition    `json:"after"`
	Upto     EventPosition    `json:"upto"`
	Messages []WebhookMessage `json:"messages,omitempty"`
}

// SettleMessage records one try to deliver a message. A failed try without a time to retry makes a dead letter.
type SettleMessage struct {
	Webhook string        `json:"webhook"`
	Event   EventPosition `json:"event"`
	Try     int           `json:"try"`             // counted from 1
	Error   string        `json:"error,omitempty"` // "" if it was delivered
	Retry   time.Time     `json:"retry,omitzero"`
}

// ResendMessages makes failed messages due now, dead letters too.
type ResendMessages struct {
	Webhook string          `json:"webhook"`
	Events  []EventPosition `json:"events"`
}

// DiscardMessages forgets failed messages.
type DiscardMessages struct {
	Webhook string          `json:"webhook"`
	Events  []EventPosition `json:"events"`
}

// The names under which the commands of webhooks are in the log.
func (PutWebhook) CommandName() string      { return "put_webhook.v1" }
func (DropWebhook) CommandName() string     { return "drop_webhook.v1" }
func (QueueMessages) CommandName() string   { return "queue_messages.v1" }
func (SettleMessage) CommandName() string   { return "settle_message.v1" }
func (ResendMessages) CommandName() string  { return "resend_messages.v1" }
func (DiscardMessages) CommandName() string { return "discard_messages.v1" }
