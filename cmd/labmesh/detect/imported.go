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
	importLine = regexp.MustCompile(`(?m)^[ \t]*(?:lazy[ \t]+)?import[ \t]+([^\n#;]+)`)
	fromLine   = regexp.MustCompile(`(?m)^[ \t]*(?:lazy[ \t]+)?from[ \t]+(\.*)([\w.]*)[ \t]+import[ \t]+(\([^)]*\)|[^\n#;]+)`)
	importWord = regexp.MustCompile(`[\w.]+(?:\s+as\s+\w+)?`)
)

// importsOf are the modules that the text of a Python file may import, by their whole names. A relative one counts from dir.
func importsOf(dir string, text []byte) (modules []string) {
	for _, m := range importLine.FindAllSubmatch(text, -1) {
		for _, word := range importWord.FindAll(m[1], -1) {
			modules = append(modules, string(bytes.Fields(word)[0]))
		}
	}
	for _, m := range fromLine.FindAllSubmatch(text, -1) {
		from := string(m[2])
		if dots := len(m[1]); dots > 0 {
			at := dir
			for range dots - 1 {
				at = path.Dir(at)
			}
			from = strings.Trim(strings.ReplaceAll(at, "/", ".")+"."+from, ".")
		}
		for _, word := range importWord.FindAll(m[3], -1) {
			modules = append(modules, strings.TrimPrefix(from+"."+string(bytes.Fields(word)[0]), "."))
		}
	}
	return modules
}

// soughtBy are the modules that a file imports, as [Suite.holderOf] takes them.
func (p *Suite) soughtBy(file string) (modules []string) {
	dir := path.Dir(file)
	top, _, deep := strings.Cut(dir, "/")
	if deep && !isFile(filepath.Join(p.Root, top, "__init__.py")) {
		dir = path.Base(dir) // its relative imports are no reason to send all of top, which may hold other projects
	}
	for _, module := range importsOf(dir, head(filepath.Join(p.Root, file))) {
		if modules = append(modules, module); !deep && dir != "." { // as from tests/ its helpers.py
			modules = append(modules, dir+"/"+module)
		}
	}
	return modules
}

// importedAround lists what of the root the Python files that are sent import, and what that imports in turn.
func (p *Suite) importedAround() (names []string) {
	root, open, looked := os.DirFS(p.Root), slices.Clone(p.Ship), 0
	asked := map[string]bool{}
	take := func(file string) {
		for _, module := range p.soughtBy(file) {
			if asked[module] {
				continue
			}
			asked[module] = true
			if name := p.holderOf(module); name != "" && !slices.Contains(names, name) && !slices.Contains(p.Ship, name) {
				names, open = append(names, name), append(open, name)
			}
		}
	}
	for ; len(open) > 0; open = open[1:] {
		_ = fs.WalkDir(root, open[0], func(at string, d fs.DirEntry, err error) error { // what cannot be read imports nothing
			switch looked++; {
			case looked > importersMax:
				return fs.SkipAll
			case err == nil && d.IsDir() && strings.HasPrefix(d.Name(), "."):
				return fs.SkipDir
			case path.Ext(at) == ".py":
				take(at)
			}
			return nil
		})
	}
	slices.Sort(names)
	return names
}

// holderOf is the entry of the root that is a module, or has it or one around it; "" where there is none. One that begins with a
// directory and a slash is looked for in there.
func (p *Suite) holderOf(module string) string {
	dir, module := path.Split(module)
	for at := strings.ReplaceAll(module, ".", "/"); at != "." && at != "/"; at = path.Dir(at) {
		for _, file := range []string{dir + at + ".py", dir + at + "/__init__.py"} {
			if top, _, _ := strings.Cut(file, "/"); isFile(filepath.Join(p.Root, file)) {
				return top
			}
		}
	}
	return ""
}
