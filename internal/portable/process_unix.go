//go:build unix

package portable

import (
	"os"
	"syscall"

	"golang.org/x/sys/unix"
)

// The signals that pause and resume a process.
const (
	SIGSTOP = syscall.SIGSTOP
	SIGCONT = syscall.SIGCONT
)

// SIGURG does nothing to a process that has not asked for it.
const SIGURG = syscall.SIGURG

// Credential is a user whom a program runs as.
type Credential = syscall.Credential

// RunAs has a program that starts with sys run as a user; nil is the user of this process. It returns sys.
func RunAs(sys *syscall.SysProcAttr, user *Credential) *syscall.SysProcAttr {
	sys.Credential = user
	return sys
}

// Lead has a program that starts with sys lead a group of its own. Call [Group.Adopt] when it has started.
func Lead(sys *syscall.SysProcAttr) { sys.Setpgid = true }

// Group is a program and the processes that it starts: a process group. The zero value is empty.
type Group struct{ id int }

// Adopt makes g the group that p leads. After an error p has been killed.
func (g *Group) Adopt(p *os.Process) error {
	g.id = p.Pid
	return nil
}

// Signal signals the processes that are left of the group.
func (g *Group) Signal(sig syscall.Signal) {
	if g.id != 0 {
		_ = syscall.Kill(-g.id, sig)
	}
}

// Nice sets the priority number of the group, as far as the system allows.
func (g *Group) Nice(n int) {
	if g.id != 0 {
		_ = unix.Setpriority(unix.PRIO_PGRP, g.id, n)
	}
}

// End kills what is left of the group, which is empty from then on.
func (g *Group) End() {
	g.Signal(syscall.SIGKILL)
	g.id = 0
}

// SignalName is a name such as SIGKILL.
func SignalName(sig syscall.Signal) string { return unix.SignalName(sig) }

// MaxRSS is the peak memory of a child that has ended, in the system's unit; 0 where it is not known. A child begins
// with what its parent had when it was forked, and so says nothing of itself until it has had more.
func MaxRSS(state *os.ProcessState) int64 {
	var own syscall.Rusage
	_ = syscall.Getrusage(syscall.RUSAGE_SELF, &own) // else it stays 0
	if child, ok := state.SysUsage().(*syscall.Rusage); ok && child.Maxrss > own.Maxrss {
		return int64(child.Maxrss) //nolint:unconvert // the types differ by system
	}
	return 0
}
