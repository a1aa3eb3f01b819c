package junit

import (
	"math"
	"regexp"
	"slices"
	"strings"
	"unicode"
)

// valuesMax bounds the characters that a reason takes from the lines below its first.
const valuesMax = 200

var (
	// announces is the first line of a check that has its values below, as Node, Jest, AssertJ, PHPUnit, GoogleTest and Rust write it.
	announces = regexp.MustCompile(`^(\w*Error[^:]*: )?(Expect(ed|ing)\b.*:$|(expect|assert\.\w+)\(|Failed( asserting that two |$)|assertion .left .. right. failed$)`)
	compared  = regexp.MustCompile(`\A[ \t]*(?i:got|actual|expected|but)\b[\w ]*:`)                                                  // begins the line below such a one
	legend    = regexp.MustCompile(`^([-+] (Expected|Received|actual|expected)( [-+] \w+)?|(---|\+\+\+) \S+|@@ .*@@.*|diff .*|-+)$`) // of a diff

	// frame begins a stack, or says the same again.
	frame = regexp.MustCompile(`^(at \S|❯ |\./\S+:\d+|goroutine \d+ |stack( backtrace)?:$|note: run with |Failure/Error: |(\w+\.)+\w+(Error|Exception)(:|$))`)
)

// withValues is the first line of a text, with what was compared where that stands below it.
func withValues(text string) string {
	line, rest, _ := strings.Cut(text, "\n")
	if line = strings.TrimSpace(line); announces.MatchString(line) || compared.MatchString(rest) {
		return joined(line, inLine(rest))
	}
	return line
}

// inLine is the first paragraph of a text in one line, without a stack. Of a diff it is what differs.
func inLine(text string) string {
	lines := strings.Split(text, "\n")
	if end := slices.IndexFunc(lines, endsValues); end >= 0 {
		lines = lines[:end]
	}
	said := strings.Join(differing(lines), " ")
	if said == "" {
		said = strings.Join(paragraph(lines), " ")
	}
	if line := []rune(squeezed(said)); len(line) > valuesMax {
		return string(line[:valuesMax]) + "…"
	}
	return squeezed(said)
}

func endsValues(line string) bool {
	line = squeezed(line)
	return frame.MatchString(line) || heading.MatchString(line)
}

// squeezed has one blank between the words of a text.
func squeezed(text string) string { return strings.Join(strings.Fields(text), " ") }

// paragraph is the first lines that stand together.
func paragraph(lines []string) []string {
	blank := func(line string) bool { return strings.TrimSpace(line) == "" }
	for len(lines) > 0 && blank(lines[0]) {
		lines = lines[1:]
	}
	if end := slices.IndexFunc(lines, blank); end >= 0 {
		return lines[:end]
	}
	return lines
}

// differing are the marked lines of a diff that lines begin with. What is equal in it is indented further than the marks.
func differing(lines []string) (marked []string) {
	indent := func(line string) int {
		return strings.IndexFunc(line, func(r rune) bool { return !unicode.IsSpace(r) })
	}
	least := math.MaxInt
	for _, line := range lines {
		if at := indent(line); at >= 0 {
			least = min(least, at)
		}
	}
	for _, line := range lines {
		switch {
		case indent(line) != least, legend.MatchString(squeezed(line)):
		case line[least] == '-', line[least] == '+':
			marked = append(marked, line)
		default:
			return marked
		}
	}
	return marked
}

// joined is the parts with a blank between those that are not empty.
func joined(parts ...string) (line string) {
	for _, part := range parts {
		line = strings.TrimSpace(line + " " + part)
	}
	return line
}
