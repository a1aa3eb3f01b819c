package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/signal"
	"path/filepath"
	"strings"
	"syscall"

	"github.com/spf13/cobra"

	"github.com/labmesh/labmesh"
	"github.com/labmesh/labmesh/client"
)

// runFlags are the flags of `labmesh run`.
type runFlags struct {
	task             taskFlags
	conf             labmesh.CustomConfig
	detach, terminal bool
	stdin, out, each string
}

func newRunCommand(a *app) *cobra.Command {
	var r runFlags
	cmd := &cobra.Command{
		Use:   "run [flags] -- PROG ARGS…",
		Short: "Run a program somewhere in the mesh, as if it ran here",
		Long: `Run a program on a worker of the mesh that fits. It reads what is piped into labmesh,
its output comes here as it is printed, whole, Ctrl-C cancels it (a second one leaves at
once), and labmesh exits with its exit code, or with 124 when it timed out.

With -t it has a terminal: labmesh run -t -- bash is a shell on a machine that fits. When
the connection is lost, it is made again: for a minute the program waits, or for as long as
--on-disconnect says.

It starts in an empty directory of its own. --bundle . takes the files of this directory
along, and -o DIR brings back those that it wrote. A PROG that is a relative path, such as
./job.sh, means that file here, or with --bundle that of the bundle.

With --each it runs once on each worker, and with --nodes on several at the same time: each
line of output then begins with the name of its machine, and the exit code is 1 if one failed.

Of its stdin it takes what it reads, and leaves the rest to others. With --detach, --each and
--nodes it reads nothing from here. --stdin sends a file first, whole. With --json the
output goes to stderr, and the task as JSON to stdout at the end.`,
		Example: `  labmesh run -- echo hello
  labmesh run --gpus 1 -t -- bash
  labmesh run --bundle . -o results -- python3 train.py
  tar c data | labmesh run -o . --shell -- 'tar x && ./convert data'
  labmesh run --each worker -- nvidia-smi -L
  labmesh run --timeout 10m --retries 2 -- python3 -c 'print(6*7)'
  labmesh run --sandbox no_network --memory-limit 2GiB --cpu-limit 1.5 -- ./untrusted.sh
  labmesh run --detach --hardware cuda --gpus 1 -- nvidia-smi`,
		Args: func(cmd *cobra.Command, words []string) error {
			if r.terminal && len(words) == 0 {
				return nil
			}
			return args(cobra.MinimumNArgs(1), "it takes a program to run, e.g. labmesh run -- echo hello")(cmd, words)
		},
		RunE: func(cmd *cobra.Command, words []string) error {
			if len(words) == 0 {
				r.conf.Shell, words = true, []string{shell}
			}
			r.conf.Name, r.conf.Args = words[0], words[1:]
			return r.run(cmd.Context(), a)
		},
	}
	flags := cmd.Flags()
	flags.SetInterspersed(false) // what follows PROG is the program's
	r.task.bind(flags)
	r.task.bindFiles(flags)
	flags.BoolVarP(&r.terminal, "terminal", "t", false, "join its terminal to the one here, for shells, editors and the like; without PROG a shell")
	flags.BoolVar(&r.conf.Shell, "shell", false, "PROG is a script for /bin/sh, which sees ARGS as $1, $2, …")
	flags.StringVar(&r.conf.Dir, "dir", "", "`DIRECTORY` of the worker to run it in (default one of its own)")
	flags.StringVar(&r.conf.Umask, "umask", "", "file mode creation `MASK` in octal, e.g. 022 (default the node's)")
	flags.StringVar(&r.stdin, "stdin", "", "`FILE` that it reads as its stdin, sent first; - is the stdin here")
	flags.StringVarP(&r.out, "output", "o", "", "at its end bring the files that it wrote, or with --artifact those, into this `DIRECTORY`")
	flags.StringVar(&r.each, "each", "", "run it once for each `THING`: worker, device, or a fact like gpu.name")
	flags.BoolVar(&r.detach, "detach", false, "print the task's id and do not wait")
	return cmd
}

// check refuses flags that make no sense together.
func (r *runFlags) check() error {
	several := ""
	switch {
	case r.each != "":
		several = "--each"
	case r.task.share.nodes > 1:
		several = "--nodes"
	}
	switch {
	case r.terminal && several != "":
		return usagef("-t: one terminal shows one program: leave out %s", several)
	case r.terminal && (r.detach || r.stdin != ""):
		return usagef("-t: its program reads what is typed here: leave out --detach and --stdin")
	case r.each != "" && r.task.share.nodes > 1:
		return usagef("--each: it makes a task for each worker, and --nodes one for several: leave out one of them")
	case r.detach && r.out != "":
		return usagef("-o: with --detach nobody waits for its files: labmesh artifacts ID -o %s brings them later", r.out)
	}
	return r.task.ship.check(r.task.bundle)
}

