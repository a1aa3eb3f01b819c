package junit

import (
	"cmp"
	"fmt"
	"path"
	"regexp"
	"strings"
)

// A pattern that begins with \n is found much faster than one that begins with ^. It is looked for in "\n"+text.
var (
	captured   = regexp.MustCompile(`(?m)\n---+ ?(Captured .*|.* ---)$`) // from here on is what the test printed
	pytestSays = regexp.MustCompile(`(?m)\nE(?: +(.*))?$(?:\nE(?: .*)?$)*`)
	inPhase    = regexp.MustCompile(`\A(in (?:setup|teardown):) E `) // as with --tb=line
	goBuilds   = regexp.MustCompile(`^\s*(?:# .*\n)+`)               // names what was not built
	batsSays   = regexp.MustCompile("(?m)\n\\((?:in|from) [^)]*\\)\n +(`.*)$")
	internal   = regexp.MustCompile(`(?m)\nINTERNALERROR> (\S.*)$`)
	refusal    = regexp.MustCompile(`(?m)\n(?:(?:\S+: error|ERROR): (.+:\n\s*.+|.+)|([\w.]+Error: .+))$`)
	rustSays   = regexp.MustCompile(`\Athread '.*' .*panicked at (\S+)\n((?s).+)`)
	unparsed   = regexp.MustCompile(`\A\nE +File "(.*)", line (\d+)(?:\n.*)*?\nE +((?:Syntax|Indentation|Tab)Error: .*)`)
	unparsedIn = regexp.MustCompile(`\A(?: .*\n)*?  File "(.*)", line (\d+)\n(?:    .*\n)*((?:Syntax|Indentation|Tab)Error: .*)`) // a traceback
	cutHere    = regexp.MustCompile(`\n\[labmesh: \d+ \w+ left out here\]\n.*`)                                                   // with the rest of a line
	stated     = regexp.MustCompile(`\n\[labmesh: the reason was: (.*)\]\n`)
	inGroup    = regexp.MustCompile(`(?m)\n +\| ([\w.]+(?:: .*)?)$`)
	doctest    = regexp.MustCompile(`\nExpected(?: nothing\n|:\n((?: {4}.*\n|\n)+))Got(?: nothing\n|:\n((?: {4}.*\n)+))`)
	stamp      = regexp.MustCompile(`^\d{4}/\d\d/\d\d \d\d:\d\d:\d\d\S* `) // of Go's log: it would tell equal faults apart
	heading    = regexp.MustCompile(`^(--- (FAIL|SKIP): |in subtest .*:$|SKIPPED$|● Test suite failed to run$|Multiple Failures \(\d+ failures\)$)`)
	googleSays = regexp.MustCompile(`\A(?:(\S+\.c\w*:\d+)|unknown file)\n((?s).+)`)
	javaSays   = regexp.MustCompile(`\A(.+)\n((?:\w+\.)+(?:[\w$]+Exception|(?:No|OutOf|Unsatisfied)\w+Error): (.+))`)
	catchSays  = regexp.MustCompile(`\A(?:.*\n)?FAILED:\n((?s).*?)\nat (\S+:\d+)`)
	boostSays  = regexp.MustCompile(`\A(?:ASSERTION FAILURE:\n- file *: (.+)\n- line *: (\d+)\n- message: |UNCAUGHT EXCEPTION:\n(?:.*\n)*?EXCEPTION STACK TRACE: -+\n)(.+)`)
	miniSays   = regexp.MustCompile(`\AFailure:\n.* \[(\S+:\d+)\]:\n((?s).+)`)
	rspecSays  = regexp.MustCompile(`\AGot \d+ failures?\b.*\n(?:.*\n)*? *[\d.]+\) Failure/Error:(?: .*\n|\n(?:.+\n)+)((?s).*?)(?:\n *# |\z)`)
	rSays      = regexp.MustCompile(`\A(.*) \('(.+:\d+):\d+'\)\n.*\nDifferences:\n((?s).+)`)
	elixirSays = regexp.MustCompile(`\A(.+)\n\d+\) .*\n {5}(\S+\.exs:\d+)\n(?: {5}.*\n)*? {5}(left: (?s).+)`)
	juliaSays  = regexp.MustCompile(`\n(?:Test Failed|Error During Test) at (.+\.jl:\d+)\n((?: {2}.*\n?)+)`)
	tapSays    = regexp.MustCompile(`\A---\n((?: +\w+:.*\n(?: +.*\n)*?)+?) +(?:at:|stack:|\.\.\.)`)
	tapPlace   = regexp.MustCompile(`\nat:\n  fileName: (.+)\n  lineNumber: (\d+)`)
	inNotebook = regexp.MustCompile(`\n-{20,}\n(\w+) +Traceback \(most recent call last\)\n`)
	fetchSays  = regexp.MustCompile(`fetch failed\n(?:.*\n)*? *(?:\[cause\]: |(?:Caused by: )+)(?:Error: )?(.+)`)
	goesOn     = regexp.MustCompile(`\n\n|\nin .*:\n$`) // to another failure of the test
	traceback  = "Traceback (most recent call last):\n"
	takenDown  = "\nin teardown: "
)

