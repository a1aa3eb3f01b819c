package main

import (
	"errors"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
)

// reportFile is a flag that names the file for a report. Who takes it for a switch, as in --summary tests/*.py, names a test: that
// would not run, and be overwritten.
type reportFile string

func (f *reportFile) String() string { return string(*f) }
func (*reportFile) Type() string     { return "string" }

func (f *reportFile) Set(file string) error {
	name, _, _ := strings.Cut(file, "::")
	switch info, err := os.Stat(name); {
	case err != nil:
	case info.IsDir() && holdsCode(name):
		return errors.New("it is a directory with code: name a file for the report before it")
	case info.Mode().IsRegular() && isCode(name):
		return errors.New("it is code, which the report would overwrite: name a file for the report before it")
	}
	*f = reportFile(file)
	return nil
}

var codeEndings = strings.Fields(".py .ipynb .go .js .mjs .cjs .jsx .ts .mts .cts .tsx .rb .php .sh .bats .t .r .rs .c .cc .cpp .java .feature .robot")

func endsAsCode(file string) bool {
	return slices.Contains(codeEndings, strings.ToLower(filepath.Ext(file)))
}

// holdsCode reports whether there is a source among the first entries below a directory.
func holdsCode(dir string) (found bool) {
	left := 10_000
	_ = fs.WalkDir(os.DirFS(dir), ".", func(name string, _ fs.DirEntry, _ error) error { // what cannot be read holds no tests
		if found, left = endsAsCode(name), left-1; found || left == 0 {
			return fs.SkipAll
		}
		return nil
	})
	return found
}

// isCode reports whether a file is a source or a program.
func isCode(file string) bool {
	if endsAsCode(file) {
		return true
	}
	r, err := os.Open(file)
	if err != nil {
		return false
	}
	defer r.Close()
	head, _ := io.ReadAll(io.LimitReader(r, 4))
	return strings.HasPrefix(string(head), "#!") || string(head) == "\x7fELF"
}

// writable refuses a report that could not be written, before the work is done.
func writable(file string) error {
	if file == "" {
		return nil
	}
	if info, err := os.Stat(file); err == nil && info.IsDir() {
		return usagef("--junit %s: it is a directory; name a file", file)
	}
	if info, err := os.Stat(filepath.Dir(file)); err != nil || !info.IsDir() {
		return usagef("--junit %s: there is no directory %s", file, filepath.Dir(file))
	}
	return nil
}
