package detect

import (
	"maps"
	"path"
	"path/filepath"
	"slices"
	"strings"
)

// A project may do without a module that a worker lacks: its tests skip themselves there, or never come to a fault. So it matters which
// of the thousands of modules on the workers it imports.

// Limits on what a suite is told of them.
const (
	modulesMax    = 500
	moduleNameMax = 40 // bytes
)

// importers take the name of a module as a string.
var importers = []string{"importorskip(", "import_module(", "__import__(", "find_spec(", "import_optional_dependency("}

// modules gathers the top-level modules that the Python files of a project import, and the programs that it starts.
type modules struct {
	root  string
	named map[string]bool
	own   map[string]bool
	loose []string // files outside of packages: they count once another imports them

	programs programs
}

// read takes in a test, or a file of a package.
func (m *modules) read(file string, text []byte) {
	m.programs.read(file, text)
	if path.Ext(file) != ".py" {
		return
	}
	if dir, name := path.Split(file); name == "__init__.py" && !isFile(filepath.Join(m.root, dir, "..", name)) {
		m.own[path.Base(dir)] = true
	} else if dir == "" || dir == "src/" {
		m.own[strings.TrimSuffix(name, ".py")] = true
	}
	for line := range linesWith(text, "import", "find_spec(") {
		for _, name := range importedIn(line) {
			if name, _, _ = strings.Cut(name, "."); name != "" && len(name) <= moduleNameMax {
				m.named[name] = true
			}
		}
	}
}

// importedIn are the modules that a line imports. It is for each line of a large project, for which [importsOf] takes too long.
func importedIn(line string) (names []string) {
	line, _, _ = strings.Cut(line, "#")
	for _, call := range importers {
		if _, rest, _ := strings.Cut(line, call); strings.HasPrefix(rest, `"`) || strings.HasPrefix(rest, "'") {
			name, _, _ := strings.Cut(rest[1:], rest[:1])
			return []string{name}
		}
	}
	line, _, _ = strings.Cut(line[strings.IndexByte(line, ':')+1:], ";") // as after try:
	switch words := strings.Fields(strings.ReplaceAll(line, ",", " , ")); {
	case len(words) > 2 && words[0] == "from" && words[2] == "import":
		return words[1:2]
	case len(words) > 1 && words[0] == "import":
		for at, word := range words[1:] {
			if at == 0 || words[at] == "," {
				names = append(names, word)
			}
		}
	}
	return names
}

// follow takes in the loose files that others import, and hands each to visit.
func (m *modules) follow(visit func(file string, text []byte)) {
	for before := -1; before != len(m.loose); {
		before = len(m.loose)
		m.loose = slices.DeleteFunc(m.loose, func(file string) bool {
			top, _, _ := strings.Cut(file, "/")
			imported := m.named[top] || m.named[strings.TrimSuffix(path.Base(file), ".py")]
			if imported {
				text := head(filepath.Join(m.root, file))
				m.read(file, text)
				visit(file, text)
			}
			return imported
		})
	}
}

// foreign are those that are not of the project, in small letters.
func (m *modules) foreign() (names []string) {
	for _, name := range slices.Sorted(maps.Keys(m.named)) {
		if !m.own[name] && len(names) < modulesMax {
			names = append(names, strings.ToLower(name))
		}
	}
	return names
}
