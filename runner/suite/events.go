package suite

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"syscall"
	"time"

	"github.com/labmesh/labmesh/process"
	"github.com/labmesh/labmesh/worker"
)

// Limits on events.
const (
	pollEvery      = 10 * time.Millisecond  // between two looks at the events of an interpreter
	lineBytesMax   = 1 << 20                // of one event; a longer one is left out
	eventsBytesMax = 4 << 30                // of one program. Go makes an event of 150 bytes or more of each line that a test logs
	fileBytesMax   = 256 << 20              // of other files that it writes
	endMax         = 10 * time.Second       // for an interpreter that has said that it is done to come to its exit handlers
	handlersMax    = 2 * time.Minute        // for these, where tests have no timeout
	tearDownMax    = 10 * time.Second       // for one that is cancelled to tear down what its tests had
	overdueAfter   = 200 * time.Millisecond // beyond a timeout: a timer of the suite that is as long comes first
)

// tailer reads the lines of a file that grows.
type tailer struct {
	open func() (*os.File, error)
	most int // bytes of a line; a longer one is left out
	file *os.File
	part []byte // of a line that is not whole yet
	skip bool   // the line at hand is too long
	read int64
	buf  []byte
}

// next hands all whole lines that are new to f. What is written meanwhile is left: a program may print faster than it is read,
// and nobody would look at its time.
func (t *tailer) next(f func(line []byte)) error {
	if t.file == nil {
		file, err := t.open()
		if errors.Is(err, fs.ErrNotExist) {
			return nil
		}
		if err != nil {
			return err
		}
		t.file, t.buf = file, make([]byte, 64<<10)
	}
	info, err := t.file.Stat()
	if err != nil {
		return err
	}
	for t.read < info.Size() {
		n, err := t.file.Read(t.buf)
		t.read += int64(n)
		t.feed(t.buf[:n], f)
		if err == io.EOF || n == 0 {
			return nil
		}
		if err != nil {
			return err
		}
	}
	return nil
}

func (t *tailer) feed(p []byte, f func([]byte)) {
	for len(p) > 0 {
		i := bytes.IndexByte(p, '\n')
		if i < 0 {
			if t.skip = t.skip || len(t.part)+len(p) > t.most; t.skip {
				t.part = t.part[:0]
			} else {
				t.part = append(t.part, p...)
			}
			return
		}
		line := p[:i]
		t.skip = t.skip || len(t.part)+i > t.most
		if len(t.part) > 0 && !t.skip {
			t.part = append(t.part, line...)
			line = t.part
		}
		if !t.skip && len(line) > 0 {
			f(line)
		}
		t.part, t.skip, p = t.part[:0], false, p[i+1:]
	}
}

func (t *tailer) close() {
	if t.file != nil {
		t.file.Close()
	}
}

// watcher decides by the events of one interpreter.
type watcher interface {
	// line takes the next event.
	line(line []byte)
	// look is called after each look at the events. It says whether the
	// interpreter is to be killed. It may have more events written.
	look(now time.Time) (kill bool)
}

// canceller is a watcher whose program is to clean up when its chunk is cancelled.
type canceller interface {
	// cancel has the program end, as soon as that does no harm. It has tearDownMax for that.
	cancel(l *launched, why error)
}

// launched is a program under way.
type launched struct {
	stop context.CancelCauseFunc
	done chan ended
}

// ended is how a program ended.
type ended struct {
	exit process.Exit
	err  error
}

// interrupt asks the program to end as Ctrl-C does.
func (l *launched) interrupt(why error) {
	l.stop(process.InterruptError{Why: why, Signal: syscall.SIGINT, Within: tearDownMax})
}

func (c *chunk) launch(ctx context.Context, p worker.Program) *launched {
	run, stop := context.WithCancelCause(ctx)
	p.Env = append(p.Env, c.dir.gitCeiling()...)
	l := &launched{stop, make(chan ended, 1)}
	go func() {
		exit, err := c.m.Launch(run, c.a, p)
		l.done <- ended{exit, err}
	}()
	return l
}

// supervise shows w the events in the file at path while an interpreter runs.
// Events of an earlier life of this worker are shown again. When ctx ends it ends
// the interpreter.
func (c *chunk) supervise(ctx context.Context, l *launched, path string, w watcher) (process.Exit, error) {
	defer l.stop(nil)
	t := &tailer{open: func() (*os.File, error) { return c.a.OpenShared(path, os.O_RDONLY) }, most: lineBytesMax}
	defer t.close()
	tick := time.NewTicker(pollEvery)
	defer tick.Stop()
	var failed error
	over := ctx.Done()
	work := &divider{t: t}
	work.s, _ = w.(*session)
	defer work.none()
	for {
		select {
		case <-over:
			over = nil
			why := context.Cause(ctx)
			gentle, is := w.(canceller)
			if !is || !errors.Is(why, worker.ErrCancelled) && !errors.Is(why, worker.ErrOwner) {
				l.stop(why)
				continue
			}
			failed = errors.Join(failed, t.next(w.line))
			gentle.cancel(l, why)
			defer time.AfterFunc(tearDownMax, func() { l.stop(why) }).Stop()
			work.none()
		case e := <-l.done:
			return e.exit, errors.Join(e.err, failed, t.next(w.line))
		case g := <-work.asked():
			work.take(g)
		case now := <-tick.C:
			if failed != nil {
				continue
			}
			failed = t.next(w.line)
			if t.read > eventsBytesMax {
				failed = errTooMuch
			}
			if failed == nil && now.Before(c.turn.paths.tidies) {
				work.windUp()
				continue
			}
			if failed != nil || c.clashed() || w.look(now) {
				l.stop(killing(w))
				work.none()
			}
			work.look()
		}
	}
}

// killing is the cause by which the program of a watcher is ended.
func killing(w watcher) error {
	if r, ok := w.(*goRun); ok && r.now().late != nil && r.now().built {
		return errQuit
	}
	if s, ok := w.(*session); ok && s.late.id != "" {
		return withStacks(s.plan.Stack)
	}
	return errKilled
}

var (
	errKilled  = errors.New("a test ran past its timeout")
	errTooMuch = fmt.Errorf("more than %d GiB of events and output were written", eventsBytesMax>>30)
)

// appendLine adds an event of the supervisor's own.
func (c *chunk) appendLine(path string, line []byte) error {
	f, err := c.a.OpenShared(path, os.O_WRONLY|os.O_APPEND|os.O_CREATE)
	if err != nil {
		return err
	}
	_, err = f.Write(append(line, '\n'))
	return errors.Join(err, f.Close())
}
