package suite

import (
	"cmp"
	"maps"
	"os"
	"path"
	"regexp"
	"slices"
	"strings"
)

// Tests of several files pass things on by a fixture of the session, by pytest's own module, or by a module that lies beside them.
// A wrong yes would have one interpreter run many files, so a later test must name the very key that an earlier one has set.

var (
	// pyStores has a variable, and the attribute or key that is assigned, or else the attribute that grows.
	pyStores = regexp.MustCompile(`^(\w+)(?:(?:\.\w+)?(?:\.(\w+)|\[["'](\w+)["']\]) ?=[^=]|(?:\.(\w+)|\[["'](\w+)["']\])\.(?:append|add)\()`)
	pyPlace  = regexp.MustCompile(`mark\.(?:order\((?:index=)?|run\(order=)(\d+)`)
	pyImport = regexp.MustCompile(`(?m)^(?:from ([\w.]+) )?import ([\w, ]+)`)
)

// pyKey is an attribute or an item of a variable.
type pyKey struct{ variable, key string }

// pyAcross follows such keys through the files of a suite, in their order.
type pyAcross struct {
	root   *os.Root
	left   []pyLeft
	leads  map[string]string // of each file in a chain, the first of that
	places map[string]string // the numbers of pytest-order, and a file that has each
	apart  bool              // several files have one number
}

// pyLeft is a key that a test of a file leaves behind.
type pyLeft struct {
	pyKey
	file string
}

func (a *pyAcross) add(name, text string, file *pyFile) {
	for _, m := range pyPlace.FindAllStringSubmatch(text, -1) {
		a.apart = a.apart || cmp.Or(a.places[m[1]], name) != name
		a.places[m[1]] = name
	}
	own := map[pyKey]bool{} // that the file has set so far, or may set before any test
	var tests []*pyFunction
	for _, f := range file.functions {
		if strings.HasPrefix(f.name, "test") {
			tests = append(tests, f)
			continue
		}
		for _, key := range f.stores() {
			own[key] = true
		}
	}
	for _, test := range tests {
		stored := test.stores()
		for _, left := range a.left {
			if (left.file == name || !own[left.pyKey]) && !slices.Contains(stored, left.pyKey) && slices.ContainsFunc(test.lines, left.readIn) && a.shares(name, text, left.variable, test) {
				a.join(left.file, name)
			}
		}
		for i, key := range stored {
			setBack := slices.Contains(stored[i+1:], key)
			if !own[key] && !setBack && len(a.left) < pyLeftMax && a.shares(name, text, key.variable, test) && !slices.ContainsFunc(test.lines, pyRemoves.MatchString) {
				a.left = append(a.left, pyLeft{key, name})
			}
			own[key] = true
		}
	}
}

// stores are the keys that a function sets.
func (f *pyFunction) stores() (keys []pyKey) {
	for i, line := range f.lines {
		if word, rest := firstWord(line); word == "self" || rest == "" || rest[0] != '.' && rest[0] != '[' {
			continue // the pattern takes long
		}
		if m := pyStores.FindStringSubmatch(line); m != nil && (i == 0 || !pyRaises.MatchString(f.lines[i-1])) {
			keys = append(keys, pyKey{m[1], strings.Join(m[2:], "")})
		}
	}
	return keys
}

func (k pyKey) readIn(line string) bool {
	return pyNames(line, k.variable) && (pyNames(line, "."+k.key) || strings.Contains(line, `"`+k.key+`"`) || strings.Contains(line, "'"+k.key+"'"))
}

// shares reports whether a variable of a test is the same in other files.
func (a *pyAcross) shares(name, text, variable string, test *pyFunction) bool {
	switch {
	case variable == "pytest":
		return true
	case test.takes(variable):
		return a.ofSession(path.Dir(name), variable) && !strings.Contains(text, "def "+variable+"(")
	case test.assigns(variable):
		return false
	}
	for line := range strings.Lines(text) {
		if !strings.Contains(line, "import ") || !pyNames(line, variable) {
			continue
		}
		if m := pyImport.FindStringSubmatch(line); m != nil {
			return a.beside(name, variable) || a.beside(name, m[1][strings.LastIndexByte(m[1], '.')+1:])
		}
	}
	return false
}

// beside reports whether a module lies in the directory of a file.
func (a *pyAcross) beside(file, module string) bool {
	_, err := a.root.Stat(path.Join(path.Dir(file), module+".py"))
	return err == nil
}

// ofSession reports whether the closest fixture of a name in a conftest.py outlives a file.
func (a *pyAcross) ofSession(dir, fixture string) bool {
	text := pySource(a.root, path.Join(dir, "conftest.py"))
	if before, _, has := strings.Cut(text, "def "+fixture+"("); has {
		decorator := before[strings.LastIndexByte(before, '@')+1:]
		return strings.Contains(decorator, "session") || strings.Contains(decorator, "package")
	}
	return path.Dir(dir) != dir && a.ofSession(path.Dir(dir), fixture)
}

// joinNumbered chains files whose tests are numbered through, as the steps of one story.
func (a *pyAcross) joinNumbered(list []collected) {
	files := slices.Compact(slices.Sorted(maps.Values(a.places)))
	if a.apart || len(a.places) < stepsLeast || len(files) < 2 {
		return
	}
	first := list[slices.IndexFunc(list, func(one collected) bool { return slices.Contains(files, one.File) })].File
	for _, file := range files {
		a.join(first, file)
	}
}

// join makes one chain of those that two files are in.
func (a *pyAcross) join(earlier, later string) {
	lead, other := cmp.Or(a.leads[earlier], earlier), a.leads[later]
	for file, of := range a.leads {
		if of == other {
			a.leads[file] = lead
		}
	}
	a.leads[earlier], a.leads[later] = lead, lead
}
