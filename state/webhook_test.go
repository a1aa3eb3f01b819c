package state

import (
	"bytes"
	"slices"
	"testing"
	"time"

	"github.com/labmesh/labmesh"
	"github.com/labmesh/labmesh/internal/must"
)

// queueOf is the command that queues n messages for a webhook.
func queueOf(m *mesh, id string, n int) labmesh.QueueMessages {
	box, _ := m.c.v.Webhooks.Get(id)
	cmd := labmesh.QueueMessages{Webhook: id, After: box.Cursor, Upto: box.Cursor}
	for range n {
		cmd.Upto.N++
		cmd.Messages = append(cmd.Messages, labmesh.WebhookMessage{Event: cmd.Upto, Body: []byte(`{"a":"<b>"}`)})
	}
	return cmd
}

func TestMessagesCountOnceAndSurviveASnapshot(t *testing.T) {
	t.Parallel()
	m := newMesh()
	m.apply(labmesh.PutWebhook{Webhook: labmesh.Webhook{ID: "h", Name: "chat"}})
	queue := queueOf(m, "h", labmesh.DeadLettersMax+3)
	m.apply(queue)
	before := m.c.View()
	for i, message := range queue.Messages {
		try := labmesh.SettleMessage{Webhook: "h", Event: message.Event, Try: 1, Error: "HTTP 500"}
		switch i {
		case 0:
			try.Error = ""
		case 1:
			try.Retry = m.at.Add(time.Minute)
		}
		m.apply(try, try)
	}
	m.apply(queue)
	if box, _ := before.Webhooks.Get("h"); box.Queue.Len() != len(queue.Messages) || box.Dead.Len() != 0 {
		t.Error("a published view changed")
	}
	var first, second bytes.Buffer
	must.Do(t, m.c.View().Encode(&first))
	restored := must.Get(Decode(bytes.NewReader(first.Bytes())))(t).View()
	must.Do(t, restored.Encode(&second))
	if !bytes.Equal(first.Bytes(), second.Bytes()) {
		t.Error("the snapshot of the restored state differs")
	}
	box, _ := restored.Webhooks.Named("chat")
	if box.Delivered != 1 || box.Queue.Len() != 1 || box.Dead.Len() != labmesh.DeadLettersMax || box.Dropped != 1 || box.Cursor != queue.Upto {
		t.Errorf("%+v with %d queued and %d dead", box, box.Queue.Len(), box.Dead.Len())
	}
	if oldest := slices.Collect(box.Dead.All())[0]; oldest.Event != queue.Messages[3].Event {
		t.Errorf("the oldest dead letter is %+v", oldest)
	}
}

func TestAStaleChangeOfAWebhookIsRefused(t *testing.T) {
	t.Parallel()
	m := newMesh()
	for _, c := range []struct {
		hook    labmesh.Webhook
		refused bool
	}{
		{labmesh.Webhook{ID: "h", Name: "chat"}, false},
		{labmesh.Webhook{ID: "h", Name: "chat"}, false},
		{labmesh.Webhook{ID: "other", Name: "chat"}, true},
		{labmesh.Webhook{ID: "h", Name: "chat", Revision: 1, Origin: "new"}, false},
		{labmesh.Webhook{ID: "h", Name: "chat", Revision: 1, Paused: "gone"}, true},
		{labmesh.Webhook{ID: "removed", Name: "mail", Revision: 1}, true},
	} {
		if _, answers := m.apply(labmesh.PutWebhook{Webhook: c.hook}); (answers[0].Refused != nil) != c.refused {
			t.Errorf("%+v: %v", c.hook, answers[0].Refused)
		}
	}
}
