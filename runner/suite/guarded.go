package suite

import (
	"regexp"
	"slices"
	"strings"
)

// A test may skip itself for want of a file that an earlier one makes in whatever way: by a library, or by a program that it starts.

var (
	// probesPath has the path, or what ends with it, of a look whether a file is there.
	probesPath = regexp.MustCompile(`(?:exists|isfile|isdir|os\.Stat)\(([^)].*?)\)+[:;]?(?: |$)|if not (.+)\.(?:exists|is_file|is_dir)\(\)`)
	givesUp    = regexp.MustCompile(`[sS]kip(f|Test|Now)?\(|^return$`)
	pathText   = regexp.MustCompile(`["'][^"' ]+["']`)
)

// fileGuards follows the tests of a Python file or a Go package, in their order.
type fileGuards struct {
	earlier []guardedTest
}

type guardedTest struct {
	lines []string
	wants []string
}

// add takes the lines of the next test, and reports whether that gives up without a file which an earlier one names and does not want
// itself. Lasts tells the variables that are not the test's own.
func (g *fileGuards) add(lines []string, lasts func(name string) bool) bool {
	test := guardedTest{lines, wantedFiles(lines, lasts)}
	made := slices.ContainsFunc(test.wants, func(path string) bool {
		return slices.ContainsFunc(g.earlier, func(other guardedTest) bool {
			return !slices.Contains(other.wants, path) && slices.ContainsFunc(other.lines, func(line string) bool { return pyNames(line, path) })
		})
	})
	g.earlier = append(g.earlier, test)
	return made
}

// wantedFiles are the paths without which a test gives up before it has done anything with them: a string, or a variable.
func wantedFiles(lines []string, lasts func(name string) bool) (paths []string) {
	for i, line := range lines {
		if !probesIn(line) {
			continue // the pattern takes long
		}
		m := probesPath.FindStringSubmatch(line)
		if m == nil || !slices.ContainsFunc(lines[i:min(i+3, len(lines))], func(next string) bool { return givesUp.MatchString(strings.TrimSpace(next)) }) {
			continue
		}
		path, before := m[1]+m[2], lines[:i]
		if at := slices.IndexFunc(before, func(line string) bool { return assignsTo(line, path) }); at >= 0 {
			_, path, _ = strings.Cut(before[at], "= ")
			before = before[:at]
		}
		if texts := pathText.FindAllString(path, -1); texts != nil {
			path = texts[len(texts)-1]
		} else if !lasts(path) {
			continue
		}
		if len(paths) < pyLeftMax && !slices.ContainsFunc(before, func(line string) bool { return pyNames(line, path) }) {
			paths = append(paths, path)
		}
	}
	return paths
}

// probesIn reports whether a text may look whether a file is there. Most do not.
func probesIn(text string) bool {
	return containsAny(text, "exists(", "isfile(", "isdir(", "is_file(", "is_dir(", "os.Stat(")
}

func assignsTo(line, name string) bool {
	word, rest := firstWord(strings.TrimSpace(line))
	return word == name && (strings.HasPrefix(rest, "= ") || strings.HasPrefix(rest, ":= "))
}
