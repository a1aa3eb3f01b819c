// Package junit reads and writes test reports in JUnit XML.
//
// [Read] takes them as any tool may have written them: with test cases anywhere,
// in other encodings than they say, with characters that XML does not allow, cut
// off, or huge. It keeps one test case in memory at a time, and of each text no
// more than a bounded part. [Report.Write] writes them as build servers read
// them: valid whatever tests printed, with the counts and times that the format
// wants at every level.
package junit

import (
	"bufio"
	"encoding/xml"
	"io"
	"regexp"
	"strings"
	"time"
)

// messageFirstMax bounds the message attribute of a problem; the whole text is its body.
const messageFirstMax = 400

// Report is a whole report.
type Report struct {
	Name   Text
	Suites []Suite
}

// Suite is test cases that belong together, as those of a file.
type Suite struct {
	Name      Text
	Timestamp string // see Timestamp
	Cases     []Case
}

// totals are the counts of a suite or of all, and the time that its cases took.
type totals struct {
	tests, failures, errors, skipped int
	time                             Seconds
}

// Case is one test case. It passed unless it has a failure, an error or a skip.
type Case struct {
	Name       Text
	Class      Text
	File       Text
	Time       Seconds
	Properties []Property // what else is known of it
	Failure    *Problem   // it said no
	Error      *Problem   // it could not say anything
	Skipped    *Problem
	Flaky      []*Problem // of earlier runs of a case that passed, as Maven's surefire has them
	Rerun      []*Problem // of earlier runs of one that did not
	Stdout     Text
	Stderr     Text
}

// Problem is why a case did not pass.
type Problem struct {
	Message Text // in one line
	Type    Text
	Text    Text
}

// Text is anything that somebody wrote. It is written as Plain has it.
type Text string

// Seconds is a time. It is written with three digits, and never below 0.
type Seconds float64

// MarshalText has JSON hold the same text as XML.
func (t Text) MarshalText() ([]byte, error) { return []byte(t.Plain()), nil }

// Timestamp is t as JUnit has it, "" where it is not known.
func Timestamp(t time.Time) string {
	if t.IsZero() {
		return ""
	}
	return t.UTC().Format("2006-01-02T15:04:05")
}

// Write counts and writes a report.
func (r *Report) Write(w io.Writer) error {
	e := encoder{w: bufio.NewWriter(w)}
	e.write(strings.TrimSpace(xml.Header))
	e.report(r)
	e.write("\n")
	return e.w.Flush()
}

func (s *Suite) totals() (t totals) {
	for i := range s.Cases {
		c := &s.Cases[i]
		t.add(totals{1, present(c.Failure), present(c.Error), present(c.Skipped), max(c.Time, 0)})
	}
	return t
}

func (t *totals) add(more totals) {
	t.tests, t.failures, t.errors = t.tests+more.tests, t.failures+more.failures, t.errors+more.errors
	t.skipped, t.time = t.skipped+more.skipped, t.time+more.time
}

func present(p *Problem) int {
	if p == nil {
		return 0
	}
	return 1
}

// NewProblem is a message as JUnit has it: its [Reason] as an attribute, and all of it as text.
func NewProblem(kind, message string) *Problem {
	reason := Reason(message)
	if runes := []rune(reason); len(runes) > messageFirstMax {
		reason = string(runes[:messageFirstMax-1]) + "…"
	}
	return &Problem{Message: Text(reason), Type: Text(kind), Text: Text(Text(message).Plain())}
}

// ansi is what colours text on a terminal and moves its cursor.
var ansi = regexp.MustCompile(`\x1b\[[0-9;?]*[ -/]*[@-~]`)

// Plain is t without terminal colours and without the characters that XML cannot
// hold in any form, which are no text for people either.
func (t Text) Plain() string {
	if t.isPlainASCII() {
		return string(t)
	}
	return strings.Map(func(r rune) rune {
		switch {
		case r == '\t' || r == '\n' || r == '\r',
			r >= 0x20 && r <= 0xd7ff, r >= 0xe000 && r <= 0xfffd, r >= 0x10000 && r <= 0x10ffff:
			return r
		}
		return -1
	}, ansi.ReplaceAllString(strings.ToValidUTF8(string(t), "\ufffd"), ""))
}

// isPlainASCII reports whether t is lines of printable ASCII, as most texts are.
func (t Text) isPlainASCII() bool {
	for _, b := range []byte(t) {
		if b > '~' || b < ' ' && b != '\n' && b != '\t' {
			return false
		}
	}
	return true
}
