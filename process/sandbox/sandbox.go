package sandbox

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/labmesh/labmesh"
	"github.com/labmesh/labmesh/internal/portable"
)

const (
	probeTimeout = 5 * time.Second // for one program in one sandbox
	saidMax      = 300             // bytes of what a failed probe said
)

// The words after those of [Box.Self] that have [Main] play its parts.
const (
	Outer = "outer"
	Inner = "inner"
)

// Tmp is where programs in bubblewrap have their temporary files.
const Tmp = "/tmp"

// Box makes sandboxes.
type Box struct {
	// Self is how this program is run so that it calls [Main] with the arguments
	// that follow: its path, which is not looked up, and its first arguments.
	Self []string
	// Bwrap is the path of bubblewrap; "" where it is not installed.
	Bwrap string
	// Hide are directories that a program in bubblewrap finds empty, except for what
	// it may write to. They hold secrets of the node.
	Hide []string
	// Show are directories among them that it may read all the same.
	Show []string
	// As is whom programs run as, for Probe; nil means as this process.
	As *portable.Credential
}

// Program is what is to be shut in.
type Program struct {
	Path string   // not looked up
	Args []string // the first is its own name
	Dir  string   // where it runs
	// Fault is a file that does not exist. It is written, with the reason, when the
	// program could not be started.
	Fault string
	// Work are directories that the program may write to, and Tmp is the one that it
	// finds as [Tmp]. They count for bubblewrap.
	Work []string
	Tmp  string
	// Devices are device files that it may open, in bubblewrap.
	Devices []string
}

// New is a Box of this program, which finds bubblewrap on the PATH of environ.
func New(self []string, environ []string) Box {
	b := Box{Self: self}
	for _, v := range environ {
		path, ok := strings.CutPrefix(v, "PATH=")
		for _, dir := range filepath.SplitList(path) {
			file := filepath.Join(dir, "bwrap")
			if info, err := os.Stat(file); ok && b.Bwrap == "" && filepath.IsAbs(dir) && err == nil && !info.IsDir() && info.Mode()&0o111 != 0 {
				b.Bwrap = file
			}
		}
	}
	return b
}

// Wrap is the program to start in place of p so that p runs in a sandbox, and its
// arguments; the first is its own name.
func (b Box) Wrap(level labmesh.Sandbox, p Program) (path string, args []string, err error) {
	if len(b.Self) == 0 {
		return "", nil, errors.New("this node makes no sandboxes")
	}
	args = append(args, b.Self...)
	args = append(args, Outer, p.Fault)
	inner := append(append([]string{}, b.Self...), Inner)
	switch level {
	case labmesh.SandboxNoNetwork:
		args = append(args, string(level))
		args = append(args, inner...)
		args = append(args, "new")
	case labmesh.SandboxBubble:
		if b.Bwrap == "" {
			return "", nil, errors.New("bubblewrap is not installed")
		}
		args = append(args, string(level))
		args = append(args, b.bwrap(p)...)
		args = append(args, inner...)
		args = append(args, "made")
	default:
		return "", nil, fmt.Errorf("there is no sandbox %q", level)
	}
	return b.Self[0], append(append(args, p.Path), p.Args...), nil
}

// held begins the names of variables that are for the program alone.
const held = "LABMESH_SANDBOXED_"

// Environ is the environment in which to start a wrapped program that is to have env. What makes the sandbox runs outside of it,
// and would load the libraries that LD_PRELOAD and the like name: it has own, and the rest under other names.
func Environ(own, env []string) []string {
	outer := slices.Clone(own)
	for _, v := range env {
		if strings.HasPrefix(v, "LABMESH_") { // no task can set these, and processes are found by them
			outer = append(outer, v)
		} else if !slices.Contains(own, v) {
			outer = append(outer, held+v)
		}
	}
	return outer
}

// within undoes [Environ].
func within(outer []string) (env []string) {
	for _, v := range outer {
		if v, is := strings.CutPrefix(v, held); is {
			env = append(env, v)
		}
	}
	for _, v := range outer {
		name, _, _ := strings.Cut(v, "=")
		if !strings.HasPrefix(name, held) && !slices.ContainsFunc(env, func(other string) bool { return strings.HasPrefix(other, name+"=") }) {
			env = append(env, v)
		}
	}
	return env
}

