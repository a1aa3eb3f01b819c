package main

import (
	"path"
	"path/filepath"
	"slices"
	"strings"

	"github.com/dustin/go-humanize/english"
	"github.com/spf13/pflag"

	suiterun "github.com/labmesh/labmesh/suite/run"
)

// mainBranch stands for the branch that others start from, whatever its name.
const mainBranch = "main"

// choiceFlags say which tests come first, or are the only ones.
type choiceFlags struct {
	suiterun.Choice
	changed string // the branch or commit to compare with
}

func (f *choiceFlags) bind(flags *pflag.FlagSet) {
	flags.BoolVar(&f.LastFailed, "last-failed", false, "only tests that failed when they ran last, anywhere on the mesh; all where none did")
	flags.BoolVar(&f.FailedFirst, "failed-first", false, "all tests, those first that failed when they ran last")
	flags.BoolVar(&f.NewFirst, "new-first", false, "all tests, those first that never ran, then those of the files that were written last")
	flags.StringVar(&f.changed, "changed", "", "all tests, those first that the difference to a `BRANCH` or commit concerns; alone it is the main branch")
	flags.Lookup("changed").NoOptDefVal = mainBranch
}

// choice is what the flags choose of a suite.
func (f *choiceFlags) choice(a *app, p *testPlan) (suiterun.Choice, error) {
	c := f.Choice
	if c.NewFirst {
		c.Recent = p.Recent()
	}
	if f.changed == "" {
		return c, nil
	}
	base, named := baseOf(p.Root, f.changed)
	if base == "" && git(p.Root, "rev-parse", "--git-dir") == "" {
		return c, usagef("--changed asks git, and %s is no work tree of git: --new-first begins with the tests that were written last", p.Root)
	}
	if base == "" {
		return c, usagef("--changed=%s: git knows no such branch or commit in %s: name one, e.g. --changed=origin/main", f.changed, p.Root)
	}
	changed := slices.Concat(gitFiles(p.Root, "diff", "--name-only", "--no-renames", "--relative", base), gitFiles(p.Root, "ls-files", "--others", "--exclude-standard"))
	if p.Framework == suiterun.Command {
		c.Changed = changed
	} else {
		c.Changed = p.Concerned(gitFiles(p.Root, "ls-files", "--cached", "--others", "--exclude-standard"), changed)
	}
	if len(changed) == 0 {
		a.note("labmesh: nothing differs from %s: all tests run in their order", printable(named))
	} else {
		a.note("labmesh: %s from %s: the tests that this concerns come first", english.Plural(len(changed), "file differs", "files differ"), printable(named))
	}
	return c, nil
}

// baseOf is the commit at which the work in a directory left a branch, and the branch. The main one may have another name.
func baseOf(dir, branch string) (commit, named string) {
	names := []string{branch}
	if branch == mainBranch {
		names = []string{git(dir, "rev-parse", "--abbrev-ref", "--verify", "--quiet", "origin/HEAD"), "origin/main", "origin/master", "main", "master", "trunk"}
	}
	for _, name := range names {
		if name == "" || strings.HasPrefix(name, "-") || git(dir, "rev-parse", "--verify", "--quiet", name+"^{commit}") == "" {
			continue
		}
		if commit = git(dir, "merge-base", name, "HEAD"); commit != "" {
			return commit, name
		}
	}
	return "", ""
}

// gitFiles are the files that a git command lists, as seen from dir.
func gitFiles(dir, command string, args ...string) (files []string) {
	for file := range strings.SplitSeq(gitOutput(dir, append([]string{command, "-z"}, args...)...), "\x00") {
		if file = path.Clean(filepath.ToSlash(file)); file != "." {
			files = append(files, file)
		}
	}
	return files
}
