package main

import (
	"fmt"

	"github.com/spf13/cobra"

	"github.com/labmesh/labmesh/cmd/internal/cli"
)

// release is the version of this build; the Makefile may set it at link time.
var release = ""

func readVersion() cli.Version { return cli.ReadVersion(release) }

func version() string { return readVersion().Version }

func newVersionCommand(a *app) *cobra.Command {
	return &cobra.Command{
		Use:     "version",
		Short:   "Print the version of this binary",
		Example: "  labmesh version\n  labmesh version --json",
		Args:    args(cobra.NoArgs, "it takes no arguments"),
		RunE:    func(*cobra.Command, []string) error { return printVersion(a) },
	}
}

func printVersion(a *app) error {
	v := readVersion()
	if a.json {
		return a.printJSON(v)
	}
	_, err := fmt.Fprintln(a.out, "labmesh", v)
	return err
}
