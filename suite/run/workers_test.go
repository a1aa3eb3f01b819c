package run

import (
	"testing"

	"github.com/labmesh/labmesh"
	"github.com/labmesh/labmesh/suite"
)

func TestNoPlanCountsOnAWorkerThatCannotCollect(t *testing.T) {
	t.Parallel()
	errs := make([]suite.CollectError, 1)
	o := others{
		lists: []suite.List{{By: "has some", Cases: make([]suite.Case, 1), Errors: errs}, {By: "has none", Errors: errs}},
		asked: map[labmesh.WorkerID]labmesh.TaskID{"broke off": "t", "imports": "t"},
		brief: []labmesh.WorkerID{"has some", "broke off"},
	}
	for id, want := range map[labmesh.WorkerID]int{"has some": 0, "imports": 0, "has none": 2, "broke off": 2} {
		o.fleet = &fleet{usable: []suite.Worker{{ID: id, Slots: 2}}}
		if got := o.workers()[0].Taken; got != want {
			t.Errorf("of one that %s, %d slots are taken", id, got)
		}
	}
}
