package main

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/labmesh/labmesh"
	"github.com/labmesh/labmesh/client"
	"github.com/labmesh/labmesh/taskfile"
)

func newSubmitCommand(a *app) *cobra.Command {
	var file, table string
	var ship shipping
	var wait, dry bool
	var timeout time.Duration
	var told summaryFlags
	cmd := &cobra.Command{
		Use:   "submit [-f] FILE|-",
		Short: "Submit tasks from a file: JSON, JSON Lines or YAML",
		Long: `Submit tasks from a file or stdin: one task, a list of them, JSON Lines, or YAML
documents. Either all are good or none is submitted. Prints their ids in the order
of the file, one a line. A task's bundle may be the id of one that was uploaded, or a
directory, as seen from the file (from here for stdin): it is uploaded first. A task
with the field for_each stands for one task for each worker, device, gpu.name or tag.KEY
that there is just now; which are left out, and why, goes to stderr.

A task with a matrix, such as matrix: {lr: [0.1, 0.01], seed: {from: 1, to: 50}}, is a sweep: a
task for each combination, in which {lr} stands for the value. It prints the id of the sweep.

With --each-row TABLE.csv the file is a template: it makes a task for each row, in
which {column} stands for the cell, as text, and {{column}} for {column}. --dry-run
prints the tasks and submits nothing.

With --wait it follows them all, exits with 1 when any did not complete, and with 124
when --timeout passes first; the tasks then go on.`,
		Example: `  echo '{"type":"custom","config":{"name":"echo","args":["hello"]}}' | labmesh submit --wait
  printf 'type: custom\nconfig: {name: sleep, args: ["1"]}\n' | labmesh submit
  printf 'type: benchmark\nfor_each: gpu.name\nconfig: {model: bert-base-uncased, precision: fp16}\n' | labmesh submit
  labmesh submit --each-row runs.csv task.yaml --wait
  for i in 1 2 3; do echo '{"type":"custom","config":{"name":"true"}}'; done | labmesh submit -f - --wait --timeout 1m`,
		Args: args(cobra.MaximumNArgs(1), "it takes one file at most, - for stdin"),
		RunE: func(cmd *cobra.Command, files []string) error {
			if len(files) > 0 {
				if cmd.Flags().Changed("file") {
					return usagef("name the file once: %s or -f %s", files[0], file)
				}
				file = files[0]
			}
			if timeout < 0 || timeout > 0 && !wait {
				return usagef("--timeout %s: it bounds the wait of --wait", timeout)
			}
			if told != (summaryFlags{}) && !wait {
				return usagef("--summary and --html: they sum up how tasks ended, so they need --wait")
			}
			if wait && !dry {
				a.escapeCommands()
			}
			tasks, err := readTasks(a, file, table)
			if err == nil && slices.ContainsFunc(tasks, func(t taskfile.Task) bool { return t.Matrix != nil }) {
				if told != (summaryFlags{}) {
					return usagef("--summary and --html: they are not for sweeps; `labmesh results SWEEP` has the table of one")
				}
				return submitMatrix(cmd.Context(), a, file, tasks, &ship, dry, wait, timeout)
			}
			if err == nil && !dry && slices.ContainsFunc(tasks, func(t taskfile.Task) bool { return t.When != nil }) {
				return submitScheduled(cmd.Context(), a, tasks, &ship)
			}
			switch {
			case err != nil:
				return err
			case dry:
				return printDry(a, tasks)
			}
			c, err := a.client()
			if err != nil {
				return err
			}
			defer c.Close()
			specs, err := expandAll(cmd.Context(), a, c, tasks)
			if err != nil {
				return err
			}
			a.noteLimitsOf(cmd.Context(), c, specs)
			if err := ship.uploadAll(cmd.Context(), a, c, specs); err != nil {
				return err
			}
			return blame(submitAndTell(cmd.Context(), a, c, specs, &ship, wait, timeout, &told), file, tasks, specs)
		},
	}
	flags := cmd.Flags()
	flags.StringVarP(&file, "file", "f", "-", "the `FILE` with the tasks; - is stdin")
	flags.StringVar(&table, "each-row", "", "make the tasks for each row of this table, a CSV `FILE` with the names of its columns on top")
	flags.BoolVar(&dry, "dry-run", false, "print the tasks, a line of JSON each, and submit nothing")
	ship.bind(flags)
	flags.BoolVar(&wait, "wait", false, "wait until all have ended")
	told.bind(flags)
	flags.DurationVar(&timeout, "timeout", 0, "with --wait, wait no longer than this (default for ever)")
	return cmd
}

// blame names the place in a file of what the mesh refused of its tasks.
func blame(err error, file string, tasks []taskfile.Task, specs []labmesh.Spec) error {
	var refused *labmesh.Error
	if !errors.As(err, &refused) || refused.Field == "" || len(tasks) != len(specs) { // where one stands for many, they are no longer told apart
		return err
	}
	i, field := 0, refused.Field
	if n, _ := fmt.Sscanf(field, "tasks[%d]", &i); n == 1 {
		_, field, _ = strings.Cut(field, "].")
	}
	if i >= len(tasks) || field == "" || i == 0 && len(tasks) > 1 && field == refused.Field {
		return err
	}
	at := strings.TrimSuffix(refused.Field, field)
	own := labmesh.Error{Reason: refused.Reason, Field: field, Message: strings.TrimPrefix(refused.Message, at)}
	if file == "-" {
		file = "stdin"
	}
	return fmt.Errorf("%s: %w", file, tasks[i].Blame(&own))
}

