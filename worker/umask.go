package worker

import (
	"io/fs"
	"os"
	"path/filepath"
	"strconv"

	"github.com/labmesh/labmesh"
	"github.com/labmesh/labmesh/internal/portable"
)

// The bits of a mode by which the group and others read or enter, and write.
const (
	othersRead  = 0o055
	othersWrite = 0o022
)

// Umask is that of the attempt's programs by [labmesh.UmaskVariable], on a worker with its own; other says whether the two differ.
// Tests write to caches that later tasks trust, so nobody may write whom the worker keeps from it.
func (a Attempt) Umask(own *int) (mask int, other bool) {
	wished, err := strconv.ParseUint(a.Task.Spec.Env[labmesh.UmaskVariable], 8, 32)
	if err != nil || own == nil || wished > othersRead|othersWrite {
		return 0, false
	}
	mask = int(wished) | *own&othersWrite
	return mask, mask != *own
}

// remask has the files that were unpacked for a be as readable as those that its programs make: tests compare them.
// The directory of the attempt keeps other users out all the same.
func remask(a Attempt) error {
	own := portable.Umask()
	mask, other := a.Umask(own)
	if !other || (mask^*own)&othersRead == 0 || a.Owner != nil { // handOver sets those of an owner
		return nil
	}
	work := a.Work()
	return filepath.WalkDir(work, func(path string, e fs.DirEntry, err error) error {
		if err != nil || path == work || e.Type()&fs.ModeSymlink != 0 {
			return err
		}
		info, err := e.Info()
		if err != nil {
			return err
		}
		return os.Chmod(path, readable(info.Mode())&^fs.FileMode(mask))
	})
}

// readable is a mode that lets all read and enter what its owner may.
func readable(mode fs.FileMode) fs.FileMode {
	own := mode & 0o500
	return mode.Perm() | own>>3 | own>>6
}
