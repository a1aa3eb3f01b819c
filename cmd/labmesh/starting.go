package main

import (
	"cmp"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"time"

	"github.com/labmesh/labmesh/client"
	"github.com/labmesh/labmesh/node/datadir"
)

const (
	firstStartMax  = 15 * time.Second // for which commands wait for a node that starts for the first time
	firstStartSaid = 2 * time.Second  // after which they say so
	firstStartPoll = 20 * time.Millisecond
)

// startsFirst reports whether a node has just made a data dir, and has not yet written there where it answers. Its lock is not
// tried: a node that starts at that moment would find it taken.
func startsFirst(dir string) bool {
	if _, err := os.Stat(filepath.Join(dir, "api.json")); !errors.Is(err, fs.ErrNotExist) {
		return false
	}
	lock, err := os.Stat(filepath.Join(dir, datadir.LockFile))
	return err == nil && time.Since(lock.ModTime()).Abs() < firstStartMax
}

// awaitFirstStart lets a command follow `labmesh up &` at once: a node that joins a mesh has no key until it has caught up.
func (a *app) awaitFirstStart() error {
	if cmp.Or(a.addr, a.getenv("LABMESH_ADDR")) != "" {
		return nil
	}
	dir := cmp.Or(a.dataDir, a.getenv("LABMESH_DATA_DIR"), client.DefaultDataDir(a.getenv))
	say := time.NewTimer(firstStartSaid)
	defer say.Stop()
	for startsFirst(dir) {
		select {
		case <-a.interrupted:
			return exitError{exitInterrupted, ""}
		case <-say.C:
			a.note("labmesh: waiting for the node that starts in %s", printable(dir))
		case <-time.After(firstStartPoll):
		}
	}
	return nil
}
