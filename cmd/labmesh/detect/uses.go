package detect

import (
	"bytes"
	"iter"
	"maps"
	"os"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	suiterun "github.com/labmesh/labmesh/suite/run"
)

// Tests that miss something on a worker may skip themselves, or check an empty list. Their text tells much of what they would miss.

// pathsMax bounds how many strings are looked up as paths.
const pathsMax = 5000

var (
	ofTests       = regexp.MustCompile(`(?i)(test|spec|settings).*\.(py|go|[cm]?[jt]sx?|rb|php|rs|java|cc?|cpp|r|sh|bash)$|\.bats$`)
	surelyOfTests = regexp.MustCompile(`(^|[^a-z])(conf|unit)?(tests?|testing|testutils?|specs?)[^a-z]|Test|\.bats$`) // unlike inspect.py
	testFile      = regexp.MustCompile(`^test_.*\.py$|_test\.(py|go)$`)

	// pathConstant is a line that gives a path a name.
	pathConstant = regexp.MustCompile(`^(?:const |var )?(?:\w+ = ["']([\w.+@-]+/[\w.*/+@-]*)|\w*(?i:dir|folder|path) = ["']([\w-]+))["']`)
	// nearModule is one that JavaScript or Ruby imports by its path, perhaps without the extension.
	nearModule = regexp.MustCompile(`(?:(?:require\(|from )["'](\.\.?/[\w./-]+)|require_relative ["']([\w./-]+))["']`)
	// pathText is a string without blanks, or several that are joined as the parts of a path.
	pathText  = regexp.MustCompile(`["'][\w.*/+@-]+["'](?:\)?(?: ?/ ?|, )["'][\w.*/+@-]+["'])*`)
	pathJoint = regexp.MustCompile(`["'][^"']+["']`)
	// fileName is a string that has an extension or a directory. A bare *.txt may be of any directory.
	fileName = regexp.MustCompile(`^[\pL\pN_./][\pL\pM\pN_ ./*+@{}%-]*[./][\pL\pN_*{}%]+$`)
	// gap is where a format has a value put in.
	gap = regexp.MustCompile(`\{[^{}]*\}|%\d*[sdv]`)
	// pathSigns are in lines that look for files, and ownSigns in those that make their own.
	pathSigns = []string{"Path(", "path.", "open(", "Open(", "glob(", "Glob(", "listdir(", "scandir(", "isdir(", "isfile(", "walk(", "DirFS(", "Stat(", "ReadDir(", "ReadFile(", "exists", `/ "`, "/ '", "subprocess.", "Command(", "connect(", ".read"}
	ownSigns  = []string{"tmp", "temp_", "tempdir", "TempDir", `"w`, "'w", "write", "mkdir", "makedirs"}
)

// Use is something that a file asks for by name.
type Use struct{ Name, File string }

// Uses is what the tests of a project seem to ask for. Each thing is there once, and files are named from the root.
type Uses struct {
	Variables []Use
	Paths     []Use    // that are there, from the root; some may lead out of it
	Linked    []Use    // what links among tests of Python lead to, within the root
	Lists     []string // files of tests in Python that list a directory
	Modules   []string // of Python, that are imported and not of the project
	Programs  []string // that are looked for on PATH
	Git       string   // a file that asks for the repository; "" where none does
	Visible   bool     // they may pass over all files where a directory above the project is hidden

	// Starts are those programs, as they are spelled, by the file of Python tests or the Go package that names them.
	Starts map[string][]string
}

// reader gathers Uses.
type reader struct {
	Uses
	root string
	seen map[string]bool // patterns, and whether anything fits them; and variables, after a $
}

