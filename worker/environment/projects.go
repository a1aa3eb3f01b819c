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

// listsFile matches what may be a file from which setuptools reads the dependencies of a project.
var listsFile = regexp.MustCompile(`["']([\w./-]+\.(?:txt|in|pip))["']`)

// askOf has q ask what the project of a pyproject.toml needs.
func (r *reader) askOf(q *question, name string) error {
	q.Top = path.Dir(name)
	return r.show(q, name)
}

// askOfOwn has q ask what the directories need that were named as packages, where a pyproject.toml says that.
func (r *reader) askOfOwn(q *question) error {
	for _, line := range r.own {
		l, _ := localOf(line) // after -e any word is a path
		var err error
		switch name := path.Join(l.path, pyproject); {
		case !r.there(name):
		case l.path == ".":
			q.Extras = append(l.extraNames(), q.Extras...)
			err = r.askOf(q, name)
		default:
			q.Others = append(q.Others, append([]string{l.path}, l.extraNames()...))
			err = r.show(q, name)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// show adds to q the texts that tell what the project of a pyproject.toml needs.
func (r *reader) show(q *question, name string) error {
	all, err := r.projects(name)
	if q.Projects == nil {
		q.Projects, q.Lists = map[string]string{}, map[string]string{}
	}
	for dir, text := range all {
		q.Projects[dir] = text
		for _, list := range r.listsOf(dir, text) {
			data, _ := r.text(list) // one that cannot be read lists nothing
			q.Lists[list] = string(data)
		}
	}
	return err
}

// listsOf are the files that may list the dependencies of the project in dir, by the text of its pyproject.toml.
func (r *reader) listsOf(dir, text string) (names []string) {
	_, dynamic, _ := strings.Cut(text, "setuptools.dynamic")
	for _, m := range listsFile.FindAllStringSubmatch(dynamic, filesMax) {
		if name := path.Join(dir, m[1]); r.there(name) {
			names = append(names, name)
		}
	}
	return names
}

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
