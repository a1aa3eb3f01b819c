package suite

import (
	"encoding/json"
	"io"
	"os"
	"path/filepath"
)

// GoOverlay is what -overlay has Go read in place of some files, by their paths.
type GoOverlay map[string]string

// ReadGoOverlay reads the file that -overlay names. Go says best what is wrong with it: then nothing is replaced.
func ReadGoOverlay(file string) GoOverlay {
	if info, err := os.Stat(file); err != nil || !info.Mode().IsRegular() {
		return nil
	}
	f, err := os.Open(file)
	if err != nil {
		return nil
	}
	defer f.Close()
	var overlay struct{ Replace map[string]string }
	if json.NewDecoder(io.LimitReader(f, sourceBytesMax)).Decode(&overlay) != nil {
		return nil
	}
	clean := GoOverlay{}
	for name, other := range overlay.Replace {
		clean[filepath.Clean(name)] = other
	}
	return clean
}

// files are those that Go, run in home, reads for the names in a directory, as seen from that.
func (o GoOverlay) files(home, dir string, names []string) []string {
	files := make([]string, len(names))
	below, _ := filepath.Rel(home, dir) // both are absolute
	for i, name := range names {
		files[i] = name
		if other := o[filepath.Join(below, name)]; other != "" {
			files[i], _ = filepath.Rel(dir, pathFrom(home, other))
		}
	}
	return files
}

// pathFrom is the absolute path of what a program in a directory calls so.
func pathFrom(dir, name string) string {
	if filepath.IsAbs(name) {
		return name
	}
	return filepath.Join(dir, name)
}
