package disk

import (
	"fmt"

	"golang.org/x/sys/windows"
)

// Of is the room on the volume that holds the directory path.
func Of(path string) (room Room, err error) {
	name, err := windows.UTF16PtrFromString(path)
	if err == nil {
		err = windows.GetDiskFreeSpaceEx(name, &room.Free, &room.Total, nil)
	}
	if err != nil {
		return Room{}, fmt.Errorf("look at the disk of %s: %w", path, err)
	}
	return room, nil
}

// Bears reports false: one directory stands in for another by a link, which few users of Windows may make.
func Bears(_, _ string) bool { return false }

// syncDir does nothing: Windows cannot flush a directory.
func syncDir(string) error { return nil }
