package main

import (
	"cmp"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"github.com/labmesh/labmesh"
	"github.com/labmesh/labmesh/cmd/labmesh/detect"
	"github.com/labmesh/labmesh/content/pack"
	"github.com/labmesh/labmesh/junit"
	"github.com/labmesh/labmesh/suite"
)

// Limits on looking for a module that is in the suite and is not found.
const (
	modulesLooked = 20_000 // files and directories
	moduleDepth   = 4
)

var (
	noModule  = regexp.MustCompile(`No module named '(\w+)([\w.]*)`)
	noName    = regexp.MustCompile(`cannot import name '(\w+)' from (?:partially initialized module )?'([\w.]+)'`)
	noOwnFile = regexp.MustCompile(`No such file or directory: '([^/'][^']*)'`)
	noLibrary = regexp.MustCompile(` (lib[\w+.-]+): cannot open shared object file`)
	noPath    = regexp.MustCompile(`No such file or directory: '(/[^']+)'| (/[^\s:]+)(?:: no such file| does not exist)`)
	noFile    = regexp.MustCompile(`\b(FileNotFoundError|TemplateNotFound|TemplateDoesNotExist|could not collect)\b`)
	noTable   = regexp.MustCompile(`no such table|unable to open database file`)
	noDjango  = regexp.MustCompile(`ImproperlyConfigured: .* settings are not configured|AppRegistryNotReady: Apps aren't loaded`)
	gitSaid   = regexp.MustCompile(`\bgit\b.*(exit status|exit code|returncode=) ?128|fatal: (bad object|unable to read [0-9a-f]{40})`) // as where there is no repository, or its outline
)

// moduleEnd is what the file of a compiled module has after its name.
var moduleEnd = regexp.MustCompile(`(\.(cpython-|pypy|abi3)[\w-]*)?\.so$`)

// settingsModule is how a manage.py names the settings of Django.
var settingsModule = regexp.MustCompile(`DJANGO_SETTINGS_MODULE["'],\s*["']([\w.]+)["']`)

// hinter says what would have helped a failure, each thing once.
type hinter struct {
	ship  *shipping
	here  string
	shown []string
	stays func(variable string) bool // see [testRun]
	has   equipment

	brings bool     // --artifact was given
	finds  bool     // see [testRun]
	sent   []string // where not all of the root was
}

func newHinter(s *shipping, stays func(string) bool) *hinter {
	here, err := os.Getwd()
	if err != nil {
		here = s.root
	}
	return &hinter{ship: s, here: here, stays: stays}
}

// of are hints for the message of a failure that have not been given yet.
func (h *hinter) of(message string) []string {
	if h.ship.root == "" {
		return nil
	}
	var all []string
	for _, find := range []func(string) []string{h.installed, h.remembered, h.pythonPath, h.library, h.unsent, h.unbuilt, h.generated, h.module, h.ofMachine, h.ofPackage, h.database, h.django, portOfNode} {
		if all = find(message); len(all) > 0 {
			break
		}
	}
	return h.fresh(append(all, h.variables(message)...))
}

// variables are those that a message mentions, and that stayed here.
func (h *hinter) variables(message string) (lines []string) {
	for _, name := range variableWord.FindAllString(message, -1) {
		if h.stays != nil && h.stays(name) {
			lines = append(lines, bringVariable(name))
		}
	}
	return lines
}

// fresh are those of some hints that have not been given yet.
func (h *hinter) fresh(all []string) (lines []string) {
	for _, line := range all {
		if !slices.Contains(h.shown, line) && len(lines) < missingShown {
			h.shown, lines = append(h.shown, line), append(lines, line)
		}
	}
	return lines
}

// ofSkips are hints for tests that may run here, and that the workers skipped for a file, a program or a variable.
func (h *hinter) ofSkips(results []suite.Result) (lines []string) {
	reasons := map[string]bool{}
	for i := range results {
		r := &results[i]
		if r.Verdict != labmesh.TestSkipped || h.ship.root == "" {
			continue
		}
		why := cmp.Or(r.Case.Skipped, r.Last().Message)
		if reasons[why] {
			continue
		}
		if reasons[why] = true; len(reasons) > failuresRead || len(lines) >= leftShown {
			break
		}
		for _, line := range h.fresh(slices.Concat(h.unsent(why), h.has.lacked(skippedFor, why), h.variables(why), h.ofParameters(why))) {
			lines = append(lines, printable(r.Case.ID)+" was skipped: "+line)
		}
	}
	return lines
}

