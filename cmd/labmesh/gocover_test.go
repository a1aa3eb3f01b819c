package main

import (
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/labmesh/labmesh/cmd/labmesh/detect"
	"github.com/labmesh/labmesh/internal/must"
	suiterun "github.com/labmesh/labmesh/suite/run"
)

func TestPatternsOfCoveredPackagesCountFromTheModule(t *testing.T) {
	t.Parallel()
	for _, c := range [][4]string{
		{"/m", "/m", "./...", "./..."}, {"/m", "/m/sub", "./...,example.com/x,.", "./sub/...,example.com/x,./sub"}, {"/m", "/m/a/b", "../...", "./a/..."}, {"", "/x", "./...", "./..."},
	} {
		if got := packagesFrom(c[0], c[1], c[2]); got != c[3] {
			t.Errorf("%s in %s of %s: %s, want %s", c[2], c[1], c[0], got, c[3])
		}
	}
}

func TestArgumentsForGo(t *testing.T) {
	root := t.TempDir()
	t.Chdir(root)
	must.Do(t, os.WriteFile("go.mod", []byte("module x\n"), 0o600))
	must.Do(t, os.Mkdir("sub", 0o700))
	t.Chdir("sub")
	a := newApp(strings.NewReader(""), io.Discard, io.Discard, func(string) (string, bool) { return "", false })
	f, p := &testFlags{}, testPlan{Suite: detect.Suite{Framework: suiterun.Go, Root: root, Args: strings.Fields("-failfast -coverpkg ./... -modfile=../other.mod -race")}}
	if err := f.goArgs(a, &p); err != nil || !f.failFast || strings.Join(p.Args, " ") != "-coverpkg ./sub/... -modfile=other.mod -race" {
		t.Errorf("%v, %v, %q", err, f.failFast, p.Args)
	}
	p.Args = strings.Fields("-p 1 -artifacts -outputdir out")
	if err := f.goArgs(a, &p); err != nil || f.shards != "1" || f.artifactsDir != "out" || strings.Join(f.artifacts, " ") != "_artifacts/" {
		t.Errorf("%v, %+v", err, f)
	}
	for args, says := range map[string]string{"-bench .": "--exclusive", "-coverprofile " + filepath.Join("none", "c.out"): "no directory none"} {
		p.Args = strings.Fields(args)
		if err := f.goArgs(a, &p); err == nil || !strings.Contains(err.Error(), says) {
			t.Errorf("%s: %v", args, err)
		}
	}
}
