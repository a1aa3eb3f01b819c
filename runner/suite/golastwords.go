package suite

import (
	"cmp"
	"errors"
	"regexp"
	"strings"

	"github.com/labmesh/labmesh/junit"
	"github.com/labmesh/labmesh/process"
)

var (
	// goSilent is a line that does not say why a test or its program failed.
	goSilent = regexp.MustCompile(`^(FAIL(\t|$)|PASS$|--- |exit status \d+$|coverage: |\PL*$)`)
	exitLine = regexp.MustCompile(`(?m)^exit status .*\S`)
	passedOn = regexp.MustCompile(` \[recovered(, repanicked)?\]$`) // as package testing does with each panic
	goStack  = regexp.MustCompile(`(?m)^\S.*\n\t.+\.(go|s):\d+.*$`)
	// diedAmid is a report of the runtime that follows output without a line break, with the first function of its stack.
	diedAmid = regexp.MustCompile(`((?:panic|fatal error): .*)\n(?:\[signal .*\n)?\n(?:goroutine \d+ .*|runtime stack):\n(.*)`)
	// ginkgoRefuses has the first sentence of what Ginkgo says of a suite that is wrongly built. It ends with a link.
	ginkgoRefuses = regexp.MustCompile(`\n  (\S(?:.|\n  )*?)\.(?: .*)?\n(?:  .*\n|\n)*  Learn more at:\s+http://onsi\.`)
)

// died is the line in which the runtime or Go says that a program has died; "" where there is none.
func died(text string) string {
	for left := text; left != ""; {
		line, rest, _ := strings.Cut(left, "\n")
		if line == "panic: " { // its value begins with a line break, as those of testify's mocks do
			next, _, _ := strings.Cut(strings.TrimSpace(rest), "\n")
			line += next
		}
		if crashLine.MatchString(line) {
			return passedOn.ReplaceAllString(strings.TrimSpace(line), "")
		}
		left = rest
	}
	for _, m := range diedAmid.FindAllStringSubmatch(text, -1) {
		if !strings.HasPrefix(m[2], "runtime/debug.Stack") { // a program logs that, and goes on
			return strings.TrimSpace(m[1])
		}
	}
	return ""
}

// lastSaid is the last line of a program that says something, as that of log.Fatal does, or the one that announces it by a colon.
func lastSaid(text string) string {
	if m := ginkgoRefuses.FindStringSubmatch(goColour.ReplaceAllString(text, "")); m != nil {
		return strings.ReplaceAll(m[1], "\n  ", " ")
	}
	text, _, _ = strings.Cut(text, "\nUsage of ")
	var said, before string
	for line := range strings.Lines(goStack.ReplaceAllString(text, "")) {
		if line = strings.TrimSpace(line); goSilent.MatchString(line) {
			continue
		}
		if !strings.HasSuffix(before, ":") {
			said = line
		} else if said == before {
			said += " " + line
		}
		before = line
	}
	return said
}

// lastWordsFirst has what a test or a program printed begin with its last words, where its first line would be taken for the reason.
func lastWordsFirst(text string) string {
	first, _, _ := strings.Cut(strings.TrimSpace(text), "\n")
	reason, last := junit.Reason(text), cmp.Or(died(text), lastSaid(text))
	if last == "" || last == first || reason == "" || !strings.HasSuffix(strings.TrimSpace(first), reason) {
		return text
	}
	return last + "\n\n" + text
}

// goEnding says how a test program ended that has printed text.
func goEnding(exit process.Exit, err error, text string) string {
	if before, _, aborted := strings.Cut(text, "SIGABRT: abort\n"); aborted && nativeReason(before) != "" {
		return "SIGABRT: " + nativeReason(before)
	}
	if line := cmp.Or(junit.Sanitized(sanitizerReport(text)), died(text), exitLine.FindString(text)); line != "" {
		return line
	}
	if errors.Is(err, errTooMuch) {
		return err.Error()
	}
	return "it ended its program" + afterColon(lastSaid(text)) + "; go test ended with " + ending(exit, nil)
}

// afterTests is what a program has said of its failure once its tests had passed, as a check for leaks does.
func afterTests(text string) string {
	text = text[max(strings.LastIndex(text, "PASS\n"), 0):]
	return cmp.Or(died(text), lastSaid(text))
}

func afterColon(words string) string {
	if words == "" {
		return ""
	}
	return ": " + words
}
