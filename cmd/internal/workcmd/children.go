package workcmd

import (
	"context"
	"fmt"
	"io"
	"os"
	"os/signal"
	"syscall"

	"github.com/spf13/cobra"

	"github.com/labmesh/labmesh/infer/serve"
	"github.com/labmesh/labmesh/machine/probe"
)

// The commands that a worker runs in a process of their own, and the hidden command above them.
const (
	Internal    = "internal"
	GPUChild    = "gpu"
	StatesChild = "gpu-states"
	RunnerChild = "bench-runner"
)

// Measure is the runner of the built-in engine, when the command line asks for that:
// main enters it before anything else too, since what else this process did would be measured with it.
func Measure(args []string, in io.Reader, out, errw io.Writer) (code int, asked bool) {
	if len(args) != 4 || args[1] != Internal || args[2] != RunnerChild || args[3] != "run" && args[3] != "probe" {
		return 0, false
	}
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	context.AfterFunc(ctx, stop) // a second signal ends it at once
	if err := serve.Run(ctx, in, out, args[3] == "probe"); err != nil {
		fmt.Fprintln(errw, err)
		return 1, true
	}
	return 0, true
}

// Children are the commands that ask the GPU driver.
func Children() []*cobra.Command {
	return []*cobra.Command{
		{
			Use: GPUChild, Short: "Ask the GPU driver what there is", Example: "  labmesh internal gpu",
			Args: cobra.NoArgs,
			RunE: func(cmd *cobra.Command, _ []string) error { return probe.GPUChild(cmd.OutOrStdout()) },
		},
		{
			Use: StatesChild, Short: "Ask the GPU driver, again and again, how the GPUs are", Example: "  echo 1 | labmesh internal gpu-states",
			Args: cobra.NoArgs,
			RunE: func(cmd *cobra.Command, _ []string) error {
				return probe.GPUStatesChild(cmd.InOrStdin(), cmd.OutOrStdout())
			},
		},
	}
}
