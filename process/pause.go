package process

import (
	"context"
	"sync"
	"syscall"
	"time"

	"github.com/labmesh/labmesh/internal/portable"
)

// settleTime is how old a program must be before it is held still. Who starts a program waits until that has taken the
// place of its copy, and would stand still with it.
const settleTime = 50 * time.Millisecond

// pausing holds still what a host runs. It is a part of [Host].
type pausing struct {
	mu      sync.Mutex
	over    chan struct{} // closed when all goes on; nil while nothing is paused
	running map[*program]struct{}
}

// Pause has all programs of the host stand still, whole trees, until Resume. They keep their memory. Programs that
// are to be started meanwhile wait. One whose context ends goes on, so that it can end in peace.
func (s *pausing) Pause() {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.over != nil {
		return
	}
	s.over = make(chan struct{})
	for p := range s.running {
		p.freeze()
	}
}

// Resume has all go on that Pause holds.
func (s *pausing) Resume() {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.over == nil {
		return
	}
	close(s.over)
	s.over = nil
	for p := range s.running {
		p.thaw()
	}
}

// pass waits until a program may start, or need not any more as ctx has ended. It returns false when left is closed before.
func (s *pausing) pass(ctx context.Context, left <-chan struct{}) bool {
	for {
		s.mu.Lock()
		over := s.over
		s.mu.Unlock()
		if over == nil {
			return true
		}
		select {
		case <-over:
		case <-ctx.Done():
			return true
		case <-left:
			return false
		}
	}
}

// enter takes up a program that has started, or that an earlier life may have left standing still.
func (s *pausing) enter(p *program) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.running == nil {
		s.running = make(map[*program]struct{})
	}
	s.running[p] = struct{}{}
	if s.over != nil {
		p.freeze()
	} else {
		p.thaw()
	}
}

// leave lets go of a program that has ended, so that its place can be used again.
func (s *pausing) leave(p *program) {
	s.mu.Lock()
	delete(s.running, p)
	s.mu.Unlock()
	p.thaw()
}

// freeze has the program's tree stand still, unless it is being stopped.
func (p *program) freeze() {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.gone || p.stopped {
		return
	}
	time.Sleep(settleTime - time.Since(p.began))
	p.frozen = true
	if p.place.leaf == nil || p.place.leaf.Freeze() != nil {
		p.signalTree(portable.SIGSTOP)
	}
}

// thaw has the program's tree go on.
func (p *program) thaw() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.goOn()
}

// goOn is thaw for who holds mu.
func (p *program) goOn() {
	if !p.frozen {
		return
	}
	p.frozen = false
	if p.place.leaf == nil || p.place.leaf.Thaw() != nil {
		p.signalTree(portable.SIGCONT)
	}
}

// rouse has a program go on that is about to be stopped, and not be held still any more.
func (p *program) rouse() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.stopped = p.stopped || !p.gone
	p.goOn()
}

// signalTree signals the program's processes where they are in no cgroup that can be frozen. The keeper is not asked:
// it would take the program for one that was stopped for good.
func (p *program) signalTree(sig syscall.Signal) {
	p.group.Signal(sig)
	signalToken(p.place.token, sig)
}
