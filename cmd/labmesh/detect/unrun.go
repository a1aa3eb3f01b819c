package detect

import (
	"bytes"
	"fmt"
	"path/filepath"
	"regexp"
	"strings"

	chunks "github.com/labmesh/labmesh/runner/suite"
	suiterun "github.com/labmesh/labmesh/suite/run"
)

// addsInMain is a file that has more tests when it is run as a program.
var addsInMain = regexp.MustCompile(`(?s)\nif __name__ ?== ?.__main__.:.*(\.discover\(|\.addTests?\(|\bdoctest\.|defaultTest)`)

// unrun says which tests of the targets a framework that was guessed leaves out, and what runs them; "" where none are seen.
func unrun(framework suiterun.Framework, targets []target) string {
	for _, t := range targets {
		if framework == suiterun.Go || t.node != "" || setupOf(t.abs).found {
			continue
		}
		if !t.dir && addsInMain.Match(head(t.abs)) {
			return fmt.Sprintf("%s is imported, so tests that it adds as __main__ do not run; labmesh run --bundle . runs programs", t.word)
		}
		if framework != suiterun.Pytest {
			continue
		}
		if file := forUnittestAlone(t); file != "" {
			return fmt.Sprintf("some files look like those of pytest, which leaves out tests of %s; --framework unittest runs these", filepath.Join(t.word, strings.TrimPrefix(file, t.abs)))
		}
	}
	return ""
}

// forUnittestAlone is the first file of a target with tests that pytest does not see; "" where there is none.
func forUnittestAlone(t target) string {
	if !t.dir && loadsTests(head(t.abs)) {
		return t.abs
	}
	for file := range testFiles(t.abs, testFilesLooked) {
		if alone := isForUnittest(file); alone || isPythonTest(filepath.Base(file)) {
			if text := head(file); loadsTests(text) || importsCases(file) || alone && filepath.Base(file) != "__init__.py" && testMethod.Match(text) { // most classes in there are bases
				return file
			}
		}
	}
	return ""
}

var loader = regexp.MustCompile(`(?m)^(def load_tests\(|load_tests ?=)`)

// loadsTests reports whether a module tells unittest which tests it has.
func loadsTests(text []byte) bool {
	return bytes.Contains(text, []byte("load_tests")) && loader.Match(chunks.PythonCode(text))
}
