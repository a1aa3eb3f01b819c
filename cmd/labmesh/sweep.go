package main

import (
	"bufio"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"path/filepath"
	"regexp"
	"strings"
	"time"

	"github.com/dustin/go-humanize/english"
	"github.com/spf13/cobra"

	"github.com/labmesh/labmesh"
	"github.com/labmesh/labmesh/api"
	"github.com/labmesh/labmesh/client"
	"github.com/labmesh/labmesh/sweep"
	"github.com/labmesh/labmesh/taskfile"
)

// sweepCommands submit many tasks that differ in some values, and show what came of them.
func sweepCommands(a *app) []*cobra.Command {
	return []*cobra.Command{newSweepCommand(a), newResultsCommand(a)}
}

func newSweepCommand(a *app) *cobra.Command {
	var f taskFlags
	var conf labmesh.CustomConfig
	var sets []string
	var detach bool
	cmd := &cobra.Command{
		Use:   "sweep --set NAME=VALUES… [flags] -- PROG ARGS…",
		Short: "Run a program once for each combination of values",
		Long: `Run a program for each combination of some values, in parallel on all workers. In ARGS, --env,
--label and --artifact {NAME} stands for a value, and {{text}} for {text}. VALUES are separated by
commas, or a range: 1..50, or 0..1..0.25 with a step.

It waits until all have ended, and exits with 1 if any did not complete. Ctrl-C cancels the
sweep. What each run reports, in its result.json or as a line of JSON, is in labmesh results.
A matrix with include and exclude goes into a file: labmesh submit.`,
		Example: `  labmesh sweep --set lr=0.1,0.01 --set seed=1..50 -- python3 train.py --lr {lr} --seed {seed}
  labmesh sweep --set n=1..3 --shell -- 'echo "{\"square\": $(({n} * {n}))}"'
  labmesh sweep --bundle . --gpus 1 --name resnet --detach --set depth=18,34,50 -- python3 train.py {depth}
  labmesh sweep list
  labmesh sweep cancel resnet`,
		RunE: func(cmd *cobra.Command, words []string) error {
			if len(words) == 0 || len(sets) == 0 {
				return usagef("it takes values and a program, e.g. labmesh sweep --set seed=1..50 -- python3 train.py --seed {seed}")
			}
			conf.Name, conf.Args = words[0], words[1:]
			if err := f.ship.check(f.bundle); err != nil {
				return err
			}
			if f.bundle != "" {
				if err := checkBundle(f.bundle); err != nil {
					return err
				}
			} else if !conf.Shell {
				conf.Name = here(conf.Name)
			}
			spec, err := f.spec(labmesh.Custom, conf, a.lookup)
			if err != nil {
				return err
			}
			matrix, err := matrixOf(sets)
			if err != nil {
				return err
			}
			s := sweeping{name: orElse(f.name, nameOf(words)), matrix: matrix, ship: &f.ship, bundle: f.bundle}
			if s.template, err = json.Marshal(spec); err != nil {
				return err
			}
			if err := s.check(a, "the command"); err != nil {
				return usageError{err}
			}
			return s.run(cmd.Context(), a, !detach, 0)
		},
	}
	flags := cmd.Flags()
	flags.SetInterspersed(false) // what follows PROG is the program's
	flags.StringArrayVar(&sets, "set", nil, "`NAME=VALUES` for which it runs, e.g. lr=0.1,0.01 or seed=1..50 (repeatable)")
	f.bind(flags)
	f.bindFiles(flags)
	flags.BoolVar(&conf.Shell, "shell", false, "PROG is a script for /bin/sh, which sees ARGS as $1, $2, …")
	flags.StringVar(&conf.Dir, "dir", "", "`DIRECTORY` of the worker to run it in (default one of its own)")
	flags.BoolVar(&detach, "detach", false, "print the sweep's id and do not wait")
	cmd.AddCommand(newSweepListCommand(a), newSweepCancelCommand(a))
	return cmd
}

func newSweepListCommand(a *app) *cobra.Command {
	return &cobra.Command{
		Use:     "list",
		Short:   "List the sweeps that are under way, and the newest that are over",
		Example: "  labmesh sweep list\n  labmesh sweep list --json",
		Args:    args(cobra.NoArgs, "it takes no arguments"),
		RunE: func(cmd *cobra.Command, _ []string) error {
			return show(cmd.Context(), a, func(ctx context.Context, c *client.Client) ([]labmesh.Sweep, error) { return c.Sweeps(ctx) }, func(list []labmesh.Sweep) error {
				t := newTable(a.out, "NAME", "CELLS", "DONE", "FAILED", "STATUS", "SUBMITTED", "SWEEP")
				for _, s := range list {
					status := "under way"
					switch {
					case s.Stopped != "" && s.Live > 0:
						status = "stopping"
					case s.Stopped != "":
						status = "stopped"
					case s.Over():
						status = "over"
					}
					t.row(s.Name, s.Cells, s.Made-s.Live, s.Ended.Failed+s.Ended.TimedOut, status, ago(a.now(), s.Created), s.ID)
				}
				return t.flush()
			})
		},
	}
}

