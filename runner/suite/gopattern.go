package suite

import (
	"fmt"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"

	"golang.org/x/mod/modfile"
)

// goPattern is the pattern of the packages of a path: of a directory and all
// below it, or of one alone.
func goPattern(root, p string, alone bool) (string, error) {
	dir := path.Clean(filepath.ToSlash(strings.TrimSuffix(p, "...")))
	info, err := os.Stat(filepath.Join(root, filepath.FromSlash(dir)))
	_, noModule := os.Stat(filepath.Join(root, filepath.FromSlash(dir), "go.mod")) // else Go runs in there, and does not see its name
	switch {
	case err != nil:
		return "", fmt.Errorf("there is no %s here: check the path, and that the bundle holds it", p)
	case !info.IsDir():
		return "./" + path.Dir(dir), nil
	case alone || noModule != nil && (hidden(path.Base(dir)) || !strings.HasSuffix(p, "...") && ignored(filepath.Join(root, filepath.FromSlash(dir)))):
		return "./" + dir, nil
	}
	return "./" + dir + "/...", nil
}

// hidden reports whether Go finds no package in a directory of this name, unless it is named without /... .
func hidden(name string) bool {
	return name != "." && strings.ContainsAny(name[:1], "._") || name == "testdata"
}

// ignored reports whether the go.mod above a directory has Go find no package there, unless it is named without /... .
func ignored(dir string) bool {
	root, _ := moduleAround(dir)
	file, err := modfile.ParseLax("go.mod", []byte(sourceAt(filepath.Join(root, "go.mod"))), nil)
	if root == "" || err != nil {
		return false
	}
	within := "." + filepath.ToSlash(strings.TrimPrefix(dir, root)) + "/"
	return slices.ContainsFunc(file.Ignore, func(one *modfile.Ignore) bool {
		name := strings.Trim(one.Path, "/") + "/"
		return strings.HasPrefix(within, name) || strings.Contains(within, "/"+name) // the first is for ./name, the second for a name anywhere
	})
}
