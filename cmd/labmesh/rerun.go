package main

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/google/uuid"
	"github.com/spf13/cobra"

	"github.com/labmesh/labmesh"
	"github.com/labmesh/labmesh/api"
	"github.com/labmesh/labmesh/client"
	suiterun "github.com/labmesh/labmesh/suite/run"
)

// rerunLabel names the first of the tasks that are the same.
const rerunLabel = "rerun_of"

func newRerunCommand(a *app) *cobra.Command {
	var failed bool
	var suite string
	var f chosenFlags
	cmd := &cobra.Command{
		Use:   "rerun ID…|--failed",
		Short: "Submit tasks once more, as they were",
		Long: `Submit tasks once more, as they were: the same program on the same files, with the same
needs. The new task has an id of its own, and the label rerun_of=ID names the first. With
--failed those that did not complete are submitted again, unless that was done since and has
not failed too. Prints the ids of the new tasks, one a line.`,
		Example: `  labmesh rerun "$(labmesh run --detach -- echo hello)"
  labmesh rerun --failed --since 1h
  labmesh rerun --failed --name train | xargs labmesh wait`,
		Args: func(cmd *cobra.Command, ids []string) error {
			if failed == (len(ids) > 0) || !failed && (f.any() || suite != "") {
				return usagef("rerun: it takes task ids, or --failed and which; see `%s --help`", cmd.CommandPath())
			}
			return nil
		},
		RunE: a.asks(func(ctx context.Context, c *client.Client, words []string) error {
			ids := make([]labmesh.TaskID, len(words))
			for i, id := range words {
				ids[i] = labmesh.TaskID(id)
			}
			if failed {
				var err error
				if ids, err = failedTasks(ctx, c, &f, suite); err != nil {
					return err
				}
			}
			if len(ids) == 0 {
				a.note("There is none that did not complete.")
				return nil
			}
			var specs []labmesh.Spec
			taken := map[labmesh.TaskID]bool{}
			for _, id := range ids {
				t, err := c.Task(ctx, id)
				if err == nil && t.Group != nil && t.Group.Rank > 0 { // the first submits the others
					t, err = c.Task(ctx, t.Group.ID)
				}
				if err != nil {
					return named(err, string(id))
				}
				if err := nameTests(ctx, c, &t); err != nil {
					return err
				}
				if !taken[t.ID] {
					taken[t.ID], specs = true, append(specs, again(&t))
				}
			}
			reply, err := submitSpecs(ctx, a, c, specs)
			if err != nil {
				return err
			}
			return printIDs(a, reply.IDs)
		}),
	}
	flags := cmd.Flags()
	flags.BoolVar(&failed, "failed", false, "those that failed or timed out")
	flags.StringVar(&suite, "suite", "", "with --failed, the parts of the test suite with this `ID` in place of whole suites")
	f.bind(flags)
	return cmd
}

// nameTests has a part of a suite name the tests that it ran.
func nameTests(ctx context.Context, c *client.Client, t *api.TaskDetail) (err error) {
	if t.Kind != labmesh.Test || !strings.HasPrefix(string(t.ID), api.SuiteTaskPrefix) {
		return nil
	}
	t.Config, err = suiterun.Again(t.ID, t.Config, func(id string) (*suiterun.Report, error) {
		whole, err := c.Task(ctx, labmesh.TaskID(api.SuiteTaskPrefix+id))
		if err != nil {
			return nil, err
		}
		if !whole.Status.Final() {
			return nil, errors.New("its suite has not ended")
		}
		return suiteReportOf(ctx, c, whole)
	})
	if err != nil {
		return exitError{exitFailed, fmt.Sprintf("%s cannot run again by itself: %v; `labmesh test --last-failed` runs what has failed", t.ID, err)}
	}
	return nil
}

// again is a task that does what t did.
func again(t *api.TaskDetail) labmesh.Spec {
	s := specOf(t)
	first := orElse(s.Labels[rerunLabel], string(t.ID))
	if s.Labels = maps.Clone(s.Labels); s.Labels == nil {
		s.Labels = map[string]string{}
	}
	s.Labels[rerunLabel] = first
	return *s.Again(uuid.NewString())
}

// specOf is what t was asked to do. What held for the one time is left out: its id and key, when it was to start and end,
// what it waited for, and who was attached to it.
func specOf(t *api.TaskDetail) labmesh.Spec {
	s := labmesh.Spec{
		Kind: t.Kind, Name: string(t.Name), Priority: t.Priority, Config: t.Config, Requirements: t.Requirements, Labels: t.Labels,
		Env: t.Env, Secrets: t.Secrets, Bundle: t.Bundle, Artifacts: t.Artifacts, Limits: t.Limits, OnDisconnect: t.OnDisconnect,
		TimeoutSeconds: t.TimeoutSeconds, QueueTimeoutSeconds: t.QueueTimeoutSeconds, MaxAttempts: t.MaxAttempts, Retry: t.Retry,
		Preemptible: t.Preemptible, Environment: t.Environment,
	}
	s.Requirements.NoSlot = false // the mesh sets it
	return s
}

// specLike is what a task was asked to do.
func specLike(ctx context.Context, c *client.Client, id string) (labmesh.Spec, error) {
	t, err := c.Task(ctx, labmesh.TaskID(id))
	if err != nil {
		return labmesh.Spec{}, named(err, id)
	}
	err = nameTests(ctx, c, &t)
	return specOf(&t), err
}

// failedTasks are those that did not complete and are wanted: of tasks that are the same the newest counts. The parts of a suite
// are left to the suite, unless it is named.
func failedTasks(ctx context.Context, c *client.Client, f *chosenFlags, suite string) (ids []labmesh.TaskID, err error) {
	var list []api.Task
	for _, label := range []string{labmesh.SuiteLabel, labmesh.SuiteIDLabel} {
		chosen := *f
		if suite != "" {
			chosen.labels = append(slices.Clone(f.labels), label+"="+strings.TrimPrefix(suite, api.SuiteTaskPrefix))
		}
		if list, err = chosen.tasks(ctx, c, client.TaskQuery{}); err != nil || len(list) > 0 || suite == "" {
			break
		}
	}
	newest := map[string]int{}
	for i, t := range list {
		newest[orElse(t.Labels[rerunLabel], string(t.ID))] = i
	}
	for i, t := range list {
		first := orElse(t.Labels[rerunLabel], string(t.ID))
		if suite == "" && t.Kind == labmesh.Test && strings.HasPrefix(first, api.SuiteTaskPrefix) {
			continue
		}
		if newest[first] == i && (t.Status == labmesh.Failed || t.Status == labmesh.TimedOut) {
			ids = append(ids, t.ID)
		}
	}
	return ids, err
}
