package detect

import (
	"os"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	suiterun "github.com/labmesh/labmesh/suite/run"
)

// goSource are the files that Go builds a package of.
var goSource = regexp.MustCompile(`^[^._].*\.(go|c|cc|cpp|h|s|syso)$`)

// Read finds those that the framework reads here without being asked.
func (p LeftOut) Read() []string {
	return slices.DeleteFunc(slices.Clone(p.names), func(name string) bool { return !p.reads(name) })
}

func (p LeftOut) reads(name string) bool {
	dir, base := path.Split(path.Clean(name))
	has := func(file string) bool { return isFile(filepath.Join(p.Root, dir, file)) }
	switch {
	case p.Framework == suiterun.Command, strings.HasSuffix(base, "_test.go"), isPythonTest(base):
		return false
	case p.Framework == suiterun.Go:
		return !goSkips.MatchString(dir) && (base == "go.work" || base == "go.mod" || base == "go.sum" || base == "vendor" && has("vendor/modules.txt") ||
			goSource.MatchString(base) && has(base) && (path.Ext(base) == ".go" || hasGo(filepath.Join(p.Root, dir))))
	case slices.Contains(coverageConfigs, base):
		return p.Framework == suiterun.Pytest
	case p.Framework == suiterun.Pytest && slices.ContainsFunc(pytestConfigs, func(c pytestConfig) bool { return c.name == base && holds(filepath.Join(p.Root, name), c.sign) }):
		return slices.ContainsFunc(p.Paths, func(asked string) bool { return strings.HasPrefix(asked+"/", dir) })
	}
	return !pythonSkips.MatchString(dir) && (path.Ext(base) == ".py" || path.Ext(base) == ".so") && has("__init__.py")
}

// Searched finds those directories on the path of Python that stay here: of the sources, and of pythonpath in the configuration of pytest.
func (p LeftOut) Searched(sources []string) (dirs []string) {
	dirs = slices.Clone(sources)
	if file := p.configFile(); file != "" && p.Framework == suiterun.Pytest {
		dirs = append(dirs, pythonPath(p.Root, file)...)
	}
	return slices.DeleteFunc(dirs, func(dir string) bool {
		return strings.Contains(dir, "__editable__") || // links to the sources
			!slices.ContainsFunc(p.names, func(name string) bool { return strings.HasPrefix(dir+"/", path.Clean(name)+"/") })
	})
}

func hasGo(dir string) bool {
	entries, _ := os.ReadDir(dir) // what cannot be read has none
	return slices.ContainsFunc(entries, func(e os.DirEntry) bool { return path.Ext(e.Name()) == ".go" })
}

// Missed are those of the paths that tests name which do not go to the workers, wholly or in part; of each file the first.
func (p LeftOut) Missed(named []Use) (missed []Use) {
	left, within := map[string]bool{}, map[string]string{} // by directory, the first
	for _, name := range slices.Backward(p.names) {
		if name = path.Clean(name); path.Base(name) == ".env" || !leftOver.MatchString(name) || path.Ext(name) == ".so" {
			left[name] = true
			for dir := path.Dir(name); dir != "."; dir = path.Dir(dir) {
				within[dir] = name
			}
		}
	}
	holder := func(name string) string {
		for ; name != "." && !left[name]; name = path.Dir(name) {
		}
		return name
	}
	for _, use := range named {
		switch top := holder(use.Name); {
		case holder(use.File) != ".", slices.ContainsFunc(missed, func(other Use) bool { return other.File == use.File || other.Name == use.Name }):
		case !filepath.IsLocal(use.Name), top != "." && !isEnvironment(filepath.Join(p.Root, top)):
			missed = append(missed, use)
		case top == "." && within[use.Name] != "":
			missed = append(missed, Use{within[use.Name], use.File})
		}
	}
	return missed
}
