package detect

import (
	"bytes"
	"cmp"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	chunks "github.com/labmesh/labmesh/runner/suite"
	suiterun "github.com/labmesh/labmesh/suite/run"
)

// Tests that pytest sees and unittest does not.
var (
	pytestSign   = regexp.MustCompile(`(?m)^(import ([\w.]+, *)*pytest\b|from pytest\b|[ \t]*@pytest\.)`)
	pluginSign   = regexp.MustCompile(`(?m)^((from|import) pytest_|def describe_)`) // tests of pytest-bdd and pytest-describe have no def test_
	nosesSign    = regexp.MustCompile(`(?m)^[ \t]*__test__ ?= ?True`)
	nosesSetup   = regexp.MustCompile(`\ndef ((?:setup|teardown)_module)\(`)
	topFunction  = regexp.MustCompile(`\n(?:async )?def[ \t]+(test\w*)(\(\s*\))?`)
	pytestClass  = regexp.MustCompile(`(?m)^class Test\w*\s*(\(\s*(object)?\s*\)\s*)?:.*\n([ \t]+.*\n|[ \t\r]*\n)*?[ \t]+(async )?def test`) // without a base
	testFunction = regexp.MustCompile(`(?m)^test\w*\s*=|^(if|try|else|for|with)\b.*:\s*\n([ \t]+.*\n|[ \t\r]*\n)*?[ \t]+(async )?def test\w*\(\s*([^s\s]|s[^e]|se[^l]|sel[^f]|self\w)`)
	importsFrom  = regexp.MustCompile(`(?m)^from\s+\.*([\w.]+)\s+import\s+(\([^)]*\)|.*)`)
	bareTest     = regexp.MustCompile(`(?m)^(async )?def test_\w*\(\s*\)`)
)

// makesSuite is a function test_suite that makes a suite of unittest, as setuptools and Zope once asked for. It is no test.
var makesSuite = regexp.MustCompile(`(?m)^def test_suite\(\):.*\n([ \t]+.*\n|[ \t\r]*\n)*?[ \t]+.*(TestSuite|makeSuite|loadTestsFrom|findTestCases)`)

// pythonText is the beginning of a Python file.
func pythonText(path string) []byte { return bytes.TrimPrefix(head(path), []byte("\ufeff")) }

// looksLikePytest reports whether a Python file uses pytest, or has test functions. It does not look at classes.
func looksLikePytest(path string) bool {
	text, name := pythonText(path), filepath.Base(path)
	if bytes.Contains(text, []byte("def test_suite(")) {
		text = makesSuite.ReplaceAll(text, nil)
	}
	if name == "conftest.py" || bytes.Contains(text, []byte("pytest")) && pytestSign.Match(text) || hasFunctions(text) || asForNose(text) {
		return true
	}
	return isPythonTest(name) && (testFunction.Match(text) || !bytes.Contains(text, []byte("TestCase")) && (pluginSign.Match(text) || importsFunctions(filepath.Dir(path), text)))
}

// hasFunctions reports whether a file defines test functions. One with parameters that is called beside a TestCase is a helper.
func hasFunctions(text []byte) bool {
	return slices.ContainsFunc(topFunction.FindAllSubmatch(slices.Concat([]byte("\n"), text), -1), func(m [][]byte) bool {
		call := string(m[1]) + "("
		return len(m[2]) > 0 || !bytes.Contains(text, []byte("TestCase")) || bytes.Count(text, []byte(call)) == bytes.Count(text, []byte("def "+call))
	})
}

// asForNose reports whether a file has what pytest took over from nose, and unittest passes over: a class that calls itself a test, as its base
// does not, or a fixture of the module that nothing else calls.
func asForNose(text []byte) bool {
	if bytes.Contains(text, []byte("__test__")) && nosesSign.Match(text) {
		return true
	}
	return bytes.Contains(text, []byte("_module(")) && !bytes.Contains(text, []byte("setUpModule")) && !bytes.Contains(text, []byte("tearDownModule")) &&
		slices.ContainsFunc(nosesSetup.FindAllSubmatch(text, -1), func(m [][]byte) bool { return bytes.Count(text, m[1]) == 1 })
}

// importsFunctions reports whether a file takes test functions from a module of its project.
func importsFunctions(dir string, text []byte) bool {
	for _, from := range importsFrom.FindAllSubmatch(text, -1) {
		for _, name := range importedNames(from[2]) {
			if name != "*" && !strings.HasPrefix(name, "test_") {
				continue
			}
			if other := head(sourceFile(dir, string(from[1]))); name == "*" && bareTest.Match(other) || bytes.Contains(other, []byte("def "+name+"()")) {
				return true
			}
		}
	}
	return false
}

// sourceFile is the file of a module, as found from a directory or the nearest above it; "" where there is none.
func sourceFile(dir, module string) string {
	path := strings.ReplaceAll(module, ".", "/")
	for ; dir != filepath.Dir(dir); dir = filepath.Dir(dir) {
		for _, file := range []string{path + ".py", path + "/__init__.py"} {
			if file = filepath.Join(dir, file); isFile(file) {
				return file
			}
		}
	}
	return ""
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
			framework = cmp.Or(testsNamed(head(sourceFile(filepath.Dir(path), string(from[1]))), importedNames(from[2])), framework)
		}
	}
	if framework != "" && chunks.IsPythonProgram(text) {
		return ""
	}
	return framework
}

// importsCases reports whether a file is the __init__.py of a package of tests, and takes cases of unittest from modules that are not
// called like tests. Nothing else leads to these.
func importsCases(path string) bool {
	dir := filepath.Dir(path)
	if filepath.Base(path) != "__init__.py" || !strings.HasSuffix(strings.TrimSuffix(filepath.Base(dir), "s"), "test") {
		return false
	}
	return slices.ContainsFunc(importsFrom.FindAllSubmatch(head(path), -1), func(from [][]byte) bool {
		file := sourceFile(dir, string(from[1]))
		return !isPythonTest(filepath.Base(file)) && testsNamed(head(file), importedNames(from[2])) == suiterun.Unittest
	})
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
