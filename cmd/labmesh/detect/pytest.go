package detect

import (
	"bytes"
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"

	suiterun "github.com/labmesh/labmesh/suite/run"
)

// pytestConfigs are the files that set pytest up, in the order in which it looks for them, each with what it must hold to count.
var pytestConfigs = []struct{ name, sign string }{
	{"pytest.toml", ""}, {".pytest.toml", ""}, {"pytest.ini", ""}, {".pytest.ini", ""},
	{"pyproject.toml", "[tool.pytest"}, {"tox.ini", "[pytest]"}, {"setup.cfg", "[tool:pytest]"}, {"conftest.py", ""},
}

var (
	addoptsSetting  = regexp.MustCompile(`(?m)^\s*addopts\s*=\s*(\[[^\]]*\]|.*(\n[ \t]+.*)*)`)
	stopSetting     = regexp.MustCompile(`(?s)^(?:.*[\s"',\[])?(?:(-x|--exitfirst)|--maxfail[=\s"',]+(\d+))(?:[\s"',\]]|$)`)
	distSetting     = regexp.MustCompile(`(?s)^(?:.*[\s"',\[])?--dist[=\s"',]+(\w+)`)
	warningsOption  = regexp.MustCompile(`(?s)^(?:.*[\s"',\[])?--max-warnings[=\s"',]+(\d+)`)
	warningsSetting = regexp.MustCompile(`(?m)^\s*max_warnings\s*=\s*["']?(\d+)`)
)

// Tests that pytest sees and unittest does not.
var (
	pytestSign   = regexp.MustCompile(`(?m)^(import pytest\b|from pytest\b|(async )?def test|@pytest\.)`)
	pytestClass  = regexp.MustCompile(`(?m)^class Test\w*\s*(\(\s*(object)?\s*\)\s*)?:.*\n([ \t]+.*\n|[ \t\r]*\n)*?[ \t]+(async )?def test`) // without a base
	testFunction = regexp.MustCompile(`(?m)^test\w*\s*=|^(if|try|else|for|with)\b.*:\s*\n([ \t]+.*\n|[ \t\r]*\n)*?[ \t]+(async )?def test\w*\(\s*([^s\s]|s[^e])`)
	derivedClass = regexp.MustCompile(`(?m)^class Test\w*\s*\(\s*([\w.]+)\s*\)\s*:`)
)

// ownBase reports whether a class of tests has a base that is defined beside it, in a file that does not know unittest.
func ownBase(dir string, text []byte) bool {
	files, _ := filepath.Glob(filepath.Join(dir, "*.py")) // a bad pattern finds none
	for _, class := range derivedClass.FindAllSubmatch(text, -1) {
		name := string(class[1][bytes.LastIndexByte(class[1], '.')+1:])
		defined := regexp.MustCompile(`(?m)^class ` + name + `\s*[(:]`)
		for _, file := range files[:min(len(files), testFilesLooked)] {
			if other := head(file); defined.Match(other) && !bytes.Contains(other, []byte("unittest")) && !bytes.Contains(other, []byte("TestCase")) {
				return true
			}
		}
	}
	return false
}

// MaxFail is how many failures the configuration of pytest in a directory lets a run have, 0 for any number. The last option counts.
func MaxFail(dir string) int {
	stop := stopSetting.FindSubmatch(Addopts(dir))
	if stop == nil {
		return 0
	}
	if len(stop[1]) > 0 {
		return 1
	}
	n, _ := strconv.Atoi(string(stop[2])) // they are digits, and more than fit mean any number
	return n
}

// Dist is how the configuration of pytest in a directory has pytest-xdist share out tests, as loadfile; "" where it does not say.
func Dist(dir string) string {
	if m := distSetting.FindSubmatch(Addopts(dir)); m != nil {
		return string(m[1])
	}
	return ""
}

// MaxWarnings is how many warnings the configuration of pytest in a directory lets a run have; "" where it does not say.
func MaxWarnings(dir string) string {
	if m := warningsOption.FindSubmatch(Addopts(dir)); m != nil {
		return string(m[1])
	}
	return string(configured(dir, warningsSetting))
}

// Addopts are the arguments that the configuration of pytest in a directory adds, as they are written there.
func Addopts(dir string) []byte { return configured(dir, addoptsSetting) }

// configured is the first group of a setting in the configuration of pytest in a directory.
func configured(dir string, setting *regexp.Regexp) []byte {
	for _, config := range pytestConfigs {
		if m := setting.FindSubmatch(head(filepath.Join(dir, config.name))); m != nil && config.name != "conftest.py" {
			return m[1]
		}
	}
	return nil
}

// ConfigAbove is the file that sets pytest up here and lies above what goes to the workers, as seen from that; "" where there is none.
func (p *Suite) ConfigAbove() string {
	top := Above(p.Root, ".git")
	if p.Framework != suiterun.Pytest || top == "" {
		return ""
	}
	for dir, up := p.Root, ""; ; dir, up = filepath.Dir(dir), up+"../" {
		for _, config := range pytestConfigs {
			path := filepath.Join(dir, config.name)
			if _, err := os.Stat(path); err != nil || !bytes.Contains(head(path), []byte(config.sign)) {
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
	if _, missing := os.Stat(abs); err != nil || !filepath.IsLocal(rel) || missing != nil && !strings.Contains(path, "*") {
		return word
	}
	if isNode {
		rel += "::" + node
	}
	return filepath.ToSlash(rel)
}
