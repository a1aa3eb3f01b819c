package node

import (
	"context"
	"errors"
	"log/slog"
	"os"
	"path/filepath"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/labmesh/labmesh"
	"github.com/labmesh/labmesh/internal/sleep"
	"github.com/labmesh/labmesh/machine/engines"
	"github.com/labmesh/labmesh/machine/probe"
	"github.com/labmesh/labmesh/machine/quiet"
	"github.com/labmesh/labmesh/mesh"
	"github.com/labmesh/labmesh/node/datadir"
	"github.com/labmesh/labmesh/node/files"
	"github.com/labmesh/labmesh/output"
	"github.com/labmesh/labmesh/process"
	"github.com/labmesh/labmesh/runner"
	"github.com/labmesh/labmesh/scheduler"
	"github.com/labmesh/labmesh/worker"
	"github.com/labmesh/labmesh/worker/environment"
)

// localWorker is the worker of this node: its desk, what finds out about its machine, and its
// registration with the mesh.
type localWorker struct {
	lease     *leaseRenewer // nil for a worker that keeps no lease
	desk      *desk
	worker    *worker.Worker
	processes *process.Host  // nil with runners from elsewhere
	machine   *quiet.Machine // likewise
	survey    survey
	sampler   *probe.Sampler
	logger    *slog.Logger
	warm      func(ctx context.Context, anew bool) // readies what the first tasks will need
	tell      func()                               // has the others hear of a change at once
	settled   chan struct{}                        // closed once the mesh knows what the machine offers, but for engines
	leaving   atomic.Bool                          // the node stops: nothing more may be placed here
	lender    *lender                              // has the machine work for the mesh while its owner is away; nil where it always does
	meter     *speedMeter                          // measures how fast the machine is; nil where nothing does
	gpus      *gpuUse                              // nil where nobody asks
	installs  *environment.Environments            // nil where nothing is installed for tasks

	registration registration
}

// survey is how the node finds out what its machine offers.
type survey struct {
	look   func(ctx context.Context, anew bool) labmesh.Capabilities // but for engines; nil where what the machine offers is given
	finder *engines.Finder                                           // nil with runners from elsewhere
	knew   bool                                                      // an earlier life found engines
	looks  *looks
	sight  *probe.Watch           // what shows that the machine has changed
	seen   atomic.Pointer[string] // its stamp before the machine was looked at last
}

