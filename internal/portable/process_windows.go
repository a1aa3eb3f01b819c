package portable

import (
	"fmt"
	"os"
	"runtime"
	"syscall"
	"unsafe"

	"golang.org/x/sys/windows"
)

// Windows has no signals that pause and resume a process, or that it outlives: [Group.Signal] ignores these.
const (
	SIGSTOP = syscall.Signal(19)
	SIGCONT = syscall.Signal(18)
	SIGURG  = syscall.Signal(23)
)

// exitKilled is the exit code of processes that are killed, as a Unix shell reports it.
const exitKilled = 128 + uint32(syscall.SIGKILL)

var resumeProcess = windows.NewLazySystemDLL("ntdll.dll").NewProc("NtResumeProcess")

// Credential is a user of Unix. There is none on Windows, where nobody is root.
type Credential struct {
	Uid, Gid uint32 //nolint:revive,staticcheck // as package syscall names them
	Groups   []uint32
}

// RunAs returns sys: programs run as the user of this process.
func RunAs(sys *syscall.SysProcAttr, _ *Credential) *syscall.SysProcAttr { return sys }

// Lead has a program that starts with sys lead a group of its own. It is suspended until [Group.Adopt] is called, so
// that it starts nothing outside the group.
func Lead(sys *syscall.SysProcAttr) {
	sys.CreationFlags |= windows.CREATE_NEW_PROCESS_GROUP | windows.CREATE_SUSPENDED
}

// Group is a program and the processes that it starts: a job object, which also ends with this process. The zero value is empty.
type Group struct {
	leader *os.Process
	job    windows.Handle
}

// Adopt makes g the group that p leads, and lets p run. After an error p has been killed.
func (g *Group) Adopt(p *os.Process) (err error) {
	g.leader = p
	if gone := p.WithHandle(func(h uintptr) { err = g.enter(windows.Handle(h)) }); gone != nil {
		err = gone
	}
	if err != nil {
		_ = p.Kill()
		g.End()
		return fmt.Errorf("put the program into a job object: %w", err)
	}
	return nil
}

func (g *Group) enter(process windows.Handle) (err error) {
	if g.job, err = windows.CreateJobObject(nil, nil); err != nil {
		return err
	}
	var limits windows.JOBOBJECT_EXTENDED_LIMIT_INFORMATION
	limits.BasicLimitInformation.LimitFlags = windows.JOB_OBJECT_LIMIT_KILL_ON_JOB_CLOSE
	var pinned runtime.Pinner // the call takes its address as a number
	pinned.Pin(&limits)
	defer pinned.Unpin()
	if _, err := windows.SetInformationJobObject(g.job, windows.JobObjectExtendedLimitInformation, uintptr(unsafe.Pointer(&limits)), uint32(unsafe.Sizeof(limits))); err != nil {
		return err
	}
	if err := windows.AssignProcessToJobObject(g.job, process); err != nil {
		return err
	}
	if status, _, _ := resumeProcess.Call(uintptr(process)); status != 0 {
		return windows.NTStatus(status)
	}
	return nil
}

// Signal sends Ctrl-Break for SIGTERM. It kills the group for SIGKILL, and for SIGTERM where there is no console.
func (g *Group) Signal(sig syscall.Signal) {
	if g.job == 0 {
		return
	}
	if sig == syscall.SIGKILL || sig == syscall.SIGTERM && windows.GenerateConsoleCtrlEvent(windows.CTRL_BREAK_EVENT, uint32(g.leader.Pid)) != nil {
		_ = windows.TerminateJobObject(g.job, exitKilled)
	}
}

// Nice lowers the priority of the program and its later children if n is positive.
func (g *Group) Nice(n int) {
	if g.job != 0 && n > 0 {
		_ = g.leader.WithHandle(func(h uintptr) { _ = windows.SetPriorityClass(windows.Handle(h), windows.BELOW_NORMAL_PRIORITY_CLASS) })
	}
}

// End kills what is left of the group, which is empty from then on.
func (g *Group) End() {
	if g.job != 0 {
		g.Signal(syscall.SIGKILL)
		_ = windows.CloseHandle(g.job)
	}
	*g = Group{}
}

// SignalName describes a signal.
func SignalName(sig syscall.Signal) string { return sig.String() }

// MaxRSS is 0: the peak memory of a child is not known.
func MaxRSS(*os.ProcessState) int64 { return 0 }
