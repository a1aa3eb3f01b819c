package main

import (
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/labmesh/labmesh"
	"github.com/labmesh/labmesh/cmd/labmesh/detect"
	suiterun "github.com/labmesh/labmesh/suite/run"
)

// searchThere has tests find programs and libraries in the directories of their project in which they find them here.
func (r *testRun) searchThere(task *labmesh.Spec) {
	for _, name := range labmesh.SearchPaths() {
		_, own := task.Env[name]
		if _, told := task.Env[labmesh.SearchVariable+name]; own || told {
			continue
		}
		list, left := searchList(r.a.getenv(name), r.p.Root), r.f.ship.leftOut
		if sent := r.p.Sent(); sent != nil { // the root may be a home directory
			list = slices.DeleteFunc(list, func(dir string) bool { return dir != labmesh.SearchRest && !within(dir, sent) })
		}
		if len(list) > 1 && name == "LD_LIBRARY_PATH" && task.Requirements.Sandbox != labmesh.SandboxNone { // the program that makes the sandbox would load them
			r.a.note("labmesh: %s has directories of the project here, and not in a sandbox: set it in the tests, or in the --command", name)
			continue
		}
		if len(list) > 1 {
			setUnlessGiven(task, labmesh.SearchVariable+name, strings.Join(list, ":")) // also what stays here: a --setup may make it
		}
		for _, dir := range list {
			if at := slices.IndexFunc(left, func(out string) bool { return within(dir, []string{out}) }); at >= 0 {
				r.a.note("labmesh: %s has %s: %s", name, printable(dir), r.f.ship.bring(left[at]))
			} else if dir != labmesh.SearchRest {
				r.a.note("labmesh: %s has %s of the project here, and on the workers too", name, printable(dir))
			}
		}
	}
}

// notePythonPath names the first directory in which Python finds modules here that is no part of what is sent.
func (r *testRun) notePythonPath() {
	if r.p.Framework != suiterun.Pytest && r.p.Framework != suiterun.Unittest {
		return
	}
	for _, dir := range filepath.SplitList(r.a.getenv("PYTHONPATH")) {
		abs, _ := filepath.Abs(dir) // without it there is no such directory
		if entries, _ := os.ReadDir(abs); len(entries) > 0 && !within(abs, []string{r.p.Root}) {
			r.a.note("labmesh: PYTHONPATH has %s, which is not sent: --bundle names a directory that holds both, --env PYTHONPATH=DIRS what workers have", printable(dir))
			return
		}
	}
}

// searchList are the directories of a list that lie in root, as seen from there. The worker's own stand where the system's are here.
// Environments of Python do not count: they run only where they were made.
func searchList(value, root string) (list []string) {
	for _, dir := range filepath.SplitList(value) {
		abs, _ := filepath.Abs(dir) // without it the directory is not below
		rel, err := filepath.Rel(root, abs)
		switch info, lost := os.Stat(dir); {
		case err != nil || !filepath.IsLocal(rel):
			if rel = labmesh.SearchRest; dir != "/usr/bin" && dir != "/bin" {
				continue
			}
		case lost != nil || !info.IsDir() || detect.InEnvironment(root, rel):
			continue
		}
		if rel = filepath.ToSlash(rel); !slices.Contains(list, rel) {
			list = append(list, rel)
		}
	}
	if !slices.Contains(list, labmesh.SearchRest) {
		list = append(list, labmesh.SearchRest)
	}
	return list
}

// homeThere has arguments and variables that name a place in the project mean the copy, on workers without that place.
func homeThere(cfg *suiterun.Config, root string) {
	texts := slices.Concat(cfg.Args, cfg.Command, slices.Collect(maps.Values(cfg.Task.Env)))
	if slices.ContainsFunc(texts, func(text string) bool { return strings.Contains(text, root) }) {
		setUnlessGiven(&cfg.Task, labmesh.HomeVariable, root)
	}
}
