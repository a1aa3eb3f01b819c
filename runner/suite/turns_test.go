package suite

import (
	"crypto/rand"
	"os"
	"path/filepath"
	"runtime"
	"testing"
	"time"

	"github.com/labmesh/labmesh"
	"github.com/labmesh/labmesh/internal/must"
	"github.com/labmesh/labmesh/output"
	"github.com/labmesh/labmesh/worker"
)

func TestProgramsSayInManyWaysThatAPortIsInUse(t *testing.T) {
	t.Parallel()
	for text, want := range map[string]bool{
		"import x\nportend.Timeout: Port 54583 not free on 127.0.0.1.": true,
		"Error: That port is already in use.":                          true,
		"Port 5000 is in use by another program":                       true,
		"Bind for 0.0.0.0:5432 failed: port is already allocated":      true,
		"import busybox\nreport taken\nport 80 is not in use":          false,
	} {
		if inUse(text) != want {
			t.Errorf("%q: %v", text, !want)
		}
	}
}

func TestFailuresSayInManyWaysThatAnotherHasADevice(t *testing.T) {
	t.Parallel()
	for message, want := range map[string]bool{
		"E   OSError: [Errno 16] Device or resource busy: '/dev/video0'":                           true,
		"a_test.go:9: open /dev/ttyUSB0: device or resource busy":                                  true,
		"E   RuntimeError: CUDA error: CUDA-capable device(s) is/are busy or unavailable":          true,
		"E   filelock._error.Timeout: The file lock '/run/a.lock' could not be acquired.":          true,
		">   fcntl.flock(f, LOCK_NB)\nE   BlockingIOError: [Errno 11] Resource unavailable":        true,
		"E   FileExistsError: [Errno 17] File exists: '/a'\nshared_memory.py:104: FileExistsError": true,
		"E   filelock._error.Timeout: The file lock '/tmp/own/a.lock' could not be acquired.":      false,
		`docker: Conflict. The container name "/db" is already in use by container "4f".`:          true,
		"E   BlockingIOError: [Errno 11] Unable to open file (unable to lock file)":                true,
		`E   duckdb.IOException: IO Error: Could not set lock on file "/data/a.db"`:                true,
		"E   SessionNotCreatedException: user data directory is already in use":                    true,
		"E   RuntimeError: Server is already active for display 99":                                true,
		"a_test.go:9: lock: resource temporarily unavailable":                                      true,
		"Exit: another test run is in progress":                                                    true,
		"E   RuntimeError: This event loop is already running":                                     false,
		">   s.recv(1)\nE   BlockingIOError: [Errno 11] Resource unavailable":                      false,
		"    # device or resource busy\nE   assert 1 == 2":                                         false,
	} {
		if got := lacksTurn(message, "/tmp/own"); got != want {
			t.Errorf("%s: %v", message, got)
		}
	}
}

func TestASkipMayMissADeviceThatIsThere(t *testing.T) {
	t.Parallel()
	dev := t.TempDir()
	for _, name := range []string{"video0", "ttyUSB0"} {
		must.Do(t, os.WriteFile(filepath.Join(dev, name), nil, 0o600))
	}
	for reason, want := range map[string]bool{
		"no camera":                     true,
		"could not open /dev/ttyusb0":   true,
		"serial port not found":         true,
		"no microphone":                 false,
		"tests of the camera need -cam": false,
		"no network":                    false,
	} {
		if missesPresent(reason, dev) != want {
			t.Errorf("%q: %v", reason, !want)
		}
	}
}

