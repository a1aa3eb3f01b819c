// Package zone names the time zone of this machine.
package zone

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
)

// UTC is its name however a system calls it, and where a system has none.
const UTC = "UTC"

// System is the zone that programs are in without TZ, as Europe/Berlin; "" where that has no name.
func System() string { return at("/etc/localtime") }

func at(link string) string {
	file, err := os.Readlink(link) // a copy of the zone has no name
	_, name, _ := strings.Cut(file, "zoneinfo/")
	if errors.Is(err, fs.ErrNotExist) || name == "Etc/UTC" {
		return UTC
	}
	return name
}

// Known reports whether programs on this machine find a zone by its name. Else they would take it for UTC.
func Known(name string) bool {
	info, err := os.Stat(filepath.Join("/usr/share/zoneinfo", name))
	return name == UTC || filepath.IsLocal(name) && err == nil && info.Mode().IsRegular()
}
