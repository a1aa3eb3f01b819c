package run

import (
	"testing"

	"github.com/labmesh/labmesh"
	"github.com/labmesh/labmesh/api"
	"github.com/labmesh/labmesh/suite"
)

func TestTheQueueIsToldOfTheMemoryOfAWorkerAndOfItsLargestGPU(t *testing.T) {
	t.Parallel()
	w := api.Worker{}
	w.ID, w.Status, w.Slots, w.Kinds, w.Full.Memory.TotalGB = "w1", "active", 1, []labmesh.Kind{labmesh.Test}, 64
	w.Full.Devices = []labmesh.Device{
		{Class: labmesh.ClassCPU, MemoryGB: 64, Level: labmesh.DeviceUsable},
		{Class: "cuda", MemoryGB: 24, Level: labmesh.DeviceUsable},
		{Class: "cuda", MemoryGB: 8, Level: labmesh.DeviceUsable},
	}
	f := fleet{link: &link{cfg: &Config{}}, fits: map[labmesh.WorkerID]fit{}}
	f.take(census{workers: []api.WorkerSummary{w.WorkerSummary}, full: map[labmesh.WorkerID]api.Worker{w.ID: w}, word: f.word()})
	if len(f.usable) != 1 || f.usable[0].Memory != (suite.Memory{Host: 64, Device: 24}) {
		t.Errorf("%+v: %s", f.usable, f.why)
	}
}
