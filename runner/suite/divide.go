package suite

import (
	"bufio"
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"io"
	"os"
	"slices"
	"sync/atomic"
	"time"

	"github.com/labmesh/labmesh"
	"github.com/labmesh/labmesh/internal/portable"
	"github.com/labmesh/labmesh/internal/sleep"
)

// releasedName is the file, beside the plans, with what has changed in the work of a chunk since it began. Each line is
// JSON: the name of a case that was given back, a list of those that were taken on, or an object with a list of those that
// come next. It is locked by whoever changes something, from before it looks which case comes next, and by the interpreter
// from before it reads the file until it has said which does.
const releasedName = "released"

// lockPatience is how long one look waits for the lock. The interpreter has it for microseconds, unless it collects garbage just then.
const lockPatience = 50 * time.Millisecond

// change asks a chunk that runs to give cases back, or to take some on.
type change struct {
	ctx    context.Context // of who asks: once it has ended nothing changes
	cases  []string
	more   bool // to be taken on
	next   bool // and to come before all others
	agreed chan<- []string
}

// division changes which cases a chunk has while it runs them.
type division struct {
	c       *chunk
	asked   chan change
	written int64 // bytes of the file of changes

	after atomic.Value // the id of the last case after which the interpreter has waited for more
}

// Release gives back those of cases that the chunk has not begun, for others to run.
func (d *division) Release(ctx context.Context, cases []string) []string {
	if !labmesh.AsksWaits(cases) {
		return d.ask(change{ctx: ctx, cases: cases})
	}
	ctx, cancel := context.WithTimeout(ctx, labmesh.WaitsWithin)
	defer cancel()
	for d.after.Load() != cases[0][len(labmesh.WaitsAfter):] {
		if !sleep.For(ctx, pollEvery) {
			return nil
		}
	}
	return cases
}

// Extend has the chunk run cases besides its own, where its interpreter knows the whole suite and has not come to its end.
func (d *division) Extend(ctx context.Context, cases []string, next bool) []string {
	return d.ask(change{ctx: ctx, cases: cases, more: true, next: next})
}

func (d *division) ask(g change) []string {
	agreed := make(chan []string, 1)
	g.agreed = agreed
	select {
	case d.asked <- g:
	case <-g.ctx.Done():
		return nil
	}
	return <-agreed // soon, also once ctx has ended: what was agreed on must not be forgotten
}

// divider changes the work of an interpreter that is supervised.
type divider struct {
	t    *tailer  // of its events
	s    *session // nil where its work stays as it is
	open *change  // asked for while nobody knew what comes next
	over bool     // it was told to run no more tests
}

// asked is where the next request comes in; nil while one is open.
func (d *divider) asked() <-chan change {
	if d.open != nil || d.s == nil {
		return nil
	}
	return d.s.c.work.asked
}

func (d *divider) take(g change) {
	d.open = &g
	d.look()
}

// look answers the open request, once the tests of the interpreter have been collected.
func (d *divider) look() {
	if d.s != nil && d.s.waits() {
		d.s.c.work.after.Store(d.s.running)
		if d.open == nil && d.s.c.turn.awaited() {
			d.dismiss(upNext{Over: true})
		}
	}
	switch {
	case d.open == nil:
	case d.s.done || d.open.ctx.Err() != nil:
		d.none()
	case d.s.ahead != nil:
		d.answer()
	}
}

// answer leaves the request to the next look where the interpreter has the lock: a chunk that has refused is not asked again.
func (d *divider) answer() {
	c := d.s.c
	f, err := c.a.OpenShared(c.file(releasedName), os.O_WRONLY|os.O_APPEND)
	if err != nil {
		d.none()
		return
	}
	defer f.Close()
	switch locked, err := lock(f); {
	case err != nil || locked && d.t.next(d.s.line) != nil:
		d.none()
	case locked:
		d.open.agreed <- c.work.divide(f, d.s, d.open)
		d.open = nil
	}
}

// windUp has the interpreter end after the test at hand. It is called until that is done.
func (d *divider) windUp() {
	d.none()
	d.dismiss(upNext{Over: true, Now: true})
}

// dismiss tells the interpreter once that it is over, unless that has the lock just now.
func (d *divider) dismiss(how upNext) {
	if d.s == nil || d.over {
		return
	}
	c := d.s.c
	f, err := c.a.OpenShared(c.file(releasedName), os.O_WRONLY|os.O_APPEND)
	if err != nil {
		return
	}
	defer f.Close()
	if d.over, _ = lock(f); d.over {
		c.work.dismiss(f, how)
	}
}

// none refuses the open request.
func (d *divider) none() {
	if d.open != nil {
		d.open.agreed <- nil
		d.open = nil
	}
}

