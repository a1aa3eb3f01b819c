//go:build unix

package runner

import (
	"os"

	"github.com/labmesh/labmesh"
)

const (
	defaultPath = "/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin" // for a node that has no PATH
	shell       = "/bin/sh"
	howToRun    = "make it executable (chmod +x)"
)

// tempVariables name the directory for temporary files.
var tempVariables = []string{"TMPDIR"}

// Supports reports whether tasks of a kind can run on this operating system.
func Supports(labmesh.Kind) bool { return true }

// ofSystem reports whether programs of this operating system need a variable beside the inherited ones.
func ofSystem(string) bool { return false }

// executable is the program that a path names, or what keeps it from being run.
func executable(file string) (string, error) {
	info, err := os.Stat(file)
	if err == nil && (info.IsDir() || info.Mode()&0o111 == 0) {
		err = &os.PathError{Op: "run", Path: file, Err: os.ErrPermission}
	}
	return file, err
}
