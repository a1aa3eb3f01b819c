package ages_test

import (
	"cmp"
	"context"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/labmesh/labmesh/content"
	"github.com/labmesh/labmesh/content/ages"
	"github.com/labmesh/labmesh/content/pack"
	"github.com/labmesh/labmesh/internal/must"
)

const bundle = "0123456789abcdef"

// write writes files with times, in seconds.
func write(t *testing.T, dir string, times map[string]int64) {
	t.Helper()
	for name, at := range times {
		file := filepath.Join(dir, name)
		must.Do(t, os.MkdirAll(filepath.Dir(file), 0o700))
		must.Do(t, os.WriteFile(file, nil, 0o600))
		must.Do(t, os.Chtimes(file, time.Time{}, time.Unix(at, 0)))
	}
}

// tree writes such files, and lists them as they are packed.
func tree(t *testing.T, times map[string]int64) (dir string, list *ages.List) {
	t.Helper()
	dir, list = t.TempDir(), &ages.List{}
	write(t, dir, times)
	must.Do(t, os.Symlink("nowhere", filepath.Join(dir, "a link")))
	must.Do(t, os.Mkdir(filepath.Join(dir, "an empty directory"), 0o700))
	_, err := pack.Dir(t.Context(), dir, pack.Options{Packed: list.Add}, func(context.Context, content.Chunk, []byte) error { return nil })
	must.Do(t, err)
	return dir, list
}

func written(t *testing.T, dir, name string) time.Time {
	t.Helper()
	info, err := os.Lstat(filepath.Join(dir, name))
	must.Do(t, err)
	return info.ModTime()
}

func TestACopyHasTheOrderOfTheTimesAtHome(t *testing.T) {
	times := map[string]int64{"a": 50, "a.c": 60, "a-b/x": 10, "a.d/y": 60, "b/c/d": 0, "b.o": 4e9, "Z": 55, "gr\xf6\xdfe/\xe4": 20, "ü": 30}
	dir, list := tree(t, times)
	began := time.Now()
	must.Do(t, ages.Set(dir, bundle, list.Text(bundle, 100)))
	for a, atA := range times {
		for b, atB := range times {
			if got, want := written(t, dir, a).Compare(written(t, dir, b)), cmp.Compare(atA, atB); got != want {
				t.Errorf("%q compares to %q as %d, and at home as %d", a, b, got, want)
			}
		}
	}
	must.Do(t, os.WriteFile(filepath.Join(dir, "next"), nil, 0o600))
	if first, last := written(t, dir, "b/c/d"), written(t, dir, "b.o"); first.Before(began.Add(-time.Second)) || !last.Before(written(t, dir, "next")) {
		t.Errorf("the times are from %v to %v, want a moment before %v", first, last, began)
	}
}

func TestWhatIsAddedBecomesTheNewest(t *testing.T) {
	dir, list := tree(t, map[string]int64{"a/z.c": 1, "a/replaced": 2, "b.c": 3})
	must.Do(t, ages.Set(dir, bundle, list.Text(bundle, 100)))
	sent := written(t, dir, "b.c")
	must.Do(t, ages.Add(dir, func() error {
		write(t, dir, map[string]int64{"a/replaced": 20, "b/z.c": 10, "a/program": 30, "build/.ninja_log": 40, "build/x/a.o": 40})
		return nil
	}))
	order := []string{"build/x/a.o", "a/z.c", "b.c", "b/z.c", "a/replaced", "a/program"}
	for i, name := range order[1:] {
		if !written(t, dir, name).After(written(t, dir, order[i])) {
			t.Errorf("%s is not newer than %s", name, order[i])
		}
	}
	if !written(t, dir, "b.c").Equal(sent) || written(t, dir, "build/x/a.o").Unix() != 40 {
		t.Error("a file that was there, or one of Ninja, has another time")
	}
}

func TestAShortTextKeepsTheOrderOfTheNewestFiles(t *testing.T) {
	const files, most = 2000, 500
	times, byAge := map[string]int64{}, make([]string, files)
	for i, at := range rand.New(rand.NewPCG(1, 2)).Perm(files) { //nolint:gosec // any order will do
		byAge[at] = fmt.Sprintf("d%d/%d", i%7, i)
		times[byAge[at]] = int64(files - at)
	}
	dir, list := tree(t, times)
	text := list.Text(bundle, most)
	if len(text) > most || list.Text(bundle, 10) != "" {
		t.Fatalf("%d bytes, want at most %d; and in 10 bytes: %q", len(text), most, list.Text(bundle, 10))
	}
	must.Do(t, ages.Set(dir, bundle, text))
	for age := 1; age < files; age++ {
		if order := written(t, dir, byAge[age-1]).Compare(written(t, dir, byAge[age])); order < 0 || order == 0 && age < 30 {
			t.Fatalf("the files at %d and %d from the newest compare as %d", age-1, age, order)
		}
	}
	must.Do(t, ages.Set(dir, bundle, list.Text(bundle, 1<<20)))
	if apart := written(t, dir, byAge[0]).Sub(written(t, dir, byAge[files-1])); apart <= 0 || apart > 100*time.Millisecond {
		t.Errorf("the times of all lie %v apart", apart)
	}
}

func TestATextThatSaysNothingGivesAllFilesOneTime(t *testing.T) {
	dir, list := tree(t, map[string]int64{"a": 1, "b/c": 2})
	for _, text := range []string{"", "yes", list.Text("another bundle", 100), bundle[:8] + ":", bundle[:8] + ":\x00?", bundle[:8] + ":______"} {
		write(t, dir, map[string]int64{"a": 1, "b/c": 2})
		must.Do(t, ages.Set(dir, bundle, text))
		if a, c := written(t, dir, "a"), written(t, dir, "b/c"); !a.Equal(c) {
			t.Errorf("%q: %v and %v", text, a, c)
		}
	}
}

func TestFilesOfToolsThatCompareTimesAreNoticed(t *testing.T) {
	for name, want := range map[string]bool{"Makefile": true, "lib/rules.mk": true, "workflow/Snakefile": true, "pkg/fast.pyx": true, "make.py": false, "Makefile/x": false} {
		var list ages.List
		list.Add(name, time.Time{})
		if list.Add("z.txt", time.Time{}); list.Builds != want {
			t.Errorf("%s: %v, want %v", name, list.Builds, want)
		}
	}
}
