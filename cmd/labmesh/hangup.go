package main

import (
	"context"
	"os"
	"os/signal"
	"syscall"

	"github.com/labmesh/labmesh/cmd/internal/workcmd"
)

// onHangup calls recheck at each SIGHUP until ctx ends. One that came because the
// terminal was closed ends the process, as it does by default; under nohup there is none.
func onHangup(ctx context.Context, recheck func()) {
	if signal.Ignored(syscall.SIGHUP) {
		return
	}
	inTerminal := workcmd.HasTerminal()
	hup := make(chan os.Signal, 1)
	signal.Notify(hup, syscall.SIGHUP)
	defer signal.Stop(hup)
	for {
		select {
		case <-hup:
		case <-ctx.Done():
			return
		}
		if inTerminal && !workcmd.HasTerminal() {
			signal.Reset(syscall.SIGHUP)
			_ = syscall.Kill(os.Getpid(), syscall.SIGHUP) // which ends us here
			return
		}
		recheck()
	}
}
