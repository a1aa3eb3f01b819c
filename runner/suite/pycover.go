package suite

import (
	"io"
	"os"
	"path/filepath"
	"strings"

	"github.com/labmesh/labmesh/output"
)

// pyCoverOf are the files in which coverage.py keeps what each interpreter of a chunk covered, and what is to be reported of it.
const pyCoverOf = "coverage."

// keepCoverage puts the data of coverage.py, of each interpreter that came to its end, among the files to keep.
func (c *pyChunk) keepCoverage() {
	for _, file := range filesLike(c.file(pyCoverOf)) {
		name := filepath.Base(file)
		if strings.Count(strings.TrimSuffix(name, ".json"), ".") > 1 {
			continue // of a process that had no time to hand it in
		}
		if err := c.keepFile(file, name); err != nil {
			c.a.Output.Write(output.Stderr, []byte("labmesh: keep what the tests covered: "+err.Error()+"\n"))
		}
	}
}

func (c *pyChunk) keepFile(from, name string) error {
	f, err := c.a.OpenShared(from, os.O_RDONLY)
	if err != nil {
		return err
	}
	defer f.Close()
	return c.keep(name, func(w io.Writer) error { _, err := io.Copy(w, f); return err })
}
