package suite

import (
	"maps"
	"sync"
	"time"
)

const (
	crowdsMost = 64 // suites of which it is remembered that they take turns, while none of their programs runs

	kinPatience = 10 * time.Minute // of a program for those of other suites: one of their tests may hang
	kinAsksIn   = time.Second      // again, or it does not wait any more
)

// Turns knows which test programs of each suite run on a worker, and asks for those of others on its machine. They run side by side
// until one lacks what another may have, such as a port. Then they take turns, and that one runs again: at home it has the machine
// to itself. The zero value is ready to use, by several goroutines too.
type Turns struct {
	mu     sync.Mutex
	crowds map[string]*crowd // by suite
}

// crowd are the programs of a suite. Its kin are other suites of its repository, as for two branches: they need the same.
type crowd struct {
	running []*turn
	single  bool          // one at a time
	fewer   chan struct{} // closed when one has ended
	wanted  time.Time     // when one last asked for its turn
	skipped skipped       // by each that has told that of the whole suite; nil before one has

	repository   string    // "" where it does not mind its kin
	waits, asked time.Time // since when a program has waited for them, and when it last did
}

// enter counts t among the programs of a suite, or returns what to wait for before trying again. Word of its kin does not come by that.
func (ts *Turns) enter(suite, repository string, t *turn, now time.Time) (wait <-chan struct{}) {
	ts.mu.Lock()
	defer ts.mu.Unlock()
	c := ts.crowds[suite]
	if c == nil {
		maps.DeleteFunc(ts.crowds, func(_ string, c *crowd) bool {
			return len(c.running) == 0 && (!c.single || len(ts.crowds) > crowdsMost)
		})
		if ts.crowds == nil {
			ts.crowds = map[string]*crowd{}
		}
		c = &crowd{fewer: make(chan struct{}), repository: repository}
		ts.crowds[suite] = c
	}
	if c.single && (len(c.running) > 0 || c.defers(ts.kin(c), now)) {
		c.wanted = now
		return c.fewer
	}
	t.of, t.crowd, c.running, c.asked, c.wanted = ts, c, append(c.running, t), time.Time{}, time.Time{}
	for _, other := range append(ts.kin(c), c) {
		for _, one := range other.running {
			one.met(one != t)
			t.met(one != t)
		}
	}
	return nil
}

func (ts *Turns) kin(c *crowd) (kin []*crowd) {
	for _, other := range ts.crowds {
		if other != c && c.repository != "" && other.repository == c.repository {
			kin = append(kin, other)
		}
	}
	return kin
}

// defers reports whether its next program is to wait for its kin: one of theirs runs, or has waited longer.
func (c *crowd) defers(kin []*crowd, now time.Time) bool {
	if now.Sub(c.asked) > kinAsksIn {
		c.waits = now
	}
	if c.asked = now; now.Sub(c.waits) > kinPatience {
		c.repository = ""
		return false
	}
	for _, other := range kin {
		if len(other.running) > 0 || now.Sub(other.asked) <= kinAsksIn && other.waits.Before(c.waits) {
			return true
		}
	}
	return false
}
