package junit

import (
	"regexp"
	"strings"
	"unicode"
	"unicode/utf8"
)

// valuesMax bounds the characters that a reason takes from the lines below its first.
const valuesMax = 200

var (
	// announces is the first line of a check that has its values below, as Node, Jest, AssertJ, PHPUnit, GoogleTest, Gomega and Rust write it, or of Go about its go.mod.
	announces = regexp.MustCompile(`^(\w*[Ee]rror[^:]*: )?((Expect(ed|ing)|The (expression|input))\b.*:$|Expected$|(expect|assert\.\w+)\(|Failed asserting that two |assertion .left .. right. failed$)|^go: errors parsing \S+:$` +
		`|^Exception in \S+::\w+$|^The data provider specified for \S+ is invalid\.$`) // PHPUnit has the error below
	compared = regexp.MustCompile(`\A[ \t]*(?i:got|actual|expected|but|passed in)\b[\w ]*(\(.*\) *)?:|\A\tbut was `)                                                              // begins the line below such a one
	legend   = regexp.MustCompile(`^([-+] (Expected|Received|actual|expected)( [-+] \w+)?( \.{3} Lines skipped)?|\.{3}( Skipped lines)?|(---|\+\+\+) \S+|@@ .*@@.*|diff .*|-+)$`) // of a diff

	// frame begins a stack, or says the same again.
	frame = regexp.MustCompile(`^(at \S|❯ |\./\S+:\d+|\S+\.rb:\d+:in |goroutine \d+ |[Ss]tack( backtrace| traceback|trace)?:$|\[ ?FAILED ?\] |note: run with |go could not list |Failure/Error: |(\w+\.)+\w+(Error|Exception)(:|$))`)
)

// withValues is the first line of a text, with what was compared where that stands below it.
func withValues(text string) string {
	line, rest, _ := strings.Cut(text, "\n")
	if line = strings.TrimSpace(line); leadsOn(line) || announces.MatchString(line) || compared.MatchString(rest) {
		return joined(line, inLine(rest))
	}
	return line
}

// leadsOn reports whether a line needs those below it to say what was wrong.
func leadsOn(line string) bool {
	return strings.HasSuffix(line, ":") && !strings.HasSuffix(line, LastWords)
}

// inLine is the first paragraph of a text in one line, without a stack. Of a diff it is what differs.
func inLine(text string) string {
	said := differing(text)
	if said == "" {
		said = paragraph(text)
	}
	if line := []rune(said); len(line) > valuesMax {
		return string(line[:valuesMax]) + "…"
	}
	return said
}

// enough is so many bytes that they are more than valuesMax characters.
const enough = utf8.UTFMax * valuesMax

// squeezed has one blank between the words of a text.
func squeezed(text string) string { return strings.Join(strings.Fields(text), " ") }

// paragraph is the first lines that stand together.
func paragraph(text string) (said string) {
	for line := range strings.Lines(text) {
		if line = squeezed(line); line == "" && said != "" || len(said) > enough || frame.MatchString(line) || heading.MatchString(line) {
			break
		}
		said = joined(said, line)
	}
	return said
}

// indent is how many bytes of blanks a line begins with; -1 where it has nothing else.
func indent(line string) int {
	return strings.IndexFunc(line, func(r rune) bool { return !unicode.IsSpace(r) })
}

// differing are the marked lines of a diff that a text begins with. What is equal in it is indented further than the marks.
func differing(text string) (said string) {
	least := len(text)
	for line := range strings.Lines(text) {
		if at := indent(line); at >= 0 {
			least = min(least, at)
		}
	}
	for line := range strings.Lines(text) {
		if indent(line) != least {
			continue
		}
		if line = squeezed(line); legend.MatchString(line) {
			continue
		}
		if line[0] != '-' && line[0] != '+' || len(said) > enough || heading.MatchString(line) {
			break
		}
		said = joined(said, line)
	}
	return said
}

// joined is the parts with a blank between those that are not empty.
func joined(parts ...string) (line string) {
	for _, part := range parts {
		line = strings.TrimSpace(line + " " + part)
	}
	return line
}
