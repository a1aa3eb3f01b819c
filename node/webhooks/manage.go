package webhooks

import (
	"cmp"
	"context"
	"crypto/rand"
	"encoding/json"
	"fmt"
	"slices"
	"time"

	"github.com/labmesh/labmesh"
	"github.com/labmesh/labmesh/api"
	"github.com/labmesh/labmesh/state"
)

const (
	keyBytes    = 32          // of a signing secret
	catchUpWait = time.Second // for the leader, before this node answers from what it knows
)

// AddWebhook adds a webhook, which gets the events from now on.
func (w *Webhooks) AddWebhook(ctx context.Context, r api.WebhookRequest, by string) (api.Webhook, error) {
	hook := labmesh.Webhook{
		Name: r.Name, ID: rand.Text(), Events: api.WebhookEventsDefault(), Project: r.Project, Labels: r.Labels, Format: cmp.Or(r.Format, api.WebhookStandard),
	}
	return w.put(ctx, hook, target{}, api.WebhookChange{URL: r.URL, Events: r.Events, AllowLocal: &r.AllowLocal, NewSecret: true}, by)
}

// ChangeWebhook changes a webhook and keeps its messages.
func (w *Webhooks) ChangeWebhook(ctx context.Context, name string, c api.WebhookChange, by string) (api.Webhook, error) {
	box, err := w.find(ctx, name)
	if err != nil {
		return api.Webhook{}, err
	}
	hook := box.Webhook
	hook.Revision++
	to, err := openTarget(w.cfg.Sealer, &hook)
	if err != nil {
		return api.Webhook{}, err
	}
	return w.put(ctx, hook, to, c, by)
}

// put applies a change to a webhook and its target, and puts both into the log.
func (w *Webhooks) put(ctx context.Context, hook labmesh.Webhook, to target, c api.WebhookChange, by string) (api.Webhook, error) {
	to.URL = cmp.Or(c.URL, to.URL)
	if c.NewSecret {
		to.Key = make([]byte, keyBytes)
		_, _ = rand.Read(to.Key) // it never fails
	}
	if len(c.Events) > 0 {
		hook.Events = c.Events
	}
	if c.AllowLocal != nil {
		hook.AllowLocal = *c.AllowLocal
	}
	if c.Paused != nil {
		if hook.Paused = ""; *c.Paused {
			hook.Paused = by + " asked for it"
		}
	}
	if err := to.sealInto(w.cfg.Sealer, &hook); err != nil {
		return api.Webhook{}, err
	}
	if err := w.do(ctx, labmesh.PutWebhook{Webhook: hook, By: by}); err != nil {
		return api.Webhook{}, err
	}
	box, err := w.find(ctx, hook.Name)
	if err != nil {
		return api.Webhook{}, err
	}
	out := show(box)
	if c.NewSecret {
		out.Secret = to.secret()
	}
	return out, nil
}

// RemoveWebhook removes a webhook with its messages, and returns it as it was.
func (w *Webhooks) RemoveWebhook(ctx context.Context, name, by string) (api.Webhook, error) {
	box, err := w.find(ctx, name)
	if err != nil {
		return api.Webhook{}, err
	}
	return show(box), w.do(ctx, labmesh.DropWebhook{ID: box.ID, By: by})
}

// ListWebhooks lists the webhooks by name.
func (w *Webhooks) ListWebhooks(ctx context.Context) (list []api.Webhook) {
	for box := range w.latest(ctx).All() {
		list = append(list, show(box))
	}
	slices.SortFunc(list, func(a, b api.Webhook) int { return cmp.Compare(a.Name, b.Name) })
	return list
}

// TestWebhook posts a test message from this node, once.
func (w *Webhooks) TestWebhook(ctx context.Context, name string) (api.WebhookTest, error) {
	box, err := w.find(ctx, name)
	if err != nil {
		return api.WebhookTest{}, err
	}
	began := time.Now()
	data := api.WebhookData{Summary: "This is a test of the labmesh webhook " + name, Mesh: w.cfg.Log.View().Mesh()}
	body := encode(api.WebhookPayload{Type: "webhook.test", Timestamp: began.UTC().Truncate(time.Microsecond), Data: data})
	a := w.poster.post(ctx, &box.Webhook, &labmesh.WebhookMessage{ID: "msg_" + rand.Text(), Body: body})
	return api.WebhookTest{Error: api.Text(a.failure), Status: a.status, Answer: a.body, Seconds: time.Since(began).Seconds()}, nil
}

