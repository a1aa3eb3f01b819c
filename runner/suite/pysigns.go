package suite

import (
	"bytes"
	"regexp"
	"slices"
)

// What a Python file is, by its text. clients/python/labmesh/worker/jobs.py has the same.
var (
	pyNoCode    = regexp.MustCompile(`#.*|(?s:""".*?"""|'''.*?''')`)
	pyActs      = regexp.MustCompile(`(?m)^(assert\b|raise\b|for |while |with |\w+\(|[\w.()]+\.(main|run)\w*\()|sys\.exit\(|__main__`)
	pyDefines   = regexp.MustCompile(`(?m)^(async )?def test_|^class .*Test.*:(?s:.*)\bdef test`)
	pyFunctions = regexp.MustCompile(`(?m)^(?:async )?def test_(\w*)\(\)`)
)

// PythonCode is the text of a Python file without comments and long strings.
func PythonCode(text []byte) []byte { return pyNoCode.ReplaceAll(text, nil) }

var pyLazy = regexp.MustCompile(`(?m)(^[ \t]*|: *)lazy (import |from )`)

// PlainImports is the text of a Python file without the keyword lazy. For what it imports that makes no difference.
func PlainImports(text []byte) []byte {
	if !bytes.Contains(text, []byte("zy import ")) && !bytes.Contains(text, []byte("zy from ")) { // z is rare
		return text
	}
	return pyLazy.ReplaceAll(text, []byte("$1$2"))
}

// IsPythonProgram reports whether a file seems to be there to be run, and not to be imported.
func IsPythonProgram(text []byte) bool { return pyActs.Match(PythonCode(text)) }

// OnlyDefinesTests reports whether a Python file has tests and does not run them: as a program it would pass, whatever they say.
func OnlyDefinesTests(text []byte) bool {
	return pyDefines.Match(PythonCode(text)) && !IsPythonProgram(text)
}

// HasTestFunctions reports whether a Python file has tests that unittest would pass over.
func HasTestFunctions(text []byte) bool {
	return slices.ContainsFunc(pyFunctions.FindAllSubmatch(PythonCode(text), -1), func(m [][]byte) bool {
		return string(m[1]) != "main" && string(m[1]) != "suite"
	})
}
