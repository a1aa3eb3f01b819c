package pack

import (
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/labmesh/labmesh/content"
	"github.com/labmesh/labmesh/internal/disk"
)

const (
	keptName         = "labmesh-outline" // in the directory of a repository
	keptObjectsLeast = 2000              // git packs fewer in less than a tenth of a second
)

// keptPack is the directory in which a repository has the pack of an outline, from one run to the next. It has one at most.
type keptPack string

// keptPackOf is where a repository keeps the pack that some inputs make.
func keptPackOf(repository string, inputs ...string) keptPack {
	return keptPack(filepath.Join(repository, keptName, content.Sum([]byte(strings.Join(inputs, "\x00"))).String()))
}

// copyTo reports whether the pack is there, and now in dir too.
func (k keptPack) copyTo(dir string) bool {
	files, err := readFiles(string(k))
	whole := slices.ContainsFunc(files, hasExt(".pack")) && slices.ContainsFunc(files, hasExt(".idx")) // another run may be removing it
	for _, f := range files {
		if whole && err == nil {
			err = os.WriteFile(filepath.Join(dir, f.name), f.data, 0o600)
		}
	}
	return whole && err == nil
}

// replaceBy keeps the pack in dir in place of any other.
func (k keptPack) replaceBy(dir string) error {
	all := filepath.Dir(string(k))
	files, err := readFiles(dir)
	if err = errors.Join(err, os.RemoveAll(all), os.MkdirAll(string(k), 0o700)); err != nil {
		return err
	}
	for _, f := range files {
		if err := disk.Replace(filepath.Join(string(k), f.name), f.data, 0o600); err != nil {
			return err
		}
	}
	return nil
}

type namedData struct {
	name string
	data []byte
}

func hasExt(ext string) func(namedData) bool {
	return func(f namedData) bool { return filepath.Ext(f.name) == ext }
}

// readFiles reads the files of the pack in a directory.
func readFiles(dir string) (files []namedData, err error) {
	entries, err := os.ReadDir(dir)
	for _, e := range entries {
		if f := (namedData{name: e.Name()}); err == nil && strings.HasPrefix(f.name, "pack-") {
			f.data, err = os.ReadFile(filepath.Join(dir, f.name))
			files = append(files, f)
		}
	}
	return files, err
}
