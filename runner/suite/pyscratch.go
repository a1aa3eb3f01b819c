package suite

import (
	"regexp"
	"slices"
	"strings"
)

// Tests may share a temporary directory that is empty at first: one trains a model into it, and the next skips itself without that.

var (
	pyMakesDir = regexp.MustCompile(`^(?:(?:return|yield) |((?:cls\.)?\w+) = |with ).*(?:\.mktemp|mkdtemp|TemporaryDirectory)\(.*?(?: as (\w+):)?$`)
	pyHandsOn  = regexp.MustCompile(`^(return|yield) |rmtree|cleanup|rmdir`)
	pyLooksAt  = regexp.MustCompile(`\b(exists|is_?file|is_?dir|read_\w+|load\w*|r?glob|listdir|iterdir)\(|\bopen\([^"']*(["'][^"']*["']\)?)?(, ["']r\w?["'])?\)`)
)

// emptyDir is what tests call the directory that a shared fixture or setUpClass makes and puts nothing into; "" where it does not.
func (p *pyFile) emptyDir(f *pyFunction) string {
	if !p.shared[f.name] && !pyUp.MatchString(f.name) {
		return ""
	}
	at := slices.IndexFunc(f.lines, func(line string) bool { return containsAny(line, "mktemp(", "mkdtemp(", "TemporaryDirectory(") })
	if at < 0 {
		return ""
	}
	m := pyMakesDir.FindStringSubmatch(f.lines[at])
	if m == nil {
		return ""
	}
	made := m[1] + m[2]
	if slices.ContainsFunc(f.lines[at+1:], func(line string) bool { return pyNames(line, made) && !pyHandsOn.MatchString(line) }) {
		return ""
	}
	if attribute, is := strings.CutPrefix(made, "cls"); is && strings.HasPrefix(attribute, ".") {
		return attribute
	}
	if p.shared[f.name] {
		return f.name
	}
	return ""
}

// passesFiles reports whether a test looks into such a directory before it has written there, and after others have had it. The fixtures
// of other modules count too.
func (p *pyFile) passesFiles(fixtures []*pyFunction, runs map[string]int) bool {
	dirs := []string{".getbasetemp"}
	for _, f := range slices.Concat(p.functions, fixtures) {
		if dir := p.emptyDir(f); dir != "" && len(dirs) < pyLeftMax && !slices.Contains(dirs, dir) {
			dirs = append(dirs, dir)
		}
	}
	return slices.ContainsFunc(dirs, func(dir string) bool {
		used := false
		for _, test := range p.functions {
			if !strings.HasPrefix(test.name, "test") {
				continue
			}
			names, looks := test.looksInto(dir)
			if looks && (used || runs[test.name] > 1) {
				return true
			}
			used = used || names
		}
		return false
	})
}

// looksInto reports whether a function names a directory, and whether the first that it does there is to look for something.
func (f *pyFunction) looksInto(dir string) (names, looks bool) {
	paths := []string{dir}
	for _, line := range f.lines {
		if !slices.ContainsFunc(paths, func(path string) bool { return pyNames(line, path) }) {
			continue
		}
		if pyLooksAt.MatchString(line) {
			return true, !strings.HasPrefix(line, "assert not ")
		}
		targets := pyTargets(line)
		if targets == nil || !containsAny(line, "/", "join") || len(paths) >= pyLeftMax {
			return true, false
		}
		paths = append(paths, targets...)
	}
	return len(paths) > 1, false
}
