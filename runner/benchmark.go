package runner

import (
	"context"

	"github.com/labmesh/labmesh"
	"github.com/labmesh/labmesh/machine/engines"
	"github.com/labmesh/labmesh/runner/bench"
	"github.com/labmesh/labmesh/worker"
)

// Benchmark runs a model and times it.
type Benchmark struct{ launcher *launcher }

// Benchmarks has benchmarks run by the engines of this machine, and watched by m.
// Without it they run with what the task brings, and nobody watches.
func Benchmarks(found func(context.Context) []engines.Found, m bench.Machine) Option {
	return func(l *launcher) { l.engines, l.machine = found, m }
}

// Run runs a benchmark task.
func (b *Benchmark) Run(ctx context.Context, a worker.Attempt) labmesh.Outcome {
	host := bench.Host{Launcher: b.launcher, Engines: b.launcher.engines, Machine: b.launcher.machine}
	if d := b.launcher.devices; d != nil {
		host.Devices = d.all()
	}
	o, err := bench.Run(ctx, host, a)
	if err != nil {
		return fault(err)
	}
	return o
}
