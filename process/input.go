package process

import (
	"context"
	"errors"
	"os"
	"slices"
	"sync"
	"syscall"
	"time"
)

const (
	inputsPast = 256             // inputs of programs that have ended, of which it is still known how much was read
	sizeWait   = 2 * time.Second // for somebody to say how large a terminal is, before its program starts
)

// Inputs are the inputs of programs that others write while the programs run. They go by the names of attempts.
type Inputs struct {
	mu      sync.Mutex
	all     map[string]*Input
	past    []string // the names in all whose programs have ended, oldest first
	changed chan struct{}
}

// Open makes the input of an attempt's program: a pipe, or a terminal. Whoever runs the program closes it afterwards. Partial
// is told when only a part of the input has been written, and when that is no longer so.
func (s *Inputs) Open(attempt string, terminal bool, partial func(bool)) (*Input, error) {
	in := &Input{terminal: terminal, partial: partial, taken: make(chan struct{}), deaf: make(chan struct{}), sized: make(chan struct{}), over: make(chan struct{}), alone: time.Now()}
	if err := in.open(); err != nil {
		return nil, err
	}
	in.leave = func() { s.ended(attempt) }
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.all == nil {
		s.all = make(map[string]*Input)
	}
	s.all[attempt] = in
	if s.changed != nil {
		close(s.changed)
		s.changed = nil
	}
	return in, nil
}

// ended keeps the input of a program that has ended for a while.
func (s *Inputs) ended(attempt string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.past = append(s.past, attempt)
	if len(s.past) > inputsPast {
		delete(s.all, s.past[0])
		s.past = slices.Delete(s.past, 0, 1)
	}
}

// Find is the input of an attempt's program, or nil and a channel that is closed when there are others.
func (s *Inputs) Find(attempt string) (*Input, <-chan struct{}) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if in := s.all[attempt]; in != nil {
		return in, nil
	}
	if s.changed == nil {
		s.changed = make(chan struct{})
	}
	return nil, s.changed
}

// Input is what one program reads while others write it.
type Input struct {
	terminal bool
	leave    func()
	partial  func(bool)
	taken    chan struct{} // closed once the program has read all that it was given first
	deaf     chan struct{} // closed where it closed its stdin before that
	sized    chan struct{} // closed once the size of the terminal is known
	over     chan struct{} // closed once the program has ended
	watching sync.WaitGroup

	writing sync.Mutex // held by whoever writes
	mu      sync.Mutex
	to      *os.File // the end of the pipe that is written, or the terminal's own side; nil once there is no more to write
	look    *os.File // the same pipe once more, to ask how much is unread; nil with a terminal
	theirs  *os.File // the program's side, until it has started
	got     int64    // bytes written
	read    int64    // bytes of them that the program has read, once it is over
	holder  *writer
	alone   time.Time // since when nobody writes
}

// writer is whoever writes an input.
type writer struct{ drop func() }

// Terminal reports whether there is one, and it is a terminal.
func (in *Input) Terminal() bool { return in != nil && in.terminal }

// halfway reports whether the program was given some of its input, and is to have more.
func (in *Input) halfway() bool {
	if in == nil {
		return false
	}
	in.mu.Lock()
	defer in.mu.Unlock()
	return in.got > 0 && in.to != nil
}

// Taken is closed once the program has read all that it was given first.
func (in *Input) Taken() <-chan struct{} { return in.taken }

// Deaf is closed when the program has closed its stdin before it had read what it was given first.
func (in *Input) Deaf() <-chan struct{} { return in.deaf }

// Over is closed once the program has ended.
func (in *Input) Over() <-chan struct{} { return in.over }

// Got is how many bytes were written.
func (in *Input) Got() int64 {
	in.mu.Lock()
	defer in.mu.Unlock()
	return in.got
}

// Join makes the caller the one who writes, in the place of whoever did before, whom drop ends. Leave undoes it.
func (in *Input) Join(drop func()) (leave func()) {
	me := &writer{drop}
	in.mu.Lock()
	before := in.holder
	in.holder = me
	in.mu.Unlock()
	if before != nil {
		before.drop()
	}
	return func() {
		in.mu.Lock()
		defer in.mu.Unlock()
		if in.holder == me {
			in.holder, in.alone = nil, time.Now()
		}
	}
}

// Alone is since when nobody writes who should; zero where somebody does, or all has been written.
func (in *Input) Alone() time.Time {
	in.mu.Lock()
	defer in.mu.Unlock()
	if in.holder != nil || in.to == nil {
		return time.Time{}
	}
	return in.alone
}

// awaitSize waits a while for somebody who knows how large the terminal is.
func (in *Input) awaitSize(ctx context.Context) {
	timer := time.NewTimer(sizeWait)
	defer timer.Stop()
	select {
	case <-in.sized:
	case <-timer.C:
	case <-ctx.Done():
	}
}

// Write gives the program p to read, which begins at a byte of its input: what is there already is left out. It waits
// for room, until ctx ends.
func (in *Input) Write(ctx context.Context, at int64, p []byte) error {
	in.writing.Lock()
	defer in.writing.Unlock()
	in.mu.Lock()
	to, got := in.to, in.got
	in.mu.Unlock()
	switch {
	case to == nil:
		return os.ErrClosed
	case at > got:
		return errors.New("write the input of a program: something before it is missing")
	case at+int64(len(p)) <= got:
		return nil
	default:
		p = p[got-at:]
	}
	if got == 0 {
		in.partial(true)
	}
	stop := context.AfterFunc(ctx, func() { _ = to.SetWriteDeadline(time.Unix(1, 0)) })
	n, err := to.Write(p)
	if !stop() {
		_ = to.SetWriteDeadline(time.Time{})
	}
	in.mu.Lock()
	defer in.mu.Unlock()
	if in.got == 0 && n > 0 && in.look != nil {
		look := in.look
		in.watching.Go(func() { in.watch(look) })
	}
	in.got += int64(n)
	return err
}

// ReadNoMore reports whether err, of a Write, says that the program reads no more.
func ReadNoMore(err error) bool {
	return errors.Is(err, os.ErrClosed) || errors.Is(err, syscall.EPIPE) || errors.Is(err, syscall.EIO)
}

// Close says that the program has ended. It is safe twice.
func (in *Input) Close() {
	select {
	case <-in.over:
		return
	default:
	}
	in.mu.Lock()
	if in.to != nil {
		in.to.Close() // which ends a Write that waits
		in.to = nil
	}
	in.mu.Unlock()
	in.writing.Lock() // a Write may not have counted what the program has read of it
	in.ReadBytes()
	in.writing.Unlock()
	in.mu.Lock()
	for _, f := range []**os.File{&in.look, &in.theirs} {
		if *f != nil {
			(*f).Close()
			*f = nil
		}
	}
	close(in.over)
	in.mu.Unlock()
	in.watching.Wait()
	in.leave()
}

// ReadBytes is how many bytes the program has read.
func (in *Input) ReadBytes() int64 {
	in.mu.Lock()
	defer in.mu.Unlock()
	if in.look != nil {
		in.read = in.got - unread(in.look)
	}
	return in.read
}
