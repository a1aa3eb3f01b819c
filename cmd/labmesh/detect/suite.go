// Package detect finds out, from the files of this machine, what tests a person names: their
// framework, the directory that goes to the workers, and where Python finds packages in it.
// It asks no node, and runs nothing except the interpreter here.
package detect

import (
	"fmt"
	"path/filepath"
	"slices"
	"strings"

	"github.com/labmesh/labmesh"
	"github.com/labmesh/labmesh/content/pack"
	chunks "github.com/labmesh/labmesh/runner/suite"
	suiterun "github.com/labmesh/labmesh/suite/run"
)

// Ask is what a person says of the tests.
type Ask struct {
	Words     []string // paths, with ::names where only some tests are meant
	Args      []string // for the framework
	Framework string   // "" to find out
	Command   []string // what runs the files, if anything; it has Args in it
	Keywords  []string // for the framework to choose tests by
	Bundle    string   // the directory that goes to the workers; "" to find out
}

// Suite is what the tests are.
type Suite struct {
	Programs  bool // they are run as tasks of their own
	Framework suiterun.Framework
	Guessed   bool     // the framework was, from the text of the files
	Root      string   // absolute; what is in it goes to the workers
	Ship      []string // what of it; all when there are none
	Beside    []string // what goes along with Ship unless it is ignored, from Root
	Asked     []string // rules that take along what the command line names, also where ignored
	Built     []string // patterns of what an installation or a run has put among the sources, which goes along though git ignores it
	Paths     []string // from the root, for the collection
	Files     []string // for a command
	Choose    []string // arguments of the framework that choose tests
	Args      []string
	Command   []string
	Counted   int    // files with Python tests, as far as was looked; one with many counts as several
	Name      string // for people
	Unrun     string // for them too: tests that the framework, which was guessed, leaves out

	AsksThreads bool // some test looks at how many threads BLAS or OpenMP have
}

// Find finds out what is to be run, and how.
func Find(ask Ask) (p Suite, err error) {
	targets, err := parseTargets(ask.Words, len(ask.Command) == 0)
	if err != nil {
		return p, err
	}
	p.Name, p.Args = strings.Join(ask.Words, " "), ask.Args
	switch {
	case len(ask.Command) > 0:
		p.Framework = suiterun.Command
		p.Command, p.Args = ask.Command, nil
	case ask.Framework != "":
		p.Framework = suiterun.Framework(ask.Framework)
		if !slices.Contains([]suiterun.Framework{suiterun.Pytest, suiterun.Unittest, suiterun.Go}, p.Framework) {
			return p, refuse("--framework %s: it is pytest, unittest or go; for others see --command", ask.Framework)
		}
	case slices.ContainsFunc(ask.Args, func(arg string) bool { return strings.HasPrefix(arg, "--doctest-") }):
		p.Framework = suiterun.Pytest
	case unittestPattern.MatchString(strings.Join(ask.Args, " ")), slices.Index(ask.Args, discover) == 0 && !isDir(discover):
		p.Framework = suiterun.Unittest
	default:
		if p.Framework, err = detect(targets, ask.Args); err != nil {
			return p, err
		}
		if p.Framework == "" {
			return Suite{Programs: true}, nil
		}
		if p.Framework == suiterun.Unittest && (forPytest(ask.Args) || forPytest(choosing("-k", ask.Keywords))) {
			p.Framework = suiterun.Pytest
		}
		p.Guessed, p.Unrun = true, unrun(p.Framework, targets)
	}
	if err := p.locate(ask.Bundle, targets); err != nil {
		return p, err
	}
	if p.Choose = choosing("-k", ask.Keywords); p.Framework == suiterun.Go {
		p.Choose = choosing("-run", ask.Keywords)
	}
	return p, p.address(targets)
}

// choosing gives a framework all keywords after the last empty one: unittest runs what matches any, the others go by the last.
func choosing(option string, keywords []string) (args []string) {
	for _, keyword := range keywords {
		if args = append(args, option, keyword); keyword == "" {
			args = nil
		}
	}
	return args
}

// refuse is an error about what was asked.
func refuse(format string, args ...any) error {
	return labmesh.Refuse(labmesh.Invalid, format, args...)
}

// address writes the targets as the framework takes them, from the root.
func (p *Suite) address(targets []target) error {
	for _, t := range targets {
		rel, err := filepath.Rel(p.Root, t.abs)
		if err != nil {
			return fmt.Errorf("find %s in %s: %w", t.word, p.Root, err)
		}
		rel = filepath.ToSlash(rel)
		if rel != "." {
			p.Asked = append(p.Asked, "!/"+pack.Literal(rel))
		}
		switch {
		case p.Framework == suiterun.Command:
			p.Files = append(p.Files, rel)
		case p.Framework != suiterun.Go:
			p.Paths = append(p.Paths, rel+t.node)
			p.Counted = max(p.Counted+pythonTests(t), 1) // doctests and notebooks are not seen
			p.AsksThreads = p.AsksThreads || asksForThreads(t)
			p.takeBuilt(rel)
		case t.imported && !t.all && t.node == "":
			p.Paths = append(p.Paths, GoPattern(rel)+"::")
		case t.dir && t.node == "" && t.all:
			p.Paths = append(p.Paths, GoPattern(rel)+"/...")
		case t.dir && t.node == "":
			p.Paths = append(p.Paths, GoPattern(rel))
		default:
			if !t.dir {
				rel = filepath.ToSlash(filepath.Dir(rel))
			}
			for _, name := range goTests(t) {
				p.Paths = append(p.Paths, GoPattern(rel)+name)
			}
		}
	}
	if p.Framework != suiterun.Pytest { // which may run what is named twice as often
		p.Paths = slices.Compact(p.Paths)
	}
	if p.Framework == suiterun.Go && len(p.Paths) == 0 {
		return refuse("%s: there are no tests in it", p.Name)
	}
	return nil
}

// GoPattern is a directory, as seen from the root, as Go takes it.
func GoPattern(rel string) string {
	if rel == "." {
		return "."
	}
	return "./" + rel
}

// goTests lists the tests of a Go file, or the one that is named, each as it follows its package.
func goTests(t target) []string {
	if t.node != "" {
		return []string{t.node}
	}
	found, err := chunks.GoTests(filepath.Dir(t.abs), []string{filepath.Base(t.abs)})
	if err != nil {
		return []string{""} // the compiler says it better
	}
	if !strings.HasSuffix(t.abs, "_test.go") {
		return nil
	}
	names := make([]string, len(found))
	for i, name := range found {
		names[i] = "::" + name
	}
	return names
}
