package main

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/labmesh/labmesh"
	"github.com/labmesh/labmesh/api"
	"github.com/labmesh/labmesh/client"
	"github.com/labmesh/labmesh/cmd/internal/cli"
	"github.com/labmesh/labmesh/crontab"
	"github.com/labmesh/labmesh/internal/zone"
	"github.com/labmesh/labmesh/taskfile"
)

// scheduleCommands submit tasks at set times.
func scheduleCommands(a *app) []*cobra.Command {
	schedule := &cobra.Command{
		Use:   "schedule",
		Short: "Have a task submitted again and again, at set times",
		Long: `Have a task submitted again and again, at the times of a crontab line. Each time submits
one task, whichever machines are there then; its label is schedule=NAME.`,
		Example: `  labmesh schedule set nightly --cron '0 2 * * *' -- python3 train.py
  labmesh schedules`,
		Args: noCommand,
		RunE: func(cmd *cobra.Command, _ []string) error { return cmd.Help() },
	}
	schedule.AddCommand(newScheduleSetCommand(a),
		ofSchedule(a, "pause", "Have a schedule submit nothing until it is resumed", func(ctx context.Context, c *client.Client, s client.OfSchedule) (any, string, error) {
			reply, err := c.PauseSchedule(ctx, s, true)
			return reply, "paused: labmesh schedule resume " + s.Name, err
		}),
		ofSchedule(a, "resume", "Have a schedule go on with its next time", func(ctx context.Context, c *client.Client, s client.OfSchedule) (any, string, error) {
			reply, err := c.PauseSchedule(ctx, s, false)
			return reply, "next at " + local(a.now(), reply.Next.Time), err
		}),
		ofSchedule(a, "drop", "Forget a schedule; tasks that it submitted go on", func(ctx context.Context, c *client.Client, s client.OfSchedule) (any, string, error) {
			reply, err := c.DropSchedule(ctx, s)
			return reply, "dropped", err
		}),
		ofSchedule(a, "run", "Submit the task of a schedule now, besides those of its times", func(ctx context.Context, c *client.Client, s client.OfSchedule) (any, string, error) {
			id, err := c.RunSchedule(ctx, s)
			return api.SubmitReply{ID: id, Created: true, Message: "Task created"}, string(id), err
		}))
	return []*cobra.Command{schedule, newSchedulesCommand(a)}
}

// ofSchedule is a command that does something with the schedule that it names.
func ofSchedule(a *app, name, short string, do func(context.Context, *client.Client, client.OfSchedule) (any, string, error)) *cobra.Command {
	var of client.OfSchedule
	cmd := &cobra.Command{
		Use: name + " NAME", Short: short, Example: "  labmesh schedule " + name + " nightly",
		Args:              args(cobra.ExactArgs(1), "it takes the name of a schedule (labmesh schedules lists them)"),
		ValidArgsFunction: completeSchedules(a),
		RunE: a.asks(func(ctx context.Context, c *client.Client, names []string) error {
			of.Name = names[0]
			reply, message, err := do(ctx, c, of)
			switch {
			case err != nil:
				return err
			case a.json:
				return a.printJSON(reply)
			}
			if name != "run" {
				message = of.Name + ": " + message
			}
			_, err = fmt.Fprintln(a.out, message)
			return err
		}),
	}
	bindProject(cmd.Flags(), &of)
	return cmd
}

func bindProject(flags *pflag.FlagSet, of *client.OfSchedule) {
	flags.StringVar(&of.Project, "project", "", "`PROJECT` of the schedule, for operators (default that of the key)")
}

// completeSchedules offers a shell the names of schedules.
func completeSchedules(a *app) cobra.CompletionFunc {
	return func(cmd *cobra.Command, given []string, _ string) (names []cobra.Completion, _ cobra.ShellCompDirective) {
		if len(given) > 0 || cli.FlagsFromEnv(cmd, a.lookup) != nil {
			return nil, cobra.ShellCompDirectiveNoFileComp
		}
		c, err := a.client()
		if err != nil {
			return nil, cobra.ShellCompDirectiveNoFileComp
		}
		defer c.Close()
		list, _ := c.Schedules(cmd.Context()) // without an answer there is nothing to offer
		for _, s := range list {
			names = append(names, cobra.CompletionWithDesc(s.Name, s.Cron))
		}
		return names, cobra.ShellCompDirectiveNoFileComp
	}
}

