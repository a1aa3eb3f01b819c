//go:build unix

package disk

import (
	"errors"
	"fmt"
	"os"

	"golang.org/x/sys/unix"
)

// Of is the room on the file system that holds path.
func Of(path string) (Room, error) {
	var st unix.Statfs_t
	if err := unix.Statfs(path, &st); err != nil {
		return Room{}, fmt.Errorf("look at the disk of %s: %w", path, err)
	}
	return roomOf(&st), nil
}

// Bears reports whether the directory at can stand in for the one at like: its file system has at least half as
// much free space, is on a disk if the other is, and allows programs in it to run if the other does.
func Bears(at, like string) bool {
	var a, b unix.Statfs_t
	if unix.Statfs(at, &a) != nil || unix.Statfs(like, &b) != nil {
		return false
	}
	inMemory, noExec := kindOf(&a)
	alsoInMemory, alsoNoExec := kindOf(&b)
	return (!inMemory || alsoInMemory) && (!noExec || alsoNoExec) && roomOf(&a).Free >= roomOf(&b).Free/2
}

func roomOf(st *unix.Statfs_t) Room {
	unit := unitOf(st)
	return Room{Total: uint64(st.Blocks) * unit, Free: uint64(st.Bavail) * unit} //nolint:unconvert // the types differ by system
}

// syncDir makes the names in a directory last.
func syncDir(dir string) error {
	d, err := os.Open(dir)
	if err != nil {
		return err
	}
	return errors.Join(d.Sync(), d.Close())
}
