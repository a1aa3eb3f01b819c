package runner

import (
	"context"
	"time"

	"github.com/labmesh/labmesh"
	"github.com/labmesh/labmesh/process"
	"github.com/labmesh/labmesh/taskconfig"
	"github.com/labmesh/labmesh/worker"
)

// unbuffered has Python print at once, as it does in a terminal: somebody may be looking.
const unbuffered = "PYTHONUNBUFFERED=1"

// Custom runs a program. Its exit code is the verdict.
type Custom struct{ launcher *launcher }

// Run runs the program of a custom task.
func (c *Custom) Run(ctx context.Context, a worker.Attempt) labmesh.Outcome {
	p, err := c.program(a)
	if err != nil {
		return fault(err)
	}
	markBundled(a, p.Dir)
	return c.launcher.run(ctx, a, p)
}

// ran is the outcome of a program whose exit code is the verdict.
func ran(ctx context.Context, a worker.Attempt, p worker.Program, exit process.Exit, err error) labmesh.Outcome {
	if err != nil {
		return fault(err)
	}
	return report(a, p.Dir, conclude(ctx, a, exit, result{}))
}

// Early has the program wait in line, where the mesh placed it ahead of a free slot.
func (c *Custom) Early(t *labmesh.Task) (begin func(context.Context, worker.Attempt) (run func(context.Context) labmesh.Outcome)) {
	if !t.Ahead || t.Spec.Bundle != "" || t.Spec.Attach != labmesh.AttachNone || !c.launcher.host.Keeps() {
		return nil
	}
	return func(_ context.Context, a worker.Attempt) func(context.Context) labmesh.Outcome {
		var run func(context.Context) (process.Exit, error)
		p, err := c.program(a)
		if err == nil {
			run, err = c.launcher.line(a, p)
		}
		if err != nil {
			a.Line.Leave(true) // it failed to start: give it the next slot, so that its failure is reported in order
			return func(context.Context) labmesh.Outcome { return fault(err) }
		}
		return func(ctx context.Context) labmesh.Outcome {
			exit, err := run(ctx)
			return ran(ctx, a, p, exit, err)
		}
	}
}

// program is the one that a asks for.
func (c *Custom) program(a worker.Attempt) (worker.Program, error) {
	conf, refused := taskconfig.Custom(a.Task.Spec.Config)
	if refused != nil {
		return worker.Program{}, refused
	}
	p := worker.Program{Env: []string{unbuffered}, Name: conf.Name, Args: conf.Args, Dir: conf.Dir, Stdin: conf.Stdin, Umask: conf.Umask,
		Grace: time.Duration(conf.GraceSeconds * float64(time.Second)), Last: true}
	if a.Task.Spec.Attach == labmesh.AttachTerminal {
		p.Env, p.Over = nil, map[string]string{"TERM": terminalHere(a.Task.Spec.Env["TERM"])}
	}
	if conf.Shell {
		p.Name, p.Args = shell, append([]string{"-c", conf.Name, "sh"}, conf.Args...)
	}
	return p, c.launcher.allow(a, p)
}
