package junit

import (
	"regexp"
	"slices"
	"strings"
)

var (
	goSays     = regexp.MustCompile(`\A\s*([\pL\pN_./-]+\.go:\d+:(?:\d+:)?)`)
	goCycle    = regexp.MustCompile(`(?m)\A(package \S+)\n(?:\s+imports .*\n)*?\s+imports .*: (import cycle not allowed.*)$`)
	goLinks    = regexp.MustCompile(`\A\S*link: running \S+ failed: .*\n(?:.*(?: -o .*|warning: .*|:)\n)*(.+)`) // what the linker of C says, after its command
	goCompares = regexp.MustCompile(`\A\s*(?i:got|have|want|actual|expected)\b`)
	goExited   = regexp.MustCompile(`exit status \d+$`) // of a program, whose output may follow
	example    = regexp.MustCompile(`(?s)\A--- FAIL: Example\S* \(\S+\)\ngot:\n(.*?)\nwant( \(unordered\))?:\n?(.*)`)
	race       = regexp.MustCompile(`\nWARNING: DATA RACE\n.*\n(?:  (?:runtime|internal|sync)\b.*\n.*\n)*.*\n +(\S+)`)
)

// goLibraries print their failures themselves, amid other output. Each pattern finds what was wrong, and the groups to say where.
var goLibraries = []struct {
	sign    string // is in every text that matches, and is found much faster
	pattern *regexp.Regexp
	where   string
}{
	// testscript
	{".txt", regexp.MustCompile(`\n +FAIL: (\S+\.(?:txt|txtar):\d+:) (?P<wrong>.+)`), "$1"},
	// Ginkgo: a check, a panic, and the summary, which is left where the middle is cut
	{"] at: ", regexp.MustCompile(`\n  \[(?:FAILED|TIMEDOUT)\] (?P<wrong>.+(?:\n.+)*?)\n  In \[.*\] at: (\S+) @`), "$2:"},
	{"Test Panicked", regexp.MustCompile(`\[PANICKED\] \[\d.*\n(?:.+\n)*?\s*(\S+\.go:\d+)\n\n(?:.*\n)*?  \[PANICKED\] Test Panicked\n  In .*\n\n(?P<wrong>.+)`), "$1: panic:"},
	{"Summarizing ", regexp.MustCompile(`\nSummarizing \d+ Failures?:\n+ *(?P<wrong>\[.*)`), ""},
	// gocheck
	{"\n... ", regexp.MustCompile(`\n-{70}\n(?:FAIL|PANIC): (\S+\.go:\d+: \S+)\n(?:.*\n)*?\.\.\. (?P<wrong>.+(?:\n\.\.\. .+)*)`), "$1:"},
	// GoConvey
	{"\n  Line ", regexp.MustCompile(`\n(?:Failures|Errors):\n\n  \* (\S+\.go) \n  Line (\d+):(?: -)?(?P<wrong>(?s).*)`), "$1:$2:"},
}

func ofGoLibrary(text string) string {
	if !strings.Contains(text, "--- FAIL: ") || strings.HasPrefix(text, "crashed") { // it is no test of Go, or ended otherwise
		return ""
	}
	text = "\n" + text
	for _, library := range goLibraries {
		if !strings.Contains(text, library.sign) {
			continue
		}
		if m := library.pattern.FindStringSubmatchIndex(text); m != nil {
			expand := func(template string) string { return string(library.pattern.ExpandString(nil, template, text, m)) }
			return joined(expand(library.where), inLine(strings.ReplaceAll(expand("$wrong"), "\n... ", "\n")))
		}
	}
	return ""
}

func ofGo(text string) string {
	if m := race.FindStringSubmatch(text); m != nil && !strings.HasPrefix(text, "crashed") {
		return m[1] + ": data race"
	}
	if m := example.FindStringSubmatch(text); m != nil {
		if m[2] != "" {
			return difference(sortedLines(m[1]), sortedLines(m[3]))
		}
		return difference(m[1], m[3])
	}
	if m := goCycle.FindStringSubmatch(text); m != nil {
		return m[1] + ": " + m[2]
	}
	if m := goLinks.FindStringSubmatch(text); m != nil {
		return m[1]
	}
	if reason := ofGoLibrary(text); reason != "" {
		return reason
	}
	m := goSays.FindStringSubmatch(text)
	if m == nil {
		return ""
	}
	line, below, _ := strings.Cut(text[len(m[0]):], "\n")
	line, below = strings.TrimSpace(line), belonging(below)
	if wrong := labelled(below, "Error"); line == "" && wrong != "" {
		if added := labelled(below, "Messages"); added != "" {
			wrong += " (" + added + ")"
		}
		return joined(m[1], wrong)
	}
	if reason := quoting(line + "\n" + below); reason != "" {
		return joined(m[1], reason)
	}
	if line == "" || strings.HasSuffix(line, ":") || goCompares.MatchString(below) || goExited.MatchString(line) {
		return joined(m[1], line, inLine(below))
	}
	return joined(m[1], line)
}

// belonging are the lines at the beginning of a text that go on with what a test has said: they are indented, and have no place of their own.
func belonging(text string) string {
	end := 0
	for line := range strings.Lines(text) {
		if line[0] != ' ' && line[0] != '\t' || !strings.HasPrefix(line, "     ") && goSays.MatchString(line) {
			break
		}
		end += len(line)
	}
	return text[:end]
}

// labelled is what testify writes after a label, in one line. The further lines of that have blanks in place of the label.
func labelled(text, label string) string {
	_, text, _ = strings.Cut(text, "\t"+label+":")
	end := 0
	for line := range strings.Lines(text) {
		if end > 0 && !strings.HasPrefix(strings.TrimLeft(line, " "), "\t ") {
			break
		}
		end += len(line)
	}
	return inLine(text[:end])
}

func sortedLines(text string) string {
	return strings.Join(slices.Sorted(strings.SplitSeq(strings.TrimSpace(text), "\n")), "\n")
}
