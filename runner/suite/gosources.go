package suite

import (
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/labmesh/labmesh/junit"
)

const sourceBytesMax = 4 << 20

var (
	// Lines that log, skip a test, fail it, or may well do so.
	goLogs   = regexp.MustCompile(`\.Logf?\(`)
	goSkips  = regexp.MustCompile(`\b(t|tb|tt|f|T\(\))\.Skipf?\(`)
	goFails  = regexp.MustCompile(`\b(t|tb|tt|f|T\(\))\.(Error|Fatal)f?\(|\b(assert|require)\.\w+\(`)
	goChecks = regexp.MustCompile(`\b(?i:assert|require|expect|check)`)
	// goSays is a call of any kind whose words are spelled out. It has the kind, and what the words begin with.
	goSays = regexp.MustCompile(`\.(Log|Error|Fatal|Skip)f?\("([^"%\\]*)`)
	// goImported is a line that ends in what may be the path of a package.
	goImported = regexp.MustCompile(`(?m)"(\w[\w.-]*(?:/[\w-][\w.-]*)*)"\s*(?://.*)?$`)
)

// goSources tell by the source which line of a test's output is its reason. They read a file once.
type goSources struct {
	lines map[string][]string // by file
	logs  map[string][]string // by directory, see logsIn
}

func newGoSources() *goSources {
	return &goSources{lines: map[string][]string{}, logs: map[string][]string{}}
}

// reasonFirst has the output of a test that did not pass begin with why: the first line that a check has written, or else the last
// that is not known to be a mere log, or else its last words. A test may have printed much before.
func (s *goSources) reasonFirst(dir, text string) string {
	from, logged, own := s.checkIn(dir, text)
	if from < 0 && logged < 0 {
		return lastWordsFirst(text)
	}
	if from < 0 {
		from = logged
	}
	if from == 0 || !own && strings.Contains(text, "WARNING: DATA RACE") {
		return text
	}
	return junit.Reason(text[from:]) + "\n\n" + text
}

// checkIn is where the output of a test has the line of a check, and its last log before that; -1 for none. own says that the source of
// the former is in dir.
func (s *goSources) checkIn(dir, text string) (from, logged int, own bool) {
	from, logged = -1, -1
	skipped := false // a clean-up may still fail it
	for _, m := range goLogged.FindAllStringSubmatchIndex(text, -1) {
		source := s.line(filepath.Join(dir, text[m[2]:m[3]]), text[m[4]:m[5]])
		if skipped && !goFails.MatchString(source) {
			continue
		}
		byLibrary := source == "" && own // as when a server shuts down
		if byLibrary || goLogs.MatchString(source) || !goSays.MatchString(source) && s.onlyLogs(dir, text[m[1]:]) {
			logged = m[2]
			continue
		}
		from, own = m[2], source != ""
		if skipped = goSkips.MatchString(source); !skipped && (goFails.MatchString(source) || goChecks.MatchString(source)) {
			break
		}
	}
	return from, logged, own
}

// hasCheck reports whether the output of a test in dir may say why it has failed.
func (s *goSources) hasCheck(dir, text string) bool {
	from, _, _ := s.checkIn(dir, text)
	return from >= 0 || strings.Contains(text, raceLine)
}

// line is "" where there is no such line.
func (s *goSources) line(path, number string) string {
	if _, read := s.lines[path]; !read {
		s.lines[path] = strings.Split(sourceAt(path), "\n")
	}
	if n, err := strconv.Atoi(number); err == nil && n >= 1 && n <= len(s.lines[path]) {
		return s.lines[path][n-1]
	}
	return ""
}

// onlyLogs reports whether said begins as a log of the tests in dir. Of a helper Go names only the line that called it.
func (s *goSources) onlyLogs(dir, said string) bool {
	if _, read := s.logs[dir]; !read {
		s.logs[dir] = logsIn(dir)
	}
	said = strings.TrimSpace(said)
	return slices.ContainsFunc(s.logs[dir], func(log string) bool { return strings.HasPrefix(said, log) })
}

// logsIn are the words with which the tests in dir and their helpers begin a log, and no failure.
func logsIn(dir string) []string {
	const least = 4 // bytes by which a log is known
	var logs, ends []string
	for _, source := range withHelpers(dir) {
		for _, m := range goSays.FindAllStringSubmatch(source, -1) {
			switch words := strings.TrimSpace(m[2]); {
			case len(words) < least:
			case m[1] == "Log":
				logs = append(logs, words)
			default:
				ends = append(ends, words)
			}
		}
	}
	return slices.DeleteFunc(logs, func(log string) bool {
		return slices.ContainsFunc(ends, func(end string) bool { return strings.HasPrefix(end, log) || strings.HasPrefix(log, end) })
	})
}

// withHelpers are the sources of the tests in dir, and those that use package testing there and in what the tests import of their module.
func withHelpers(dir string) []string {
	sources := sourcesIn(dir, true)
	dirs := []string{dir}
	if root, module := moduleAround(dir); module != "" {
		for _, source := range sources {
			for _, m := range goImported.FindAllStringSubmatch(source, -1) {
				if below, own := strings.CutPrefix(m[1]+"/", module+"/"); own {
					dirs = append(dirs, filepath.Join(root, filepath.FromSlash(below)))
				}
			}
		}
	}
	for _, at := range unique(dirs) {
		sources = append(sources, slices.DeleteFunc(sourcesIn(at, false), func(source string) bool { return !strings.Contains(source, `"testing"`) })...)
	}
	return sources
}

// sourcesIn are those of a package: of its tests, or all others.
func sourcesIn(dir string, tests bool) (sources []string) {
	files, _ := fs.Glob(os.DirFS(dir), "*.go") // the pattern is valid
	for _, file := range files {
		if strings.HasSuffix(file, "_test.go") == tests {
			sources = append(sources, sourceAt(filepath.Join(dir, file)))
		}
	}
	return sources
}

// moduleAround is the directory and the name of the module that has dir; "" where there is none.
func moduleAround(dir string) (root, name string) {
	for root = dir; root != filepath.Dir(root); root = filepath.Dir(root) {
		if m := moduleLine.FindStringSubmatch(sourceAt(filepath.Join(root, "go.mod"))); m != nil {
			return root, m[1]
		}
	}
	return "", ""
}

// sourceAt is "" for what cannot be read.
func sourceAt(path string) string {
	if info, err := os.Lstat(path); err != nil || !info.Mode().IsRegular() || info.Size() > sourceBytesMax {
		return ""
	}
	text, _ := os.ReadFile(path)
	return string(text)
}
