package httpapi

import (
	"bufio"
	"context"
	"fmt"
	"net/http/httptest"
	"runtime"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/labmesh/labmesh"
	"github.com/labmesh/labmesh/internal/must"
	_ "github.com/labmesh/labmesh/internal/onecore"
)

// feed is a mesh in which events happen, for any number of followers.
type feed struct {
	*fake
	followers atomic.Int32
	mu        sync.Mutex
	all       []labmesh.Event
	more      chan struct{}
}

func (f *feed) happen(e labmesh.Event) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.all = append(f.all, e)
	close(f.more)
	f.more = make(chan struct{})
}

func (f *feed) LastEvent() EventID {
	f.mu.Lock()
	defer f.mu.Unlock()
	if len(f.all) == 0 {
		return EventID{Index: 1}
	}
	last := &f.all[len(f.all)-1]
	return EventID{last.Index, last.N}
}

func (f *feed) Events(ctx context.Context, after EventID, send func(labmesh.Event) error) error {
	f.followers.Add(1)
	defer f.followers.Add(-1)
	for ctx.Err() == nil {
		f.mu.Lock()
		var next *labmesh.Event
		for i := max(0, int(after.Index)-2); i < len(f.all) && next == nil; i++ { // an entry has one event, and the first is 2
			if after.less(EventID{f.all[i].Index, f.all[i].N}) {
				next = &f.all[i]
			}
		}
		more := f.more
		f.mu.Unlock()
		if next == nil {
			select {
			case <-more:
			case <-ctx.Done():
			}
			continue
		}
		if err := send(*next); err != nil {
			return err
		}
		after = EventID{next.Index, next.N}
	}
	return ctx.Err()
}

// TestAnAudienceMissesNothing, neither who comes late, nor who comes back after more than the audience keeps, nor who
// does not read for a while.
func TestAnAudienceMissesNothing(t *testing.T) {
	t.Parallel()
	const events = 3000
	f := &feed{fake: newFake(), more: make(chan struct{})}
	url, _, _ := serve(t, f.fake, func(c *Config) { c.Service, c.Limits.Behind = f, 64<<10 })
	var readers sync.WaitGroup
	defer readers.Wait()
	read := func(after int, start <-chan struct{}) {
		var header []string
		if after > 0 {
			header = []string{"Last-Event-ID", fmt.Sprintf("%d-0", after)}
		}
		b := bufio.NewReader(openURL(t, url+"/api/events?gather_ms=5", header...).Body)
		lines(t, b, 1)
		readers.Go(func() {
			<-start
			for want := after + 1; want <= events+1; {
				line, err := b.ReadString('\n')
				if err != nil {
					t.Errorf("after %d: %v", want-1, err)
					return
				}
				id, isID := strings.CutPrefix(strings.TrimSpace(line), "id: ")
				if !isID {
					continue
				}
				if want == 1 { // it did not say after what
					_, _ = fmt.Sscanf(id, "%d-0", &want)
				}
				if id != fmt.Sprintf("%d-0", want) {
					t.Errorf("%s came, not %d-0", id, want)
					return
				}
				want++
			}
		})
	}
	now, later := make(chan struct{}), make(chan struct{})
	close(now)
	read(0, now)
	read(0, later)
	for i := range events {
		f.happen(event(uint64(i+2), 0))
		if i%500 == 250 {
			read(0, now)
			read(i/2, now)
			read(i+2, now)
		}
	}
	close(later)
	readers.Wait()
	for late := time.Now().Add(patient); f.followers.Load() > 1; time.Sleep(time.Millisecond) { // those who came back join the others
		if time.Now().After(late) {
			t.Fatalf("the events are followed %d times for readers of the same", f.followers.Load())
		}
	}
}

// flushes counts how often something is sent to a reader.
type flushes struct {
	*httptest.ResponseRecorder
	count int
}

func (f *flushes) Flush() { f.count++ }

// TestManyViewersAreWrittenToSeldom: what they cost is a write for each, however many events it has.
func TestManyViewersAreWrittenToSeldom(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const viewers, events, every, together = 500, 150, 20 * time.Millisecond, 150 * time.Millisecond
		f := &feed{fake: newFake(), more: make(chan struct{})}
		a := &eventAPI{mesh: f, streams: &streams{ended: t.Context()}, limits: Limits{Behind: 1 << 20, Heartbeat: time.Minute}}
		ctx, leave := context.WithCancel(t.Context())
		var watching sync.WaitGroup
		for range viewers {
			watching.Go(func() {
				w := &flushes{ResponseRecorder: httptest.NewRecorder()}
				s := &eventStream{api: a, ctx: ctx, header: w.Header(), sw: newStreamWriter(w, 0)}
				if err := s.withOthers(together); err != nil {
					t.Error(err)
				}
				if got := strings.Count(w.Body.String(), "\nid: "); got != events || w.count > 1+int(events*every/together) {
					t.Errorf("%d events in %d writes", got, w.count)
				}
			})
		}
		synctest.Wait()
		for i := range events {
			f.happen(event(uint64(i+2), 0))
			time.Sleep(every)
		}
		time.Sleep(together)
		if n := f.followers.Load(); n != 1 {
			t.Errorf("the events are followed %d times", n)
		}
		leave()
		watching.Wait()
	})
}

// slowFeed begins to follow only when it is told to, as on a busy machine.
type slowFeed struct {
	*feed
	begin chan struct{}
}

func (f slowFeed) Events(ctx context.Context, after EventID, send func(labmesh.Event) error) error {
	if <-f.begin; after == (EventID{}) {
		after = f.LastEvent()
	}
	return f.feed.Events(ctx, after, send)
}

// TestWhoHasTheHeaderMissesNoEvent: a client that waits for a task asks for it then, and not again.
func TestWhoHasTheHeaderMissesNoEvent(t *testing.T) {
	t.Parallel()
	f := slowFeed{&feed{fake: newFake(), more: make(chan struct{})}, make(chan struct{})}
	url, _, _ := serve(t, f.fake, func(c *Config) { c.Service = f })
	b := bufio.NewReader(openURL(t, url+"/api/events").Body)
	f.happen(event(2, 0))
	close(f.begin)
	for f.followers.Load() == 0 {
		runtime.Gosched()
	}
	f.happen(event(3, 0))
	for {
		line := must.Get(b.ReadString('\n'))(t)
		if id, is := strings.CutPrefix(line, "id: "); is {
			if id != "2-0\n" {
				t.Error("the first is", id)
			}
			return
		}
	}
}