// LastWords ends a line that says how a program ended. What that printed last follows.
const LastWords = "; its last words:"

// NoneChosen is a line in the message of what is skipped in a run that has failed only since it had no test to run.
const NoneChosen = "the command has found no test to run in its files"

// Stated is a line from which Reason takes a reason: for a message that has lost its own by a cut.
func Stated(reason string) string {
	const most = 500
	return "[labmesh: the reason was: " + strings.ToValidUTF8(reason[:min(len(reason), most)], "") + "]\n"
}

// Reason is the line of a failure's message that says what was wrong, as the frameworks write them; "" where there is none.
func Reason(message string) string {
	text := strings.ReplaceAll(Text(message).Plain(), "\r", "")
	if m := stated.FindStringSubmatch(text); m != nil {
		return m[1]
	}
	text = inPhase.ReplaceAllString(firstPhase(text), "$1\nE ")
	text = goBuilds.ReplaceAllString(cutHere.ReplaceAllString(text, ""), "")
	for _, read := range []func(string) string{ofPytest, ofGroup, ofNotebook, ofDoctest, ofTraceback, ofOthers, ofGo} {
		if reason := read(text); reason != "" {
			return reason
		}
	}
	return strings.TrimSuffix(stamp.ReplaceAllString(withValues(fromFirstLine(text)), ""), LastWords)
}

// FirstFailure is the part of a message that its reason is of: without what the test has printed, and what has failed later.
func FirstFailure(message string) string {
	return strings.Join(tracebacks(firstPhase(message)), traceback)
}

// firstPhase is a message without captured output, and without a tear-down that has failed too.
func firstPhase(message string) string {
	if at := captured.FindStringIndex("\n" + message); at != nil && strings.TrimSpace(message[:at[0]]) != "" {
		message = message[:at[0]]
	}
	message, _, _ = strings.Cut(message, takenDown)
	return message
}

// fromFirstLine is a text from the first line on that says something.
func fromFirstLine(text string) string {
	for text != "" {
		line, rest, _ := strings.Cut(text, "\n")
		if line = strings.TrimSpace(line); line != "" && !heading.MatchString(line) {
			break
		}
		text = rest
	}
	return text
}

func firstLine(text string) string {
	line, _, _ := strings.Cut(fromFirstLine(text), "\n")
	return strings.TrimSpace(line)
}

func ofPytest(text string) string {
	if said := pytestSays.FindAllString("\n"+text, -1); len(said) > 0 {
		last := said[len(said)-1] // of exceptions that led to one another the last ended the test
		if m := unparsed.FindStringSubmatch(last); m != nil {
			return m[3] + " (" + m[1] + ":" + m[2] + ")"
		}
		if reason := pythonError(strings.ReplaceAll(last, "\nE", "\n")[1:]); reason != "" {
			return reason
		}
	}
	if said := internal.FindAllStringSubmatch("\n"+text, -1); len(said) > 0 {
		return said[len(said)-1][1] // of pytest itself, or of a plugin
	}
	return ""
}

// ofGroup names a group of exceptions and the first that is in it, unless another has followed.
func ofGroup(text string) string {
	const begins = "+ Exception Group "
	text = text[max(strings.LastIndex(text, ":\n\n  "+begins), 0):] // before it is its cause
	_, group, is := strings.Cut(text, begins+traceback)
	if !is || strings.Contains(group, "\n"+traceback) {
		return ""
	}
	said := inGroup.FindAllStringSubmatch(group, -1)
	for i, one := range said {
		if i > 0 && !strings.Contains(one[1], " sub-exception") {
			return said[0][1] + ": " + one[1]
		}
	}
	return ""
}

// ofNotebook reads a traceback of IPython, which begins and ends with the name of the error.
func ofNotebook(text string) string {
	said := inNotebook.FindAllStringSubmatch("\n"+text, -1)
	if said == nil {
		return ""
	}
	name := said[len(said)-1][1]
	if at := strings.LastIndex(text, "\n"+name+":"); at >= 0 {
		return strings.TrimSuffix(firstLine(text[at:]), ":")
	}
	return name
}

// ofDoctest compares what an example has printed or raised with what it should have.
func ofDoctest(text string) string {
	m := doctest.FindStringSubmatch(text)
	if m == nil || !strings.Contains(text, ": DocTestFailure") {
		return ""
	}
	shown := func(output string) string {
		output = unindented(output)
		return cmp.Or(ofTraceback(strings.Replace(output, traceback+"...\n", traceback, 1)), output)
	}
	return difference(shown(m[2]), shown(m[1]))
}

