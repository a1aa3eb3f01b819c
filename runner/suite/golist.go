package suite

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"go/scanner"
	"go/token"
	"io"
	"maps"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/labmesh/labmesh"
	"github.com/labmesh/labmesh/output"
	"github.com/labmesh/labmesh/worker"
)

// listMax is how long Go may take to say which packages there are.
const listMax = 10 * time.Minute

// goAsked is what a collection is to list in one module.
type goAsked struct {
	home     string
	patterns []string            // of packages, from there
	named    map[string][]string // those that stand for a directory which was given without /..., by that: it must have a package
	perhaps  []string            // those that are parts of such a pattern with /..., and need not have a package
	only     map[string][]string // by package: the tests of it that were asked for; "" for all
}

// goPackage is what `go list` says of a package.
type goPackage struct {
	Dir, ImportPath                    string
	Match                              []string // the patterns that name it
	TestGoFiles, XTestGoFiles          []string
	Imports, TestImports, XTestImports []string
	Error                              *struct{ Err string }

	at string // the directory, as ids name it
}

// collision begins what Go says of a package that is called like another but for case.
const collision = "case-insensitive import collision"

// collide gives packages the error that Go has for them in one run with the others: they import what one before spells in another case.
func collide(packages []goPackage) {
	spelled := map[string]string{}
	for i, p := range packages {
		for _, name := range slices.Concat([]string{p.ImportPath}, p.Imports, p.TestImports, p.XTestImports) {
			switch first, known := spelled[strings.ToLower(name)]; {
			case name == "C": // no package
			case !known:
				spelled[strings.ToLower(name)] = name
			case first != name && p.Error == nil:
				packages[i].Error = &struct{ Err string }{fmt.Sprintf("%s: %q and %q", collision, name, first)}
			}
		}
	}
}

// misnamed reports whether Go refuses the package for its name, and would not if it were asked for by that: it is called like
// another but for case, or like a pattern such as all.
func (p goPackage) misnamed() bool {
	return p.Error != nil && (strings.HasPrefix(p.Error.Err, collision) || p.Dir == "" && !strings.ContainsAny(p.ImportPath, "./"))
}

// collectGo lists the tests of the packages of the paths.
func (c *goChunk) collectGo(ctx context.Context) (labmesh.Outcome, error) {
	var list []collected
	var modules []*goAsked
	for _, p := range c.conf.Paths {
		p, name, one := strings.Cut(p, "::")
		patterns, err := goPatterns(c.a.Work(), p, one)
		if err != nil {
			list = append(list, collected{ID: p, File: clipName(p), Error: err.Error()})
			continue
		}
		home, _ := c.goHome(patterns[0])
		i := slices.IndexFunc(modules, func(m *goAsked) bool { return m.home == home })
		if i < 0 {
			i = len(modules)
			modules = append(modules, &goAsked{home: home, named: map[string][]string{}, only: map[string][]string{}})
		}
		m := modules[i]
		for _, pattern := range patterns {
			_, rel := c.goHome(pattern)
			if m.patterns = append(m.patterns, rel); len(patterns) > 1 {
				m.perhaps = append(m.perhaps, rel)
			}
			if dir := goDir(path.Clean(p)); !strings.HasSuffix(p, "...") && (len(patterns) > 1 || strings.HasSuffix(pattern, "/...")) {
				m.named[dir] = append(m.named[dir], "./"+path.Clean(rel)) // as Go says it
			}
			if dir := goDir(path.Clean(pattern)); !slices.Contains(m.only[dir], name) {
				m.only[dir] = append(m.only[dir], name)
			}
		}
	}
	without := make([][]goPackage, len(modules))
	for i, m := range modules {
		more, rest, o, err := c.listGo(ctx, i+1, m)
		if err != nil || o.Cause != "" {
			return o, err
		}
		list, without[i] = append(list, more...), rest
	}
	here := new(found).has(&c.a)
	if c.a.Collects != nil { // the tests need not wait for the other packages
		known := slices.Clone(list)
		c.a.Collects(func() ([]byte, error) {
			var b bytes.Buffer
			err := encodeCollected(&b, c.a.Secrets, known, here)
			return b.Bytes(), err
		})
	}
	for i, m := range modules {
		more, o, err := c.runRest(ctx, i+1, m.home, without[i])
		if err != nil || o.Cause != "" {
			return o, err
		}
		list = append(list, more...)
	}
	return c.keepCollected(list, here)
}

