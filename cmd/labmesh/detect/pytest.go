package detect

import (
	"bytes"
	"cmp"
	"os"
	"path/filepath"
	"strings"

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
	if isNode {
		rel += "::" + node
	}
	return filepath.ToSlash(rel)
}
