package suite

import (
	"os"
	"path"
	"regexp"
	"slices"
	"strings"
)

// pytest numbers the parameters that have no name. Where chance orders them, a number means another case in each interpreter: only
// one that runs them all runs each once. So such a file counts as a chain.

var (
	pyChance = regexp.MustCompile(`shuffle\(|\b(list|tuple|enumerate)\((frozen)?set\(|\blist\(\{[^:]*\}\)|params=((frozen)?set\(|\{)| in set\(`)
	pyFirst  = regexp.MustCompile(`[a-zA-Z_]0(-|$)`) // among the parameters of an id
	pyDraws  = regexp.MustCompile(`(\b|_)u?rand|Rand|rng|choices?\(|uuid|secrets\.|Faker|faker?\.|time\w*\(\)|now\(|perf_counter|monotonic|getpid|\b(hash|id)\(|_port\(|getsockname`)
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

// byChance reports whether the file shuffles a list, or makes one of a set, while its tests are collected.
func (p *pyFile) byChance() bool {
	return p.collects(func(line string) bool { return pyChance.MatchString(line) && !strings.Contains(line, "sorted(") })
}

// draws reports whether the file seems to ask for a number that each interpreter has anew, while its tests are collected.
func (p *pyFile) draws() bool {
	return p.collects(func(line string) bool { return !pyImports(line) && pyDraws.MatchString(line) })
}

// collects reports whether one of the lines that seem to run while tests are collected is such.
func (p *pyFile) collects(such func(line string) bool) bool {
	return slices.ContainsFunc(p.outer, such) || slices.ContainsFunc(p.functions, func(f *pyFunction) bool {
		return !strings.HasPrefix(f.name, "test") && slices.ContainsFunc(f.lines, such) &&
			(f.name == "pytest_generate_tests" || slices.ContainsFunc(p.outer, func(line string) bool { return pyNames(line, f.name) }))
	})
}

// pyDrawing says by their paths which of the modules below a root draw.
type pyDrawing struct {
	root  *os.Root
	known map[string]bool
}

// around reports whether a file of tests draws, a module beside it that it imports, or a conftest.py above it.
func (d pyDrawing) around(name string, file *pyFile) bool {
	dir := path.Dir(name)
	for at := dir; ; at = path.Dir(at) {
		if d.in(path.Join(at, "conftest.py")) {
			return true
		}
		if at == path.Dir(at) {
			break
		}
	}
	return file.draws() || slices.ContainsFunc(file.outer, func(line string) bool {
		return pyImports(line) && slices.ContainsFunc(strings.FieldsFunc(line, func(r rune) bool { return strings.ContainsRune(" .,()", r) }), func(word string) bool {
			return d.in(path.Join(dir, word+".py"))
		})
	})
}

func (d pyDrawing) in(name string) bool {
	draws, is := d.known[name]
	if !is {
		text := pySource(d.root, name)
		draws = text != "" && readPython(text, nil).draws()
		d.known[name] = draws
	}
	return draws
}

func pyImports(line string) bool {
	return strings.HasPrefix(line, "import ") || strings.HasPrefix(line, "from ")
}
