package worker

import (
	"os"
	"path/filepath"
	"strconv"

	"github.com/labmesh/labmesh"
)

const (
	placesName = ".places" // holds links to the directories of attempts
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
	if err := os.Mkdir(dir, dirMode); err == nil {
		_ = os.Chmod(dir, passMode) // so that the tasks' user may pass; where it may not, Go will say so
	}
	for _, its := range []func(link string) bool{
		func(link string) bool { return workBehind(link) == a.Work() }, // since an earlier life of this node
		func(link string) bool { return os.Symlink(a.Dir, link) == nil },
	} {
		for i := range placesMax {
			if link := filepath.Join(dir, strconv.Itoa(i)); its(link) {
				return through(link), func() { _ = os.Remove(link) }
			}
		}
	}
	return a.Work(), func() {}
}

// through is the path of the work directory by a link to its attempt's directory. It is no link itself, which
// filepath.Walk and find would not enter. Older nodes left links to the work directory.
func through(link string) string {
	if to, err := os.Readlink(link); err == nil && filepath.Base(to) == workName {
		return link
	}
	return filepath.Join(link, workName)
}

// workBehind is the work directory that a link stands for; "" where it is no link.
func workBehind(link string) string {
	to, err := os.Readlink(link)
	if err != nil || filepath.Base(to) == workName {
		return to
	}
	return filepath.Join(to, workName)
}

// clearPlaces takes away links to attempts that are gone, as a node that was killed leaves them.
func clearPlaces(root string) error {
	links, err := os.ReadDir(filepath.Join(root, placesName))
	if err != nil && !os.IsNotExist(err) {
		return err
	}
	for _, l := range links {
		at := filepath.Join(root, placesName, l.Name())
		if _, err := os.Stat(through(at)); err == nil {
			continue
		}
		if err := os.Remove(at); err != nil {
			return err
		}
	}
	return nil
}
