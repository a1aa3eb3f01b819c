package suite

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"
	"strings"

	"github.com/labmesh/labmesh"
	"github.com/labmesh/labmesh/output"
	"github.com/labmesh/labmesh/process"
)

// crashCodes are what a shell ends with whose program died of a signal.
var crashCodes = map[int]string{132: "SIGILL", 134: "SIGABRT", 135: "SIGBUS", 136: "SIGFPE", 137: "SIGKILL", 139: "SIGSEGV"}

// judge adds what the test cases do not say: that the program crashed, or
// failed without a bad case, or that there is no whole report.
func (c *commandRun) judge(exit process.Exit, seen map[string]bool, err error) {
	how, bad := ending(exit, nil), c.badCases()-c.bad
	v := verdict{verdict: labmesh.TestError}
	switch {
	case c.none:
		c.skipFiles(seen)
		return
	case exit.Stopped:
		v.verdict, v.seconds = labmesh.TestTimeout, c.conf.CaseTimeout
		v.message = fmt.Sprintf("%s was ended%s: %s%s", c.called(), c.out.whileRunning(), cmp.Or(c.late, "it took too long"), c.out.saidLast())
	case exit.Signal != 0 || crashCodes[exit.Code] != "" && exit.Code != bad%256: // Mocha ends with the number of its failures
		v.verdict, v.message = labmesh.TestCrashed, c.crashed(exit)
	case errors.Is(err, fs.ErrNotExist) && strings.Contains(c.out.lastWords(), "</testsuite"):
		v.message = fmt.Sprintf("%s wrote no report, but printed one: put %s where it takes the path for JUnit XML, or end it with >%[2]s\nit ended with %s", c.called(), junitHere, how)
	case errors.Is(err, fs.ErrNotExist) && c.well && bunRanNone.MatchString(c.out.plainEnd(stderrKept)):
		return
	case errors.Is(err, fs.ErrNotExist):
		v.message = c.unreported(exit)
	case err != nil:
		v.message = fmt.Sprintf("the JUnit report of %s cannot be read whole: %v\nit ended with %s%s", c.called(), err, how, c.out.saidLast())
	case exit.Code != 0 && bad == 0:
		v.message = fmt.Sprintf("%s ended with %s, but its report has no bad test case%s", c.called(), how, c.out.saidLast())
	case exit.Code != 0 && !c.outside:
		if what := failedOutside(c.out.plainAll()); what != "" { // the bad cases may be flaky, or in quarantine
			c.blame(verdict{verdict: labmesh.TestError, message: withReasonFirst(what + c.out.saidLast())}, seen)
		}
		return
	default:
		return
	}
	if v.verdict == labmesh.TestError && exit.Code != 0 {
		v.message = strings.TrimPrefix(c.out.whyItFailed(errors.Is(err, fs.ErrNotExist))+"\n"+v.message, "\n")
	}
	c.blame(v, seen)
}

// unreported is the message of a run that has ended without a report.
func (c *commandRun) unreported(exit process.Exit) string {
	if during := c.out.whileRunning(); during != "" {
		return fmt.Sprintf("%s ended with %s%s%s", c.called(), ending(exit, nil), during, c.out.saidLast())
	}
	return fmt.Sprintf("%s ended with %s and wrote no report: it has stopped early, or does not take %s as the path for JUnit XML or for a directory of such files%s",
		c.called(), ending(exit, nil), junitHere, c.out.saidLast())
}

// crashed is the message of a run that has died. Runtimes begin a long dump with what says most.
func (c *commandRun) crashed(exit process.Exit) string {
	const dumpWithin = 1 << 20
	printed, words := c.out.endOf(output.Stderr, dumpWithin), c.out.lastWords()
	how := ending(exit, nil)
	if exit.Signal == 0 {
		how += ", as after " + crashCodes[exit.Code]
	}
	why, dump := fatalDump(printed)
	if len(dump) > stderrKept {
		words = strings.TrimSpace(c.out.lastOf(output.Stdout, stdoutKept) + "\n" + endsOf(dump, stderrKept, 0))
	}
	return fmt.Sprintf("%s crashed%s: %s%s\n%s", c.called(), c.out.whileRunning(), how, afterColon(cmp.Or(nativeReason(printed), why)), words)
}

// blame gives a verdict to the files of which no test was seen, or else to the program.
func (c *commandRun) blame(v verdict, seen map[string]bool) {
	if !c.giveUnseen(v, seen) {
		v.file, v.name = "", filepath.Base(c.name)
		if len(c.files) == 1 {
			v.file = c.files[0]
		}
		c.record(v)
	}
}

// giveUnseen gives a verdict to the files of which no test was seen, and reports whether there are such.
func (c *commandRun) giveUnseen(v verdict, seen map[string]bool) (told bool) {
	for _, f := range c.files {
		if !seen[f] && !seen["./"+f] {
			v.file, told = f, true
			c.record(v)
		}
	}
	return told
}
