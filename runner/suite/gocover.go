package suite

import (
	"errors"
	"io"
	"io/fs"
	"os"
	"strconv"

	"github.com/labmesh/labmesh/output"
	"github.com/labmesh/labmesh/suite/cover"
)

// What was covered: a profile of each program beside its events, and one of all of them among the files to keep.
const (
	coverOf   = "cover."
	coverName = "cover.out"
)

// coverArgs has the n-th program say what it covers, if that is asked.
func (c *goChunk) coverArgs(n int) []string {
	if !c.flags.covers() {
		return nil
	}
	return []string{"-coverprofile=" + c.file(coverOf+strconv.Itoa(n))}
}

// keepCover puts what all programs of the chunk covered into one profile. That of a program that crashed is not there, as with go test.
func (c *goChunk) keepCover() {
	var all cover.Profile
	for _, file := range filesLike(c.file(coverOf)) {
		if err := c.addCover(&all, file); err != nil && !errors.Is(err, fs.ErrNotExist) {
			c.a.Output.Write(output.Stderr, []byte("labmesh: read what the tests covered: "+err.Error()+"\n"))
		}
	}
	if all.Empty() {
		return
	}
	if err := c.keep(coverName, func(w io.Writer) error { _, err := all.WriteTo(w); return err }); err != nil {
		c.a.Output.Write(output.Stderr, []byte("labmesh: keep what the tests covered: "+err.Error()+"\n"))
	}
}

func (c *goChunk) addCover(all *cover.Profile, file string) error {
	f, err := c.a.OpenShared(file, os.O_RDONLY)
	if err != nil {
		return err
	}
	defer f.Close()
	return all.Add(f)
}
