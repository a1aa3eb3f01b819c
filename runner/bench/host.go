package bench

import (
	"context"
	"encoding/json"
	"time"

	"github.com/labmesh/labmesh"
	"github.com/labmesh/labmesh/bench"
	"github.com/labmesh/labmesh/machine/engines"
	"github.com/labmesh/labmesh/process"
	"github.com/labmesh/labmesh/worker"
)

// Host is what benchmarks run with on this machine.
type Host struct {
	Launcher Launcher
	Engines  func(context.Context) []engines.Found // those of this machine; nil for none but a task's own
	Machine  Machine                               // nil where nobody can tell whether the machine is quiet
	Devices  []labmesh.Device                      // of this machine, as their drivers know them
}

// Launcher starts programs for attempts.
type Launcher interface {
	// Launch runs p for a until it has ended and nothing of it runs any more. When
	// ctx ends p gets SIGTERM, and a grace later its whole tree is killed.
	Launch(ctx context.Context, a worker.Attempt, p worker.Program) (process.Exit, error)
}

// Machine watches the machine while it is measured.
type Machine interface {
	// Wait waits until the machine, and d, are quiet, for most at most.
	Wait(ctx context.Context, d bench.Device, most time.Duration) bench.Quiet
	// Env is the fingerprint of the machine and of d: an object of at most
	// [labmesh.BenchEnvBytesMax] bytes, or nil.
	Env(ctx context.Context, d bench.Device) json.RawMessage
	// Watch watches until stop is called, once.
	Watch(ctx context.Context, d bench.Device) (stop func() bench.Observed)
}

// blind is the machine where nobody watches.
type blind struct{}

func (blind) Wait(context.Context, bench.Device, time.Duration) bench.Quiet {
	return bench.Quiet{Reasons: []string{"this node cannot tell whether its machine is quiet"}}
}

func (blind) Env(context.Context, bench.Device) json.RawMessage { return nil }

func (blind) Watch(context.Context, bench.Device) func() bench.Observed {
	return func() bench.Observed { return bench.Observed{} }
}