// ofParameters is a guess where pytest has no parameters for a test.
func (h *hinter) ofParameters(why string) []string {
	if !strings.Contains(why, "got empty parameter set") {
		return nil
	}
	if name := detect.AnyData(h.ship.root, h.ship.leftOut); name != "" {
		return []string{"it has no parameters. If it makes them of files: " + h.ship.bring(name)}
	}
	return nil
}

// unsent are files that a message misses, and that stayed here.
func (h *hinter) unsent(message string) []string {
	if strings.Contains(message, "git config --global user.email") {
		return []string{"git knows no user on that worker: set user.name and user.email there, by git config --system"}
	}
	words := missingWords([]string{message, junit.Reason(message)}) // that joins the lines of a check
	if gitSaid.MatchString(message) {
		words = append(words, ".git")
	}
	if len(words) == 0 {
		return nil
	}
	return h.ship.missing(h.here, words)
}

// inCopy is a path in the copy of a task, by the name of its root. The worker has taken that of the test's own out of a message.
var inCopy = regexp.MustCompile(`/attempts/[^/]+/\d+/(?:work|named/([^/]+))/`)

// remembered is a file that a failure misses in the copy of an earlier run. Here the project keeps its path, so nothing shows.
func (h *hinter) remembered(message string) []string {
	m := inCopy.FindStringSubmatch(noPath.FindString(junit.Reason(message)))
	if m == nil || m[1] != "" && m[1] != filepath.Base(h.ship.root) {
		return nil
	}
	return []string{"that file was in the copy of an earlier run. A cache on that worker, as in ~/.cache, may have kept its path: empty that, and have the tests keep theirs in a temporary directory"}
}

// checksPath is a check of PYTHONPATH, as pytest and unittest quote the line that has failed.
var checksPath = regexp.MustCompile(`(?m)(?:^>|, in \w+\n) +(?:self\.)?assert.*["']PYTHONPATH["']`)

// pythonPath says so where a test has looked at a PYTHONPATH that it does not have here.
func (h *hinter) pythonPath(message string) []string {
	if !h.finds || !checksPath.MatchString(message) {
		return nil
	}
	return []string{"PYTHONPATH is set on the workers, so that programs which tests start find the project: --env PYTHONPATH= leaves it out"}
}

// library is a shared library of the project. Programs that CMake has built look for it by the path that it has here.
func (h *hinter) library(message string) []string {
	m := noLibrary.FindStringSubmatch(message)
	if m == nil {
		return nil
	}
	dir := holds(h.ship.root, m[1])
	if dir == "" {
		return nil
	}
	flags := "--env " + printable(shellWord(labmesh.SearchVariable+"LD_LIBRARY_PATH="+dir+":"+labmesh.SearchRest))
	if within(dir+"/"+m[1], h.ship.leftOut) {
		return []string{printable(dir+"/"+m[1]) + " is here and was not sent: " + includeFlag(pack.Literal(dir)+"/*.so*") + " " + flags}
	}
	return []string{m[1] + " is in " + printable(dir) + ": " + flags}
}

// installed is a module that Python has here. A file of the project with its name is not what was missed.
func (h *hinter) installed(message string) []string {
	return h.has.lacked(noTopModule, junit.Reason(message))
}

// module is one of Python that is elsewhere in the project.
func (h *hinter) module(message string) []string {
	for _, m := range noModule.FindAllStringSubmatch(message, -1) {
		switch dir := holds(h.ship.root, m[1]); {
		case dir == "" || m[2] != "" && present(h.ship.root, filepath.Join(dir, m[1], strings.ReplaceAll(m[2], ".", "/"))) == "":
		case within(dir, h.ship.leftOut):
			return []string{m[1] + " is in " + printable(dir) + ": " + h.ship.bring(dir)}
		case len(h.sent) > 0 && !within(dir, h.sent):
			return []string{m[1] + " is in " + printable(dir) + ", which was not sent: --bundle ."}
		case present(filepath.Join(h.ship.root, dir), "__init__") == "": // else it is a namesake, as app/celery.py
			return []string{m[1] + " is in " + printable(dir) + ", and Python did not look there: --env PYTHONPATH=" + printable(shellWord(dir))}
		}
	}
	return nil
}

