package detect

// Outside git a directory may hold anything, so only a part of it goes to the workers.

import (
	"maps"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"

	suiterun "github.com/labmesh/labmesh/suite/run"
)

// only lists what goes to the workers where no project tells: the targets, and
// what sets up the frameworks around them. Nothing means all.
func (p *Suite) only(targets []target) (ship []string) {
	add := func(rel string) {
		if !slices.Contains(ship, rel) {
			ship = append(ship, rel)
		}
	}
	around := append([]string{"__init__.py"}, coverageConfigs...)
	for _, config := range pytestConfigs {
		around = append(around, config.name)
	}
	for _, t := range targets {
		rel, err := filepath.Rel(p.Root, t.abs)
		if err != nil || rel == "." {
			return nil
		}
		add(filepath.ToSlash(rel))
		for dir := filepath.Dir(rel); ; dir = filepath.Dir(dir) {
			for _, name := range around {
				if _, err := os.Stat(filepath.Join(p.Root, dir, name)); err == nil {
					add(filepath.ToSlash(filepath.Join(dir, name)))
				}
			}
			if dir == "." {
				break
			}
		}
	}
	return ship
}

// projectAround lists what of the root makes up a project of Python of which only some paths are sent: its modules, its packages and
// the directories that hold more of them, or the tests. Without these a worker would test the version that it has installed.
// What the tests import counts too, and that alone where nothing says that the root is a project.
func (p *Suite) projectAround() (names []string) {
	if p.Framework == suiterun.Command && len(p.Ship) > 0 {
		return otherProject(p.Root)
	}
	if p.Framework != suiterun.Pytest && p.Framework != suiterun.Unittest {
		return nil
	}
	if isDir(filepath.Join(p.Root, failedExamples)) {
		names = append(names, failedExamples)
	}
	var parts []string
	configured := slices.ContainsFunc(pytestConfigs, func(c pytestConfig) bool { return holds(filepath.Join(p.Root, c.name), c.sign) })
	for _, at := range p.Ship {
		if sources, found := sourcesOf(p.Root, at); found || configured {
			parts = append(append(parts, sources...), filepath.Join(p.Root, at))
		}
	}
	switch {
	case len(p.Ship) == 0:
		return names
	case len(parts) == 0:
		return append(names, importedBy(p.Root, p.Ship)...)
	}
	entries, _ := os.ReadDir(p.Root) // who packs it says why not
	for _, e := range entries {
		at := filepath.Join(p.Root, e.Name())
		within := func(part string) bool { return part == at || strings.HasPrefix(part, at+string(filepath.Separator)) }
		if ext := filepath.Ext(at); ext == ".py" || ext == ".so" || holds(filepath.Join(at, "__init__.py"), "") || slices.ContainsFunc(parts, within) {
			names = append(names, e.Name())
		}
	}
	return append(names, importedBy(p.Root, p.Ship, names...)...)
}

// withPythonPath adds to names the directories that the configurations which are sent have pytest search.
func (p *Suite) withPythonPath(names []string) []string {
	for _, at := range p.Ship {
		if p.Framework != suiterun.Pytest || !slices.ContainsFunc(pytestConfigs, func(c pytestConfig) bool { return c.name == path.Base(at) }) {
			continue
		}
		for _, dir := range pythonPath(p.Root, filepath.Join(p.Root, at)) {
			if dir != "." && !slices.ContainsFunc(names, func(name string) bool { return strings.HasPrefix(dir+"/", name+"/") }) {
				names = append(names, dir)
			}
		}
	}
	return names
}

// Sent lists what goes to the workers where not all of the root does.
func (p *Suite) Sent() []string {
	if len(p.Ship) == 0 {
		return nil
	}
	apart := slices.DeleteFunc(slices.Clone(p.Ship), func(at string) bool { return slices.Contains(p.Beside, strings.Split(at, "/")[0]) })
	return append(apart, p.Beside...)
}

// Unsent is a file or directory that stays here though it is on the way to what is sent, and not hidden; "" where there is none.
func (p *Suite) Unsent() string {
	sent := p.Sent()
	ways := map[string]bool{}
	for _, at := range sent {
		for at != "." {
			at = path.Dir(at)
			ways[at] = true
		}
	}
	for _, dir := range slices.Backward(slices.Sorted(maps.Keys(ways))) { // first what is close to the tests
		entries, _ := os.ReadDir(filepath.Join(p.Root, dir)) // who packs it says why not
		for _, e := range entries {
			at := path.Join(dir, e.Name())
			within := func(part string) bool { return lies(at, part) }
			if !ways[at] && !slices.ContainsFunc(sent, within) && !strings.HasPrefix(e.Name(), ".") && e.Name() != "__pycache__" {
				return at
			}
		}
	}
	return ""
}
