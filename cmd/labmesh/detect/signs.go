package detect

import (
	"bytes"
	"cmp"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	chunks "github.com/labmesh/labmesh/runner/suite"
	suiterun "github.com/labmesh/labmesh/suite/run"
)

// Tests that pytest sees and unittest does not.
var (
	pytestSign   = regexp.MustCompile(`(?m)^(import pytest\b|from pytest\b|(async )?def test|@pytest\.)`)
	pytestClass  = regexp.MustCompile(`(?m)^class Test\w*\s*(\(\s*(object)?\s*\)\s*)?:.*\n([ \t]+.*\n|[ \t\r]*\n)*?[ \t]+(async )?def test`) // without a base
	testFunction = regexp.MustCompile(`(?m)^test\w*\s*=|^(if|try|else|for|with)\b.*:\s*\n([ \t]+.*\n|[ \t\r]*\n)*?[ \t]+(async )?def test\w*\(\s*([^s\s]|s[^e])`)
	derivedClass = regexp.MustCompile(`(?m)^class Test\w*\s*\(\s*([\w.]+)\s*\)\s*:`)
	importsFrom  = regexp.MustCompile(`(?m)^from\s+\.*([\w.]+)\s+import\s+(\([^)]*\)|.*)`)
	noBase       = regexp.MustCompile(`(?m)^(class Test\w*)(\[.*\])?(\(\s*(object|(abc\.)?ABC),?\s*\))?:`)
	bareTest     = regexp.MustCompile(`(?m)^(async )?def test_\w*\(\s*\)`)
)

// makesSuite is a function test_suite that makes a suite of unittest, as setuptools and Zope once asked for. It is no test.
var makesSuite = regexp.MustCompile(`(?m)^def test_suite\(\):.*\n([ \t]+.*\n|[ \t\r]*\n)*?[ \t]+.*(TestSuite|makeSuite|loadTestsFrom|findTestCases)`)

// looksLikePytest reports whether a Python file has tests that unittest would not see.
func (p plainClasses) looksLikePytest(path string) bool {
	text, name, dir := bytes.TrimPrefix(head(path), []byte("\ufeff")), filepath.Base(path), filepath.Dir(path)
	if bytes.Contains(text, []byte("def test_suite(")) {
		text = makesSuite.ReplaceAll(text, nil)
	}
	switch {
	case name == "conftest.py" || pytestSign.Match(text) || pytestClass.Match(text):
		return true
	case !isPythonTest(name):
		return false
	case testFunction.Match(text) || p.ownBase(dir, text):
		return true
	case bytes.Contains(text, []byte("TestCase")): // what follows may be a mixin of it, or a helper
		return false
	}
	return pytestClass.Match(noBase.ReplaceAll(chunks.PythonCode(text), []byte("$1:"))) || importsPlain(dir, text)
}

// importsPlain reports whether a file has tests that are in no TestCase by way of a module of its project: it takes functions
// of that, or a base that has no base itself.
func importsPlain(dir string, text []byte) bool {
	classes := derivedClass.FindAllSubmatch(text, -1)
	for _, from := range importsFrom.FindAllSubmatch(text, -1) {
		if bytes.HasPrefix(from[2], []byte("*")) && bareTest.Match(source(dir, string(from[1]))) {
			return true
		}
		for _, name := range importedNames(from[2]) {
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

// plainClasses are the classes that files which do not know unittest define, by their directories, as far as these were read.
type plainClasses map[string]map[string]bool

// ownBase reports whether a class of tests has such a base beside it.
func (p plainClasses) ownBase(dir string, text []byte) bool {
	for line := range bytes.Lines(text) {
		if !bytes.HasPrefix(line, []byte("class Test")) || bytes.Contains(line, []byte("TestCase)")) {
			continue // the pattern takes long
		}
		return slices.ContainsFunc(derivedClass.FindAllSubmatch(text, -1), func(class [][]byte) bool {
			return p.in(dir)[string(class[1][bytes.LastIndexByte(class[1], '.')+1:])]
		})
	}
	return false
}

func (p plainClasses) in(dir string) map[string]bool {
	if p[dir] != nil {
		return p[dir]
	}
	p[dir] = map[string]bool{}
	files, _ := fs.Glob(os.DirFS(dir), "*.py") // the pattern is right
	for _, file := range files[:min(len(files), testFilesLooked)] {
		if text := head(filepath.Join(dir, file)); !bytes.Contains(text, []byte("unittest")) && !bytes.Contains(text, []byte("TestCase")) {
			for _, class := range anyClass.FindAllSubmatch(text, -1) {
				p[dir][string(class[1])] = true
			}
		}
	}
	return p[dir]
}

// Tests of unittest in a file that does not name it.
var (
	caseClass  = regexp.MustCompile(`(?m)^class \w+\s*\([^)]*Test\w*\s*[,)]`)
	testMethod = regexp.MustCompile(`(?m)^[ \t]+(async )?def test`)
)

// hasCases reports whether a Python file may have tests of unittest, also by a base of its project or of Django. One that is no more
// than these would pass as a program.
func hasCases(path string) bool {
	text := head(path)
	return bytes.Contains(text, []byte("unittest")) || caseClass.Match(text) && testMethod.Match(text) && !bytes.Contains(text, []byte("__main__"))
}

var (
	anyClass  = regexp.MustCompile(`(?m)^class (\w+).*`)
	baseClass = regexp.MustCompile(`^class \w+\((unittest\.)?TestCase\):`)
	anyTest   = regexp.MustCompile(`\btest|runTest|setattr|import \*`)
)

// onlyBases reports whether a file, such as base_test.py, has classes for tests of unittest to build on, and no test.
func onlyBases(text []byte) bool {
	text = chunks.PythonCode(text)
	classes := anyClass.FindAll(text, -1)
	return len(classes) > 0 && !anyTest.Match(text) && !slices.ContainsFunc(classes, func(class []byte) bool { return !baseClass.Match(class) })
}

// gathers is the framework of the tests that a file imports, where it does nothing with them; else "".
func gathers(path string) (framework suiterun.Framework) {
	text := head(path)
	for _, from := range importsFrom.FindAllSubmatch(text, -1) {
		if framework != suiterun.Pytest {
			framework = cmp.Or(testsNamed(source(filepath.Dir(path), string(from[1])), importedNames(from[2])), framework)
		}
	}
	if framework != "" && chunks.IsPythonProgram(text) {
		return ""
	}
	return framework
}

// testsNamed is the framework of the tests that some names of a module stand for; "" where they are no tests.
func testsNamed(text []byte, names []string) suiterun.Framework {
	if !bytes.Contains(text, []byte("def test")) {
		return ""
	}
	isTest := func(name string) bool { return name == "*" || strings.HasPrefix(strings.ToLower(name), "test") }
	if slices.ContainsFunc(names, isTest) && (bareTest.Match(text) || pytestClass.Match(text)) {
		return suiterun.Pytest
	}
	for _, class := range caseClass.FindAll(text, -1) {
		if slices.Contains(names, "*") || slices.Contains(names, group(anyClass, string(class))) {
			return suiterun.Unittest
		}
	}
	return ""
}

func importedNames(list []byte) []string {
	return strings.FieldsFunc(string(list), func(r rune) bool { return strings.ContainsRune(" \t\r\n,()", r) })
}
