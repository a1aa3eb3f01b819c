package environment

import (
	"io/fs"
	"path"
	"regexp"
	"strings"
)

// projectDepth bounds how far below the root of a bundle projects are looked for.
const projectDepth = 4

// namesOthers matches a pyproject.toml that may take packages from directories of the bundle.
var namesOthers = regexp.MustCompile(`\bworkspace\s*[]=]|=\s*\{[^}\n]*\bpath\s*=|\[tool\.(uv\.sources|poetry\.dependencies)\.|\$\{PROJECT_ROOT\}|\{root:uri\}`)

// projects are the text of a pyproject.toml, and of those that it may lead to, by their directories.
func (r *reader) projects(name string) (map[string]string, error) {
	text, err := r.text(name)
	if err != nil {
		return nil, err
	}
	all := map[string]string{path.Dir(name): string(text)}
	if !namesOthers.Match(text) && path.Dir(name) == "." { // one further down may be in a workspace
		return all, nil
	}
	return all, fs.WalkDir(r.root.FS(), ".", func(at string, d fs.DirEntry, _ error) error {
		switch {
		case d == nil || !d.IsDir():
			return nil
		case len(all) > filesMax:
			return fs.SkipAll
		case at != "." && d.Name()[0] == '.', d.Name() == "node_modules", strings.Count(at, "/") == projectDepth:
			return fs.SkipDir
		}
		if text, err := r.text(path.Join(at, pyproject)); err == nil && at != path.Dir(name) {
			all[at] = string(text)
		}
		return nil
	})
}
