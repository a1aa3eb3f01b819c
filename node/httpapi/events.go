package httpapi

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"net/url"
	"os"
	"strconv"
	"strings"
	"time"

	"golang.org/x/sync/semaphore"

	"github.com/labmesh/labmesh"
)

const (
	eventQueueMax   = 1024     // events that wait for one reader
	eventQueueBytes = 8 << 20  // the same in bytes
	eventPieceBytes = 64 << 10 // written at once
	reconnectAfter  = "1000"   // ms that a browser waits before it comes back
	// refusalWait is how long the first word may take on whether the events
	// asked for are still remembered, so that a refusal has its status code.
	refusalWait = 200 * time.Millisecond
)

var (
	errSlowReader = errors.New("the reader is too slow")
	errCaughtUp   = errors.New("the reader has caught up with the others")
)

// eventAPI streams what happens.
type eventAPI struct {
	mesh    watched
	streams *streams
	limits  Limits
	log     *slog.Logger

	encoded   encodedEvents
	audiences audiences
}

// watched is what there is to be told of.
type watched interface {
	Tasks
	Output
	Events
}

// events streams what happens. Whoever reads too slowly is dropped and may come
// back with the last id it saw; the mesh waits for nobody.
func (a *eventAPI) events(w http.ResponseWriter, r *http.Request, c Caller) error {
	after, err := lastEventID(r)
	if err != nil {
		return err
	}
	asked, err := isSet(r.URL.Query(), "progress")
	if err != nil {
		return err
	}
	together, err := gatherTime(r.URL.Query())
	if err != nil {
		return err
	}
	ctx, release, err := a.streams.begin(r, c)
	if err != nil {
		return err
	}
	defer release()
	s := &eventStream{api: a, ctx: ctx, caller: c, progress: asked, header: w.Header(), sw: newStreamWriter(w, a.limits.SlowReader), at: after}
	if together == 0 {
		err = s.alone(nil)
	} else {
		err = s.withOthers(together)
	}
	if err != nil && !s.begun {
		return err
	}
	if err != nil && (ctx.Err() == nil || tooSlow(err)) { // a caller who leaves is no news
		a.log.WarnContext(ctx, "event stream cut", "remote", r.RemoteAddr, "err", err)
	}
	return nil
}

// eventStream is what one reader of events gets.
type eventStream struct {
	api      *eventAPI
	ctx      context.Context
	caller   Caller
	progress bool // of benchmarks, too
	header   http.Header
	sw       *streamWriter
	begun    bool
	at       EventID // the last event that was sent, or after which it is to begin
}

// begin sends the header, once.
func (s *eventStream) begin() error {
	if s.begun {
		return nil
	}
	s.begun = true
	s.header.Set("Content-Type", "text/event-stream")
	s.header.Set("Cache-Control", "no-store")
	s.header.Set("X-Accel-Buffering", "no")
	return s.sw.send([]byte("retry: " + reconnectAfter + "\n\n"))
}

// withOthers sends the events that the whole audience gets. A reader who comes back, or has fallen behind, gets by itself
// what the audience has no more.
func (s *eventStream) withOthers(together time.Duration) error {
	all, err := s.api.audiences.join(s.api, s.caller, audienceKey{s.caller.Confined(), s.caller.scope(), s.progress, together})
	if err != nil {
		return err
	}
	defer s.api.audiences.leave(all)
	for {
		if newest := s.api.mesh.LastEvent(); s.at == (EventID{}) {
			s.at = newest
		} else if !all.has(s.at) || newest.less(s.at) {
			if err := s.alone(all); !errors.Is(err, errCaughtUp) {
				return err
			}
		}
		if err := s.begin(); err != nil {
			return err
		}
		s.at, err = all.send(s.ctx, s.sw, s.at, s.api.limits.Heartbeat)
		if !errors.Is(err, errBehind) {
			return err
		}
	}
}

// alone follows the events for this reader alone. It ends with the events, or with errCaughtUp once the audience has the next ones.
func (s *eventStream) alone(all *audience) error {
	ctx, cancel := context.WithCancel(s.ctx)
	q := &eventQueue{
		ctx: ctx, ready: make(chan []byte, eventQueueMax), room: semaphore.NewWeighted(eventQueueBytes),
		ended: make(chan struct{}), wait: s.api.limits.SlowReader, encoded: &s.api.encoded, all: all,
	}
	if s.caller.Confined() {
		q.only = newScope(s.api.mesh, s.caller)
	}
	if s.progress {
		q.progress = newProgress(ctx, s.api.mesh, q.offer)
		if err := q.progress.running(s.caller.scope()); err != nil {
			cancel()
			q.progress.jobs.Wait()
			return err
		}
	}
	from := s.at
	if from == (EventID{}) { // not in the goroutine: who has the header asks for what was before, and counts on hearing the rest
		from = s.api.mesh.LastEvent()
	}
	go q.fill(s.api.mesh, from)
	defer func() {
		cancel()
		<-q.ended
		if s.at = q.at; q.progress != nil {
			q.progress.jobs.Wait()
		}
	}()
	var first []byte
	if !s.begun {
		var err error
		if first, err = q.first(s.at); err != nil {
			return err
		}
	}
	if err := s.begin(); err != nil {
		return err
	}
	return q.drain(s.sw, first, s.api.limits.Heartbeat)
}

// tooSlow reports whether err says that a reader stood still. The server ends
// the context of a request whose reply it cannot write, so that does not tell.
func tooSlow(err error) bool {
	return errors.Is(err, errSlowReader) || errors.Is(err, os.ErrDeadlineExceeded)
}

