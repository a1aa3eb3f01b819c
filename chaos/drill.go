package chaos

import (
	"context"
	"sync"
	"sync/atomic"
	"time"

	"github.com/labmesh/labmesh"
	"github.com/labmesh/labmesh/lab"
)

// The load of a drill is at most five tasks a second, and less where the mesh does not keep up.
const (
	drillClients  = 2
	drillPause    = 400 * time.Millisecond // between two submits of a client
	unfinishedMax = 30                     // clients wait while the mesh has so many tasks
	watchEvery    = 500 * time.Millisecond
)

// Drill is a whole test of a mesh: a mixed load, the faults of a plan, and all checks. Only Plan may be left out.
type Drill struct {
	Mesh *lab.Mesh
	Work *Work
	Plan Plan
	For  time.Duration // how long tasks are submitted, at least

	Fault    func(Fault, *lab.Node)     // called before each fault
	Progress func(submitted, ended int) // called twice a second, from another goroutine
	Checking func()                     // called when the load has ended
}

// Run runs the drill. Whatever the mesh does wrong is in the verdict; an error means that there is none.
func (d Drill) Run(ctx context.Context) (Verdict, error) {
	loading, stop := context.WithCancel(ctx)
	defer stop()
	var full atomic.Bool
	load, err := StartLoad(loading, d.Mesh.Nodes, drillClients, drillPause, func() labmesh.Spec {
		_ = lab.Until(loading, func() bool { return !full.Load() }) // after an error nothing is submitted
		return d.Work.Mixed()
	})
	if err != nil {
		return Verdict{}, err
	}
	var watching sync.WaitGroup
	watching.Go(func() {
		for sleep(loading, watchEvery) == nil {
			if st, err := load.Status(loading); err == nil {
				full.Store(unfinished(st) >= unfinishedMax)
				d.Progress(st.Tasks["total"], st.Tasks["total"]-unfinished(st))
			}
		}
	})
	played := d.play(ctx, load)
	stop()
	watching.Wait()
	load.Stop()
	if ctx.Err() != nil {
		return Verdict{}, ctx.Err()
	}
	d.Checking()
	return d.verify(ctx, load.Tasks(), played), ctx.Err()
}

// play makes the faults and waits until the time is up. It goes on until the mesh has taken a task of each sample, and
// one after the last fault: a mesh that takes nothing would pass all other checks.
func (d Drill) play(ctx context.Context, load *Load) error {
	end := time.Now().Add(d.For)
	if err := d.faults(ctx, load, end); err != nil {
		return err
	}
	least := max(len(load.Acks()), len(rareSamples)+len(commonSamples)) + 1
	if err := sleep(ctx, time.Until(end)); err != nil {
		return err
	}
	return bounded(ctx, healWait, "take tasks", func(ctx context.Context) error {
		return lab.Until(ctx, func() bool { return len(load.Acks()) >= least })
	})
}

// faults makes the faults of the plan with the planned pauses between them. Restarts take time that no plan knows, so
// it stops at the first fault that would last beyond end. The first fault of the plan is always made.
func (d Drill) faults(ctx context.Context, load *Load, end time.Time) error {
	injector := Injector{Mesh: d.Mesh, Begins: d.Fault}
	var last Fault
	for i, f := range d.Plan.Faults {
		pause := f.At - last.At - last.For
		if i > 0 && pause+f.For > time.Until(end) {
			break
		}
		if err := sleep(ctx, pause); err != nil {
			return err
		}
		if err := injector.inject(ctx, f); err != nil {
			return err
		}
		if err := load.Aim(d.Mesh.Nodes); err != nil { // a restarted node has another port
			return err
		}
		last = f
	}
	return nil
}

// verify adds the checks of a drill to those of [Verify].
func (d Drill) verify(ctx context.Context, acknowledged []labmesh.TaskID, played error) Verdict {
	v, _ := Verify(ctx, d.Mesh, d.Work, acknowledged) // its error repeats the checks
	if v.Kinds != nil {                               // the diary was read
		var overlaps []string
		for _, o := range v.Overlaps {
			overlaps = append(overlaps, o.String())
		}
		v.Checks = append(v.Checks, newCheck("no task ran twice at the same time", overlaps))
	}
	if played == nil {
		played = allRunning(d.Mesh)
	}
	v.add("no node crashed or failed to come back", played)
	return v
}
