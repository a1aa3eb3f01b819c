package runner

import (
	"context"
	"fmt"
	"strings"

	"github.com/labmesh/labmesh"
	"github.com/labmesh/labmesh/runner/suite"
	"github.com/labmesh/labmesh/taskconfig"
	"github.com/labmesh/labmesh/worker"
)

func (t *Test) runChunk(ctx context.Context, a worker.Attempt) labmesh.Outcome {
	conf, refused := taskconfig.Chunk(a.Task.Spec.Config)
	if refused != nil {
		return fault(refused)
	}
	a, conf = fromHome(a, conf)
	t.launcher.refreshIndex(ctx, a)
	o, err := suite.Run(ctx, chunkMachine{t.launcher, t, t.python.of(a)}, a, conf)
	if err != nil {
		return faultUnlessStopped(ctx, err)
	}
	return o
}

// chunkMachine is what chunks of suites need of the runner of tests.
type chunkMachine struct {
	*launcher
	t      *Test
	python *pythons
}

var _ suite.Machine = chunkMachine{}

// Compiled is what chunks leave to one another.
func (m chunkMachine) Compiled() *suite.Compiled { return &m.t.compiled }

// Turns knows the programs of suites that run here.
func (m chunkMachine) Turns() *suite.Turns { return &m.t.turns }

// Deaths knows where programs of suites have crashed or hung here.
func (m chunkMachine) Deaths() *suite.Deaths { return &m.t.deaths }

// NoProgram reports whether a program could not be launched since it is not here, or cannot run here.
func (chunkMachine) NoProgram(err error) bool { return fault(err).Cause == labmesh.CauseProgram }

// Python finds an interpreter.
func (m chunkMachine) Python(ctx context.Context, pytest bool) (string, error) {
	if !pytest {
		return m.python.plain(ctx)
	}
	if py := m.python.withPytest(ctx); py != "" {
		return py, nil
	}
	return "", &problem{labmesh.CauseProgram, fmt.Sprintf(
		"no python3 of this machine has pytest (asked: %s): install it (apt-get install python3-pytest), or name one that has it in LABMESH_PYTHON where the node is started",
		strings.Join(m.python.candidates, ", "))}
}
