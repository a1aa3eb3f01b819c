// Package portable has the calls of the operating system that a worker needs and that differ between Unix and
// Windows: process groups, users, file locks and inodes. What only Linux has is with its users, in files named *_linux.go.
package portable

// Inode is what Unix knows of a file beyond [io/fs.FileInfo].
type Inode struct {
	Device, Number uint64
	Links          uint64
	DiskBytes      int64 // less than the size for a file with holes
	UID, GID       int
}

// Lock is a kind of lock on a file.
type Lock int

// The kinds of lock.
const (
	Shared Lock = iota
	Exclusive
)
