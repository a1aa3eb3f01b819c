package environment

import (
	"path"
	"strings"

	"github.com/labmesh/labmesh"
)

// RunsPython reports whether a task runs a Python program that finds its packages where the first python3 on PATH does.
func RunsPython(spec *labmesh.Spec) bool { return (&want{}).of(spec) }

// Usual are the files of a directory that say what a project needs, where nobody names others.
func Usual(dir string) []string { return look(dir, true, true, true) }

// Named lists all files and directories below dir that say what to install: files, and what they name in turn. With own
// they also name packages that are made of the project itself. An error says which file cannot be read, and why.
func Named(dir string, files []string) (paths []string, own bool, err error) {
	r, err := read(dir)
	if err != nil {
		return nil, false, err
	}
	defer r.close()
	r.sum = nil
	for _, name := range files {
		switch base := path.Base(name); {
		case base == uvLock:
			_, err = r.lockFile(name, &want{})
			r.named = append(r.named, name, path.Join(path.Dir(name), pyproject))
		case strings.HasSuffix(base, ".toml"):
			var text []byte
			text, err = r.text(name)
			own = own || namesOthers.Match(text)
			r.named = append(append(r.named, name), r.listsOf(path.Dir(name), string(text))...)
		case strings.HasSuffix(base, ".yml"), strings.HasSuffix(base, ".yaml"):
			err = r.condaFile(name)
			r.named = append(r.named, name)
		default:
			err = r.requirements(name, false)
		}
		if err != nil {
			return nil, false, err
		}
	}
	for name := range r.seen {
		r.named = append(r.named, name)
	}
	return r.named, own || len(r.own) > 0, nil
}
