package webhooks

import (
	"context"
	"maps"
	"slices"
	"time"

	"github.com/labmesh/labmesh"
	"github.com/labmesh/labmesh/internal/sleep"
	"github.com/labmesh/labmesh/state"
	"github.com/labmesh/labmesh/store"
)

// Limits of reading events.
const (
	queueFull   = 1000                   // messages of a webhook at which no more events are read for it
	pageEvents  = 1000                   // events read at once
	cursorLag   = 1000                   // log entries without a message after which the cursor is saved
	readPause   = 500 * time.Millisecond // between two reads that reach the newest event
	errorPause  = 5 * time.Second        // after the ledger or the log failed
	gapWait     = 10 * time.Minute       // for missing rows that a webhook has yet to read
	pastGapWait = 15 * time.Second       // for older missing rows: the ledger names only its oldest gap, and more may follow
)

// reader makes messages of the events in the ledger, and queues them.
type reader struct {
	Config
	read     map[string]labmesh.EventPosition // by webhook; ahead of its cursor while no event matches
	gap      store.Gap                        // the ledger's oldest gap when last asked
	gapSince time.Time
}

func (r *reader) run(ctx context.Context) {
	r.read = map[string]labmesh.EventPosition{}
	for ctx.Err() == nil {
		changed := r.Log.Changed()
		more, err := r.readOnce(ctx, r.Log.View())
		switch {
		case err != nil && ctx.Err() == nil:
			r.Logger.WarnContext(ctx, "events not queued for webhooks yet", "err", err)
			sleep.For(ctx, errorPause)
		case !more:
			awaitChange(ctx, changed)
		}
	}
}

// readOnce reads a page of events for each webhook whose queue has room, and reports whether more events wait.
func (r *reader) readOnce(ctx context.Context, view state.View) (more bool, err error) {
	maps.DeleteFunc(r.read, func(id string, _ labmesh.EventPosition) bool { _, ok := view.Webhooks.Get(id); return !ok })
	groups := map[labmesh.EventPosition][]*state.Outbox{} // webhooks at one position share a page
	for box := range view.Webhooks.All() {
		if r.read[box.ID].Before(box.Cursor) {
			r.read[box.ID] = box.Cursor
		}
		if at := r.read[box.ID]; box.Queue.Len() < queueFull {
			groups[at] = append(groups[at], box)
		}
	}
	for after, boxes := range groups {
		p, err := r.page(ctx, view, after, boxes)
		if err != nil {
			return false, err
		}
		for _, box := range boxes {
			if err := r.queue(ctx, box, p); err != nil {
				return false, err
			}
		}
		more = more || len(p.events) == pageEvents
	}
	return more, nil
}

// page reads the events after a position that view has seen, and the tasks that boxes may want to hear about.
func (r *reader) page(ctx context.Context, view state.View, after labmesh.EventPosition, boxes []*state.Outbox) (*page, error) {
	if err := r.awaitLedger(ctx, after.Index, view.Index()); err != nil {
		return nil, err
	}
	events, err := r.Ledger.Events(ctx, store.Position(after), pageEvents)
	if err != nil {
		return nil, err
	}
	p := &page{view: view, tasks: map[labmesh.TaskID]*labmesh.Task{}}
	p.events = slices.DeleteFunc(events, func(e store.Event) bool { return e.Index > view.Index() })
	var forgotten []labmesh.TaskID
	for _, e := range p.events {
		if !slices.ContainsFunc(boxes, func(box *state.Outbox) bool { return mayWantTask(box.Events, e.Type) }) {
			continue
		}
		if t, ok := view.Task(e.Task); ok {
			p.tasks[t.ID] = t
		} else {
			forgotten = append(forgotten, e.Task)
		}
	}
	if len(forgotten) == 0 {
		return p, nil
	}
	found, err := r.Ledger.Tasks(ctx, store.Filter{IDs: forgotten})
	for i := range found {
		p.tasks[found[i].ID] = &found[i]
	}
	return p, err
}

// awaitLedger waits until the ledger has the log entries from one index to another. A leader that caught up by a snapshot
// fetches rows from its peers first. Rows that no peer sends are passed over in the end.
func (r *reader) awaitLedger(ctx context.Context, from, upto uint64) error {
	if err := r.Ledger.Await(ctx, upto); err != nil {
		return err
	}
	for {
		gap, ok, err := r.Ledger.Gap(ctx)
		if err != nil || !ok {
			return err
		}
		if gap != r.gap {
			r.gap, r.gapSince = gap, time.Now()
		}
		switch waited := time.Since(r.gapSince); {
		case gap.Upto < from && waited >= pastGapWait:
			return nil
		case waited >= gapWait:
			r.Logger.WarnContext(ctx, "webhooks miss events that no replica's ledger has", "after", gap.After, "upto", gap.Upto)
			return nil
		case !sleep.For(ctx, readPause):
			return ctx.Err()
		}
	}
}

// queue queues the messages that a page has for a webhook.
func (r *reader) queue(ctx context.Context, box *state.Outbox, p *page) error {
	if len(p.events) == 0 {
		return nil
	}
	cmd := labmesh.QueueMessages{Webhook: box.ID, After: box.Cursor, Upto: positionOf(&p.events[len(p.events)-1]), Messages: p.messages(&box.Webhook)}
	if len(cmd.Messages) == 0 && cmd.Upto.Index < box.Cursor.Index+cursorLag {
		r.read[box.ID] = cmd.Upto
		return nil
	}
	_, err := commit(ctx, r.Log, cmd) // after a refusal too, the next view has the cursor to go on from
	return err
}
