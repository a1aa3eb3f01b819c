package state

import (
	"iter"
	"reflect"
	"time"

	"github.com/tidwall/btree"

	"github.com/labmesh/labmesh"
)

// Webhooks are the webhooks of the mesh with the messages that have not reached them.
type Webhooks struct {
	byID *btree.Map[string, *Outbox]
}

// Outbox is a webhook and how far its delivery is.
type Outbox struct {
	labmesh.Webhook
	Cursor    labmesh.EventPosition `json:"cursor"` // events up to here were queued or passed over
	Delivered int                   `json:"delivered,omitempty"`
	Dropped   int                   `json:"dropped,omitempty"` // dead letters over the limit

	Queue Messages `json:"-"` // a snapshot has a record for each message
	Dead  Messages `json:"-"`
}

// Messages are messages of one webhook, in the order of their events.
type Messages struct {
	tree *btree.BTreeG[*labmesh.WebhookMessage]
}

// newMessages makes a tree with a lock: the state copies it while readers of a view scan it.
func newMessages() Messages {
	return Messages{btree.NewBTreeG(func(a, b *labmesh.WebhookMessage) bool { return a.Event.Before(b.Event) })}
}

// Len is the number of messages.
func (m Messages) Len() int { return m.tree.Len() }

// All yields the messages, oldest first.
func (m Messages) All() iter.Seq[*labmesh.WebhookMessage] { return m.tree.Scan }

func (m Messages) take(event labmesh.EventPosition) (labmesh.WebhookMessage, bool) {
	if found, ok := m.tree.Delete(&labmesh.WebhookMessage{Event: event}); ok {
		return *found, true
	}
	return labmesh.WebhookMessage{}, false
}

// Len is the number of webhooks.
func (w Webhooks) Len() int { return w.byID.Len() }

// All yields all webhooks, by id.
func (w Webhooks) All() iter.Seq[*Outbox] { return values(w.byID) }

// Get is the webhook with an id.
func (w Webhooks) Get(id string) (*Outbox, bool) { return w.byID.Get(id) }

// Named is the webhook with a name.
func (w Webhooks) Named(name string) (*Outbox, bool) {
	for box := range w.All() {
		if box.Name == name {
			return box, true
		}
	}
	return nil, false
}

// add keeps a webhook without messages.
func (w Webhooks) add(box *Outbox) {
	box.Queue, box.Dead = newMessages(), newMessages()
	w.byID.Set(box.ID, box)
}

// restore puts back a message of a snapshot, which follows its webhook.
func (w Webhooks) restore(m *labmesh.WebhookMessage, dead bool) {
	switch box, ok := w.Get(m.Webhook); {
	case ok && dead:
		box.Dead.tree.Set(m)
	case ok:
		box.Queue.tree.Set(m)
	}
}

// change has edit change a copy of an outbox, and keeps the copy unless edit refuses.
func (w Webhooks) change(id string, edit func(*Outbox) *labmesh.Error) *labmesh.Error {
	old, ok := w.Get(id)
	if !ok {
		return labmesh.Refuse(labmesh.NotFound, "the webhook was removed")
	}
	box := *old
	box.Queue.tree, box.Dead.tree = old.Queue.tree.Copy(), old.Dead.tree.Copy()
	refused := edit(&box)
	if refused == nil {
		w.byID.Set(id, &box)
	}
	return refused
}

func (w Webhooks) put(log *journal, cmd labmesh.PutWebhook) *labmesh.Error {
	next := cmd.Webhook
	old, known := w.Named(next.Name)
	switch {
	case next.ID == "" || next.Name == "":
		return labmesh.Refuse(labmesh.Invalid, "put webhook: it needs an id and a name")
	case known && reflect.DeepEqual(old.Webhook, next):
		return nil // sent twice
	case known && old.ID != next.ID:
		return labmesh.Refuse(labmesh.Conflict, "there is a webhook %s already: choose another name, or remove it first", next.Name)
	case known && next.Revision != old.Revision+1, !known && next.Revision != 0:
		return labmesh.Refuse(labmesh.Conflict, "webhook %s was changed just now: try again", next.Name)
	case known:
		box := *old
		box.Webhook = next
		w.byID.Set(box.ID, &box)
	case w.Len() >= labmesh.WebhooksMax:
		return labmesh.Refuse(labmesh.Conflict, "the mesh has %d webhooks already: remove one", labmesh.WebhooksMax)
	default:
		w.add(&Outbox{Webhook: next, Cursor: labmesh.EventPosition{Index: log.index, N: len(log.events)}})
	}
	log.tell(labmesh.Event{Type: labmesh.WebhookSet, Actor: cmd.By, Detail: next.Name})
	return nil
}

func (w Webhooks) drop(log *journal, cmd labmesh.DropWebhook) *labmesh.Error {
	if box, ok := w.byID.Delete(cmd.ID); ok {
		log.tell(labmesh.Event{Type: labmesh.WebhookDropped, Actor: cmd.By, Detail: box.Name})
	}
	return nil
}

func (w Webhooks) queue(cmd labmesh.QueueMessages) *labmesh.Error {
	return w.change(cmd.Webhook, func(box *Outbox) *labmesh.Error {
		if box.Cursor != cmd.After || !cmd.After.Before(cmd.Upto) {
			return labmesh.Refuse(labmesh.Conflict, "webhook %s: these events do not follow its cursor", box.Name)
		}
		box.Cursor = cmd.Upto
		for _, m := range cmd.Messages {
			m.Webhook = box.ID
			box.Queue.tree.Set(&m)
		}
		return nil
	})
}

func (w Webhooks) settle(now time.Time, cmd labmesh.SettleMessage) *labmesh.Error {
	return w.change(cmd.Webhook, func(box *Outbox) *labmesh.Error {
		m, ok := box.Queue.take(cmd.Event)
		if !ok || cmd.Try != m.Tries+1 {
			return labmesh.Refuse(labmesh.Conflict, "webhook %s: no message waits for this try", box.Name)
		}
		m.Tries, m.Error, m.Retry = cmd.Try, cmd.Error, cmd.Retry
		if m.FailingSince.IsZero() {
			m.FailingSince = now
		}
		switch {
		case cmd.Error == "":
			box.Delivered++
		case cmd.Retry.IsZero():
			box.Dead.tree.Set(&m)
		default:
			box.Queue.tree.Set(&m)
		}
		if box.Dead.Len() > labmesh.DeadLettersMax {
			box.Dead.tree.PopMin()
			box.Dropped++
		}
		return nil
	})
}

func (w Webhooks) resend(cmd labmesh.ResendMessages) *labmesh.Error {
	return w.change(cmd.Webhook, func(box *Outbox) *labmesh.Error {
		for _, event := range cmd.Events {
			m, ok := box.Dead.take(event)
			if !ok {
				m, ok = box.Queue.take(event)
			}
			if ok {
				m.FailingSince, m.Retry = time.Time{}, time.Time{}
				box.Queue.tree.Set(&m)
			}
		}
		return nil
	})
}

func (w Webhooks) discard(cmd labmesh.DiscardMessages) *labmesh.Error {
	return w.change(cmd.Webhook, func(box *Outbox) *labmesh.Error {
		for _, event := range cmd.Events {
			box.Dead.take(event)
			box.Queue.take(event)
		}
		return nil
	})
}
