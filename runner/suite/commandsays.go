package suite

import (
	"cmp"
	"context"
	"io"
	"math"
	"regexp"
	"slices"
	"strings"
	"unicode"

	"github.com/labmesh/labmesh/junit"
	"github.com/labmesh/labmesh/output"
)

// commandOutput is what one run of a command has printed.
type commandOutput struct {
	of       *output.Output
	from     map[output.Stream]int64 // where it begins in that
	failures printedFailures         // nil until they are needed
}

// endOf is the last bytes of one of its streams.
func (c *commandOutput) endOf(s output.Stream, most int64) string {
	return endOfLog(c.of, s, c.from[s], most)
}

// cannotStart is the line in which a shell, env or the loader says why a program does not start.
var cannotStart = regexp.MustCompile(`.*(not found|No such file or directory|Permission denied|Exec format error).*`)

// Bytes of what a run printed last that a message has.
const (
	stdoutKept = 1500
	stderrKept = 2000
)

// lastWords is the end of what this run printed.
func (c *commandOutput) lastWords() string {
	return strings.TrimSpace(c.lastOf(output.Stdout, stdoutKept) + "\n" + c.lastOf(output.Stderr, stderrKept))
}

// lastOf is the end of a stream, from the beginning of a line where it has one.
func (c *commandOutput) lastOf(s output.Stream, most int64) string {
	text := c.endOf(s, most)
	if _, rest, _ := strings.Cut(text, "\n"); c.of.Size(s)-c.from[s] > most && strings.TrimSpace(rest) != "" {
		return rest
	}
	return text
}

// saidLast follows a line that says how this run ended.
func (c *commandOutput) saidLast() string { return junit.LastWords + "\n" + c.lastWords() }

// complaint is a line that says what is wrong, as Jest, interpreters and compilers write it. Those of Ruby, R, CMake and Maven go on
// in the next, as do lines that end with a colon. Or it says that coverage is too low, that there are no tests, or why Jest fails though all have passed.
var complaint = regexp.MustCompile(`(?:Test suite failed to run|Error in .*\) :|.*(?:Error|Exception|\berror|\bERROR)(?: ?\[\w+\]|\])?:)\s+(?:.*:\n\s*){0,2}.+` +
	`|\n(?:\w+::)+\w+:\n +.+|CMake Error at .*\):\s+.+|Parse error in .+|\S+:\[\d+,\d+\] .+(?:\n.* symbol: .+)?|.*coverage\b.*(?:below the expected minimum|threshold .*not met).*|No test(?:s| files) found.*` +
	`|process\.exit called with .*|Cannot log after tests are done.*|\d+ snapshot files? obsolete.*`)

// quotesSource is a line in which RSpec or Bun shows what has raised an error.
var quotesSource = regexp.MustCompile(`(?m)Failure/Error:.*|^ *\d+ \| .*`)

// plainEnd is the end of both streams of this run, without colours.
func (c *commandOutput) plainEnd(most int64) string {
	return junit.Text(c.endOf(output.Stderr, most) + "\n" + c.endOf(output.Stdout, most)).Plain()
}

// plainAll is all that the log has kept of this run, without colours.
func (c *commandOutput) plainAll() string { return c.plainEnd(math.MaxInt64) }

// nodeThrown ends where Node prints an error that nothing has caught: below the line that threw it.
var nodeThrown = regexp.MustCompile(`\n[ \t]*\^+\n+`)

