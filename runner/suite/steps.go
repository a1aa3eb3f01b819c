package suite

import (
	"regexp"
	"slices"
	"strconv"
	"strings"
)

// Tests that pass things on through a server or a database often say so: by their names, or by why they skip themselves.

// stepsLeast is how many tests in a row must be numbered to be taken for steps.
const stepsLeast = 3

var (
	// stepName has the number or letter of a step and its words, as in test_02_log_in and TestStep2LogIn, and not test_2d or test_404_page.
	stepName = regexp.MustCompile(`^[tT]est_?(?:[sS]tep_?)?(0*\d\d?|[a-e])(_\pL\w+|[A-Z][a-z]\w*)$`)
	skipCall = regexp.MustCompile(`kip(?:f|Test)?\(\s*f?["'](.*)`)
	// skipsAfter is a reason that blames a test before.
	skipsAfter = regexp.MustCompile(`(?i)\b(previous|earlier|prior|preceding) (test|step)|\b(no|not|nothing|never)( \w+)?( (was|were|been|yet))? created\b`)
	skipsFor   = regexp.MustCompile(`(?i)\b(first|before|after|depend|require|need|fail|did)`)
)

// areSteps reports whether some tests, in their order, are numbered upwards and each does something else.
func areSteps(names []string) bool {
	last, deeds := int64(-1), []string(nil)
	for _, name := range names {
		m := stepName.FindStringSubmatch(name)
		if m == nil {
			deeds = nil
			continue
		}
		number, _ := strconv.ParseInt(m[1], 16, 0) // so letters have their order too
		deed := strings.TrimRight(m[2], "0123456789")
		if number <= last || slices.Contains(deeds, deed) {
			deeds = nil
		}
		if last, deeds = number, append(deeds, deed); len(deeds) == stepsLeast {
			return true
		}
	}
	return false
}

// skipsForEarlier reports whether a source has a test skip itself for want of one of some earlier tests.
func skipsForEarlier(source string, earlier []string) bool {
	isEarlier := func(word string) bool { return len(word) > len("tests") && slices.Contains(earlier, word) }
	return slices.ContainsFunc(skipCall.FindAllStringSubmatch(source, -1), func(m []string) bool {
		return skipsAfter.MatchString(m[1]) && !strings.Contains(m[1], "fixture") ||
			skipsFor.MatchString(m[1]) && slices.ContainsFunc(strings.FieldsFunc(m[1], isNoWord), isEarlier)
	})
}