// run submits the program and, unless it is left to itself, follows it to its end.
func (r *runFlags) run(ctx context.Context, a *app) error {
	if err := r.check(); err != nil {
		return err
	}
	if r.task.bundle != "" {
		if err := checkBundle(r.task.bundle); err != nil {
			return err
		}
	} else if !r.conf.Shell {
		r.conf.Name = here(r.conf.Name)
	}
	if r.out != "" && len(r.task.artifacts) == 0 {
		r.task.artifacts = []string{"**"}
	}
	large, err := readStdin(a, r.stdin, &r.conf)
	if err != nil {
		return err
	}
	defer large.remove()
	spec, err := r.task.spec(labmesh.Custom, r.conf, a.lookup)
	if err != nil {
		return err
	}
	if large.dir != "" && r.task.bundle != "" {
		return usagef("--stdin %s: it has more than %d bytes, or is no text, and would travel as a bundle of its own: put it into %s and have the program read it there", r.stdin, stdinTextMax, r.task.bundle)
	}
	if r.terminal {
		if err := a.inTerminal(&spec); err != nil {
			return err
		}
	}
	c, err := a.client()
	if err != nil {
		return err
	}
	defer c.Close()
	if large.dir != "" {
		if spec.Bundle, _, err = c.UploadBundle(ctx, large.dir, client.BundleOptions{NoIgnore: true}); err != nil {
			return err
		}
		large.remove()
	}
	if r.task.bundle != "" {
		b, err := r.task.ship.bundleOf(ctx, a, c, r.task.bundle, 1)
		if err != nil {
			return err
		}
		b.give(&spec)
	}
	return r.follow(ctx, a, c, spec)
}

// follow submits the task in the way that the flags ask for.
func (r *runFlags) follow(ctx context.Context, a *app, c *client.Client, spec labmesh.Spec) error {
	jobs := []runJob{{spec: spec}}
	if r.each != "" {
		var err error
		if jobs, err = eachOf(ctx, a, c, spec, r.each); err != nil {
			return err
		}
	}
	if r.detach {
		return submitDetached(ctx, a, c, jobs)
	}
	ctx, stop := untilGone(ctx)
	defer stop()
	switch {
	case r.each != "" || spec.Requirements.Nodes > 1:
		return (&runMany{a: a, c: c, jobs: jobs, dir: r.out, bundle: r.task.bundle}).run(ctx)
	case r.terminal:
		return runTerminal(ctx, a, c, spec, r)
	}
	var piped client.Peeker
	if r.stdin == "" {
		piped = pipedStdin(a.in)
	}
	return runTask(ctx, a, c, spec, piped, r)
}

// untilGone is ctx, which ends too when the terminal is closed, unless that was to be ignored (nohup): nothing may
// run on that nobody waits for.
func untilGone(ctx context.Context) (context.Context, context.CancelFunc) {
	if signal.Ignored(syscall.SIGHUP) {
		return context.WithCancel(ctx)
	}
	ctx, cancel := context.WithCancelCause(ctx)
	hup := make(chan os.Signal, 1)
	signal.Notify(hup, syscall.SIGHUP)
	go func() {
		select {
		case <-hup:
			cancel(errHungUp)
		case <-ctx.Done():
		}
	}()
	return ctx, func() { signal.Stop(hup); cancel(nil) } // not before: the shell sends the signal, and the kernel again
}

// errHungUp is why the context of [untilGone] ends when the terminal is closed.
var errHungUp = errors.New("the terminal is gone")

// outlive has a write to stdout fail when nobody reads it any more, where else it would end this process: in Go
// the system's signal does that for descriptors 1 and 2 alone.
func (l *lockedWriter) outlive() {
	l.mu.Lock()
	defer l.mu.Unlock()
	if f, ok := l.w.(*os.File); ok && f == os.Stdout {
		if fd, err := syscall.Dup(int(f.Fd())); err == nil {
			l.w = os.NewFile(uintptr(fd), f.Name())
		}
	}
}

// here makes a relative path to a file here absolute; a plain name stays one.
func here(prog string) string {
	if !strings.Contains(prog, "/") || filepath.IsAbs(prog) {
		return prog
	}
	abs, err := filepath.Abs(prog)
	if err != nil {
		return prog
	}
	if _, err := os.Stat(abs); err != nil {
		return prog
	}
	return abs
}

// submitDetached submits tasks and prints their ids, and to a person what to do with them.
func submitDetached(ctx context.Context, a *app, c *client.Client, jobs []runJob) error {
	specs := make([]labmesh.Spec, len(jobs))
	for i := range jobs {
		specs[i] = jobs[i].spec
	}
	if len(specs) == 1 {
		reply, err := c.Submit(ctx, specs[0])
		if err != nil {
			return err
		}
		if a.json {
			return a.printJSON(reply)
		}
		if isTerminal(a.err) {
			a.note("labmesh: it goes on without you: `labmesh logs -f %s` shows what it prints, `labmesh wait` waits for it", a.taskID(reply.ID))
		}
		_, err = fmt.Fprintln(a.out, reply.ID)
		return err
	}
	reply, err := submitSpecs(ctx, a, c, specs)
	if err != nil {
		return err
	}
	if a.json {
		return a.printJSON(reply)
	}
	for _, id := range reply.IDs {
		fmt.Fprintln(a.out, id)
	}
	return nil
}
