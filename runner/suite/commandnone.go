package suite

import (
	"errors"
	"io/fs"
	"regexp"
	"slices"
	"strings"

	"github.com/labmesh/labmesh"
	"github.com/labmesh/labmesh/junit"
	"github.com/labmesh/labmesh/process"
)

// Some programs fail when they have no test to run. A filter may leave none in the files of one run, and many in the suite.

// noneChosen is how a program ends then. It must not end so for anything else, such as a file that does not load.
type noneChosen struct {
	code       int
	command    string // a pattern that is in its command
	printed    string // and one that is in what it prints
	unreported bool   // it writes no report
	patterns   bool   // it takes its files as regular expressions, and may not find one with such a sign in its name
}

var noneChosenBy = []noneChosen{
	{code: 5, command: `\bpy\.?test\b`},
	{code: 5, printed: `(?m)^=+ test session starts =+$`},                                                       // pytest below a script
	{code: 5, printed: `(?m)^Ran 0 tests in `, unreported: true},                                                // unittest
	{code: 252, printed: `(?m)^\[ ERROR \] Suite '.*' contains no tests matching `, unreported: true},           // Robot Framework
	{code: 1, printed: `(?m)^error: regex ".*" matched 0 tests\.`},                                              // Bun
	{code: 2, printed: `(?m)^Incomplete: No specs found$`, unreported: true},                                    // Jasmine
	{code: 1, printed: `^\s*Class \S+ declared in .* is abstract\s*$`, unreported: true},                        // PHPUnit 9
	{code: 1, printed: `(?ms)^(All examples were filtered out|No examples found\.)$.*^0 examples, 0 failures$`}, // RSpec
	{code: 1, command: `\bmocha\b.* --fail-zero\b`, printed: `^\s*$`},
	// Playwright says the same below the error of a file, and of files that its configuration leaves out for the path of their copy.
	{code: 1, command: ` (--grep|-[gG]\b)`, patterns: true, printed: `^\s*Error: No tests found\.?(\s+(Make sure|You may need) .*)*\s*$`},
}

// foundNone reports whether the run has failed only since its part of the files has no test to run. Its verdicts then say
// [junit.NoneChosen]: a suite in which all do has failed.
func (c *commandRun) foundNone(exit process.Exit) bool {
	const within = 64 << 10
	if !c.conf.Others || exit.Code == 0 || exit.Signal != 0 || exit.Stopped {
		return false
	}
	command, printed := strings.Join(c.conf.Command, " "), c.out.plainEnd(within)
	at := slices.IndexFunc(noneChosenBy, func(n noneChosen) bool {
		return n.code == exit.Code && regexp.MustCompile(n.command).MatchString(command) && regexp.MustCompile(n.printed).MatchString(printed)
	})
	if at < 0 || noneChosenBy[at].patterns && strings.ContainsAny(strings.Join(c.files, ""), `\^$|?*+()[]{}`) {
		return false
	}
	kept, err := c.keepReport()
	if err != nil {
		return false
	}
	ran := false
	err = readReports(kept, func(t junit.Result) { ran = ran || t.Verdict != labmesh.TestSkipped })
	return !ran && (err == nil || noneChosenBy[at].unreported && errors.Is(err, fs.ErrNotExist)) && failedOutside(c.out.plainAll()) == ""
}

// skipFiles gives the files of such a run their verdict, unless a case of its report may be theirs.
func (c *commandRun) skipFiles(seen map[string]bool) {
	for file := range seen {
		if !slices.Contains(c.files, strings.TrimPrefix(file, "./")) {
			return
		}
	}
	c.giveUnseen(verdict{verdict: labmesh.TestSkipped, message: junit.NoneChosen}, seen)
}

// bunRanNone ends the output of Bun for files without tests, of which it writes no report.
var bunRanNone = regexp.MustCompile(`(?m)^Ran 0 tests across \d+ files?\.`)
