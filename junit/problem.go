package junit

import (
	"encoding/json"
	"regexp"
	"strings"
)

// A failure in a report has a head, which is its message or type, and a text. Tools fill them as they please.

var (
	// idleHead says no more than that something failed, or was skipped.
	idleHead = regexp.MustCompile(`(?i)^(fail(ed|ure)|(build )?error|skipped|(unexpected )?exception|none|\d+ assertion\(s\) failed\.)$`)
	// howItEnded is the head that CTest, Meson or nextest gives a test whose program did not end as a test does.
	howItEnded = regexp.MustCompile(`(?i)^(timeout|segfault|illegal|numerical|subprocess \w+|process aborted with .*|killed by signal .*|test failure with exit code \d+)$`)
	// notStarted is the head that CTest gives a test which it could not start. What that lacks is in place of its output.
	notStarted = regexp.MustCompile(`^(Unable to find executable|Required Files Missing|Failed to change working directory|Invalid Test Properties)$`)

	nodeCause = regexp.MustCompile(`(?s)\A\[?Error \[ERR_TEST_FAILURE\]: .*?\n  cause: (\w*(?:Error|Exception)\b.*)\n\}\z`)
	ofNode    = regexp.MustCompile(`\n +at (?:async )?(?:.*\()?(?:node:[^\s)]+|<anonymous>|index \d+)\)?`) // a frame of its own
	// goEvent is a line of go test -v that says which test runs, as gotestsum leaves it in.
	goEvent = regexp.MustCompile(`(?m)^=== (RUN|PAUSE|CONT|NAME) +(Test|Example|Fuzz)\S*$\n?`)
	// titled begins a text of Playwright: the place and the name of the test, and perhaps a rule.
	titled = regexp.MustCompile(`\A(?:\[[^\n]*\] › )?\S+:\d+:\d+ › .*\n\n`)

	// complains is a line in which a program or a library of checks says what is wrong.
	complains = regexp.MustCompile(`(?m)^.*(?:\S[:(]\d+\)?: (?:Failure$|FAILED:|(?:FATAL )?ERROR:)|\bFAIL(?:ED)?: \S|[Aa]ssertion .*failed|(?:Error|Exception|\berror|\bERROR|\bFATAL|\bwhat\(\)):).*$`)
)

// cppuBreak is a line break in a head of CppUTest.
const cppuBreak = "{newline}"

// message is the head and the text of a failure as one, with nothing said twice.
func message(head, text string) string {
	head, text = withoutGoEvents(strings.ReplaceAll(head, cppuBreak, "\n")), withoutGoEvents(text)
	if m := nodeCause.FindStringSubmatch(text); m != nil {
		return NodeError(m[1])
	}
	if strings.HasPrefix(text, `{"message":`) { // jest-junit writes the error of an afterAll so
		var thrown struct{ Stack string }
		if json.Unmarshal([]byte(text), &thrown) == nil && thrown.Stack != "" {
			return thrown.Stack
		}
	}
	if title := titled.FindString(text); title != "" {
		return strings.TrimSpace(unindented(text[len(title):]))
	}
	cut, shortened := strings.CutSuffix(head, "...")
	if strings.HasPrefix(text, strings.TrimPrefix(head, "Uncaught ")) || text != "" && idleHead.MatchString(head) || shortened && strings.Contains(text, cut) {
		return text
	}
	return strings.TrimSpace(head + "\n" + text)
}

// NodeError is an error that Node has printed with an indent, without that and without the frames of Node itself.
func NodeError(text string) string {
	return strings.TrimSpace(strings.ReplaceAll(ofNode.ReplaceAllString(text, ""), "\n  ", "\n"))
}

func withoutGoEvents(text string) string {
	if strings.Contains(text, "=== ") { // the expression is much slower
		text = goEvent.ReplaceAllString(text, "")
	}
	return strings.TrimSpace(text)
}

var sanitizerSays = regexp.MustCompile(`SUMMARY: (?:Address|Leak|Thread|Memory)Sanitizer: .*`)

// Sanitized is the line in which a sanitizer that fails its program sums up what it found first; "" where an output has none.
// Its other lines have addresses and the id of a process, which would tell equal faults apart.
func Sanitized(output string) string { return strings.TrimSpace(sanitizerSays.FindString(output)) }

// Why is the line that says why a case failed whose report has that only in what it printed, as those of CTest and Meson: the first
// complaint, or else its last words. It is "" where the message begins with the reason. Hide gets the output before any is cut off.
func (r *Result) Why(hide func(string) string) string {
	head := strings.TrimSpace(strings.TrimSuffix(r.Message, r.printed))
	ended := howItEnded.MatchString(head)
	if r.printed == "" || head != "" && !ended && !idleHead.MatchString(head) && !notStarted.MatchString(head) {
		return ""
	}
	output, why := Text(hide(r.printed)).Plain(), ""
	if at := complains.FindStringIndex(output); at != nil {
		if why = inLine(output[at[0]:at[1]]); strings.HasSuffix(why, ":") || strings.HasSuffix(why, ": Failure") {
			why = joined(why, inLine(output[at[1]:]))
		}
	} else {
		why = inLine(output[strings.LastIndexByte(output, '\n')+1:])
	}
	if summary := Sanitized(output); summary != "" && (why == "" || strings.Contains(why, "Sanitizer")) {
		why = summary
	}
	switch {
	case why == "" || head == "" && why == firstLine(output):
		return ""
	case ended:
		return head + ": " + why
	}
	return why
}