// Uses reads the tests of the project, and the sources that they may run.
func (p *Suite) Uses() Uses {
	r, loose := reader{root: p.Root, seen: map[string]bool{}}, reader{root: p.Root, seen: map[string]bool{}} // each has its own bound
	imports := modules{root: p.Root, named: map[string]bool{}, own: map[string]bool{}, programs: programs{map[string]bool{}, map[string][]string{}}}
	for file := range p.files() {
		switch {
		case !p.speaks(file):
		case ofTests.MatchString(file):
			text := head(filepath.Join(p.Root, file))
			imports.read(file, text)
			if r.test(file, text); surelyOfTests.MatchString(file) {
				loose.fileNames(file, text)
			}
			if path.Ext(file) == ".py" && hasSign(text, listSigns...) {
				r.Lists = append(r.Lists, file)
			}
		case p.Framework == suiterun.Go || path.Ext(file) == ".py" && isFile(filepath.Join(p.Root, path.Dir(file), "__init__.py")):
			text := head(filepath.Join(p.Root, file))
			imports.read(file, text)
			r.source(file, text, true)
		case path.Ext(file) == ".py":
			imports.loose = append(imports.loose, file)
		}
	}
	imports.follow(func(file string, text []byte) { r.source(file, text, true) })
	r.Modules = imports.foreign()
	r.Programs, r.Starts = slices.Sorted(maps.Keys(imports.programs.all)), imports.programs.by
	for _, script := range r.Paths {
		if ext := path.Ext(script.Name); filepath.IsLocal(script.Name) && (ext == ".sh" || ext == ".py" || ext == "") {
			r.source(script.Name, head(filepath.Join(p.Root, script.Name)), false)
		}
	}
	r.Paths = append(r.Paths, slices.DeleteFunc(loose.Paths, func(use Use) bool { return r.seen[use.Name] })...)
	if p.Framework == suiterun.Pytest || p.Framework == suiterun.Unittest {
		r.Linked = linkedFrom(p.Root, p.Paths)
	}
	return r.Uses
}

// speaks reports whether a file is in the language of the framework.
func (p *Suite) speaks(file string) bool {
	switch p.Framework {
	case suiterun.Go:
		return path.Ext(file) == ".go" && !goSkips.MatchString(file)
	case suiterun.Pytest, suiterun.Unittest:
		return path.Ext(file) == ".py" && !pythonSkips.MatchString(file)
	}
	return true
}

// files are those at the paths of the tests, and then the first of all that is sent, without the files of other tests.
func (p *Suite) files() iter.Seq[string] {
	tops := slices.Concat(p.Paths, p.Files, p.Sent())
	if len(p.Ship) == 0 {
		tops = append(tops, ".")
	}
	return func(yield func(string) bool) {
		seen := map[string]bool{}
		for i, top := range tops {
			top, _, _ = strings.Cut(top, "::")
			if top = filepath.Join(p.Root, strings.TrimSuffix(top, "...")); seen[top] {
				continue
			}
			for _, file := range append(slices.Collect(testFiles(top, testFilesLooked)), top) {
				rel, _ := filepath.Rel(p.Root, file) // it is below
				other := len(p.Paths) > 0 && i >= len(p.Paths) && testFile.MatchString(filepath.Base(file))
				if !seen[file] && !other && !yield(filepath.ToSlash(rel)) {
					return
				}
				seen[file] = true
			}
		}
	}
}

func (r *reader) test(file string, text []byte) {
	for line := range linesWith(text, pathSigns...) {
		if !strings.ContainsAny(line, `"'`) || makesOwn(line) {
			continue
		}
		for _, text := range pathText.FindAllString(line, -1) {
			r.parts(file, pathJoint.Split(text[1:len(text)-1], -1))
		}
	}
	for line := range linesWith(text, "require", "from '.", `from ".`) {
		if m := nearModule.FindStringSubmatch(line); m != nil {
			if at := path.Join(path.Dir(file), m[1]+m[2]); !r.glob(file, at) {
				r.glob(file, at+".*")
			}
		}
	}
	for line := range bytes.Lines(text) {
		if line[0] <= ' ' || !bytes.Contains(line, []byte(" = ")) {
			continue // the expression is much slower
		}
		if m := pathConstant.FindSubmatch(line); m != nil {
			r.look(file, string(m[1])+string(m[2]))
		}
	}
	r.source(file, text, !surelyOfTests.MatchString(file))
}

