package detect

import (
	"bytes"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
)

// Tests that pytest sees and unittest does not.
var (
	pytestSign   = regexp.MustCompile(`(?m)^(import pytest\b|from pytest\b|(async )?def test|@pytest\.)`)
	pytestClass  = regexp.MustCompile(`(?m)^class Test\w*(\[.*\])?\s*(\(\s*(object|(abc\.)?ABC)?,?\s*\)\s*)?:.*\n([ \t]+.*\n|[ \t\r]*\n)*?[ \t]+(async )?def test`) // without a base
	testFunction = regexp.MustCompile(`(?m)^test\w*\s*=|^(if|try|else|for|with)\b.*:\s*\n([ \t]+.*\n|[ \t\r]*\n)*?[ \t]+(async )?def test\w*\(\s*([^s\s]|s[^e])`)
	derivedClass = regexp.MustCompile(`(?m)^class Test\w*\s*\(\s*([\w.]+)\s*\)\s*:`)
	importsFrom  = regexp.MustCompile(`(?m)^from\s+\.*([\w.]+)\s+import\s+(\([^)]*\)|.*)`)
	noCode       = regexp.MustCompile(`(?m)\A\x{feff}|#.*|(?s:""".*?"""|'''.*?''')`)
)

// looksLikePytest reports whether a Python file has tests that unittest would not see.
func looksLikePytest(path string) bool {
	text, name, dir := head(path), filepath.Base(path), filepath.Dir(path)
	return name == "conftest.py" || hasPlainTests(text) || isPythonTest(name) && (testFunction.Match(text) || ownBase(dir, text) || importsPlain(dir, text))
}

// hasPlainTests reports whether Python code imports pytest, or has tests in no class or in one without a base.
func hasPlainTests(text []byte) bool {
	shows := func(code []byte) bool { return pytestSign.Match(code) || pytestClass.Match(code) }
	return shows(text) || shows(noCode.ReplaceAll(text, nil))
}

// importsPlain reports whether a file has tests that are in no TestCase by way of a module of its project: it takes functions
// of that, or a base that has no base itself.
func importsPlain(dir string, text []byte) bool {
	classes := derivedClass.FindAllSubmatch(text, -1)
	for _, from := range importsFrom.FindAllSubmatch(text, -1) {
		if bytes.HasPrefix(from[2], []byte("*")) && pytestSign.Match(source(dir, string(from[1]))) {
			return true
		}
		names := strings.FieldsFunc(string(from[2]), func(r rune) bool { return strings.ContainsRune(" \t\r\n,()", r) })
		for _, name := range names {
			base := slices.ContainsFunc(classes, func(class [][]byte) bool { return string(class[1]) == name })
			if !base && !strings.HasPrefix(name, "test_") {
				continue
			}
			if regexp.MustCompile(`(?m)^(class|def) ` + regexp.QuoteMeta(name) + `\s*(\(\s*(object)?\s*\)\s*)?:`).Match(source(dir, string(from[1]))) {
				return true
			}
		}
	}
	return false
}

// source is the text of a module, as found from a directory or the nearest above it; nil where there is none.
func source(dir, module string) []byte {
	path := strings.ReplaceAll(module, ".", "/")
	for ; dir != filepath.Dir(dir); dir = filepath.Dir(dir) {
		for _, file := range []string{path + ".py", path + "/__init__.py"} {
			if text := head(filepath.Join(dir, file)); text != nil {
				return text
			}
		}
	}
	return nil
}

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
