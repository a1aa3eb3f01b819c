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
	imports, looked := regexp.MustCompile(`^\s*(from |import (.*, )?)`+regexp.QuoteMeta(name)+`\b`), 0
	for file := range p.files() {
		if !p.speaks(file) || !ofTests.MatchString(file) {
			continue
		}
		for line := range linesWith(head(filepath.Join(p.Root, file)), "from "+name, "import "+name, ", "+name) {
			if imports.MatchString(line) {
				return !hasModule(filepath.Join(p.Root, dir), name)
			}
		}
		if looked++; looked == importersLooked {
			break
		}
	}
	return false
}
