package junit

import (
	"regexp"
	"strings"
)

var (
	goSays     = regexp.MustCompile(`\A\s*([\pL\pN_./-]+\.go:\d+:(?:\d+:)?)[ \t]*(.*)((?:\n[ \t].*)*)`) // with the lines that are indented below
	goAgain    = regexp.MustCompile(`\n {4}[\pL\pN_.-]+\.go:\d+:`)                                      // the test says more
	goCycle    = regexp.MustCompile(`(?m)\A(package \S+)\n(?:\s+imports .*\n)*?\s+imports .*: (import cycle not allowed.*)$`)
	goCompares = regexp.MustCompile(`\A\s*(?i:got|have|want|actual|expected)\b`)
	example    = regexp.MustCompile(`(?s)\A--- FAIL: Example\S* \(\S+\)\ngot:\n(.*?)\nwant:\n?(.*)`)
	race       = regexp.MustCompile(`\nWARNING: DATA RACE\n.*\n(?:  (?:runtime|internal|sync)\b.*\n.*\n)*.*\n +(\S+)`)

	testify      = regexp.MustCompile(`\n\s*Error:\s+(\S.*(?:\n\s*\t {2,}\t.*)*)`)
	testifyAdded = regexp.MustCompile(`\n\s*Messages:\s+(\S.*)`)
)

// goLibraries print their failures themselves, amid other output. Each pattern finds what was wrong, and the groups to say where.
var goLibraries = []struct {
	pattern *regexp.Regexp
	where   string
}{
	// testscript
	{regexp.MustCompile(`\n +FAIL: (\S+\.(?:txt|txtar):\d+:) (?P<wrong>.+)`), "$1"},
	// Ginkgo: a check, a panic, and the summary, which is left where the middle is cut
	{regexp.MustCompile(`\n  \[(?:FAILED|TIMEDOUT)\] (?P<wrong>.+(?:\n.+)*?)\n  In \[.*\] at: (\S+) @`), "$2:"},
	{regexp.MustCompile(`\[PANICKED\] \[\d.*\n(?:.+\n)*?\s*(\S+\.go:\d+)\n\n(?:.*\n)*?  \[PANICKED\] Test Panicked\n  In .*\n\n(?P<wrong>.+)`), "$1: panic:"},
	{regexp.MustCompile(`\nSummarizing \d+ Failures?:\n+ *(?P<wrong>\[.*)`), ""},
	// gocheck
	{regexp.MustCompile(`\n-{70}\n(?:FAIL|PANIC): (\S+\.go:\d+: \S+)\n(?:.*\n)*?\.\.\. (?P<wrong>.+(?:\n\.\.\. .+)*)`), "$1:"},
	// GoConvey
	{regexp.MustCompile(`\n(?:Failures|Errors):\n\n  \* (\S+\.go) \n  Line (\d+):(?: -)?(?P<wrong>(?s).*)`), "$1:$2:"},
}

func ofGoLibrary(text string) string {
	if !strings.Contains(text, "--- FAIL: ") || strings.HasPrefix(text, "crashed") { // it is no test of Go, or ended otherwise
		return ""
	}
	text = "\n" + text
	for _, library := range goLibraries {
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
		return difference(m[1], m[2])
	}
	if m := goCycle.FindStringSubmatch(text); m != nil {
		return m[1] + ": " + m[2]
	}
	if reason := ofGoLibrary(text); reason != "" {
		return reason
	}
	m := goSays.FindStringSubmatch(text)
	if m == nil {
		return ""
	}
	place, line, below := m[1], strings.TrimSpace(m[2]), goAgain.Split(m[3], 2)[0]
	if said := testify.FindStringSubmatch(below); line == "" && said != nil {
		if added := testifyAdded.FindStringSubmatch(below); added != nil {
			return joined(place, inLine(said[1]), "("+inLine(added[1])+")")
		}
		return joined(place, inLine(said[1]))
	}
	if line == "" || strings.HasSuffix(line, ":") || goCompares.MatchString(below) {
		return joined(place, line, inLine(below))
	}
	return joined(place, line)
}
