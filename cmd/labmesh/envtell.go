package main

import (
	"context"
	"io"
	"strings"
	"sync"
	"time"

	"github.com/labmesh/labmesh"
	"github.com/labmesh/labmesh/client"
)

// Waits of who looks for what machines install for a suite.
const (
	installsFirst = 1500 * time.Millisecond // a suite that begins sooner has nothing to wait for
	installsMax   = 10 * time.Second        // between two looks, at last
	installsTasks = 32                      // of the suite, at most
	installsBytes = 4 << 10                 // of what one prints: what is said of an installation comes first
)

// tellInstalls passes on what the machines of a suite say of what they install for it, for as long as they do. What it
// returns ends and joins that.
func tellInstalls(ctx context.Context, c *client.Client, suite string, note func(format string, args ...any)) (stop func()) {
	ctx, cancel := context.WithCancel(ctx)
	var telling sync.WaitGroup
	telling.Go(func() {
		told := map[string]bool{}
		for wait := installsFirst; ; wait = min(2*wait, installsMax) {
			select {
			case <-time.After(wait):
			case <-ctx.Done():
				return
			}
			list, err := c.Tasks(ctx, client.TaskQuery{Text: labmesh.SuiteTaskPrefix + suite, Type: labmesh.Test, Limit: installsTasks})
			if err != nil || len(list.Tasks) == 0 {
				continue
			}
			installing, begun := false, false
			for _, t := range list.Tasks {
				if t.Status == labmesh.Pending || t.Status == labmesh.Assigned {
					continue
				}
				lines := installLines(ctx, c, t.ID)
				if t.Status == labmesh.Running && len(lines) == 1 { // which says that it begins
					installing = true
				} else {
					begun = true
				}
				for _, line := range lines {
					if key := string(t.Worker) + line; !told[key] {
						told[key] = true
						note("labmesh: on %s: %s", printable(string(t.Worker)), printable(line))
					}
				}
			}
			if begun && !installing {
				return
			}
		}
	})
	return func() { cancel(); telling.Wait() }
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
		if !ours {
			break
		}
		lines = append(lines, strings.TrimSuffix(said, "]"))
	}
	return lines
}
