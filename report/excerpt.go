package report

import (
	"fmt"
	"regexp"
	"strings"

	"github.com/labmesh/labmesh"
	"github.com/labmesh/labmesh/junit"
	"github.com/labmesh/labmesh/suite"
)

// Lines of a failure that are shown.
const (
	FailureLines = 40
	stackLines   = 16 // of a crash or a timeout: where it was is at the top
	contextLines = 10 // before a reason or a stack, and of each stream that pytest has captured
)

// goDied begins the message of a Go program that has died outside of its tests.
var goDied = regexp.MustCompile(`\A.*\b(panic|fatal error): `)

// Excerpt is the part of a test's message that says most: what the test has printed must not push out where it failed.
func Excerpt(text, test string, v labmesh.TestVerdict) string {
	const captured = "\n--- Captured "
	parts := strings.Split(text, captured)
	switch {
	case v == labmesh.TestCrashed || v == labmesh.TestTimeout:
		parts[0] = withOneStack(parts[0], test, v)
	case strings.Count(text, "\n") < FailureLines:
		return text
	case v == labmesh.TestError && goDied.MatchString(text):
		parts[0] = withOneStack(parts[0], test, v)
	default:
		parts[0] = aroundReason(parts[0], junit.Reason(text))
	}
	for i, part := range parts[1:] {
		parts[i+1] = firstAndLast(part, contextLines)
	}
	return strings.Join(parts, captured)
}

// aroundReason is the end of a text, or the lines around a reason that is further up and the last one, which may have its place.
func aroundReason(text, reason string) string {
	lines, at := strings.Split(text, "\n"), -1
	for i, line := range lines {
		if line = strings.TrimSpace(line); strings.Contains(line, reason) || line != "" && strings.HasPrefix(reason, line+" ") { // it may go on below
			at = i
		}
	}
	end := max(at-contextLines, 0) + FailureLines
	if at < 0 || end >= len(lines)-1 {
		return LastLines(text, FailureLines)
	}
	return fmt.Sprintf("%s\n… %d lines more\n%s", LastLines(strings.Join(lines[:end], "\n"), FailureLines), len(lines)-1-end, lines[len(lines)-1])
}

// withOneStack keeps the stack of the thread that crashed, or in which a test hangs.
func withOneStack(text, test string, v labmesh.TestVerdict) string {
	before, stack := suite.TellingStack(text, test, v)
	if stack == "" {
		return firstAndLast(text, FailureLines)
	}
	lines := strings.Split(stack, "\n")
	lines = lines[:min(len(lines), stackLines)]
	if more := strings.Count(text[len(before):], "\n") - len(lines); more > 0 {
		lines = append(lines, fmt.Sprintf("… %d lines more", more))
	}
	return firstAndLast(before, contextLines) + "\n" + strings.Join(lines, "\n")
}

// firstAndLast is the first line of a text and so many of its last.
func firstAndLast(text string, most int) string {
	first, rest, more := strings.Cut(text, "\n")
	if !more {
		return text
	}
	return first + "\n" + LastLines(rest, most)
}

// LastLines is the end of a text in so many lines, after one that says how many are missing.
func LastLines(text string, most int) string {
	lines := strings.Split(text, "\n")
	if len(lines) <= most {
		return text
	}
	return fmt.Sprintf("… %d lines above\n%s", len(lines)-most, strings.Join(lines[len(lines)-most:], "\n"))
}
