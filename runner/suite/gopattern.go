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

// goPatterns are those of the packages of a path: of a directory and all below it, or of one alone.
func goPatterns(root, p string, alone bool) ([]string, error) {
	dir := path.Clean(filepath.ToSlash(strings.TrimSuffix(p, "...")))
	at := filepath.Join(root, filepath.FromSlash(dir))
	info, err := os.Stat(at)
	switch {
	case err != nil:
		return nil, fmt.Errorf("there is no %s here: check the path, and that the bundle holds it", p)
	case !info.IsDir():
		return []string{"./" + path.Dir(dir)}, nil
	case alone:
		return []string{"./" + dir}, nil
	case isModule(at): // Go runs in there, and does not see its name
	case !strings.HasSuffix(p, "...") && ignored(at):
		return []string{"./" + dir}, nil
	case hidden(path.Base(dir)):
		return patternsWithin(at, "./"+dir), nil
	}
	return []string{"./" + dir + "/..."}, nil
}

func isModule(dir string) bool {
	info, err := os.Stat(filepath.Join(dir, "go.mod"))
	return err == nil && !info.IsDir()
}

// patternsWithin a hidden directory of that name find what ./... does in there, and perhaps directories without a package.
func patternsWithin(dir, name string) []string {
	patterns := []string{name}
	entries, _ := os.ReadDir(dir) // Go says why not
	for _, e := range entries {
		switch {
		case !e.IsDir() || hidden(e.Name()) || isModule(filepath.Join(dir, e.Name())):
		case e.Name() == "vendor":
			patterns = append(patterns, name+"/vendor")
		default:
			patterns = append(patterns, name+"/"+e.Name()+"/...")
		}
	}
	return patterns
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
