package run

import "cmp"

// SaysFailed stands before a test that failed for good.
const SaysFailed = "FAILED"

// failuresSaid is how many tests are named while a suite runs: all are at its end.
const failuresSaid = 20

// Failures has each test said that failed, or was flaky, since the last time, with what became of it. Said counts them.
func (p *Progress) Failures(said *int, say func(what, id string)) {
	for _, list := range []struct {
		what string
		ids  []string
	}{{SaysFailed, p.Failed}, {"FLAKY", p.Flaky}, {"FAILED, in quarantine", p.Quarantined}} {
		for _, id := range list.ids {
			switch *said++; {
			case *said <= failuresSaid:
				say(list.what, cmp.Or(id, "the suite"))
			case *said == failuresSaid+1:
				say("…", "and more, which are listed at the end")
			}
		}
	}
}
