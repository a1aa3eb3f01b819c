package runner

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"syscall"

	"github.com/labmesh/labmesh"
	"github.com/labmesh/labmesh/machine/engines"
	"github.com/labmesh/labmesh/process"
	"github.com/labmesh/labmesh/process/sandbox"
	"github.com/labmesh/labmesh/runner/bench"
	"github.com/labmesh/labmesh/worker"
)

// stdinName is the file of an attempt's directory that holds what its program can read.
const stdinName = "stdin"

// launcher runs the programs of attempts for all runners.
type launcher struct {
	host *process.Host
	base []string // the environment of every task
	box  sandbox.Box

	powers  Powers
	devices *devices                              // nil has all programs see all
	engines func(context.Context) []engines.Found // of benchmarks
	machine bench.Machine                         // watches them
}

// inPlace has a program know its directory by another path to the work directory.
func inPlace(p *worker.Program, a worker.Attempt, at string) {
	rel := p.Dir
	if filepath.IsAbs(rel) {
		var err error
		if rel, err = filepath.Rel(a.Work(), rel); err != nil || !filepath.IsLocal(rel) {
			return
		}
	}
	p.Dir = filepath.Join(at, rel)
	p.Env = append(p.Env, "PWD="+p.Dir)
}

// problem is what kept a program from running, with whose fault that is.
type problem struct {
	cause   labmesh.Cause
	message string
}

func (p *problem) Error() string { return p.message }

func (p *problem) outcome() labmesh.Outcome {
	return labmesh.Outcome{Cause: p.cause, Error: p.message}
}

// fault makes an outcome of what kept an attempt from running.
func fault(err error) labmesh.Outcome {
	var p *problem
	if errors.As(err, &p) {
		return p.outcome()
	}
	var e *labmesh.Error
	if errors.As(err, &e) {
		return labmesh.Outcome{Cause: labmesh.CauseConfig, Error: e.Message}
	}
	return labmesh.Outcome{Cause: labmesh.CauseSpawn, Error: err.Error()}
}

// faultUnlessStopped is fault for an attempt that has looked for its program: one that is stopped meanwhile finds none.
func faultUnlessStopped(ctx context.Context, err error) labmesh.Outcome {
	o := fault(err)
	if cause, message, stopped := worker.Stopped(ctx); stopped && o.Cause == labmesh.CauseProgram {
		return labmesh.Outcome{Cause: cause, Error: message}
	}
	return o
}

// Launch runs p for a until it has ended and nothing of it runs any more.
func (l *launcher) Launch(ctx context.Context, a worker.Attempt, p worker.Program) (process.Exit, error) {
	defer l.devices.hold(a)()
	r, err := l.ready(a, p)
	if err != nil {
		return process.Exit{}, err
	}
	return r.over(l.host.Run(ctx, r.Command))
}

// line has p wait in line for a. Run takes the place of Launch, once a has a slot.
func (l *launcher) line(a worker.Attempt, p worker.Program) (run func(context.Context) (process.Exit, error), err error) {
	r, err := l.ready(a, p)
	if err != nil {
		return nil, err
	}
	w, err := l.host.Line(r.Command, a.Line.Leave)
	if err != nil {
		_, err = r.over(process.Exit{}, err)
		return nil, err
	}
	a.Line.Enter(w.Withdraw)
	return func(ctx context.Context) (process.Exit, error) { return r.over(w.Run(ctx)) }, nil
}

// ready is a program of an attempt that can be started.
type ready struct {
	process.Command
	name string          // as the task has it
	path string          // where that is
	why  func() *problem // why it did not run, once it has ended
}

// ready readies p for a.
func (l *launcher) ready(a worker.Attempt, p worker.Program) (*ready, error) {
	if err := errors.Join(checkEnv(a.Task.Spec.Env), checkEnv(p.Over)); err != nil {
		return nil, err
	}
	c := process.Command{Dir: a.Work(), Env: environment(l.base, a, append(l.devices.environ(a, l.powers.HideDevices), p.Env...), p.Over), Output: a.Output, Grace: p.Grace, Limits: limits(a),
		Stdout: p.Stdout, KeepPriority: p.Stdout != nil, OfflineGrace: a.OfflineGrace, HandsOverSlot: p.Last && a.HandsOverSlot}
	if p.Dir != "" {
		if c.Dir = p.Dir; !filepath.IsAbs(p.Dir) {
			c.Dir = filepath.Join(a.Work(), p.Dir)
		}
		if info, err := os.Stat(c.Dir); err != nil || !info.IsDir() {
			return nil, &problem{labmesh.CauseConfig, fmt.Sprintf("config: dir: there is no directory %s on this machine", c.Dir)}
		}
	}
	path, err := lookPath(p.Name, c.Dir, c.Env)
	if err != nil {
		return nil, missing(p.Name, err)
	}
	c.Path, c.Args = path, append([]string{p.Name}, p.Args...)
	if p.Stdout == nil {
		c.Attempt, c.Ordinal = a.Program()
	}
	c.Label = strings.Join(append([]string{path, c.Dir}, c.Args...), "\x00") // what follows may be done in another way next time
	if mask, other := a.Umask(l.host.Umask); other {
		p.Umask = cmp.Or(p.Umask, fmt.Sprintf("%03o", mask))
	}
	l.mask(&c, p.Umask)
	stack(&c, a)
	why, err := l.shut(&c, a)
	if err != nil {
		return nil, err
	}
	if p.Stdin != "" {
		c.Stdin = filepath.Join(a.Dir, stdinName)
		_ = os.Remove(c.Stdin) // a program that is taken up may be reading it
		if err := os.WriteFile(c.Stdin, []byte(p.Stdin), 0o600); err != nil {
			return nil, &problem{diskCause(err), fmt.Sprintf("write the attempt's stdin: %v", err)}
		}
	}
	if p.Last {
		if err = l.join(a, &c); err != nil {
			return nil, err
		}
	}
	return &ready{c, p.Name, path, why}, nil
}

