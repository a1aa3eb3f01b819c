package suite

import (
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/labmesh/labmesh/worker"
)

// hasBytesMax bounds each kind of names in [has]: a line of a list has 4 MiB, and JSON may take six bytes for one.
const hasBytesMax = 300 << 10

// unrunMax is how many of [has.Unrun] are told: they are examples.
const unrunMax = 3

// has is what a list says besides its cases, for whoever compares it with those of other workers. It is in the first line: older nodes
// refuse one without a test.
type has struct {
	Names    []string `json:"has,omitempty"`      // of modules and programs, in small letters, after the interpreter's, as in "python 3.12"
	Imported []string `json:"imported,omitempty"` // files, also those without tests
	Unrun    []string `json:"unrun,omitempty"`    // ids of what pytest would run, and unittest does not

	Deselected int `json:"deselected,omitempty"` // how many tests pytest has left out
}

// has is that of this machine, where f was found for an attempt.
func (f *found) has(a *worker.Attempt) has {
	user := "user other" // suite/skips.go reads these
	if a.Owner == nil && os.Geteuid() == 0 {
		user = "user root"
	}
	names := append([]string{user}, f.modules...)
	if f.python != "" {
		names = slices.Insert(names, 0, f.python)
	}
	modules := map[string]bool{}
	for i := range names {
		names[i] = strings.ToLower(names[i])
		modules[names[i]] = true
	}
	dirs := filepath.SplitList(os.Getenv("PATH"))
	if a.Installed != nil {
		dirs = append(dirs, filepath.SplitList(a.Installed.Bin)...)
	}
	for _, at := range dirs {
		entries, _ := os.ReadDir(at) // what cannot be read has no programs
		for _, e := range entries {
			name := strings.ToLower(e.Name())
			if names = append(names, name); modules[name] {
				names = append(names, "twice "+name) // suite/unlike.go reads that
			}
		}
	}
	return has{bounded(unique(names)), bounded(f.imported), f.unrun[:min(len(f.unrun), unrunMax)], f.deselected}
}

// bounded are as many of names as there is room for.
func bounded(names []string) []string {
	room := hasBytesMax
	for i, name := range names {
		if room -= len(name) + 1; room < 0 {
			return names[:i]
		}
	}
	return names
}
