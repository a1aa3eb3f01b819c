package run

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/labmesh/labmesh"
	"github.com/labmesh/labmesh/suite"
)

// gather waits for the lists of the other workers, where what is to be done first depends on them all.
func (c *collector) gather(ctx context.Context) {
	cfg, o := c.link.cfg, c.others
	first := &o.lists[0]
	if !cfg.CollectOnly && !cfg.Choice.LastFailed && cfg.Together == "" && cfg.stopsFor(first.Errors) == "" {
		return
	}
	lacking := len(first.Errors) > 0 || slices.ContainsFunc(first.Cases, func(c suite.Case) bool { return c.Marked || c.Skipped != "" })
	for ctx.Err() == nil && c.link.work.Err() == nil && o.awaited(c.overhead, lacking) {
		select {
		case l := <-o.news:
			o.take(l)
		case ev := <-c.link.events:
			c.keep(ev)
		case <-time.After(tickEvery):
			cfg.Show(Progress{Collecting: true, Waiting: o.waits()})
		}
	}
}

// waits says who is waited for, once that takes a while.
func (o *others) waits() string {
	if o.done.IsZero() || len(o.asked) == 0 || time.Since(o.done) < othersLate {
		return ""
	}
	return "for " + o.silent(true) + " to collect the tests"
}

// errors are those of the lists that stand.
func (o *others) errors() []suite.CollectError {
	stand, _ := suite.WeighErrors(o.lists)
	return stand
}

// noteErrors says which workers could not collect what others could, or not in the same way.
func (o *others) noteErrors() {
	stand, excused := suite.WeighErrors(o.lists)
	everywhere := func(e suite.CollectError) bool {
		return !slices.ContainsFunc(o.lists, func(l suite.List) bool { return !l.Fails(e.File) })
	}
	stand = slices.DeleteFunc(stand, everywhere)
	for _, l := range o.lists {
		o.fleet.noteLeaves(l.By, excused[l.By]...)
		if names := l.Ignores(o.lists); len(names) > 0 {
			o.link.cfg.Note("labmesh: pytest on %s ignores %q, so tests may end otherwise there: it is older, or lacks a plugin that --requirements can install", o.fleet.host(l.By), strings.Join(names, ", "))
		}
		own := slices.DeleteFunc(slices.Clone(stand), func(e suite.CollectError) bool { return !l.Fails(e.File) })
		if len(own) > 0 && o.link.cfg.Framework != Go { // there one worker builds what has no tests
			o.link.cfg.Note("labmesh: %s fails to collect %s, and others do not; --tag or --hardware chooses the workers", o.fleet.host(l.By), filesOf(own))
		}
	}
}

// noteUneven says that numbered tests were left to some workers.
func (o *others) noteUneven() {
	if id, by := suite.Uneven(o.lists); id != "" {
		o.link.cfg.Note("labmesh: %s and the like ran where they have most numbers, as on %s: elsewhere a number may mean another parameter. Tests with names of their own, as by ids=, are shared out", id, o.fleet.host(by))
	}
}

// noteMissed says which workers went away before they ran what others skip.
func (o *others) noteMissed(results []suite.Result) {
	missed := map[labmesh.WorkerID]int{}
	for i := range results {
		missed[results[i].Missed]++
	}
	for _, l := range o.lists {
		if n := missed[l.By]; n > 0 && l.By != "" {
			o.link.cfg.Note("labmesh: %s went away, and might have run %d of the skipped tests", o.fleet.host(l.By), n)
		}
	}
}

// noteLeft says which workers lacked something for tests that others ran.
func (o *others) noteLeft(results []suite.Result) {
	left := map[labmesh.WorkerID][]suite.CollectError{}
	for i := range results {
		r := &results[i]
		for _, run := range r.Left {
			if run.Verdict.Bad() && !r.Verdict.Bad() {
				left[run.Worker] = append(left[run.Worker], suite.CollectError{File: r.Case.ID, Message: run.Message})
			}
		}
	}
	for _, id := range slices.Sorted(maps.Keys(left)) {
		o.fleet.noteLeaves(id, left[id]...)
	}
}

// noteLeaves says what a worker leaves to others, and why.
func (f *fleet) noteLeaves(id labmesh.WorkerID, left ...suite.CollectError) {
	reason := "" // a Go test has none where its subtests tell
	for at := 0; at < len(left) && reason == ""; at++ {
		reason = suite.Uncollected(left[at : at+1])[0].Reason
	}
	if len(left) > 0 {
		f.link.cfg.Note("labmesh: %s leaves %s to other workers: %s", f.host(id), filesOf(left), cmp.Or(reason, "it may lack a program"))
	}
}

