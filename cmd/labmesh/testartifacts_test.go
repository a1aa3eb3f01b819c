package main

import (
	"io"
	"maps"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/labmesh/labmesh"
	"github.com/labmesh/labmesh/api"
	"github.com/labmesh/labmesh/client"
	"github.com/labmesh/labmesh/cmd/labmesh/detect"
	"github.com/labmesh/labmesh/internal/must"
	"github.com/labmesh/labmesh/suite"
	suiterun "github.com/labmesh/labmesh/suite/run"
)

// leaves has the node serve the files that the chunks of a suite left, by their names. A chunk without any is out of reach.
func (n *fakeNode) leaves(chunks ...map[string]string) (ran []suiterun.Ran) {
	for i := range chunks {
		ran = append(ran, suiterun.Ran{Source: suite.Source{Task: labmesh.TaskID(strconv.Itoa(i)), Attempt: 1, Worker: "w"}, Chunk: suite.ChunkID(i + 1)})
	}
	n.override = func(w http.ResponseWriter, r *http.Request) bool {
		id, name, ok := strings.Cut(strings.TrimPrefix(r.URL.Path, "/api/tasks/"), "/artifacts")
		i, err := strconv.Atoi(id)
		if !ok || err != nil {
			return false
		}
		files := chunks[i]
		switch {
		case files == nil:
			answer(w, 404, api.Error{Message: "the one that has them is away"})
		case name == "":
			list := api.Artifacts{Task: labmesh.TaskID(id), Attempt: 1, Tree: "t"}
			for _, f := range slices.Sorted(maps.Keys(files)) {
				list.Files = append(list.Files, api.Artifact{Path: f, Bytes: int64(len(files[f]))})
			}
			answer(w, 200, list)
		default:
			_, _ = w.Write([]byte(files[name[1:]]))
		}
		return true
	}
	return ran
}

// read returns the files below a directory, by their names.
func read(t *testing.T, dir string) map[string]string {
	t.Helper()
	files := map[string]string{}
	must.Do(t, filepath.WalkDir(dir, func(path string, d os.DirEntry, err error) error {
		if err != nil || d.IsDir() {
			return err
		}
		text, err := os.ReadFile(path)
		rel, _ := filepath.Rel(dir, path)
		files[rel] = string(text)
		return err
	}))
	return files
}

func TestWhatTestsWriteComesBack(t *testing.T) {
	t.Parallel()
	n := newFakeNode(t)
	ran := n.leaves(
		map[string]string{"out/a.png": "one", "cov.xml": "half", "log": "same", ".coverage": "1", ".labmesh/stdout": "x", "other.txt": "nobody asked"},
		map[string]string{"out/b.png": "two", "cov.xml": "else", "log": "same", ".coverage": "2"},
		map[string]string{"cov.xml": "half", "log": "same"},
	)
	var errw strings.Builder
	a := newApp(nil, nil, &errw, func(name string) (string, bool) {
		v, ok := map[string]string{"LABMESH_ADDR": n.URL, "LABMESH_API_KEY": fakeKey}[name]
		return v, ok
	})
	c := must.Get(a.client())(t)
	defer c.Close()
	dir := tree(t, map[string]string{"cov.xml": "of before", "out/a.png": "of before"})
	patterns := []string{"out/**", "cov.xml", "log", ".cov*", "**/stdout"}
	got, err := bringArtifacts(t.Context(), a, c, ran, patterns, dir, time.Now())
	must.Do(t, err)
	want := map[string]string{
		"out/a.png": "one", "out/b.png": "two", "log": "same", "cov.xml": "of before", "cov.chunk-1.xml": "half", "cov.chunk-2.xml": "else", ".coverage.chunk-1": "1", ".coverage.chunk-2": "2",
	}
	if files := read(t, dir); !maps.Equal(files, want) {
		t.Errorf("files %v, want %v", files, want)
	}
	if len(got) != 7 || !strings.Contains(errw.String(), "cov.xml: 2 chunks wrote it, each otherwise: cov.chunk-1.xml, cov.chunk-2.xml") {
		t.Errorf("%d came back: %s", len(got), errw.String())
	}

	ran = n.leaves(map[string]string{"log": "here"}, nil)
	if _, err = bringArtifacts(t.Context(), a, c, ran, patterns, dir, time.Now()); err == nil || !strings.Contains(err.Error(), "chunk 2 left (1): the one that has them is away") {
		t.Errorf("of a chunk that is out of reach: %v", err)
	}
	if text := read(t, dir)["log"]; text != "here" {
		t.Errorf("and of the other: %q", text)
	}
	own, err := suiteFiles(t.Context(), c, n.leaves(map[string]string{".labmesh/coverage": "x", "coverage": ""}), "/.labmesh/cov*")
	if err != nil || len(own) != 1 || own[0].Path != ".labmesh/coverage" {
		t.Errorf("of what runners keep: %v, %v", own, err)
	}
	var text strings.Builder
	if err := own[0].copyTo(t.Context(), c, &text); err != nil || text.String() != "x" {
		t.Errorf("%q, %v", text.String(), err)
	}
}

