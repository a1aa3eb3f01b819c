package detect

import (
	"bytes"
	"os"
	"path/filepath"
	"strings"

	suiterun "github.com/labmesh/labmesh/suite/run"
)

// pytestConfigs are the files that set pytest up, in the order in which it looks for them, each with what it must hold to count.
var pytestConfigs = []struct{ name, sign string }{
	{"pytest.toml", ""}, {".pytest.toml", ""}, {"pytest.ini", ""}, {".pytest.ini", ""},
	{"pyproject.toml", "[tool.pytest"}, {"tox.ini", "[pytest]"}, {"setup.cfg", "[tool:pytest]"}, {"conftest.py", ""},
}

// holds reports whether a file is there, and has a text in it.
func holds(path, sign string) bool {
	_, err := os.Stat(path)
	return err == nil && bytes.Contains(head(path), []byte(sign))
}

// ConfigAbove is the file that sets pytest up here and lies above what goes to the workers, as seen from that; "" where there is none.
func (p *Suite) ConfigAbove() string {
	top := Above(p.Root, ".git")
	if p.Framework != suiterun.Pytest || top == "" {
		return ""
	}
	for dir, up := p.Root, ""; ; dir, up = filepath.Dir(dir), up+"../" {
		for _, config := range pytestConfigs {
			if !holds(filepath.Join(dir, config.name), config.sign) {
				continue
			}
			if up != "" {
				return up + config.name
			}
			if config.name != "conftest.py" {
				return "" // pytest looks no further
			}
		}
		if dir == top {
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
