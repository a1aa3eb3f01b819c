package service

import (
	"io/fs"
	"path/filepath"
	"strings"
	"sync"
	"time"

	"golang.org/x/sys/unix"

	"github.com/labmesh/labmesh/api"
	"github.com/labmesh/labmesh/internal/disk"
)

// How old figures of the disk may be, and how long somebody waits for the first ones.
const (
	diskFresh = time.Minute
	diskRest  = 100 // times as long as it took to measure them, if that is more: a data dir may have a million files
	diskWait  = 500 * time.Millisecond
)

// diskKinds are the kinds of things in a data dir, in the order in which they are shown, with what their names begin with.
var diskKinds = []struct {
	kind  string
	names []string
}{
	{"ledger", []string{"ledger.duckdb"}},
	{"log and snapshots", []string{"raft"}},
	{"bundles and artifacts", []string{"blobs"}},
	{"attempts and their output", []string{"attempts", "mirror", "running"}},
	{"environments", []string{"environments"}},
	{"other", []string{""}},
}

// diskUse measures the data dir of this node, now and then, when somebody asks.
type diskUse struct {
	dir, ledger string // the ledger may be elsewhere

	mu      sync.Mutex
	last    []api.DiskKind
	stale   time.Time     // from when on that is
	looking chan struct{} // closed when the look is over; nil while nobody looks
}

// Disk is what the data dir of this node takes; nil if it takes long to find out, or cannot be done.
func (s *Mesh) Disk() *api.DiskUse {
	room, err := disk.Of(s.disk.dir)
	if err != nil {
		return nil
	}
	if kinds := s.disk.get(); kinds != nil {
		return &api.DiskUse{Total: room.Total, Free: room.Free, Kinds: kinds}
	}
	return nil
}

// get is what was measured last; nil if that takes long.
func (d *diskUse) get() []api.DiskKind {
	d.mu.Lock()
	if began := time.Now(); d.looking == nil && began.After(d.stale) {
		over := make(chan struct{})
		d.looking = over
		go func() {
			kinds := measureDisk(d.dir, d.ledger)
			d.mu.Lock()
			defer d.mu.Unlock()
			d.last, d.stale, d.looking = kinds, time.Now().Add(max(diskFresh, diskRest*time.Since(began))), nil
			close(over)
		}()
	}
	last, looking := d.last, d.looking
	d.mu.Unlock()
	if last != nil {
		return last
	}
	select {
	case <-looking:
	case <-time.After(diskWait):
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.last
}

// measureDisk adds up what files take. One that has several names counts once.
func measureDisk(dir, ledger string) []api.DiskKind {
	kinds := make([]api.DiskKind, len(diskKinds))
	for i, k := range diskKinds {
		kinds[i].Kind = k.kind
	}
	linked := map[uint64]bool{}
	add := func(path string, kind int) {
		var st unix.Stat_t
		if unix.Lstat(path, &st) != nil || linked[st.Ino] {
			return // it went meanwhile, or was counted
		}
		if st.Mode&unix.S_IFMT == unix.S_IFREG && st.Nlink > 1 {
			linked[st.Ino] = true
		}
		kinds[kind].Bytes += st.Blocks * 512
	}
	_ = filepath.WalkDir(dir, func(path string, _ fs.DirEntry, err error) error {
		if name, _ := filepath.Rel(dir, path); err == nil {
			add(path, kindOf(name))
		}
		return nil // what cannot be read is another user's, or went meanwhile
	})
	if filepath.Dir(ledger) != dir {
		files, _ := filepath.Glob(ledger + "*")
		for _, f := range files {
			add(f, 0)
		}
	}
	return kinds
}

func kindOf(name string) int {
	for i, k := range diskKinds {
		for _, begin := range k.names {
			if strings.HasPrefix(name, begin) {
				return i
			}
		}
	}
	return len(diskKinds) - 1
}
