package detect

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
)

// target is one path of the command line.
type target struct {
	word string
	abs  string // without what follows ::, and without /...
	node string // what follows ::, with the colons
	all  bool   // it ended in /...
	dir  bool

	imported bool // it was an import path of Go, which means no package below it
}

// parseTargets finds what words name. Dotted says whether they may be names of Python.
func parseTargets(words []string, dotted bool) (targets []target, err error) {
	imports := slices.ContainsFunc(words, func(word string) bool { // as go list prints them
		t, err := parseTarget(word, false)
		return err == nil && t.imported
	})
	for _, word := range words {
		t, err := parseTarget(word, imports)
		leftOver := t.dir && strings.Contains(word, ".") && undotted(word) != word && !hasFiles(t.abs, ".py") // Twisted's tests make such directories
		if dotted && (err != nil || leftOver) {
			t, err = parseTarget(undotted(word), false)
		}
		if err != nil {
			return nil, err
		}
		if targets = append(targets, t); t.imported && t.all {
			for _, t.abs = range modulesBelow(t.abs, strings.TrimSuffix(word, "...")) {
				targets = append(targets, t)
			}
		}
	}
	return targets, nil
}

// parseTarget finds what a word names. Where that is both a file and an import path of Go, as with a program that was built
// here, it is the latter among other imports, and with /... .
func parseTarget(word string, imports bool) (t target, err error) {
	t = target{word: word}
	path, node, isNode := strings.Cut(word, "::")
	if isNode {
		t.node = "::" + node
	}
	if path, t.all = strings.CutSuffix(path, "/..."); path == "..." {
		path, t.all = ".", true
	}
	if t.abs, err = filepath.Abs(path); err != nil {
		return t, fmt.Errorf("find %s: %w", path, err)
	}
	info, err := os.Stat(t.abs)
	if err != nil || imports || t.all {
		if dir := packageDir(path); dir != "" {
			t.abs, t.dir, t.imported = dir, true, true
			return t, nil
		}
	}
	if err != nil && (strings.Contains(path, "...") || path == "work" && holds("go.work", "")) {
		return t, refuse("%s: of Go's patterns only DIRECTORY/... is known; $(go list %[1]s) names its packages", word)
	}
	if err != nil {
		return t, refuse("there is no test file %s: %v", word, err)
	}
	t.dir = info.IsDir()
	return t, nil
}

// undotted is the path for a name as unittest takes and prints it, such as tests.test_a.Class.test_b. Any other word stays.
func undotted(word string) string {
	names := strings.Split(word, ".")
	if strings.ContainsAny(word, "/:") || slices.Contains(names, "") || names[len(names)-1] == "py" {
		return word
	}
	for _, root := range []string{".", "src"} {
		for n := len(names); n > 0; n-- {
			at := filepath.Join(root, filepath.Join(names[:n]...))
			switch own := filepath.Join(at, "__init__.py"); {
			case holds(at+".py", ""):
				return strings.Join(append([]string{at + ".py"}, names[n:]...), "::")
			case n == len(names) && isDir(at):
				return at
			case n < len(names) && (holds(own, "def "+names[n]+"(") || holds(own, "class "+names[n]+"(")):
				return strings.Join(append([]string{own}, names[n:]...), "::")
			}
		}
	}
	return word
}
