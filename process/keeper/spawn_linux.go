package keeper

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"

	"golang.org/x/sys/unix"

	"github.com/labmesh/labmesh/internal/portable"
)

// spawnFiles is how many files come with a program: the ends of its stdout and
// stderr that it writes, the ends that the agent reads, then its cgroup and its stdin if
// the message says that they are there.
const spawnFiles = 4

// closeInherited closes the files that every program would get: those that were open where the node was started, as a lock or a
// key may be. What Go opens is closed on exec.
func closeInherited() {
	open, _ := os.ReadDir("/proc/self/fd") // without /proc no program is found again either
	for _, file := range open {
		fd, _ := strconv.Atoi(file.Name())
		if flags, err := unix.FcntlInt(uintptr(fd), unix.F_GETFD, 0); fd > lockFD && err == nil && flags&unix.FD_CLOEXEC == 0 {
			_ = unix.Close(fd) // it is gone whatever that says
		}
	}
}

// starter is a thread that starts programs: they die with it.
type starter struct {
	*keeper
	base []string // where it stands: see [Spawn]
}

// newStarter makes a starter of the thread that calls it.
func (k *keeper) newStarter() *starter {
	_ = unix.Prctl(unix.PR_SET_TIMERSLACK, timerSlack, 0, 0, 0)
	_ = unix.Unshare(unix.CLONE_FS) // a umask of this thread's own; containers may forbid it, and all threads share one then
	return &starter{keeper: k}
}

// spawn starts a program, closes files, and returns an exit if it could not.
func (k *starter) spawn(s *Spawn, files []int) *Exit {
	want := spawnFiles
	if s.Cgroup {
		want++
	}
	if s.Stdin {
		want++
	}
	if len(files) != want {
		closeAll(files)
		return &Exit{ID: s.ID, Errno: int(unix.EBADF)}
	}
	p := &program{Program: Program{Identity: s.Identity}, began: time.Now(), handsOverSlot: s.HandsOverSlot, offlineGrace: s.OfflineGrace, pipes: [2]int{files[2], files[3]}}
	p.Attempt, p.Meta, p.Exit.ID = strings.Clone(s.Attempt), strings.Clone(s.Meta), s.ID // the message is long, and they stay
	if n := len(s.Env); n > 0 {
		p.mark = strings.Clone(s.Env[n-1])
	}
	if !s.Cgroup && len(s.V1Tasks) > 0 { // the first is where it is found, and frozen
		p.freezer = filepath.Join(filepath.Dir(s.V1Tasks[0]), "freezer.state")
	}
	stdin := k.null
	if s.Stdin {
		stdin = files[want-1]
	}
	attr := &syscall.ProcAttr{Dir: s.Dir, Env: s.Env, Files: []uintptr{uintptr(stdin), uintptr(files[0]), uintptr(files[1])},
		Sys: &syscall.SysProcAttr{Setpgid: true, Pdeathsig: unix.SIGKILL}}
	if s.As != nil {
		attr.Sys.Credential = s.As.Credential()
	}
	if s.Cgroup {
		attr.Sys.UseCgroupFD, attr.Sys.CgroupFD = true, files[spawnFiles]
	}
	k.forking.Lock()
	pid, err := k.fork(s, attr)
	if err == nil {
		k.mu.Lock()
		p.pid = pid
		k.programs[p.ID], k.pids[pid] = p, p
		k.attempts[p.Attempt] = append(k.attempts[p.Attempt], p)
		k.living++
		k.fence.watch(p)
		k.mu.Unlock()
		k.started.Signal()
	}
	k.forking.Unlock()
	closeAll(files[:2])
	closeAll(files[spawnFiles:])
	if err == nil {
		return nil
	}
	closeAll(files[2:spawnFiles])
	var errno syscall.Errno
	if !errors.As(err, &errno) {
		errno = unix.EINVAL // a NUL byte, as from syscall.BytePtrFromString
	}
	return &Exit{ID: s.ID, Errno: int(errno)}
}

// fork starts the program with what only the thread that starts it can give.
func (k *starter) fork(s *Spawn, attr *syscall.ProcAttr) (pid int, err error) {
	if !slices.Equal(s.V1Base, k.base) {
		for _, tasks := range s.V1Base {
			if err := writeZero(tasks); err != nil {
				return 0, gone(err)
			}
		}
		k.base = nil
		for _, tasks := range s.V1Base {
			k.base = append(k.base, strings.Clone(tasks))
		}
	}
	if s.Umask >= 0 {
		old := unix.Umask(s.Umask)
		defer unix.Umask(old)
	}
	for i, tasks := range s.V1Tasks {
		if err := writeZero(tasks); err != nil {
			leave(s.V1Back[:min(i, len(s.V1Back))])
			return 0, gone(err)
		}
	}
	defer leave(s.V1Back)
	err = portable.Start(func() (err error) {
		pid, err = syscall.ForkExec(s.Path, s.Args, attr)
		return err
	})
	if err != nil {
		return 0, err
	}
	if s.Nice != 0 {
		_ = unix.Setpriority(unix.PRIO_PGRP, pid, s.Nice) // as good as can be had
	}
	return pid, nil
}

// gone says of a cgroup that it is not there in a way that is not taken for a
// program that is not there.
func gone(err error) error {
	if errors.Is(err, unix.ENOENT) || errors.Is(err, unix.ENODEV) {
		return unix.ESTALE
	}
	return err
}

// leave moves this thread back to where it was.
func leave(tasks []string) {
	for _, t := range tasks {
		if err := writeZero(t); err != nil {
			fmt.Fprintln(os.Stderr, "leave a program's cgroup:", err)
		}
	}
}

// writeZero moves the calling thread to where tasks stands.
func writeZero(path string) error {
	fd, err := unix.Open(path, unix.O_WRONLY|unix.O_CLOEXEC, 0)
	if err != nil {
		return err
	}
	defer unix.Close(fd)
	_, err = unix.Write(fd, []byte("0"))
	return err
}
