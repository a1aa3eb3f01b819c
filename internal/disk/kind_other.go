//go:build unix && !linux

package disk

import "golang.org/x/sys/unix"

// kindOf says whether a file system is mounted noexec. None is known to be in memory.
func kindOf(st *unix.Statfs_t) (inMemory, noExec bool) { return false, st.Flags&unix.MNT_NOEXEC != 0 }
