// Package disk measures file systems and replaces files.
package disk

// Room is the size of a file system in bytes, and its free space for users other than root.
type Room struct{ Total, Free uint64 }
