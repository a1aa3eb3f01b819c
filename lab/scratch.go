package lab

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"os/exec"
	"os/signal"
	"path/filepath"
	"strings"
	"syscall"
	"time"
)

const (
	scratchPrefix = "labmesh-lab-"
	scratchLock   = "lab.lock"        // in a scratch; its owner keeps it locked
	scratchVar    = "LABMESH_SCRATCH" // marks the processes of a scratch
	sweepGrace    = 2 * time.Second   // between SIGTERM and SIGKILL
)

// Janitor makes temporary directories for meshes, and removes them with their processes however their owner ends. A
// process of its own does that for an owner that was killed. If both are killed, the next [Janitor.NewScratch] does.
// It needs /proc.
type Janitor struct {
	// Command is a program, with its arguments, that calls [Janitor.Serve].
	Command []string
	// Release removes what a killed node has left outside its data dir.
	Release func(dataDir string)
}

// Scratch is a directory of a [Janitor].
type Scratch struct {
	Dir string

	janitor Janitor
	process *exec.Cmd
	alive   io.Closer // the stdin of process: the system closes it when the owner dies
	lock    *os.File
}

// NewScratch makes a scratch that lasts until it is closed or this process ends.
func (j Janitor) NewScratch() (*Scratch, error) {
	j.sweepAbandoned()
	s := &Scratch{janitor: j, process: exec.Command(j.Command[0], j.Command[1:]...)}
	if err := s.start(); err != nil {
		return nil, fmt.Errorf("make a temporary directory (TMPDIR says where): %w", err)
	}
	if err := s.claim(); err != nil {
		return nil, errors.Join(fmt.Errorf("lock %s: %w", s.Dir, err), s.Close())
	}
	return s, nil
}

// start starts the janitor's process. That makes the directory, so the directory is never without a janitor.
func (s *Scratch) start() (err error) {
	var said strings.Builder
	s.process.Stderr, s.process.Env = &said, environ()
	s.process.SysProcAttr = &syscall.SysProcAttr{Setsid: true} // out of reach of signals to the owner's group
	if s.alive, err = s.process.StdinPipe(); err != nil {
		return err
	}
	out, err := s.process.StdoutPipe()
	if err != nil {
		return err
	}
	if err := s.process.Start(); err != nil {
		return err
	}
	dir, err := bufio.NewReader(out).ReadString(0)
	if err != nil {
		err = s.process.Wait()
		return fmt.Errorf("%s (%w)", strings.TrimPrefix(strings.TrimSpace(said.String()), "labmesh: "), err)
	}
	s.Dir = strings.TrimSuffix(dir, "\x00")
	return nil
}

// claim locks the scratch. The file gets its name once it is locked, so that nobody takes the scratch for abandoned.
func (s *Scratch) claim() (err error) {
	if s.lock, err = os.CreateTemp(s.Dir, ""); err != nil {
		return err
	}
	if err := syscall.Flock(int(s.lock.Fd()), syscall.LOCK_EX); err != nil {
		return err
	}
	return os.Rename(s.lock.Name(), filepath.Join(s.Dir, scratchLock))
}

// Env are the variables that make a process part of the scratch. See [Config.Env].
func (s *Scratch) Env() []string { return []string{scratchVar + "=" + s.Dir, "TMPDIR=" + s.Dir} }

// Command is a command that is part of the scratch. It gets SIGTERM when ctx ends.
func (s *Scratch) Command(ctx context.Context, bin string, args ...string) *exec.Cmd {
	cmd := exec.CommandContext(ctx, bin, args...)
	cmd.Env, cmd.SysProcAttr, cmd.WaitDelay = append(environ(), s.Env()...), attributes(), stopWait
	cmd.Cancel = func() error { return cmd.Process.Signal(syscall.SIGTERM) }
	return cmd
}

// Close ends the processes of the scratch and removes it.
func (s *Scratch) Close() error {
	err := errors.Join(s.janitor.sweep(s.Dir), s.alive.Close())
	_ = s.process.Wait() // it had nothing left to do
	_ = s.lock.Close()   // nothing was written
	return err
}

