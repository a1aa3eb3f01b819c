package detect

import (
	"os"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
)

// Workers find the sources of a project by PYTHONPATH, which Python searches first. An installation is searched last. So a types.py or
// redis.py among the sources, which does no harm here, would there hide the module of that name.

// importersLooked bounds the files of tests that are read for how they import the project.
const importersLooked = 50

// importOf is how a line that imports a module begins.
const importOf = `^\s*(?:from |import (?:.*, )?)`

var imported = regexp.MustCompile(importOf + `(\w+)`)

// allModules stands for each of a directory.
const allModules = "*"

// Late is a directory of sources of which workers search some modules after their own.
type Late struct {
	Dir string `json:"dir"` // as seen from the root
	// Yields are those modules. The others still come first: a worker may have another version of the project.
	Yields []string `json:"yields"`
	// Guessed says that Python does not search it here: the files of the project name it.
	Guessed bool `json:"guessed,omitempty"`
}

// alsoIn are the modules of a directory that one of some others has too. Tests that were installed by mistake do not count.
func alsoIn(dir string, others []string) (names []string) {
	entries, _ := os.ReadDir(dir) // an archive has none
	for _, e := range entries {
		name := strings.TrimSuffix(e.Name(), ".py")
		has := func(at string) bool { return hasModule(at, name) }
		if !slices.Contains([]string{"__init__", "test", "tests"}, name) && has(dir) && slices.ContainsFunc(others, has) {
			names = append(names, name)
		}
	}
	return names
}

// hasModule reports whether a directory has a module or package. One without __init__.py hides none.
func hasModule(dir, name string) bool {
	if filepath.Base(dir) == "lib-dynload" {
		entries, _ := os.ReadDir(dir) // it need not be there
		return slices.ContainsFunc(entries, func(e os.DirEntry) bool { return strings.HasPrefix(e.Name(), name+".") })
	}
	return isFile(filepath.Join(dir, name+".py")) || isFile(filepath.Join(dir, name, "__init__.py"))
}

// importedAsPackage reports whether tests take a directory of the root for a package, as in `from src.redis import pool`.
func (p *Suite) importedAsPackage(dir string) bool {
	name := path.Base(dir)
	if hasModule(filepath.Join(p.Root, dir), name) {
		return false
	}
	word, looked := regexp.QuoteMeta(name), 0
	imports := regexp.MustCompile(importOf + word + `\b|patch\(["']` + word + `\.`)
	for file := range p.files() {
		if !p.speaks(file) || !ofTests.MatchString(file) {
			continue
		}
		for line := range linesWith(head(filepath.Join(p.Root, file)), "import ", "patch(") {
			if strings.Contains(line, name) && imports.MatchString(line) || path.Dir(file) == dir && strings.HasPrefix(line, "from .") {
				return true
			}
		}
		if looked++; looked == importersLooked {
			break
		}
	}
	return false
}

// importedFrom reports whether some file imports what a directory of the root holds by its bare name, and the root has no such thing.
func (p *Suite) importedFrom(dir string) bool {
	has := func(at, name string) bool { return isDir(filepath.Join(at, name)) || hasModule(at, name) }
	for file := range p.files() {
		if !p.speaks(file) {
			continue
		}
		for line := range linesWith(head(filepath.Join(p.Root, file)), "import ") {
			if name := group(imported, line); name != "" && has(filepath.Join(p.Root, dir), name) && !has(p.Root, name) {
				return true
			}
		}
	}
	return false
}

// ofOtherLanguage reports whether a directory has files, and none of Python: its directories would pass for empty packages.
func ofOtherLanguage(dir string) bool {
	n := 0
	for file := range testFiles(dir, testFilesLooked) {
		if n++; n > testFilesLooked/2 || slices.Contains([]string{".py", ".pyx", ".pyi", ".so"}, filepath.Ext(file)) {
			return false
		}
	}
	return n > 0
}
