package suite

import (
	"io"
	"os"
	"path"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"unicode"
)

// Tests are chained where one reads what an earlier one has left in a variable. Apart they fail, or skip themselves and hide a failure.
// It is a guess from the text: what a test does by way of the code under test is not seen.

const (
	pySourceMax = 2 << 20 // bytes of a file that are looked at
	pyLeftMax   = 100     // variables of a file that are followed
)

var (
	pyOrders = regexp.MustCompile(`mark\.(incremental\b|dependency\([^)]*depends|depends\(|order\(|run\((order|after))`)
	pyShared = regexp.MustCompile(`fixture\([^)]*scope ?= ?["'](?:class|module|package|session)[^)]*\)\s+def (\w+)\(`)
	pyRaises = regexp.MustCompile(`^with [\w.]*[rR]aises\w*\(.*:$`) // what follows is to fail
	pyParam  = regexp.MustCompile(`[(,] *(\w+)(=?)`)
	// pySets has a variable, its attribute if any, and what is done with that.
	pySets = regexp.MustCompile(`^(self\.__class__|type\(self\)|\w+)(\.\w+)?( ?\+?=[^=]|\[.+?\] ?\+?=[^=]|(?:\[.+?\])?\.(?:append|add|extend|update|remove|discard)\()`)
	// pyKeeps has the same of a call that changes it and gives a value, which may be anywhere in a line.
	pyKeeps = regexp.MustCompile(`(self\.__class__|type\(self\)|\w+)(\.\w+)?(\.setdefault\(|\.pop(?:left\(|\(0?)\))`)
)

// pyFunction is a function or method, with the lines of its body.
type pyFunction struct {
	name      string
	signature string // its first line
	lines     []string
	sets      map[string]bool // see [pyFile.setsOnce]
	assigned  map[string]bool // see [pyFunction.assigns]
}

// pyFile is what a Python file defines.
type pyFile struct {
	functions []*pyFunction
	outer     []string               // the lines outside of them
	helpers   map[string]*pyFunction // those that are no tests; nil where several have the name
	lasts     map[string]bool        // variables that outlive a test: NAME, and .NAME of a class
	shared    map[string]bool        // those of them that are fixtures
	suites    map[string]bool        // what classes of tests are called
}

// chainedFiles notes on the cases of a list, whose files are below root, where they are chained, and where their names are steady.
func chainedFiles(root string, list []collected) []collected {
	dir, err := os.OpenRoot(root)
	if err != nil {
		return list
	}
	defer dir.Close()
	chained, shared, numbered := map[string]bool{}, map[string][]string{}, numberedFiles(list)
	steady, modules, runs := map[string]bool{}, pyModules{dir, map[string]pyModule{}, map[string]*pyFile{}}, runsOf(list)
	across := pyAcross{root: dir, leads: map[string]string{}, places: map[string]string{}}
	for _, one := range list {
		if _, known := chained[one.File]; !known && strings.HasSuffix(one.File, ".py") {
			text := pySource(dir, one.File)
			file := readPython(text, fixturesIn(dir, path.Dir(one.File), shared))
			chained[one.File] = file.chained(text) || modules.chains(one.File, file, runs[one.File]) || numbered[one.File] && modules.byChance(one.File, file)
			steady[one.File] = !modules.draws(one.File, file)
			across.add(one.File, text, file)
		}
	}
	across.joinNumbered(list)
	for i, one := range list {
		list[i].Joins, list[i].Steady = across.leads[one.File], steady[one.File]
		list[i].Chained = chained[one.File] || list[i].Joins != ""
	}
	return list
}

// fixturesIn are the fixtures that tests share by the conftest.py of a directory, and those above it. Known has those of other directories.
func fixturesIn(root *os.Root, dir string, known map[string][]string) []string {
	names, is := known[dir]
	if is {
		return names
	}
	if names = sharedFixtures(pySource(root, path.Join(dir, "conftest.py"))); path.Dir(dir) != dir {
		names = append(names, fixturesIn(root, path.Dir(dir), known)...)
	}
	known[dir] = names
	return names
}

func sharedFixtures(text string) (names []string) {
	for _, m := range pyShared.FindAllStringSubmatch(text, -1) {
		names = append(names, m[1])
	}
	return names
}

// pySource is as much of a file as can be read.
func pySource(dir *os.Root, name string) string {
	f, err := dir.OpenFile(name, os.O_RDONLY|syscall.O_NONBLOCK, 0)
	if err != nil {
		return ""
	}
	defer f.Close()
	if info, err := f.Stat(); err != nil || !info.Mode().IsRegular() {
		return ""
	}
	text, _ := io.ReadAll(io.LimitReader(f, pySourceMax))
	return string(text)
}

