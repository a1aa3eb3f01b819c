package main

import (
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"github.com/labmesh/labmesh/cmd/labmesh/detect"
	"github.com/labmesh/labmesh/junit"
)

// Limits on looking for a module that is in the suite and is not found.
const (
	modulesLooked = 20_000 // files and directories
	moduleDepth   = 4
)

var (
	noModule = regexp.MustCompile(`No module named '(\w+)([\w.]*)`)
	lacked   = regexp.MustCompile(`No module named '(\w+)'|"([\w.+-]+)": executable file not found|([\w.+-]+): command not found`)
	noPath   = regexp.MustCompile(`No such file or directory: '(/[^']+)'| (/[^\s:]+)(?:: no such file| does not exist)`)
	noFile   = regexp.MustCompile(`\b(FileNotFoundError|TemplateNotFound|TemplateDoesNotExist|could not collect)\b`)
	gitSaid  = regexp.MustCompile(`\bgit\b.*(exit status|exit code|returncode=) ?128|fatal: (bad object|unable to read [0-9a-f]{40})`) // as where there is no repository, or its outline
)

// hinter says what would have helped a failure, each thing once.
type hinter struct {
	ship  *shipping
	here  string
	shown []string
	stays func(variable string) bool // see [testRun]
	has   equipment
}

func newHinter(s *shipping, stays func(string) bool) *hinter {
	here, err := os.Getwd()
	if err != nil {
		here = s.root
	}
	return &hinter{ship: s, here: here, stays: stays}
}

// of are hints for the message of a failure that have not been given yet.
func (h *hinter) of(message string) (lines []string) {
	if h.ship.root == "" {
		return nil
	}
	words := missingWords([]string{message})
	nobody := strings.Contains(message, "git config --global user.email")
	if gitSaid.MatchString(message) && !nobody {
		words = append(words, ".git")
	}
	all := h.ship.missing(h.here, words)
	if nobody {
		all = append(all, "git knows no user on that worker: set user.name and user.email there, by git config --system")
	}
	for _, m := range noModule.FindAllStringSubmatch(message, -1) {
		if dir := holds(h.ship.root, m[1]); dir != "" && len(all) == 0 && present(h.ship.root, filepath.Join(dir, m[1], strings.ReplaceAll(m[2], ".", "/"))) != "" {
			if within(dir, h.ship.leftOut) {
				all = append(all, m[1]+" is in "+printable(dir)+": "+h.ship.bring(dir))
				continue
			}
			all = append(all, m[1]+" is in "+printable(dir)+", where Python did not look there: --env PYTHONPATH="+printable(shellWord(dir)))
		}
	}
	if m := lacked.FindStringSubmatch(junit.Reason(message)); m != nil && len(all) == 0 {
		if how := h.has.brings(strings.Join(m[1:], ""), m[1] != ""); how != "" {
			all = append(all, "the worker lacks "+strings.Join(m[1:], "")+", and "+how)
		}
	}
	if m := noPath.FindStringSubmatch(junit.Reason(message)); m != nil && len(all) == 0 {
		if name := strings.Join(m[1:], ""); present("/", name) == name && !fixedPath.MatchString(name) {
			all = append(all, printable(name)+" is on this machine, and not on that worker: name it by a relative path within what is sent, or choose workers by --tag")
		}
	}
	if len(all) == 0 && noFile.MatchString(message) {
		if name := detect.InPackage(h.ship.root, h.ship.leftOut); name != "" {
			all = append(all, "it may look for a file of the package: "+h.ship.bring(name))
		}
	}
	for _, name := range variableWord.FindAllString(message, -1) {
		if h.stays != nil && h.stays(name) {
			all = append(all, bringVariable(name))
		}
	}
	for _, line := range all {
		if !slices.Contains(h.shown, line) && len(lines) < missingShown {
			h.shown, lines = append(h.shown, line), append(lines, line)
		}
	}
	return lines
}

// holds is the directory below root, as seen from there, that has a module of this name; "" where there is none, or it is root itself.
func holds(root, module string) (found string) {
	looked := 0
	_ = filepath.WalkDir(root, func(at string, d fs.DirEntry, err error) error { // what cannot be read holds none
		rel, _ := filepath.Rel(root, at)
		looked++
		switch {
		case err != nil || rel == ".":
			return nil
		case looked > modulesLooked:
			return filepath.SkipAll
		case d.Name() == module && d.IsDir() || d.Name() == module+".py" && !d.IsDir():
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

var (
	fixedPath      = regexp.MustCompile(`(?:^|[ '"])((?:/var)?/tmp/[^\s'":]+|/dev/shm/[^\s'":]+)`)
	ownTemp        = regexp.MustCompile(`/tmp/lm\w{4}/|/attempts/|/t/\w+/`) // the directories of one attempt
	pathContested  = regexp.MustCompile(`(?i)file exists|no such file|not empty|\block`)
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
	return ""
}
