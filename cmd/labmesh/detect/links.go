package detect

import (
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"strings"
)

// linkedFrom lists what the links at and below some paths lead to, within the root. Tests behind a link that leads nowhere on a worker
// are not missed by anybody.
func linkedFrom(root string, paths []string) (targets []Use) {
	resolved, _ := filepath.EvalSymlinks(root) // without it nothing is within
	looked := 0
	for _, top := range paths {
		top, _, _ = strings.Cut(top, "::")
		_ = fs.WalkDir(os.DirFS(root), path.Clean(top), func(at string, d fs.DirEntry, err error) error { // what cannot be read has no links
			switch looked++; {
			case looked > testFilesLooked:
				return fs.SkipAll
			case err != nil:
			case d.IsDir() && at != path.Clean(top) && holdsNoTests(filepath.Join(root, at)):
				return fs.SkipDir
			case d.Type() != fs.ModeSymlink:
			case path.Dir(at) != "." || path.Ext(at) == ".py" || isDir(filepath.Join(root, at)): // at the top are those of other tools too
				to, _ := filepath.EvalSymlinks(filepath.Join(root, at))
				if rel, err := filepath.Rel(resolved, to); err == nil && filepath.IsLocal(rel) && !lies(at, filepath.ToSlash(rel)) && rel != "." {
					targets = append(targets, Use{filepath.ToSlash(rel), at})
				}
			}
			return nil
		})
	}
	return targets
}
