package suite

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"slices"
	"time"

	"github.com/labmesh/labmesh"
	"github.com/labmesh/labmesh/junit"
	"github.com/labmesh/labmesh/output"
)

const (
	searchedMax = 1 << 20 // bytes at the end of a program's output in which a failure is looked into

	nextPortWithin = 100 * time.Millisecond // an interpreter that looks for a free port tries the next
)

// turn is one run of a test program. The zero value is that of a chunk of no suite.
type turn struct {
	of      *Turns
	crowd   *crowd
	company bool // another program of the suite, or of its repository, ran meanwhile; under the lock of Turns
	seat    seat
	servers servers
	paths   paths
	skips   skips // under the lock of Turns

	began   time.Time
	kills   int  // see [oomKills]; when it began
	limited bool // it has a limit on memory of its own

	searched [2]int64  // of stdout and stderr
	suspect  bool      // it has printed that a port is in use
	said     bool      // so has the test at hand
	reached  []int     // ports that it has connected to since its last verdict
	intruded bool      // one of them is another program's
	common   bool      // it talks to a server that another program talks to, and may have started
	refused  time.Time // when there was word that it could not bind one, while it may still try the next
	clashed  bool      // it is to run again, and what it says from here on does not count

	// For the worker's next life a file is made when it has company. It says after how many verdicts of the chunk it clashed.
	mark   func(line []byte)
	marked *int // what an earlier life wrote there
}

// met notes whether the program has company now.
func (t *turn) met(others bool) {
	if others && !t.company {
		t.company = true
		t.mark(nil)
	}
}

// sit finds the program its place among those of other workers of the machine, and reports whether it may run.
func (t *turn) sit() bool {
	t.of.mu.Lock()
	defer t.of.mu.Unlock()
	if t.crowd.single = t.crowd.single || !t.seat.join(); t.crowd.single {
		return t.seat.alone()
	}
	t.met(t.seat.number > 1)
	return true
}

// end says that the program has ended.
func (t *turn) end() {
	if t.of == nil {
		return
	}
	t.paths.hear(&t.seat, time.Millisecond)
	t.of.mu.Lock()
	defer t.of.mu.Unlock()
	t.seat.leave()
	t.crowd.running = slices.DeleteFunc(t.crowd.running, func(one *turn) bool { return one == t })
	close(t.crowd.fewer)
	t.crowd.fewer = make(chan struct{})
}

// crowded reports whether the program had company. Then its suite takes turns from now on.
func (t *turn) crowded() bool {
	if t.of == nil {
		return false
	}
	t.of.mu.Lock()
	defer t.of.mu.Unlock()
	t.met(t.common || t.paths.shared != "" || t.seat.awaited() || t.seat.shares(seated))
	t.crowd.single = t.crowd.single || t.company
	return t.company
}

// single reports whether the programs of its suite take turns by now.
func (t *turn) single() bool {
	t.of.mu.Lock()
	defer t.of.mu.Unlock()
	return t.crowd.single || t.seat.awaited()
}

// awaited reports whether another program of its suite waits for its end.
func (t *turn) awaited() bool {
	if t.of == nil {
		return false
	}
	t.of.mu.Lock()
	defer t.of.mu.Unlock()
	return time.Since(t.crowd.wanted) < kinAsksIn || t.seat.awaited()
}

// disturbed reports whether the program has bound a fixed port that another has too, or may have had before it gave way.
func (t *turn) disturbed() bool {
	return len(t.seat.bound) > 0 && t.seat.number > 0 && (t.single() || t.seat.shares(t.seat.bound...))
}

// reach takes in that the program has connected to a port.
func (t *turn) reach(port int) {
	if len(t.reached) < portsMax {
		t.seat.reach(port)
		t.reached = append(t.reached, port)
		t.lookAt(port)
	}
	t.servers.add(port)
}

// lookAt notes who else has a port that the program has reached. Word of that may come a moment later, so it is done again at its next verdict.
func (t *turn) lookAt(port int) {
	t.intruded = t.intruded || t.seat.shares(binding(port))
	t.common = t.common || t.intruded || t.seat.shares(reaching(port))
}

// await returns when the program of this name may run, or false when ctx has ended. Its turn is to be ended then.
// Whoever asks meanwhile to change the chunk's work is refused.
func (c *chunk) await(ctx context.Context, name string, asked <-chan change) bool {
	file := c.file("turn." + name)
	c.turn = &turn{searched: [2]int64{c.a.Output.Size(output.Stdout), c.a.Output.Size(output.Stderr)}}
	c.turn.mark = func(line []byte) { _ = c.appendLine(file, line) } // without it, and after a restart, a failure counts
	if f, err := c.a.OpenShared(file, os.O_RDONLY); err == nil {
		c.turn.company, c.turn.searched = true, [2]int64{} // where its output begins is not known any more
		var after int
		if _, err := fmt.Fscan(f, &after); err == nil {
			c.turn.marked = &after
		}
		f.Close()
	}
	if c.conf.Suite == "" {
		return true
	}
	c.turn.seat.suite = c.conf.Suite
	for {
		var wait <-chan struct{}
		if c.turn.of == nil {
			wait = c.m.Turns().enter(c.conf.Suite, c.a.Task.Spec.Labels["repository"], c.turn, time.Now())
		}
		if wait == nil && c.turn.sit() {
			c.turn.began, c.turn.kills = time.Now(), oomKills()
			c.turn.limited = c.a.Task.Spec.Limits != nil && c.a.Task.Spec.Limits.MemoryGB > 0
			return true
		}
		select {
		case <-wait:
		case <-time.After(seatsAskedIn):
		case g := <-asked:
			g.agreed <- nil
		case <-ctx.Done():
			c.turn.end()
			return false
		}
	}
}

