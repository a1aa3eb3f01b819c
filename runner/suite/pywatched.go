package suite

import (
	"maps"
	"os"
	"path"
	"regexp"
	"slices"
	"strings"

	"github.com/labmesh/labmesh"
)

// A tear-down or a hook may check what the tests before it have left, as for leaks. Where their interpreter is lost or interrupted
// it does not, so they must run again. This is a guess from the text, and a wrong yes costs only that.

var (
	pyRunEnds = regexp.MustCompile(`^pytest_(sessionfinish|terminal_summary|unconfigure)$`)
	pyLater   = regexp.MustCompile(`(atexit\.register|add(?:Module|Class)Cleanup)(?:\(\s*|\s+def )([\w.]+)`)
	pyCalls   = regexp.MustCompile(`(\w+)\(`)
	pyObjects = regexp.MustCompile(`assert|verify|raise |fail\(|exit\(|(exitstatus|testsfailed) ?[+|]?= ?([1-9]|.*FAILED)`)
)

// loaded are the sources of a project that an interpreter has imported, and whether each knows of tests or exit handlers.
type loaded map[string]bool

// watches tells what checks the tests of files at an end.
type watches struct {
	root    *os.Root
	all     labmesh.Watch            // by other modules, such as plugins
	dirs    map[string]labmesh.Watch // by the conftest.py of each directory, with those above it
	modules map[string][]string      // loaded sources, by the last word of their names
	objects map[string][]string      // the functions of some of these that may fail the tests
}

func newWatches(root *os.Root, sources loaded, list []collected) *watches {
	w := &watches{root: root, dirs: map[string]labmesh.Watch{}, modules: map[string][]string{}, objects: map[string][]string{}}
	for name := range sources {
		module := path.Base(strings.TrimSuffix(strings.TrimSuffix(name, ".py"), "/__init__"))
		w.modules[module] = append(w.modules[module], name)
	}
	others := maps.Clone(sources)
	for _, one := range list {
		delete(others, one.File)
	}
	for name, acts := range others {
		if acts && path.Base(name) != "conftest.py" && w.all < labmesh.WatchSession {
			w.all = max(w.all, w.read(name))
		}
	}
	return w
}

// of is the widest such check of a file.
func (w *watches) of(name, text string, file *pyFile) labmesh.Watch {
	return max(w.all, w.defined(text, file), w.in(path.Dir(name)))
}

func (w *watches) in(dir string) labmesh.Watch {
	watch, known := w.dirs[dir]
	if known {
		return watch
	}
	if watch = w.read(path.Join(dir, "conftest.py")); path.Dir(dir) != dir {
		watch = max(watch, w.in(path.Dir(dir)))
	}
	w.dirs[dir] = watch
	return watch
}

func (w *watches) read(name string) labmesh.Watch {
	text := pySource(w.root, name)
	return w.defined(text, readPython(text, nil))
}

// defined is the widest check that a file defines or registers.
func (w *watches) defined(text string, file *pyFile) (widest labmesh.Watch) {
	fixtures, later := map[string]labmesh.Watch{}, map[string]labmesh.Watch{}
	if strings.Contains(text, "scope") {
		for _, m := range pyShared.FindAllStringSubmatch(text, -1) {
			fixtures[m[2]] = watchBy(m[1] == "package" || m[1] == "session")
		}
	}
	if containsAny(text, "atexit.", "ModuleCleanup", "ClassCleanup") {
		for _, m := range pyLater.FindAllStringSubmatch(text, -1) {
			name := m[2][strings.LastIndex(m[2], ".")+1:]
			later[name] = watchBy(strings.HasPrefix(m[1], "atexit"))
			if name == "_exit" || name == "exit" {
				return labmesh.WatchSession
			}
			if later[name] > widest && w.callsObjecting(file, []string{name + "("}) {
				widest = later[name]
			}
		}
	}
	for _, f := range file.functions {
		watch, lines := later[f.name], f.lines
		switch {
		case strings.HasPrefix(f.name, "test"):
		case pyRunEnds.MatchString(f.name):
			watch = labmesh.WatchSession
		case pyDown.MatchString(f.name):
			watch = labmesh.WatchFile
		case fixtures[f.name] != labmesh.Unwatched:
			watch, lines = fixtures[f.name], f.tearDown()
		}
		if watch > widest && (slices.ContainsFunc(lines, pyObjects.MatchString) || w.callsObjecting(file, lines)) {
			widest = watch
		}
	}
	return widest
}

// callsObjecting reports whether some lines of a file call a function that may fail the tests: its own, or of a module that it imports.
func (w *watches) callsObjecting(file *pyFile, lines []string) bool {
	calls := pyCalls.FindAllStringSubmatch(strings.Join(lines, "\n"), -1)
	if len(calls) == 0 {
		return false
	}
	names := file.objecting()
	for _, word := range unique(pyImported(file, " .,()")) {
		for _, module := range w.modules[word] {
			if _, known := w.objects[module]; !known {
				w.objects[module] = readPython(pySource(w.root, module), nil).objecting()
			}
			names = append(names, w.objects[module]...)
		}
	}
	return slices.ContainsFunc(calls, func(m []string) bool { return slices.Contains(names, m[1]) })
}

// objecting are the functions that may fail the tests. Methods do not count: too many are called close.
func (p *pyFile) objecting() (names []string) {
	for _, f := range p.functions {
		if !strings.HasPrefix(f.name, "test") && !containsAny(f.signature, "self", "cls") && slices.ContainsFunc(f.lines, pyObjects.MatchString) {
			names = append(names, strings.Clone(f.name)) // the text is not kept
		}
	}
	return names
}

func watchBy(session bool) labmesh.Watch {
	if session {
		return labmesh.WatchSession
	}
	return labmesh.WatchFile
}

// tearDown are the lines of a fixture that may run after its tests.
func (f *pyFunction) tearDown() []string {
	if f.calls("addfinalizer") {
		return f.lines
	}
	at := slices.IndexFunc(f.lines, func(line string) bool { return pyNames(line, "yield") })
	if at < 0 {
		return nil
	}
	return f.lines[at+1:]
}