// unbuilt is a module of the project that is to be compiled from a file of its name.
func (h *hinter) unbuilt(message string) []string {
	m := noModule.FindStringSubmatch(junit.Reason(message))
	if m == nil || m[2] == "" {
		return nil
	}
	at := path.Join(holds(h.ship.root, m[1], h.ship.leftOut...), m[1], strings.ReplaceAll(m[2], ".", "/"))
	for _, end := range []string{".pyx", ".c", ".cpp", ".cc", ".f90"} {
		if present(h.ship.root, at+end) != "" {
			return []string{m[1] + m[2] + " is compiled from " + printable(at+end) + ": --setup 'pip install -e .' builds it on each worker"}
		}
	}
	return nil
}

// generated is a module or file that the installation of the project has here, and its sources lack.
func (h *hinter) generated(message string) []string {
	reason, name := junit.Reason(message), ""
	if m := noModule.FindStringSubmatch(reason); m != nil {
		name = strings.ReplaceAll(m[1]+m[2], ".", "/")
	} else if m := noName.FindStringSubmatch(reason); m != nil {
		name = strings.ReplaceAll(m[2], ".", "/") + "/" + m[1]
	} else if m := noOwnFile.FindStringSubmatch(reason); m != nil {
		name = path.Clean(m[1])
	}
	for ; strings.Contains(name, "/"); _, name, _ = strings.Cut(name, "/") {
		if !slices.ContainsFunc(h.has.modules, func(site string) bool { return present(site, name) != "" }) {
			continue
		}
		top, _, _ := strings.Cut(name, "/")
		if sources := filepath.Join(h.ship.root, holds(h.ship.root, top, h.ship.leftOut...)); hasPython(filepath.Join(sources, top)) && present(sources, name) == "" {
			return []string{printable(name) + " is installed here, and workers test the sources, which lack it. If a build makes it: --setup 'pip install .'"}
		}
	}
	return nil
}

// ofMachine is what this machine has besides the project.
func (h *hinter) ofMachine(message string) []string {
	reason := junit.Reason(message)
	if m := noPath.FindStringSubmatch(reason); m != nil {
		const remedy = ": name it by a relative path within what is sent, or choose workers by --tag"
		name := strings.Join(m[1:], "")
		switch own := inHome(h.has.home, name); {
		case fixedPath.MatchString(name):
		case present("/", name) == name:
			return []string{printable(name) + " is on this machine, and not on that worker" + remedy}
		case own != "":
			return []string{"it may mean ~/" + printable(own) + ", which is in your home, and not in that of the worker" + remedy}
		}
	}
	return append(h.has.lacked(failedFor, reason), h.has.lacked(notStarted, message)...)
}

// inHome is the longest end of a path that a home has, "" for none. The name of a file alone says too little.
func inHome(home, name string) string {
	for _, end, _ := strings.Cut(path.Clean(name), "/"); home != "" && strings.Contains(end, "/"); _, end, _ = strings.Cut(end, "/") {
		if present(home, end) == end {
			return end
		}
	}
	return ""
}

// ofPackage is a guess where a file is missed under a name that tells nothing.
func (h *hinter) ofPackage(message string) []string {
	if !noFile.MatchString(message) {
		return nil
	}
	if name := detect.InPackage(h.ship.root, h.ship.leftOut); name != "" {
		return []string{"it may look for a file of the package: " + h.ship.bring(name)}
	}
	return nil
}

// database is a guess where SQLite misses one. It does not say which, and makes an empty one where it can.
func (h *hinter) database(message string) []string {
	if !noTable.MatchString(junit.Reason(message)) {
		return nil
	}
	for _, left := range h.ship.leftOut {
		names := []string{left}
		entries, _ := os.ReadDir(filepath.Join(h.ship.root, left)) // a file has none
		for _, e := range entries {
			names = append(names, path.Join(left, e.Name()))
		}
		for _, name := range names {
			if slices.Contains([]string{".db", ".sqlite", ".sqlite3"}, path.Ext(name)) && !strings.HasPrefix(name, ".") {
				return []string{"it may look for a database: " + h.ship.bring(name)}
			}
		}
	}
	return nil
}

