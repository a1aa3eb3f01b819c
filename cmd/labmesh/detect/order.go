package detect

import (
	"fmt"
	"hash/crc32"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"
)

// Python lists a directory in the order of its file system, and tests that are made from such a list are often numbered. Workers list
// the directories of a suite as this machine does, so that a number means one file everywhere (decision 54).

// Each task of a suite carries the order.
const (
	orderNamesMax = 2500
	orderDirsMax  = 500 // that are read
)

// listSigns are in Python that lists a directory.
var listSigns = []string{"glob(", "listdir(", "iterdir(", "scandir(", "walk("}

// Order has six hex digits for each entry of the directories that tests seem to list, in the order that they have here. Directories that
// they spell out come first; what finds no room is left out. runner/suite/plugin/labmesh_listing.py reads it.
func (u *Uses) Order(root string) string {
	var dirs []string
	for _, use := range u.Paths {
		if slices.Contains(u.Lists, use.File) && filepath.IsLocal(use.Name) {
			if isDir(filepath.Join(root, use.Name)) {
				dirs = append(dirs, use.Name)
			} else {
				dirs = append(dirs, path.Dir(use.Name))
			}
		}
	}
	o := order{root: root, seen: map[string]bool{}, room: orderNamesMax}
	o.add(dirs)
	for _, file := range u.Lists {
		o.add([]string{path.Dir(file)})
	}
	return o.text.String()
}

// order gathers [Uses.Order].
type order struct {
	root string
	seen map[string]bool
	room int
	text strings.Builder
}

// add takes directories, and then those below them.
func (o *order) add(dirs []string) {
	for ; len(dirs) > 0 && len(o.seen) < orderDirsMax && o.room > 0; dirs = dirs[1:] {
		dir := path.Clean(dirs[0])
		if o.seen[dir] {
			continue
		}
		o.seen[dir] = true
		entries := unsorted(filepath.Join(o.root, dir), o.room+1)
		if len(entries) > o.room || InEnvironment(o.root, dir) {
			continue
		}
		o.room -= len(entries)
		for _, e := range entries {
			name := path.Join(dir, e.Name())
			fmt.Fprintf(&o.text, "%06x", crc32.ChecksumIEEE([]byte(name))&0xffffff)
			if e.IsDir() && e.Name()[0] != '.' && e.Name() != "__pycache__" && e.Name() != "node_modules" {
				dirs = append(dirs, name)
			}
		}
	}
}

// unsorted are the first entries of a directory; none where it cannot be read.
func unsorted(dir string, most int) []os.DirEntry {
	f, err := os.Open(dir)
	if err != nil {
		return nil
	}
	defer f.Close()
	entries, _ := f.ReadDir(most)
	return entries
}
