package main

import (
	"cmp"
	"fmt"
	"path"
	"path/filepath"
	"slices"
	"strings"

	"github.com/labmesh/labmesh/cmd/labmesh/detect"
	suiterun "github.com/labmesh/labmesh/suite/run"
)

// leftShown is how many paths that stay here are named for each reason.
const leftShown = 3

// noteDifferences says what the tests will find otherwise than here: a suite could pass that fails here. Built went along though ignored,
// and sources are on the path of Python.
func (r *testRun) noteDifferences(built, sources []string, uses detect.Uses) {
	a, p := r.a, &r.p
	r.noteUnspread(uses.Variables)
	read := slices.DeleteFunc(uses.Variables, func(v detect.Use) bool { return !r.stays(v.Name) })
	for _, v := range read[:min(len(read), missingShown)] {
		a.note("labmesh: %s reads a variable: %s", printable(v.File), bringVariable(v.Name))
	}
	r.noteLeftOut(uses.Paths, uses.Linked, built, sources)
	r.noteRewritten()
	if at := slices.IndexFunc(built, func(name string) bool { return path.Ext(name) == ".so" }); at >= 0 {
		a.note("labmesh: %s and the like go along as they were compiled here: a worker with another Python or processor cannot import them", printable(built[at]))
	}
	if name := p.Unsent(); name != "" && p.Framework != suiterun.Go {
		a.note("labmesh: this is no git work tree, so %s and the like stay here, with tests that are made from them: --bundle %s sends all", printable(name), printable(shellWord(p.Root)))
	}
	if name := p.ConfigAbove(); name != "" {
		a.note("labmesh: not all tests run as they do here: %s sets pytest up, and is above what is sent: --bundle names a directory that holds both", name)
	}
	if dir := p.WorkspaceAbove(); dir != "" {
		a.note("labmesh: go.work is above what is sent, so workers take its other modules as go.mod names them: --bundle %s sends all", printable(shellWord(dir)))
	}
	if p.Framework == suiterun.Unittest && r.f.framework == "" && a.getenv(addedOptions) != "" {
		a.note("labmesh: %s is set here, and unittest does not read it: --framework pytest does", addedOptions)
	}
	if p.Framework == suiterun.Command {
		r.noteCommand()
		r.noteSetUps()
	}
}

// noteNamed says what went along only because tests name it.
func (r *testRun) noteNamed(named []detect.Use) {
	named = slices.DeleteFunc(named, func(use detect.Use) bool { return within(use.Name, r.f.ship.leftOut) })
	if len(named) == 0 {
		return
	}
	more := ""
	if len(named) > 1 {
		more = fmt.Sprintf(", with %d more that tests name", len(named)-1)
	}
	r.a.note("labmesh: %s names %s, so that goes along%s; --exclude keeps files here", printable(named[0].File), printable(named[0].Name), more)
}

// noteLeftOut names files that stay here, and that the tests or their framework would read.
func (r *testRun) noteLeftOut(named, linked []detect.Use, built, sources []string) {
	left, ship := r.p.Without(r.f.ship.leftOut), &r.f.ship
	var said []string
	say := func(why, name string) {
		if within(name, said) || slices.ContainsFunc(said, func(before string) bool { return ship.standsFor(before, name) }) {
			return
		}
		said = append(said, name)
		if filepath.IsLocal(name) {
			r.a.note("labmesh: %s: %s", why, ship.bring(name))
		} else if line := ship.outside(newHinter(ship, nil).here, name); line != "" {
			r.a.note("labmesh: %s: %s", why, line)
		}
	}
	tests := left.Tests(missingShown)
	for _, name := range tests {
		say("not all tests run as they do here", name)
	}
	if name := left.Data(); name != "" && len(tests) == 0 {
		say("tests that are made from files may be missing", name)
	}
	for _, dir := range left.Searched(sources) {
		say("Python finds modules in a directory that stays here", dir)
	}
	read, missed := left.Read(), left.Missed(named)
	for _, name := range built {
		if target := ship.linkedTo(name); target != "" {
			read = append(read, target)
		}
	}
	for _, use := range named {
		if target := ship.linkedTo(use.Name); target != "" && !within(use.Name, ship.leftOut) {
			missed = append(missed, detect.Use{Name: target, File: use.File})
		}
	}
	slices.SortFunc(read, func(a, b string) int { return cmp.Or(cmp.Compare(path.Ext(a), path.Ext(b)), cmp.Compare(a, b)) })
	read = slices.CompactFunc(read, func(a, b string) bool { // its line has a pattern for them
		return len(read) > leftShown && path.Ext(a) == path.Ext(b)
	})
	for _, name := range read[:min(len(read), leftShown)] {
		say("tests may end otherwise than here", name)
	}
	for _, use := range missed[:min(len(missed), leftShown)] {
		say(printable(use.File)+" looks for files", use.Name)
	}
	linked = slices.DeleteFunc(left.Missed(linked), func(link detect.Use) bool { // the test that names a path through it knows better
		return slices.ContainsFunc(named, func(use detect.Use) bool { return strings.HasPrefix(use.Name+"/", link.File+"/") })
	})
	for _, link := range linked[:min(len(linked), leftShown)] {
		say(printable(link.File)+" is a link among the tests", link.Name)
	}
}

// noteOutline says that the repository goes along for a file that asks for it, or why not.
func (r *testRun) noteOutline(file string, failed error) {
	if failed != nil {
		r.a.note("labmesh: %s asks git, and the repository stays here: %s; --include .git sends it", printable(file), printable(failed.Error()))
		return
	}
	r.a.note("labmesh: %s asks git, so commits and tags go along, without older versions of files; --exclude .git keeps them here", printable(file))
}

// noteGitAbove says where a file asks for a repository that is above what is sent; "" is no file.
func (r *testRun) noteGitAbove(file string) {
	if top := detect.Above(r.p.Root, ".git"); file != "" && top != "" && top != r.p.Root {
		r.a.note("labmesh: %s asks git, and the repository is above what is sent: --bundle %s", printable(file), printable(shellWord(top)))
	}
}
