package main

import (
	"fmt"
	"strings"
	"sync"
	"time"

	suiterun "github.com/labmesh/labmesh/suite/run"
)

// How progress is shown.
const (
	screenBarWidth  = 24
	screenLineEvery = 10 * time.Second // where it is no terminal
)

// screen shows how far a suite is: on a terminal one line that is redrawn,
// elsewhere a new line now and then. Failures are named as they come.
type screen struct {
	a     *app
	live  bool
	began time.Time

	mu      sync.Mutex
	drawn   bool
	last    time.Time // of a plain line
	named   int
	before  string
	stalled string    // the case that was last said to take long
	done    int       // cases, when
	due     time.Time // was said to be the end
}

func newScreen(a *app) *screen {
	return &screen{a: a, live: isTerminal(a.err), began: a.now(), last: a.now()}
}

// show is told how far the suite is.
func (s *screen) show(p suiterun.Progress) {
	s.mu.Lock()
	defer s.mu.Unlock()
	p.Failures(&s.named, func(what, id string) {
		s.wipe()
		colour := yellow
		if what == suiterun.SaysFailed {
			colour = red
		}
		s.a.note("%s %s", s.a.paint(s.a.err, colour, what), printable(id))
	})
	if p.Stalled != "" && p.Stalled != s.stalled {
		s.stalled = p.Stalled
		s.wipe()
		s.a.note("labmesh: %s has had no result for over a minute: it is slow, it hangs, or it is still built or imported; --timeout ends a test that hangs", printable(p.Stalled))
	}
	switch {
	case p.Final:
		s.wipe()
	case s.live:
		fmt.Fprint(s.a.err, "\r\x1b[K", s.line(p))
		s.drawn = true
	case s.a.now().Sub(s.last) >= screenLineEvery:
		s.last = s.a.now()
		if text := s.plainLine(p); text != s.before {
			s.before = text
			s.a.note("labmesh: %s", text)
		}
	}
}

// note says something between two drawings.
func (s *screen) note(format string, args ...any) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.wipe()
	s.a.note("%s", printable(fmt.Sprintf(format, args...)))
}

func (s *screen) end() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.wipe()
}

func (s *screen) wipe() {
	if s.drawn {
		fmt.Fprint(s.a.err, "\r\x1b[K")
		s.drawn = false
	}
}

// line is the line on a terminal.
func (s *screen) line(p suiterun.Progress) string {
	if p.Collecting {
		return s.a.paint(s.a.err, dim, "collecting") + " " + shorten(p.Waiting, cellCharsMax)
	}
	full := 0
	if p.Counts.Total > 0 {
		full = screenBarWidth * p.Counts.Done() / p.Counts.Total
	}
	return "[" + strings.Repeat("█", full) + strings.Repeat("·", screenBarWidth-full) + "] " + s.plainLine(p)
}

func (s *screen) plainLine(p suiterun.Progress) string {
	if p.Collecting {
		return "collecting"
	}
	parts := []string{fmt.Sprintf("%d/%d", p.Counts.Done(), p.Counts.Total)}
	if p.Counts.Bad > 0 {
		parts = append(parts, s.a.paint(s.a.err, red, fmt.Sprintf("%d failed", p.Counts.Bad)))
	}
	if p.Counts.Flaky > 0 {
		parts = append(parts, s.a.paint(s.a.err, yellow, fmt.Sprintf("%d flaky", p.Counts.Flaky)))
	}
	switch {
	case p.Waiting != "":
		parts = append(parts, "waiting: "+shorten(p.Waiting, cellCharsMax))
	case p.Workers == 1:
		parts = append(parts, "1 worker busy")
	case p.Workers > 1:
		parts = append(parts, fmt.Sprintf("%d workers busy", p.Workers))
	}
	if left := s.left(p); left != "" {
		parts = append(parts, left)
	}
	return strings.Join(parts, ", ")
}

// screenLate is how long after its time an estimate is shown.
const screenLate = time.Second

// left says how long the suite will still take. An estimate that has run out while no case has ended says nothing:
// what runs takes longer than was thought, and nobody knows how long.
func (s *screen) left(p suiterun.Progress) string {
	now := s.a.now()
	if done := p.Counts.Done(); s.due.IsZero() || done != s.done {
		s.done, s.due = done, now.Add(p.ETA)
	}
	switch {
	case p.ETA <= 0:
		s.due = time.Time{}
		return ""
	case now.After(s.due.Add(screenLate)):
		return "longer than expected"
	}
	return "about " + short(max(p.ETA.Round(time.Second), time.Second)) + " left"
}
