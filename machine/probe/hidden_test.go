package probe_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/labmesh/labmesh"
	"github.com/labmesh/labmesh/bench"
	"github.com/labmesh/labmesh/machine/probe"
)

// fourGPUs is what a driver says of an old card for the screen, and three for computing.
const fourGPUs = `{"devices":[
	{"index":0,"uuid":"GPU-a0","name":"P400","compute_capability":"6.1","level":"driver"},
	{"index":1,"uuid":"GPU-b1","name":"A100","compute_capability":"8.0","level":"driver"},
	{"index":2,"uuid":"GPU-c2","name":"A100","compute_capability":"8.0","level":"driver"},
	{"index":3,"uuid":"GPU-d3","name":"A100","compute_capability":"8.0","level":"driver"}]}`

// atLevel are the indexes of the devices of a class that have a level.
func atLevel(c labmesh.Capabilities, class string, level labmesh.DeviceLevel) (indexes []int) {
	for _, d := range of(c, class) {
		if d.Level == level {
			indexes = append(indexes, d.Index)
		}
	}
	return indexes
}

func TestOffersOnlyTheGPUsThatItWasGiven(t *testing.T) {
	t.Parallel()
	for environ, want := range map[string][]int{
		"": {0, 1, 2, 3},
		"CUDA_VISIBLE_DEVICES=2,3 CUDA_DEVICE_ORDER=PCI_BUS_ID": {2, 3},
		"CUDA_VISIBLE_DEVICES=0,1":                              {1, 2},
		"CUDA_VISIBLE_DEVICES=3":                                {0},
		"CUDA_VISIBLE_DEVICES=GPU-D,GPU-a0":                     {0, 3},
		"CUDA_VISIBLE_DEVICES=0,-1,1":                           {1},
		"CUDA_VISIBLE_DEVICES=0,":                               {1},
		"CUDA_VISIBLE_DEVICES=4":                                nil,
		"CUDA_VISIBLE_DEVICES=NoDevFiles":                       nil,
		"CUDA_VISIBLE_DEVICES=":                                 nil,
		"ROCR_VISIBLE_DEVICES=":                                 {0, 1, 2, 3},
	} {
		c := look(t, probe.Config{GPUChild: says(fourGPUs), Environ: strings.Fields(environ)}, nil)
		if got := atLevel(c, "cuda", labmesh.DeviceDriver); !slices.Equal(got, want) || len(of(c, "cuda")) != 4 {
			t.Errorf("%q: offers %v, want %v", environ, got, want)
		}
		if want == nil && (c.GPU != nil || slices.Contains(c.Hardware, "cuda") || !strings.Contains(c.Absent["cuda"], "CUDA_VISIBLE_DEVICES")) ||
			want != nil && (c.GPU.Count != len(want) || c.Absent["cuda"] != "") {
			t.Errorf("%q: %+v, hardware %v, absent %q", environ, c.GPU, c.Hardware, c.Absent["cuda"])
		}
	}
}

func TestHIPCountsAmongTheGPUsThatROCmShows(t *testing.T) {
	t.Parallel()
	files := map[string]string{"dev/kfd": ""}
	for i := range 3 {
		files[fmt.Sprintf("sys/class/kfd/kfd/topology/nodes/%d/properties", i)] = fmt.Sprintf("simd_count 416\nlocation_id %d\n", (i+1)<<8)
	}
	c := look(t, probe.Config{Environ: []string{"HIP_VISIBLE_DEVICES=1", "ROCR_VISIBLE_DEVICES=0,2"}}, files)
	if got := atLevel(c, "rocm", labmesh.DeviceDriver); !slices.Equal(got, []int{2}) {
		t.Errorf("offers %v of %+v", got, c.Devices)
	}
}

func TestAnEngineCountsOnlyTheGPUsThatItSees(t *testing.T) {
	t.Parallel()
	c := look(t, probe.Config{GPUChild: says(fourGPUs), Environ: []string{"CUDA_VISIBLE_DEVICES=GPU-b1,GPU-d3"}}, nil)
	probe.Merge(&c, []probe.Ran{{Engine: labmesh.Engine{Name: "onnxruntime"}, Devices: []bench.Device{{Class: "cuda"}, {Class: "cuda", Index: 1}}}})
	if got := atLevel(c, "cuda", labmesh.DeviceUsable); !slices.Equal(got, []int{1, 3}) {
		t.Errorf("usable are %v of %+v", got, c.Devices)
	}
}
