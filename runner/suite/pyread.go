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

// Python files are read by their lines and indentation. That is enough for guesses, and much faster than to parse them.

// Bytes that are looked at.
const (
	pySourceMax    = 2 << 20
	pySignatureMax = 4 << 10
)

var (
	pyShared = regexp.MustCompile(`fixture\([^)]*scope ?= ?["'](class|module|package|session)[^)]*\)\s+(?:async )?def (\w+)\(`)
	pyParam  = regexp.MustCompile(`[(,] *(\w+)(=?)`)
	// pySkipsIf has a condition that is a string. Pytest evaluates that when the test begins.
	pySkipsIf = regexp.MustCompile(`skipif\((?:"([^"]+)"|'([^']+)')`)
)

// pyFunction is a function or method, with the lines of its body.
type pyFunction struct {
	name      string
	signature string // from its name on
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
	handed    *pyHanded              // see [pyFile.asHanded]
	near      []string               // see [pyNear]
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
	return string(PlainImports(text))
}

// readPython reads the text of a file, whose tests may share fixtures of other files.
func readPython(text string, fixtures []string) *pyFile {
	file := &pyFile{helpers: map[string]*pyFunction{}, shared: map[string]bool{}, lasts: map[string]bool{"pytest": true}, suites: map[string]bool{"self.__class__": true, "type(self)": true}}
	for _, name := range slices.Concat(fixtures, sharedFixtures(text)) {
		file.lasts[name], file.shared[name] = true, true
	}
	var open *pyFunction
	depth, class, mark, quotes := 0, "", "", 0
	heading := false // the parameters of open go on
	for whole := range strings.Lines(text) {
		line, quoted := strings.TrimSpace(whole), quotes%2 == 1
		if heading {
			heading = open.goesOn(line)
			continue
		}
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
			if m := pySkipsIf.FindStringSubmatch(mark); m != nil {
				open.lines = append(open.lines, "if "+m[1]+m[2]+": skip()")
			}
			mark = ""
			heading = quotes%2 == 0 && (strings.HasSuffix(line, "(") || strings.HasSuffix(line, ","))
			if _, again := file.helpers[name]; again {
				file.helpers[name] = nil
			} else if !strings.HasPrefix(name, "test") {
				file.helpers[name] = open
			}
			file.functions = append(file.functions, open)
			file.lasts[name] = file.lasts[name] || indent == 0 && strings.HasPrefix(name, "test") // it may have attributes
			file.suites[class] = file.suites[class] || indent > 0 && strings.HasPrefix(name, "test")
		case strings.HasPrefix(line, "@") && strings.Contains(line, "skipif("):
			mark = line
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

// goesOn adds a line to the signature, and reports whether there is more of that.
func (f *pyFunction) goesOn(line string) bool {
	line, _, _ = strings.Cut(line, "  #")
	f.signature += " " + line
	return len(f.signature) < pySignatureMax && !strings.HasSuffix(line, ":") && !strings.HasPrefix(line, ")") && !strings.Contains(line, "): ")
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
		names = append(names, m[2])
	}
	return names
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
