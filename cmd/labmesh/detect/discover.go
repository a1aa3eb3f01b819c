package detect

import (
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"

	suiterun "github.com/labmesh/labmesh/suite/run"
)

// discover is the argument by which unittest looks into packages alone, as it does by itself.
const discover = "discover"

// Undiscovered is a directory within a package that keeps unittest alone from coming to a file of the suite: it is no package
// itself. It is "" where there is none.
func (p *Suite) Undiscovered(file string) (dir string) {
	named := func(at string) bool {
		return slices.ContainsFunc(p.Paths, func(given string) bool {
			given, _, _ = strings.Cut(given, "::")
			return path.Clean(given) == at
		})
	}
	isPackage := func(at string) bool {
		_, err := os.Stat(filepath.Join(p.Root, filepath.FromSlash(at), "__init__.py"))
		return err == nil
	}
	if p.Framework != suiterun.Unittest || named(file) {
		return ""
	}
	for at := path.Dir(file); !named(at); at = path.Dir(at) {
		if at == path.Dir(at) {
			return "" // the paths are not known, as where a suite is followed
		}
		if !isPackage(at) && isPackage(path.Dir(at)) {
			dir = at
		}
	}
	return dir
}
