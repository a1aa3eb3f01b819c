package suite

import (
	"regexp"
	"strings"

	"github.com/labmesh/labmesh/junit"
)

// The report of Bun says no more of a failure than its type. The error is on stderr, above the line that says which test failed.

var (
	bunEnded  = regexp.MustCompile(`^(?:\((pass|fail|skip|todo)\)|([✓✗»✎])) (.*?)(?: \[[\d.]+m?s\])?\n?$`)
	bunRaised = regexp.MustCompile(`(?m)^(?:error|\w*(?:Error|Exception)|E[A-Z]+): `)
)

func readBun(printed string) printedFailures {
	all := printedFailures{}
	var above strings.Builder
	for line := range strings.Lines(junit.Text(printed).Plain()) {
		m := bunEnded.FindStringSubmatch(line)
		switch why, below := strings.CutPrefix(line, "  ^ "); {
		case below && above.Len() == 0 && len(all) > 0:
			all[len(all)-1].text = strings.TrimSpace(why + all[len(all)-1].text)
		case m == nil:
			above.WriteString(line)
		case m[1] == "fail" || m[2] == "✗":
			all = append(all, printedFailure{m[3], errorFirst(above.String())})
			fallthrough
		default:
			above.Reset()
		}
	}
	return all
}

// errorFirst is what Bun has printed of a test, from its error on, and then what was before that.
func errorFirst(text string) string {
	from := max(strings.Index(text, " ^\n"), 0) // below its quote of the source: the test may have logged errors
	if at := bunRaised.FindStringIndex(text[from:]); at != nil {
		text = strings.TrimSpace(text[from+at[0]:]) + "\n\n" + text[:from+at[0]]
	}
	return strings.TrimSpace(text)
}