func newSweepCancelCommand(a *app) *cobra.Command {
	var reason string
	cmd := &cobra.Command{
		Use:     "cancel NAME…",
		Short:   "Cancel sweeps, by name or id: what runs is stopped, and no more is started",
		Example: "  labmesh sweep cancel resnet\n  labmesh sweep cancel resnet --reason 'the loss is NaN'",
		Args:    args(cobra.MinimumNArgs(1), "it takes names or ids of sweeps (labmesh sweep list)"),
		RunE: func(cmd *cobra.Command, names []string) error {
			return forEach(cmd.Context(), a, names, func(ctx context.Context, c *client.Client, name string) (any, string, error) {
				reply, err := c.CancelSweep(ctx, name, reason)
				return reply, fmt.Sprintf("%s: %s that had not ended", reply.Message, english.Plural(reply.Cancelled, "task", "tasks")), err
			})
		},
	}
	cmd.Flags().StringVar(&reason, "reason", "", "why, for the record")
	return cmd
}

// numbers is a range of them, such as 1..50 or 0..1..0.25.
var numbers = regexp.MustCompile(strings.ReplaceAll(`^(N)\.\.(N)(?:\.\.(N))?$`, "N", `[-+]?[0-9]+(?:\.[0-9]+)?(?:[eE][-+]?[0-9]+)?`))

// matrixOf reads NAME=VALUES words.
func matrixOf(sets []string) (json.RawMessage, error) {
	var names []string
	values := map[string]any{}
	for _, set := range sets {
		name, text, ok := strings.Cut(set, "=")
		if name = strings.TrimSpace(name); !ok || name == "" {
			return nil, usagef("--set %s: it is NAME=VALUES, e.g. lr=0.1,0.01 or seed=1..50", set)
		}
		if values[name] != nil {
			return nil, usagef("--set %s: %s has values already: separate all of them by commas", set, name)
		}
		names = append(names, name)
		list := strings.Split(text, ",")
		for _, one := range list {
			if numbers.MatchString(one) && len(list) > 1 {
				return nil, usagef("--set %s: a range such as %s stands alone: write its numbers down, or put the others into a range too", set, one)
			}
		}
		if m := numbers.FindStringSubmatch(text); m != nil {
			ends := map[string]string{"from": m[1], "to": m[2]}
			if m[3] != "" {
				ends["step"] = m[3]
			}
			values[name] = ends
		} else {
			values[name] = list
		}
	}
	var b strings.Builder
	for i, name := range names {
		field, err := json.Marshal(map[string]any{name: values[name]})
		if err != nil {
			return nil, err
		}
		if i > 0 {
			b.WriteByte(',')
		}
		b.WriteString(strings.TrimSuffix(strings.TrimPrefix(string(field), "{"), "}"))
	}
	return json.RawMessage("{" + b.String() + "}"), nil
}

// nameOf is what a sweep is called after its program: the script, where one is run.
func nameOf(words []string) string {
	for _, w := range words[:min(len(words), 2)] {
		if base := filepath.Base(w); strings.Contains(strings.Trim(base, "."), ".") && !strings.ContainsAny(base, "{} \n") && !strings.HasPrefix(w, "-") {
			return base
		}
	}
	if base := filepath.Base(words[0]); !strings.ContainsAny(base, "{} \n") {
		return base
	}
	return "sweep"
}

// sweeping is a sweep that is to be submitted.
type sweeping struct {
	name             string
	template, matrix json.RawMessage
	bundle           string // a directory here, or an id
	ship             *shipping
	plan             *sweep.Plan
}

// check looks at all values, and says which stand nowhere in what holds the template.
func (s *sweeping) check(a *app, where string) (err error) {
	if s.plan, err = sweep.New(s.name, s.template, s.matrix); err == nil {
		err = s.plan.Check()
	}
	if err != nil {
		return err
	}
	if unused := s.plan.Unused(); len(unused) > 0 {
		a.note("labmesh: %s holds no {%s}: its values differ in their labels alone", where, printable(strings.Join(unused, "}, {")))
	}
	return nil
}

