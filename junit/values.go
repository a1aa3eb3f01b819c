package junit

import (
	"regexp"
	"strings"
)

// valuesMax bounds the characters that a reason takes from the lines below its first.
const valuesMax = 200

var (
	// announces is the first line of a check that has its values below, as Node, Jest, AssertJ, PHPUnit, GoogleTest and Rust write it.
	announces = regexp.MustCompile(`^(\w*Error[^:]*: )?(Expect(ed|ing)\b.*:$|(expect|assert\.\w+)\(|Failed( asserting that two |$)|assertion .left .. right. failed$)`)
	compared  = regexp.MustCompile(`\A[ \t]*(?i:got|actual|expected|but)\b[\w ]*:`)                                     // begins the line below such a one
	legend    = regexp.MustCompile(`^([-+] (Expected|Received|actual|expected)( [-+] \w+)?|(---|\+\+\+) \S+|@@ .*@@)$`) // of a diff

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
	var all, differ []string
	unified := strings.Contains(text, "@@ ")
	for line := range strings.Lines(text) {
		line = strings.Join(strings.Fields(line), " ")
		if line == "" && len(all) > 0 || frame.MatchString(line) || heading.MatchString(line) {
			break
		}
		if line == "" || legend.MatchString(line) {
			continue
		}
		if all = append(all, line); (line[0] == '-' || line[0] == '+') && (unified || strings.HasPrefix(line[1:], " ")) {
			differ = append(differ, line)
		}
	}
	if len(differ) > 0 {
		all = differ
	}
	line := []rune(strings.Join(all, " "))
	if len(line) > valuesMax {
		return string(line[:valuesMax]) + "…"
	}
	return string(line)
}

// joined is the parts with a blank between those that are not empty.
func joined(parts ...string) (line string) {
	for _, part := range parts {
		line = strings.TrimSpace(line + " " + part)
	}
	return line
}
