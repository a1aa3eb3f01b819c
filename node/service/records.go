package service

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"iter"
	"math"
	"strings"
	"time"

	"github.com/labmesh/labmesh"
	"github.com/labmesh/labmesh/api"
	"github.com/labmesh/labmesh/node/httpapi"
	"github.com/labmesh/labmesh/node/ledger"
	"github.com/labmesh/labmesh/state"
	"github.com/labmesh/labmesh/store"
)

// Records tells what happened: in SQL, and event by event.
type Records struct {
	log     Log
	ledger  *ledger.Ledger
	workers *Workers
}

// Events sends what happens, in order. Each event is sent when the view holds
// it: whoever hears of it and asks is not told what was before.
func (s *Records) Events(ctx context.Context, after httpapi.EventID, send func(labmesh.Event) error) error {
	if after == (httpapi.EventID{}) {
		after = s.LastEvent()
	}
	if s.log.View().Index() < after.Index {
		if err := s.log.CatchUp(ctx); err != nil {
			return err
		}
		if newest := s.log.View().Index(); newest < after.Index {
			return labmesh.Refuse(labmesh.NotFound, "There was no event %d-%d: the newest is of entry %d of the log. It may be from before a backup that was restored; begin anew", after.Index, after.N, newest)
		}
	}
	return s.ledger.Follow(ctx, func(id labmesh.TaskID) (*labmesh.Task, bool) { return s.log.View().Task(id) }, store.Position(after), func(e labmesh.Event) error {
		if err := s.log.Await(ctx, e.Index); err != nil {
			return err
		}
		return send(e)
	})
}

// LastEvent is the place of the newest event that the view holds, or where none is remembered that of all that was applied.
func (s *Records) LastEvent() httpapi.EventID {
	return heldBy(s.ledger.LastEvent(), s.log.View().Index())
}

// heldBy is the newest event of the ledger, unless that is ahead of the view: whoever began after it, and asked then, would never learn of it.
func heldBy(newest store.Position, view uint64) httpapi.EventID {
	if newest != (store.Position{}) && newest.Index <= view {
		return httpapi.EventID(newest)
	}
	return httpapi.EventID{Index: view, N: math.MaxInt32}
}

// Query answers SQL on the ledger and on what is live.
func (s *Records) Query(ctx context.Context, q httpapi.Query) (api.QueryReply, error) {
	r, err := s.ledger.Query(ctx, s.query(ctx, q))
	return api.QueryReply(r), err
}

// QueryParquet answers SQL as a Parquet file.
func (s *Records) QueryParquet(ctx context.Context, q httpapi.Query, w io.Writer) error {
	return s.ledger.WriteParquet(ctx, s.query(ctx, q), w)
}

func (s *Records) query(ctx context.Context, q httpapi.Query) store.Query {
	view := s.log.View()
	s.ledger.CatchUp(ctx, view.Index())
	return store.Query{SQL: q.SQL, Timeout: q.Timeout, MaxRows: q.MaxRows, Apart: q.Apart, Live: live{view, s.workers.heard()}}
}

// live shows a view to a query.
type live struct {
	view  state.View
	heard map[labmesh.WorkerID]word
}

// Index is the log index of the view.
func (l live) Index() uint64 { return l.view.Index() }

// Tasks are the tasks of the view.
func (l live) Tasks() iter.Seq[*labmesh.Task] { return l.view.Tasks(0) }

// Workers are the workers of the view and what was heard of them.
func (l live) Workers() iter.Seq[store.LiveWorker] {
	return func(yield func(store.LiveWorker) bool) {
		for w := range l.view.Workers() {
			seen := look(l.view, w, l.heard)
			row := store.LiveWorker{Worker: w, Heartbeat: seen.Heartbeat, Metrics: seen.Metrics}
			if seen.Busy {
				row.Status = "busy"
			}
			if !yield(row) {
				return
			}
		}
	}
}

// Record puts a record into the audit log at once.
func (s *Records) Record(ctx context.Context, r labmesh.AuditRecord) error {
	r.Node = s.workers.host.ID()
	return s.log.do(ctx, labmesh.RecordAudit{Records: []labmesh.AuditRecord{r}})
}

// AuditLog lists what was done to the mesh, from the ledger.
func (s *Records) AuditLog(ctx context.Context, f httpapi.AuditFilter) ([]labmesh.AuditRecord, error) {
	quoted := func(text string) string { return "'" + strings.ReplaceAll(text, "'", "''") + "'" }
	where := "true"
	if !f.Since.IsZero() {
		where += " AND time >= TIMESTAMP " + quoted(f.Since.UTC().Format("2006-01-02 15:04:05.000000"))
	}
	if f.Actor != "" {
		where += fmt.Sprintf(" AND (actor = %s OR name = %[1]s OR node_id = %[1]s)", quoted(f.Actor))
	}
	if f.Action != "" {
		where += " AND contains(lower(action), lower(" + quoted(f.Action) + "))"
	}
	sql := "SELECT to_json({time: epoch_us(time), actor: actor, name: name, role: role, remote: remote, node_id: node_id, action: action, target: target, outcome: outcome, detail: detail, count: count})::VARCHAR" +
		" FROM audit_log WHERE " + where + fmt.Sprintf(" ORDER BY log_index DESC, n DESC, place DESC LIMIT %d", f.Limit)
	found, err := s.Query(ctx, httpapi.Query{SQL: sql, MaxRows: f.Limit})
	if err != nil {
		return nil, err
	}
	var out []labmesh.AuditRecord
	for _, row := range found.Rows {
		text, _ := row[0].(string)
		var r struct {
			labmesh.AuditRecord
			Time int64 `json:"time"`
		}
		if err := json.Unmarshal([]byte(text), &r); err != nil {
			return nil, fmt.Errorf("read the audit log: %w", err)
		}
		r.At = time.UnixMicro(r.Time).UTC()
		out = append(out, r.AuditRecord)
	}
	return out, nil
}
