package junit

import "regexp"

// NotTried ends the message of a test that has the verdict of another.
const NotTried = "\n--- this test did not run: others had ended so in a set-up that it needs ---"

const toldToStop = "pytest was told to stop: "

var stopLine = regexp.MustCompile(`\n--- (` + toldToStop + `.+) ---`)

// ToldToStop ends the message of a failure after which pytest was to run no more tests; it is "" where why is.
func ToldToStop(why string) string {
	if why == "" {
		return ""
	}
	return "\n--- " + toldToStop + why + " ---"
}

// Stop is what [ToldToStop] has said in a message; "" where it has not.
func Stop(message string) string {
	if m := stopLine.FindStringSubmatch(message); m != nil {
		return m[1]
	}
	return ""
}