// submitAll submits specs, prints their ids and, if asked, waits for their end.
func submitAll(ctx context.Context, a *app, c *client.Client, specs []labmesh.Spec, sent *shipping, wait bool, timeout time.Duration) error {
	return submitAndTell(ctx, a, c, specs, sent, wait, timeout, &summaryFlags{})
}

// submitAndTell is submitAll with a summary of what ended.
func submitAndTell(ctx context.Context, a *app, c *client.Client, specs []labmesh.Spec, sent *shipping, wait bool, timeout time.Duration, told *summaryFlags) error {
	var watch *client.Watch
	if wait {
		watch = c.Watch(ctx)
		defer watch.Close()
	}
	reply, err := submitSpecs(ctx, a, c, specs)
	if !a.json || !wait {
		if perr := printIDs(a, reply.IDs); perr != nil && err == nil {
			err = perr
		}
	}
	if err != nil {
		if n := len(reply.IDs); n > 0 {
			return fmt.Errorf("%d of %d tasks were submitted, then: %w", n, len(specs), err)
		}
		return err
	}
	check := reply.Created < len(specs)
	if check {
		a.note("%d of %d tasks were there already, by their id or idempotency key, and are not run again.", len(specs)-reply.Created, len(specs))
	}
	if !wait {
		return nil
	}
	verdicts, err := awaitTasks(ctx, a, watch, reply.IDs, check, timeout, "tasks")
	if a.json {
		if perr := a.printJSON(inOrder(reply.IDs, verdicts)); perr != nil && err == nil {
			err = perr
		}
	}
	if err != nil {
		return err
	}
	verdict := sumUp(a, reply.IDs, verdicts)
	if told.wanted(a) {
		told.write(a, runOfTasks(inOrder(reply.IDs, verdicts)), ".")
	}
	var failed []labmesh.TaskID
	for _, v := range inOrder(reply.IDs, verdicts) {
		if !v.OK() {
			failed = append(failed, v.ID)
		}
	}
	sent.noteMissingOf(ctx, a, c, failed, func(id labmesh.TaskID) string { return specs[slices.Index(reply.IDs, id)].Bundle })
	return verdict
}

func printIDs(a *app, ids []labmesh.TaskID) error {
	if a.json {
		if ids == nil {
			ids = []labmesh.TaskID{}
		}
		return a.printJSON(map[string]any{"task_ids": ids})
	}
	var b strings.Builder
	for _, id := range ids {
		b.WriteString(string(id))
		b.WriteByte('\n')
	}
	_, err := fmt.Fprint(a.out, b.String())
	return err
}

// awaitTasks waits until all of ids have ended, with a bar on a terminal.
func awaitTasks(ctx context.Context, a *app, w *client.Watch, ids []labmesh.TaskID, check bool, timeout time.Duration, what string) (map[labmesh.TaskID]client.Verdict, error) {
	wait := ctx
	if timeout > 0 {
		var cancel context.CancelFunc
		wait, cancel = context.WithTimeout(ctx, timeout)
		defer cancel()
	}
	verdicts := make(map[labmesh.TaskID]client.Verdict, len(ids))
	bar := newProgress(a, len(ids), what)
	err := w.Wait(wait, ids, check, func(v client.Verdict) {
		verdicts[v.ID] = v
		bar.one(v.OK(), what)
	})
	bar.end()
	if err != nil && wait.Err() != nil && ctx.Err() == nil {
		return verdicts, exitError{exitTimedOut, fmt.Sprintf("%d of %d %s have not ended within %s; they go on", len(ids)-len(verdicts), len(ids), what, timeout)}
	}
	if err != nil && ctx.Err() != nil {
		return verdicts, exitError{exitInterrupted, fmt.Sprintf("stopped waiting: %d of %d %s go on", len(ids)-len(verdicts), len(ids), what)}
	}
	return verdicts, err
}

// failuresShown bounds how many failures are named one by one.
const failuresShown = 20

// sumUp says on stderr how the tasks ended; it is an error when any did not complete.
func sumUp(a *app, ids []labmesh.TaskID, verdicts map[labmesh.TaskID]client.Verdict) error {
	counts := map[labmesh.Phase]int{}
	shown := 0
	for _, v := range inOrder(ids, verdicts) {
		counts[v.Status]++
		if v.OK() {
			continue
		}
		if shown++; shown <= failuresShown {
			a.note("%s %s: %s", v.ID, a.paint(a.err, phaseColour(v.Status), string(v.Status)), printable(orElse(v.Error, "no reason was given")))
		}
	}
	if shown > failuresShown {
		a.note("… and %d more: `labmesh tasks --status failed`", shown-failuresShown)
	}
	var parts []string
	for _, p := range labmesh.Phases() {
		if counts[p] > 0 {
			parts = append(parts, fmt.Sprintf("%d %s", counts[p], p))
		}
	}
	a.note("%s", strings.Join(parts, ", "))
	if shown > 0 {
		return exitError{exitFailed, ""}
	}
	return nil
}

// inOrder is the verdicts in the order of ids, each once.
func inOrder(ids []labmesh.TaskID, verdicts map[labmesh.TaskID]client.Verdict) []client.Verdict {
	list := make([]client.Verdict, 0, len(verdicts))
	seen := make(map[labmesh.TaskID]bool, len(ids))
	for _, id := range ids {
		if v, ok := verdicts[id]; ok && !seen[id] {
			seen[id] = true
			list = append(list, v)
		}
	}
	return list
}
