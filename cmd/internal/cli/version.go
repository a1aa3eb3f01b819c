package cli

import (
	"cmp"
	"fmt"
	"runtime"
	"runtime/debug"
)

// Version says which build a binary is.
type Version struct {
	Version string `json:"version"`
	Commit  string `json:"commit,omitempty"`
	Dirty   bool   `json:"modified,omitempty"` // built from a changed tree
	Go      string `json:"go"`
	OS      string `json:"os"`
	Arch    string `json:"arch"`
}

// ReadVersion is the version of this binary. Release is the name that it was given when it was linked, if any.
func ReadVersion(release string) Version {
	v := Version{Version: release, Go: runtime.Version(), OS: runtime.GOOS, Arch: runtime.GOARCH}
	info, ok := debug.ReadBuildInfo()
	if ok {
		if v.Version == "" && info.Main.Version != "(devel)" {
			v.Version = info.Main.Version
		}
		for _, s := range info.Settings {
			switch s.Key {
			case "vcs.revision":
				v.Commit = s.Value
			case "vcs.modified":
				v.Dirty = s.Value == "true"
			}
		}
	}
	if v.Version == "" {
		v.Version = "devel"
	}
	return v
}

func (v Version) String() string {
	commit := cmp.Or(v.Commit, "unknown")
	if v.Dirty {
		commit += " (modified)"
	}
	return fmt.Sprintf("%s, commit %s, %s, %s/%s", v.Version, commit, v.Go, v.OS, v.Arch)
}