// run submits the sweep and, if asked, waits for its end.
func (s *sweeping) run(ctx context.Context, a *app, wait bool, timeout time.Duration) error {
	c, err := a.client()
	if err != nil {
		return err
	}
	defer c.Close()
	if s.bundle != "" {
		if err := s.send(ctx, a, c); err != nil {
			return err
		}
	}
	ctx, stop := untilGone(ctx)
	defer stop()
	var made api.SweepReply
	err = unhurried(ctx, func(ctx context.Context) (err error) {
		made, err = c.SubmitSweep(ctx, api.SweepRequest{Name: s.name, Template: s.template, Matrix: s.matrix})
		return err
	})
	if reason := labmesh.ReasonOf(err); reason == labmesh.NotFound || reason == labmesh.Conflict {
		return s.asBatch(ctx, a, c, wait, timeout, err)
	}
	if err != nil {
		return err
	}
	if wait {
		failed := func(ctx context.Context, ids []labmesh.TaskID) {
			s.ship.noteMissingOf(ctx, a, c, ids, func(labmesh.TaskID) string { return s.bundle })
		}
		return (&follower{app: a, client: c, id: made.ID, name: made.Name, failed: failed}).follow(ctx, timeout)
	}
	if a.json {
		return a.printJSON(made)
	}
	a.note("%s: %s; labmesh sweep list shows how far it is, labmesh results %s what came of it, labmesh sweep cancel %[3]s ends it", printable(made.Name), english.Plural(made.Cells, "cell", "cells"), shellWord(made.Name))
	_, err = fmt.Fprintln(a.out, made.ID)
	return err
}

// send uploads the bundle, whose id all tasks have.
func (s *sweeping) send(ctx context.Context, a *app, c *client.Client) error {
	b, err := s.ship.bundleOf(ctx, a, c, s.bundle, s.plan.Cells())
	if err != nil {
		return err
	}
	var fields map[string]json.RawMessage
	if err := json.Unmarshal(s.template, &fields); err != nil {
		return err
	}
	s.bundle, fields["bundle"] = b.id, json.RawMessage(`"`+b.id+`"`)
	env := map[string]json.RawMessage{labmesh.TimesVariable: json.RawMessage(`"` + b.times + `"`)}
	if b.times != "" && (fields["env"] == nil || json.Unmarshal(fields["env"], &env) == nil) { // else a value of the matrix stands for all variables
		fields["env"], _ = json.Marshal(env) // its parts are JSON
	}
	if s.template, err = json.Marshal(fields); err != nil {
		return err
	}
	return s.check(a, "the task")
}

// batchCellsMax is how many cells are submitted as tasks where the mesh takes no sweeps yet.
const batchCellsMax = 10_000

// asBatch submits the cells as tasks: an older node knows no sweeps.
func (s *sweeping) asBatch(ctx context.Context, a *app, c *client.Client, wait bool, timeout time.Duration, why error) error {
	if s.plan.Cells() > batchCellsMax {
		return fmt.Errorf("%w; it takes up to %d cells as a batch of tasks until then", why, batchCellsMax)
	}
	specs := make([]labmesh.Spec, s.plan.Cells())
	for i := range specs {
		var err error
		if specs[i], err = s.plan.Task(i); err != nil {
			return err
		}
	}
	return submitAll(ctx, a, c, specs, s.ship, wait, timeout)
}

// submitMatrix submits the task of a file that has a matrix.
func submitMatrix(ctx context.Context, a *app, file string, tasks []taskfile.Task, ship *shipping, dry, wait bool, timeout time.Duration) error {
	where, name := file, strings.TrimSuffix(filepath.Base(file), filepath.Ext(file))
	if file == "-" {
		where, name = "stdin", "sweep"
	}
	if len(tasks) > 1 {
		return usagef("%s: a task with a matrix has a file of its own, and there are %d tasks; nothing was submitted", where, len(tasks))
	}
	t := tasks[0]
	s := sweeping{name: orElse(t.Name, name), template: t.Source, matrix: t.Matrix, bundle: t.Bundle, ship: ship}
	if err := s.check(a, where); err != nil {
		var refused *labmesh.Error
		if errors.As(err, &refused) && refused.Field != "" && err.Error() == refused.Message {
			err = t.Blame(refused)
		}
		return usagef("%s: %w; nothing was submitted", where, err)
	}
	if dry {
		return s.print(a)
	}
	return s.run(ctx, a, wait, timeout)
}

// print prints the tasks as they would be submitted.
func (s *sweeping) print(a *app) error {
	out := bufio.NewWriter(a.out)
	enc := json.NewEncoder(out)
	enc.SetEscapeHTML(false)
	for i := range s.plan.Cells() {
		spec, err := s.plan.Task(i)
		if err == nil {
			err = enc.Encode(spec)
		}
		if err != nil {
			return err
		}
	}
	return out.Flush()
}