// followPort takes the kind of an interpreter's next event, or "" where none has come. One that looks for a free port needs
// no turn, unless a test of it fails.
func (c *pyChunk) followPort(kind string) {
	switch t := c.turn; {
	case kind == kindTaken:
		t.refused = cmp.Or(t.refused, time.Now())
	case t.refused.IsZero():
	case kind == kindNextPort:
		t.refused, t.suspect = time.Time{}, true
	default:
		t.refused = time.Time{}
		c.clash(forPort)
	}
}

// followLock takes the kind of an interpreter's next event. One that waits for a lock needs no turn; one that goes on without it does.
func (c *pyChunk) followLock(kind string) {
	if path := c.turn.paths.refused; path != "" && slices.Contains([]string{kindItem, kindListed, kindCollected, kindEnd, kindTimeout, kindDone}, kind) {
		c.clash(fmt.Sprintf(forLock, path))
	}
}

// failedToCollect takes in why a file, or the whole suite, could not be collected. Imports need what tests do.
func (c *pyChunk) failedToCollect(message string) {
	if c.turn.of != nil {
		c.clash(c.turn.blames(message, &c.dir))
	}
}

// compareSkips has an interpreter run again that skips tests which another runs.
func (c *pyChunk) compareSkips() {
	if c.turn.misled() {
		c.clash(forSkips)
	}
}

// givesWay reports whether the chunk ends in place of running an interpreter again. Whoever runs the suite must know that it has
// cases left, and be able to hand all to others. A test that has failed would not run there, and its coverage would be missing.
func (c *pyChunk) givesWay(s *session) bool {
	return c.clashed() && c.a.Task.Spec.Env[labmesh.GiveWayVariable] != "" && s.found.whole && len(c.open()) > 0 &&
		c.conf.Try <= 1 && len(c.conf.Places) == 0 && c.badCases() == 0
}

// What a program may have come off badly for, in words for the user.
const (
	forPort   = "a port or a device was in use"
	forMemory = "memory ran out"
	forPath   = "%q was written to"
	forLock   = "%q was locked"
	forSkips  = "one interpreter skipped tests that another did not"
)

// clash takes in that the program at hand lacked something, if why says so. Where others of its suite may have had that, it is to run again.
func (c *chunk) clash(why string) {
	if why == "" || c.turn.clashed || c.turn.marked != nil || !c.turn.crowded() {
		return
	}
	c.turn.clashed = true
	c.turn.mark(fmt.Append(nil, c.verdicts()))
	if c.turn.paths.shared != "" {
		c.turn.paths.tidies = time.Now().Add(tidyWithin)
	}
	text := why + " while several test programs ran on this machine: they take turns, and this one runs again"
	c.a.Output.Write(output.Stderr, []byte("\n[labmesh: "+text+"]\n"))
	c.warn(text)
}

// clashed reports whether the program at hand is to run again. What it still says does not count.
func (c *chunk) clashed() bool {
	return c.turn.clashed || c.turn.marked != nil && c.verdicts() >= *c.turn.marked
}

// clashes reports whether a verdict does not count, since it may be for what another program had. A server that
// could not start may have said so long before: tests talk to that of the other program until it ends.
func (c *chunk) clashes(v verdict) bool {
	t := c.turn
	for _, port := range t.reached {
		t.lookAt(port)
	}
	intruded, said := t.intruded, t.said
	t.reached, t.intruded, t.said, t.suspect = nil, false, false, t.suspect || intruded || said
	skipped := v.verdict == labmesh.TestSkipped
	tried := skipped && c.conf.Framework == Command && junit.TriedInVain(v.message) // other tests can run again one by one, at the end
	if t.of != nil && tried && junit.ShortOfMemory(v.message) {
		c.clash(forMemory)
	} else if (skipped || v.verdict == labmesh.TestXFailed) && (intruded || said) || t.of != nil && (tried || skipped && yields(v.message)) {
		c.clash(forPort)
	}
	if v.verdict.Bad() && t.of != nil {
		for i, s := range []output.Stream{output.Stdout, output.Stderr} {
			size := c.a.Output.Size(s)
			t.suspect = t.suspect || size > t.searched[i] && inUse(c.printedSince(s, t.searched[i], searchedMax))
			t.searched[i] = size
		}
		c.clash(t.blames(v.message, &c.dir))
	}
	return c.clashed()
}

// blames is what a failure with this message may have lacked for another program; "" where there is no sign of that.
func (t *turn) blames(message string, own *workDir) string {
	lostServer := serverGone.MatchString(message) && (t.common || t.single())
	othersServer := t.servers.ofTests || t.servers.shared != 0 && t.single() // who started it may have given way just then
	path := cmp.Or(t.paths.contested(&t.seat, t.began), changedUnder(message, t.began, append([]string{own.temp, own.attempts}, own.names...)))
	if path != "" && t.crowded() {
		t.paths.shared = path
	}
	switch {
	case t.suspect || inUse(message) || lacksTurn(message, own.temp) || lostServer || othersServer || t.disturbed():
		return forPort
	case t.paths.refused != "":
		return fmt.Sprintf(forLock, t.paths.refused)
	case t.starved(message) != "":
		return forMemory
	case t.paths.shared != "":
		return fmt.Sprintf(forPath, t.paths.shared)
	}
	return ""
}

// starved is the note for a failure from lack of memory, which others may have had; "" where a limit of its own may be why.
func (t *turn) starved(message string) string {
	if t.of == nil || t.limited {
		return ""
	}
	return lacksMemory(message, t.kills)
}
