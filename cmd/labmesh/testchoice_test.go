package main

import (
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/labmesh/labmesh/internal/must"
)

// changedIn is what --changed puts first of the files of a command in dir.
func changedIn(t *testing.T, dir, branch string) (files []string, err error) {
	t.Helper()
	f := testFlags{command: "tool {junit} {files}"}
	p := must.Get(f.plan([]string{filepath.Join(dir, "same.x")}, nil))(t)
	c, err := (&choiceFlags{changed: branch}).choice(&app{err: t.Output()}, &p)
	return slices.Sorted(slices.Values(c.Changed)), err
}

func TestChangedIsWhatDiffersSinceTheBranchBegan(t *testing.T) {
	t.Parallel()
	if _, err := exec.LookPath("git"); err != nil {
		t.Skip("no git")
	}
	dir := tree(t, map[string]string{"same.x": "", "edited.x": "", ".gitignore": "*.log"})
	if _, err := changedIn(t, dir, mainBranch); exitCode(err) != exitUsage || !strings.Contains(err.Error(), "no work tree of git") {
		t.Errorf("outside of git: %v", err)
	}
	run := func(line string) {
		must.Do(t, exec.CommandContext(t.Context(), "git", append([]string{"-c", "user.name=a", "-c", "user.email=a@b", "-C", dir}, strings.Fields(line)...)...).Run())
	}
	write := func(names ...string) {
		for _, name := range names {
			must.Do(t, os.WriteFile(filepath.Join(dir, name), []byte(name), 0o600))
		}
	}
	commit := func(names ...string) {
		write(names...)
		run("add .")
		run("commit --no-gpg-sign -m step")
	}
	run("init -b trunk")
	commit()
	run("branch work")
	commit("theirs.x")
	run("checkout work")
	commit("größe.x", `say "a".x`)
	write("edited.x", " new.x", "ignored.log")

	want := []string{" new.x", "edited.x", "größe.x", `say "a".x`}
	for _, branch := range []string{mainBranch, "trunk"} {
		if got, err := changedIn(t, dir, branch); err != nil || !slices.Equal(got, want) {
			t.Errorf("--changed=%s: %q, %v; want %q", branch, got, err, want)
		}
	}
	if _, err := changedIn(t, dir, "other"); exitCode(err) != exitUsage || !strings.Contains(err.Error(), "no such branch") {
		t.Errorf("a branch that is not there: %v", err)
	}
}
