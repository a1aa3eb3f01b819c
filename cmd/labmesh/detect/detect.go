package detect

import (
	"bytes"
	"io/fs"
	"iter"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strings"

	chunks "github.com/labmesh/labmesh/runner/suite"
	suiterun "github.com/labmesh/labmesh/suite/run"
)

// Limits on looking at what is to be tested.
const (
	testFilesLooked = 2000    // in directories, to tell the framework
	testFilesSought = 200_000 // where the first of them leave it open whether pytest is needed
	testHeadBytes   = 1 << 20 // of a Python file
)

// documents are the extensions of files that are no programs, and in which pytest or its plugins find tests.
var documents = strings.Fields(".rst .md .txt .ipynb .yaml .yml")

// detect tells the framework of targets, "" when they are programs. Args are for it.
func detect(targets []target, args []string) (suiterun.Framework, error) {
	found := map[suiterun.Framework]string{}
	var others []target
	var untestedGo, untestedPython string // frameworks take a directory of sources beside others
	for _, t := range targets {
		var of suiterun.Framework
		var err error
		switch {
		case t.dir || t.all:
			if of, err = detectDir(t); err != nil {
				return "", err
			}
			switch {
			case of != "":
			case hasFiles(t.abs, ".go"), t.all && !setupOf(t.abs).found:
				untestedGo = t.word
				continue
			case setupOf(t.abs).found, forPytest(args) && hasFiles(t.abs, append([]string{".py"}, documents...)...):
				of = suiterun.Pytest // for doctests, or what its plugins collect
			case hasFiles(t.abs, ".py"):
				untestedPython = t.word
				continue
			default:
				return "", noTests(t.word)
			}
		case strings.HasSuffix(t.abs, "_test.go"):
			of = suiterun.Go
		case strings.HasSuffix(t.abs, ".py"):
			of = detectPython(t)
		case slices.Contains(documents, filepath.Ext(t.abs)):
			if setupOf(t.abs).found || t.noProgram() && forPytest(args) {
				of = suiterun.Pytest
			}
		case t.noProgram() && (forPytest(args) || setupOf(t.abs).found && collectsFiles(t.abs)):
			of = suiterun.Pytest
		}
		if of == "" {
			others = append(others, t)
			continue
		}
		found[of] = t.word
	}
	if found[suiterun.Pytest] != "" {
		delete(found, suiterun.Unittest) // pytest runs both
	}
	var names []suiterun.Framework
	for f := range found {
		names = append(names, f)
	}
	slices.Sort(names)
	others = slices.DeleteFunc(others, func(t target) bool { return len(names) > 0 && t.helps(names[0], targets) })
	switch {
	case untestedGo != "" && found[suiterun.Go] == "":
		return "", noTests(untestedGo)
	case untestedPython != "" && found[suiterun.Pytest] == "" && found[suiterun.Unittest] == "":
		return "", noTests(untestedPython)
	case len(names) == 0:
		return "", nil
	case len(others) > 0 && names[0] == suiterun.Pytest && others[0].noProgram():
		return "", refuse("%s is run by pytest and %s is a program, unless a plugin collects it: then say --framework pytest, else run them one after the other", found[names[0]], others[0].word)
	case len(others) > 0:
		return "", refuse("%s is run by %s and %s is a program: run them one after the other", found[names[0]], names[0], others[0].word)
	case len(names) > 1:
		return "", refuse("%s is run by %s and %s by %s: name the --framework, or run them one after the other", found[names[0]], names[0], found[names[1]], names[1])
	}
	return names[0], nil
}

// helps reports whether a file without tests is a source that a framework takes beside its tests, as tests/*.py names it.
func (t target) helps(framework suiterun.Framework, all []target) bool {
	if framework == suiterun.Go {
		return filepath.Ext(t.abs) == ".go" && slices.ContainsFunc(all, func(test target) bool {
			return strings.HasSuffix(test.abs, "_test.go") && filepath.Dir(test.abs) == filepath.Dir(t.abs)
		})
	}
	return filepath.Ext(t.abs) == ".py" && !chunks.IsPythonProgram(head(t.abs))
}

// noProgram reports whether only a plugin of pytest could run a file: it is neither Python nor Go, and not executable.
func (t target) noProgram() bool {
	info, err := os.Stat(t.abs)
	return err == nil && info.Mode()&0o111 == 0 && runtime.GOOS != "windows" && filepath.Ext(t.abs) != ".py" && filepath.Ext(t.abs) != ".go"
}

// collectsFiles reports whether a conftest.py above a file has pytest collect other files than modules.
func collectsFiles(file string) bool {
	dir := Above(file, "conftest.py")
	return dir != "" && (holds(filepath.Join(dir, "conftest.py"), "def pytest_collect_file") || dir != filepath.Dir(dir) && collectsFiles(filepath.Dir(dir)))
}

func noTests(word string) error {
	return refuse("%s: there are neither Python nor Go tests in it: name the --framework, or a --command that runs them", word)
}

func hasFiles(dir string, extensions ...string) bool {
	for file := range testFiles(dir, testFilesLooked) {
		if slices.Contains(extensions, filepath.Ext(file)) {
			return true
		}
	}
	return false
}

