package suite

import (
	"encoding/json"
	"io/fs"
	"maps"
	"os"
	"path"
	"slices"

	"github.com/labmesh/labmesh"
)

// Jest and the like write a snapshot that is missing, and pass. Where that stays on the worker, the test passes in every run.

// snapshotDirs are where they write them, beside the tests.
var snapshotDirs = []string{"__snapshots__", ".snapshots"}

// watchSnapshots looks at those of dirs below root. What it returns adds one to the result of a chunk that is new by then, or has
// grown. Times say nothing: Bun writes them all again.
func watchSnapshots(root string, dirs []string) (note func(*labmesh.Outcome)) {
	before := snapshotSizes(root, dirs)
	return func(o *labmesh.Outcome) {
		now := snapshotSizes(root, dirs)
		maps.DeleteFunc(now, func(name string, size int64) bool { return size <= before[name] })
		var result map[string]json.RawMessage
		if len(now) > 0 && json.Unmarshal(o.Result, &result) == nil {
			result["snapshot"] = encode(clipName(slices.Sorted(maps.Keys(now))[0]))
			o.Result = encode(result)
		}
	}
}

func snapshotSizes(root string, dirs []string) map[string]int64 {
	sizes := map[string]int64{}
	within, err := os.OpenRoot(root)
	if err != nil {
		return sizes
	}
	defer within.Close()
	for _, dir := range dirs {
		for _, name := range snapshotDirs {
			at := path.Join(dir, name)
			if info, err := within.Stat(at); err != nil || !info.IsDir() {
				continue
			}
			files, _ := fs.ReadDir(within.FS(), at) // what cannot be read has none
			for _, f := range files {
				if info, err := f.Info(); err == nil && info.Mode().IsRegular() {
					sizes[path.Join(at, f.Name())] = info.Size()
				}
			}
		}
	}
	return sizes
}

// dirsOf are the directories that hold files.
func dirsOf(files []string) (dirs []string) {
	for _, file := range files {
		dirs = append(dirs, path.Dir(file))
	}
	return unique(dirs)
}
