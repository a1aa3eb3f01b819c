package junit

import (
	"cmp"
	"regexp"
	"strings"
)

// explained begins what pytest adds below the message of an assert.
var explained = regexp.MustCompile(`\n +assert `)

// framed is the name of an error whose text begins with a rule.
var framed = regexp.MustCompile(`\A(\s*\S+:)\s+[*=#~_-]{10,}\n`)

// pythonError is the text of an exception in a line: its first, and where that does not say what was wrong, what stands below it.
func pythonError(text string) string {
	if reason := quoting(text); reason != "" {
		return reason
	}
	if at := explained.FindStringIndex(text); at != nil {
		text = text[:at[0]]
	}
	text = framed.ReplaceAllString(text, "$1\n")
	line, rest, _ := strings.Cut(text, "\n")
	if line = strings.TrimSpace(line); strings.HasSuffix(line, ":") && !strings.Contains(line, " ") { // only a place, or the name of an error
		return joined(line, cmp.Or(differing(rest), firstLine(rest)))
	}
	return withValues(text)
}

// quoting is the first line of a text that quotes tracebacks of another program, with the last exception in them; "" for any other text.
func quoting(text string) string {
	before, _, _ := strings.Cut(text, traceback)
	last := strings.LastIndex(text, traceback)
	if last < 0 {
		return ""
	}
	stack := text[last+len(traceback):]
	frames := indent(stack)
	if frames < 0 || !strings.HasPrefix(stack[frames:], `File "`) {
		return ""
	}
	for line := range strings.Lines(stack) {
		if at := indent(line); at >= 0 && at < frames {
			return strings.TrimPrefix(strings.TrimRight(firstLine(before), ":. ")+": "+strings.TrimSpace(line), ": ")
		}
	}
	return ""
}
