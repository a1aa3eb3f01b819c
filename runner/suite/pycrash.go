package suite

import (
	"cmp"
	"errors"
	"fmt"
	"strings"
	"syscall"
	"time"

	"github.com/labmesh/labmesh"
	"github.com/labmesh/labmesh/internal/portable"
	"github.com/labmesh/labmesh/junit"
	"github.com/labmesh/labmesh/process"
)

// lastLineKept is how many bytes of the last line on stderr a reason has.
const lastLineKept = 300

// crashed gives the verdict on the test at hand, which the interpreter has not outlasted.
func (s *session) crashed(exit process.Exit, how string) {
	seconds := 0.0
	if !s.since.IsZero() {
		seconds = time.Since(s.since).Seconds()
	}
	r := s.output.remains(s.plan.Stack)
	s.stops = cmp.Or(s.c.interrupts.again(s.interrupt, s.ended), s.stops)
	if timer, dump := s.output.watchdog(r); timer != "" && exit.Code == 1 {
		s.say(s.running, labmesh.TestTimeout, seconds, fmt.Sprintf("it ran past its timeout, and %s ended its interpreter\n%s", timer, dump.where(s.shared.down)))
		return
	}
	s.say(s.running, labmesh.TestCrashed, seconds, crashedAt(s.running)+how+"\n"+r.where(s.shared.down)+junit.Stops(s.stops))
}

// interrupts counts interpreters in a row whose sessions were ended in the same way. A hook or a fixture that does so for all tests would cost
// a start for each.
type interrupts struct {
	last  string
	times int
}

const interruptsMax = 3

// again takes what has ended a session after so many verdicts. Where that is enough, it returns why the suite is to stop.
func (e *interrupts) again(interrupt string, verdicts int) string {
	if interrupt != e.last || verdicts > 0 {
		*e = interrupts{last: interrupt}
	}
	e.times++
	for _, what := range []string{"internal error of pytest", "KeyboardInterrupt"} {
		if e.times >= interruptsMax && strings.HasPrefix(strings.TrimPrefix(interrupt, "an "), what) {
			return fmt.Sprintf("%d tests in a row have met the same %s", interruptsMax, what)
		}
	}
	return ""
}

func crashedAt(id string) string { return "crashed while running " + id + ": " }

// fellImporting says that a file ended the interpreter, and what was heard of it last.
func (s *session) fellImporting(how string) string {
	return fmt.Sprintf("crashed while importing %s: %s\n%s", s.found.importing, how, strings.TrimSpace(s.c.stackText(s.plan.Stack)+"\n"+s.c.lastWords())) +
		readCaptured(s.c.chunk, s.plan.Stack).sections()
}

// how says in words how the interpreter ended.
func (s *session) how(exit process.Exit, err error) string {
	if s.interrupt != "" {
		return "the session was ended by " + s.interrupt
	}
	asMeant := s.done && exit.Signal == 0 && exit.Code == s.code
	if asMeant || exit.Signal != 0 && exit.Signal != syscall.SIGABRT || exit.OOM || err != nil {
		return ending(exit, err)
	}
	printed := cmp.Or(readCaptured(s.c.chunk, s.plan.Stack).stderr, s.output.uncaptured())
	if why := nativeReason(printed); why != "" || exit.Signal != 0 || printed == "" || s.stopped != "" {
		return ending(exit, nil) + afterColon(why)
	}
	return ending(exit, nil) + "; the last line on stderr: " + lastLine(printed) // as where C has called exit
}

// lastLine is that of an output as a terminal shows it, or the one before the stacks with which it ends.
func lastLine(printed string) string {
	if dump := faulthandlerDump.FindStringSubmatchIndex(printed + "\n"); dump != nil {
		printed = strings.TrimSpace(printed[:dump[2]])
	}
	return tail(strings.TrimSpace(printed[strings.LastIndexAny(printed, "\r\n")+1:]), lastLineKept)
}

func ending(exit process.Exit, err error) string {
	switch {
	case errors.Is(err, errTooMuch):
		return err.Error()
	case exit.OOM:
		return "it was killed because memory ran out"
	case exit.Signal == syscall.SIGKILL:
		return "SIGKILL (by itself, or for want of memory)"
	case exit.Signal != 0:
		return portable.SignalName(exit.Signal)
	}
	return fmt.Sprintf("exit code %d", exit.Code)
}