func newScheduleSetCommand(a *app) *cobra.Command {
	var of client.OfSchedule
	var r api.ScheduleRequest
	var f taskFlags
	var conf labmesh.CustomConfig
	var missed, like string
	cmd := &cobra.Command{
		Use:   "set NAME --cron LINE [flags] FILE|-- PROG ARGS…",
		Short: "Set a schedule, in place of the one with the same name",
		Long: `Have a task submitted at the times of a crontab line: minute, hour, day of the month, month
and day of the week, or @hourly, @daily, @weekly, @monthly. The task is a program, one of a
file (JSON or YAML), or with --like what another task was; it is checked as on a submit.

A time that the clock skips when it is put forward comes all the same, and one that it shows
twice comes once. What becomes of times at which the mesh was not there says --missed.`,
		Example: `  labmesh schedule set nightly --cron '0 2 * * *' --zone Europe/Berlin -- python3 train.py
  labmesh schedule set weekly --cron '@weekly' --bundle . -- ./clean.sh`,
		Args: func(cmd *cobra.Command, words []string) error {
			program := cmd.ArgsLenAtDash()
			names := len(words)
			if program >= 0 {
				names = program
			}
			if names == 1 && (program >= 0 && len(words) > 1 || program < 0 && like != "") || names == 2 && program < 0 && like == "" {
				return nil
			}
			return usagef("schedule set: it takes a name, and either a file with a task, -- and a program, or --like ID; see `%s --help`", cmd.CommandPath())
		},
		RunE: func(cmd *cobra.Command, words []string) error {
			of.Name = words[0]
			r.Missed = missedPolicy(missed)
			if r.Cron == "" {
				return usagef("schedule set: say when with --cron, e.g. --cron '0 2 * * *' for two o'clock each night")
			}
			if r.Zone == "" {
				r.Zone = localZone(a.lookup)
			}
			if _, err := crontab.Parse(r.Cron, r.Zone); err != nil {
				return usagef("%w; see `%s --help`", err, cmd.CommandPath())
			}
			program := cmd.ArgsLenAtDash() >= 0
			if !program {
				if err := a.onlyFlags(cmd, "cron", "zone", "missed", "paused", "project", "like", "exclude", "include", "no-ignore"); err != nil {
					return err
				}
			}
			c, err := a.client()
			if err != nil {
				return err
			}
			defer c.Close()
			switch {
			case program:
				conf.Name, conf.Args = words[1], words[2:]
				r.Spec, err = programOf(cmd.Context(), a, c, &f, conf)
			case like != "":
				r.Spec, err = specLike(cmd.Context(), c, like)
			default:
				r.Spec, err = specIn(cmd.Context(), a, c, &f.ship, words[1])
			}
			if err != nil {
				return err
			}
			return setSchedule(cmd.Context(), a, c, of, r)
		},
	}
	flags := cmd.Flags()
	flags.StringVar(&r.Cron, "cron", "", "`LINE` of a crontab, e.g. '0 2 * * *' for two o'clock each night")
	flags.StringVar(&r.Zone, "zone", "", "time `ZONE` whose clock that is, e.g. Europe/Berlin (default that of this machine)")
	flags.StringVar(&missed, "missed", "once", "what becomes of times at which the mesh was not there: `WORD` is once (one task for all of them), skip or all (one for each)")
	flags.BoolVar(&r.Paused, "paused", false, "submit nothing until it is resumed")
	flags.StringVar(&like, "like", "", "submit what the task with this `ID` was")
	bindProject(flags, &of)
	f.bind(flags)
	f.bindFiles(flags)
	for _, once := range []string{"after", "after-when", "start-after", "deadline"} { // they are for one task, and refused
		_ = flags.MarkHidden(once) // it can only fail for a flag that is not there
	}
	flags.BoolVar(&conf.Shell, "shell", false, "PROG is a script for /bin/sh, which sees ARGS as $1, $2, …")
	flags.StringVar(&conf.Dir, "dir", "", "`DIRECTORY` of the worker to run it in (default one of its own)")
	return cmd
}

// missedPolicy is what becomes of missed times, as people write it.
func missedPolicy(word string) labmesh.MissedPolicy {
	if word == "once" {
		return labmesh.MissedOnce
	}
	return labmesh.MissedPolicy(word)
}

// onlyFlags refuses flags that say what a task is, where something else says it.
func (a *app) onlyFlags(cmd *cobra.Command, may ...string) (err error) {
	cmd.LocalFlags().VisitAll(func(f *pflag.Flag) {
		if _, standing := a.lookup(cli.EnvName(f.Name)); f.Changed && !standing && !slices.Contains(may, f.Name) {
			err = usagef("--%s describes a program that follows --: write it into the task", f.Name)
		}
	})
	return err
}

// programOf is the task that runs a program, as `labmesh run` submits it.
func programOf(ctx context.Context, a *app, c *client.Client, f *taskFlags, conf labmesh.CustomConfig) (labmesh.Spec, error) {
	if err := f.ship.check(f.bundle); err != nil {
		return labmesh.Spec{}, err
	}
	if f.bundle == "" && !conf.Shell {
		conf.Name = here(conf.Name)
	}
	spec, err := f.spec(labmesh.Custom, conf, a.lookup)
	if err != nil || f.bundle == "" {
		return spec, err
	}
	b, err := f.ship.bundleOf(ctx, a, c, f.bundle, 1)
	b.give(&spec)
	return spec, err
}

