package output

import "time"

// Waits of programs that print, see [Output.Patient].
const (
	FirstWait  = 5 * time.Second  // for a first reader; then the middle of the output is dropped
	ReturnWait = 15 * time.Second // for a reader of the whole that broke off to come back
	pieceMax   = 1 << 20          // bytes for which room is made at once
	// resentMax is how much a reader may read again when it comes back, as it was lost on the way.
	resentMax = TailBytesMax / 2
)

// wish is that a stream be kept from an offset on.
type wish struct {
	from  int64
	until time.Time // zero for as long as the reader reads
}

// Patient lets writers wait, as for a pipe, before they overwrite bytes that a reader of the whole ([Query].Whole) has
// yet to read. For [FirstWait] from now on they wait for such a reader to come. Hurry and Close end this.
func (o *Output) Patient() {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.patient = !o.closed
	for _, s := range []*stream{&o.stdout, &o.stderr} {
		s.missed = wish{from: s.total, until: time.Now().Add(FirstWait)}
	}
}

// ExpectNoReader takes back the [FirstWait]. A reader of the whole that comes is still waited for.
func (o *Output) ExpectNoReader() {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.stdout.missed, o.stderr.missed = wish{}, wish{}
	o.room.wake()
}

// Hurry ends all waits of writers: they overwrite unread bytes.
func (o *Output) Hurry() {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.patient = false
	o.room.wake()
}

// Held reports whether a program that prints waits for a reader.
func (o *Output) Held() bool {
	o.mu.Lock()
	defer o.mu.Unlock()
	return o.waiting > 0
}

// await returns when n more bytes of s overwrite nothing that a reader still needs.
func (o *Output) await(s Stream, n int) {
	o.mu.Lock()
	defer o.mu.Unlock()
	for o.patient {
		until, wanted := o.of(s).wanted(int64(n))
		if !wanted {
			return
		}
		room := o.room.wait()
		o.waiting++
		o.mu.Unlock()
		waitFor(room, until)
		o.mu.Lock()
		o.waiting--
	}
}

// waitFor waits for room or, unless it is zero, until then.
func waitFor(room <-chan struct{}, until time.Time) {
	if until.IsZero() {
		<-room
		return
	}
	timer := time.NewTimer(time.Until(until))
	defer timer.Stop()
	select {
	case <-room:
	case <-timer.C:
	}
}

// wanted reports whether a reader still needs bytes that n more would overwrite, and until when to wait for it: zero
// for as long as it reads.
func (s *stream) wanted(n int64) (until time.Time, wanted bool) {
	head, tail := int64(HeadBytesMax), s.total+n-TailBytesMax
	if s.sealed {
		head = s.head
	}
	if tail <= head {
		return until, false
	}
	for _, r := range s.whole {
		if r.passed-resentMax < tail {
			return until, true
		}
	}
	return s.missed.until, s.missed.from < tail && time.Now().Before(s.missed.until)
}

// join lets writers wait for r. The caller holds mu.
func (r *Reader) join() {
	r.passed = r.at
	r.s.whole = append(r.s.whole, r)
	r.s.missed = wish{}
}

// pass notes how far r has read. The caller holds mu.
func (r *Reader) pass() {
	if r.whole && r.at > r.passed {
		r.passed = r.at
		r.o.room.wake()
	}
}

// part ends the wait for r. If r leaves before the end, writers wait up to ReturnWait for it to come back. The caller
// holds mu.
func (r *Reader) part() {
	for i, other := range r.s.whole {
		if other == r {
			r.s.whole = append(r.s.whole[:i:i], r.s.whole[i+1:]...)
			break
		}
	}
	r.s.missed = wish{from: r.passed - resentMax, until: time.Now().Add(ReturnWait)}
	r.o.room.wake()
}
