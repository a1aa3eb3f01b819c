package detect

import (
	"cmp"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"regexp"
	"slices"

	"github.com/labmesh/labmesh/content/pack"
)

// versionFile is how setuptools-scm, hatch-vcs and pdm are told where to write the version. No other ignored file is to be sent by it.
var versionFile = regexp.MustCompile(`\b(?:write_to|version[-_]file)["']?\s*[:=]\s*["']((?:[^"'\n]*/)?_*(?:scm_)?(?:version|about)_*\.py)["']`)

// writesVersion is such a setting whose path is computed, or has the name of the project in its last part.
var writesVersion = regexp.MustCompile(`\b(?:write_to|version[-_]file)["']?\s*[:=]\s*(?:[^"'\s]|["'][^"'\n]*version\.py["'])`)

// compiled is how extension modules are called, and the catalogs of gettext. A Python passes over modules that were made for another.
var compiled = []string{"*.cpython-*.so", "*.pypy*.so", "*.abi3.so", "LC_MESSAGES/*.mo"}

// failedExamples is where Hypothesis keeps the examples with which tests have failed. It tries them first; without them it may find none.
const failedExamples = ".hypothesis"

// builtElsewhere is a package of dir that has compiled modules where it is installed, and none in dir; "" where there is none.
func builtElsewhere(dir string, installed []string) string {
	entries, _ := os.ReadDir(dir) // it need not be there
	for _, e := range entries {
		source := filepath.Join(dir, e.Name())
		if _, err := os.Stat(filepath.Join(source, "__init__.py")); err != nil {
			continue
		}
		if slices.ContainsFunc(installed, func(site string) bool { return hasCompiled(filepath.Join(site, e.Name())) }) && !hasCompiled(source) {
			return e.Name()
		}
	}
	return ""
}

// hasCompiled reports whether there is an extension module in or below dir.
func hasCompiled(dir string) (found bool) {
	_ = filepath.WalkDir(dir, func(name string, _ fs.DirEntry, _ error) error { // what cannot be read has none
		if found = filepath.Ext(name) == ".so"; found {
			return fs.SkipAll
		}
		return nil
	})
	return found
}

// takeBuilt has go along what an installation or a run has put among the sources of the project around a path. Most packages cannot be
// imported without their version. Many do without a word what a compiled module would have done, and its tests skip themselves.
func (p *Suite) takeBuilt(below string) {
	dir, texts := projectOf(p.Root, below)
	take := func(file, more string) {
		rel, err := filepath.Rel(p.Root, file)
		if pattern := path.Join(pack.Literal(filepath.ToSlash(rel)), more); err == nil && filepath.IsLocal(rel) && !slices.Contains(p.Built, pattern) {
			p.Built = append(p.Built, pattern)
		}
	}
	versions := named(dir, texts, versionFile)
	for _, file := range versions {
		take(file, "")
	}
	if len(versions) == 0 && slices.ContainsFunc(texts, writesVersion.Match) {
		take(dir, "**/*version.py")
	}
	if here, err := os.Getwd(); err == nil && isDir(failedExamples) {
		take(filepath.Join(here, failedExamples), "")
		take(filepath.Join(here, failedExamples), "**") // it has a .gitignore of its own
	}
	for _, name := range compiled {
		take(cmp.Or(dir, p.Root), "**/"+name)
	}
}