// fileNames takes the strings that name files, whichever function gets them. Of a pattern that reaches into directories it takes the one above these.
func (r *reader) fileNames(file string, text []byte) {
	for _, quote := range []string{`"`, "'"} {
		end := -1
		for word := range bytes.SplitSeq(text, []byte(quote)) {
			if end += len(word) + 1; len(word) > 255 || bytes.IndexByte(word, '.') < 0 && bytes.IndexByte(word, '/') < 0 || bytes.ContainsAny(word, "(),=\n") {
				continue // the expression is much slower
			}
			if len(r.seen) > pathsMax || !fileName.Match(word) || makesOwn(lineAround(text, end)) {
				continue
			}
			name := gap.ReplaceAllString(string(word), "*")
			if before, after, _ := strings.Cut(name, "*"); strings.Contains(after, "/") {
				name = path.Dir(before)
			}
			r.look(file, name)
		}
	}
}

// lineAround is the line at a place in a text, or the part of a long one that is close to it.
func lineAround(text []byte, at int) string {
	const near = 500
	before := text[max(at-near, 0):at]
	after, _, _ := bytes.Cut(text[at:min(at+near, len(text))], []byte("\n"))
	return string(before[bytes.LastIndexByte(before, '\n')+1:]) + string(after)
}

func makesOwn(line string) bool {
	return slices.ContainsFunc(ownSigns, func(sign string) bool { return strings.Contains(line, sign) })
}

// source reads a file that tests may run.
func (r *reader) source(file string, text []byte, underTest bool) {
	for _, name := range variablesIn(text) {
		if !r.seen["$"+name] && (!underTest || !ofDesk.MatchString(name)) {
			r.seen["$"+name], r.Variables = true, append(r.Variables, Use{name, file})
		}
	}
	if hasSign(text, "load_dotenv(", "godotenv.Load(") {
		r.look(file, ".env")
	}
	for line := range linesWith(text, "//go:embed ") {
		for _, pattern := range strings.Fields(line)[1:] {
			r.glob(file, path.Join(path.Dir(file), strings.TrimPrefix(strings.Trim(pattern, "\"`"), "all:")))
		}
	}
	if ext := path.Ext(file); !r.Visible && (ext == ".py" || ext == ".go" && !underTest) { // it costs Go its cache
		r.Visible = skipsHidden(text)
	}
	if r.Git == "" && asksGit(text, underTest) {
		r.Git = file
	}
}

// parts takes strings that follow one another: as one path, or else as the words of a command.
func (r *reader) parts(file string, parts []string) {
	r.look(file, path.Join(parts...))
	for _, part := range parts {
		if len(parts) > 1 && strings.ContainsAny(part, "./") {
			r.look(file, part)
		}
	}
}

// look looks for a path beside a file, and from each directory above it.
func (r *reader) look(file, name string) {
	if path.IsAbs(name) || strings.Trim(name, "./*") == "" {
		return
	}
	for dir := path.Dir(file); !r.glob(file, path.Join(dir, name)) && dir != "." && name[0] != '*'; dir = path.Dir(dir) {
	}
}

// glob takes the paths that fit a pattern, and reports whether there are any.
func (r *reader) glob(file, pattern string) bool {
	if found, known := r.seen[pattern]; known || len(r.seen) > pathsMax {
		return found
	}
	var names []string
	if dir, last := path.Split(pattern); strings.Contains(last, "*") {
		entries, _ := os.ReadDir(filepath.Join(r.root, dir)) // what cannot be read has none
		for _, e := range entries {
			if fits, _ := path.Match(last, e.Name()); fits {
				names = append(names, dir+e.Name())
			}
		}
	} else if _, err := os.Stat(filepath.Join(r.root, pattern)); err == nil {
		names = append(names, pattern)
	}
	for _, name := range names[:min(len(names), pathsMax)] {
		r.Paths = append(r.Paths, Use{name, file})
	}
	r.seen[pattern] = len(names) > 0
	return len(names) > 0
}
