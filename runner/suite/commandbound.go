package suite

import (
	"context"
	"fmt"
	"os"
	"regexp"
	"strings"
	"time"

	"github.com/labmesh/labmesh/junit"
	"github.com/labmesh/labmesh/output"
	"github.com/labmesh/labmesh/process"
	"github.com/labmesh/labmesh/worker"
)

// Limits on a command that is given none by its suite.
const (
	silentMax = 2 * time.Hour   // in which it neither prints anything nor writes to its report
	lingerMax = 2 * time.Minute // the same for Jest and Mocha, once their report is whole
	heardEach = time.Second     // between two looks at whether it did
)

// within runs p for no longer than limit, or without one for as long as it says something now and then.
func (c *commandRun) within(ctx context.Context, limit time.Duration, p worker.Program) (process.Exit, error) {
	l := c.launch(ctx, p)
	defer l.stop(nil)
	end := func(why string) {
		if c.late == "" {
			c.late = why
			l.stop(errKilled)
		}
	}
	var over <-chan time.Time
	if limit > 0 {
		over = time.After(limit)
	}
	tick := time.NewTicker(heardEach)
	defer tick.Stop()
	heard, said, looked := time.Now(), int64(-1), false
	for {
		select {
		case e := <-l.done:
			return e.exit, e.err
		case <-over:
			end(fmt.Sprintf("it ran longer than %s", limit))
		case now := <-tick.C:
			switch n := c.said(); {
			case n != said:
				heard, said, looked = now, n, false
			case limit > 0:
			case now.Sub(heard) >= silentMax:
				end(fmt.Sprintf("it said nothing for %s (--timeout gives it another time)", silentMax))
			case now.Sub(heard) >= lingerMax && !looked:
				if looked = true; c.lingers() {
					end(fmt.Sprintf("it went on for %s after its report. Jest needs --forceExit then, and Mocha --exit; --timeout gives it another time", lingerMax))
				}
			}
		}
	}
}

// waitsForHandles names the programs that never end while a test has left a socket or a timer open.
var waitsForHandles = regexp.MustCompile(`\b(jest|mocha)\b|Jest did not exit`)

// lingers reports whether such a program has run all its tests.
func (c *commandRun) lingers() bool {
	return waitsForHandles.MatchString(strings.Join(c.conf.Command, " ")+"\n"+c.out.lastWords()) && readReports(c.report, func(junit.Result) {}) == nil
}

// said is how much the command has printed and written to its report.
func (c *commandRun) said() int64 {
	n := c.a.Output.Size(output.Stdout) + c.a.Output.Size(output.Stderr)
	if info, err := os.Lstat(c.report); err == nil {
		n += info.Size()
	}
	return n
}
