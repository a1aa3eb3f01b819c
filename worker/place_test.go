package worker

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/labmesh/labmesh"
	"github.com/labmesh/labmesh/internal/must"
)

// allBut says that all attempts are over but one.
func allBut(a Attempt) func(string) bool { return func(dir string) bool { return dir != a.Dir } }

func TestAttemptsHavePlacesInTurn(t *testing.T) {
	t.Parallel()
	root := t.TempDir()
	attempt := func(name string) Attempt {
		a := Attempt{Dir: filepath.Join(root, name, "1")}
		must.Do(t, os.MkdirAll(a.Work(), 0o700))
		return a
	}
	leads := func(path string, a Attempt) {
		t.Helper()
		if to, err := filepath.EvalSymlinks(path); err != nil || to != a.Work() {
			t.Errorf("%s leads to %s, %v; want %s", path, to, err, a.Work())
		}
	}
	first, second, third := attempt("a"), attempt("b"), attempt("c")
	one, leaveOne := first.Place()
	two, _ := second.Place() // and its programs will outlive the node
	leads(one, first)
	leads(two, second)
	if info, err := os.Lstat(one); err != nil || !info.IsDir() {
		t.Errorf("%s is no directory that a walk would enter: %v", one, err)
	}
	leaveOne()
	again, _ := third.Place()
	if again != one {
		t.Errorf("the third has %s, not %s, which is free", again, one)
	}
	leads(again, third)

	must.Do(t, os.RemoveAll(third.Dir))
	if err := clearPlaces(root, allBut(second)); err != nil { // the node starts again
		t.Fatal(err)
	}
	if path, _ := second.Place(); path != two {
		t.Errorf("what went on was at %s, and is taken up at %s", two, path)
	}
	if path, _ := first.Place(); path != one {
		t.Errorf("the first has %s; want %s, which a gone attempt left", path, one)
	}
}

// TestTreesWithOtherHeadersHaveOtherPlaces: else Go takes from its cache what it compiled with the former.
func TestTreesWithOtherHeadersHaveOtherPlaces(t *testing.T) {
	t.Parallel()
	root := t.TempDir()
	attempt := func(name, header string) Attempt {
		a := Attempt{Dir: filepath.Join(root, name, "1")}
		must.Do(t, os.MkdirAll(filepath.Join(a.Work(), "include"), 0o700))
		must.Do(t, os.WriteFile(filepath.Join(a.Work(), "include", "x.h"), []byte(header), 0o600))
		must.Do(t, os.WriteFile(filepath.Join(a.Work(), "a.go"), []byte(name), 0o600))
		return a
	}
	first, leave := attempt("a", "#define X 1").Place()
	leave()
	same, leave := attempt("b", "#define X 1").Place()
	leave()
	other, _ := attempt("c", "#define X 2").Place()
	if same != first || other == first {
		t.Errorf("after %s the same header has %s, and another %s", first, same, other)
	}
	if again, _ := attempt("c", "written by a test").Place(); again != other {
		t.Errorf("what went on was at %s, and is taken up at %s", other, again)
	}
}

func TestAPlaceOfAnOlderNodeIsTakenUp(t *testing.T) {
	t.Parallel()
	root := t.TempDir()
	a, link := Attempt{Dir: filepath.Join(root, "a", "1")}, filepath.Join(root, placesName, "3")
	must.Do(t, os.MkdirAll(a.Work(), 0o700))
	must.Do(t, os.Mkdir(filepath.Dir(link), 0o700))
	must.Do(t, os.Symlink(a.Work(), link))
	must.Do(t, clearPlaces(root, allBut(a)))
	if path, _ := a.Place(); path != link {
		t.Errorf("what went on was at %s, and is taken up at %s", link, path)
	}
}

// TestThePlaceOfASuiteHasNoLinkInItsPath, and its files are still the attempt's: for its limit, for what comes back, and to be removed.
func TestThePlaceOfASuiteHasNoLinkInItsPath(t *testing.T) {
	t.Parallel()
	const size = 1 << 20
	root := must.Get(filepath.EvalSymlinks(t.TempDir()))(t)
	a := Attempt{Dir: filepath.Join(root, "a", "1"), Task: labmesh.Task{Spec: &labmesh.Spec{Env: map[string]string{labmesh.RootVariable: "project"}}}}
	must.Do(t, os.MkdirAll(a.Dir, 0o700))
	must.Do(t, a.nameWork())
	first, _ := a.Place()
	must.Do(t, clearPlaces(root, allBut(a))) // the node starts again
	at, leave := a.Place()
	if resolved, err := filepath.EvalSymlinks(a.Work()); err != nil || resolved != at || at != first || filepath.Base(at) != "project" {
		t.Errorf("it is at %s, was at %s, and resolves to %s: %v", at, first, resolved, err)
	}
	must.Do(t, os.WriteFile(filepath.Join(at, "written"), make([]byte, size), 0o600))
	if taken, err := diskUse(t.Context(), 2*size, a.onDisk()...); err != nil || taken < size {
		t.Errorf("it takes %d bytes: %v", taken, err)
	}
	leave()
	if file := filepath.Join(a.Work(), "written"); must.Get(filepath.EvalSymlinks(file))(t) != file {
		t.Error("its files are not back")
	}
	a.Place()
	must.Do(t, clearPlaces(root, allBut(Attempt{})))
	if _, err := os.Lstat(at); err == nil || treeBytes(a.Dir) < size {
		t.Error("the files of an attempt that is over are not where the sweep finds them")
	}
}