// eventQueue stands between the mesh, which tells, and one reader.
type eventQueue struct {
	ctx     context.Context
	ready   chan []byte         // events in the form of the wire
	room    *semaphore.Weighted // bytes that may wait
	ended   chan struct{}
	err     error // why there are no more events; read it after ended is closed
	wait    time.Duration
	encoded *encodedEvents
	only    *scope // what the reader may see; nil for all

	progress *progress // nil when it was not asked for

	all *audience // the queue ends when that has what comes next; nil where it goes on
	at  EventID   // the last event in the queue; read it after ended is closed
}

// fill puts events into the queue until there are no more.
func (q *eventQueue) fill(mesh Events, after EventID) {
	defer close(q.ended)
	q.at = after
	q.err = mesh.Events(q.ctx, after, func(e labmesh.Event) error {
		if err := q.put(e); err != nil {
			return err
		}
		if q.at = (EventID{e.Index, e.N}); q.all != nil && q.all.has(q.at) {
			return errCaughtUp
		}
		return nil
	})
}

// put waits for room no longer than a reader may stand still.
func (q *eventQueue) put(e labmesh.Event) error {
	if q.only != nil {
		if ok, err := q.only.holds(q.ctx, &e); !ok {
			return err
		}
	}
	if q.progress != nil {
		q.progress.heard(&e)
	}
	data, err := q.encoded.event(&e)
	if err != nil {
		return err
	}
	if q.room.TryAcquire(int64(len(data))) {
		select {
		case q.ready <- data:
			return nil
		default:
			q.room.Release(int64(len(data)))
		}
	}
	ctx, cancel := context.WithTimeoutCause(q.ctx, q.wait, errSlowReader)
	defer cancel()
	if err := q.room.Acquire(ctx, int64(len(data))); err != nil {
		return context.Cause(ctx)
	}
	select {
	case q.ready <- data:
		return nil
	case <-ctx.Done():
		return context.Cause(ctx)
	}
}

// offer puts data into the queue if there is room.
func (q *eventQueue) offer(data []byte) {
	if !q.room.TryAcquire(int64(len(data))) {
		return
	}
	select {
	case q.ready <- data:
	default:
		q.room.Release(int64(len(data)))
	}
}

// taken makes room for more events once data has left the queue.
func (q *eventQueue) taken(data []byte) []byte {
	q.room.Release(int64(len(data)))
	return data
}

// first waits a moment for a refusal, where there may be one. It gives the
// event that came in its place, if one did.
func (q *eventQueue) first(after EventID) ([]byte, error) {
	if after == (EventID{}) {
		return nil, nil
	}
	t := time.NewTimer(refusalWait)
	defer t.Stop()
	select {
	case data := <-q.ready:
		return q.taken(data), nil
	case <-t.C:
		return nil, nil
	case <-q.ended:
		if len(q.ready) > 0 {
			return nil, nil
		}
		return nil, q.err
	}
}

// drain writes what is in the queue until the reader or the events end.
func (q *eventQueue) drain(sw *streamWriter, first []byte, every time.Duration) error {
	var piece bytes.Buffer
	piece.Write(first)
	beat := time.NewTicker(every)
	defer beat.Stop()
	for {
		q.gather(&piece)
		if err := sw.send(piece.Bytes()); err != nil {
			return fmt.Errorf("write events: %w", err)
		}
		piece.Reset()
		select {
		case data := <-q.ready:
			piece.Write(q.taken(data))
		case <-beat.C:
			piece.WriteString(": heartbeat\n\n")
		case <-q.ctx.Done():
			return nil
		case <-q.ended:
			if q.gather(&piece); piece.Len() > 0 {
				continue
			}
			return q.err
		}
	}
}

// gather adds to piece what is ready, up to the size of one write.
func (q *eventQueue) gather(piece *bytes.Buffer) {
	for piece.Len() < eventPieceBytes {
		select {
		case data := <-q.ready:
			piece.Write(q.taken(data))
		default:
			return
		}
	}
}

// gatherMax bounds for how long a reader may have events wait for others.
const gatherMax = time.Second

// gatherTime is for how long events are kept together before they are sent.
func gatherTime(q url.Values) (time.Duration, error) {
	if !q.Has("gather_ms") {
		return 0, nil
	}
	ms, err := strconv.Atoi(q.Get("gather_ms"))
	if err != nil || ms < 0 || ms > int(gatherMax.Milliseconds()) {
		return 0, labmesh.RefuseField("gather_ms", "gather_ms: %.40q is not a number from 0 to %d", q.Get("gather_ms"), gatherMax.Milliseconds())
	}
	return time.Duration(ms) * time.Millisecond, nil
}

// lastEventID is the event after which r wants to go on.
func lastEventID(r *http.Request) (EventID, error) {
	s := r.Header.Get("Last-Event-ID")
	orElse(&s, r.URL.Query().Get("last_event_id")) // for what cannot set a header
	if s == "" {
		return EventID{}, nil
	}
	index, n, _ := strings.Cut(s, "-")
	i, err := strconv.ParseUint(index, 10, 64)
	k, err2 := strconv.ParseUint(n, 10, 31)
	if err != nil || err2 != nil {
		return EventID{}, labmesh.RefuseField("Last-Event-ID", "Last-Event-ID: %.40q is not <log index>-<n>", s)
	}
	return EventID{Index: i, N: int(k)}, nil
}