// filesOf says in a few words what could not be collected.
func filesOf(errors []suite.CollectError) string {
	first := cmp.Or(errors[0].File, "the suite")
	if len(errors) == 1 {
		return first
	}
	return fmt.Sprintf("%s and %d more", first, len(errors)-1)
}

// merge gives the queue the lists that it does not have. One alone tells it nothing new.
func (r *runner) merge() {
	if len(r.others.lists) > 1 {
		for _, l := range r.others.lists {
			r.queue.Listed(l)
		}
	}
	if why := r.cfg.stopsFor(r.others.errors()); why != "" && !r.cfg.CollectOnly && len(r.collector.builders) == 0 {
		r.queue.Stop(why)
	}
}

// stopsFor says why no test is to run after these errors of the collection; "" where they are.
func (c *Config) stopsFor(errors []suite.CollectError) string {
	switch {
	case c.FailFast && len(errors) > 0:
		return "not all could be collected, and --fail-fast was given"
	case c.MaxFail > 0 && len(errors) >= c.MaxFail:
		return fmt.Sprintf("%d could not be collected, and --maxfail=%d was given", len(errors), c.MaxFail)
	}
	return ""
}

// over reports whether there is nothing more to do, nor to be expected: it waits a little for those who have not said which tests they have.
func (r *runner) over() bool {
	switch {
	case !r.queue.Done():
		r.others.done = time.Time{}
		return false
	case r.queue.Stopped() != "":
		return true
	case r.collector.late != nil:
		return false
	}
	n := r.queue.Counts()
	lacking := n.Skipped > 0 || n.Total == 0 || len(r.others.errors()) > 0 ||
		n.Bad > 0 && len(r.others.asked) > 0 && slices.ContainsFunc(r.queue.Results(), suite.Result.Lacks)
	if r.others.awaited(r.collector.overhead, lacking) {
		return false
	}
	if len(r.chunks) > 0 && min(time.Since(r.others.done), time.Since(r.others.heard)) < tickEvery/2 {
		return false // one that has collected the suite says so now, and ends by itself
	}
	if names := r.others.silent(lacking); names != "" {
		r.cfg.Note("labmesh: not waited for: %s, to say which tests are only there; --worker, --hardware or --tag has a suite wait", names)
	}
	return true
}

// notePythons says which version of Python the tests have failed with, where workers have several.
func (o *others) notePythons(results []suite.Result) {
	failed, fine := map[int]labmesh.WorkerID{}, 0
	for _, l := range o.lists {
		there := func(r suite.Run) bool { return r.Verdict.Bad() && r.Worker == l.By }
		if slices.ContainsFunc(results, func(r suite.Result) bool { return r.Bad() && (there(r.Last()) || slices.ContainsFunc(r.Left, there)) }) {
			failed[l.Python()] = l.By
		}
	}
	for _, l := range o.lists {
		if failed[l.Python()] == "" && len(l.Errors) == 0 {
			fine = max(fine, l.Python())
		}
	}
	for minor, by := range failed {
		if len(failed) == 1 && minor > 0 && fine > 0 {
			o.link.cfg.Note("labmesh: tests have failed on %s with Python 3.%d, and another worker has 3.%d: --python VERSION runs all with one", o.fleet.host(by), minor, fine)
		}
	}
}

// noteLacks names a worker on which tests have run without modules or programs that another one has. They may have taken
// another way through the project there.
func (o *others) noteLacks(results []suite.Result) {
	const most = 5
	for _, l := range o.lists {
		ran := func(r suite.Result) bool {
			return (r.Verdict == labmesh.TestPassed || r.Bad()) && r.Last().Worker == l.By
		}
		for _, other := range o.lists {
			if lacks := other.Beyond(&l); len(lacks) > 0 && slices.ContainsFunc(results, ran) {
				help := "--requirements makes workers alike"
				if slices.Contains(o.link.cfg.Programs, lacks[0]) {
					help = "install it there, or choose by --worker or --tag"
				}
				o.link.cfg.Note("labmesh: tests may end otherwise on %s, which lacks %q, than on %s; %s",
					o.fleet.host(l.By), strings.Join(lacks[:min(len(lacks), most)], ", "), o.fleet.host(other.By), help)
				return
			}
		}
	}
}
