package webhooks

import (
	"net/http"
	"time"

	"github.com/labmesh/labmesh"
	"github.com/labmesh/labmesh/api"
	"github.com/labmesh/labmesh/state"
)

// How often and how fast messages are posted.
const (
	backoffMin  = 5 * time.Second
	backoffMax  = time.Hour
	retryFor    = 24 * time.Hour // after its first failure a message becomes a dead letter
	parallelMin = 4              // requests at a time to one webhook, at first and while its receiver struggles
	parallelMax = 64
)

// pace decides which messages of one webhook are posted now. A new leader starts with a new one.
type pace struct {
	busy     map[string]bool // subjects with a try that is not in the log yet
	parallel int
	hold     time.Time // the receiver asked for no request before this time
	failing  bool      // the last try failed
}

func newPace() *pace { return &pace{busy: map[string]bool{}, parallel: parallelMin} }

// due is the messages to post now, and how long it is until time makes another one due. Only the oldest message of a
// subject can be due.
func (p *pace) due(box *state.Outbox, now time.Time) (due []*labmesh.WebhookMessage, wait time.Duration) {
	wait, room := backoffMax, p.parallel-len(p.busy)
	switch {
	case box.Paused != "":
		return nil, wait
	case now.Before(p.hold):
		return nil, p.hold.Sub(now)
	case box.Format != api.WebhookStandard: // people read a channel from top to bottom
		room = 1 - len(p.busy)
	}
	seen := map[string]bool{}
	for m := range box.Queue.All() {
		switch {
		case len(due) >= room:
			return due, wait
		case seen[m.Subject] || p.busy[m.Subject]:
		case m.Retry.After(now):
			wait = min(wait, m.Retry.Sub(now))
		default:
			due = append(due, m)
		}
		seen[m.Subject] = true
	}
	return due, wait
}

// adapt speeds up after a delivery, and slows down for a receiver that is overloaded.
func (p *pace) adapt(a answer, now time.Time) {
	switch a.status {
	case http.StatusTooManyRequests:
		p.parallel, p.hold = parallelMin, now.Add(max(a.retryAfter, time.Second))
	case 0, http.StatusBadGateway, http.StatusServiceUnavailable, http.StatusGatewayTimeout:
		p.parallel = max(p.parallel/2, parallelMin)
	}
	if p.failing = a.failure != ""; !p.failing {
		p.parallel = min(p.parallel+1, parallelMax)
	}
}

// nextTry is when to try a message again that failed now, or zero to give up. The wait is as long as the message has
// been failing, so it doubles. jitter, from 0 to 1, adds up to a fifth.
func nextTry(m *labmesh.WebhookMessage, a answer, now time.Time, jitter float64) time.Time {
	var failing time.Duration
	if !m.FailingSince.IsZero() {
		failing = now.Sub(m.FailingSince)
	}
	if failing >= retryFor {
		return time.Time{}
	}
	wait := min(max(failing, backoffMin), backoffMax)
	return now.Add(max(wait+time.Duration(jitter*float64(wait/5)), a.retryAfter)).UTC()
}
