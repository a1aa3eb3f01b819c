package process

import (
	"cmp"
	"context"
	"errors"
	"os"
	"strconv"
	"sync"
	"syscall"
	"time"

	"github.com/labmesh/labmesh/internal/portable"
	"github.com/labmesh/labmesh/output"
)

// program is one run of a program.
type program struct {
	h      *Host
	place  place
	pipes  pipes
	grace  time.Duration
	asks   syscall.Signal // that asks it to end
	proc   *os.Process    // nil under a keeper
	group  portable.Group // that proc leads
	kept   keptProgram
	exited chan struct{}
	began  time.Time

	mu      sync.Mutex
	gone    bool // its group id may belong to another soon
	stopped bool
	frozen  bool // it stands still, see pausing.Pause
}

func (h *Host) newProgram(c *Command) *program {
	p := &program{h: h, place: place{h: h}, grace: c.Grace, asks: syscall.SIGTERM, exited: make(chan struct{}), began: time.Now()}
	if p.grace <= 0 {
		p.grace = h.cfg.Grace
	}
	if c.Input.Terminal() {
		p.asks = syscall.SIGHUP // a shell that is typed to does not end by the other
	}
	return p
}

// start starts the program as a child of this process, and begins to read its output.
func (p *program) start(c *Command) (err error) {
	p.place.token = p.h.token()
	files, err := p.open(c)
	defer func() {
		for _, f := range files {
			f.Close()
		}
		if err != nil {
			p.pipes.close()
			_ = p.place.give() // nothing ran
		}
	}()
	if err != nil {
		return &StartError{c.Path, err}
	}
	if p.proc, err = p.spawn(c, files); err != nil {
		return &StartError{c.Path, err}
	}
	if err = p.group.Adopt(p.proc); err != nil {
		_, _ = p.proc.Wait()
		return &StartError{c.Path, err}
	}
	if p.place.leaf == nil { // a cgroup finds its processes without
		p.place.record.started(p.place.head(), p.proc.Pid)
	}
	if nice := p.h.nice(c); nice != 0 {
		p.group.Nice(nice)
	}
	p.pipes.listen(p.h, 0, c)
	return nil
}

// nice is what is added to the priority number of c. Within a cgroup that has a weight it would give the node nothing, and there
// are programs that expect none.
func (h *Host) nice(c *Command) int {
	if c.KeepPriority || h.weighed {
		return 0
	}
	return h.cfg.Nice
}

// open makes what the program starts with: its three files, and its place.
func (p *program) open(c *Command) (files []*os.File, err error) {
	if c.Input.Terminal() {
		p.pipes.ends[0] = c.Input.to
		t := c.Input.theirs
		return []*os.File{t, t, t}, p.place.take(c.Limits)
	}
	stdin := c.Stdin
	if stdin == "" {
		stdin = os.DevNull
	}
	if c.Input != nil {
		files = append(files, c.Input.theirs)
	} else if in, err := os.Open(stdin); err == nil {
		files = append(files, in)
	} else {
		return nil, err
	}
	for i := range p.pipes.ends {
		r, w, err := os.Pipe()
		if err != nil {
			return files, err
		}
		p.pipes.ends[i] = r
		files = append(files, w)
	}
	return files, p.place.take(c.Limits)
}

func (p *program) spawn(c *Command, files []*os.File) (proc *os.Process, err error) {
	start := func(sys *syscall.SysProcAttr) error {
		if c.Input.Terminal() {
			c.Input.seat(sys, p.h.cfg.User)
		} else {
			portable.Lead(sys)
		}
		if u := p.h.cfg.User; u != nil {
			portable.RunAs(sys, u.Credential())
		}
		path, args := masked(c, p.h.cfg.Umask)
		return portable.Start(func() (err error) {
			proc, err = os.StartProcess(path, args, &os.ProcAttr{Dir: c.Dir, Env: p.environ(c), Files: files, Sys: sys})
			return err
		})
	}
	if p.place.leaf != nil {
		err = p.place.leaf.Start(start)
	} else {
		err = start(&syscall.SysProcAttr{})
	}
	var e *os.PathError
	if errors.As(err, &e) {
		return nil, e.Err // without the words "fork/exec"
	}
	return proc, err
}

// masked is how c is started with its umask where there is no keeper: that is the whole process's, and so the program has to set it.
func masked(c *Command, usual *int) (path string, args []string) {
	mask := cmp.Or(c.Umask, usual)
	if mask == nil || !c.Input.Terminal() {
		return c.Path, c.Args
	}
	return "/bin/sh", append([]string{"sh", "-c", `umask "$1" && shift && exec "$@"`, "sh", strconv.FormatInt(int64(*mask), 8), c.Path}, c.Args[1:]...)
}

