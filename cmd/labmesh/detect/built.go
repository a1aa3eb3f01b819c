package detect

import (
	"cmp"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"github.com/labmesh/labmesh/content/pack"
)

// versionFile is how setuptools-scm, hatch-vcs and pdm are told where to write the version. No other ignored file is to be sent by it.
var versionFile = regexp.MustCompile(`\b(?:write_to|version[-_]file)["']?\s*[:=]\s*["']((?:[^"'\n]*/)?_*(?:scm_)?(?:version|about)_*\.py)["']`)

// versionBytesMax bounds such a file where it goes along in a variable.
const versionBytesMax = 4 << 10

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

// versionsElsewhere are the version files of some projects in root that were never written there, as where a release is installed
// beside a fresh clone. See [Installed.Versions].
func versionsElsewhere(root string, projects, installed []string) map[string]string {
	texts := map[string]string{}
	for _, dir := range slices.Compact(slices.Sorted(slices.Values(projects))) {
		var settings [][]byte
		for _, name := range projectFiles {
			settings = append(settings, head(filepath.Join(dir, name)))
		}
		for _, file := range named(dir, settings, versionFile) {
			rel, err := filepath.Rel(root, file)
			if err != nil || !filepath.IsLocal(rel) || isFile(file) {
				continue
			}
			if text := installedAs(filepath.ToSlash(rel), installed); text != "" && len(text) <= versionBytesMax {
				texts[filepath.ToSlash(rel)] = text
			}
		}
	}
	return texts
}

// installedAs is the text of the installed module of a package that has the longest end of a path; "" where there is none.
func installedAs(file string, installed []string) string {
	for ; strings.Contains(file, "/"); _, file, _ = strings.Cut(file, "/") {
		for _, site := range installed {
			if text := headOf(site, file); text != "" {
				return text
			}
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
