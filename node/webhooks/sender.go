package webhooks

import (
	"context"
	"maps"
	"math/rand/v2"
	"net/http"
	"sync"
	"time"

	"github.com/labmesh/labmesh"
	"github.com/labmesh/labmesh/internal/sleep"
)

// sendPause is the least time between two rounds of the sender. Tries that end within it share a log entry.
const sendPause = 50 * time.Millisecond

// sender posts queued messages and records each try in the log.
type sender struct {
	*Webhooks
	paces   map[string]*pace // by webhook
	ended   chan try
	posting sync.WaitGroup
}

// try is a request that has ended.
type try struct {
	hook    labmesh.Webhook
	pace    *pace
	message *labmesh.WebhookMessage
	answer  answer
}

func newSender(w *Webhooks) *sender {
	return &sender{Webhooks: w, paces: map[string]*pace{}, ended: make(chan try, parallelMax)}
}

func (s *sender) run(ctx context.Context) {
	defer s.posting.Wait()
	for ctx.Err() == nil {
		changed := s.cfg.Log.Changed()
		wait := s.start(ctx)
		var tries []try
		select {
		case t := <-s.ended:
			tries = append(tries, t)
		case <-changed:
		case <-time.After(wait):
		case <-ctx.Done():
		}
		if !sleep.For(ctx, sendPause) {
			return // the next leader repeats what is not recorded
		}
		for len(s.ended) > 0 {
			tries = append(tries, <-s.ended)
		}
		s.record(ctx, tries)
	}
}

// start posts the messages that are due, and returns how long it is until the next retry.
func (s *sender) start(ctx context.Context) time.Duration {
	hooks, next := s.cfg.Log.View().Webhooks, backoffMax
	maps.DeleteFunc(s.paces, func(id string, _ *pace) bool { _, ok := hooks.Get(id); return !ok })
	for box := range hooks.All() {
		if s.paces[box.ID] == nil {
			s.paces[box.ID] = newPace()
		}
		p, hook := s.paces[box.ID], box.Webhook
		due, wait := p.due(box, s.cfg.Log.Now())
		next = min(next, wait)
		for _, m := range due {
			p.busy[m.Subject] = true
			s.posting.Go(func() {
				t := try{hook, p, m, s.poster.post(ctx, &hook, m)}
				select {
				case s.ended <- t:
				case <-ctx.Done():
				}
			})
		}
	}
	return next
}

// record puts tries into the log. Nothing more is posted until they are there, which keeps the order of a subject
// through a change of leader.
func (s *sender) record(ctx context.Context, tries []try) {
	var cmds []labmesh.Command
	for i := range tries {
		cmds = append(cmds, s.settle(ctx, &tries[i])...)
	}
	for len(cmds) > 0 {
		_, err := commit(ctx, s.cfg.Log, cmds...)
		if err == nil || ctx.Err() != nil {
			return
		}
		s.cfg.Logger.WarnContext(ctx, "deliveries to webhooks not recorded yet", "err", err)
		sleep.For(ctx, errorPause)
	}
}

// settle counts a try and returns the commands that follow from it.
func (s *sender) settle(ctx context.Context, t *try) []labmesh.Command {
	now := s.cfg.Log.Now()
	cmd := labmesh.SettleMessage{Webhook: t.hook.ID, Event: t.message.Event, Try: t.message.Tries + 1, Error: t.answer.failure}
	result := resultDelivered
	if cmd.Error != "" {
		result, cmd.Retry = resultFailed, nextTry(t.message, t.answer, now, rand.Float64())
		if !t.pace.failing {
			s.cfg.Logger.WarnContext(ctx, "a webhook fails; see labmesh webhook failed", "webhook", t.hook.Name, "err", cmd.Error)
		}
	}
	s.deliveries.WithLabelValues(result).Inc()
	t.pace.adapt(t.answer, now)
	delete(t.pace.busy, t.message.Subject)
	if t.answer.status != http.StatusGone {
		return []labmesh.Command{cmd}
	}
	paused := t.hook
	paused.Revision, paused.Paused = paused.Revision+1, "the receiver answered 410 Gone"
	return []labmesh.Command{cmd, labmesh.PutWebhook{Webhook: paused, By: "the leader"}}
}
