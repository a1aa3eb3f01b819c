package detect

import (
	"fmt"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"

	"golang.org/x/mod/modfile"

	suiterun "github.com/labmesh/labmesh/suite/run"
)

// locate finds the directory that goes to the workers: the one that was named,
// the git work tree, the Go module, or the one the paths are in.
func (p *Suite) locate(bundle string, targets []target) error {
	if bundle != "" {
		abs, err := filepath.Abs(bundle)
		if err != nil {
			return fmt.Errorf("find %s: %w", bundle, err)
		}
		if info, err := os.Stat(abs); err != nil || !info.IsDir() {
			return refuse("--bundle %s: there is no such directory", bundle)
		}
		p.Root = abs
		return p.inside(targets, "--bundle "+bundle)
	}
	if root := Above(targets[0].abs, ".git"); root != "" {
		p.Root = root
		return p.inside(targets, "the git work tree "+root)
	}
	if root := Above(targets[0].abs, "go.mod"); root != "" && p.Framework == suiterun.Go {
		if work, ship := workspace(root); work != "" {
			p.Root, p.Ship = work, ship
			return p.inside(targets, "the Go workspace "+work)
		}
		p.Root = root
		return p.inside(targets, "the Go module "+root)
	}
	if cwd, err := os.Getwd(); err == nil {
		p.Root = cwd
		if p.inside(targets, "") == nil {
			p.Ship = p.only(targets)
			p.Beside = p.projectAround()
			return nil
		}
	}
	p.Root = targets[0].abs
	if !targets[0].dir {
		p.Root = filepath.Dir(p.Root)
	}
	for p.inside(targets, "") != nil && filepath.Dir(p.Root) != p.Root {
		p.Root = filepath.Dir(p.Root)
	}
	p.Ship = p.only(targets)
	return nil
}

// workspace is the directory of the go.work that names a module, and the parts of that directory in the workspace; "" where Go uses none.
func workspace(module string) (root string, ship []string) {
	root = Above(module, "go.work")
	if root == "" || os.Getenv("GOWORK") == "off" {
		return "", nil
	}
	file, err := modfile.ParseWork("go.work", head(filepath.Join(root, "go.work")), nil)
	if err != nil {
		return "", nil // Go says best what is wrong
	}
	for _, use := range file.Use {
		if dir := filepath.Clean(filepath.FromSlash(use.Path)); filepath.IsLocal(dir) {
			ship = append(ship, filepath.ToSlash(dir))
		}
	}
	rel, err := filepath.Rel(root, module)
	switch {
	case err != nil || !slices.Contains(ship, filepath.ToSlash(rel)):
		return "", nil
	case slices.Contains(ship, "."):
		return root, nil
	}
	for _, name := range []string{"go.work", "go.work.sum"} {
		if _, err := os.Stat(filepath.Join(root, name)); err == nil {
			ship = append(ship, name)
		}
	}
	return root, ship
}

// Above is the closest directory at or above path that holds name, or "".
func Above(path, name string) string {
	for dir := path; ; dir = filepath.Dir(dir) {
		if _, err := os.Lstat(filepath.Join(dir, name)); err == nil {
			return dir
		}
		if filepath.Dir(dir) == dir {
			return ""
		}
	}
}

// inside refuses targets that are not below the root.
func (p *Suite) inside(targets []target, what string) error {
	for _, t := range targets {
		if rel, err := filepath.Rel(p.Root, t.abs); err != nil || !filepath.IsLocal(rel) {
			return refuse("%s is not inside %s: name a directory that holds all with --bundle", t.word, what)
		}
	}
	return nil
}

// only lists what goes to the workers where no project tells: the targets, and
// what sets up the frameworks around them. Nothing means all.
func (p *Suite) only(targets []target) (ship []string) {
	add := func(rel string) {
		if !slices.Contains(ship, rel) {
			ship = append(ship, rel)
		}
	}
	around := []string{"__init__.py", ".coveragerc"}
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
func (p *Suite) projectAround() (names []string) {
	if p.Framework != suiterun.Pytest && p.Framework != suiterun.Unittest {
		return nil
	}
	var parts []string
	for _, at := range p.Ship {
		if sources, found := sourcesOf(p.Root, at); found {
			parts = append(append(parts, sources...), filepath.Join(p.Root, at))
		}
	}
	if len(parts) == 0 {
		return nil
	}
	entries, _ := os.ReadDir(p.Root) // who packs it says why not
	for _, e := range entries {
		at := filepath.Join(p.Root, e.Name())
		within := func(part string) bool { return part == at || strings.HasPrefix(part, at+string(filepath.Separator)) }
		if filepath.Ext(at) == ".py" || holds(filepath.Join(at, "__init__.py"), "") || slices.ContainsFunc(parts, within) {
			names = append(names, e.Name())
		}
	}
	return names
}

// Sent lists what goes to the workers where not all of the root does.
func (p *Suite) Sent() []string {
	apart := slices.DeleteFunc(slices.Clone(p.Ship), func(at string) bool { return slices.Contains(p.Beside, strings.Split(at, "/")[0]) })
	return append(apart, p.Beside...)
}

// moduleIn is the path of the Go module that begins in dir, "" where none does.
func moduleIn(dir string) string {
	return modfile.ModulePath(head(filepath.Join(dir, "go.mod")))
}

// packageDir is the directory that an import path means in the Go module around here; "" where there is none.
func packageDir(imported string) string {
	here, err := os.Getwd()
	if err != nil {
		return ""
	}
	root := Above(here, "go.mod")
	module := moduleIn(root)
	if module == "" {
		return ""
	}
	below, inside := strings.CutPrefix(imported+"/", module+"/")
	if dir := filepath.Join(root, filepath.FromSlash(below)); inside && isDir(dir) {
		return dir
	}
	return ""
}

// Imports tells the import path of a package from its directory below the root of the suite, as ./dir.
func (p *Suite) Imports() func(dir string) string {
	modules := map[string]string{} // by directory; "" where there is none
	module := func(dir string) string {
		name, known := modules[dir]
		if !known {
			name = moduleIn(filepath.Join(p.Root, filepath.FromSlash(dir)))
			modules[dir] = name
		}
		return name
	}
	return func(dir string) string {
		dir = path.Clean(dir)
		for at, below := dir, ""; ; at, below = path.Dir(at), path.Join(path.Base(at), below) {
			if name := module(at); name != "" {
				return path.Join(name, below)
			}
			if at == "." || at == "/" {
				return dir
			}
		}
	}
}