// FailedMessages lists the dead letters of a webhook, then its messages that wait for a retry.
func (w *Webhooks) FailedMessages(ctx context.Context, name string) (list []api.FailedMessage, err error) {
	box, err := w.find(ctx, name)
	if err != nil {
		return nil, err
	}
	for i, m := range failed(box) {
		out := api.FailedMessage{ID: m.ID, Dead: i < box.Dead.Len(), Tries: m.Tries, Error: m.Error, Retry: api.Time{Time: m.Retry}}
		if err := json.Unmarshal(m.Body, &out.Payload); err != nil {
			return nil, fmt.Errorf("read message %s: %w", m.ID, err)
		}
		list = append(list, out)
	}
	return list, nil
}

// ResendMessages makes failed messages due now, and gives them another day of retries.
func (w *Webhooks) ResendMessages(ctx context.Context, name string, ids []string) (int, error) {
	hook, events, err := w.choose(ctx, name, ids)
	if err != nil {
		return 0, err
	}
	return len(events), w.do(ctx, labmesh.ResendMessages{Webhook: hook, Events: events})
}

// DiscardMessages forgets failed messages.
func (w *Webhooks) DiscardMessages(ctx context.Context, name string, ids []string) (int, error) {
	hook, events, err := w.choose(ctx, name, ids)
	if err != nil {
		return 0, err
	}
	return len(events), w.do(ctx, labmesh.DiscardMessages{Webhook: hook, Events: events})
}

// choose finds the id of a webhook and its failed messages with ids, or all of them.
func (w *Webhooks) choose(ctx context.Context, name string, ids []string) (hook string, events []labmesh.EventPosition, err error) {
	box, err := w.find(ctx, name)
	if err != nil {
		return "", nil, err
	}
	missing := map[string]bool{}
	for _, id := range ids {
		missing[id] = true
	}
	for _, m := range failed(box) {
		if len(ids) == 0 || missing[m.ID] {
			events = append(events, m.Event)
			delete(missing, m.ID)
		}
	}
	for id := range missing {
		return "", nil, labmesh.Refuse(labmesh.NotFound, "webhook %s has no failed message %.40q; see labmesh webhook failed %[1]s", name, id)
	}
	return box.ID, events, nil
}

func (w *Webhooks) find(ctx context.Context, name string) (*state.Outbox, error) {
	box, ok := w.latest(ctx).Named(name)
	if !ok {
		return nil, labmesh.Refuse(labmesh.NotFound, "there is no webhook %.40q; see labmesh webhook list", name)
	}
	return box, nil
}

// latest has what was done through other nodes just now, if there is a leader.
func (w *Webhooks) latest(ctx context.Context) state.Webhooks {
	ctx, cancel := context.WithTimeout(ctx, catchUpWait)
	defer cancel()
	_ = w.cfg.Log.CatchUp(ctx)
	return w.cfg.Log.View().Webhooks
}

// do commits a command. A refusal by the state is an error.
func (w *Webhooks) do(ctx context.Context, cmd labmesh.Command) error {
	a, err := commit(ctx, w.cfg.Log, cmd)
	if a.Refused != nil {
		return a.Refused
	}
	return err
}

// failed is the dead letters of a webhook, then its queued messages that have failed.
func failed(box *state.Outbox) []*labmesh.WebhookMessage {
	all := slices.AppendSeq(slices.Collect(box.Dead.All()), box.Queue.All())
	return slices.DeleteFunc(all, func(m *labmesh.WebhookMessage) bool { return m.Tries == 0 })
}

func show(box *state.Outbox) api.Webhook {
	return api.Webhook{
		Name: box.Name, Origin: box.Origin, Events: box.Events, Project: api.Text(box.Project), Labels: box.Labels,
		Format: box.Format, AllowLocal: box.AllowLocal, Paused: api.Text(box.Paused),
		Delivered: box.Delivered, Queued: box.Queue.Len(), QueueFull: box.Queue.Len() >= queueFull,
		Failing: len(failed(box)) - box.Dead.Len(), DeadLetters: box.Dead.Len(), Dropped: box.Dropped,
	}
}
