package main

import (
	"errors"
	"fmt"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/labmesh/labmesh/api"
	"github.com/labmesh/labmesh/machine/owner"
	"github.com/labmesh/labmesh/node"
)

// patienceDefault is for how long tasks are paused before they go elsewhere.
const patienceDefault = 5 * time.Minute

// addLendFlags adds the flags of `labmesh up` that say when a desktop is lent.
func addLendFlags(fl *pflag.FlagSet, l *node.Lending) {
	fl.Func("when", "work for the mesh while this machine is `idle`, as in 'idle 10m': nobody has used it for so long (default always)", func(text string) (err error) {
		if l.Idle, err = owner.ParseWhen(text); err != nil || l.Idle == 0 {
			return err
		}
		return owner.Supported()
	})
	fl.Func("hours", "work for the mesh in these `hours`, by the clock of this machine: 19:00-07:00, or 19:00-07:00,sat,sun (default all)", func(text string) (err error) {
		l.Hours, err = owner.ParseHours(text)
		return err
	})
	fl.DurationVar(&l.Patience, "patience", patienceDefault, "for how long tasks are paused when the owner is back, before they go elsewhere")
	fl.StringSliceVar(&l.KeepFree, "keep-free", nil, "a `device` that tasks are never given, such as gpu0; may be repeated")
}

// lendCommands say when this machine works for the mesh.
func lendCommands(a *app) []*cobra.Command {
	return []*cobra.Command{
		newLendCommand(a, true, &cobra.Command{
			Use:   "lend",
			Short: "Have this machine work for the mesh, whoever uses it",
			Long: `Have this machine work for the mesh: tasks that are paused go on, and new ones come. With
--for or --until that holds for so long, whoever uses the machine. Without, on a machine that is lent
while it is idle (labmesh up --when), until somebody uses it again: say it when you leave.`,
			Example: `  labmesh lend
  labmesh lend --until 18:00`,
		}),
		newLendCommand(a, false, &cobra.Command{
			Use:   "mine",
			Short: "Have this machine to yourself: its tasks are paused, and go elsewhere",
			Long: `Have this machine to yourself. Its tasks are paused at once, and go elsewhere after the patience of
the node (labmesh up --patience, 5 minutes). It stays yours until labmesh lend, or for as long as --for or
--until say, also over restarts.`,
			Example: `  labmesh mine
  labmesh mine --for 3h`,
		}),
	}
}

// newLendCommand makes a command by which the owner of this machine lends it, or keeps it.
func newLendCommand(a *app, lend bool, cmd *cobra.Command) *cobra.Command {
	var long time.Duration
	var until string
	cmd.Args = args(cobra.NoArgs, "it takes no arguments")
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		end, err := endOf(a.now(), long, until)
		if err != nil {
			return usageError{err}
		}
		c, err := a.client()
		if err != nil {
			return err
		}
		defer c.Close()
		here, err := c.Glance(cmd.Context())
		if err != nil {
			return err
		}
		reply, err := c.Lend(cmd.Context(), string(here.Node), api.LendRequest{Lend: lend, Until: end})
		switch {
		case err != nil:
			return err
		case a.json:
			return a.printJSON(reply)
		}
		_, err = fmt.Fprintln(a.out, printable(reply.Message))
		return err
	}
	cmd.Flags().DurationVar(&long, "for", 0, "for how long")
	cmd.Flags().StringVar(&until, "until", "", "until what `time` of day, e.g. 18:00")
	return cmd
}

// endOf is when something ends that lasts for so long, or until a time of day; zero where neither is said.
func endOf(now time.Time, long time.Duration, until string) (end time.Time, err error) {
	switch {
	case long != 0 && until != "":
		return end, errors.New("--for and --until contradict each other: give one of them")
	case long < 0:
		return end, fmt.Errorf("--for %s: it is a time with its unit, such as 90m or 3h", long)
	case long > 0:
		return now.Add(long), nil
	case until == "":
		return end, nil
	}
	end, ok := nextTimeOfDay(until, now)
	if !ok {
		return end, fmt.Errorf("--until %q: it is a time of day, such as 18:00", until)
	}
	return end, nil
}