// over says of a program that ran, or could not, whose fault it was if it did not.
func (r *ready) over(exit process.Exit, err error) (process.Exit, error) {
	if r.Stdin != "" {
		_ = os.Remove(r.Stdin)
	}
	if r.Input != nil {
		r.Input.Close()
	}
	if errors.Is(err, process.ErrDetached) {
		return exit, err // nobody asks what became of it
	}
	if err != nil {
		if _, lost := os.Stat(r.Dir); errors.Is(err, syscall.ENOENT) && os.IsNotExist(lost) { // which the system tells in the same way
			return exit, &problem{labmesh.CauseSpawn, fmt.Sprintf("the directory %s, where %s was to run, is not there any more", r.Dir, r.name)}
		}
		return exit, startProblem(r.name, r.path, err)
	}
	if p := r.why(); p != nil && (!exit.Stopped || p.cause == labmesh.CauseProgram) { // a stop may end the sandbox before it is made
		return exit, p
	}
	return exit, nil
}

func diskCause(err error) labmesh.Cause {
	if worker.DiskFull(err) || errors.Is(err, syscall.EROFS) {
		return labmesh.CauseDisk
	}
	return labmesh.CauseSpawn
}

// missing says what to do about a program that is not there, or may not be run.
func missing(name string, err error) *problem {
	switch {
	case os.IsPermission(err):
		return &problem{labmesh.CauseProgram, fmt.Sprintf("%s may not be run on this machine: %s", name, howToRun)}
	case isPath(name):
		return &problem{labmesh.CauseProgram, fmt.Sprintf("there is no %s on this machine: check the path, or require a worker that has it", name)}
	}
	if strings.ContainsAny(name, " \t") {
		return &problem{labmesh.CauseProgram, fmt.Sprintf("no program %q on the PATH of this machine: arguments stand apart from the name (args), and a line for a shell asks for one (--shell, or shell: true)", name)}
	}
	if name == "python" {
		return &problem{labmesh.CauseProgram, `no program "python" on the PATH of this machine: try python3`}
	}
	return &problem{labmesh.CauseProgram, fmt.Sprintf("no program %q on the PATH of this machine: install it, give its path, or require a worker that has it", name)}
}

// startProblem says why a program that is there could not be started.
func startProblem(name, path string, err error) *problem {
	switch {
	case errors.Is(err, process.ErrLost):
		return &problem{labmesh.CauseWorkerLost, err.Error()}
	case errors.Is(err, process.ErrWithdrawn):
		return &problem{"", err.Error()} // the cause is why the attempt was stopped
	}
	var start *process.StartError
	if !errors.As(err, &start) {
		return &problem{labmesh.CauseSpawn, err.Error()}
	}
	is := func(errs ...syscall.Errno) bool {
		for _, e := range errs {
			if errors.Is(start.Err, e) {
				return true
			}
		}
		return false
	}
	switch {
	case is(syscall.ENOENT):
		return &problem{labmesh.CauseProgram, fmt.Sprintf("%s is there, but what runs it is not: check the interpreter in its first line (#!), or its loader", path)}
	case is(syscall.ENOEXEC):
		return &problem{labmesh.CauseProgram, fmt.Sprintf("%s is no program of this machine: a script needs a first line such as #!/bin/sh, a binary the right platform", path)}
	case is(syscall.EACCES, syscall.EPERM, syscall.ENOTDIR, syscall.ELOOP):
		return &problem{labmesh.CauseProgram, fmt.Sprintf("%s may not be run on this machine: %v", path, start.Err)}
	case is(syscall.E2BIG):
		return &problem{labmesh.CauseConfig, fmt.Sprintf("config: args: they and the environment are more than the system takes; give %s a file, or stdin", name)}
	case is(syscall.EINVAL):
		return &problem{labmesh.CauseConfig, "config: args: an argument holds a NUL byte"}
	case worker.DiskFull(start.Err):
		return &problem{labmesh.CauseDisk, err.Error()}
	}
	return &problem{labmesh.CauseSpawn, err.Error()}
}
