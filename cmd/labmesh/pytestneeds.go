package main

import (
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/labmesh/labmesh/cmd/labmesh/detect"
	suiterun "github.com/labmesh/labmesh/suite/run"
)

// namedByOptions are the files and directories that pytest is told to read, by its arguments or its addopts; from the root.
func (p *testPlan) namedByOptions() (named []detect.Use) {
	if p.Framework != suiterun.Pytest {
		return nil
	}
	for _, w := range pytestWords(slices.Concat(p.settings.Added, p.Args)) {
		for _, name := range w.reads() {
			if _, err := os.Stat(name); err == nil && filepath.IsLocal(name) && filepath.Clean(name) != "." {
				named = append(named, detect.Use{Name: p.FromRoot(filepath.Clean(name)), File: "an option of pytest"})
			}
		}
	}
	return named
}

// reads are the paths that a word may have pytest read.
func (w word) reads() []string {
	switch w.name {
	case "--cov-config":
		return []string{w.value}
	case "-p":
		module := strings.ReplaceAll(w.value, ".", "/")
		return []string{module + ".py", module}
	case "-o", "--override-ini":
		if dirs, is := strings.CutPrefix(w.value, "pythonpath="); is {
			return strings.Fields(dirs)
		}
	}
	if file, is := strings.CutPrefix(w.name, "@"); is {
		return []string{file}
	}
	return nil
}
