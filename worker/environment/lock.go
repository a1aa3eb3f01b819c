package environment

import (
	"path"
	"regexp"
	"slices"
	"strings"
)

// Parts of a uv.lock, which uv always writes in the same way.
var (
	lockedHere    = regexp.MustCompile(`^name = "([\w.-]+)"\n(?:version = .*\n)?source = \{ (editable|directory|virtual|path) = "(.+)" \}`)
	lockedMembers = regexp.MustCompile(`(?m)^members = \[([^\]]*)\]`)
	lockedList    = regexp.MustCompile(`(?m)^([\w.-]+) = \[`)
	lockedTables  = map[string]string{"package.optional-dependencies": "--extra=", "package.dev-dependencies": "--group="}
)

// lockFile reads a uv.lock, and returns the arguments by which `uv sync` installs what w wants of it.
func (r *reader) lockFile(name string, w *want) (args []string, err error) {
	dir := path.Dir(name)
	if err := r.noteAll(name, path.Join(dir, pyproject)); err != nil {
		return nil, err
	}
	text, err := r.text(name)
	if err != nil {
		return nil, err
	}
	packages := strings.Split(strings.ReplaceAll(string(text), "\r\n", "\n"), "\n[[package]]\n")
	members := lockedMembers.FindString(packages[0])
	if members != "" {
		args = append(args, "--all-packages")
	}
	for _, block := range packages[1:] {
		m := lockedHere.FindStringSubmatch(block)
		if m == nil {
			continue
		}
		called, kind, at := m[1], m[2], m[3]
		if w.tests && (at == "." || strings.Contains(members, `"`+called+`"`)) {
			args = append(args, forTests(block)...)
		}
		switch {
		case kind == "path":
			err = r.all(from(dir, at))
		case kind == "virtual", at == "." && members == "":
		case w.found, at == ".": // it would be that of the first task's work directory
			args = append(args, "--no-install-package="+called)
		default:
			r.own = append(r.own, from(dir, at))
		}
		if err != nil {
			return nil, err
		}
	}
	slices.Sort(args)
	return slices.Compact(args), nil
}

// forTests are the arguments for those extras and groups of a locked package that tests need.
func forTests(block string) (args []string) {
	for table := range strings.SplitSeq(block, "\n[") {
		title, lists, _ := strings.Cut(table, "]\n")
		for _, m := range lockedList.FindAllStringSubmatch(lists, -1) {
			if flag := lockedTables[title]; flag != "" && slices.Contains(ofTests, m[1]) {
				args = append(args, flag+m[1])
			}
		}
	}
	return args
}