// Serve is the janitor's process. It makes a directory, writes its path to out, and sweeps it when in ends.
func (j Janitor) Serve(in io.Reader, out io.Writer) error {
	signal.Ignore(os.Interrupt, syscall.SIGTERM, syscall.SIGHUP, syscall.SIGPIPE)
	root, err := tempRoot()
	if err != nil {
		return err
	}
	dir, err := os.MkdirTemp(root, scratchPrefix)
	if err != nil {
		return err
	}
	if _, err = io.WriteString(out, dir+"\x00"); err == nil {
		_, err = io.Copy(io.Discard, in)
	}
	return errors.Join(err, j.sweep(dir))
}

// tempRoot is the real path of the directory for temporary files.
func tempRoot() (string, error) {
	root, err := filepath.Abs(os.TempDir())
	if err != nil {
		return "", err
	}
	return filepath.EvalSymlinks(root)
}

// Scratches lists the directories of this user's scratches.
func Scratches() (dirs []string) {
	root, err := tempRoot()
	if err != nil {
		return nil
	}
	for _, dir := range subdirs(root) {
		if !strings.HasPrefix(filepath.Base(dir), scratchPrefix) {
			continue
		}
		if info, err := os.Lstat(dir); err == nil {
			if st, ok := info.Sys().(*syscall.Stat_t); ok && int(st.Uid) == os.Geteuid() {
				dirs = append(dirs, dir)
			}
		}
	}
	return dirs
}

// sweepAbandoned sweeps the scratches whose owners are gone.
func (j Janitor) sweepAbandoned() {
	for _, dir := range Scratches() {
		lock, err := os.OpenFile(filepath.Join(dir, scratchLock), os.O_RDWR, 0)
		if err != nil {
			continue
		}
		if syscall.Flock(int(lock.Fd()), syscall.LOCK_EX|syscall.LOCK_NB) == nil {
			_ = j.sweep(dir) // the next one tries again
		}
		lock.Close()
	}
}

// sweep ends the processes of a scratch and removes it.
func (j Janitor) sweep(dir string) error {
	err := endProcesses(dir)
	for _, data := range subdirs(dir) {
		j.Release(data)
	}
	_ = filepath.WalkDir(dir, func(path string, e fs.DirEntry, err error) error { // tasks may leave read-only directories
		if err == nil && e.IsDir() {
			_ = os.Chmod(path, 0o700) // RemoveAll reports what is still in the way
		}
		return nil
	})
	return errors.Join(err, os.RemoveAll(dir))
}

// endProcesses ends the nodes, keepers and attempts of a scratch. SIGTERM comes first, so that keepers end the
// programs that have changed their environment.
func endProcesses(dir string) error {
	ctx, cancel := context.WithTimeout(context.Background(), sweepGrace+killWait)
	defer cancel()
	began, asked := time.Now(), map[int]bool{}
	err := Until(ctx, func() bool {
		dirs := temps(dir)
		left, err := processes(func(env map[string]string) bool { return env[scratchVar] == dir || isAttempt(env, dirs) })
		for _, p := range left { // each may have ended by now
			if time.Since(began) > sweepGrace {
				_ = syscall.Kill(p.PID, syscall.SIGKILL)
			} else if !asked[p.PID] {
				_ = syscall.Kill(p.PID, syscall.SIGTERM)
				_ = syscall.Kill(p.PID, syscall.SIGCONT)
			}
			asked[p.PID] = true
		}
		for pid := range asked {
			if exited(pid) {
				delete(asked, pid)
			}
		}
		return err == nil && len(left)+len(asked) == 0
	})
	if err != nil {
		return fmt.Errorf("end the processes of %s: %d are left", dir, len(asked))
	}
	return nil
}

// exited reports whether all threads of a process have ended. It loses its environment earlier, while it still holds locks.
func exited(pid int) bool {
	status, err := os.ReadFile(fmt.Sprintf("/proc/%d/status", pid))
	return err != nil || strings.Contains(string(status), "\nState:\tZ") && strings.Contains(string(status), "\nThreads:\t1\n")
}
