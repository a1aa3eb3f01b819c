package main

import (
	"cmp"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
)

// noTopModule has a module that a test lacks, and that is in no package.
var noTopModule = regexp.MustCompile(`No module named '(\w+)'`)

// failedFor has the module or program that a test lacks.
var failedFor = regexp.MustCompile(noTopModule.String() + `|"([\w.+-]+)": executable file not found|([\w.+-]+): command not found|\bsh: \d+: ([\w.+-]+): not found|\bspawn(?:Sync)? ([\w.+-]+) ENOENT`)

// notStarted has a program that subprocess has not found. Its words are those for any file.
var notStarted = regexp.MustCompile(`(?s)()raise child_exception_type.*?No such file or directory: '([\w.+-]+)'`)

// skippedFor has it also in the usual words for skipping it.
var skippedFor = regexp.MustCompile(`(?im)` + failedFor.String() + `|` +
	`\b(\w[\w.+-]+)["'` + "`" + `]?(?: (?:binary|command|executable|module|package))?(?: is)? (?:not (?:found|installed|available|[io]n (?:the )?\$?PATH)|required|missing)\b|` +
	`\b(?:requires|needs|no|missing) ["'` + "`" + `]?(\w[\w+-]+)["'` + "`" + `]?(?: installed| found| available)?\.?$`)

// plainWords are programs or modules too, and mostly mean something else.
var plainWords = strings.Fields("file test tests data time link users login top locale install display service env dir tty id host size which")

// equipment tells what this machine has.
type equipment struct {
	programs []string // the directories of its PATH
	modules  []string // and those in which its Python finds what was installed
	home     string
	there    []string // see [suiterun.Report.Had]
}

// brings says how workers get a program or module of this machine; "" where it has none of that name, or they have.
func (h equipment) brings(name string, module bool) string {
	switch {
	case slices.Contains(plainWords, strings.ToLower(name)), slices.Contains(h.there, strings.ToLower(name)):
	case slices.ContainsFunc(h.modules, func(dir string) bool { return cmp.Or(present(dir, name), present(dir, strings.ToLower(name))) != "" }):
		return "Python has it here: --requirements installs it on the workers"
	case !module && h.onPath(name):
		return "it is on the PATH here: put it on that of a worker, or install it by --setup"
	}
	return ""
}

func (h equipment) onPath(name string) bool {
	return slices.ContainsFunc(h.programs, func(dir string) bool {
		info, err := os.Stat(filepath.Join(dir, name))
		return err == nil && info.Mode().IsRegular() && info.Mode()&0o111 != 0
	})
}

// among keeps of the programs of some files those that this machine has, in small letters. Tests do without the others here too.
func (h equipment) among(programs map[string][]string) map[string][]string {
	here := map[string][]string{}
	for file, names := range programs {
		for _, name := range names {
			if h.onPath(name) {
				here[file] = append(here[file], strings.ToLower(name))
			}
		}
	}
	return here
}

// lacked are hints for the names that an expression finds in a text. Its first group is for modules alone.
func (h equipment) lacked(names *regexp.Regexp, text string) (lines []string) {
	for _, m := range names.FindAllStringSubmatch(text, -1) {
		name := strings.Join(m[1:], "")
		if how := h.brings(name, m[1] != ""); how != "" {
			lines = append(lines, "the worker seems to lack "+name+", and "+how)
		}
	}
	return lines
}
