package report

import (
	"path"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/labmesh/labmesh"
	"github.com/labmesh/labmesh/junit"
	"github.com/labmesh/labmesh/suite"
)

// How frameworks print where a failure was raised.
var (
	pytestAt = regexp.MustCompile(`(?m)^(\S+?\.py):(\d+)(?:: |$)`)
	pythonAt = regexp.MustCompile(`File "([^"\n]+)", line (\d+)`)
	goAt     = regexp.MustCompile(`(?m)^\s*(\S+?\.go):(\d+)(?::| |$)`)
	anyAt    = regexp.MustCompile(`(?:file://)?([\w@./+-]+\.(\w+)):(\d+)`)
)

// compiled are the ends of sources whose tests run as a program, or by a file that builds one.
var compiled = []string{"c", "cc", "cpp", "cxx", "cu", "rs"}

// place is the file, as seen from the root of the suite, and the line that a failure is of. The line is 0 where its message names
// none in the files of the test, and the file is "" where the test has none.
func place(res *suite.Result) (file string, line int) {
	last := res.Last()
	own, message := path.Clean(res.Case.File), clean(last.Message)
	if res.Case.File == "" {
		return "", 0
	}
	died := last.Verdict == labmesh.TestCrashed || last.Verdict == labmesh.TestTimeout
	if last.Framework == "go" || path.Ext(own) != ".py" && goAt.MatchString(message) {
		stack := ""
		if died {
			_, stack = suite.TellingStack(message, res.Case.Name, last.Verdict)
		}
		return ofGo(own, message, stack)
	}
	if path.Ext(own) != ".py" {
		return ofCommand(own, message)
	}
	return own, ofPython(own, message, died)
}

// ofGo is the innermost line of the package in the stack of a test that has died, or else the first place in its reason or message.
func ofGo(pkg, message, stack string) (file string, line int) {
	for _, m := range goAt.FindAllStringSubmatch(stack, -1) { // under -trimpath its paths are those of imports
		if dir := path.Dir(m[1]); dir == pkg || strings.HasSuffix(dir, "/"+pkg) || strings.HasSuffix(m[1], "_test.go") {
			return path.Join(pkg, path.Base(m[1])), number(m[2])
		}
	}
	for _, m := range append(goAt.FindAllStringSubmatch(junit.Reason(message), 1), goAt.FindAllStringSubmatch(message, -1)...) {
		if at := goFile(pkg, m[1]); at != "" {
			return at, number(m[2])
		}
	}
	return "", 0 // a package is a directory
}

// ofPython is the innermost line of a file in the failure that has the reason.
func ofPython(own, message string, died bool) (line int) {
	if died {
		return lineIn(own, pythonAt.FindAllStringSubmatch(message, -1)) // stacks begin there
	}
	failure := junit.FirstFailure(message)
	frames := append(pythonAt.FindAllStringSubmatch(failure, -1), pytestAt.FindAllStringSubmatch(failure, -1)...)
	slices.Reverse(frames)
	return lineIn(own, frames)
}

// lineIn is that of the first of some places that is in a file; 0 where none is.
func lineIn(file string, places [][]string) int {
	for _, m := range places {
		if m[1] == file || strings.HasSuffix(m[1], "/"+file) {
			return number(m[2])
		}
	}
	return 0
}

// ofCommand is the first line that a message names in the file of its test, or else in a source that is compiled.
func ofCommand(own, message string) (file string, line int) {
	for _, m := range anyAt.FindAllStringSubmatch(message, -1) {
		named := path.Clean(m[1])
		local := !path.IsAbs(named) && !strings.HasPrefix(named, "../")
		switch longer := strings.HasSuffix(named, "/"+own); {
		case longer && local: // a report may name a file from the directory of the tests
			return named, number(m[3])
		case longer || named == own || path.Base(own) == named:
			return own, number(m[3])
		case file == "" && local && slices.Contains(compiled, m[2]):
			file, line = named, number(m[3])
		}
	}
	if file == "" && path.Ext(own) != "" { // else it may be a directory
		return own, 0
	}
	return file, line
}

// goFile is a file that a test of a package names, as seen from the root; "" for one that is elsewhere.
func goFile(pkg, named string) string {
	dir := path.Dir(named)
	switch {
	case dir == ".":
		return path.Join(pkg, named)
	case !path.IsAbs(named) && !strings.HasPrefix(dir, ".."):
		return path.Clean(named) // the compiler sees them from the root
	case path.IsAbs(named) && pkg != "." && strings.HasSuffix(dir, "/"+pkg):
		return path.Join(pkg, path.Base(named))
	}
	return ""
}

func number(digits string) int {
	n, _ := strconv.Atoi(digits) // a line that no file has is none
	return n
}
