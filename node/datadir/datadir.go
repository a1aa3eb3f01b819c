// Package datadir is the directory that one node, and no other, keeps everything in.
package datadir

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"time"

	"golang.org/x/sys/unix"

	"github.com/labmesh/labmesh"
)

// Names in a data dir. node.key and peers.json belong to the mesh, raft/ to
// consensus, attempts/ and mirror/ to worker, running/ to process, blobs/ to content, ledger.duckdb to the store.
const (
	LockFile    = "lock"
	MeshFile    = "mesh.json"
	apiFile     = "api.json"
	InviteFile  = "invite.json"
	SealFile    = "seal.keys"
	TLSFile     = "tls.pem"
	AuditFile   = "audit.spool"
	AttemptsDir = "attempts"
	RunningDir  = "running"
	MirrorDir   = "mirror"
	BlobsDir    = "blobs"
	LedgerFile  = "ledger.duckdb"

	EnvironmentsDir = "environments" // what is installed for tasks
)

// FormatVersion stamps a data dir. A newer one is not touched. Version 2 keeps what
// raft promised in raft/meta.json, which builds of version 1 would not look for.
const FormatVersion = 2

// Dir is the directory that one node, and no other, keeps everything in.
type Dir struct {
	Path string
	lock *os.File
}

// Identity is who this node is in which mesh. It outlives restarts: until the
// log speaks again, it tells whom to trust.
type Identity struct {
	Format  int            `json:"format"`
	Mesh    labmesh.MeshID `json:"mesh_id"`
	Role    labmesh.Role   `json:"role"`
	Founder bool           `json:"founder,omitempty"`
	// Leaf says that the node holds no copy of the log. Replicas are then those that do, as far as it is known.
	Leaf     bool             `json:"leaf,omitempty"`
	Replicas []labmesh.NodeID `json:"replicas,omitempty"`
	Members  []labmesh.Member `json:"members,omitempty"`
}

// Access tells the command line on this machine where the node is, and lets
// it in. It is for the node's user alone.
type Access struct {
	URL    string         `json:"url"`
	APIKey string         `json:"api_key,omitempty"`
	Node   labmesh.NodeID `json:"node_id"`
	Mesh   labmesh.MeshID `json:"mesh_id"`
}

// Open makes the directory if it is not there, and locks it.
func Open(path string) (*Dir, error) {
	if err := os.MkdirAll(path, 0o700); err != nil {
		return nil, fmt.Errorf("make data dir: %w", err)
	}
	f, err := os.OpenFile(filepath.Join(path, LockFile), os.O_RDWR|os.O_CREATE, 0o600)
	if err != nil {
		return nil, fmt.Errorf("open data dir %s: %w", path, err)
	}
	err = unix.Flock(int(f.Fd()), unix.LOCK_EX|unix.LOCK_NB)
	if errors.Is(err, unix.EWOULDBLOCK) {
		err = labmesh.Refuse(labmesh.Invalid, "data dir %s is in use by another labmesh node: stop that one, or give this one its own --data-dir", path)
	}
	if err != nil {
		return nil, errors.Join(err, f.Close())
	}
	d := &Dir{Path: path, lock: f}
	d.stamp(time.Now())
	return d, nil
}

// stamp gives the lock the time that [JustOpened] reads.
func (d *Dir) stamp(at time.Time) {
	t := unix.NsecToTimeval(at.UnixNano())
	_ = unix.Futimes(int(d.lock.Fd()), []unix.Timeval{t, t}) // without it a command waits in vain, or does not wait
}

// firstStartMax is how long a node is taken to be starting.
const firstStartMax = 15 * time.Second

// JustOpened reports whether a node has just opened a data dir, and has not yet written there where it answers. The lock is not
// tried: a node that starts at that moment would find it taken.
func JustOpened(path string) bool {
	if _, err := os.Stat(filepath.Join(path, apiFile)); !errors.Is(err, fs.ErrNotExist) {
		return false
	}
	lock, err := os.Stat(filepath.Join(path, LockFile))
	return err == nil && time.Since(lock.ModTime()).Abs() < firstStartMax
}

// File is the path of a file in the data dir.
func (d *Dir) File(name string) string { return filepath.Join(d.Path, name) }

// Close lets another node have the directory.
func (d *Dir) Close() error {
	d.stamp(time.Now().Add(-2 * firstStartMax))
	if err := d.lock.Close(); err != nil && !errors.Is(err, os.ErrClosed) {
		return fmt.Errorf("release data dir %s: %w", d.Path, err)
	}
	return nil
}

// LoadIdentity reads who this node is; false when it is in no mesh yet.
func (d *Dir) LoadIdentity() (id Identity, ok bool, err error) {
	err = d.Load(MeshFile, &id)
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return Identity{}, false, nil
	case err != nil:
		return Identity{}, false, err
	case id.Format > FormatVersion:
		return Identity{}, false, labmesh.Refuse(labmesh.Invalid, "data dir %s was written by a newer labmesh (format %d, this build knows %d): upgrade labmesh", d.Path, id.Format, FormatVersion)
	}
	return id, true, nil
}

// SaveIdentity writes down who this node is.
func (d *Dir) SaveIdentity(id Identity) error {
	id.Format = FormatVersion
	return d.Save(MeshFile, id)
}

// LoadAPI reads how the command line reaches this node; it is empty at first.
func (d *Dir) LoadAPI() (Access, error) {
	var a Access
	err := d.Load(apiFile, &a)
	if errors.Is(err, fs.ErrNotExist) {
		err = nil
	}
	return a, err
}

// SaveAPI writes it down.
func (d *Dir) SaveAPI(a Access) error { return d.Save(apiFile, a) }

// Load reads a file of JSON.
func (d *Dir) Load(name string, to any) error {
	data, err := os.ReadFile(d.File(name))
	if err != nil {
		return err
	}
	if err := json.Unmarshal(data, to); err != nil {
		return fmt.Errorf("read %s: %w", d.File(name), err)
	}
	return nil
}

// Save is Write for JSON.
func (d *Dir) Save(name string, v any) error {
	data, err := json.MarshalIndent(v, "", "  ")
	if err != nil {
		return fmt.Errorf("write %s: %w", name, err)
	}
	return d.Write(name, append(data, '\n'))
}

// Write replaces a file whole or not at all. Only the user of the node may read it.
func (d *Dir) Write(name string, data []byte) error {
	tmp, err := os.CreateTemp(d.Path, name+".*") // 0600
	if err != nil {
		return fmt.Errorf("write %s: %w", name, err)
	}
	_, err = tmp.Write(data)
	err = errors.Join(err, tmp.Sync(), tmp.Close())
	if err == nil {
		err = os.Rename(tmp.Name(), d.File(name))
	}
	if err != nil {
		return fmt.Errorf("write %s: %w", d.File(name), errors.Join(err, os.Remove(tmp.Name())))
	}
	return nil
}
