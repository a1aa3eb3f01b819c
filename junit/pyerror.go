package junit

import (
	"regexp"
	"strings"
)

// explained begins what pytest adds below the message of an assert.
var explained = regexp.MustCompile(`\n +assert `)

// pythonError is the text of an exception in a line: its first, and where that does not say what was wrong, what stands below it.
func pythonError(text string) string {
	if before, stack, quotes := strings.Cut(text, traceback); quotes && raised(stack) != "" {
		return strings.TrimRight(firstLine(before), ":. ") + ": " + raised(stack)
	}
	line, rest, _ := strings.Cut(text, "\n")
	if line = strings.TrimSpace(line); strings.HasSuffix(line, ":") && !strings.Contains(line, " ") { // only a place, or the name of an error
		return joined(line, firstLine(rest))
	}
	if at := explained.FindStringIndex(text); at != nil {
		text = text[:at[0]]
	}
	return withValues(text)
}

// raised is the last exception in a text that follows the head of a traceback, as another program has printed it; "" where it has none.
func raised(text string) string {
	if at := strings.LastIndex(text, traceback); at >= 0 {
		text = text[at+len(traceback):]
	}
	frames := indent(text)
	if frames < 0 || !strings.HasPrefix(text[frames:], `File "`) {
		return ""
	}
	for line := range strings.Lines(text) {
		if at := indent(line); at >= 0 && at < frames {
			return strings.TrimSpace(line)
		}
	}
	return ""
}
