package junit_test

import (
	"testing"

	"github.com/labmesh/labmesh/junit"
)

func TestSkipsForWantOfMemoryAreKnown(t *testing.T) {
	t.Parallel()
	for reason, want := range map[string]bool{
		"17.0 GB memory required, but 15.064379392 GB available": true, // NumPy
		"4000 MB memory required, but 812.5 MB available":        true, // SciPy
		"MemoryError raised":                      true,
		"Insufficient cuda memory":                true, // PyTorch
		"not enough memory: 5.0G minimum needed":  true, // CPython
		"needs 12GiB of VRAM":                     true,
		"too little free RAM":                     true,
		"memory is low":                           true,
		"This is a low-memory specific test":      false, // pandas
		"free-threaded builds leak memory":        false,
		"shared memory is not lock-free":          false,
		"CUDA OOM":                                true,
		"an in-memory database has no backups":    false,
		"shared memory is not available":          false,
		"could not import 'memory_profiler'":      false,
		"not enough GPUs":                         false,
		"downloads 2 GB, for the program in ROOM": false,
	} {
		if junit.ShortOfMemory(reason) != want || junit.TriedInVain(reason) != want {
			t.Errorf("%q: want %v", reason, want)
		}
	}
}
