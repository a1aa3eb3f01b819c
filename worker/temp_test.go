package worker

import (
	"log/slog"
	"os"
	"path/filepath"
	"runtime"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/labmesh/labmesh/internal/must"
)

// shortPlace is a place like /tmp, with a path as short.
func shortPlace(t *testing.T) string {
	t.Helper()
	place, err := os.MkdirTemp("/tmp", "p")
	if err == nil {
		err = os.Chmod(place, 0o777|os.ModeSticky)
	}
	if err != nil {
		t.Skip(err)
	}
	t.Cleanup(func() { _ = os.RemoveAll(place) })
	return place
}

func TestTemporaryFilesHaveAShortPath(t *testing.T) {
	t.Parallel()
	place := shortPlace(t)
	open := func(at string, places []string, used ...string) *temp {
		t.Helper()
		got := must.Get(openTemp(at, t.TempDir(), places, nil, func(dir string) bool { return strings.Contains(strings.Join(used, " "), dir) }))(t)
		t.Cleanup(func() { _ = got.close() })
		return got
	}
	deep := filepath.Join(t.TempDir(), "t")
	first := open(deep, []string{"/nowhere", place})
	if filepath.Dir(first.dir) != place || len(first.dir) > tempPathMax {
		t.Fatalf("%s is not in %s", first.dir, place)
	}
	attempt := t.TempDir()
	for range 2 {
		must.Do(t, first.add(attempt, nil, time.Now()))
		_ = os.Rename(filepath.Join(attempt, tempLink), filepath.Join(attempt, "before"))
	}
	kept := must.Get(os.Readlink(filepath.Join(attempt, "before")))(t)
	_ = first.close() // as in a crash
	again := open(deep, []string{place}, kept)
	if again.dir != first.dir || len(again.stale) != 1 || again.stale[0] == kept {
		t.Errorf("%+v: of %s nothing goes on but %s", again, first.dir, kept)
	}
	if err := os.RemoveAll(again.dir); err != nil { // as when the machine was restarted
		t.Fatal(err)
	}
	_ = again.close()
	if anew := open(deep, []string{place}); anew.dir != first.dir {
		t.Errorf("%s is now %s", first.dir, anew.dir)
	}

	if short := filepath.Join(place, "t"); open(short, []string{place}).dir != short {
		t.Error("a data dir with a short path is left")
	}
	loose := t.TempDir()
	must.Do(t, os.Chmod(loose, 0o777))
	for _, bad := range []string{loose, "/nowhere", "/proc", t.TempDir()} { // others can rename there, it is not there, nobody can write there, its path is long
		if at := filepath.Join(t.TempDir(), "t"); open(at, []string{bad}).dir != at {
			t.Errorf("temporary files are in %s", bad)
		}
	}
}

func TestWhatAnotherPutInTheirPlaceIsNotTaken(t *testing.T) {
	t.Parallel()
	place := shortPlace(t)
	at := filepath.Join(t.TempDir(), "t")
	trap := filepath.Join(place, "lmtrap")
	must.Do(t, os.Mkdir(trap, 0o777))
	_ = os.Chmod(trap, 0o777)
	_ = os.Symlink(at, filepath.Join(trap, tempOf))
	must.Do(t, os.Symlink(trap, at))
	got, err := openTemp(at, t.TempDir(), []string{place}, nil, func(string) bool { return false })
	if err != nil || got.dir == trap {
		t.Errorf("%+v, %v", got, err)
	}
	_ = got.close()
}

func TestWhatADeletedNodeLeftIsRemoved(t *testing.T) {
	t.Parallel()
	place, data := shortPlace(t), t.TempDir()
	dirs := map[string]*temp{}
	for _, name := range []string{"gone", "runs", "stands"} {
		must.Do(t, os.Mkdir(filepath.Join(data, name), 0o700))
		got := must.Get(openTemp(filepath.Join(data, name, "t"), data, []string{place}, nil, func(string) bool { return false }))(t)
		dirs[name] = got
	}
	defer dirs["runs"].close()
	_ = dirs["gone"].close()
	_ = dirs["stands"].close()
	ClearTemp(filepath.Join(data, "runs", "t"))
	for _, name := range []string{"gone", "runs"} {
		must.Do(t, os.RemoveAll(filepath.Join(data, name)))
	}
	clearForsaken(place)
	ClearTemp(filepath.Join(data, "stands", "t"))
	for name, want := range map[string]bool{"gone": false, "runs": true, "stands": false} {
		if got := there(dirs[name].dir); got != want {
			t.Errorf("%s: there: %v, want %v", name, got, want)
		}
	}
}

// TestTheMarkOfTemporaryFilesGoesLast, so that a removal that is cut short leaves nothing that no node would find.
func TestTheMarkOfTemporaryFilesGoesLast(t *testing.T) {
	t.Parallel()
	at := filepath.Join(t.TempDir(), "t")
	got := must.Get(openTemp(at, t.TempDir(), []string{shortPlace(t)}, nil, func(string) bool { return false }))(t)
	must.Do(t, got.close())
	for i := range 1000 {
		must.Do(t, os.Mkdir(filepath.Join(got.dir, strconv.Itoa(i)), 0o700))
	}
	var clearing sync.WaitGroup
	defer clearing.Wait()
	clearing.Go(func() { ClearTemp(at) })
	for end := time.Now().Add(time.Minute); there(filepath.Join(got.dir, tempOf)) && time.Now().Before(end); {
		runtime.Gosched()
	}
	if left, _ := os.ReadDir(got.dir); len(left) > 0 {
		t.Errorf("%d entries are left", len(left))
	}
}

// TestClearTempEndsARemovalThatLostOnlyTheMark: a keeper may be killed between the mark and the directory.
func TestClearTempEndsARemovalThatLostOnlyTheMark(t *testing.T) {
	t.Parallel()
	for _, holds := range []string{"", "a file of somebody else"} {
		at := filepath.Join(t.TempDir(), "t")
		got := must.Get(openTemp(at, t.TempDir(), []string{shortPlace(t)}, nil, func(string) bool { return false }))(t)
		must.Do(t, got.close())
		must.Do(t, os.Remove(filepath.Join(got.dir, tempOf)))
		if holds != "" {
			must.Do(t, os.WriteFile(filepath.Join(got.dir, holds), nil, 0o600))
		}
		ClearTemp(at)
		if there(got.dir) != (holds != "") {
			t.Errorf("with %q in it the directory is there: %v", holds, there(got.dir))
		}
	}
}

// TestALinkInPlaceOfTemporaryFilesIsNotFollowed: a program may have put it there.
func TestALinkInPlaceOfTemporaryFilesIsNotFollowed(t *testing.T) {
	t.Parallel()
	data, link := filepath.Join(t.TempDir(), "data"), filepath.Join(t.TempDir(), "1")
	must.Do(t, os.WriteFile(data, nil, 0o600))
	must.Do(t, os.Symlink(filepath.Dir(data), link))
	removeTemp(slog.New(slog.DiscardHandler), link)
	if there(link) || !there(data) {
		t.Errorf("the link is there: %v; the file behind it: %v", there(link), there(data))
	}
}