// fromFatalError is an output from the error on that has kept Mocha, Jest or RSpec from loading a file, or has ended Node; "" where
// it has none. What was logged before may read like one.
func fromFatalError(said string) string {
	for _, mark := range []string{"Exception during run: ", "Test suite failed to run", "An error occurred while loading "} {
		if at := strings.Index(said, mark); at >= 0 {
			return said[at:]
		}
	}
	if before, _, died := strings.Cut(said, "\n\nNode.js v"); died {
		if at := nodeThrown.FindAllStringIndex(before, -1); at != nil {
			return said[at[len(at)-1][1]:]
		}
	}
	return ""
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

// whyItFailed is the reason of a run that has not ended with 0, by what it printed; "" where that has none.
func (c *commandOutput) whyItFailed(unreported bool) string {
	const within = 64 << 10
	all := c.plainAll()
	fatal := fromFatalError(all)
	fatal = fatal[:min(len(fatal), within)]
	thrown, _, _ := strings.Cut(fatal, "\n") // it need not be an error
	if why := cmp.Or(failedOutside(all), firstComplaint(cmp.Or(fatal, c.plainEnd(within))), thrown); why != "" || !unreported {
		return why
	}
	printed := junit.Text(c.lastOf(output.Stderr, stderrKept)).Plain()
	if why := npmSays(printed); why != "" {
		return why
	}
	if last := lastLine(strings.TrimSpace(printed)); last != "" && !strings.Contains(strings.ToLower(printed), "usage") {
		return "no report; the last line on stderr: " + last
	}
	return ""
}

var (
	npmError = regexp.MustCompile(`(?m)^npm (?:error|ERR!) +(\S.*)`)
	npmField = regexp.MustCompile(`^(code|syscall|errno|path) \S+$|^A complete log of this run`)
)

// npmSays is why npm or npx has given up; "" where it has not. Its last line only names its log.
func npmSays(printed string) string {
	for _, m := range npmError.FindAllStringSubmatch(printed, -1) {
		if !npmField.MatchString(m[1]) {
			return "npm: " + clip(m[1], lastLineKept)
		}
	}
	return ""
}

// googleBegins is how GoogleTest names the test that it begins, and googleEnds follows when that is over.
const googleBegins = "[ RUN      ] "

var googleEnds = regexp.MustCompile(`\[ +(OK|FAILED|SKIPPED) +\] `)

// whileRunning names the test that the run has begun and not ended; "" where its output does not tell.
func (c *commandOutput) whileRunning() string {
	printed := c.endOf(output.Stdout, printedMax)
	at := strings.LastIndex(printed, googleBegins)
	if at < 0 || googleEnds.MatchString(printed[at:]) {
		return ""
	}
	name, _, _ := strings.Cut(printed[at+len(googleBegins):], "\n")
	return " while running " + clipName(strings.TrimSpace(junit.Text(name).Plain()))
}

// mentions are the last lines that the command printed of a test, for reports that keep the reason to themselves.
func (c *commandOutput) mentions(test string) string {
	const most, within = 3, 64 << 10
	var lines []string
	for line := range strings.Lines(c.endOf(output.Stdout, within) + "\n" + c.endOf(output.Stderr, within)) {
		if strings.ContainsFunc(test, unicode.IsLetter) && strings.Contains(line, test) { // a number may be of anything
			lines = append(lines, strings.TrimSpace(line))
		}
	}
	return strings.Join(lines[max(len(lines)-most, 0):], "\n")
}

// perlEnded begins all that prove reports of a file that died.
const perlEnded = "Dubious, test returned "

// perlDied is the last line on stderr that is no comment on a test; "" where there is none.
func (c *commandOutput) perlDied() (why string) {
	const within = 4 << 10
	for line := range strings.Lines(c.endOf(output.Stderr, within)) {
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
func (c *commandOutput) printedOf(test string) string {
	if c.failures == nil {
		c.failures = append(readBun(c.endOf(output.Stderr, printedMax)), readRSpec(c.endOf(output.Stdout, printedMax))...)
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
	return endOfLog(c.a.Output, s, from, most)
}

func endOfLog(log *output.Output, s output.Stream, from, most int64) string {
	r := log.Open(context.Background(), output.Query{Stream: s, Offset: max(from, log.Size(s)-most)})
	defer r.Close()
	text, err := io.ReadAll(r)
	if err != nil {
		return string(text) + err.Error()
	}
	return strings.ToValidUTF8(string(text), "\uFFFD")
}
