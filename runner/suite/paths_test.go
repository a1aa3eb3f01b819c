package suite

import (
	"crypto/rand"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"testing"
	"time"

	"github.com/labmesh/labmesh/internal/must"
)

func TestWordOfASharedPathOutlastsTheProgramThatCameSecond(t *testing.T) {
	t.Parallel()
	if runtime.GOOS != "linux" {
		t.Skip("there are no abstract sockets")
	}
	id := rand.Text()
	turns := make([]turn, 3)
	for i, path := range []string{"/a", "/b", "/a"} {
		turns[i].seat.suite = id
		turns[i].seat.join()
		defer turns[i].seat.leave()
		turns[i].paths.writes(&turns[i].seat, path)
	}
	turns[2].seat.leave()
	for i, want := range []string{"/a", "", "/a"} {
		if got := turns[i].paths.contested(&turns[i].seat, time.Now()); got != want {
			t.Errorf("%d: %q", i, got)
		}
	}
}

func TestAFailureNamesAPathThatHasChangedUnderIt(t *testing.T) {
	t.Parallel()
	dir, since := "/tmp/labmesh-test-"+rand.Text(), time.Now().Add(-time.Minute)
	t.Cleanup(func() { must.Do(t, os.RemoveAll(dir)) })
	must.Do(t, os.MkdirAll(dir+"/old", 0o700))
	must.Do(t, os.Chtimes(dir+"/old", time.Time{}, since.Add(-time.Second)))
	for message, want := range map[string]string{
		"it failed\nmkdir: cannot create directory ‘DIR/old/a’: File exists":  "DIR/old/a",
		"a_test.go:9: open DIR/a/b: no such file or directory":                "DIR/a/b",
		"Error: ENOENT: no such file or directory, open 'DIR/a'":              "DIR/a",
		"a_test.go:9: open DIR/old/a: no such file or directory":              "",
		"a_test.go:9: open DIR/own/a: no such file or directory":              "",
		"error: could not lock config file /home/ann/.gitconfig: File exists": "/home/ann/.gitconfig",
		"a_test.go:9: stat DIR/old: no such file or directory":                "",
		"assert 'DIR/a' == 'DIR/b'\nno such file":                             "",
	} {
		if got := changedUnder(strings.ReplaceAll(message, "DIR", dir), since, []string{dir + "/own"}); got != strings.ReplaceAll(want, "DIR", dir) {
			t.Errorf("%s: %q", message, got)
		}
	}
}

func TestAFileThatHasChangedCountsWhereAnotherProgramReadsItToo(t *testing.T) {
	t.Parallel()
	if runtime.GOOS != "linux" {
		t.Skip("there are no abstract sockets")
	}
	file, id := filepath.Join(t.TempDir(), "a"), rand.Text()
	must.Do(t, os.WriteFile(file, nil, 0o600))
	before, after := time.Now().Add(-time.Minute), time.Now().Add(time.Minute)
	turns := make([]turn, 2)
	for i, want := range []string{"", file} {
		one := &turns[i]
		one.seat.suite = id
		one.seat.join()
		defer one.seat.leave()
		if one.paths.reads(&one.seat, file); one.paths.contested(&one.seat, before) != want || one.paths.contested(&one.seat, after) != "" {
			t.Errorf("with %d others", i)
		}
	}
}