// chained reports whether some tests in the text of the file are chained, or marks put them in an order.
func (p *pyFile) chained(text string) bool {
	if pyOrders.MatchString(text) {
		return true
	}
	var tests []*pyFunction
	var names []string
	for _, f := range p.functions {
		if !strings.HasPrefix(f.name, "test") {
			continue
		}
		if skipsForEarlier(strings.Join(f.lines, "\n"), names) {
			return true
		}
		tests, names = append(tests, f), append(names, f.name)
	}
	return areSteps(names) || slices.ContainsFunc(p.functions, (*pyFunction).setsAndSkips) || slices.ContainsFunc(p.functions, p.clearsAfterTests) ||
		p.passesVariables(tests, p.helpersOf) || p.passesByName(tests) ||
		slices.ContainsFunc(p.functions, p.helperKeeps) && p.passesVariables(tests, p.withFixtures)
}

func (p *pyFile) helperKeeps(f *pyFunction) bool {
	return p.helpers[f.name] == f && len(p.keptBy(f)) > 0
}

// passesVariables reports whether a test needs a variable that an earlier one has set. What its helpers set it does not need, so
// tests are looked at with and without their fixtures.
func (p *pyFile) passesVariables(tests []*pyFunction, helpersOf func(*pyFunction) []*pyFunction) bool {
	var left []string
	seen := map[string]bool{}
	for _, test := range tests {
		helpers := helpersOf(test)
		if slices.ContainsFunc(left, func(name string) bool { return p.needs(test, helpers, name) }) {
			return true
		}
		for _, f := range append(helpers, test) {
			for name, stays := range p.setsOnce(f) {
				if !stays || seen[name] || len(seen) == pyLeftMax {
					continue
				}
				if seen[name] = true; !p.resets(name) {
					left = append(left, name)
				}
			}
		}
	}
	return false
}

// readPython reads the text of a file, whose tests may share fixtures of other files.
func readPython(text string, fixtures []string) *pyFile {
	file := &pyFile{helpers: map[string]*pyFunction{}, shared: map[string]bool{}, lasts: map[string]bool{"pytest": true}, suites: map[string]bool{"self.__class__": true, "type(self)": true}}
	for _, name := range slices.Concat(fixtures, sharedFixtures(text)) {
		file.lasts[name], file.shared[name] = true, true
	}
	var open *pyFunction
	depth, class, quotes := 0, "", 0
	for whole := range strings.Lines(text) {
		line, quoted := strings.TrimSpace(whole), quotes%2 == 1
		if quotes += strings.Count(line, `"""`) + strings.Count(line, "'''"); quoted || line == "" || line[0] == '#' || line[0] == ')' {
			continue
		}
		indent := strings.IndexByte(whole, line[0])
		if open != nil && indent > depth {
			open.lines = append(open.lines, line)
			if own, is := strings.CutPrefix(strings.TrimPrefix(line, "request."), "cls."); is {
				name, _ := firstWord(own)
				file.lasts["."+name] = true
			}
			continue
		}
		word, rest := firstWord(strings.TrimPrefix(line, "async "))
		if open = nil; word != "def" {
			file.outer = append(file.outer, line)
		}
		switch {
		case word == "def":
			name, _ := firstWord(rest)
			signature, body, _ := strings.Cut(rest, "): ")
			open, depth = &pyFunction{name: name, signature: signature, lines: []string{body}}, indent
			if _, again := file.helpers[name]; again {
				file.helpers[name] = nil
			} else if !strings.HasPrefix(name, "test") {
				file.helpers[name] = open
			}
			file.functions = append(file.functions, open)
			file.lasts[name] = file.lasts[name] || indent == 0 && strings.HasPrefix(name, "test") // it may have attributes
			file.suites[class] = file.suites[class] || indent > 0 && strings.HasPrefix(name, "test")
		case word == "class":
			class, _ = firstWord(rest)
			file.lasts[class] = true
		case strings.HasPrefix(rest, "=") || strings.HasPrefix(rest, ": "):
			if indent > 0 {
				word = "." + word
			}
			file.lasts[word] = true
		case indent == 0 && strings.HasPrefix(rest, ","):
			for _, name := range pyTargets(line) {
				file.lasts[name] = true
			}
		}
	}
	return file
}

// sets are the variables that a function changes, and whether that lasts: what is assigned twice counts as set back.
func (p *pyFile) sets(f *pyFunction) map[string]bool {
	sets, inner := map[string]bool{}, false // self is of a class within the function
	for i, line := range f.lines {
		pattern, line := pySets, pyStatement(line)
		if containsAny(line, ".setdefault(", ".pop") && pyKeeps.MatchString(line) {
			pattern, line = pyKeeps, pyKeeps.FindString(line)
		}
		word, rest := firstWord(line)
		inner = inner || word == "class" && !f.takes("self")
		if !p.lasts[word] && word != "global" && (inner || word != "self" && word != "type") || strings.HasPrefix(rest, ".assert") {
			continue // the pattern takes long
		}
		if p.lasts[word] && !p.shared[word] && f.takes(word) || i > 0 && pyRaises.MatchString(f.lines[i-1]) {
			continue
		}
		m := pattern.FindStringSubmatch(line)
		switch {
		case word == "global":
			for _, name := range strings.FieldsFunc(rest, isNoWord) {
				if f.assigns(name) {
					sets[name] = !f.restores(name)
				}
			}
		case m != nil && (m[3][0] == '[' || m[3][0] == '.'):
			if name := p.variable(m[1], m[2]); name != "" && !f.assigns(m[1]) {
				sets[name] = !f.assigns(m[1] + m[2])
			}
		case m != nil && m[2] != "" && m[1] != "self" && !f.assigns(m[1]):
			if name := p.variable(m[1], m[2]); name != "" {
				_, again := sets[name]
				sets[name] = !again
			}
		}
	}
	return sets
}

