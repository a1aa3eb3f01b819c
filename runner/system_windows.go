package runner

import (
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"

	"github.com/labmesh/labmesh"
)

const (
	defaultPath = `C:\Windows\System32;C:\Windows`
	shell       = "sh" // a line for a shell means the same on all machines; Git for Windows has one
	howToRun    = "name its interpreter, as in cmd /c FILE"
)

// tempVariables name the directory for temporary files.
var tempVariables = []string{"TMPDIR", "TMP", "TEMP"}

var systemVariables = []string{
	"ALLUSERSPROFILE", "APPDATA", "COMMONPROGRAMFILES", "COMPUTERNAME", "COMSPEC", "HOMEDRIVE", "HOMEPATH", "LOCALAPPDATA",
	"NUMBER_OF_PROCESSORS", "OS", "PATHEXT", "PROCESSOR_ARCHITECTURE", "PROGRAMDATA", "PROGRAMFILES", "PROGRAMFILES(X86)",
	"PSMODULEPATH", "SYSTEMDRIVE", "SYSTEMROOT", "USERDOMAIN", "USERNAME", "USERPROFILE", "WINDIR",
}

// Supports reports whether tasks of a kind can run on this operating system. The drivers of test frameworks need Unix.
func Supports(k labmesh.Kind) bool { return k != labmesh.Test }

// ofSystem reports whether programs of this operating system need a variable beside the inherited ones.
func ofSystem(name string) bool { return slices.Contains(systemVariables, name) }

// executable is the program that a path names, with or without its extension, or what keeps it from being run. A batch
// file is refused: cmd.exe would read its arguments as commands.
func executable(file string) (string, error) {
	path, err := exec.LookPath(file)
	if err != nil {
		return file, &os.PathError{Op: "look for", Path: file, Err: os.ErrNotExist}
	}
	if ext := strings.ToLower(filepath.Ext(path)); ext != ".exe" && ext != ".com" {
		return path, &os.PathError{Op: "run", Path: path, Err: os.ErrPermission}
	}
	return path, nil
}