func openLocalWorker(ctx context.Context, cfg Config, processes *process.Host, machine *quiet.Machine, host *mesh.Host, to meshLink, printed func(labmesh.TaskID, int, *output.Output), f *files.Files, lease *leaseRenewer) (*localWorker, error) {
	l := &localWorker{lease: lease, processes: processes, machine: machine, tell: host.AdvertNow, logger: cfg.Logger, registration: registration{mesh: to, logger: cfg.Logger, lending: cfg.Work.Lending}, sampler: probe.NewSampler(cfg.DataDir), settled: make(chan struct{}), survey: survey{looks: newLooks(), sight: watched(cfg)}}
	if cfg.Parts.Runners == nil {
		l.survey.finder = newFinder(cfg, l.survey.sight)
	}
	runners, err := l.openRunners(cfg)
	if err != nil {
		return nil, err
	}
	l.warm = func(ctx context.Context, anew bool) {
		t, ok := runners[labmesh.Test].(*runner.Test)
		if ok && anew {
			t.HasPytest("") // nor any other interpreter
		}
		if !ok || l.registration.worksAs().Capabilities.Tools["pytest"] == "" {
			return
		}
		t.HasPytest(probe.Remember(ctx, filepath.Join(cfg.DataDir, enginesDir, pytestFile), l.survey.sight.Packages(ctx), anew,
			func(string) (string, bool) { python := t.Pytest(ctx); return python, python != "" }))
	}
	node, id := host.ID(), cfg.workerID(host.ID())
	l.desk, lease.worker = &desk{worker: id, mesh: to}, id
	var programs worker.Programs
	temp := ""
	if l.processes != nil {
		programs, temp = l.processes, filepath.Join(cfg.DataDir, worker.TempName)
	}
	l.gpus = newGPUUse(cfg)
	if l.worker, err = worker.Open(ctx, worker.Config{
		Worker: id, Dir: filepath.Join(cfg.DataDir, datadir.AttemptsDir), Slots: cfg.Work.Slots, Desk: l.desk, Runners: withPeers(runners, to.Peers), Files: f, Secrets: to.Secret, Logger: cfg.Logger,
		Printed: printed, Programs: programs, Detach: cfg.Work.KeepOnStop, Held: machine.Held, Temp: temp, Lease: lease, LeaseTime: scheduler.Lease, Owner: cfg.Work.Powers.Owner(),
		Farewell: labmesh.LoseWorker{ID: id, Reason: "its node was stopped", Stopped: true}, // without a leader its lease has to do
	}); err != nil {
		return nil, errors.Join(err, l.Close())
	}
	if l.installs, err = openInstalls(cfg, l.processes, runners, f); err != nil {
		return nil, errors.Join(err, l.Close())
	}
	if l.installs != nil {
		l.worker.Installer = l.installs
	}
	l.registration.self = labmesh.Worker{ID: id, Node: node, Hostname: cfg.Hostname, Slots: cfg.Work.Slots, Kinds: l.worker.Kinds(), Tags: cfg.Work.Tags, Resources: cfg.Work.Resources}
	if c := cfg.Parts.Capabilities; c != nil {
		l.registration.self.Capabilities = *c
	} else {
		l.survey.look = func(ctx context.Context, anew bool) labmesh.Capabilities {
			now := l.survey.sight.Look(ctx)
			l.survey.seen.Store(&now)
			return l.capabilities(ctx, cfg, anew)
		}
		var known []engines.Found
		if l.survey.finder != nil {
			known = l.survey.finder.Remembered() // they are asked once the mesh knows the worker
			l.survey.knew = len(known) > 0
		}
		if l.survey.knew || l.survey.finder == nil {
			l.registration.facts = l.survey.look(ctx, false)
			l.registration.engines = known
			l.registration.enter(&l.registration.self.Capabilities)
		} else { // to ask every tool takes a second or more, and what it joined for goes first
			l.registration.self.Capabilities = probe.Glance(ctx, surveyed(cfg, false))
			l.enterHeld(cfg, &l.registration.self.Capabilities)
		}
	}
	l.meter = openSpeedMeter(ctx, l, cfg)
	l.lender = newLender(cfg, l.worker, processes, machine, func() int { return l.registration.worksAs().Capabilities.GPUCount() }, host.AdvertNow)
	return l, nil
}

// niceness is added to the priority number of what tasks run, so that a task
// that eats every core does not make the node look dead.
const niceness = 5

// openProcesses readies what runs programs: it takes up what an earlier life left
// with its keeper, and ends whatever else that left running. nil with runners
// from elsewhere.
func openProcesses(ctx context.Context, cfg Config) (*process.Host, error) {
	if cfg.Work.NoWork || cfg.Parts.Runners != nil {
		return nil, nil
	}
	if err := letPass(cfg); err != nil {
		return nil, err
	}
	return process.Open(ctx, process.Config{
		User: cfg.Work.Powers.User, Umask: cfg.Work.Umask, Dir: filepath.Join(cfg.DataDir, datadir.RunningDir), Nice: niceness, Memory: probe.MemoryBytes(ctx), Logger: cfg.Logger, Keeper: cfg.Children.Keeper, Window: scheduler.Lease,
	})
}

// openRunners readies the runners.
func (l *localWorker) openRunners(cfg Config) (map[labmesh.Kind]worker.Runner, error) {
	if cfg.Parts.Runners != nil {
		return cfg.Parts.Runners, nil
	}
	runners, err := runner.New(l.processes, os.Environ(), runner.In(box(cfg)), runner.Grant(cfg.Work.Powers), runner.Devices(func() []labmesh.Device { return cfg.Work.Lending.hidden(l.registration.worksAs().Capabilities.Devices) }), runner.Benchmarks(l.survey.finder.Find, l.machine))
	if err == nil && cfg.Parts.Suites != nil {
		runners[labmesh.Suite] = cfg.Parts.Suites
	}
	return runners, err
}

// openInstalls readies what installs things for tasks. That runs programs of all kinds, and so is not done where
// chosen ones may run only.
func openInstalls(cfg Config, processes *process.Host, runners map[labmesh.Kind]worker.Runner, f *files.Files) (*environment.Environments, error) {
	powers := cfg.Work.Powers
	if processes == nil || len(powers.Programs) > 0 {
		return nil, nil
	}
	dir, err := filepath.Abs(filepath.Join(cfg.DataDir, datadir.EnvironmentsDir))
	if err != nil {
		return nil, err
	}
	python := powers.Python(os.Environ())
	if tests, ok := runners[labmesh.Test].(*runner.Test); ok {
		python = tests.Python // which knows already
	}
	installs, err := environment.Open(environment.Config{
		Dir: dir, Host: processes, Owner: powers.Owner(), As: powers.Credential(), Environ: powers.Installing(os.Environ()), Python: python, Mesh: f, Logger: cfg.Logger,
	})
	if err == nil {
		f.Offer(installs, cfg.Hostname, environment.Kept)
	}
	return installs, err
}