// django says how tests get their settings and databases where manage.py does not run them.
func (h *hinter) django(message string) []string {
	if !noDjango.MatchString(junit.Reason(message)) {
		return nil
	}
	manage, _ := os.ReadFile(filepath.Join(cmp.Or(detect.Above(h.here, "manage.py"), h.ship.root), "manage.py")) // without it the user knows the name
	settings := "MODULE"
	if m := settingsModule.FindSubmatch(manage); m != nil {
		settings = string(m[1])
	}
	return []string{"only manage.py test sets Django up, or pytest-django. With that on the workers: --framework pytest -- --ds=" + settings + " -o 'python_files=test*.py'"}
}

// holds is the directory below root, as seen from there, that has a module or library of this name; "" where there is none, or it is root itself.
// It does not look into some paths.
func holds(root, module string, without ...string) (found string) {
	looked := 0
	_ = filepath.WalkDir(root, func(at string, d fs.DirEntry, err error) error { // what cannot be read holds none
		rel, _ := filepath.Rel(root, at)
		looked++
		switch {
		case err != nil || rel == ".":
			return nil
		case looked > modulesLooked:
			return filepath.SkipAll
		case d.IsDir() && within(filepath.ToSlash(rel), without):
			return filepath.SkipDir
		case d.Name() == module && (strings.Contains(module, ".so") || hasPython(at)) || moduleEnd.ReplaceAllString(d.Name(), ".py") == module+".py" && !d.IsDir():
			if found = filepath.ToSlash(filepath.Dir(rel)); found == "." {
				found = ""
			}
			return filepath.SkipAll
		case d.IsDir() && (strings.HasPrefix(d.Name(), ".") || strings.Contains(d.Name(), "-packages") || d.Name() == "node_modules" || strings.Count(rel, string(filepath.Separator)) >= moduleDepth):
			return filepath.SkipDir
		}
		return nil
	})
	return found
}

// hasPython reports whether a directory has a module, or one of its directories has.
func hasPython(dir string) bool {
	return slices.ContainsFunc([]string{"*.py", "*.so", "*/*.py"}, func(pattern string) bool {
		found, _ := fs.Glob(os.DirFS(dir), pattern) // the patterns are sound
		return len(found) > 0
	})
}

var (
	fixedPath      = regexp.MustCompile(`(?:^|[ '"])((?:/var)?/tmp/[^\s'":]+|/dev/shm/[^\s'":]+)`)
	ownTemp        = regexp.MustCompile(`/tmp/lm\w{4}/|/attempts/|/t/\w+/`) // the directories of one attempt
	pathContested  = regexp.MustCompile(`(?i)file exists|no such file|not empty|\block`)
	serverShared   = regexp.MustCompile(`\n--- other tests used (the server at port \d+) of this machine`) // as runner/suite/servers.go says it
	tableContested = regexp.MustCompile(`(?i)database is locked|accessed by other users|deadlock (detected|found)|duplicate key value|\b(database|relation|table) \S+ already exists`)
)

// contested is what a machine has once, and a failure finds taken or gone; "" where it names nothing like that.
func contested(reason, message string) string {
	if m := fixedPath.FindStringSubmatch(reason); m != nil && !ownTemp.MatchString(m[1]) && pathContested.MatchString(reason) {
		return m[1]
	}
	if tableContested.MatchString(reason) || strings.Contains(message, "Got an error recreating the test database") { // Django prints that, and exits
		return "a database"
	}
	if m := serverShared.FindStringSubmatch(message); m != nil {
		return m[1]
	}
	return ""
}

var usualPort = regexp.MustCompile(`\b8080\b`)

// portOfNode says so where a test may have asked for the port that the node of its worker has.
func portOfNode(message string) []string {
	reason := strings.ToLower(junit.Reason(message))
	if !usualPort.MatchString(message) || !strings.Contains(reason, "in use") && !strings.Contains(reason, "not free") {
		return nil
	}
	return []string{"a node of labmesh listens on port 8080: on the workers, labmesh up --port 8090 leaves that to the tests"}
}
