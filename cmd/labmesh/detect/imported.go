package detect

import (
	"bytes"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
)

// importersMax is how many files and directories are looked at for what they import.
const importersMax = 5000

var (
	importLine = regexp.MustCompile(`^(?:from[ \t]+(\.*)([\w.]*)[ \t]+)?import[ \t]+(\([^)]*\)|[^\n#;]+)`)
	importWord = regexp.MustCompile(`[\w.]+(?:\s+as\s+\w+)?`)
	importCall = regexp.MustCompile(`\b(?:importorskip|import_module|__import__|patch)\(\s*["'](\w[\w.]*)["']`)
	pluginList = regexp.MustCompile(`^[^=\n]*=\s*(\[[^\]]*|\([^)]*|[^\n]*)`) // after the name of its variable
	quotedName = regexp.MustCompile(`["'](\w[\w.]*)["']`)
	quotedDir  = regexp.MustCompile(`["'](?:/?\.\.?/)*(\w[\w-]*)/?["']`)
)

// importsOf are the modules that the text of a Python file may import, by their whole names. A relative one counts from dir.
func importsOf(dir string, text []byte) (modules []string) {
	for rest := text; len(rest) > 0; _, rest, _ = bytes.Cut(rest, []byte("\n")) { // an expression over all the text takes ten times as long
		statement := bytes.TrimLeft(rest, " \t")
		if bytes.HasPrefix(statement, []byte("import")) || bytes.HasPrefix(statement, []byte("from")) {
			modules = append(modules, importsBy(dir, statement)...)
		}
	}
	for line := range linesWith(text, "importorskip(", "import_module(", "__import__(", "patch(") {
		for _, m := range importCall.FindAllStringSubmatch(line, -1) {
			modules = append(modules, m[1])
		}
	}
	if _, rest, has := bytes.Cut(text, []byte("pytest_plugins")); has {
		for _, m := range quotedName.FindAllSubmatch(pluginList.Find(rest), -1) {
			modules = append(modules, string(m[1]))
		}
	}
	return modules
}

// importsBy are the modules of the statement that a text begins with.
func importsBy(dir string, text []byte) (modules []string) {
	m := importLine.FindSubmatch(text)
	if m == nil {
		return nil
	}
	from := string(m[2])
	if dots := len(m[1]); dots > 0 {
		for range dots - 1 {
			dir = path.Dir(dir)
		}
		from = strings.Trim(strings.ReplaceAll(dir, "/", ".")+"."+from, ".")
	}
	for _, word := range importWord.FindAll(m[3], -1) {
		modules = append(modules, strings.TrimPrefix(from+"."+string(bytes.Fields(word)[0]), "."))
	}
	return modules
}

// importWalk finds what of a root some Python files import, and what that imports in turn.
type importWalk struct {
	root  string
	sent  []string        // the paths that go anyway, and then what was found
	known []string        // entries that go anyway, and are not read
	asked map[string]bool // modules
}

// importedBy lists the entries of root that are needed by the Python files at and below some paths, besides the known ones.
func importedBy(root string, paths []string, known ...string) []string {
	w, looked := importWalk{root: root, sent: slices.Clone(paths), known: known, asked: map[string]bool{}}, 0
	for _, dir := range filepath.SplitList(os.Getenv("PYTHONPATH")) {
		if abs, err := filepath.Abs(dir); err == nil && filepath.Dir(abs) == root && abs != root {
			w.addDir(filepath.Base(abs))
		}
	}
	for i := 0; i < len(w.sent); i++ {
		_ = fs.WalkDir(os.DirFS(root), w.sent[i], func(at string, d fs.DirEntry, err error) error { // what cannot be read imports nothing
			switch looked++; {
			case looked > importersMax:
				return fs.SkipAll
			case err == nil && d.IsDir() && strings.HasPrefix(d.Name(), "."):
				return fs.SkipDir
			case path.Ext(at) == ".py":
				w.read(at)
			}
			return nil
		})
	}
	return slices.Sorted(slices.Values(w.sent[len(paths):]))
}

// read adds what a file imports, and the directories that it adds to sys.path.
func (w *importWalk) read(file string) {
	text, dir := head(filepath.Join(w.root, file)), path.Dir(file)
	for line := range linesWith(text, "sys.path.") {
		for _, m := range quotedDir.FindAllStringSubmatch(line, -1) {
			w.addDir(m[1])
		}
	}
	top, _, deep := strings.Cut(dir, "/")
	if deep && !isFile(filepath.Join(w.root, top, "__init__.py")) {
		dir = path.Base(dir) // its relative imports are no reason to send all of top, which may hold other projects
	}
	for _, module := range importsOf(dir, text) {
		at := strings.ReplaceAll(module, ".", "/")
		if w.addModule("", at); !deep && dir != "." {
			w.addModule(dir+"/", at) // as from tests/ its helpers.py
		}
	}
}

// addModule adds the entry of the root that has a module, or one around it, by its path within a directory.
func (w *importWalk) addModule(within, module string) {
	for at := module; at != "." && !path.IsAbs(at) && !w.asked[within+at]; at = path.Dir(at) {
		w.asked[within+at] = true
		for _, file := range []string{within + at + ".py", within + at + "/__init__.py"} {
			if top, _, _ := strings.Cut(file, "/"); isFile(filepath.Join(w.root, file)) {
				w.add(top)
				return
			}
		}
	}
}

func (w *importWalk) addDir(name string) {
	if isDir(filepath.Join(w.root, name)) {
		w.add(name)
	}
}

func (w *importWalk) add(name string) {
	if !slices.Contains(w.sent, name) && !slices.Contains(w.known, name) {
		w.sent = append(w.sent, name)
	}
}
