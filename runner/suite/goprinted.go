package suite

import (
	"regexp"
	"slices"
	"strings"

	"github.com/labmesh/labmesh"
	"github.com/labmesh/labmesh/internal/ends"
	"github.com/labmesh/labmesh/output"
)

// Bytes of a message that tells how a Go program has died.
const (
	wholeWithin   = labmesh.CaseMessageBytesMax - 600 // it has a line of its own before
	deathHeadKept = 400
)

var (
	// deathBegins is the first line of a report of the runtime, and stuck that of one in which no goroutine is to blame.
	deathBegins = regexp.MustCompile(`^(panic: |fatal error: |SIG[A-Z]+: )`)
	stuck       = regexp.MustCompile(`^(panic: test timed out|fatal error: all goroutines are asleep|SIGQUIT)`)
	firstStack  = regexp.MustCompile(`\ngoroutine \d+ `)
)

// goPrinted is an output whose ends are kept, and the last report of a death in it whole: that may begin anywhere, and say most in its middle.
type goPrinted struct {
	ends.Text
	before string // that report
	report []byte
	stacks bool // it has come to them
}

func (p *goPrinted) add(line string) {
	if (p.report == nil || p.stacks) && deathBegins.MatchString(line) {
		p.before, p.report, p.stacks = p.String(), []byte{}, false
	}
	if p.report != nil && len(p.report) < dumpBytesMax {
		p.report = append(p.report, line...)
		p.stacks = p.stacks || strings.HasPrefix(line, "goroutine ")
	}
	p.Add(line)
}

// ofDeath is the output of a program that has died. Where a message has no room for all, the report is down to its first lines and the
// stacks that say most. Secrets are hidden before: nobody would know a part of one.
func (p *goPrinted) ofDeath(secrets map[string]string) string {
	if all := p.String(); len(all) <= wholeWithin || !p.stacks {
		return all
	}
	report := output.NewRedactor(secrets).String(string(p.report))
	at := firstStack.FindStringIndex(report)
	if at == nil {
		return p.String()
	}
	text, dump, stacks := p.before+endsOf(report[:at[0]], deathHeadKept, 0), report[at[0]+1:], ""
	if stuck.MatchString(report) {
		stacks = telling(dump, "", roomAfter(text))
	}
	if stacks == "" {
		stacks = endsOf(culprit(dump), roomAfter(text), outerLines)
	}
	return text + "\n" + strings.TrimSpace(stacks) + "\n\n" + afterStacks(dump)
}

// afterStacks are the last lines of a dump that are of no stack: Go says there how the program ended, or a test goes on whose child has died.
func afterStacks(dump string) string {
	const most = 4
	_, rest, _ := strings.Cut(dump[max(strings.LastIndex(dump, "\n\t"), 0)+1:], "\n")
	lines := slices.Collect(strings.Lines(rest))
	return strings.Join(lines[max(len(lines)-most, 0):], "")
}

// culprit is the first stack of a dump that is not the runtime's alone.
func culprit(dump string) string {
	stacks := strings.Split(dump, "\n\n")
	for _, stack := range stacks {
		if framesOf(stack) != "" {
			return stack
		}
	}
	return stacks[0]
}
