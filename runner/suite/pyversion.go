package suite

import (
	"fmt"
	"io"
	"os"
	"path/filepath"
	"regexp"
	"strconv"

	"github.com/labmesh/labmesh/worker"
)

// requiresPython has the oldest minor version that a project supports, as packaging tools and Poetry write it.
var requiresPython = regexp.MustCompile(`(?m)^(?:requires-python|python|[^#\n]*\bpython_requires)[ \t]*=[ \t]*["']?[^"'#\n]*?(?:>=?|[~=]=|[\^~])[ \t]*3\.(\d+)`)

// leastPython is that version for the project in the first of dirs that names one; else 0.
func leastPython(dirs ...string) int {
	for _, dir := range dirs {
		for _, name := range []string{"pyproject.toml", "setup.cfg", "setup.py"} {
			if m := requiresPython.FindSubmatch(beginningOf(filepath.Join(dir, name))); m != nil {
				minor, _ := strconv.Atoi(string(m[1])) // they are digits
				return minor
			}
		}
	}
	return 0
}

// beginningOf is the first MiB of a regular file; nil where it is none, or cannot be read.
func beginningOf(path string) []byte {
	if info, err := os.Lstat(path); err != nil || !info.Mode().IsRegular() {
		return nil
	}
	f, err := os.Open(path)
	if err != nil {
		return nil
	}
	defer f.Close()
	text, _ := io.ReadAll(io.LimitReader(f, 1<<20))
	return text
}

// runsOn takes the minor version of the interpreter. Failures say so where that is too old: suite/lacks.go reads it.
func (f *found) runsOn(minor int, a worker.Attempt) {
	f.python = fmt.Sprintf("python 3.%d", minor)
	root := a.Work()
	if least := leastPython(filepath.Join(root, filepath.Clean("/"+a.Task.Spec.Env["MESH_TEST_DIR"])), root); minor < least {
		f.lacks = fmt.Sprintf("\n--- this worker has Python 3.%d, and the project requires 3.%d ---", minor, least)
	}
}
