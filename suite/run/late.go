package run

import (
	"fmt"
	"time"

	"github.com/labmesh/labmesh"
)

// overdue is why a suite with so many chunks out is to be given up; "" where it is not. The mesh ends tasks at their times, but a suite
// makes new ones, and has none while no worker fits.
func (f *fleet) overdue(chunks int) string {
	task := &f.link.cfg.Task
	if f.link.cfg.pastDeadline() {
		return "it had not ended at its deadline"
	}
	most := task.QueueTimeout()
	if most > 0 && len(f.usable) == 0 && chunks == 0 && min(time.Since(f.fitted), time.Since(task.StartAfter)) > most {
		return fmt.Sprintf("it has waited longer than its queue timeout of %s: %s", most, f.why)
	}
	return ""
}

// inVain reports whether a chunk has ended as the next one would: what it depends on has failed, or no test has run for all its queue timeout.
func (r *runner) inVain(cause labmesh.Cause, c *task) bool {
	running, _, _ := r.queue.Busy(time.Now())
	waited := cause == labmesh.CauseQueue && running == 0 && len(c.chunk.Cases) > 0 && !c.recalled && r.moved.Before(c.handed)
	return waited || cause == labmesh.CauseDependency
}

func (c *Config) pastDeadline() bool {
	return !c.Task.Deadline.IsZero() && !time.Now().Before(c.Task.Deadline)
}
