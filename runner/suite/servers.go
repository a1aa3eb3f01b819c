package suite

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/shirou/gopsutil/v4/net"
	"github.com/shirou/gopsutil/v4/process"

	"github.com/labmesh/labmesh"
)

const (
	serversAskedIn = 250 * time.Millisecond // the seats of others are looked at again while tests run
	ownerWithin    = 2 * time.Second        // to find out whose a server is
)

// servers are those of this machine that a program has talked to. Others of its suite may use one too, such as a database, and change
// its data. They take turns for that only where tests have started it: each then meant to have its own.
type servers struct {
	reached []use
	shared  int  // the port of the first that another has reached
	ofTests bool // have started that one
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
	if s.shared != 0 {
		return
	}
	if u, some := at.common(s.reached...); some {
		s.shared = u.port()
		s.ofTests = startedByTests(s.shared)
	}
}

// startedByTests reports whether what listens on a port is one of our interpreters, descends from one, or has left one as a daemon. So it
// seems where nothing listens there any more.
func startedByTests(port int) bool {
	ctx, cancel := context.WithTimeout(context.Background(), ownerWithin)
	defer cancel()
	sockets, err := net.ConnectionsWithoutUidsWithContext(ctx, "tcp") // those of other users have no process
	sockets = slices.DeleteFunc(sockets, func(c net.ConnectionStat) bool { return c.Status != "LISTEN" || int(c.Laddr.Port) != port })
	return err == nil && len(sockets) == 0 || slices.ContainsFunc(sockets, func(c net.ConnectionStat) bool {
		p, err := process.NewProcessWithContext(ctx, c.Pid)
		for ; err == nil && ctx.Err() == nil; p, err = p.ParentWithContext(ctx) {
			line, _ := p.CmdlineWithContext(ctx)
			env, _ := p.EnvironWithContext(ctx)
			if strings.Contains(line, "/"+ownDir+"/labmesh_") || slices.ContainsFunc(env, ofSuite) {
				return true
			}
		}
		return false
	})
}

// ofSuite reports whether a variable says that its process was started by the task of a suite.
func ofSuite(variable string) bool {
	return strings.HasPrefix(variable, "LABMESH_TASK_ID="+labmesh.SuiteTaskPrefix)
}

// note is what a failure ends in.
func (s *servers) note(at *seat) string {
	if s.look(at); s.shared == 0 {
		return ""
	}
	return fmt.Sprintf("\n--- other tests used the server at port %d of this machine meanwhile ---", s.shared)
}
