package suite

import (
	"maps"
	"slices"
	"strings"
)

// The steps of a pipeline may be in several files: test_train.py saves a model, and a test or fixture for test_use.py skips without it.

// pyWant is a path without which tests of a file give up: a string without its quotes, or a constant that it imports.
type pyWant struct{ file, path string }

// wants are the paths without which each function of a file gives up, as other files may name them.
func (p *pyFile) wants() map[string][]string {
	if !p.probes {
		return nil
	}
	wants := map[string][]string{}
	for _, f := range p.functions {
		for _, path := range wantedFiles(f.lines, isConstant) {
			if at := slices.IndexFunc(p.outer, func(line string) bool { return assignsTo(line, path) }); at >= 0 {
				texts := pathText.FindAllString(p.outer[at], -1)
				path = strings.Join(texts[max(len(texts)-1, 0):], "")
			}
			bare := strings.Trim(path, `"'`)
			if isConstant(path) || strings.LastIndexAny(bare, "./") > 0 && (bare[0] != '/' || strings.HasPrefix(bare, "/tmp/")) {
				wants[f.name] = append(wants[f.name], bare)
			}
		}
	}
	return wants
}

func isConstant(name string) bool {
	return name != strings.ToLower(name) && name == strings.ToUpper(name) && !strings.ContainsFunc(name, isNoWord)
}

// wantedBy are the paths that a file of tests wants, also by the functions of modules near it that its text names.
func (m pyModules) wantedBy(name, text string, file *pyFile) (wants []pyWant) {
	paths := slices.Concat(slices.Collect(maps.Values(file.wants()))...)
	for _, other := range pyNear(name, file) {
		for function, of := range m.near(other).wants {
			if pyNames(text, function) {
				paths = append(paths, of...)
			}
		}
	}
	slices.Sort(paths)
	for _, path := range slices.Compact(paths) {
		wants = append(wants, pyWant{name, path})
	}
	return wants
}

// joinWanted chains the files that want a path with the first that seems to make it, where that is no later one.
func (a *pyAcross) joinWanted(files []string, wants []pyWant) {
	wants = slices.DeleteFunc(wants, func(w pyWant) bool { _, err := a.root.Stat(w.path); return err == nil })
	wants = wants[:min(len(wants), pyLeftMax)]
	for _, name := range files {
		if len(wants) == 0 {
			return
		}
		text := pySource(a.root, name)
		wants = slices.DeleteFunc(wants, func(w pyWant) bool {
			made := strings.Contains(text, w.path) && readPython(text, nil).makes(w.path)
			if made {
				a.join(name, w.file)
			}
			return made || w.file == name
		})
	}
}

// makes reports whether a test does something else with a path than to look at it, outside of its own temporary directory.
func (p *pyFile) makes(path string) bool {
	names := []string{`"` + path + `"`, "'" + path + "'"}
	in := func(line string) bool {
		return slices.ContainsFunc(names, func(name string) bool { return pyNames(line, name) })
	}
	if isConstant(path) {
		names = []string{path}
	}
	for _, line := range p.outer {
		if word, _ := firstWord(line); in(line) && assignsTo(line, word) {
			if word == path {
				return false // its own of that name
			}
			names = append(names, word)
		}
	}
	return slices.ContainsFunc(p.functions, func(test *pyFunction) bool {
		at := slices.IndexFunc(test.lines, in)
		return at >= 0 && strings.HasPrefix(test.name, "test") && !pyLooksAt.MatchString(test.lines[at]) &&
			!containsAny(test.signature, "tmp", "temp") && wantedFiles(test.lines, isConstant) == nil
	})
}
