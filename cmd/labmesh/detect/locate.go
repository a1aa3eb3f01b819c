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
			p.Beside = p.withPythonPath(p.projectAround())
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
	root, ship = workspaceUses(module)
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

// WorkspaceAbove is the directory of a go.work that counts here and lies above what goes to the workers; "" where there is none.
func (p *Suite) WorkspaceAbove() string {
	if root, _ := workspaceUses(p.Root); p.Framework == suiterun.Go && root != p.Root {
		return root
	}
	return ""
}

// workspaceUses is the directory of the go.work that counts in a directory, and the modules that it has within its own; "" where none counts.
func workspaceUses(at string) (root string, dirs []string) {
	root = Above(at, "go.work")
	if root == "" || os.Getenv("GOWORK") == "off" {
		return "", nil
	}
	file, err := modfile.ParseWork("go.work", head(filepath.Join(root, "go.work")), nil)
	if err != nil {
		return "", nil // Go says best what is wrong
	}
	for _, use := range file.Use {
		if dir := filepath.Clean(filepath.FromSlash(use.Path)); filepath.IsLocal(dir) {
			dirs = append(dirs, filepath.ToSlash(dir))
		}
	}
	return root, dirs
}

// modulesBelow are the directories of those modules in the workspace around a directory whose names begin with a prefix.
func modulesBelow(at, prefix string) (found []string) {
	root, dirs := workspaceUses(at)
	for _, dir := range dirs {
		if dir = filepath.Join(root, dir); strings.HasPrefix(ModuleIn(dir), prefix) {
			found = append(found, dir)
		}
	}
	return found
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

// ModuleIn is the path of the Go module that begins in dir, "" where none does.
func ModuleIn(dir string) string {
	return modfile.ModulePath(head(filepath.Join(dir, "go.mod")))
}

// packageDir is the directory that an import path means in the Go module around here; "" where there is none.
func packageDir(imported string) string {
	here, err := os.Getwd()
	if err != nil {
		return ""
	}
	root := Above(here, "go.mod")
	module := ModuleIn(root)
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
			name = ModuleIn(filepath.Join(p.Root, filepath.FromSlash(dir)))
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
