package detect

import (
	"os"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
)

// importersLooked bounds the files of tests that are read for how they import the project.
const importersLooked = 50

// importOf is how a line that imports a module begins.
const importOf = `^\s*(?:from |import (?:.*, )?)`

var imported = regexp.MustCompile(importOf + `(\w+)`)

// guesser finds directories that Python does not search here, and would once the project were installed for development.
type guesser struct {
	suite               *Suite
	found               *Project
	seen                []string // directories that are searched, or were judged
	standard, installed []string // those of the standard library, and of other packages
}

// around guesses those of the project around a path below the root.
func (g *guesser) around(at string) {
	root := g.suite.Root
	sources, _ := sourcesOf(root, at)
	if len(g.found.Installed.Distributions) > 0 && !slices.ContainsFunc(sources, isDir) {
		if flat, _ := projectOf(root, at); flat != "" && len(alsoIn(flat, g.installed)) > 0 { // it is installed as a copy
			sources = []string{flat}
		}
	}
	for i, dir := range sources {
		if dir == root || slices.Contains(g.seen, dir) {
			continue
		}
		g.seen = append(g.seen, dir)
		unnamed := i == len(sources)-1 && filepath.Base(dir) == "src"
		if name, rel := builtElsewhere(dir, g.installed), sourceDir(g.suite.Root, dir); name != "" {
			g.found.Built = append(g.found.Built, name)
		} else if rel != "" && (!unnamed || !ofOtherLanguage(dir)) {
			g.add(rel)
		}
	}
}

// add adds a directory of the root, unless the project does without. Its packages yield to the standard library alone: one that
// is installed may be a copy.
func (g *guesser) add(dir string) {
	at := Late{Dir: dir, Guessed: true}
	if g.importedAsPackage(dir) {
		if len(g.found.Installed.Distributions) == 0 && !g.importedFrom(dir) {
			return
		}
		entries, _ := os.ReadDir(filepath.Join(g.suite.Root, dir)) // what cannot be read has none
		for _, e := range entries {
			if name, is := strings.CutSuffix(e.Name(), ".py"); is { // within a package they may have any name
				at.Yields = append(at.Yields, name)
			}
		}
	}
	g.found.add(g.suite.Root, at, g.standard)
}

// importedAsPackage reports whether tests take a directory of the root for a package, as in `from src.redis import pool`.
func (g *guesser) importedAsPackage(dir string) bool {
	name := path.Base(dir)
	if hasModule(filepath.Join(g.suite.Root, dir), name) {
		return false
	}
	word, looked := regexp.QuoteMeta(name), 0
	imports := regexp.MustCompile(importOf + word + `\b|patch\(["']` + word + `\.`)
	for file := range g.suite.files() {
		if !g.suite.speaks(file) || !ofTests.MatchString(file) {
			continue
		}
		for line := range linesWith(head(filepath.Join(g.suite.Root, file)), "import ", "patch(") {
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
func (g *guesser) importedFrom(dir string) bool {
	has := func(at, name string) bool { return isDir(filepath.Join(at, name)) || hasModule(at, name) }
	for file := range g.suite.files() {
		if !g.suite.speaks(file) {
			continue
		}
		for line := range linesWith(head(filepath.Join(g.suite.Root, file)), "import ") {
			if name := group(imported, line); name != "" && has(filepath.Join(g.suite.Root, dir), name) && !has(g.suite.Root, name) {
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
