package suite

import (
	"fmt"
	"os"
	"syscall"
	"time"

	"github.com/labmesh/labmesh"
	"github.com/labmesh/labmesh/internal/portable"
	"github.com/labmesh/labmesh/process"
)

// lateTest is a test of Python that ran past its timeout. That is settled before its stacks are asked for, which may wake it.
type lateTest struct {
	id   string  // "" while there is none
	left remains // what it had printed by then
}

// withStacks is the cause that ends an interpreter once it has written its stacks to a file, as it does on SIGURG. A timer for that
// would be a thread, beside which tests cannot fork as they do alone.
func withStacks(file string) error {
	const every, within = 20 * time.Millisecond, 2 * time.Second // on a machine that is very busy
	size := func() int64 {
		if info, err := os.Stat(file); err == nil {
			return info.Size()
		}
		return 0
	}
	return process.InterruptError{Why: errKilled, Signal: syscall.SIGTERM, Within: grace, Before: func(send func(syscall.Signal)) {
		before := size()
		send(portable.SIGURG)
		tick := time.NewTicker(every)
		defer tick.Stop()
		last := before
		for range within / every {
			<-tick.C
			now := size()
			if now > before && now == last {
				return
			}
			last = now
		}
	}}
}

// timedOut gives the verdict on a test that ran past its timeout, if one did. Its interpreter has ended, and written its stacks.
func (s *session) timedOut() {
	if s.late.id != "" && !s.c.clashed() {
		s.late.left.stacks = s.c.stackText(s.plan.Stack)
		s.say(s.late.id, labmesh.TestTimeout, s.c.conf.CaseTimeout, fmt.Sprintf("it ran past its timeout of %g s\n%s", s.c.conf.CaseTimeout, s.late.left.where(s.shared.down)))
	}
}
