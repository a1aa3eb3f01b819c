package runner_test

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/shirou/gopsutil/v4/disk"

	"github.com/labmesh/labmesh"
	"github.com/labmesh/labmesh/internal/must"
	"github.com/labmesh/labmesh/output"
	"github.com/labmesh/labmesh/runner/suite"
)

func TestAGoTestProgramIsLinkedAgainAfterAChange(t *testing.T) {
	t.Parallel()
	needProgram(t, "go")
	cache := must.Get(exec.CommandContext(t.Context(), "go", "env", "GOCACHE").Output())(t)
	if must.Get(disk.Usage(strings.TrimSpace(string(cache))))(t).Free < 5<<30 {
		t.Skip("Go's cache has no room for test programs")
	}
	b := newBed(t)
	const test = "package a\nimport (\"m/b\"; \"testing\")\nfunc TestA(t *testing.T) { if b.N != 1 { t.Fail() } }\n"
	for i, c := range []struct {
		n, flag string
		links   bool
		want    labmesh.TestVerdict
	}{
		{"1", "-short", true, labmesh.TestPassed}, {"1", "-short", false, labmesh.TestPassed}, {"2", "-short", true, labmesh.TestFailed},
		{"2", "-short", false, labmesh.TestFailed}, {"2", "-toolexec=", true, labmesh.TestFailed},
	} {
		tree := map[string]string{"go.mod": "module m\ngo 1.22\n", "a_test.go": test, "b/b.go": "package b\nvar N = " + c.n}
		got := b.run(t, b.attempt(t, tree, suite.Config{Framework: suite.Go, Cases: ids(".::TestA"), Args: []string{"-ldflags=-v", c.flag}}))
		got.want(t, ".::TestA", c.want, "")
		said := got.a.Output.Excerpt(output.Stdout).Text + got.a.Output.Excerpt(output.Stderr).Text
		if strings.Contains(said, "HEADER = ") != c.links {
			t.Errorf("run %d, %+v:\n%s", i, c, said)
		}
	}
}

// TestAGoTestProgramHasTheLibraryOfCAsItIsNow: Go does not see that one has changed.
func TestAGoTestProgramHasTheLibraryOfCAsItIsNow(t *testing.T) {
	t.Parallel()
	needProgram(t, "go")
	needProgram(t, "cc")
	b, object := newBed(t), filepath.Join(t.TempDir(), "n.o")
	tree := map[string]string{
		"go.mod":    "module m\ngo 1.22\n",
		"a.go":      "package a\n// #cgo LDFLAGS: " + object + "\n// int n(void);\nimport \"C\"\nfunc N() int { return int(C.n()) }\n",
		"a_test.go": "package a\nimport \"testing\"\nfunc TestA(t *testing.T) { if N() != 1 { t.Fail() } }\n",
	}
	for n, want := range []labmesh.TestVerdict{labmesh.TestFailed, labmesh.TestPassed} {
		must.Do(t, os.WriteFile(object+".c", []byte("int n(void) { return "+"01"[n:n+1]+"; }"), 0o600))
		must.Do(t, exec.CommandContext(t.Context(), "cc", "-c", "-o", object, object+".c").Run())
		got := b.run(t, b.attempt(t, tree, suite.Config{Framework: suite.Go, Cases: ids(".::TestA")}))
		got.want(t, ".::TestA", want, "")
	}
}
