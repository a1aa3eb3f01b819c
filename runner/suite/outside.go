package suite

import (
	"regexp"
	"strings"

	"github.com/labmesh/labmesh/junit"
)

// Most reports lack what has failed outside of a test. The exit code tells of it, but not beside a test that has failed too.

// Beginnings of lines in which programs say that such a thing has failed.
var (
	reasonBelow = []string{
		`An error occurred in an .after\(:\w+\). hook`,           // RSpec
		`Vitest caught \d+ unhandled error`,                      // Vitest
		`Suite error: `,                                          // Jasmine
		`# Unhandled error between tests`,                        // Bun
		`\[ERROR\] Failed to execute goal .*Compilation failure`, // Maven
		`> Compilation failed; see`,                              // Gradle
	}
	reasonAbove  = `\d+ errors? (?:was|were) not a part of any test` // Playwright
	reasonWithin = []string{
		`\w*Error: Jest: Got error running globalTeardown`,
		`HOOK-ERROR in after_(?:all|feature): |CLEANUP-ERROR in `,                               // behave
		`\[  FAILED  \] \S+: SetUpTestSuite or`,                                                 // GoogleTest
		`\[ERROR\] (?:The forked VM terminated|Failed to execute goal .*: There was a timeout)`, // Maven
		`> (?:Process 'Gradle Test Executor \d+' finished with|Timeout has been exceeded)`,      // Gradle
		`\[----\] Warning! The test .* crashed during its setup or teardown`,                    // Criterion
		`!+ (?:_pytest\.outcomes\.Exit|KeyboardInterrupt)\b`,                                    // pytest
		`SUMMARY: (?:(?:Thread|Leak)Sanitizer: |AddressSanitizer: \d+ byte\(s\) leaked)`,        // these let the tests go on
	}

	outsideTests = regexp.MustCompile(`^ *(?:(` + strings.Join(reasonBelow, "|") + `)|(` + reasonAbove + `)|` + strings.Join(reasonWithin, "|") + `)`)
)

// unindentedError is one that Playwright prints outside of a test.
var unindentedError = regexp.MustCompile(`(?m)^\w*Error: .+`)

// standsForOutside reports whether a bad case is such a failure: as Vitest 5, Bun 1.5 and newer GoogleTest report it, or as a test of
// CTest or Meson is a whole program.
func standsForOutside(t junit.Result) bool {
	return t.Suite == "vitest unhandled errors" || t.Name == "(unhandled error)" || t.Name == "" && t.Class == "" || strings.Contains(t.Message, "Sanitizer: ")
}

// failedOutside says what has failed by an output besides tests, with the reason first; "" where nothing reads so.
func failedOutside(said string) string {
	const within = 64 << 10                                    // bytes below such a line that may have its reason
	if strings.Contains(said, "Testing stopped early after") { // Playwright counts that as such an error
		return ""
	}
	end := 0
	for line := range strings.Lines(said) { // much faster than one search of all
		end += len(line)
		m := outsideTests.FindStringSubmatch(line)
		if m == nil {
			continue
		}
		var reason string
		switch below, above := m[1] != "", m[2] != ""; {
		case below:
			reason = firstComplaint(said[end:min(end+within, len(said))])
		case above:
			reason = firstComplaint(unindentedError.FindString(said[:end]))
		}
		return strings.TrimSpace(reason + "\n" + strings.TrimPrefix(strings.Trim(line, " \r\n!>"), mavenMark))
	}
	return ""
}

// withReasonFirst is a message whose first line is taken for its reason, though the errors of tests that failed may follow.
func withReasonFirst(message string) string {
	first, rest, _ := strings.Cut(message, "\n")
	if reason := strings.TrimSuffix(first, junit.LastWords); junit.Reason(message) != reason {
		return first + "\n" + junit.Stated(reason) + rest
	}
	return message
}