// listGo lists the tests of the n-th module. Like Go itself it reads them from the files: to ask the test programs would take as
// long as to build and link them all. The rest are packages of which no test is to run.
func (c *goChunk) listGo(ctx context.Context, n int, m *goAsked) (list []collected, rest []goPackage, o labmesh.Outcome, err error) {
	packages, why, err := c.goPackages(ctx, n, m)
	if err != nil {
		return nil, nil, o, err
	}
	if cause, message, stopped := worker.Stopped(ctx); stopped {
		return nil, nil, labmesh.Outcome{Cause: cause, Error: message}, nil
	}
	packages = slices.DeleteFunc(packages, m.noPackage)
	if why != "" {
		list = append(list, collected{Error: c.message(why)})
	} else {
		list = m.empty(packages)
	}
	collide(packages)
	home := filepath.Join(c.a.Work(), filepath.FromSlash(m.home))
	overlay := ReadGoOverlay(pathFrom(home, GoValue(c.conf.Args, "overlay")))
	for i, p := range packages {
		dir := filepath.Join(c.a.Work(), filepath.FromSlash(p.at))
		names, state, err := readGoTests(dir, overlay.files(home, dir, slices.Concat(p.TestGoFiles, p.XTestGoFiles)))
		if p.misnamed() {
			list = append(list, collected{ID: p.at, File: clipName(p.at), Error: c.message(p.Error.Err)})
			continue
		}
		if _, unread := errors.AsType[scanner.ErrorList](err); unread && p.Error == nil {
			names, err = c.askForTests(ctx, c.file(fmt.Sprintf("tests.%d.%d", n, i)), m.home, p.ImportPath)
			state.long = true
		}
		if err != nil || p.Error != nil {
			rest = append(rest, p) // Go says best what is wrong
			continue
		}
		asked, before := m.only[p.at], len(list)
		chained, races := state.chained(), state.parallel > 1 && c.findsRaces()
		if len(asked) == 0 || slices.Contains(asked, "") || slices.ContainsFunc(p.Match, func(pattern string) bool { return strings.HasSuffix(pattern, "...") }) {
			asked = slices.Concat(names, slices.DeleteFunc(slices.Clone(asked), func(name string) bool {
				top, _, _ := strings.Cut(name, "/")
				return name == "" || slices.Contains(names, top)
			}))
		}
		for _, name := range asked {
			name = strings.Map(spaceless, name)
			top, _, _ := strings.Cut(name, "/")
			one := collected{
				ID: p.at + "::" + name, File: clipName(p.at), Name: clipName(name),
				Leaves: state.leaving[top], Chained: chained, Races: races, Quick: !state.long, Slow: state.slow >= slowTests, Checked: state.checked, Single: state.single, Watch: state.watch(),
			}
			if !slices.Contains(names, top) {
				one.Error = fmt.Sprintf("there is no such test in %s: %s is mistyped, or its file needs other tags (-- -tags)", p.at, clipName(top))
			} else if !c.flags.chosen(top) {
				continue
			}
			list = append(list, one)
		}
		if len(list) == before && !c.amongOthers {
			rest = append(rest, p)
		}
	}
	return list, rest, o, nil
}

// askForTests has the test program of a package list its tests: the Go of this machine may know a syntax that labmesh does not.
func (c *goChunk) askForTests(ctx context.Context, file, home, pkg string) ([]string, error) {
	limited, cancel := context.WithTimeout(ctx, listMax)
	defer cancel()
	exit, err := c.m.Launch(limited, c.a, c.goInto(file, home, slices.Concat([]string{"test", "-json=false", "-list=.", pkg}, c.flags.rest, c.flags.own)))
	if err != nil || exit.Code != 0 || exit.Signal != 0 {
		return nil, errors.Join(err, errors.New(ending(exit, nil)))
	}
	f, err := c.a.OpenShared(file, os.O_RDONLY)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	text, err := io.ReadAll(io.LimitReader(f, listedBytesMax))
	return slices.DeleteFunc(unique(strings.Split(string(text), "\n")), func(line string) bool {
		return !token.IsIdentifier(line) || !goNamed(line, "Test") && !goNamed(line, "Fuzz") && !goNamed(line, "Example")
	}), err
}

// findsRaces reports whether the race detector is on.
func (c *goChunk) findsRaces() bool {
	all := splitArgs(append(strings.Fields(c.a.Task.Spec.Env["GOFLAGS"]), c.conf.Args...))
	return all.on("race")
}

// noPackage reports whether p is a directory that nobody has named, and that has no files to build.
func (m *goAsked) noPackage(p goPackage) bool {
	return p.Error != nil && (strings.HasPrefix(p.Error.Err, "no Go files") || strings.HasPrefix(p.Error.Err, "build constraints exclude all")) &&
		!slices.ContainsFunc(p.Match, func(pattern string) bool { return !slices.Contains(m.perhaps, pattern) })
}