func detectDir(t target) (suiterun.Framework, error) {
	setup := setupOf(t.abs)
	golang, python, pytest := false, false, setup.found
	looked, seen := 0, newClasses()
	for file := range testFiles(t.abs, testFilesSought) {
		looked++
		far := looked > testFilesLooked // tests of another language there are taken for somebody else's
		if far && (golang || python && pytest) {
			break
		}
		switch name := filepath.Base(file); {
		case strings.HasSuffix(name, "_test.go"):
			golang = golang || !far || !python
		case isPythonTest(name) || setup.holds(file):
			python = true
			pytest = pytest || looksLikePytest(file) || !strings.HasPrefix(name, "test") && !onlyBases(head(file)) // unittest takes test*.py
			if !pytest {
				seen.add(file)
			}
		case !python && isForUnittest(file):
			python = true
		}
	}
	switch {
	case (t.all || t.imported) && golang, golang && !python:
		return suiterun.Go, nil
	case golang:
		return "", refuse("%s holds Go and Python tests: name the --framework, or run them one after the other", t.word)
	case python && (pytest || seen.needPytest()):
		return suiterun.Pytest, nil
	case python:
		return suiterun.Unittest, nil
	}
	return "", nil
}

// testFiles are the files below a directory where tests may be, among the first most
// entries. Links to directories are followed, as pytest does.
func testFiles(dir string, most int) iter.Seq[string] {
	return func(yield func(string) bool) {
		looked, seen := 0, map[string]bool{}
		for dirs := []string{dir}; len(dirs) > 0; dirs = dirs[1:] {
			resolved, err := filepath.EvalSymlinks(dirs[0])
			if err != nil || seen[resolved] {
				continue
			}
			seen[resolved] = true
			list, _ := os.ReadDir(resolved) // what cannot be read is not looked at
			for _, d := range list {
				file := filepath.Join(dirs[0], d.Name())
				if looked++; looked > most {
					return
				}
				if d.IsDir() || d.Type() == fs.ModeSymlink && isDir(file) {
					if !holdsNoTests(file) {
						dirs = append(dirs, file)
					}
				} else if !yield(file) {
					return
				}
			}
		}
	}
}

// holdsNoTests reports whether a directory is not worth a look for tests of the project.
func holdsNoTests(dir string) bool {
	name := filepath.Base(dir)
	return strings.HasPrefix(name, ".") || slices.Contains([]string{"node_modules", "testdata", "__pycache__"}, name) || isEnvironment(dir)
}

// isEnvironment reports whether a directory is a virtual environment, or one of conda: its tests are those of others.
func isEnvironment(dir string) bool {
	return holds(filepath.Join(dir, "pyvenv.cfg"), "") || isDir(filepath.Join(dir, "conda-meta"))
}

// InEnvironment reports whether a path below root lies in such a directory.
func InEnvironment(root, below string) bool {
	return below != "." && (isEnvironment(filepath.Join(root, below)) || InEnvironment(root, filepath.Dir(below)))
}

func isFile(path string) bool {
	info, err := os.Stat(path)
	return err == nil && info.Mode().IsRegular()
}

func isDir(path string) bool {
	info, err := os.Stat(path)
	return err == nil && info.IsDir()
}

// A file counts once for every testsEach tests in it, and once more if some have parameters. They are counted until the suite has countedEnough.
const (
	testsEach     = 3
	countedEnough = 256
)

// pythonTests counts the files with Python tests that a target is, or holds, and those with many tests several times.
func pythonTests(t target) (n int) {
	count := func(file string) int {
		if n >= countedEnough || t.node != "" {
			return 1
		}
		text := head(file)
		return max(bytes.Count(text, []byte("def test"))/testsEach, 1) + min(bytes.Count(text, []byte("parametrize(")), 1)
	}
	if !t.dir {
		return count(t.abs)
	}
	for file := range testFiles(t.abs, testFilesLooked) {
		if name := filepath.Base(file); isPythonTest(name) && name != "conftest.py" || isForUnittest(file) {
			n += count(file)
		}
	}
	return n
}

func isPythonTest(name string) bool {
	return strings.HasSuffix(name, ".py") && (strings.HasPrefix(name, "test_") || strings.HasSuffix(name, "_test.py")) || name == "conftest.py"
}

// isForUnittest reports whether a file is one that unittest looks at and pytest does not, such as tests.py.
func isForUnittest(path string) bool {
	name := filepath.Base(path)
	if name == "__init__.py" {
		text := head(path)
		return loadsTests(text) || bytes.Contains(text, []byte("TestCase")) && caseClass.Match(text) && testMethod.Match(text) || importsCases(path)
	}
	return strings.HasPrefix(name, "test") && strings.HasSuffix(name, ".py") && !isPythonTest(name) && (hasCases(path) || gathers(path) == suiterun.Unittest)
}

// detectPython tells the framework of a Python file, "" for a plain program.
func detectPython(t target) suiterun.Framework {
	name := filepath.Base(t.abs)
	setup, seen := setupOf(t.abs), newClasses()
	seen.add(t.abs)
	switch {
	case setup.found && isPythonTest(name) || setup.holds(t.abs) || looksLikePytest(t.abs) || setup.findsIn(head(t.abs)),
		seen.needPytest() && (isPythonTest(name) || testMethod.Match(head(t.abs))):
		return suiterun.Pytest
	case bytes.Contains(head(t.abs), []byte("unittest")):
		return suiterun.Unittest
	case isPythonTest(name) || t.node != "":
		return suiterun.Pytest // what it lacks pytest will say best
	case hasCases(t.abs):
		return suiterun.Unittest
	}
	return gathers(t.abs)
}