// tracebacks are the parts of a text before and after the head of each. In one that begins with a traceback they end with the last
// to which that led: others are of what failed later, or are quoted.
func tracebacks(text string) []string {
	parts := strings.Split(text, traceback)
	at := len(parts) - 1
	leadsOn := func(part string) bool {
		return strings.HasSuffix(part, "exception occurred:\n\n") || strings.HasSuffix(part, "following exception:\n\n")
	}
	for i := at - 1; i > 0 && (parts[0] == "" || leadsOn(parts[0])); i-- { // a cause that was never raised has no traceback
		if !leadsOn(parts[i]) {
			at = i
		}
	}
	return parts[:at+1]
}

func ofTraceback(text string) string {
	if goSays.MatchString(text) {
		return "" // a test of Go quotes it
	}
	parts := tracebacks(text)
	if m := unparsedIn.FindStringSubmatch(parts[len(parts)-1]); m != nil {
		return m[3] + " (" + m[1] + ":" + m[2] + ")"
	}
	for rest := parts[len(parts)-1]; len(parts) > 1 && rest != ""; _, rest, _ = strings.Cut(rest, "\n") {
		if rest[0] != ' ' && rest[0] != '\n' {
			if !goesOn.MatchString(rest) { // a traceback that follows is part of its text
				rest += text[len(strings.Join(parts, traceback)):]
			}
			return pythonError(rest)
		}
	}
	return ""
}

func ofOthers(text string) string {
	if strings.HasPrefix(text, "pytest could not collect: ") || strings.HasPrefix(text, "pytest ended without running it: ") {
		if said := refusal.FindAllStringSubmatch(text, -1); len(said) > 0 {
			line, rest, _ := strings.Cut(strings.Join(said[len(said)-1][1:], ""), "\n")
			return joined(line, strings.TrimSpace(rest))
		}
	}
	if said := rustSays.FindStringSubmatch(text); said != nil {
		return said[1] + " " + withValues(said[2])
	}
	if said := googleSays.FindStringSubmatch(text); said != nil {
		if why, by := strings.CutPrefix(said[2], "Failed\n"); by { // of FAIL() << why
			said[2] = "Failed " + why
		}
		return strings.TrimPrefix(said[1]+": "+withValues(said[2]), ": ")
	}
	if said := catchSays.FindStringSubmatch(text); said != nil {
		return joined(said[2]+":", inLine(said[1]))
	}
	if said := javaSays.FindStringSubmatch(text); said != nil && said[1] == said[3] {
		return said[2] // its message may be no more than a path
	}
	if said := batsSays.FindStringSubmatch("\n" + text); said != nil {
		return said[1]
	}
	if said := boostSays.FindStringSubmatch(text); said != nil {
		return strings.TrimPrefix(said[1]+":"+said[2]+": "+said[3], ":: ")
	}
	if said := miniSays.FindStringSubmatch(text); said != nil {
		return joined(said[1]+":", inLine(said[2]))
	}
	if said := rspecSays.FindStringSubmatch(text); said != nil {
		return inLine(said[1]) // the first of several
	}
	if said := rSays.FindStringSubmatch(text); said != nil {
		return joined(said[2]+":", said[1], inLine(said[3]))
	}
	if said := elixirSays.FindStringSubmatch(text); said != nil {
		return joined(said[2]+":", said[1], inLine(said[3]))
	}
	if said := juliaSays.FindStringSubmatch("\n" + text); said != nil {
		return joined(path.Base(said[1])+":", inLine(said[2])) // the whole path is that of a copy
	}
	if said := fetchSays.FindStringSubmatch(text); said != nil && strings.HasSuffix(firstLine(text), "fetch failed") { // Node says that of all that can go wrong
		return joined(firstLine(text)+":", strings.TrimSuffix(said[1], " {"))
	}
	if said := tapSays.FindStringSubmatch(text); said != nil {
		return inLine(said[1])
	}
	if at := tapPlace.FindStringSubmatch("\n" + text); at != nil { // the name of the case says what was wrong
		_, diff, _ := strings.Cut("\n"+text, "\ndiff: |\n")
		return strings.TrimSuffix(joined(at[1]+":"+at[2]+":", inLine(belonging(diff))), ":")
	}
	return ""
}

// difference quotes the first line in which the output of an example is not what it should be.
func difference(got, want string) string {
	for {
		var a, b string
		a, got, _ = strings.Cut(got, "\n")
		b, want, _ = strings.Cut(want, "\n")
		if a != b || got == "" && want == "" {
			return fmt.Sprintf("got %q, want %q", a, b)
		}
	}
}

func unindented(text string) string { return strings.ReplaceAll("\n"+text, "\n    ", "\n")[1:] }

var sharedDown = regexp.MustCompile(takenDown + `(?:fixture \S+ of|tearDown(?:Class|Module) \().*`)

// SharedTearDown is the line of a message which names what tests share and could not be torn down; "" where it has none.
func SharedTearDown(message string) string {
	return strings.TrimPrefix(sharedDown.FindString("\n"+message), "\n")
}
