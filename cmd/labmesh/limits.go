package main

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/dustin/go-humanize/english"
	"github.com/spf13/cobra"

	"github.com/labmesh/labmesh"
	"github.com/labmesh/labmesh/api"
	"github.com/labmesh/labmesh/client"
	"github.com/labmesh/labmesh/process/cgroup"
)

// unheldShown bounds how many machines are named that hold no limits.
const unheldShown = 3

// limitOf is what a limit is called in flags, for people, and in expressions.
var limitOf = map[string]struct{ flag, word, name string }{
	cgroup.Memory: {"memory-limit", "memory", "limits.memory"},
	cgroup.Pids:   {"pids-limit", "processes", "limits.pids"},
	cgroup.CPU:    {"cpu-limit", "processor time", "limits.cpus"},
}

// asks lists the controllers that hold l.
func asks(l *labmesh.Limits) (controllers []string) {
	if l == nil {
		return nil
	}
	for c, asked := range map[string]bool{cgroup.Memory: l.MemoryGB > 0, cgroup.Pids: l.Pids > 0, cgroup.CPU: l.CPUs > 0} {
		if asked {
			controllers = append(controllers, c)
		}
	}
	slices.Sort(controllers)
	return controllers
}

// strictly has a task wait for a worker that holds it to its limits.
func strictly(s *labmesh.Spec) {
	var terms []string
	if s.Requirements.Where != "" {
		terms = append(terms, "("+s.Requirements.Where+")")
	}
	for _, c := range asks(s.Limits) {
		terms = append(terms, limitOf[c].name)
	}
	s.Requirements.Where = strings.Join(terms, " and ")
}

// noteLimits says on stderr, before a task that flags describe is submitted, where nothing would hold it to its limits.
func (a *app) noteLimits(cmd *cobra.Command) {
	flags := cmd.Flags()
	if strict, err := flags.GetBool(strictFlag); err != nil || strict { // the command submits nothing, or it waits for a machine that can
		return
	}
	var asked []string
	for _, c := range cgroup.Controllers() {
		if f := flags.Lookup(limitOf[c].flag); f != nil && f.Changed {
			asked = append(asked, c)
		}
	}
	worker, _ := flags.GetString("worker")
	if len(asked) == 0 {
		return
	}
	if c, err := a.client(); err == nil { // else the command says that there is no node
		defer c.Close()
		a.noteUnheld(cmd.Context(), c, asked, labmesh.WorkerID(worker), "--"+strictFlag+" waits")
	}
}

// noteLimitsOf is [app.noteLimits] for tasks of a file.
func (a *app) noteLimitsOf(ctx context.Context, c *client.Client, specs []labmesh.Spec) {
	var asked []string
	for i := range specs {
		for _, name := range asks(specs[i].Limits) {
			if !slices.Contains(asked, name) && !strings.Contains(specs[i].Requirements.Where, limitOf[name].name) {
				asked = append(asked, name)
			}
		}
	}
	if len(asked) > 0 {
		a.noteUnheld(ctx, c, asked, "", "where: "+limitOf[asked[0]].name+" in its requirements waits")
	}
}

// noteUnheld says on stderr which machines cannot hold a task to limits, or how many: of all, or of the one that it is for.
func (a *app) noteUnheld(ctx context.Context, c *client.Client, asked []string, only labmesh.WorkerID, strict string) {
	workers, err := c.Workers(ctx)
	if err != nil {
		return // the submit meets the same, and says so
	}
	missing, there := unheld(workers, asked, only)
	if len(missing) == 0 {
		return
	}
	var words, hosts []string
	for _, name := range cgroup.Controllers() {
		if slices.Contains(asked, name) && slices.ContainsFunc(missing, func(w *api.WorkerSummary) bool { return !slices.Contains(w.Capabilities.Limits, name) }) {
			words = append(words, limitOf[name].word)
		}
	}
	for _, w := range missing {
		hosts = append(hosts, printable(orElse(w.Hostname, string(w.ID))))
	}
	on := "on " + english.OxfordWordSeries(hosts, "and")
	if len(hosts) > unheldShown {
		on = fmt.Sprintf("on %d of %d machines", len(hosts), there)
	}
	help := strict + " for a machine that can"
	if len(missing) == there {
		help = "labmesh doctor there says why"
	}
	a.note("labmesh: nothing holds a task to its limit on %s %s: it may take more; %s", english.WordSeries(words, "and"), on, help)
}

// unheld are the workers that say that they cannot hold a task to all limits that are asked for, of those that are there.
func unheld(workers []api.WorkerSummary, asked []string, only labmesh.WorkerID) (missing []*api.WorkerSummary, there int) {
	for i := range workers {
		w := &workers[i]
		if w.Status == string(labmesh.WorkerOffline) || only != "" && w.ID != only {
			continue
		}
		there++
		if held := w.Capabilities.Limits; held != nil && slices.ContainsFunc(asked, func(c string) bool { return !slices.Contains(held, c) }) {
			missing = append(missing, w)
		}
	}
	return missing, there
}
