package main

import (
	"errors"
	"fmt"

	"github.com/labmesh/labmesh/cmd/internal/cli"
)

// The exit codes of labmesh. `labmesh run` exits with the program's own.
const (
	exitDone        = cli.ExitDone
	exitFailed      = cli.ExitFailed
	exitUsage       = cli.ExitUsage
	exitNoNode      = cli.ExitNoNode
	exitDenied      = cli.ExitDenied
	exitNotWhole    = 74 // all went well, but some of the output did not get here
	exitTimedOut    = cli.ExitTimedOut
	exitInterrupted = cli.ExitInterrupted
)

// usageError is a command line or an input that makes no sense.
type usageError struct{ err error }

func (e usageError) Error() string { return e.err.Error() }
func (e usageError) Unwrap() error { return e.err }

func usagef(format string, args ...any) error { return usageError{fmt.Errorf(format, args...)} }

// exitError ends the process with a code of its own. Message may be empty:
// then all has been said.
type exitError struct {
	code    int
	message string
}

func (e exitError) Error() string { return e.message }

// exitCode is the one place where an error becomes an exit code.
func exitCode(err error) int {
	var exit exitError
	var usage usageError
	switch {
	case errors.As(err, &exit):
		return exit.code
	case errors.As(err, &usage):
		return exitUsage
	}
	return cli.ExitCode(err)
}
