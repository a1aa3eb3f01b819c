package suite

import (
	"regexp"
	"slices"
	"strings"

	"github.com/labmesh/labmesh/junit"
)

// The report of Bun says no more of a failure than its type. The error is on stderr, above the line that says which test failed.

var (
	onlyAType = regexp.MustCompile(`^\w+Error$`)
	bunEnded  = regexp.MustCompile(`^(?:\((pass|fail|skip|todo)\)|([✓✗»✎])) (.*?)(?: \[[\d.]+m?s\])?\n?$`)
	bunRaised = regexp.MustCompile(`(?m)^(?:error|\w*(?:Error|Exception)|E[A-Z]+): `)
)

// bunFailure is a test that Bun has called failed, by its groups and name, and what it printed of that with the error first.
type bunFailure struct{ title, text string }

// bunFailures are those of an output, in its order.
type bunFailures []bunFailure

func readBun(printed string) bunFailures {
	all := bunFailures{}
	var above strings.Builder
	for line := range strings.Lines(junit.Text(printed).Plain()) {
		m := bunEnded.FindStringSubmatch(line)
		switch why, below := strings.CutPrefix(line, "  ^ "); {
		case below && above.Len() == 0 && len(all) > 0:
			all[len(all)-1].text = strings.TrimSpace(why + all[len(all)-1].text)
		case m == nil:
			above.WriteString(line)
		case m[1] == "fail" || m[2] == "✗":
			text := above.String()
			if at := bunRaised.FindStringIndex(text); at != nil {
				text = strings.TrimSpace(text[at[0]:]) + "\n\n" + text[:at[0]]
			}
			all = append(all, bunFailure{m[3], strings.TrimSpace(text)})
			fallthrough
		default:
			above.Reset()
		}
	}
	return all
}

// take is the text of the first failure of a test with this name that has not been taken; "" where there is none.
func (all *bunFailures) take(name string) string {
	at := slices.IndexFunc(*all, func(f bunFailure) bool { return f.title == name || strings.HasSuffix(f.title, " > "+name) })
	if at < 0 {
		return ""
	}
	text := (*all)[at].text
	*all = slices.Delete(*all, at, at+1)
	return text
}
