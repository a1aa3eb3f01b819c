package detect

import (
	"bytes"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
)

var (
	ofTests  = regexp.MustCompile(`(?i)(test|spec|settings).*\.(py|go|[cm]?[jt]sx?|rb|php|rs|java|cc?|cpp|r)$`)
	readsEnv = regexp.MustCompile(`(?:(?:environ\.get|[gG]etenv|LookupEnv|env::var|ENV\.fetch)\(|(?:environ|env|ENV)\[)\s*["'](\w+)["'](\]\s*=[^=])?` +
		`|process\.env\.(\w+)(\s*=[^=])?|["'](\w+)["']() (?:not )?in (?:os\.)?environ`) // each name, and what sets it
)

// Variable is a variable of the environment, and a file that reads it.
type Variable struct{ Name, File string }

// Reads lists the variables that the files of the project's tests ask for by name, of those that matter.
func (p *Suite) Reads(matters func(name string) bool) (found []Variable) {
	dirs := []string{p.Root}
	if len(p.Ship) > 0 {
		dirs = nil
		for _, name := range p.Sent() {
			dirs = append(dirs, filepath.Join(p.Root, name))
		}
	}
	for _, dir := range dirs {
		for _, file := range append(slices.Collect(testFiles(dir, testFilesLooked)), dir) {
			rel := strings.TrimPrefix(file, p.Root+string(filepath.Separator))
			if !ofTests.MatchString(rel) {
				continue
			}
			for _, name := range variablesIn(head(file)) {
				if matters(name) && !slices.ContainsFunc(found, func(v Variable) bool { return v.Name == name }) {
					found = append(found, Variable{name, rel})
				}
			}
		}
	}
	return found
}

func variablesIn(text []byte) (names []string) {
	for line := range bytes.Lines(text) {
		if !bytes.Contains(line, []byte("env")) && !bytes.Contains(line, []byte("Env")) && !bytes.Contains(line, []byte("ENV")) {
			continue // the expression is much slower
		}
		for _, m := range readsEnv.FindAllSubmatch(line, -1) {
			for i := 1; i < len(m); i += 2 {
				if len(m[i]) > 0 && len(m[i+1]) == 0 {
					names = append(names, string(m[i]))
				}
			}
		}
	}
	return names
}
