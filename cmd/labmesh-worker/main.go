// Command labmesh-worker is `labmesh worker` in a small binary that needs no cgo, for machines that cannot run a
// node: Windows, macOS, and Linux with musl or an old glibc.
package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"strings"

	"github.com/spf13/cobra"

	"github.com/labmesh/labmesh"
	"github.com/labmesh/labmesh/cmd/internal/cli"
	"github.com/labmesh/labmesh/cmd/internal/workcmd"
)

// release is the version of this build; it may be set at link time.
var release = ""

func main() {
	args := cli.HideSecrets(os.Args)
	if code, asked := workcmd.Measure(args, os.Stdin, os.Stdout, os.Stderr); asked {
		os.Exit(code)
	}
	ctx := cli.UntilSignal()
	cmd := newCommand(os.LookupEnv)
	cmd.SetArgs(args[1:])
	err := cmd.ExecuteContext(ctx)
	if err != nil {
		fmt.Fprintln(os.Stderr, "labmesh-worker:", err)
	}
	os.Exit(cli.ExitCode(err))
}

func newCommand(lookup func(string) (string, bool)) *cobra.Command {
	var key string
	version := cli.ReadVersion(release)
	cmd := workcmd.New(version.Version, &key)
	cmd.Use, cmd.Version = "labmesh-"+cmd.Use, version.String()
	cmd.Example = strings.ReplaceAll(cmd.Example, "labmesh worker", "labmesh-worker")
	cmd.SilenceUsage, cmd.SilenceErrors, cmd.CompletionOptions.DisableDefaultCmd = true, true, true
	cmd.SetVersionTemplate("{{.Name}} {{.Version}}\n")
	cmd.Flags().StringVar(&key, "api-key", "", "the API `key`; - reads it from stdin, @FILE from a file")
	cmd.SetFlagErrorFunc(func(_ *cobra.Command, err error) error { return usage(err) })
	cmd.Args = func(_ *cobra.Command, words []string) error {
		if len(words) > 0 {
			return usage(errors.New("it takes no arguments; the node is given with --coordinator"))
		}
		return nil
	}
	cmd.PreRunE = func(cmd *cobra.Command, _ []string) (err error) {
		if err = cli.FlagsFromEnv(cmd, lookup); err == nil {
			key, err = cli.Given(cmd.Context(), cmd.InOrStdin(), cmd.ErrOrStderr(), "api-key", key)
		}
		if err == nil || errors.Is(err, context.Canceled) {
			return err
		}
		return usage(err)
	}
	internal := &cobra.Command{Use: workcmd.Internal, Hidden: true}
	internal.AddCommand(workcmd.Children()...)
	cmd.AddCommand(internal)
	return cmd
}

func usage(err error) error {
	return labmesh.Refuse(labmesh.Invalid, "%v; see `labmesh-worker --help`", err)
}
