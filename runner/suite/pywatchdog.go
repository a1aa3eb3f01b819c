package suite

import (
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"
)

// A suite may have a timer of its own that prints all stacks, and ends the interpreter with 1.

var (
	// faulthandlerDump is that of dump_traceback_later, at the end of an output.
	faulthandlerDump = regexp.MustCompile(`Timeout \(\d[\d:.]*\)!\n((?:(?:Thread 0x|  |\.\.\.).*\n|\n)+)$`)

	// These are of pytest-timeout, which has its report between two rules.
	timeoutRule    = regexp.MustCompile(`\++ Timeout \++`)
	timeoutSection = regexp.MustCompile(`~+ (?:Captured (\w+)|Stack of (.*) \((\d+)\)) ~+`)
	timeoutFrame   = regexp.MustCompile(`(?m)^(  File ".*", line \d+),( in .*)`)
)

// watchdog names the timer whose report ends the output of a test, if any, and returns the remains as that has them.
func (o *testOutput) watchdog(r remains) (timer string, dump remains) {
	stderr := o.uncaptured()
	for _, printed := range []string{o.stdout(), stderr} { // older versions write to the latter
		if dump, ok := pytestTimeout(printed); ok {
			dump.stacks = o.c.stacks(dump.stacks)
			return "pytest-timeout", dump
		}
	}
	for _, printed := range []string{r.stderr, stderr} { // pytest has it write past what it captures
		if m := faulthandlerDump.FindStringSubmatch(printed + "\n"); m != nil {
			r.stacks, r.stderr = o.c.stacks(m[1]), strings.TrimSpace(strings.TrimSuffix(r.stderr+"\n", m[0]))
			return "faulthandler", r
		}
	}
	return "", r
}

// pytestTimeout reads the report with which an output ends, if it does.
func pytestTimeout(printed string) (r remains, ok bool) {
	parts := timeoutRule.Split(goColour.ReplaceAllString(printed, ""), -1)
	if len(parts) < 2 || strings.TrimSpace(parts[len(parts)-1]) != "" {
		return r, false
	}
	report := parts[len(parts)-2]
	texts := timeoutSection.Split(report, -1)[1:]
	var stacks strings.Builder
	for i, head := range timeoutSection.FindAllStringSubmatch(report, -1) {
		switch head[1] {
		case "stdout":
			r.stdout = strings.TrimSpace(texts[i])
		case "stderr":
			r.stderr = strings.TrimSpace(texts[i])
		case "":
			thread, _ := strconv.ParseUint(head[3], 10, 64) // they are digits
			fmt.Fprintf(&stacks, "\nThread 0x%016x [%s] (most recent call first):\n", thread, head[2])
			for _, frame := range slices.Backward(timeoutFrame.FindAllStringSubmatch(texts[i], -1)) {
				stacks.WriteString(frame[1] + frame[2] + "\n")
			}
		}
	}
	r.stacks = stacks.String()
	return r, r.stacks != ""
}
