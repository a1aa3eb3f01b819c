package suite

import (
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"

	"github.com/labmesh/labmesh/junit"
	"github.com/labmesh/labmesh/output"
)

const sourceBytesMax = 4 << 20

var (
	// goLogged begins what a test has said by t.Log, t.Error and the like. Go does not tell which of them it was: the source does.
	goLogged = regexp.MustCompile(`(?m)(?:\A|^ {4})([\pL\pN_.-]+\.go):(\d+):`)
	goLogs   = regexp.MustCompile(`\.Logf?\(`)
	goEnds   = regexp.MustCompile(`\b(t|tb|tt|f|T\(\))\.(Error|Fatal|Skip)f?\(|\b(?i:assert|require|expect|check)`)
)

// goSources are the lines of the files that were read, by their paths.
type goSources map[string][]string

// line is "" where there is no such line.
func (s goSources) line(path, number string) string {
	if _, read := s[path]; !read {
		s[path] = nil
		if info, err := os.Lstat(path); err == nil && info.Mode().IsRegular() && info.Size() <= sourceBytesMax {
			text, _ := os.ReadFile(path) // what cannot be read says nothing
			s[path] = strings.Split(string(text), "\n")
		}
	}
	if n, err := strconv.Atoi(number); err == nil && n >= 1 && n <= len(s[path]) {
		return s[path][n-1]
	}
	return ""
}

// reasonFirst has the output of a test that did not pass begin with why: the first line that a check has written, or else the last
// that is not known to be a mere log, or else its last words. A test may have printed much before.
// Secrets are hidden first: nobody would know a part of one.
func (s goSources) reasonFirst(dir, text string, secrets map[string]string) string {
	text = output.NewRedactor(secrets).String(text)
	from, own, logged := -1, false, -1
	for _, m := range goLogged.FindAllStringSubmatchIndex(text, -1) {
		source := s.line(filepath.Join(dir, text[m[2]:m[3]]), text[m[4]:m[5]])
		if goLogs.MatchString(source) || source == "" && own { // a library logs, as when a server shuts down
			logged = m[0]
			continue
		}
		if from, own = m[0], source != ""; goEnds.MatchString(source) {
			break
		}
	}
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
