package runner

import (
	"testing"

	"github.com/labmesh/labmesh"
	"github.com/labmesh/labmesh/process"
)

func TestASandboxThatIsStoppedWhileItIsMadeIsNotAtFault(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		cause           labmesh.Cause
		stopped, blamed bool
	}{{labmesh.CauseSpawn, false, true}, {labmesh.CauseSpawn, true, false}, {labmesh.CauseProgram, true, true}} {
		r := ready{why: func() *problem { return &problem{c.cause, "it did not run"} }}
		if _, err := r.over(process.Exit{Code: 125, Stopped: c.stopped}, nil); (err != nil) != c.blamed {
			t.Errorf("%+v: %v", c, err)
		}
	}
}
