package main

import (
	"cmp"
	"context"
	"io"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/dustin/go-humanize/english"

	"github.com/labmesh/labmesh"
	"github.com/labmesh/labmesh/api"
	"github.com/labmesh/labmesh/client"
)

// Waits of who looks for what machines install for a suite.
const (
	installsFirst = 1500 * time.Millisecond // a suite that begins sooner has nothing to wait for
	installsMax   = 10 * time.Second        // between two looks, at last
	installsTasks = 32                      // of the suite, at most
	installsBytes = 4 << 10                 // of what one prints: what is said of an installation comes first
	installsNamed = 3                       // of the machines that say the same
)

// installTeller passes on what the machines of a suite say of what they install for it.
type installTeller struct {
	c     *client.Client
	suite string
	note  func(format string, args ...any)

	told       map[string]bool
	installing bool // a machine was at it when it looked last
	over       bool
}

// tellInstalls does so for as long as they install. What it returns ends and joins that, with a last look where more was
// to come, or the suite has failed: a package that was not installed may be why.
func tellInstalls(ctx context.Context, c *client.Client, suite string, note func(format string, args ...any)) (stop func(failed bool)) {
	t := &installTeller{c: c, suite: suite, note: note, told: map[string]bool{}}
	looking, cancel := context.WithCancel(ctx)
	var telling sync.WaitGroup
	telling.Go(func() {
		for wait := installsFirst; !t.over; wait = min(2*wait, installsMax) {
			select {
			case <-time.After(wait):
				t.look(looking)
			case <-looking.Done():
				return
			}
		}
	})
	return func(failed bool) {
		cancel()
		if telling.Wait(); t.installing || failed && !t.over {
			last, cancel := context.WithTimeout(ctx, installsFirst)
			defer cancel()
			t.look(last)
		}
	}
}

// look tells what is new.
func (t *installTeller) look(ctx context.Context) {
	list, err := t.c.Tasks(ctx, client.TaskQuery{Text: labmesh.SuiteTaskPrefix + t.suite, Type: labmesh.Test, Limit: installsTasks})
	if err != nil {
		return
	}
	installing, begun := false, false
	var news []string
	on := map[string][]labmesh.WorkerID{}
	for _, task := range list.Tasks {
		if task.Status == labmesh.Pending || task.Status == labmesh.Assigned {
			continue
		}
		lines := installLines(ctx, t.c, task.ID)
		if task.Status == labmesh.Running && len(lines) == 1 { // which says that it begins
			installing = true
		} else {
			begun = true
		}
		for _, line := range lines {
			if key := string(task.Worker) + line; !t.told[key] {
				t.told[key] = true
				if on[line] = append(on[line], labmesh.WorkerID(task.Worker)); len(on[line]) == 1 {
					news = append(news, line)
				}
			}
		}
	}
	for _, line := range news {
		t.note("labmesh: on %s: %s", printable(t.machines(ctx, on[line])), printable(line))
	}
	if ctx.Err() == nil { // else it has not read all
		t.installing, t.over = installing, begun && !installing
	}
}

// machines names some of the machines of workers, and counts the others.
func (t *installTeller) machines(ctx context.Context, ids []labmesh.WorkerID) string {
	workers, _ := t.c.Workers(ctx) // without them ids will do
	names := make([]string, len(ids))
	for i, id := range ids {
		names[i] = string(id)
		if at := slices.IndexFunc(workers, func(w api.WorkerSummary) bool { return w.ID == id }); at >= 0 {
			names[i] = cmp.Or(workers[at].Hostname, names[i])
		}
	}
	slices.Sort(names)
	if names = slices.Compact(names); len(names) > installsNamed+1 {
		names = append(names[:installsNamed], english.Plural(len(names)-installsNamed, "other", ""))
	}
	return english.WordSeries(names, "and")
}

// installLines are the lines that a worker wrote before a task's program printed something.
func installLines(ctx context.Context, c *client.Client, id labmesh.TaskID) (lines []string) {
	r, err := c.Logs(ctx, id, client.LogQuery{Stream: client.Stderr})
	if err != nil {
		return nil
	}
	defer r.Close()
	text, _ := io.ReadAll(io.LimitReader(r, installsBytes)) // what there is
	for line := range strings.Lines(string(text)) {
		said, ours := strings.CutPrefix(strings.TrimSpace(line), "[labmesh: ")
		if !ours || !strings.HasSuffix(said, "]") { // as the many lines of a tool, which the error sums up
			break
		}
		lines = append(lines, strings.TrimSuffix(said, "]"))
	}
	return lines
}