// run registers the worker, then works until ctx ends.
func (l *localWorker) run(ctx context.Context) error {
	// Only then is the view known to be newer than this process: what it showed
	// while the log was replayed may be long over.
	if err := l.registration.put(ctx); err != nil {
		return err
	}
	l.desk.open.Store(true)
	l.tell()
	defer context.AfterFunc(ctx, l.withdraw)()
	if l.lender != nil {
		l.lender.look(ctx) // first: what an earlier life has paused is not to go on while the owner is here
	}
	g, ctx := errgroup.WithContext(ctx)
	g.Go(func() error { return l.worker.Run(ctx) })
	if l.lender != nil {
		g.Go(func() error { return l.lender.run(ctx) })
	}
	if l.lease != nil {
		g.Go(func() error { return l.lease.run(ctx, l.worker) })
	}
	g.Go(func() error { return l.registration.keep(ctx) })
	g.Go(func() error { return l.tellAccepts(ctx) })
	if l.gpus != nil {
		g.Go(func() error { return l.gpus.run(ctx, l) })
	}
	g.Go(func() error {
		if err := l.settle(ctx); err != nil || ctx.Err() != nil {
			return err
		}
		g.Go(func() error { l.warm(ctx, false); return nil })
		g.Go(func() error { return l.watch(ctx) })
		return l.keepLooking(ctx)
	})
	g.Go(func() error { return l.meter.run(ctx) })
	return g.Wait()
}

// acceptsEvery is how often it is looked whether the worker still takes work.
const acceptsEvery = time.Second

// tellAccepts has the others hear at once when the worker takes no work any
// more, as on a full disk, or takes it again.
func (l *localWorker) tellAccepts(ctx context.Context) error {
	for before := true; sleep.For(ctx, labmesh.InStep(time.Now(), acceptsEvery)); {
		if now, _ := l.worker.Loan.Accept(); now != before {
			before = now
			l.tell()
		}
	}
	return nil
}

// Close releases the worker and what runs its programs. It is safe twice.
func (l *localWorker) Close() (err error) {
	if l.worker != nil {
		err = l.worker.Close()
	}
	if l.installs != nil {
		l.installs.Close()
	}
	if l.processes != nil {
		err = errors.Join(err, l.processes.Close())
	}
	return err
}

// advertise enters into what the node says of itself how its worker is.
func (l *localWorker) advertise(a *labmesh.Advert) {
	ctx, cancel := context.WithTimeout(context.Background(), time.Second)
	defer cancel()
	a.Metrics = l.sampler.Sample(ctx)
	a.Metrics.Running = l.worker.Attempts.Running()
	if !l.desk.open.Load() {
		return
	}
	a.Busy = l.gpus.now(l.registration.worksAs().Capabilities.Devices)
	a.Worker = l.registration.self.ID
	a.Accepts, a.Reason = l.worker.Loan.Accept()
	if l.leaving.Load() {
		a.Accepts, a.Reason = false, "its node stops"
	}
}

// withdraw tells the mesh that this worker takes no more tasks, since its node stops.
func (l *localWorker) withdraw() {
	l.leaving.Store(true)
	l.tell()
}

// desk is the worker's desk, as its link to the mesh shows it.
type desk struct {
	worker labmesh.WorkerID
	mesh   meshLink
	open   atomic.Bool
}

var _ worker.Desk = (*desk)(nil)

// Assigned is nothing before the view has caught up with this start.
func (d *desk) Assigned() []*labmesh.Task {
	if !d.open.Load() {
		return nil
	}
	return d.mesh.Held(d.worker)
}

// Changed is closed at the next change of the view.
func (d *desk) Changed() <-chan struct{} { return d.mesh.Changed() }

// Level is the feature level of the mesh.
func (d *desk) Level() int { return d.mesh.Level() }

// Report proposes the worker's words.
func (d *desk) Report(ctx context.Context, cmds []labmesh.Command) ([]labmesh.Answer, error) {
	rc, err := d.mesh.Propose(ctx, cmds...)
	return rc.Answers, err
}
