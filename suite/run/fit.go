package run

import (
	"fmt"
	"slices"
	"strings"

	"github.com/labmesh/labmesh"
	"github.com/labmesh/labmesh/api"
	"github.com/labmesh/labmesh/suite"
	"github.com/labmesh/labmesh/where"
)

// fit is whether a worker can run the suite.
type fit struct {
	ok        bool
	lent      bool // it has pytest by [PytestAt] alone
	host      string
	platform  string
	devices   []string
	traits    []string // these, and its platform
	why       string
	cores     int
	memory    suite.Memory
	gpus      int
	resources map[string]int
	// gauged is how fast the machine was when it was measured; 0 when it was not.
	gauged float64
	word   int // what had been heard of it when it was asked about, see [fleet.word]
}

// fitOf holds a worker against what the tasks of a suite require.
func fitOf(full *api.Worker, task *labmesh.Spec) fit {
	req := task.Requirements
	_, has := full.Full.Tools["pytest"]
	lent := !has && full.Node != "" && string(full.Node) == task.Env[PytestAt]
	if lent {
		req.Tools = withoutPytest(req.Tools)
	}
	w := labmesh.Worker{ID: full.ID, Hostname: full.Hostname, Slots: full.Slots, Kinds: full.Kinds, Capabilities: full.Full, Tags: full.Tags, Resources: full.Resources}
	why := req.Misfits(labmesh.Test, &w)
	if needs := task.NeedsNode(); full.Light && needs != "" {
		why = append(why, "it is a light worker, and the suite has "+needs)
	}
	if e, err := where.Compile(req.Where); err == nil && req.Where != "" { // the mesh refuses one that is wrong
		why = append(why, e.Lacks(&w)...)
	}
	f := fit{ok: len(why) == 0, lent: lent, why: strings.Join(why, "; "), host: full.Hostname, cores: full.Full.CPU.Cores, gpus: full.Full.GPUCount(), resources: full.Resources, devices: devices(&full.Full)}
	f.platform, f.traits = full.Full.Platform, append([]string{full.Full.Platform}, f.devices...)
	f.memory.Host = full.Full.Memory.TotalGB
	for _, d := range full.Full.Devices {
		if d.Class != labmesh.ClassCPU && d.Answers() {
			f.memory.Device = max(f.memory.Device, d.MemoryGB)
		}
	}
	if c := full.Full.Calibration; c != nil {
		f.gauged = c.Speed
	}
	return f
}

// places is how many chunks a worker can run at a time. A resource that no worker has is one of the whole mesh.
func (f *fleet) places(w *api.WorkerSummary, req *labmesh.Requirements) int {
	n, own := w.Slots/max(req.Slots(w.Slots), 1), f.fits[w.ID]
	if req.GPUs > 0 {
		n = min(n, max(own.gpus/req.GPUs, 1))
	}
	for name, each := range req.Resources {
		for _, other := range f.fits {
			if other.resources[name] > 0 && each > 0 {
				n = min(n, own.resources[name]/each)
			}
		}
	}
	return n
}

// devices are those of a machine, by their classes and one by one. A test may need a second GPU, or a newer one.
func devices(c *labmesh.Capabilities) []string {
	all := slices.Clone(c.Hardware)
	for _, d := range c.Devices {
		if d.Class != labmesh.ClassCPU && d.Answers() {
			all = append(all, fmt.Sprintf("%s %d %s", d.Class, d.Index, d.Name))
		}
	}
	return all
}
