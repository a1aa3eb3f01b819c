package worker

import (
	"os"
	"path/filepath"
	"testing"
	"time"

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

// chunks makes attempts of one suite on one worker, each with a copy that has a file with its name.
func chunks(t *testing.T) (root string, chunk func(name string, change ...func(*labmesh.Task)) Attempt) {
	t.Helper()
	root = must.Get(filepath.EvalSymlinks(t.TempDir()))(t)
	return root, func(name string, change ...func(*labmesh.Task)) Attempt {
		a := Attempt{Dir: filepath.Join(root, name, "1"), Task: labmesh.Task{Spec: &labmesh.Spec{Bundle: "b", Env: map[string]string{labmesh.RootVariable: "project"}}}}
		for _, c := range change {
			c(&a.Task)
		}
		must.Do(t, os.MkdirAll(a.Dir, 0o700))
		must.Do(t, a.nameWork())
		must.Do(t, os.WriteFile(filepath.Join(a.Work(), name), nil, 0o600))
		return a
	}
}

func TestACopyLastsUntilItsLastChunkHasLeft(t *testing.T) {
	t.Parallel()
	root, chunk := chunks(t)
	first, second, third := chunk("first"), chunk("second"), chunk("third")
	at, leaveFirst := first.SharedPlace("s", nil)
	joined, _ := second.SharedPlace("s", []string{"a"})
	if joined != at || !there(filepath.Join(second.Work(), "first")) {
		t.Fatalf("the second is at %s, and not in the copy at %s", joined, at)
	}
	leaveFirst()
	if !there(first.Work()) {
		t.Error("the first has no work directory for the files that it leaves")
	}
	must.Do(t, removeWork(first.Dir))
	must.Do(t, clearPlaces(root, allBut(second))) // the node starts again
	again, leaveSecond := second.SharedPlace("s", []string{"a"})
	if last, _ := third.SharedPlace("s", []string{"b"}); again != at || last != at {
		t.Errorf("the second is taken up at %s and the third is at %s; want %s", again, last, at)
	}
	must.Do(t, removeWork(third.Dir)) // as of one that ends before it is taken up
	if other, _ := chunk("other").Place(); other == at || !there(filepath.Join(at, "first")) {
		t.Fatalf("the copy at %s was taken from the second", at)
	}
	leaveSecond()
	must.Do(t, removeWork(second.Dir))
	if left := must.Get(os.ReadDir(second.Dir))(t); there(at) || len(left) > 0 {
		t.Errorf("the copy is left, or %v", left)
	}
	if next, _ := chunk("next").Place(); next != at {
		t.Errorf("the next one is at %s, though %s is free", next, at)
	}
}

func TestChunksThatCouldMeetShareNoCopy(t *testing.T) {
	t.Parallel()
	same := func(*labmesh.Task) {}
	for name, c := range map[string]struct {
		suite       string
		parts       []string
		both, guest func(*labmesh.Task)
		wrote       bool
		shares      bool
	}{
		"other packages":           {"s", []string{"c"}, same, same, false, true},
		"the same package":         {"s", []string{"c", "a"}, same, same, false, false},
		"a package that ran there": {"s", []string{"b"}, same, same, false, false},
		"a collection":             {"s", nil, same, same, false, false},
		"another suite":            {"t", []string{"c"}, same, same, false, false},
		"a test has written":       {"s", []string{"c"}, same, same, true, false},
		"another submitter":        {"s", []string{"c"}, same, func(t *labmesh.Task) { t.By = "eve" }, false, false},
		"other files":              {"s", []string{"c"}, same, func(t *labmesh.Task) { t.Spec.Bundle = "other" }, false, false},
		"artifacts":                {"s", []string{"c"}, func(t *labmesh.Task) { t.Spec.Artifacts = []string{"*"} }, same, false, false},
		"a limit on disk":          {"s", []string{"c"}, func(t *labmesh.Task) { t.Spec.Limits = &labmesh.Limits{DiskGB: 1} }, same, false, false},
		"a sandbox":                {"s", []string{"c"}, func(t *labmesh.Task) { t.Spec.Requirements.Sandbox = labmesh.SandboxNoNetwork }, same, false, false},
	} {
		_, chunk := chunks(t)
		at, _ := chunk("first", c.both).SharedPlace("s", []string{"a"})
		_, leave := chunk("second", c.both).SharedPlace("s", []string{"b"})
		leave()
		if c.wrote {
			must.Do(t, os.Chtimes(filepath.Join(at, "first"), time.Time{}, time.Now().Add(time.Second)))
		}
		if third, _ := chunk("third", c.both, c.guest).SharedPlace(c.suite, c.parts); (third == at) != c.shares || there(filepath.Join(third, "third")) == c.shares {
			t.Errorf("%s: beside one at %s it is at %s", name, at, third)
		}
	}
}

func TestProjectsDoNotTakeThePlacesOfOneAnother(t *testing.T) {
	t.Parallel()
	_, chunk := chunks(t)
	usual, leave := chunk("alone").Place()
	leave()
	chunk("other", func(t *labmesh.Task) { t.Spec.Env[labmesh.RootVariable] = "another" }).Place()
	if at, _ := chunk("beside").Place(); at != usual {
		t.Errorf("beside another project it is at %s, else at %s", at, usual)
	}
}
