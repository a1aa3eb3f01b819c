//go:build unix && !linux

package disk

import "golang.org/x/sys/unix"

// unitOf is in what blocks are counted: what is best read at once is in another field.
func unitOf(st *unix.Statfs_t) uint64 { return uint64(st.Bsize) }
