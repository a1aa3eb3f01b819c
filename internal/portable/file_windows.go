package portable

import (
	"errors"
	"io/fs"
	"os"
	"syscall"

	"golang.org/x/sys/windows"
)

// InodeOf reports false: Windows has no inodes.
func InodeOf(fs.FileInfo) (Inode, bool) { return Inode{}, false }

// OpenDir opens a directory, and refuses a link to one.
func OpenDir(path string) (*os.File, error) {
	if info, err := os.Lstat(path); err == nil && info.Mode().Type() != fs.ModeDir {
		return nil, &fs.PathError{Op: "open", Path: path, Err: syscall.ENOTDIR}
	}
	return os.Open(path)
}

// TryLock is not supported: the locks of Windows are not advisory.
func TryLock(*os.File, Lock) (bool, error) { return false, errors.ErrUnsupported }

// Move is not supported.
func Move(_, _ *os.File, _ string) error { return errors.ErrUnsupported }

// DiskFull reports whether err says that a disk or a quota is full.
func DiskFull(err error) bool {
	return errors.Is(err, windows.ERROR_DISK_FULL) || errors.Is(err, windows.ERROR_HANDLE_DISK_FULL) || errors.Is(err, windows.ERROR_DISK_QUOTA_EXCEEDED)
}