// specIn is the one task of a file.
func specIn(ctx context.Context, a *app, c *client.Client, ship *shipping, file string) (labmesh.Spec, error) {
	tasks, err := readSpecs(a, file)
	switch {
	case err != nil:
		return labmesh.Spec{}, err
	case len(tasks) != 1 || tasks[0].ForEach != "":
		return labmesh.Spec{}, usagef("%s: it holds several tasks, and a schedule submits one", file)
	}
	specs := []labmesh.Spec{tasks[0].Spec}
	err = ship.uploadAll(ctx, a, c, specs)
	return specs[0], err
}

// submitScheduled sets the schedules of a file whose tasks say when they are to be submitted. A schedule is called as its task.
func submitScheduled(ctx context.Context, a *app, tasks []taskfile.Task, ship *shipping) error {
	specs := make([]labmesh.Spec, len(tasks))
	for i, t := range tasks {
		if t.When == nil || t.ForEach != "" || t.Name == "" {
			return usagef("%s: where one task of a file has a schedule, each has one and a name, and none has for_each", t.Place)
		}
		specs[i] = t.Spec
	}
	c, err := a.client()
	if err != nil {
		return err
	}
	defer c.Close()
	if err := ship.uploadAll(ctx, a, c, specs); err != nil {
		return err
	}
	for i, s := range specs {
		when := tasks[i].When
		r := api.ScheduleRequest{Cron: when.Schedule, Zone: orElse(when.Zone, localZone(a.lookup)), Missed: missedPolicy(when.Missed), Spec: s}
		if err := setSchedule(ctx, a, c, client.OfSchedule{Name: s.Name}, r); err != nil {
			return named(err, s.Name)
		}
	}
	return nil
}

// setSchedule sets a schedule, and says when its next time is.
func setSchedule(ctx context.Context, a *app, c *client.Client, of client.OfSchedule, r api.ScheduleRequest) error {
	reply, err := c.SetSchedule(ctx, of, r)
	switch {
	case err != nil:
		return err
	case a.json:
		return a.printJSON(reply)
	case reply.Next.IsZero():
		_, err = fmt.Fprintf(a.out, "%s: set, and paused: labmesh schedule resume %s\n", of.Name, of.Name)
	default:
		_, err = fmt.Fprintf(a.out, "%s: next at %s, by the clock of %s\n", of.Name, onClock(reply.Next.Time, r.Zone), orElse(r.Zone, "UTC"))
	}
	return err
}

// onClock is a moment as the clock of a time zone shows it.
func onClock(t time.Time, zone string) string {
	in, err := crontab.Zone(zone)
	if err != nil {
		in = time.UTC
	}
	return t.In(in).Format("2006-01-02 15:04")
}

// localZone is the name of this machine's time zone, "" for UTC or where it has none.
func localZone(lookup func(string) (string, bool)) string {
	name, ok := lookup("TZ")
	if name = strings.TrimPrefix(name, ":"); !ok {
		name = zone.System()
	}
	if in, err := crontab.Zone(name); err != nil || in == time.UTC || name == "Etc/UTC" {
		return ""
	}
	return name
}

func newSchedulesCommand(a *app) *cobra.Command {
	return &cobra.Command{
		Use:   "schedules",
		Short: "List the schedules: their next times, and how their newest tasks ended",
		Example: `  labmesh schedules
  labmesh schedules --json`,
		Args: args(cobra.NoArgs, "it takes no arguments"),
		RunE: func(cmd *cobra.Command, _ []string) error {
			return show(cmd.Context(), a, func(ctx context.Context, c *client.Client) ([]api.Schedule, error) { return c.Schedules(ctx) }, func(list []api.Schedule) error {
				if len(list) == 0 {
					a.note("There is none: labmesh schedule set NAME --cron '0 2 * * *' -- PROG ARGS")
					return nil
				}
				return printSchedules(a, list)
			})
		},
	}
}

func printSchedules(a *app, list []api.Schedule) error {
	t := newTable(a.out, "SCHEDULE", "TIMES", "NEXT", "LAST", "TASK")
	for _, s := range list {
		name, next, last := s.Name, onClock(s.Next, s.Zone), "-"
		if s.Project != "" {
			name = s.Project + "/" + name
		}
		if s.Paused {
			next = "paused"
		}
		task := ""
		switch {
		case s.Refused != "":
			last, task = "not submitted "+ago(a.now(), s.Last), s.Refused
		case s.Task != "":
			last, task = string(s.Status)+" "+ago(a.now(), s.Last), a.taskID(s.Task)
		}
		t.row(name, strings.TrimSpace(s.Cron+" "+s.Zone), next, last, task)
	}
	return t.flush()
}