// environ is the environment of the program, which marks its processes.
func (p *program) environ(c *Command) []string {
	return append(c.Env[:len(c.Env):len(c.Env)], TokenVar+"="+p.place.token)
}

// stopWith stops the program when ctx ends. Join ends that, and waits where it is under way.
func (p *program) stopWith(ctx context.Context) (join func()) {
	stopped := make(chan struct{})
	unwatch := context.AfterFunc(ctx, func() {
		defer close(stopped)
		p.stop(ctx)
	})
	return func() {
		if !unwatch() {
			<-stopped
		}
	}
}

// InterruptError, as the cause of the end of a program's context, has it asked to end by another signal than usual.
type InterruptError struct {
	Why    error
	Signal syscall.Signal
	Within time.Duration // in place of its grace
	// Before, unless nil, is called first. It may send signals that the program outlives, and wait a moment for what they do.
	Before func(send func(syscall.Signal))
}

func (e InterruptError) Error() string { return e.Why.Error() }
func (e InterruptError) Unwrap() error { return e.Why }

// stop ends the program because its context has: first in peace. The cause of that may
// have a Grace of its own, which is then kept if it is shorter.
func (p *program) stop(ctx context.Context) {
	asks, grace := p.asks, p.grace
	p.rouse()
	if interrupt, ok := errors.AsType[InterruptError](context.Cause(ctx)); ok {
		if asks, grace = interrupt.Signal, interrupt.Within; interrupt.Before != nil {
			interrupt.Before(func(sig syscall.Signal) { p.signalGroup(sig) })
		}
	}
	if !p.signalGroup(asks) {
		return
	}
	p.signalGroup(portable.SIGCONT) // one that is stopped could not act on it
	var hurry interface{ Grace() time.Duration }
	if errors.As(context.Cause(ctx), &hurry) {
		grace = min(grace, hurry.Grace())
	}
	timer := time.NewTimer(grace)
	defer timer.Stop()
	select {
	case <-p.exited:
	case <-timer.C:
		p.killTree()
	}
}

// signalGroup signals the process group, unless it is gone.
func (p *program) signalGroup(sig syscall.Signal) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.gone {
		return false
	}
	p.stopped = true
	p.signal(sig)
	return true
}

// signal signals the process group. The caller holds mu, and p is not gone.
func (p *program) signal(sig syscall.Signal) {
	if p.proc == nil {
		p.h.kept.signal(p.kept, sig)
		return
	}
	p.group.Signal(sig)
}

// killTree kills all of the program's processes that can be found.
func (p *program) killTree() {
	p.mu.Lock()
	if !p.gone {
		p.signal(syscall.SIGKILL)
	}
	p.mu.Unlock()
	p.place.kill()
}

// ended kills what the program left running when it ended. Where it can be, it
// is called before the program is reaped: so long nobody else can get its
// process id, or its group's.
func (p *program) ended() {
	close(p.exited)
	p.mu.Lock()
	p.group.End()
	p.gone = true
	stopped := p.stopped
	p.mu.Unlock()
	switch {
	case p.place.leaf != nil: // close kills what is in it, once the program is reaped
	case stopped:
		p.place.kill()
	default:
		p.h.strays.add(p.place.token)
	}
}

// close takes the last of the output of a program that has ended, ends what it left, and gives its place back.
func (p *program) close(ctx context.Context, c *Command) Exit {
	p.drain(c.Output)
	e := p.place.seen(c.Limits)
	if err := p.place.give(); err != nil {
		p.h.cfg.Logger.WarnContext(ctx, "attempt not ended whole", "program", c.Path, "err", err)
	}
	return e
}

// drain waits for the last of the output. A process that still holds a pipe open does
// not hold the attempt; a reader for whom the output waits does.
func (p *program) drain(o *output.Output) {
	if p.place.leaf != nil && !p.place.leaf.Empty() {
		p.place.leaf.Kill()
	}
	if !p.pipes.ended(o) {
		if p.place.leaf == nil {
			p.place.kill()
		}
		p.pipes.hush()
	}
	p.pipes.close()
}

// exit adds to e how the program ended.
func (p *program) exit(e Exit, state *os.ProcessState) Exit {
	p.mu.Lock()
	defer p.mu.Unlock()
	e.Code, e.Stopped, e.User, e.System = state.ExitCode(), p.stopped, state.UserTime(), state.SystemTime()
	if ws, ok := state.Sys().(syscall.WaitStatus); ok && ws.Signaled() {
		e.Signal = ws.Signal()
	}
	e.MaxRSS = portable.MaxRSS(state) * rssUnit
	return e
}
