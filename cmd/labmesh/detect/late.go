package detect

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
)

// Workers find the sources of a project by PYTHONPATH, which Python searches first. An installation is searched last. So a types.py or
// redis.py among the sources, which does no harm here, would there hide the module of that name.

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

// add takes a directory of sources, which Python searches after some others.
func (p *Project) add(root string, at Late, before []string) {
	if slices.Contains(p.Sources, at.Dir) || slices.ContainsFunc(p.Late, func(l Late) bool { return l.Dir == at.Dir }) {
		return
	}
	if at.Yields = append(at.Yields, alsoIn(filepath.Join(root, at.Dir), before)...); len(at.Yields) > 0 {
		p.Late = append(p.Late, at)
	} else {
		p.Sources = append(p.Sources, at.Dir)
	}
}
