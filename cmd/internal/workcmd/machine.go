package workcmd

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"sync/atomic"

	"github.com/labmesh/labmesh"
	"github.com/labmesh/labmesh/light/attach"
	"github.com/labmesh/labmesh/machine/engines"
	"github.com/labmesh/labmesh/machine/probe"
	"github.com/labmesh/labmesh/machine/quiet"
	"github.com/labmesh/labmesh/process"
	"github.com/labmesh/labmesh/process/cgroup"
	"github.com/labmesh/labmesh/runner"
	"github.com/labmesh/labmesh/worker"
)

// equipWorker makes what runs tasks, and looks at what the machine offers, except for the engines: finder finds those.
func equipWorker(ctx context.Context, version, dir string, powers runner.Powers, cfg *attach.Config) (s *sight, end func() error, err error) {
	self, err := os.Executable()
	if err != nil {
		return nil, nil, fmt.Errorf("find this program: %w", err)
	}
	environ := powers.Environ(ownEnviron())
	EnterScope(ctx, dir, 0)
	host, err := process.Open(ctx, process.Config{User: powers.User, Dir: filepath.Join(dir, "running"), Nice: workerNice, Memory: probe.MemoryBytes(ctx), Logger: cfg.Logger})
	if err != nil {
		return nil, nil, err
	}
	machine := quiet.New(quiet.Config{
		Version: version, Own: host.CPUTime, Owns: host.Owns,
		GPUs: func(context.Context) (quiet.GPUs, error) {
			return probe.OpenGPUs(nil, []string{self, Internal, StatesChild}), nil
		},
	})
	s = &sight{host: host, survey: probe.Config{Dir: dir, Memory: filepath.Join(dir, "tools.json"), Environ: environ, As: powers.Credential(), GPUChild: probe.Child(self, Internal, GPUChild)}}
	s.survey.Watch = probe.NewWatch(s.survey, "", nil)
	s.finder = engines.New(engines.Config{
		Dir: filepath.Join(dir, "engines"), Pythons: func() []string { return probe.Pythons(environ) },
		Env: runner.Environ(environ), As: powers.Credential(), BuiltIn: []string{self, Internal, RunnerChild}, Devices: s.survey.Watch.Devices, Logger: cfg.Logger,
	})
	if cfg.Runners, err = runner.New(host, environ, runner.Grant(powers), runner.Devices(s.devices), runner.Benchmarks(s.finder.Find, machine)); err != nil {
		return nil, nil, errors.Join(err, machine.Close(), host.Close())
	}
	cfg.Dir, cfg.Owner = filepath.Join(dir, "attempts"), powers.Owner()
	if runtime.GOOS != "windows" { // it takes links, which few users may make there
		cfg.Temp = filepath.Join(dir, worker.TempName)
	}
	s.test, _ = cfg.Runners[labmesh.Test].(*runner.Test)
	s.look(ctx)
	cfg.Capabilities = s.can
	return s, func() error { return errors.Join(machine.Close(), host.Close()) }, nil
}

// ownEnviron is the environment of this process without the variables of labmesh.
func ownEnviron() (environ []string) {
	for _, v := range os.Environ() {
		name, value, _ := strings.Cut(v, "=")
		if runtime.GOOS == "windows" {
			name = strings.ToUpper(name) // Path is PATH
		}
		if !strings.HasPrefix(name, "LABMESH_") {
			environ = append(environ, name+"="+value)
		}
	}
	return environ
}

// workerNice is added to the priority number of what is run.
const workerNice = 5

// sight is how a light worker sees its machine.
type sight struct {
	host   *process.Host
	survey probe.Config
	seen   string                           // its stamp, before the machine was looked at last
	can    labmesh.Capabilities             // what was found then
	has    atomic.Pointer[[]labmesh.Device] // its devices, for the programs that run meanwhile
	finder *engines.Finder
	test   *runner.Test // remembers interpreters; nil where no tests are run
}

// devices are those that were found last.
func (s *sight) devices() []labmesh.Device {
	if found := s.has.Load(); found != nil {
		return *found
	}
	return nil
}

// keepLooking offers what the machine does, with the engines, which take seconds to be asked, and looks at it again
// whenever something has changed.
func (s *sight) keepLooking(ctx context.Context, offer func(labmesh.Capabilities)) {
	var found []engines.Found
	tell := func() {
		can, tools := s.can, engines.Tools(found)
		maps.Copy(tools, can.Tools)
		can.Tools = tools
		offer(can)
	}
	for {
		tell()
		found = s.finder.Find(ctx) // it takes seconds; benchmarks go to workers with the engine that they ask for
		if slices.ContainsFunc(found, func(f engines.Found) bool { return f.Late }) {
			s.survey.Watch.Late()
		}
		tell()
		if !s.survey.Watch.Await(ctx, s.seen) {
			return
		}
		s.look(ctx)
		if s.test != nil {
			s.test.HasPytest("")
		}
	}
}

func (s *sight) look(ctx context.Context) {
	s.seen = s.survey.Watch.Look(ctx)
	s.can = probe.Probe(ctx, s.survey)
	enterHeld(s.host, &s.can)
	devices := s.can.Devices
	s.has.Store(&devices)
}

// enterHeld notes what limits a light worker holds its tasks to, as a node does.
func enterHeld(host *process.Host, c *labmesh.Capabilities) {
	held, why := host.Holds()
	if len(why) == 0 {
		c.Tools["limits"] = strings.Join(held, ", ") + " (" + host.Version() + ")"
		return
	}
	for _, name := range held {
		c.Tools["limits."+name] = host.Version()
	}
	if c.Absent["cgroup"] = cgroup.Reasons(why); host.Cgroups() != nil {
		c.Absent["cgroup"] = host.Cgroups().Error()
	}
}
