package suite

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"strings"

	"github.com/labmesh/labmesh/junit"
)

// readReports reads the report at path. A directory is one report of all XML files in it: Maven, Gradle and others
// write a file for each class, and files of other kinds beside them.
func readReports(path string, f func(junit.Result)) error {
	info, err := os.Lstat(path) // what a link leads to is no report
	if err != nil {
		return err
	}
	if info.Mode().IsRegular() && info.Size() > 0 { // a shell or Mocha makes an empty one before any test runs
		file, err := os.Open(path)
		if err != nil {
			return err
		}
		defer file.Close()
		return junit.Read(file, f)
	}
	if !info.IsDir() {
		return fs.ErrNotExist
	}
	dir, err := os.OpenRoot(path)
	if err != nil {
		return err
	}
	defer dir.Close()
	var failed, others []error
	read := 0
	walked := fs.WalkDir(dir.FS(), ".", func(name string, d fs.DirEntry, err error) error {
		if err != nil || !d.Type().IsRegular() || !strings.HasSuffix(strings.ToLower(name), ".xml") {
			return err
		}
		file, err := dir.Open(name)
		if err != nil {
			return err
		}
		defer file.Close()
		switch err := junit.Read(file, f); {
		case errors.Is(err, junit.ErrNotJUnit):
			others = append(others, fmt.Errorf("%s: %w", name, err))
		case err != nil:
			failed = append(failed, fmt.Errorf("%s: %w", name, err))
		default:
			read++
		}
		return nil
	})
	switch {
	case len(failed) > 0 || walked != nil:
		return errors.Join(append(failed, walked)...)
	case read > 0:
		return nil
	case len(others) > 0:
		return others[0]
	}
	return fs.ErrNotExist
}
