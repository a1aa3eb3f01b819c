package junit

import (
	"regexp"
	"strings"
)

// A pattern that begins with \n is found much faster than one that begins with ^. It is looked for in "\n"+text.
var (
	captured   = regexp.MustCompile(`(?m)\n---+ ?(Captured .*|.* ---)$`) // from here on is what the test printed
	pytestSays = regexp.MustCompile(`(?m)\nE(?: +(.*))?$(?:\nE(?: .*)?$)*`)
	goSays     = regexp.MustCompile(`(?m)\A\s*([\pL\pN_./-]+\.go:\d+:(?:\d+:)?)[ \t]*(.*)$`)
	goBuilds   = regexp.MustCompile(`^\s*(?:# .*\n)+`) // names what was not built
	testify    = regexp.MustCompile(`(?m)^\s*Error:\s+(\S.*)$`)
	batsSays   = regexp.MustCompile("(?m)\n\\((?:in|from) [^)]*\\)\n +(`.*)$")
	internal   = regexp.MustCompile(`(?m)\nINTERNALERROR> (\S.*)$`)
	refusal    = regexp.MustCompile(`(?m)\n(?:(?:\S+: error|ERROR): (.+)|([\w.]+Error: .+))$`)
	rustSays   = regexp.MustCompile(`\Athread '.*' .*panicked at (\S+)\n(.+)`)
	unparsed   = regexp.MustCompile(`\A\nE +File "(.*)", line (\d+)(?:\n.*)*?\nE +((?:Syntax|Indentation|Tab)Error: .*)`)
	traceback  = "Traceback (most recent call last):\n"
	takenDown  = "\nin teardown: "
)

// Reason is the line of a failure's message that says what was wrong, as the frameworks write them; "" where there is none.
func Reason(message string) string {
	text := strings.ReplaceAll(Text(message).Plain(), "\r", "")
	if at := captured.FindStringIndex("\n" + text); at != nil && strings.TrimSpace(text[:at[0]]) != "" {
		text = text[:at[0]]
	}
	if before, _, more := strings.Cut(text, takenDown); more {
		text = before // what was wrong first
	}
	if said := pytestSays.FindAllStringSubmatch("\n"+text, -1); len(said) > 0 {
		if m := unparsed.FindStringSubmatch(said[len(said)-1][0]); m != nil {
			return m[3] + " (" + m[1] + ":" + m[2] + ")"
		}
		if last := strings.TrimSpace(said[len(said)-1][1]); last != "" { // of exceptions that led to one another the last ended the test
			return last
		}
	}
	if said := internal.FindAllStringSubmatch("\n"+text, -1); len(said) > 0 {
		return said[len(said)-1][1] // of pytest itself, or of a plugin
	}
	if at := strings.LastIndex(text, traceback); at >= 0 {
		for line := range strings.Lines(text[at+len(traceback):]) {
			if line = strings.TrimRight(line, "\n"); line != "" && line[0] != ' ' {
				return line
			}
		}
	}
	if strings.HasPrefix(text, "pytest could not collect: ") || strings.HasPrefix(text, "pytest ended without running it: ") {
		if said := refusal.FindAllStringSubmatch(text, -1); len(said) > 0 {
			return strings.Join(said[len(said)-1][1:], "")
		}
	}
	if said := rustSays.FindStringSubmatch(text); said != nil {
		return said[1] + " " + said[2]
	}
	if said := batsSays.FindStringSubmatch("\n" + text); said != nil {
		return said[1]
	}
	text = goBuilds.ReplaceAllString(text, "")
	if m := goSays.FindStringSubmatch(text); m != nil {
		if said := testify.FindStringSubmatch(text); m[2] == "" && said != nil {
			m[2] = said[1]
		}
		return strings.TrimSpace(m[1] + " " + m[2])
	}
	for line := range strings.Lines(text) {
		if line = strings.TrimSpace(line); line != "" && !strings.HasPrefix(line, "--- FAIL: ") && !strings.HasPrefix(line, "--- SKIP: ") {
			return line
		}
	}
	return ""
}
