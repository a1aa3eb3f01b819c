package workcmd

import (
	"context"
	"os"
	"os/signal"
	"syscall"

	"github.com/labmesh/labmesh/process/cgroup"
)

// EnterScope has systemd give this process a cgroup of its own, where its user may make none. Without it tasks are held to no
// limits, which the worker says. Keeper is the process that starts programs for this one, or 0.
func EnterScope(ctx context.Context, dir string, keeper int) {
	_ = cgroup.Scope(ctx, dir, HasTerminal() && !signal.Ignored(syscall.SIGHUP), keeper)
}

// HasTerminal reports whether this process has a controlling terminal that is still there.
func HasTerminal() bool {
	f, err := os.OpenFile("/dev/tty", os.O_RDWR|syscall.O_NOCTTY, 0)
	if err != nil {
		return false
	}
	return f.Close() == nil
}
