package main

import (
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/spf13/pflag"

	"github.com/labmesh/labmesh"
	"github.com/labmesh/labmesh/api"
	"github.com/labmesh/labmesh/client"
	"github.com/labmesh/labmesh/cmd/labmesh/detect"
	"github.com/labmesh/labmesh/node/datadir"
	"github.com/labmesh/labmesh/worker/environment"
)

// noRequirements is the word of --requirements for what the machines have, and no more.
const noRequirements = "none"

// needFlags say what is to be installed for a task.
type needFlags struct {
	requirements  []string
	python, setup string
}

func (f *needFlags) bind(flags *pflag.FlagSet) {
	flags.StringArrayVar(&f.requirements, "requirements", nil, "install what this `FILE` of the bundle names, once on each machine (repeatable; default requirements.txt and the like, if Python runs; none leaves that out)")
	flags.StringVar(&f.python, "python", "", "the `VERSION` of Python to run with, e.g. 3.12, or its path")
	flags.StringVar(&f.setup, "setup", "", "run this `LINE` once on each machine in a copy of the bundle, e.g. 'npm ci', and keep what it leaves for all tasks with the same bundle")
}

// read is the environment that the flags ask for, nil where they say nothing. Bundle is what goes along.
func (f *needFlags) read(bundle string) (*labmesh.Environment, error) {
	e := &labmesh.Environment{Python: f.python, Setup: f.setup}
	switch {
	case slices.Contains(f.requirements, noRequirements):
		if len(f.requirements) > 1 || f.python != "" || f.setup != "" {
			return nil, usagef("--requirements none: it has nothing installed, so --python, --setup and other files cannot stand beside it")
		}
		return e, nil
	case len(f.requirements) == 0 && f.python == "" && f.setup == "":
		return nil, nil
	case bundle == "" && (len(f.requirements) > 0 || f.setup != ""):
		return nil, usagef("--requirements and --setup are about the files that go along: add --bundle . to send this directory")
	}
	for _, word := range f.requirements {
		name, err := inBundle(bundle, word)
		if err != nil {
			return nil, err
		}
		e.Files = append(e.Files, name)
	}
	if len(e.Files) == 0 || api.ValidContentID(bundle) {
		return e, nil
	}
	if _, _, err := environment.Named(bundle, e.Files); err != nil {
		return nil, usagef("--requirements: %w", err)
	}
	return e, nil
}

// tool is what a worker must have for the Python that is asked for, "" where that is not known.
func (f *needFlags) tool() string {
	parts := strings.Split(f.python, ".")
	if filepath.IsAbs(f.python) || len(parts) < 2 {
		return ""
	}
	return "python" + parts[0] + "." + parts[1]
}

// inBundle is a file as seen from the bundle. People name it as seen from there, or from here.
func inBundle(bundle, word string) (string, error) {
	if api.ValidContentID(bundle) {
		return filepath.ToSlash(filepath.Clean(word)), nil
	}
	root, err := filepath.Abs(bundle)
	if err != nil {
		return "", err
	}
	abs, err := filepath.Abs(word)
	if err != nil {
		return "", err
	}
	rel, rerr := filepath.Rel(root, abs)
	_, here := os.Stat(abs)
	switch {
	case here == nil && rerr == nil && filepath.IsLocal(rel):
		return filepath.ToSlash(rel), nil
	case here == nil && filepath.IsAbs(word), here == nil && !filepath.IsLocal(word):
		return "", usagef("--requirements %s: it is not in %s, which goes to the workers: name a directory that holds both with --bundle", word, root)
	}
	if _, err := os.Stat(filepath.Join(root, word)); err != nil {
		return "", usagef("--requirements %s: there is no such file here", word)
	}
	return filepath.ToSlash(filepath.Clean(word)), nil
}

// along is what must go to the workers of a directory of which only parts do, so that they can install what it needs.
// All is true if that is the whole directory.
func (f *needFlags) along(root string) (paths []string, all bool) {
	files := environment.Usual(root)
	if len(f.requirements) > 0 {
		if files = nil; slices.Contains(f.requirements, noRequirements) {
			return nil, false
		}
		for _, word := range f.requirements {
			if name, err := inBundle(root, word); err == nil {
				files = append(files, name)
			}
		}
	}
	paths, own, err := environment.Named(root, files)
	return paths, f.setup != "" || own && err == nil && len(f.requirements) > 0
}

// asksGit is a file of the project in root that asks git for its version, if workers may build that project; else "".
func (f *needFlags) asksGit(root string) string {
	if f.setup == "" && len(f.requirements) == 0 {
		return ""
	}
	if _, builds := f.along(root); !builds {
		return ""
	}
	return detect.BuildAsksGit(root)
}

// activeEnvironment is the virtual environment that is active here: where there is a node on this machine its tasks
// find their packages as they do here.
func activeEnvironment(s *labmesh.Spec, lookup func(string) (string, bool)) (at string) {
	if lookup == nil {
		return ""
	}
	at, _ = lookup("VIRTUAL_ENV")
	if _, told := s.Env["VIRTUAL_ENV"]; at == "" || told || s.Environment != nil || !environment.RunsPython(s) {
		return ""
	}
	if strings.ContainsRune(at, 0) || !filepath.IsAbs(at) || !nodeHere(lookup) {
		return ""
	}
	return at
}

// nodeHere reports whether this machine has a node.
func nodeHere(lookup func(string) (string, bool)) bool {
	dir, _ := lookup("LABMESH_DATA_DIR")
	if dir == "" {
		dir = client.DefaultDataDir(func(name string) string { value, _ := lookup(name); return value })
	}
	_, err := os.Stat(filepath.Join(dir, "api.json"))
	return err == nil || errors.Is(err, os.ErrPermission) || datadir.JustOpened(dir)
}