// divide changes what is to be run while f is locked and s has seen all events. It returns the cases
// that the interpreter does not run, or the ones that it does, as was asked.
func (d *division) divide(f *os.File, s *session, g *change) []string {
	if !g.more && slices.Contains(g.cases, labmesh.NothingMore) {
		d.dismiss(f, upNext{Over: true})
		return nil
	}
	may := s.sparesOf(g.cases)
	switch {
	case g.next:
		may = s.prefers
	case g.more:
		may = s.takes
	}
	agreed := slices.DeleteFunc(unique(g.cases), func(id string) bool { return !may(id) })
	info, err := f.Stat()
	if err != nil || len(agreed) == 0 {
		return nil
	}
	lines := bytes.Buffer{}
	to := json.NewEncoder(&lines)
	switch {
	case g.next:
		err = to.Encode(upNext{Next: agreed})
	case g.more:
		err = to.Encode(slices.DeleteFunc(slices.Clone(agreed), func(id string) bool { return s.cases[id] }))
	default:
		for _, id := range agreed {
			err = errors.Join(err, to.Encode(id))
		}
	}
	if err != nil {
		return nil
	}
	if _, err := f.Write(lines.Bytes()); err != nil {
		_ = f.Truncate(info.Size()) // where that fails too there is a part of them, which then nobody runs here: the chunk says so
		return nil
	}
	d.written = info.Size() + int64(lines.Len())
	if g.more {
		d.c.takeOn(agreed)
	} else {
		d.c.forgo(agreed)
	}
	for _, id := range agreed {
		s.cases[id] = g.more
	}
	return agreed
}

// dismiss tells an interpreter that nothing more will come.
func (d *division) dismiss(f *os.File, how upNext) {
	line, err := json.Marshal(how)
	info, statErr := f.Stat()
	if err != nil || statErr != nil {
		return // its patience ends too
	}
	if _, err := f.Write(append(line, '\n')); err != nil {
		_ = f.Truncate(info.Size())
		return
	}
	d.written = info.Size() + int64(len(line)) + 1
}

// lock has f to itself until it is closed.
func lock(f *os.File) (bool, error) {
	for end := time.Now().Add(lockPatience); ; time.Sleep(time.Millisecond) {
		if locked, err := portable.TryLock(f, portable.Exclusive); locked || err != nil || time.Now().After(end) {
			return locked, err
		}
	}
}

// goesOn reports whether the interpreter will look once more what it is to run.
func (s *session) goesOn() bool {
	return len(s.ahead) > 0 && s.late.id == "" && !s.c.halted && !s.cancelled && !s.c.clashed()
}

// waits reports whether the interpreter has run all it had, and waits for more.
func (s *session) waits() bool { return len(s.ahead) == 1 && s.ahead[0] == "" }

// spares reports whether a case can be given back.
func (s *session) spares(id string) bool {
	return s.goesOn() && s.cases[id] && !s.c.ended[id] && s.running != id && !slices.Contains(s.ahead, id)
}

// sparesOf is spares for cases that are asked for at once. Of a file that is to go whole it keeps all where it keeps one.
func (s *session) sparesOf(asked []string) func(id string) bool {
	whole, kept := map[string]bool{}, map[string]bool{}
	for _, id := range asked {
		if file := labmesh.WholeFile(id); id == file {
			whole[file] = true
		} else if !s.spares(id) {
			kept[file] = true
		}
	}
	return func(id string) bool {
		file := labmesh.WholeFile(id)
		return s.spares(id) && (!whole[file] || !kept[file])
	}
}

// takes reports whether a case will be run here, if need be besides those that are: who asks again has not heard the answer.
func (s *session) takes(id string) bool { return s.goesOn() && s.found.listed && !s.c.ended[id] }

// prefers reports whether a case can be run next.
func (s *session) prefers(id string) bool { return s.spares(id) || s.takes(id) && !s.cases[id] }

// upNext is what the file says of cases that come next.
type upNext struct {
	Next []string `json:"next"`
	Over bool     `json:"over,omitempty"` // nothing more will come
	Now  bool     `json:"now,omitempty"`  // nor is it to run what it still has
}

// forgo leaves cases to others.
func (c *chunk) forgo(given []string) {
	for _, id := range given {
		c.released[id] = true
	}
	c.conf.Cases = slices.DeleteFunc(c.conf.Cases, func(id string) bool { return c.released[id] })
}

// takeOn adds cases to those of the chunk.
func (c *chunk) takeOn(cases []string) {
	for _, id := range cases {
		delete(c.released, id)
	}
	c.conf.Cases = unique(append(c.conf.Cases, cases...))
}

// read makes the file of changes, or takes up what it says where an earlier process of the worker ran the chunk.
func (d *division) read() error {
	f, err := d.c.a.OpenShared(d.c.file(releasedName), os.O_RDONLY|os.O_CREATE)
	if err != nil {
		return err
	}
	defer f.Close()
	lines := bufio.NewScanner(io.LimitReader(f, fileBytesMax))
	lines.Buffer(nil, lineBytesMax)
	var given []string
	for lines.Scan() {
		d.written += int64(len(lines.Bytes()) + 1)
		var id string
		var more []string
		var next upNext
		switch {
		case json.Unmarshal(lines.Bytes(), &id) == nil:
			given = append(given, id)
		case json.Unmarshal(lines.Bytes(), &more) == nil, json.Unmarshal(lines.Bytes(), &next) == nil:
			d.c.forgo(given)
			d.c.takeOn(slices.Concat(more, next.Next))
			given = nil
		}
	}
	d.c.forgo(given)
	return lines.Err()
}
