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
		"assert 'DIR/a' == 'DIR/b'\nno such file":                             "",
	} {
		if got := changedUnder(strings.ReplaceAll(message, "DIR", dir), since, []string{dir + "/own"}); got != strings.ReplaceAll(want, "DIR", dir) {
			t.Errorf("%s: %q", message, got)
		}
	}
}

func TestAFileThatWasReadCountsWhereAnotherProgramHasChangedIt(t *testing.T) {
	t.Parallel()
	file := filepath.Join(t.TempDir(), "a")
	must.Do(t, os.WriteFile(file, nil, 0o600))
	before, after := time.Now().Add(-time.Minute), time.Now().Add(time.Minute)
	for _, c := range []struct {
		file    string
		since   time.Time
		written map[use]string
		want    string
	}{
		{file, before, nil, "/p"},
		{file, after, nil, ""},
		{file + ".missing", before, nil, ""},
		{file, before, map[use]string{writing("/p"): "/p"}, ""},
	} {
		p := paths{read: []read{{c.file, "/p"}}, written: c.written}
		if got := p.contested(&seat{}, c.since); got != c.want {
			t.Errorf("%+v: %q", c, got)
		}
	}
}