// pyStatement is a line without a condition before it, and with one name for the class of a test.
func pyStatement(line string) string {
	if strings.HasPrefix(line, "if ") || strings.HasPrefix(line, "else: ") {
		if _, then, has := strings.Cut(line, ": "); has && !strings.HasSuffix(line, ":") {
			line = then
		}
	}
	if attribute, is := strings.CutPrefix(line, "request.cls."); is {
		return "self.__class__." + attribute
	}
	return line
}

// variable is what other tests call a variable or its attribute; "" for one that ends with its test.
func (p *pyFile) variable(name, attribute string) string {
	switch {
	case p.suites[name], name == "self" && p.lasts[attribute]:
		return attribute
	case p.lasts[name]:
		return name + attribute
	}
	return ""
}

// resets reports whether a variable is emptied anywhere, or set around each test.
func (p *pyFile) resets(name string) bool {
	return slices.ContainsFunc(p.functions, func(f *pyFunction) bool {
		around := slices.Contains([]string{"setUp", "tearDown", "setup_method", "teardown_method", "setup_function", "teardown_function"}, f.name)
		return slices.ContainsFunc(f.lines, func(line string) bool {
			_, rest, has := strings.Cut(line, name)
			return has && (around && strings.HasPrefix(rest, " = ") || rest == ".clear()" || strings.HasPrefix(rest, "[:]") || strings.HasPrefix(line, "del "))
		})
	})
}

// takes reports whether a function has a parameter of a name, without a default: that hides a variable of the module.
func (f *pyFunction) takes(name string) bool {
	return slices.ContainsFunc(pyParam.FindAllStringSubmatch(f.signature, -1), func(m []string) bool { return m[1] == name && m[2] == "" })
}

// assigns reads the lines once: it is asked for each of them, and a generated test has thousands.
func (f *pyFunction) assigns(name string) bool {
	if f.assigned == nil {
		f.assigned = map[string]bool{}
		for _, line := range f.lines {
			for _, target := range pyTargets(line) {
				f.assigned[target] = true
			}
		}
	}
	return f.assigned[name]
}

// restores reports whether a function keeps the value of a variable by another name, and sets it from there in the end.
func (f *pyFunction) restores(name string) bool {
	for _, line := range slices.Backward(f.lines) {
		if pyAssigns(line, name) {
			kept, is := strings.CutPrefix(line, name+" = ")
			return is && slices.Contains(f.lines, kept+" = "+name)
		}
	}
	return false
}

func pyAssigns(line, name string) bool { return slices.Contains(pyTargets(line), name) }

// pyTargets are what a line assigns to.
func pyTargets(line string) []string {
	if rest, is := strings.CutPrefix(line, "class "); is {
		class, _ := firstWord(rest)
		return []string{class}
	}
	targets, _, is := strings.Cut(line, "=")
	if !is || strings.Contains(targets, "(") {
		return nil
	}
	return strings.Split(strings.Trim(strings.ReplaceAll(targets, " ", ""), "+"), ",")
}

// reads reports whether a function names a variable before it has changed that, or made its own of that name.
func (f *pyFunction) reads(name string) bool {
	for _, line := range f.lines {
		if pyNames(line, name) && !strings.HasPrefix(line, "global ") {
			return !pyAssigns(line, name) && pyNames(line[max(len(pySets.FindString(line))-1, 0):], name)
		}
	}
	return false
}

func pyNames(line, name string) bool {
	for {
		before, after, has := strings.Cut(line, name)
		if !has || name == "" { // as of a def without one, in a string
			return false
		}
		begins := name[0] == '.' || before == "" || isNoWord(rune(before[len(before)-1])) && !strings.HasSuffix(before, ".")
		if line = after; begins && (after == "" || isNoWord(rune(after[0]))) {
			return true
		}
	}
}

// firstWord is the name that a line begins with, and what follows the blanks after it.
func firstWord(line string) (word, rest string) {
	end := strings.IndexFunc(line, isNoWord)
	if end < 0 {
		return line, ""
	}
	return line[:end], strings.TrimLeft(line[end:], " ")
}

func isNoWord(r rune) bool { return r != '_' && !unicode.IsLetter(r) && !unicode.IsDigit(r) }
