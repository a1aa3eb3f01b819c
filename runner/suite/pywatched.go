package suite

import (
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
	pyLater   = regexp.MustCompile(`(atexit\.register|add(?:Module|Class)Cleanup)\(([\w.]+)`)
	pyObjects = regexp.MustCompile(`assert|verify|raise |fail\(|exit\(|(exitstatus|testsfailed) ?[+|]?= ?([1-9]|.*FAILED)`)
)

// watches tells what checks the tests of files at an end. It keeps that of each directory's conftest.py, with those above it.
type watches struct {
	root *os.Root
	dirs map[string]labmesh.Watch
}

// of is the widest such check of a file.
func (w watches) of(name, text string, file *pyFile) labmesh.Watch {
	return max(file.watch(text), w.in(path.Dir(name)))
}

func (w watches) in(dir string) labmesh.Watch {
	watch, known := w.dirs[dir]
	if known {
		return watch
	}
	text := pySource(w.root, path.Join(dir, "conftest.py"))
	if watch = readPython(text, nil).watch(text); path.Dir(dir) != dir {
		watch = max(watch, w.in(path.Dir(dir)))
	}
	w.dirs[dir] = watch
	return watch
}

// watch is the widest check that a file defines.
func (p *pyFile) watch(text string) (widest labmesh.Watch) {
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
				widest = labmesh.WatchSession
			}
		}
	}
	for _, f := range p.functions {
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
		if watch > widest && slices.ContainsFunc(lines, pyObjects.MatchString) {
			widest = watch
		}
	}
	return widest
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
