//go:build unix

package portable

import (
	"errors"
	"io/fs"
	"os"
	"syscall"

	"golang.org/x/sys/unix"
)

// InodeOf is the inode of a file, and false where the system has none.
func InodeOf(info fs.FileInfo) (Inode, bool) {
	st, ok := info.Sys().(*syscall.Stat_t)
	if !ok {
		return Inode{}, false
	}
	//nolint:unconvert // the types differ by system
	return Inode{Device: uint64(st.Dev), Number: st.Ino, Links: uint64(st.Nlink), DiskBytes: st.Blocks * 512, UID: int(st.Uid), GID: int(st.Gid)}, true
}

// OpenDir opens a directory, and refuses a link to one.
func OpenDir(path string) (*os.File, error) {
	return os.OpenFile(path, os.O_RDONLY|syscall.O_NOFOLLOW|syscall.O_DIRECTORY, 0)
}

// TryLock locks f until it is closed. It does not wait: it reports false if another lock is in the way.
func TryLock(f *os.File, kind Lock) (bool, error) {
	how := unix.LOCK_SH
	if kind == Exclusive {
		how = unix.LOCK_EX
	}
	err := unix.Flock(int(f.Fd()), how|unix.LOCK_NB)
	if errors.Is(err, unix.EWOULDBLOCK) || errors.Is(err, unix.EINTR) {
		return false, nil
	}
	return err == nil, err
}

// Move moves the entry name from one open directory to another.
func Move(from, to *os.File, name string) error {
	return unix.Renameat(int(from.Fd()), name, int(to.Fd()), name)
}

// DiskFull reports whether err says that a disk or a quota is full.
func DiskFull(err error) bool { return errors.Is(err, unix.ENOSPC) || errors.Is(err, unix.EDQUOT) }
