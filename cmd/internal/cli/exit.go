package cli

import (
	"context"
	"errors"

	"github.com/labmesh/labmesh"
)

// The exit codes that follow from errors.
const (
	ExitDone        = 0
	ExitFailed      = 1   // the work failed: a test, a task, a regression gate
	ExitUsage       = 2   // bad usage or input
	ExitNoNode      = 3   // no node, or no leader
	ExitDenied      = 4   // not permitted
	ExitTimedOut    = 124 // timed out waiting, as timeout(1) does
	ExitInterrupted = 130 // ended by Ctrl-C, as shells have it
)

// ExitCode is the exit code for the reason of an error.
func ExitCode(err error) int {
	if err == nil {
		return ExitDone
	}
	switch labmesh.ReasonOf(err) {
	case labmesh.Invalid, labmesh.NotFound, labmesh.TooLarge, labmesh.Conflict:
		return ExitUsage
	case labmesh.Unavailable, labmesh.Exhausted:
		return ExitNoNode
	case labmesh.Denied:
		return ExitDenied
	}
	switch {
	case errors.Is(err, context.DeadlineExceeded):
		return ExitTimedOut
	case errors.Is(err, context.Canceled):
		return ExitInterrupted
	}
	return ExitFailed
}