func TestFailuresSayInManyWaysThatMemoryRanOut(t *testing.T) {
	t.Parallel()
	const now, before = 1 << 30, -1 // counts of kills
	for _, c := range []struct {
		message string
		kills   int
		want    string
	}{
		{"E   MemoryError", now, memoryNote},
		{"E   RuntimeError: std::bad_alloc", now, memoryNote},
		{"E   numpy._core._exceptions._ArrayMemoryError: Unable to allocate 7.45 GiB for an array", now, memoryNote},
		{"E   RuntimeError: DefaultCPUAllocator: can't allocate memory: you tried to allocate 8 bytes", now, memoryNote},
		{"E   torch.OutOfMemoryError: CUDA out of memory. Tried to allocate 2.00 GiB", now, deviceMemoryNote},
		{"E   cupy.cuda.memory.OutOfMemoryError: Out of memory allocating 8 bytes", now, deviceMemoryNote},
		{"E   XlaRuntimeError: RESOURCE_EXHAUSTED: Out of memory while trying to allocate 8 bytes.", now, deviceMemoryNote},
		{"E   RuntimeError: operation gpusolverDnCreate(&handle) failed: cuSolver internal error", now, deviceMemoryNote},
		{"E   RuntimeError: CUDA error: CUBLAS_STATUS_ALLOC_FAILED when calling `cublasCreate(handle)`", now, deviceMemoryNote},
		{"E   cupy.cuda.cufft.CuFFTError: CUFFT_INTERNAL_ERROR", now, deviceMemoryNote},
		{"E   InternalError: Blas GEMM launch failed : a.shape=(32, 2), b.shape=(2, 2)", now, deviceMemoryNote},
		{"E   RuntimeException: [ONNXRuntimeError] : 6 : Failed to allocate memory for requested buffer of size 643840", now, deviceMemoryNote},
		{"E   ValueError: Free memory on device (2/22 GiB) on startup is less than desired GPU memory utilization (0.9)", now, deviceMemoryNote},
		{"E   RuntimeError: CUDA error: CUBLAS_STATUS_INVALID_VALUE", now, ""},
		{"E   XlaRuntimeError: FAILED_PRECONDITION: DNN library initialization failed.", now, deviceMemoryNote},
		{"crashed while running a: SIGKILL (by itself, or for want of memory)", before, memoryNote},
		{"E   RuntimeError: DataLoader worker (pid 7) is killed by signal: Killed.", before, memoryNote},
		{"crashed while running a: SIGKILL (by itself, or for want of memory)", now, ""},
		{"E   AssertionError: assert 'out of memory' in ''", now, ""},
		{"java.lang.OutOfMemoryError: Java heap space", now, ""},
		{"E   assert 1 == 2", before, ""},
		{"E   Failed: DID NOT RAISE <class 'MemoryError'>", now, ""},
		{"    # CUDA out of memory\nE   assert 1 == 2", now, ""},
	} {
		if got := lacksMemory(c.message, c.kills); got != c.want {
			t.Errorf("%+v: %q", c, got)
		}
	}
}

// TestAServerThatOthersUseCountsOnceTheyTakeTurns: the program whose tests started it may have given way just then.
func TestAServerThatOthersUseCountsOnceTheyTakeTurns(t *testing.T) {
	t.Parallel()
	for _, single := range []bool{false, true} {
		one := turn{of: &Turns{}, crowd: &crowd{single: single}, servers: servers{shared: 6379}}
		if got := one.blames("E   assert 1 == 2", &workDir{}); (got == forPort) != single {
			t.Errorf("they take turns: %v; it blames %q", single, got)
		}
	}
}

// TestALostServerCountsOnceOthersTakeTurns: the program's own could not start, and that of the other has ended before it was reached.
func TestALostServerCountsOnceOthersTakeTurns(t *testing.T) {
	t.Parallel()
	for _, single := range []bool{false, true} {
		var turns Turns
		c := &chunk{a: worker.Attempt{Output: output.New(t.TempDir())}, turn: &turn{mark: func([]byte) {}}}
		other := &turn{mark: func([]byte) {}}
		turns.enter("s", "", c.turn, time.Now())
		if turns.enter("s", "", other, time.Now()); single {
			other.crowded()
		}
		if got := c.clashes(verdict{verdict: labmesh.TestFailed, message: "ConnectionRefusedError"}); got != single {
			t.Errorf("they take turns: %v; it runs again: %v", single, got)
		}
	}
}

func TestOneWhoIsToRunAloneWaitsForOthersAndKeepsThemOut(t *testing.T) {
	t.Parallel()
	if runtime.GOOS != "linux" {
		t.Skip("there are no abstract sockets")
	}
	id := rand.Text()
	first, single, late, stranger := seat{suite: id}, seat{suite: id}, seat{suite: id}, seat{suite: id + "2"}
	defer stranger.leave()
	if !first.join() || first.shares(seated) || first.awaited() || single.alone() || !first.awaited() || late.join() || late.alone() || !stranger.join() {
		t.Fatal("beside the first")
	}
	if first.leave(); !soon(single.alone) || late.alone() {
		t.Fatal("after the first")
	}
	if single.leave(); !soon(late.alone) {
		t.Fatal("after the second")
	}
	late.leave()
}

// soon asks as a program does: a child that another test has just forked holds a socket that was closed.
func soon(holds func() bool) bool {
	tick := time.NewTicker(seatsAskedIn)
	defer tick.Stop()
	for range 200 {
		if holds() {
			return true
		}
		<-tick.C
	}
	return false
}

// BenchmarkLookAtSeats is what a program pays to learn that nobody else has one of its ports.
func BenchmarkLookAtSeats(b *testing.B) {
	s := seat{suite: rand.Text()}
	defer s.leave()
	s.join()
	for b.Loop() {
		s.shares(reaching(1))
	}
}
