package main

import (
	"errors"
	"fmt"
	"io"
	"path/filepath"
	"time"

	"github.com/spf13/cobra"

	"github.com/labmesh/labmesh/cmd/internal/workcmd"
	"github.com/labmesh/labmesh/cmd/labmesh/service"
	"github.com/labmesh/labmesh/machine/speed"
	"github.com/labmesh/labmesh/process/cgroup"
	"github.com/labmesh/labmesh/process/keeper"
	"github.com/labmesh/labmesh/process/sandbox"
	"github.com/labmesh/labmesh/store/duckdb"
	"github.com/labmesh/labmesh/worker"
)

// The commands that the node runs in a process of their own, because what they
// touch may take the process down with it.
const (
	internalCommand = workcmd.Internal
	gpuCommand      = workcmd.GPUChild
	statesCommand   = workcmd.StatesChild
	ledgerCommand   = "check-ledger"
	queryCommand    = "query"

	calibrateCommand = "calibrate"
	keeperCommand    = "keeper"
	sandboxCommand   = "sandbox"
	runnerCommand    = workcmd.RunnerChild
)

// keepPrograms is the process that keeps programs running while the node is
// away, when the command line asks for that: main enters it before anything
// else, so that it stays small. It returns false on any other command line.
func keepPrograms(args []string, errw io.Writer) (code int, asked bool) {
	if len(args) != 5 || args[1] != internalCommand || args[2] != keeperCommand {
		return 0, false
	}
	window, err := time.ParseDuration(args[4])
	if err == nil {
		err = keeper.Main(args[3], window)
		worker.ClearTemp(filepath.Join(filepath.Dir(args[3]), worker.TempName))
	}
	if err != nil {
		fmt.Fprintln(errw, err)
		return exitFailed, true
	}
	return exitDone, true
}

// shutIn plays a part of a sandbox when the command line asks for that: main
// enters it before anything else too, since each program in a sandbox does twice.
func shutIn(args []string) (code int, asked bool) {
	if len(args) < 4 || args[1] != internalCommand || args[2] != sandboxCommand {
		return 0, false
	}
	return sandbox.Main(args[3:]), true
}

func newInternalCommand(a *app) *cobra.Command {
	cmd := &cobra.Command{Use: internalCommand, Short: "What the node runs in child processes", Hidden: true}
	cmd.AddCommand(workcmd.Children()...)
	cmd.AddCommand(
		&cobra.Command{
			Use: keeperCommand + " DIR WINDOW", Short: "Keep programs running while the node is away", Example: "  labmesh internal keeper <data-dir>/running 6s",
			Args: args(cobra.ExactArgs(2), "it takes a directory and how long to wait for the node, and is started by the node"),
			RunE: func(*cobra.Command, []string) error { return errors.ErrUnsupported }, // main has seen to it
		},
		&cobra.Command{
			Use: sandboxCommand + " PART …", Short: "Play a part of a program's sandbox", Example: "  labmesh internal sandbox outer …",
			Args: args(cobra.MinimumNArgs(1), "it is started by the node"), DisableFlagParsing: true,
			RunE: func(*cobra.Command, []string) error { return errors.ErrUnsupported }, // main has seen to it
		},
		&cobra.Command{
			Use: runnerCommand + " run|probe", Short: "Measure models with the built-in engine, as a spec on stdin asks",
			Example: `  echo '{"v":1,"model":"bert-base-uncased","precision":"fp32","batch_sizes":[1,2],"iterations":20,"max_seconds_per_batch":60}' | labmesh internal bench-runner run`,
			Args:    args(cobra.ExactArgs(1), "it takes run or probe"),
			RunE: func(_ *cobra.Command, what []string) error { // main has seen to what there is
				return usageError{fmt.Errorf("%q is not run or probe", what[0])}
			},
		},
		&cobra.Command{
			Use: calibrateCommand + " DIR MEMORY", Short: "Measure how fast this machine is", Example: "  labmesh internal calibrate . 0",
			Args: args(cobra.ExactArgs(2), "it takes a directory on the disk to measure, and the machine's memory in bytes, or 0"),
			RunE: func(cmd *cobra.Command, on []string) error { return speed.Main(cmd.Context(), a.out, on[0], on[1]) },
		},
		&cobra.Command{
			Use: service.Stopped, Short: "Let systemd start the node again while its tasks run", Example: "  labmesh internal stopped",
			Args: args(cobra.NoArgs, "it takes no arguments, and is started by systemd"),
			RunE: func(*cobra.Command, []string) error {
				if a.getenv("EXIT_STATUS") != service.ExitCgroup {
					return nil
				}
				return cgroup.Release()
			},
		},
		&cobra.Command{
			Use: queryCommand, Short: "Answer a statement of SQL on a copy of the ledger", Example: "  labmesh internal query",
			Args: args(cobra.NoArgs, "it takes no arguments, and is started by the node"),
			RunE: func(*cobra.Command, []string) error { return duckdb.Answer(a.in, a.out) },
		},
		&cobra.Command{
			Use: ledgerCommand + " FILE", Short: "Open a ledger file and read it", Example: "  labmesh internal check-ledger ledger.duckdb",
			Args: args(cobra.ExactArgs(1), "it takes the path of a ledger"),
			RunE: func(_ *cobra.Command, paths []string) error { return duckdb.CheckFile(paths[0]) },
		},
	)
	return cmd
}
