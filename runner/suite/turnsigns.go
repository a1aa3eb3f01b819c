package suite

import (
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"unicode"

	"github.com/labmesh/labmesh/junit"
)

// How programs say that they lack what another may have.

const (
	reasonMax    = 200 // bytes of the reason of a skip that are looked into
	portWordsMax = 80  // bytes after the word "port" that may say that it is taken
)

// portBusy is what follows the word "port" where a program has looked by itself whether one is free.
var portBusy = regexp.MustCompile(`^(\S*\d\S* (on \S+ )?)?(is |was )?(already |still )?(in use|not free|busy|taken|occupied|allocated|bound)\b`)

// inUse reports whether a program says that a port is taken. A pattern would take longer over its output than the test did.
func inUse(text string) bool {
	text = strings.ToLower(text)
	if strings.Contains(text, "address already in use") || strings.Contains(text, "address in use") || strings.Contains(text, "eaddrinuse") {
		return true
	}
	for before, rest, some := strings.Cut(text, "port "); some; before, rest, some = strings.Cut(rest, "port ") {
		if strings.TrimRightFunc(before, unicode.IsLetter) == before && portBusy.MatchString(rest[:min(len(rest), portWordsMax)]) {
			return true
		}
	}
	return false
}

// serverGone is how a test fails whose server has ended.
var serverGone = regexp.MustCompile(`Connection ?(refused|reset|RefusedError|ResetError)|RemoteDisconnected`)

// held is how the reason of a skip says that another has a device or a lock.
var held = regexp.MustCompile(`\b(is|are|device|resource|gpu|port) (busy|locked|held)\b|\bin use\b|already running|by another (process|instance)|not (acquire|get) .{0,20}lock`)

// yields reports whether a test has skipped itself for what another program may have.
func yields(reason string) bool {
	reason, _, _ = strings.Cut(reason, "\n")
	head := strings.ToLower(reason[:min(len(reason), reasonMax)])
	return inUse(reason) || held.MatchString(head) || missesPresent(head, "/dev")
}

var (
	// missed is how the reason of a skip says that it has looked for something in vain.
	missed = regexp.MustCompile(`\b(no|cannot|can't|couldn't|could not|unable|failed|unavailable|not (be )?(found|available|connected|open(ed)?|detected))\b`)
	// devices are those that one program at a time can use, by their files.
	devices = map[string]*regexp.Regexp{
		"video*":   regexp.MustCompile(`camera|webcam|video (device|capture)|/dev/video`),
		"tty[AU]*": regexp.MustCompile(`serial (port|device)|\buart\b|arduino|/dev/tty[au]`),
		"snd/pcm*": regexp.MustCompile(`microphone|(audio|sound) ?(device|card)`),
	}
)

// missesPresent reports whether a test has not found a kind of device that is there: libraries in C do not say that another has it.
func missesPresent(reason, dev string) bool {
	if !missed.MatchString(reason) {
		return false
	}
	for files, kind := range devices {
		if kind.MatchString(reason) {
			if found, _ := filepath.Glob(filepath.Join(dev, files)); len(found) > 0 {
				return true
			}
		}
	}
	return false
}

// taken is how a test fails that wants a device, a lock, a display or the like that another has.
var taken = regexp.MustCompile(`(?i)device or resource busy|device\S* (is|are|is/are) busy|lock \S+ could not be acquired|could not exclusively lock|` +
	`unable to lock file|could not set lock on file|in use by container|user data directory is already in use|already active for display|` +
	`another (test run|instance|pytest)\b.{0,30}(running|in progress)`)

// lacksTurn reports whether a test has failed for such a thing, and not for one in the directory that it has to itself.
func lacksTurn(message, own string) bool {
	reason := junit.Reason(message)
	from := func(place string) bool { return strings.Contains(message, place) }
	return !strings.Contains(reason, own) && (taken.MatchString(reason) ||
		strings.HasPrefix(reason, "BlockingIOError") && (from("flock(") || from("lockf(")) ||
		strings.HasSuffix(reason, "resource temporarily unavailable") || // as Go says that a lock is refused
		strings.HasPrefix(reason, "FileExistsError") && from("shared_memory.py"))
}

var (
	// noMemory is the reason of a test that got none.
	noMemory = regexp.MustCompile(`(?i)^\S*MemoryError\b|out of memory|(cannot|can't) allocate memory|std::bad_alloc`)
	ofDevice = regexp.MustCompile(`CUDA|HIP|MPS|GPU|RESOURCE_EXHAUSTED|^(cupy|torch)\.`)
	// notOfMachine is such a reason where a test compares the words, or a program has come to a bound of its own.
	notOfMachine = regexp.MustCompile(`(?i)^assert|\bheap\b|\bexpected\b|\bwant\b`)
	// noDeviceMemory is what libraries print where a GPU has none. JAX and TensorFlow take most of it at their start, and the next cannot even begin.
	// Those of NVIDIA then often blame themselves.
	noDeviceMemory = []string{
		"CUDA_ERROR_OUT_OF_MEMORY", "OOM when allocating", "Failed to allocate memory for requested buffer", "less than desired GPU memory utilization",
		"_STATUS_ALLOC_FAILED", "CUBLAS_STATUS_NOT_INITIALIZED", "Blas GEMM launch failed",
		"CUDNN_STATUS_NOT_INITIALIZED", "DNN library initialization failed", "Fail to find the dnn implementation",
		"solverDnCreate", "CUFFT_ALLOC_FAILED", "CUFFT_INTERNAL_ERROR",
	}
)

// killed reports whether a test seems to tell of a process that has got SIGKILL.
func killed(message string) bool {
	return containsAny(message, "SIGKILL", "killed", "Killed", " -9", " 137")
}

// What a failure ends in that came from lack of memory. suite/lacks.go reads them.
const (
	memoryNote       = "\n--- this worker ran out of memory ---"
	deviceMemoryNote = "\n--- the GPU of this worker ran out of memory ---"
)

// lacksMemory is the note for a failure, or "". Kills is what [oomKills] was when its program began.
func lacksMemory(message string, kills int) string {
	var reason string
	if containsAny(strings.ToLower(message), "memory", "bad_alloc") { // it takes long to find, and thousands may fail
		reason = junit.Reason(message)
	}
	switch said := noMemory.MatchString(reason) && !notOfMachine.MatchString(reason); {
	case said && ofDevice.MatchString(reason), containsAny(message, noDeviceMemory...):
		return deviceMemoryNote
	case said, killed(message) && oomKills() > kills:
		return memoryNote
	}
	return ""
}

// oomKills is how many processes Linux has killed when memory ran out; 0 where that is not known.
func oomKills() int {
	text, _ := os.ReadFile("/proc/vmstat")
	_, rest, _ := strings.Cut(string(text), "\noom_kill ")
	count, _, _ := strings.Cut(rest, "\n")
	n, _ := strconv.Atoi(count)
	return n
}