// empty has an error for each directory that was named and has no package, in it or below: for these `go test` fails.
func (m *goAsked) empty(packages []goPackage) (list []collected) {
	for _, dir := range slices.Sorted(maps.Keys(m.named)) {
		within := func(pattern string) bool { return slices.Contains(m.named[dir], pattern) }
		if !slices.ContainsFunc(packages, func(p goPackage) bool { return slices.ContainsFunc(p.Match, within) }) {
			why := "there is no package in " + dir + ": it has no Go files, or build constraints exclude them all (-- -tags names tags)"
			list = append(list, collected{ID: dir, File: clipName(dir), Error: why})
		}
	}
	return list
}

// goPackages asks Go which packages there are in the n-th module; why is what kept it from saying so.
func (c *goChunk) goPackages(ctx context.Context, n int, m *goAsked) (packages []goPackage, why string, err error) {
	file := c.file("packages." + strconv.Itoa(n))
	args := slices.Concat([]string{"list", "-e", "-json=Dir,ImportPath,Match,TestGoFiles,XTestGoFiles,Imports,TestImports,XTestImports,Error"}, c.flags.selects(), unique(m.patterns))
	limited, cancel := context.WithTimeout(ctx, listMax)
	defer cancel()
	exit, err := c.m.Launch(limited, c.a, c.goInto(file, m.home, args))
	from := int64(0)
	if err == nil && exit.Code != 0 && strings.Contains(c.lastWords(), "invalid boolean value") { // Go before 1.19 lists all fields or none
		args[2], from = "-json", c.a.Output.Size(output.Stderr)
		exit, err = c.m.Launch(limited, c.a, c.goInto(file, m.home, args))
	}
	if err != nil {
		return nil, "", err
	}
	f, err := c.a.OpenShared(file, os.O_RDONLY)
	if err != nil {
		return nil, "", err
	}
	defer f.Close()
	list := json.NewDecoder(io.LimitReader(f, fileBytesMax))
	for {
		var p goPackage
		if err := list.Decode(&p); err != nil {
			if !errors.Is(err, io.EOF) && exit.Code == 0 {
				why = fmt.Sprintf("go list says what cannot be read: %v", err)
			}
			break
		}
		if rel, err := filepath.Rel(c.place, p.Dir); err == nil && p.Dir != "" && filepath.IsLocal(rel) {
			p.at = goDir(filepath.ToSlash(rel))
		} else {
			p.at = p.ImportPath
		}
		packages = append(packages, p)
	}
	switch {
	case exit.Stopped && limited.Err() != nil:
		why = fmt.Sprintf("go list did not say within %s which packages there are\n%s", listMax, c.lastWords())
	case exit.Code != 0 || exit.Signal != 0:
		why = fmt.Sprintf("%s\ngo could not list the packages: %s", strings.TrimSpace(c.printedSince(output.Stderr, from, 2000)), ending(exit, nil))
	}
	return packages, why, nil
}

// runRest has Go build and run packages of which no test is to run, as `go test` does too, and returns what is wrong with them.
func (c *goChunk) runRest(ctx context.Context, n int, home string, rest []goPackage) (list []collected, o labmesh.Outcome, err error) {
	if len(rest) == 0 {
		return nil, o, nil
	}
	s := newGoSession(c, "", nil)
	s.events = c.file("events." + strconv.Itoa(n))
	args := []string{"test", "-json"}
	if c.flags.run != "" {
		args = append(args, "-run="+c.flags.run)
	}
	if c.flags.skip != "" {
		args = append(args, "-skip="+c.flags.skip)
	}
	if most := aroundMax(&c.conf); most > 0 {
		args = append(args, "-timeout="+most.String())
	}
	args = append(args, c.coverArgs(n)...)
	for _, p := range rest {
		args = append(args, p.ImportPath)
	}
	exit, err := c.supervise(ctx, c.launch(ctx, c.goInto(s.events, home, slices.Concat(args, c.flags.rest, c.flags.own))), s.events, s)
	c.log.flush()
	if err != nil {
		return nil, o, err
	}
	if cause, message, stopped := worker.Stopped(ctx); stopped {
		return nil, labmesh.Outcome{Cause: cause, Error: message}, nil
	}
	for _, p := range rest {
		if why, failed := s.said.failed[p.ImportPath]; failed {
			list = append(list, collected{ID: p.at, File: clipName(p.at), Error: c.message(c.explained(why))})
		}
	}
	if len(list) == 0 && (exit.Code != 0 || exit.Signal != 0) {
		list = append(list, collected{Error: c.message(fmt.Sprintf("go test could not run packages without tests: %s\n%s", s.how(exit), c.lastWords()))})
	}
	return list, o, nil
}