// bwrap is the command line of bubblewrap up to the program.
func (b Box) bwrap(p Program) []string {
	args := []string{b.Bwrap, "--die-with-parent", "--unshare-all", "--ro-bind", "/", "/", "--dev", "/dev", "--proc", "/proc"}
	for _, file := range p.Devices {
		args = append(args, "--dev-bind-try", file, file)
	}
	if p.Tmp != "" {
		args = append(args, "--bind", p.Tmp, Tmp)
	}
	for _, dir := range b.Hide {
		args = append(args, "--tmpfs", dir)
	}
	for _, dir := range b.Show {
		args = append(args, "--ro-bind-try", dir, dir)
	}
	for _, file := range []string{b.Self[0], p.Path} { // they may be among what is hidden by now
		if !b.shows(file, p) {
			args = append(args, "--ro-bind", file, file)
		}
	}
	for _, dir := range p.Work {
		args = append(args, "--bind", dir, dir)
	}
	return append(args, "--chdir", p.Dir, "--")
}

// shows reports whether p sees a file anyway that bubblewrap may fail to mount on: version 0.12 mounts nothing on a symbolic link,
// and none does below a directory that the user cannot list.
func (b Box) shows(file string, p Program) bool {
	holds := func(dir string) bool { return strings.HasPrefix(file, filepath.Clean(dir)+"/") }
	hidden := slices.ContainsFunc(b.Hide, holds) || p.Tmp != "" && holds(Tmp)
	_, err := os.Readlink(file)
	return slices.ContainsFunc(b.Show, holds) || err == nil && !hidden
}

// Probe tries each sandbox with a program, and says which this machine can make,
// and of the others why not. Those that are late did not come to an end in time, as on a busy machine.
func (b Box) Probe(ctx context.Context) (have []labmesh.Sandbox, absent map[labmesh.Sandbox]string, late []labmesh.Sandbox) {
	absent = make(map[labmesh.Sandbox]string)
	for _, level := range labmesh.Sandboxes() {
		if err := b.try(ctx, level); err != nil {
			absent[level] = err.Error()
			if errors.Is(err, errLate) {
				late = append(late, level)
			}
			continue
		}
		have = append(have, level)
	}
	return have, absent, late
}

var errLate = errors.New("/bin/true did not end in it within " + probeTimeout.String())

func (b Box) try(ctx context.Context, level labmesh.Sandbox) error {
	dir, err := os.MkdirTemp("", "labmesh-sandbox-")
	if err != nil {
		return err
	}
	defer os.RemoveAll(dir)
	work, tmp := filepath.Join(dir, "work"), filepath.Join(dir, "tmp")
	if err := errors.Join(os.Mkdir(work, 0o700), os.Mkdir(tmp, 0o700)); err != nil {
		return err
	}
	if b.As != nil {
		for _, d := range []string{dir, work, tmp} {
			if err := os.Chown(d, int(b.As.Uid), int(b.As.Gid)); err != nil {
				return err
			}
		}
	}
	path, args, err := b.Wrap(level, Program{Path: "/bin/true", Args: []string{"true"}, Dir: work, Fault: filepath.Join(dir, "fault"), Work: []string{work}, Tmp: tmp})
	if err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, probeTimeout)
	defer cancel()
	var said bytes.Buffer
	cmd := exec.CommandContext(ctx, path, args[1:]...)
	if b.As != nil {
		cmd.SysProcAttr = portable.RunAs(&syscall.SysProcAttr{}, b.As)
	}
	cmd.Dir, cmd.Stdout, cmd.Stderr, cmd.WaitDelay = work, &said, &said, time.Second
	err = cmd.Run()
	fault, failed := Fault(filepath.Join(dir, "fault"))
	switch {
	case failed:
		return errors.New(fault.Message)
	case ctx.Err() != nil:
		return errLate
	case err != nil:
		text := strings.TrimSpace(strings.ToValidUTF8(said.String(), "?"))
		return fmt.Errorf("/bin/true in it: %w %s", err, text[:min(len(text), saidMax)])
	}
	return nil
}