func TestPatternsCountFromWhereTheyAreTyped(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		here string
		want string
	}{
		{"/r", "*.png out/** !out/x/ /top/* ./a/b"},
		{"/elsewhere", "*.png out/** !out/x/ /top/* ./a/b"},
		{"/r/sub[1]", `*.png out/** !out/x/ /top/* ./a/b sub\[1]/out/** !sub\[1]/out/x/ sub\[1]/a/b`},
	} {
		if got := strings.Join(seenFrom("/r", c.here, strings.Fields("*.png out/** !out/x/ /top/* ./a/b")), " "); got != c.want {
			t.Errorf("in %s: %s, want %s", c.here, got, c.want)
		}
	}
}

func TestPatternsCountFromThePackagesOfGo(t *testing.T) {
	t.Parallel()
	f := &testFlags{taskFlags: taskFlags{artifacts: []string{"out/**", "*.log", "!out/x", "/top/a"}}}
	p := &testPlan{Suite: detect.Suite{Root: "/elsewhere"}}
	if got := strings.Join(f.wanted(p), " "); got != "out/** *.log !out/x /top/a" {
		t.Error(got)
	}
	p.Framework = suiterun.Go
	if got := strings.Join(f.wanted(p), " "); got != "out/** *.log !out/x /top/a **/out/** !**/out/x" {
		t.Error(got)
	}
}

func TestWhatTestsWroteBeforeTheSuiteWasTakenUpComesBack(t *testing.T) {
	t.Parallel()
	n, dir := newFakeNode(t), t.TempDir()
	ran := n.leaves(map[string]string{"log": "a"}, map[string]string{"log": "b"}, map[string]string{"log": "c"})
	ran[0].Chunk, ran[1].Chunk = 0, 0
	c := must.Get(client.New(client.Config{URL: n.URL, Key: fakeKey}))(t)
	defer c.Close()
	must.Get(bringArtifacts(t.Context(), newApp(nil, nil, io.Discard, os.LookupEnv), c, ran, []string{"log"}, dir, time.Now()))(t)
	if files := read(t, dir); !maps.Equal(files, map[string]string{"log.chunk-3": "c", "log.chunk-4": "a", "log.chunk-5": "b"}) {
		t.Error(files)
	}
}

func TestArtifactsMayBeNamedByAnyPathIntoTheRoot(t *testing.T) {
	t.Parallel()
	for typed, want := range map[string]string{"/r/out/": "/out/", "!../out/*.png": "!/out/*.png", "/out": "/out", "/r2/a": "/r2/a", "../../a": "../../a"} {
		if got := seenFrom("/r", "/r/t", []string{typed}); got[0] != want {
			t.Errorf("%s: %q, want %s", typed, got, want)
		}
	}
}

func TestWhatComesBackReplacesNothingOfAPersonsOwn(t *testing.T) {
	t.Parallel()
	n := newFakeNode(t)
	ran := n.leaves(map[string]string{"edited.snap": "new", "alike.snap": "new", "old.snap": "new"})
	var errw strings.Builder
	a := newApp(nil, nil, &errw, func(name string) (string, bool) {
		v, ok := map[string]string{"LABMESH_ADDR": n.URL, "LABMESH_API_KEY": fakeKey}[name]
		return v, ok
	})
	c := must.Get(a.client())(t)
	defer c.Close()
	dir := tree(t, map[string]string{"edited.snap": "mine", "alike.snap": "new", "old.snap": "old", "old.snap.part": "mine too"})
	began := time.Now().Add(-time.Minute)
	must.Do(t, os.Chtimes(filepath.Join(dir, "old.snap"), time.Time{}, began.Add(-time.Minute)))
	must.Get(bringArtifacts(t.Context(), a, c, ran, []string{"*.snap"}, dir, began))(t)
	want := map[string]string{"edited.snap": "mine", "edited.chunk-1.snap": "new", "alike.snap": "new", "old.snap": "new", "old.snap.part": "mine too"}
	if files := read(t, dir); !maps.Equal(files, want) || !strings.Contains(errw.String(), "edited.snap was changed here meanwhile, and stays so: what tests wrote is edited.chunk-1.snap") {
		t.Errorf("files %v, want %v\n%s", files, want, errw.String())
	}
}
