package junit

import (
	"regexp"
	"strings"
)

// NotTried ends the message of a test that has the verdict of another.
const NotTried = "\n--- this test did not run: others had ended so in a set-up that it needs ---"

var stopLine = regexp.MustCompile(`\n--- no more tests are to run: (.+) ---`)

// Stops ends the message of a failure that is to stop its suite; it is "" where why is.
func Stops(why string) string {
	if why == "" {
		return ""
	}
	return "\n--- no more tests are to run: " + why + " ---"
}

// WhyStops is what [Stops] was given for a message; "" where it has no such line.
func WhyStops(message string) string {
	if m := stopLine.FindStringSubmatch(message); m != nil {
		return m[1]
	}
	return ""
}

// WithoutNotes is a message without [NotTried] and what [Stops] has added: these do not tell faults apart.
func WithoutNotes(message string) string {
	return strings.TrimSuffix(stopLine.ReplaceAllString(message, ""), NotTried)
}
