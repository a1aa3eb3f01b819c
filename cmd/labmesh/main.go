// Command labmesh is a node of a mesh and the tool to work with it: one file a
// subcommand, over the HTTP API like any other client. Results go to stdout and
// everything else to stderr; exit codes are in exit.go.
package main

import (
	"context"
	"os"

	"github.com/labmesh/labmesh/cmd/internal/cli"
	"github.com/labmesh/labmesh/cmd/internal/workcmd"
)

func main() {
	args := cli.HideSecrets(os.Args)
	if code, asked := shutIn(args); asked {
		os.Exit(code)
	}
	if code, asked := keepPrograms(args, os.Stderr); asked {
		os.Exit(code)
	}
	if code, asked := workcmd.Measure(args, os.Stdin, os.Stdout, os.Stderr); asked {
		os.Exit(code)
	}
	slacken(args)
	os.Exit(run(cli.UntilSignal(), newApp(os.Stdin, os.Stdout, os.Stderr, os.LookupEnv), args[1:]))
}

// run runs one command line and returns its exit code.
func run(ctx context.Context, a *app, args []string) int {
	root := newRootCommand(a)
	root.SetArgs(args)
	err := root.ExecuteContext(ctx)
	if err != nil && !a.began {
		err = usageError{err} // cobra did not like the command line
	}
	a.explain(err)
	return exitCode(err)
}
