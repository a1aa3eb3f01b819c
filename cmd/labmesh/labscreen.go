package main

import (
	"context"
	"fmt"
	"os"
	"strings"
	"time"

	"github.com/dustin/go-humanize/english"

	"github.com/labmesh/labmesh/chaos"
	"github.com/labmesh/labmesh/lab"
)

// labProgressEvery is the time between two lines of progress where stderr is not a terminal.
const labProgressEvery = 10 * time.Second

// labScreen shows on stderr what happens in a lab, with the time since its start.
type labScreen struct {
	a     *app
	began time.Time
	erase string // clears the line of progress on a terminal; "" elsewhere

	shown time.Time // of the last line of progress
}

func newLabScreen(a *app) *labScreen {
	s := &labScreen{a: a, began: a.now(), shown: a.now()}
	if isTerminal(a.err) {
		s.erase = "\r\x1b[K"
	}
	return s
}

func (s *labScreen) stamp(text string) string {
	return fmt.Sprintf("%5.1fs  %s", s.a.now().Sub(s.began).Seconds(), text)
}

// say shows a line and returns it.
func (s *labScreen) say(format string, args ...any) string {
	line := s.stamp(fmt.Sprintf(format, args...))
	s.a.note("%s%s", s.erase, line)
	return strings.TrimSpace(line)
}

func (s *labScreen) progress(submitted, ended int) {
	line := s.stamp(fmt.Sprintf("%d tasks submitted, %d ended", submitted, ended))
	if s.erase != "" {
		fmt.Fprint(s.a.err, s.erase+line)
	} else if now := s.a.now(); now.Sub(s.shown) >= labProgressEvery {
		s.shown = now
		s.a.note("%s", line)
	}
}

func describeFault(f chaos.Fault, node string) string {
	if f.Node == chaos.Leader {
		node = "the leader " + node
	}
	switch f.Kind {
	case chaos.Kill:
		return fmt.Sprintf("kill -9 %s, restart it after %s", node, f.For)
	case chaos.Stop:
		return fmt.Sprintf("shut down %s, restart it after %s", node, f.For)
	case chaos.Storm:
		return fmt.Sprintf("kill -9 and restart %s three times in a row", node)
	}
	return fmt.Sprintf("%s %s for %s", f.Kind, node, f.For)
}

// introduce says what will happen, and which failures are meant.
func (r *labRun) introduce() {
	what := "a few programs, tests and benchmarks"
	if r.f.runTime > 0 {
		what = "programs, tests and benchmarks for " + r.f.runTime.String()
	}
	r.a.note("A coordinator and %s run %s.", english.Plural(r.f.workers, "worker", ""), what)
	r.a.note(`Tasks named "meant to fail" fail on purpose.`)
	if r.f.chaos {
		r.a.note("Nodes fail on purpose too (--seed %d). No task may be lost.", r.f.seed)
	}
	r.a.note("")
}

// suggest says what to type next.
func (r *labRun) suggest(ok bool) {
	self := shellWord(os.Args[0])
	if !ok {
		r.a.note("\nTo repeat the run and look into the mesh:\n  %s%s --logs lab.log --stay", self, strings.TrimPrefix(r.f.again(), "labmesh"))
		return
	}
	r.a.note("\nNext:\n  %s lab --stay   # a mesh like this one to try, with its dashboard\n  %[1]s up           # a mesh of your own", self)
}

// sayHowToUse prints commands for a mesh that stays.
func (r *labRun) sayHowToUse(ctx context.Context, nodes []*lab.Node) {
	first, last, self := nodes[0], nodes[len(nodes)-1], shellWord(os.Args[0])
	r.a.note("\nThe mesh is running. Ctrl-C ends and removes it. In another terminal:")
	if r.f.mode == labCoordinator {
		r.a.note("  %s lab --mode worker --coordinator %s &", self, shellWord(first.URL()))
	}
	r.a.note("  export LABMESH_DATA_DIR=%s", shellWord(first.Dir))
	r.a.note("  %s run -- echo hello\n  %[1]s top", self)
	if len(nodes) > 2 {
		r.a.note("  kill -9 %d   # %s dies, the mesh goes on", last.PID(), last.Name)
	}
	if isTerminal(r.a.err) { // the link is a secret, so it stays out of logs
		if link, err := first.Client().LoginLink(ctx); err == nil {
			r.a.note("The dashboard, for one browser within five minutes:\n  %s%s", first.URL(), link.Path)
			return
		}
	}
	r.a.note("  %s open   # logs in to the dashboard at %s", self, first.URL())
}
