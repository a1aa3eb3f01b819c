package probe

import (
	"cmp"
	"slices"
	"strconv"
	"strings"

	"github.com/labmesh/labmesh"
)

// hiddenBy begins the reason of a GPU that the node was not given, as on a machine that others use too.
const hiddenBy = "hidden from the node by its "

// limiting are the variables that show programs some GPUs of a class. Each counts among those that the one before shows.
var limiting = map[string][]string{
	classCUDA: {"CUDA_VISIBLE_DEVICES"},
	classROCm: {"ROCR_VISIBLE_DEVICES", "HIP_VISIBLE_DEVICES"},
}

// hide leaves of the GPUs that the node's own environment hides only the word that they are there. Drivers list them all.
func (f *found) hide(environ []string) {
	var shown []*labmesh.Device
	for i := range f.devices {
		if f.devices[i].Answers() {
			shown = append(shown, &f.devices[i])
		}
	}
	if order, _ := variable(environ, "CUDA_DEVICE_ORDER"); f.class == classCUDA && order != "PCI_BUS_ID" {
		// CUDA counts from the fastest, by a rule that it does not publish.
		slices.SortStableFunc(shown, func(a, b *labmesh.Device) int { return cmp.Compare(generation(b), generation(a)) })
	}
	for _, name := range limiting[f.class] {
		list, set := variable(environ, name)
		if !set {
			continue
		}
		kept := listed(shown, list)
		for _, d := range shown {
			if !slices.Contains(kept, d) {
				d.Level, d.Reason = labmesh.DevicePresent, hiddenBy+name
				f.why = d.Reason
			}
		}
		shown = kept
	}
}

// isHidden reports whether the node's own environment hides a device.
func isHidden(d *labmesh.Device) bool { return strings.HasPrefix(d.Reason, hiddenBy) }

// listed are the devices that a list names by their numbers, or by the beginnings of their UUIDs. As in CUDA it ends where it names none.
func listed(devices []*labmesh.Device, list string) (kept []*labmesh.Device) {
	for name := range strings.SplitSeq(list, ",") {
		name = strings.TrimSpace(name)
		at, err := strconv.Atoi(name)
		if err != nil {
			at = slices.IndexFunc(devices, func(d *labmesh.Device) bool {
				return name != "" && strings.HasPrefix(strings.ToLower(d.UUID), strings.ToLower(name))
			})
		}
		if at < 0 || at >= len(devices) {
			break
		}
		kept = append(kept, devices[at])
	}
	return kept
}

// generation is the compute capability of an NVIDIA GPU, 0 where that is not known.
func generation(d *labmesh.Device) float64 {
	n, _ := strconv.ParseFloat(d.Compute, 64)
	return n
}

// variable is the value that a name has in an environment.
func variable(environ []string, name string) (value string, set bool) {
	for _, v := range environ {
		if value, set = strings.CutPrefix(v, name+"="); set {
			return value, true
		}
	}
	return "", false
}
