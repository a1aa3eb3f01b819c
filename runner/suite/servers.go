package suite

import (
	"fmt"
	"slices"
	"time"
)

// serversAskedIn is how often the seats of others are looked at while tests run.
const serversAskedIn = 250 * time.Millisecond

// servers are those of this machine that a program has talked to. Others of its suite may use one too, such as a database, and change
// its data. They do not take turns for that; a failure names it.
type servers struct {
	reached []use
	shared  int // the port of the first that another has reached
	asked   time.Time
}

func (s *servers) add(port int) {
	if len(s.reached) < portsMax {
		s.reached = append(s.reached, reaching(port))
	}
}

// watch looks now and then: the other may have ended by the time of a failure.
func (s *servers) watch(at *seat, now time.Time) {
	if now.Sub(s.asked) >= serversAskedIn {
		s.asked = now
		s.look(at)
	}
}

func (s *servers) look(at *seat) {
	if s.shared != 0 || !at.shares(s.reached...) {
		return
	}
	if i := slices.IndexFunc(s.reached, func(u use) bool { return at.shares(u) }); i >= 0 {
		s.shared = s.reached[i].port()
	}
}

// note is what a failure ends in.
func (s *servers) note(at *seat) string {
	if s.look(at); s.shared == 0 {
		return ""
	}
	return fmt.Sprintf("\n--- other tests used the server at port %d of this machine meanwhile ---", s.shared)
}
