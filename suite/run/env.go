package run

import (
	"maps"
	"slices"
	"strconv"

	"github.com/labmesh/labmesh"
	"github.com/labmesh/labmesh/suite"
)

// TestThreads is the variable that tells an interpreter its part of the cores, for BLAS and OpenMP. It is no field of a chunk: older workers would refuse that.
const TestThreads = "MESH_TEST_THREADS"

// env is the environment of a chunk on a worker, where there is work for so many interpreters at most.
func (f *fleet) env(id labmesh.WorkerID, interpreters int) map[string]string {
	cfg, cores, env := f.link.cfg, f.fits[id].cores, map[string]string{}
	if most := cfg.Shards.Parallel; most > 0 {
		interpreters = min(interpreters, most)
	}
	if at := slices.IndexFunc(f.usable, func(w suite.Worker) bool { return w.ID == id }); at >= 0 {
		if interpreters = min(interpreters, f.usable[at].Slots); f.usable[at].Slots > 1 {
			env[labmesh.GiveWayVariable] = "1"
		}
	}
	if interpreters > 1 && cores > 1 {
		env[TestThreads] = strconv.Itoa(max(cores/interpreters, 1))
	}
	if len(env) == 0 || cfg.Framework != Pytest && cfg.Framework != Unittest {
		return cfg.Task.Env
	}
	maps.Copy(env, cfg.Task.Env)
	return env
}
