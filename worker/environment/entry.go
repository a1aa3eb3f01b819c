package environment

import (
	"context"
	"encoding/json"
	"errors"
	"os"
	"path/filepath"
	"time"

	"github.com/labmesh/labmesh/internal/disk"
)

// Names in the directory of an environment.
const (
	recordName  = "record.json" // written last
	pythonName  = "python"      // the virtual environment
	filesName   = "files"       // the copy of a bundle in which something was installed
	layName     = "lay.sh"      // lays what was left there into a work directory
	packageName = "requirements.txt"
)

// entry is an environment, or one that is being made. The mutex of [Environments] guards it.
type entry struct {
	dir    string
	record *record // nil until it can be used
	users  int     // attempts that use it
	used   time.Time

	touched time.Time // used, as the disk has it
	work    *work     // that makes it; nil where nothing does
	failed  error     // why it could not be made
	at      time.Time // when that was
}

// record is what is known of an environment.
type record struct {
	Key      string           `json:"key"`      // by which other machines know it
	At       string           `json:"at"`       // its directory, which scripts in it name
	Packages int              `json:"packages"` // of Python
	Conda    bool             `json:"conda,omitempty"`
	Marks    map[string]int64 `json:"marks"` // when directories were changed into which packages are installed
	Lay      bool             `json:"lay,omitempty"`
	// Activation are the variables that conda sets for its programs.
	Activation map[string]string `json:"activation,omitempty"`
}

func readRecord(dir string) (*record, time.Time, error) {
	file := filepath.Join(dir, recordName)
	data, err := os.ReadFile(file)
	if err != nil {
		return nil, time.Time{}, err
	}
	info, err := os.Stat(file)
	if err != nil {
		return nil, time.Time{}, err
	}
	var r record
	return &r, info.ModTime(), json.Unmarshal(data, &r)
}

// finish makes dir an environment, once all that is in it is on the disk.
func (r *record) finish(dir string) error {
	r.At, r.Marks = dir, marksOf(dir)
	data, err := json.Marshal(r)
	if err != nil {
		return err
	}
	return errors.Join(syncAll(dir), disk.Replace(filepath.Join(dir, recordName), data, 0o600))
}

// marksOf are the times of the directories that an installation into dir changes.
func marksOf(dir string) map[string]int64 {
	marks := map[string]int64{}
	sites, _ := filepath.Glob(filepath.Join(dir, pythonName, "lib", "python*", "site-packages"))
	for _, at := range append(sites, filepath.Join(dir, pythonName, "bin")) {
		if info, err := os.Stat(at); err == nil {
			rel, _ := filepath.Rel(dir, at)
			marks[rel] = info.ModTime().UnixNano()
		}
	}
	return marks
}

// whole reports whether the environment is as it was made: its interpreter is there, and no task has installed into it.
func (x *entry) whole() bool {
	for rel, at := range x.record.Marks {
		if info, err := os.Stat(filepath.Join(x.dir, rel)); err != nil || info.ModTime().UnixNano() != at {
			return false
		}
	}
	if _, err := os.Stat(filepath.Join(x.dir, pythonName)); err != nil {
		return x.record.Lay
	}
	return x.record.Conda || isFile(filepath.Join(x.dir, pythonName, "bin", "python")) // conda also makes some without
}

// use notes that x is used.
func (x *entry) use(now time.Time) {
	x.used = now
	if now.Sub(x.touched) > touchedEach {
		x.touched = now
		_ = os.Chtimes(filepath.Join(x.dir, recordName), now, now) // else it goes too early, and is made again
	}
}

// work is the making of an environment.
type work struct {
	key     string // of the environment
	waiting int    // attempts
	stop    context.CancelFunc
	over    chan struct{} // closed when it has ended
	said    string        // what was made, for people
	err     error
}
