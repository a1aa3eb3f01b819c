//go:build unix

package cli

import (
	"fmt"
	"os"
	"os/exec"
	"syscall"
	"testing"
	"time"

	"github.com/labmesh/labmesh/internal/must"
)

func TestASignalThatComesTwiceIsOne(t *testing.T) {
	t.Parallel()
	const child = "LABMESH_TEST_SIGNALS"
	if os.Getenv(child) != "" {
		ctx := UntilSignal()
		for tick := time.Tick(10 * time.Millisecond); ; <-tick {
			must.Do(t, syscall.Kill(os.Getpid(), syscall.SIGTERM))
			<-ctx.Done()
			fmt.Print(".")
		}
	}
	cmd := exec.CommandContext(t.Context(), os.Args[0], "-test.run", t.Name(), "-test.timeout", "1m")
	cmd.Env = append(os.Environ(), child+"=1")
	began := time.Now()
	out, err := cmd.Output()
	if lived := time.Since(began); lived < sameSignal || fmt.Sprint(err) != "signal: terminated" || len(out) == 0 {
		t.Errorf("it ended after %s with %v, and printed %q", lived, err, out)
	}
}
