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

// watches looks for such checks in the sources of a project.
type watches struct {
	texts   map[string]string        // by path
	files   map[string]*pyFile       // those that were needed
	defines map[string][]string      // the paths that define a function, once one was looked for
	of      map[string]labmesh.Watch // the widest check in a path
}

// watchedFiles notes on the cases of a list, whose files are below root, the widest check that follows them. Loaded are the sources
// that the interpreter has imported. What is neither a test file nor a conftest.py may be a plugin, and counts for all.
func watchedFiles(root string, loaded []string, list []collected) []collected {
	dir, err := os.OpenRoot(root)
	if err != nil {
		return list
	}
	defer dir.Close()
	w := watches{texts: map[string]string{}, files: map[string]*pyFile{}, of: map[string]labmesh.Watch{}}
	near := map[string][]string{} // of each test file: itself, and the conftest.py above it
	for _, one := range list {
		if near[one.File] == nil {
			near[one.File] = append(conftestsOf(one.File), one.File)
		}
	}
	others := slices.DeleteFunc(slices.Clone(loaded), func(name string) bool { return near[name] != nil || path.Base(name) == "conftest.py" })
	room := pySourcesMax
	for _, name := range slices.Concat(append(slices.Collect(maps.Values(near)), others)...) {
		if _, known := w.texts[name]; !known && room > 0 && strings.HasSuffix(name, ".py") {
			w.texts[name] = pySource(dir, name)
			room -= len(w.texts[name])
		}
	}
	all := w.widest(others)
	for i, one := range list {
		list[i].Watch = max(all, w.widest(near[one.File]))
	}
	return list
}

// widest is the widest check in some paths.
func (w *watches) widest(names []string) (widest labmesh.Watch) {
	for _, name := range names {
		if _, known := w.of[name]; !known {
			w.of[name] = w.in(name)
		}
		widest = max(widest, w.of[name])
	}
	return widest
}

func (w *watches) file(name string) *pyFile {
	if w.files[name] == nil {
		w.files[name] = readPython(w.texts[name], nil)
	}
	return w.files[name]
}

// in is the widest check that a path defines or registers.
func (w *watches) in(name string) (widest labmesh.Watch) {
	text := w.texts[name]
	fixtures, later := map[string]labmesh.Watch{}, map[string]labmesh.Watch{}
	if strings.Contains(text, "scope") {
		for _, m := range pyShared.FindAllStringSubmatch(text, -1) {
			fixtures[m[2]] = watchBy(m[1] == "package" || m[1] == "session")
		}
	}
	if containsAny(text, "atexit.", "ModuleCleanup", "ClassCleanup") {
		for _, m := range pyLater.FindAllStringSubmatch(text, -1) {
			called := m[2][strings.LastIndex(m[2], ".")+1:]
			later[called] = watchBy(strings.HasPrefix(m[1], "atexit"))
			if called == "_exit" || called == "exit" {
				return labmesh.WatchSession
			}
			if later[called] > widest && w.functionObjects(called) {
				widest = later[called]
			}
		}
	}
	if len(fixtures)+len(later) == 0 && !containsAny(text, "def pytest_", "ownClass", "ownModule", "own_class", "own_module") {
		return widest
	}
	for _, f := range w.file(name).functions {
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
		if watch > widest && slices.ContainsFunc(lines, w.objects) {
			widest = watch
		}
	}
	return widest
}

// objects reports whether a line may fail the tests, itself or in a function that it calls.
func (w *watches) objects(line string) bool {
	return pyObjects.MatchString(line) || slices.ContainsFunc(pyCalls.FindAllStringSubmatch(line, -1), func(m []string) bool { return w.functionObjects(m[1]) })
}

// functionObjects reports whether a function of that name may fail the tests. Methods do not count: too many are called close.
func (w *watches) functionObjects(function string) bool {
	if w.defines == nil {
		w.defines = map[string][]string{}
		for name, text := range w.texts {
			for _, rest := range strings.Split("\n"+text, "\ndef ")[1:] {
				defined, _ := firstWord(rest)
				w.defines[defined] = append(w.defines[defined], name)
			}
		}
	}
	return slices.ContainsFunc(w.defines[function], func(name string) bool {
		return slices.ContainsFunc(w.file(name).functions, func(f *pyFunction) bool {
			return f.name == function && slices.ContainsFunc(f.lines, pyObjects.MatchString)
		})
	})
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
