package detect

import (
	"bytes"
	"cmp"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	chunks "github.com/labmesh/labmesh/runner/suite"
	suiterun "github.com/labmesh/labmesh/suite/run"
)

// pytestConfig is a file that sets pytest up, with what it must hold to count.
type pytestConfig struct{ name, sign string }

// pytestConfigs are in the order in which pytest looks for them.
var pytestConfigs = []pytestConfig{
	{"pytest.toml", ""}, {".pytest.toml", ""}, {"pytest.ini", ""}, {".pytest.ini", ""},
	{"pyproject.toml", "[tool.pytest"}, {"tox.ini", "[pytest]"}, {"setup.cfg", "[tool:pytest]"}, {"conftest.py", ""},
}

// holds reports whether a file is there, and has a text in it.
func holds(path, sign string) bool {
	_, err := os.Stat(path)
	return err == nil && bytes.Contains(head(path), []byte(sign))
}

// setup is how a project has pytest find its tests.
type setup struct {
	found    bool     // it has a configuration, or a conftest.py
	files    []string // patterns
	names    []string // of functions and classes: how they begin, or patterns
	doctests bool
}

// setupOf is the setup at a path, or above it in the same project.
func setupOf(path string) (s setup) {
	for dir := path; ; dir = filepath.Dir(dir) {
		if file := configIn(dir); file != "" {
			conf := readConfig(file)
			return setup{found: true, files: conf.words("python_files"), doctests: slices.Contains(conf.words("addopts"), "--doctest-modules"),
				names: slices.Concat(conf.words("python_functions"), conf.words("python_classes"))}
		}
		s.found = s.found || slices.ContainsFunc(pytestConfigs, func(c pytestConfig) bool { return holds(filepath.Join(dir, c.name), c.sign) })
		if holds(filepath.Join(dir, ".git"), "") || filepath.Dir(dir) == dir {
			return s
		}
	}
}

// holds reports whether a file is called as the project calls its test files.
func (s setup) holds(path string) bool {
	parts := strings.Split(filepath.ToSlash(path), "/")
	return strings.HasSuffix(path, ".py") && slices.ContainsFunc(s.files, func(pattern string) bool {
		return like(pattern, strings.Join(parts[max(len(parts)-1-strings.Count(pattern, "/"), 0):], "/"))
	})
}

var defined = regexp.MustCompile(`(?m)^(?:async def|def|class) (\w+)`)

// findsIn reports whether pytest has tests in a module by this setup, whatever the file is called.
func (s setup) findsIn(text []byte) bool {
	named := func(m [][]byte) bool {
		return slices.ContainsFunc(s.names, func(name string) bool { return strings.HasPrefix(string(m[1]), name) || like(name, string(m[1])) })
	}
	return (s.doctests || len(s.names) > 0) && !chunks.IsPythonProgram(text) && (s.doctests && bytes.Contains(text, []byte(">>> ")) || slices.ContainsFunc(defined.FindAllSubmatch(text, -1), named))
}

func like(pattern, name string) bool {
	is, err := filepath.Match(pattern, name)
	return is && err == nil
}

// ConfigAbove is the file that sets pytest up here and lies above what goes to the workers, as seen from that; "" where there is none.
// Pytest looks for its configuration also above the git work tree, as for a submodule. A conftest.py there is taken for somebody else's.
func (p *Suite) ConfigAbove() string {
	if p.Framework != suiterun.Pytest {
		return ""
	}
	top := cmp.Or(Above(p.Root, ".git"), p.Root)
	for dir, up := p.Root, ""; ; dir, up = filepath.Dir(dir), up+"../" {
		for _, config := range pytestConfigs {
			if config.name == "conftest.py" && len(dir) < len(top) || !holds(filepath.Join(dir, config.name), config.sign) {
				continue
			}
			if up != "" {
				return up + config.name
			}
			if config.name != "conftest.py" {
				return "" // pytest looks no further
			}
		}
		if dir == filepath.Dir(dir) {
			return ""
		}
	}
}

// FromRoot is a path of the command line, or a test in it, as seen from the root of what goes to the workers.
func (p *Suite) FromRoot(word string) string {
	path, node, isNode := strings.Cut(word, "::")
	abs, err := filepath.Abs(path)
	if err != nil {
		return word
	}
	rel, err := filepath.Rel(p.Root, abs)
	if _, missing := os.Stat(abs); err != nil || !filepath.IsLocal(rel) || missing != nil && !strings.ContainsAny(path, "*?[") {
		return word
	}
	if strings.HasSuffix(path, "/") && rel != "." {
		rel += "/" // --deselect takes what ids begin with: a/ is not api/
	}
	if isNode {
		rel += "::" + node
	}
	return filepath.ToSlash(rel)
}

// coverageConfigs are the files that only coverage.py reads.
var coverageConfigs = []string{".coveragerc", ".coveragerc.toml"}
