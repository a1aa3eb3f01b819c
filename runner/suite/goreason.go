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
	"github.com/labmesh/labmesh/output"
)

const sourceBytesMax = 4 << 20

var (
	// goLogged begins what a test has said by t.Log, t.Error and the like. Before 1.27 only the source tells which of them it was.
	goLogged = regexp.MustCompile(`(?m)(?:\A|^ {4})([\pL\pN_.-]+\.go):(\d+):`)
	goLogs   = regexp.MustCompile(`\.Logf?\(`)
	goEnds   = regexp.MustCompile(`\b(t|tb|tt|f|T\(\))\.(Error|Fatal|Skip)f?\(|\b(?i:assert|require|expect|check)`)
	// goSays has how a call says something, and the words that this begins with.
	goSays = regexp.MustCompile(`\.(Log|Error|Fatal|Skip)f?\("([^"%\\]*)`)
	// goColour is what Go 1.27 leaves of a colour that a test has printed, and goReset of its end.
	goColour = regexp.MustCompile(`\x1b?\[\d\d?(;\d+)*m`)
	goReset  = regexp.MustCompile(`[^\x1b]\[(0|39)m($|[^s\]])`)
	// goEnviron is a list of variables, as testscript prints before each script, and scriptSkip the line at which a script skips itself.
	goEnviron  = regexp.MustCompile(`(?m)(?:^ *(?:\S+\.go:\d+: )?[^\s=]+=.*\n){5,}`)
	scriptSkip = regexp.MustCompile(`(?m)^ +> ((?:\[.*\] )?skip(?: .*)?)$`)
)

// goText is what a test has printed.
type goText struct {
	keepEnds
	failure keepEnds // its first call of t.Error or t.Fatal, where Go tells that
	within  bool     // more of that may follow
}

func (t *goText) take(e goEvent) {
	t.add(e.Output)
	begins := e.OutputType == "error" && len(t.failure.head) == 0 && goLogged.MatchString(e.Output) // binary output may have Go's mark too
	if t.within = begins || t.within && e.OutputType == "error-continue"; t.within {
		t.failure.add(e.Output)
	}
}

// message is the text of a test in dir that did not pass, with its reason first. Secrets are hidden before: nobody would know a part of one.
func (t *goText) message(s goSources, dir string, secrets map[string]string) string {
	hide := output.NewRedactor(secrets)
	text, failure := strings.TrimSpace(hide.String(t.String())), strings.TrimSpace(hide.String(t.failure.String()))
	if goReset.MatchString(text) {
		text, failure = goColour.ReplaceAllString(text, ""), goColour.ReplaceAllString(failure, "")
	}
	switch {
	case failure == "" || strings.Contains(text, raceLine):
		return s.reasonFirst(dir, text)
	case strings.HasPrefix(text, failure):
		return text
	}
	return junit.Reason(failure) + "\n\n" + text
}

// whySkipped is the message of a test that has skipped itself. It lacks lists of variables: the suite would take their paths for what
// this machine misses, and try the test on all others.
func (t *goText) whySkipped(s goSources, dir string, secrets map[string]string) string {
	text := output.NewRedactor(secrets).String(t.String())
	rest := strings.TrimSpace(goEnviron.ReplaceAllString(text, ""))
	if m := scriptSkip.FindStringSubmatch(rest); m != nil {
		return m[1] + "\n\n" + rest
	}
	if rest == strings.TrimSpace(text) {
		return t.message(s, dir, secrets)
	}
	return s.reasonFirst(dir, rest)
}

// goSources are the lines of the files that were read, and how the logs of the tests in a directory begin, by their paths.
type goSources map[string][]string

// sourceAt is "" for what cannot be read.
func sourceAt(path string) string {
	if info, err := os.Lstat(path); err != nil || !info.Mode().IsRegular() || info.Size() > sourceBytesMax {
		return ""
	}
	text, _ := os.ReadFile(path)
	return string(text)
}

// line is "" where there is no such line.
func (s goSources) line(path, number string) string {
	if _, read := s[path]; !read {
		s[path] = strings.Split(sourceAt(path), "\n")
	}
	if n, err := strconv.Atoi(number); err == nil && n >= 1 && n <= len(s[path]) {
		return s[path][n-1]
	}
	return ""
}

// onlyLogs reports whether the tests in dir begin a log as said does, and no failure. Of a helper Go names only the line that called it.
func (s goSources) onlyLogs(dir, said string) bool {
	const least = 4 // bytes by which a log is known
	if _, read := s[dir]; !read {
		var logs, ends []string
		files, _ := fs.Glob(os.DirFS(dir), "*_test.go") // the pattern is valid
		for _, file := range files {
			for _, m := range goSays.FindAllStringSubmatch(sourceAt(filepath.Join(dir, file)), -1) {
				switch words := strings.TrimSpace(m[2]); {
				case len(words) < least:
				case m[1] == "Log":
					logs = append(logs, words)
				default:
					ends = append(ends, words)
				}
			}
		}
		s[dir] = slices.DeleteFunc(logs, func(log string) bool {
			return slices.ContainsFunc(ends, func(end string) bool { return strings.HasPrefix(end, log) || strings.HasPrefix(log, end) })
		})
	}
	said = strings.TrimSpace(said)
	return slices.ContainsFunc(s[dir], func(log string) bool { return strings.HasPrefix(said, log) })
}

// reasonFirst has the output of a test that did not pass begin with why: the first line that a check has written, or else the last
// that is not known to be a mere log, or else its last words. A test may have printed much before.
func (s goSources) reasonFirst(dir, text string) string {
	from, own, logged := -1, false, -1
	all := goLogged.FindAllStringSubmatchIndex(text, -1)
	for _, m := range all {
		source := s.line(filepath.Join(dir, text[m[2]:m[3]]), text[m[4]:m[5]])
		byLibrary := source == "" && own // as when a server shuts down
		if byLibrary || goLogs.MatchString(source) || len(all) > 1 && !goSays.MatchString(source) && s.onlyLogs(dir, text[m[1]:]) {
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
