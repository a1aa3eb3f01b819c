package main

import (
	"github.com/spf13/cobra"

	"github.com/labmesh/labmesh/cmd/internal/workcmd"
)

func newWorkerCommand(a *app) *cobra.Command {
	cmd := workcmd.New(version(), &a.key)
	cmd.Args = args(cobra.NoArgs, "it takes no arguments; the node is given with --coordinator")
	return cmd
}
