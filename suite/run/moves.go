package run

import (
	"cmp"
	"time"

	"github.com/dustin/go-humanize/english"

	"github.com/labmesh/labmesh/suite"
)

// movesAfter is how long failed tests have waited for other workers when people are told.
const movesAfter = 10 * time.Second

// moves says once why a suite seems to stand still: a test that all machines lack a file for counts only when each has tried it.
type moves struct {
	since time.Time // some have waited all the time
	said  bool
}

func (m *moves) look(q *suite.Queue, f *fleet, now time.Time) {
	if m.said {
		return
	}
	n, first := suite.Moving(q)
	if n == 0 || m.since.IsZero() {
		m.since = now
	}
	if m.said = now.Sub(m.since) >= movesAfter; m.said {
		failed := first.Left[0]
		reason := suite.Uncollected([]suite.CollectError{{File: first.Case.ID, Message: failed.Message}})[0].Reason
		f.link.cfg.Note("labmesh: %s failed for what other machines may have, and will be tried there; --worker keeps a suite on one. On %s, %s: %s",
			english.Plural(n, "test", ""), f.host(failed.Worker), first.Case.ID, cmp.Or(reason, "it may lack a program"))
	}
}
