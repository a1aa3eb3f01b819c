package worker

import (
	"crypto/sha256"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"github.com/labmesh/labmesh"
)

const (
	placesName = ".places" // holds links to the directories of attempts
	movedName  = ".moved"  // holds the work directories of these attempts, each by the name of its link
	placesMax  = 64
)

// Place is another path to the attempt's work directory: one of a few, which attempts have in turn. A tool
// that keys what it caches by directory, as Go's compiler does, finds there what it made for attempts before. It is the
// attempt's own until leave is called: not while its programs go on without this process, whose next life takes them up there.
// In a sandbox that shows programs no other directory of the node's it is the work directory's own.
func (a Attempt) Place() (path string, leave func()) {
	if a.Task.Spec != nil && a.Task.Spec.Requirements.Sandbox == labmesh.SandboxBubble {
		return a.Work(), func() {}
	}
	dir := filepath.Join(filepath.Dir(filepath.Dir(a.Dir)), placesName)
	makePassable(dir)
	links, _ := os.ReadDir(dir) // where it cannot be read, none can be made
	for _, l := range links {
		if link := filepath.Join(dir, l.Name()); workBehind(link) == a.Work() { // since an earlier life of this node
			return a.held(link)
		}
	}
	suffix := included(a.Work())
	for i := range placesMax {
		if link := filepath.Join(dir, strconv.Itoa(i)+suffix); os.Symlink(a.Dir, link) == nil {
			a.move(link)
			return a.held(link)
		}
	}
	return a.Work(), func() {}
}

// makePassable makes a directory that the tasks' user may pass. Where it may not, Go will say so.
func makePassable(dir string) {
	if os.Mkdir(dir, dirMode) == nil {
		_ = os.Chmod(dir, passMode)
	}
}

// movedTo is where the work directory is moved of the attempt that has a link.
func movedTo(link string) string {
	return filepath.Join(filepath.Dir(filepath.Dir(link)), movedName, filepath.Base(link))
}

// move takes a work directory that has a name to the place itself: tests compare their directory with what it resolves to.
// Where that fails, the link leads to it.
func (a Attempt) move(link string) {
	named, to := filepath.Join(a.Dir, namedName), movedTo(link)
	makePassable(filepath.Dir(to))
	if os.RemoveAll(to) == nil && os.Rename(named, to) == nil && os.Symlink(to, named) != nil {
		_ = os.Rename(to, named)
	}
}

// moved is where the directory that holds an attempt's work directory is now; "" where it is in its own.
func moved(attempt string) string {
	to, _ := os.Readlink(filepath.Join(attempt, namedName))
	if filepath.Dir(to) != filepath.Join(filepath.Dir(filepath.Dir(attempt)), movedName) {
		return ""
	}
	return to
}

// moveBack undoes move.
func moveBack(attempt string) {
	if from, named := moved(attempt), filepath.Join(attempt, namedName); from != "" && os.Remove(named) == nil {
		_ = os.Rename(from, named) // else the next one to have the place removes it
	}
}

// held is the place that the attempt has by a link.
func (a Attempt) held(link string) (path string, leave func()) {
	if path = through(link); moved(a.Dir) != "" {
		path = filepath.Join(movedTo(link), filepath.Base(path))
	}
	return path, func() {
		moveBack(a.Dir)
		_ = os.Remove(link)
	}
}

// includable are the extensions of what C, C++ and assembly include.
var includable = strings.Fields(".h .hh .hpp .hxx .inc .inl .def .c .cc .cpp .cxx .m .s")

// included is a digest of such files in a tree, for the end of a name; "" where it has none. Go does not notice a change in one
// outside the directory of a package, and would test what it has compiled for another commit, or for somebody else.
func included(root string) string {
	sum, found := sha256.New(), false
	tree := os.DirFS(root)
	_ = fs.WalkDir(tree, ".", func(name string, e fs.DirEntry, err error) error { // what cannot be read is not compiled either
		if err != nil || !e.Type().IsRegular() || !slices.Contains(includable, strings.ToLower(filepath.Ext(name))) {
			return nil
		}
		if f, err := tree.Open(name); err == nil {
			size, _ := io.Copy(sum, f)
			f.Close()
			fmt.Fprintf(sum, "\x00%s\x00%d\x00", name, size)
			found = true
		}
		return nil
	})
	if !found {
		return ""
	}
	return fmt.Sprintf("-%.6x", sum.Sum(nil))
}

// through is the path of the work directory by a link to its attempt's directory. Older nodes left links to the work directory.
func through(link string) string {
	if to, err := os.Readlink(link); err == nil && filepath.Base(to) == workName {
		return link
	}
	return workIn(link)
}

// workBehind is the work directory that a link stands for; "" where it is no link.
func workBehind(link string) string {
	to, err := os.Readlink(link)
	if err != nil || filepath.Base(to) == workName {
		return to
	}
	return workIn(to)
}

// clearPlaces frees the places of attempts that are over, by their directories: a node that was killed leaves them.
func clearPlaces(root string, over func(attempt string) bool) error {
	links, err := os.ReadDir(filepath.Join(root, placesName))
	if err != nil && !os.IsNotExist(err) {
		return err
	}
	for _, l := range links {
		at := filepath.Join(root, placesName, l.Name())
		attempt, _ := os.Readlink(at) // what is no link is of no attempt
		if !over(strings.TrimSuffix(attempt, string(filepath.Separator)+workName)) {
			continue
		}
		moveBack(attempt)             // where the sweep finds it
		_ = os.RemoveAll(movedTo(at)) // the next one to have the place tries again
		if err := os.Remove(at); err != nil {
			return err
		}
	}
	return nil
}
