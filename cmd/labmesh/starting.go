package main

import (
	"cmp"
	"time"

	"github.com/labmesh/labmesh/client"
	"github.com/labmesh/labmesh/node/datadir"
)

const (
	firstStartSaid = 2 * time.Second // after which a command says that it waits
	firstStartPoll = 20 * time.Millisecond
)

// awaitFirstStart lets a command follow `labmesh up &` at once: a node that joins a mesh has no key until it has caught up.
func (a *app) awaitFirstStart() error {
	if cmp.Or(a.addr, a.getenv("LABMESH_ADDR")) != "" {
		return nil
	}
	dir := cmp.Or(a.dataDir, a.getenv("LABMESH_DATA_DIR"), client.DefaultDataDir(a.getenv))
	say := time.NewTimer(firstStartSaid)
	defer say.Stop()
	for datadir.JustOpened(dir) {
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
