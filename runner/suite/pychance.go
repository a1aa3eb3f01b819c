package suite

import (
	"os"
	"path"
	"regexp"
	"slices"
	"strings"

	"github.com/labmesh/labmesh/runner/suite/handed"
)

// pytest numbers the parameters that have no name. Where chance orders them, a number means another case in each interpreter: only
// one that runs them all runs each once. So such a file counts as a chain.

var (
	pyChance = regexp.MustCompile(`shuffle\(|\b(list|tuple|enumerate)\((frozen)?set\(|\blist\(\{[^:]*\}\)|params=((frozen)?set\(|\{)| in set\(`)
	pyFirst  = regexp.MustCompile(`[a-zA-Z_]0(-|$)`) // among the parameters of an id
	pyDraws  = regexp.MustCompile(`(\b|_)u?rand|time\w*\(\)|\b(hash|id)\(`)
)

// numberedFiles are those with tests that seem numbered.
func numberedFiles(list []collected) map[string]bool {
	files := map[string]bool{}
	for _, one := range list {
		if !files[one.File] && (strings.HasSuffix(one.Name, "_0") || strings.Contains(one.Params, "0") && pyFirst.MatchString(one.Params)) {
			files[one.File] = true
		}
	}
	return files
}

func pyShuffles(text string) bool { return strings.Contains(text, "shuffle(") }

// pyByChance reports whether a line shuffles a list, or makes one of a set.
func pyByChance(line string) bool {
	return containsAny(line, "shuffle(", "set(", "list({", "params={") && pyChance.MatchString(line) && !strings.Contains(line, "sorted(")
}

// pyDrawsIn reports whether a line seems to ask for a number that each interpreter has anew.
func pyDrawsIn(line string) bool {
	return containsAny(line, "Rand", "rng", "choice(", "choices(", "uuid", "secrets.", "Faker", "fake.", "faker.", "now(", "perf_counter", "monotonic", "getpid", "_port(", "getsockname") ||
		containsAny(line, "rand", "time", "hash(", "id(") && pyDraws.MatchString(line)
}

// containsAny is many times faster than a pattern with alternatives. All interpreters but one wait until the files of a suite have been read.
func containsAny(line string, signs ...string) bool {
	return slices.ContainsFunc(signs, func(sign string) bool { return strings.Contains(line, sign) })
}

// draws reports whether the file seems to ask for such a number while its tests are collected.
func (p *pyFile) draws() bool {
	return p.collects(p, func(line string) bool { return !pyImports(line) && pyDrawsIn(line) })
}

// collects reports whether one of the lines that seem to run while the tests of a file are collected is such.
func (p *pyFile) collects(tests *pyFile, such func(line string) bool) bool {
	return slices.ContainsFunc(p.outer, such) || slices.ContainsFunc(p.functions, func(f *pyFunction) bool {
		calls := func(line string) bool {
			return !pyImports(line) && (pyNames(line, f.name) || p != tests && strings.Contains(line, "."+f.name+"("))
		}
		return !strings.HasPrefix(f.name, "test") && slices.ContainsFunc(f.lines, such) &&
			(f.name == "pytest_generate_tests" || slices.ContainsFunc(p.outer, calls) || slices.ContainsFunc(tests.outer, calls))
	})
}

// pyModules knows of the modules below a root, by their paths.
type pyModules struct {
	root      *os.Root
	known     map[string]pyModule
	shuffling map[string]*pyFile // empty for one that never does
}

// pyModule is what tests near a module are to know of it.
type pyModule struct {
	draws     bool
	fixtures  []*pyFunction // that tests share
	comparers []*pyFunction
	wants     map[string][]handed.Look // see [pyFile.wants]
}

// near reads a module, once.
func (m pyModules) near(name string) pyModule {
	module, is := m.known[name]
	if !is {
		file := readPython(pySource(m.root, name), nil)
		module = pyModule{draws: file.draws(), comparers: file.comparers(), wants: file.wants()}
		module.fixtures = slices.DeleteFunc(file.functions, func(f *pyFunction) bool { return !file.shared[f.name] })
		m.known[name] = module
	}
	return module
}

// draws reports whether a file of tests draws, or a module near it.
func (m pyModules) draws(name string, file *pyFile) bool {
	return file.draws() || slices.ContainsFunc(pyNear(name, file), func(other string) bool { return m.near(other).draws })
}

// byChance reports whether a file shuffles a list, or makes one of a set, while its tests are collected. So does a shuffle near it, or in
// a module that it imports by its path from the root. Their sets do not count: too many are for something else.
func (m pyModules) byChance(name string, file *pyFile) bool {
	others := pyNear(name, file)
	for _, dotted := range pyImported(file, " ,()") {
		others = append(others, strings.ReplaceAll(dotted, ".", "/")+".py")
	}
	return file.collects(file, pyByChance) || slices.ContainsFunc(others, func(other string) bool {
		if m.shuffling[other] == nil {
			m.shuffling[other] = &pyFile{}
			if text := pySource(m.root, other); pyShuffles(text) {
				m.shuffling[other] = readPython(text, nil)
			}
		}
		return m.shuffling[other].collects(file, pyShuffles)
	})
}

// pyNear are the paths that the conftest.py above a file would have, and the modules beside it that it imports.
func pyNear(name string, file *pyFile) []string {
	if file.near != nil {
		return file.near
	}
	var paths []string
	dir := path.Dir(name)
	for _, word := range pyImported(file, " .,()") {
		paths = append(paths, path.Join(dir, word+".py"))
	}
	for ; dir != path.Dir(dir); dir = path.Dir(dir) {
		paths = append(paths, path.Join(dir, "conftest.py"))
	}
	file.near = slices.Clip(append(paths, path.Join(dir, "conftest.py")))
	return file.near
}

// pyImported are the words in the imports of a file, between some characters.
func pyImported(file *pyFile, between string) (words []string) {
	for _, line := range file.outer {
		if pyImports(line) {
			words = append(words, strings.FieldsFunc(line, func(r rune) bool { return strings.ContainsRune(between, r) })...)
		}
	}
	return words
}

func pyImports(line string) bool {
	return strings.HasPrefix(line, "import ") || strings.HasPrefix(line, "from ")
}
