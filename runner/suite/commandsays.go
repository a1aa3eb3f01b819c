package suite

import (
	"cmp"
	"context"
	"io"
	"regexp"
	"slices"
	"strings"
	"unicode"

	"github.com/labmesh/labmesh/junit"
	"github.com/labmesh/labmesh/output"
)

// cannotStart is the line in which a shell, env or the loader says why a program does not start.
var cannotStart = regexp.MustCompile(`.*(not found|No such file or directory|Permission denied|Exec format error).*`)

// lastWords is the end of what this run printed.
func (c *commandRun) lastWords() string {
	return strings.TrimSpace(c.printedSince(output.Stdout, c.from[0], 1500) + "\n" + c.printedSince(output.Stderr, c.from[1], 2000))
}

// saidLast follows a line that says how this run ended.
func (c *commandRun) saidLast() string { return junit.LastWords + "\n" + c.lastWords() }

// complaint is a line that says what is wrong, as Jest, interpreters and compilers write it. Those of Ruby, R, CMake and Maven go on
// in the next, as do lines that end with a colon. Or it says that coverage is too low, that there are no tests, or why Jest fails though all have passed.
var complaint = regexp.MustCompile(`(?:Test suite failed to run|Error in .*\) :|.*(?:Error|Exception|\berror|\bERROR)(?: ?\[\w+\]|\])?:)\s+(?:.*:\n\s*){0,2}.+` +
	`|\n(?:\w+::)+\w+:\n +.+|CMake Error at .*\):\s+.+|Parse error in .+|\S+:\[\d+,\d+\] .+(?:\n.* symbol: .+)?|.*coverage\b.*(?:below the expected minimum|threshold .*not met).*|No test(?:s| files) found.*` +
	`|Cannot log after tests are done.*|\d+ snapshot files? obsolete.*`)

// quotesSource is a line in which RSpec or Bun shows what has raised an error.
var quotesSource = regexp.MustCompile(`(?m)Failure/Error:.*|^ *\d+ \| .*`)

// plainEnd is the end of both streams of this run, without colours.
func (c *commandRun) plainEnd(most int64) string {
	return junit.Text(c.printedSince(output.Stderr, c.from[1], most) + "\n" + c.printedSince(output.Stdout, c.from[0], most)).Plain()
}

// mavenMark begins each line of a complaint of Maven.
const mavenMark = "[ERROR] "

// firstComplaint is what an output first complains of, in a line; "" where nothing reads so.
func firstComplaint(said string) string {
	const most = 300
	said = strings.Replace("\n"+said, "\nerror: Test failed\n", "\n", 1) // Deno ends so, whatever was wrong
	found := cmp.Or(junit.Sanitized(said), complaint.FindString(quotesSource.ReplaceAllString(said, "")), complaint.FindString(said))
	found = strings.Join(strings.Fields(strings.ReplaceAll(found, mavenMark, "")), " ")
	return clip(strings.TrimRight(found, ": "), most) // with a colon a reason would go on with what is put below it
}

// mentions are the last lines that the command printed of a test, for reports that keep the reason to themselves.
func (c *commandRun) mentions(test string) string {
	const most, within = 3, 64 << 10
	var lines []string
	for line := range strings.Lines(c.printedSince(output.Stdout, c.from[0], within) + "\n" + c.printedSince(output.Stderr, c.from[1], within)) {
		if strings.ContainsFunc(test, unicode.IsLetter) && strings.Contains(line, test) { // a number may be of anything
			lines = append(lines, strings.TrimSpace(line))
		}
	}
	return strings.Join(lines[max(len(lines)-most, 0):], "\n")
}

// perlEnded begins all that prove reports of a file that died.
const perlEnded = "Dubious, test returned "

// perlDied is the last line on stderr that is no comment on a test; "" where there is none.
func (c *commandRun) perlDied() (why string) {
	const within = 4 << 10
	for line := range strings.Lines(c.printedSince(output.Stderr, c.from[1], within)) {
		if line[0] > ' ' && line[0] != '#' && !strings.HasPrefix(line, "BEGIN failed") && !strings.HasPrefix(line, "Compilation failed") {
			why = strings.TrimSpace(line)
		}
	}
	return why
}

// printedMax is how much of an output is searched for the failures that a report lacks.
const printedMax = 16 << 20

// onlyAType is all that some reports say of a failure.
var onlyAType = regexp.MustCompile(`^\w+Error$|^RSpec::\w+::Multiple\w+Error\b`)

// printedFailure is a test that has failed, by its groups and name, and what the command printed of that.
type printedFailure struct{ title, text string }

// printedFailures are those of an output, in its order.
type printedFailures []printedFailure

// printedOf is what Bun or RSpec has printed of the next failure of a test with this name; "" for another program.
func (c *commandRun) printedOf(test string) string {
	if c.failures == nil {
		c.failures = append(readBun(c.printedSince(output.Stderr, c.from[1], printedMax)), readRSpec(c.printedSince(output.Stdout, c.from[0], printedMax))...)
	}
	at := slices.IndexFunc(c.failures, func(f printedFailure) bool { return f.title == test || strings.HasSuffix(f.title, " > "+test) })
	if at < 0 {
		return ""
	}
	text := c.failures[at].text
	c.failures = slices.Delete(c.failures, at, at+1)
	return text
}

// printedSince is the end of what was printed to a stream after an offset.
func (c *chunk) printedSince(s output.Stream, from, most int64) string {
	r := c.a.Output.Open(context.Background(), output.Query{Stream: s, Offset: max(from, c.a.Output.Size(s)-most)})
	defer r.Close()
	text, err := io.ReadAll(r)
	if err != nil {
		return string(text) + err.Error()
	}
	return strings.ToValidUTF8(string(text), "\uFFFD")
}
