package node

import (
	"context"
	"errors"
	"net/http"
	"path/filepath"
	"sync/atomic"
	"time"

	"github.com/labmesh/labmesh"
	"github.com/labmesh/labmesh/api"
	"github.com/labmesh/labmesh/machine/quiet"
	"github.com/labmesh/labmesh/node/attempts"
	"github.com/labmesh/labmesh/node/datadir"
	"github.com/labmesh/labmesh/node/files"
	"github.com/labmesh/labmesh/node/httpapi"
	"github.com/labmesh/labmesh/node/rpc"
	"github.com/labmesh/labmesh/node/service"
	"github.com/labmesh/labmesh/node/upgrade"
	"github.com/labmesh/labmesh/process"
	"github.com/labmesh/labmesh/worker"
)

// Node is one node of a mesh. Open makes it, Run runs it, Close releases it.
type Node struct {
	API *Endpoint // where it answers HTTP

	cfg       Config
	began     time.Time
	dir       *datadir.Dir
	members   *members
	joiner    *joiner
	arrival   *arrival
	attempts  *attempts.Attempts
	files     *files.Files
	upgrader  *upgrade.Upgrader
	replica   *replicaNode // of a node that holds the log; else there is a leaf
	leaf      *leafNode
	link      meshLink                    // of the replica or the leaf
	door      httpapi.Door                // likewise
	processes *process.Host               // nil on a node that runs no programs
	machine   *quiet.Machine              // nil likewise
	local     atomic.Pointer[localWorker] // nil on a node that takes no work; the host asks for it before Open is done
}

// Open takes the data dir and the HTTP address, joins or founds a mesh if this
// node is in none, and readies all parts. It leaves nothing behind on error.
func Open(ctx context.Context, cfg Config) (_ *Node, err error) {
	cfg = cfg.withDefaults()
	if err := cfg.Validate(); err != nil {
		return nil, err
	}
	n := &Node{cfg: cfg, began: time.Now()}
	defer func() {
		if err != nil {
			if n.processes != nil {
				n.processes.Detach() // what an earlier life left is not to end for it
			}
			err = errors.Join(err, n.Close())
		}
	}()
	if n.dir, err = takeDataDir(cfg.DataDir); err != nil {
		return nil, err
	}
	if n.API, err = openEndpoint(cfg, n.dir); err != nil {
		return nil, err
	}
	if err := n.API.noteMove(n.dir); err != nil {
		return nil, err
	}
	if n.processes, err = openProcesses(ctx, cfg); err != nil { // early: they wait for it
		return nil, err
	}
	n.machine = openMachine(cfg, n.processes)
	n.members = &members{dir: n.dir, logger: cfg.Logger, forgets: !cfg.finds(byBook)}
	n.joiner = &joiner{cfg: cfg, dir: n.dir, members: n.members, advert: n.advert}
	if err := n.joiner.enter(ctx); err != nil {
		return nil, err
	}
	n.arrival = &arrival{cfg: cfg, dir: n.dir, members: n.members, api: n.API, ready: make(chan struct{})}
	var inputs *process.Inputs
	if n.processes != nil {
		inputs = &n.processes.Inputs
	}
	if n.attempts, err = attempts.Open(attempts.Config{
		Inputs: inputs,
		Dir:    filepath.Join(cfg.DataDir, datadir.MirrorDir), Host: n.members.host, Worker: n.worker, Replicas: n.members.replicas, Members: n.members.nodes, Logger: cfg.Logger,
	}); err != nil {
		return nil, err
	}
	if err := n.openLink(ctx); err != nil {
		return nil, err
	}
	if !cfg.Work.NoWork {
		if n.replica != nil {
			cfg.Parts.Suites = n.replica.suites()
		}
		l, err := openLocalWorker(ctx, cfg, n.processes, n.machine, n.members.host, n.link, n.attempts.Printed, n.files, newLeaseRenewer(n))
		if err != nil {
			return nil, err
		}
		n.local.Store(l)
	}
	return n, nil
}

// openLink opens the node's copy of the log, or its desk at a node that has one.
func (n *Node) openLink(ctx context.Context) (err error) {
	used := n.members.trees
	if n.members.id().Leaf {
		n.leaf, n.upgrader = newLeafNode(n), newUpgrader(n)
		used = n.leaf.trees
	}
	if n.files, err = files.Open(files.Config{
		Dir: filepath.Join(n.cfg.DataDir, datadir.BlobsDir), Max: n.cfg.BlobCache, Host: n.members.host, Streams: n.members.host.Streams(rpc.ContentProtocol),
		Members: n.members.nodes, Trusted: n.members.trusted, Used: used, Calm: func(ctx context.Context) { n.machine.Calm(ctx, calmMax) }, Logger: n.cfg.Logger,
	}); err != nil {
		return err
	}
	if n.leaf != nil {
		n.link = &leafLink{Desk: n.leaf.desk, members: n.members}
		n.door, err = n.leaf.openDoor(n.collectors())
		return err
	}
	if n.replica, err = openReplica(ctx, n); err != nil {
		return err
	}
	n.link, n.door = n.replica.link(), n.replica.door
	return nil
}

// Run takes part in the mesh until ctx ends. Then it stops taking requests,
// ends its attempts and says so, passes leadership on, and leaves.
func (n *Node) Run(ctx context.Context) error {
	host, local := n.members.host, n.local.Load()
	infra := level{
		host.Run, n.attempts.ServeLogs, n.attempts.ServeReleases, n.attempts.ServeCollected, n.attempts.ServeCopies, n.attempts.ServeAttached, n.joiner.seek, n.upgrader.Serve,
		func(ctx context.Context) error { return serveLooks(ctx, host, n.local.Load) },
		func(ctx context.Context) error { return serveOwners(ctx, host, n.local.Load) },
		func(ctx context.Context) error { return service.ServeClock(ctx, host.Streams(rpc.ClockProtocol)) },
	}
	last := level{n.attempts.SendCopies, n.files.Run} // words of attempts, which may be those of their end, and their files
	log, way, door := level{}, level{}, level{}
	work := level{func(ctx context.Context) error { return n.arrival.run(ctx, n.link, local) }}
	if r := n.replica; r != nil {
		infra = append(infra, r.ledger.Run, r.serveLedger, r.serveLeases, r.link().servePeers, r.vault.Serve)
		if r.tracer != nil {
			infra = append(infra, r.tracer.Run)
		}
		log = append(log, r.replica.Run)
		way = append(way, r.handOver)
		work = append(work, r.lead, r.vault.Run, r.audit.Run, r.service.TellUses, r.fillLedger, n.members.run, r.serveLeaves, r.serveLeafHTTP)
		door = append(door, r.gateway.Run)
	} else {
		log = append(log, n.leaf.desk.Run)
	}
	if local != nil {
		work = append(work, local.run)
	}
	if n.API.listener != nil {
		door = append(door, func(ctx context.Context) error { return n.API.serve(ctx, n.door, n.cfg.Logger) })
	}
	return runLevels(ctx, infra, last, log, way, work, door)
}

// Close releases everything, in reverse. It is safe twice.
func (n *Node) Close() (err error) {
	if l := n.local.Load(); l != nil {
		err = errors.Join(err, l.Close())
	}
	if n.replica != nil {
		err = errors.Join(err, n.replica.Close())
	}
	if n.members != nil && n.members.host != nil {
		err = errors.Join(err, n.members.host.Close())
	}
	err = errors.Join(err, n.API.Close(), n.machine.Close())
	if n.processes != nil {
		err = errors.Join(err, n.processes.Close())
	}
	if n.dir != nil {
		err = errors.Join(err, n.dir.Close())
	}
	return err
}

// ID is this node's id.
func (n *Node) ID() labmesh.NodeID { return n.members.host.ID() }

// Mesh is the mesh that this node is in.
func (n *Node) Mesh() labmesh.MeshID { return n.members.id().Mesh }

// Role is what the mesh took this node in as.
func (n *Node) Role() labmesh.Role { return n.members.id().Role }

// Leaf reports whether the node holds no copy of the log.
func (n *Node) Leaf() bool { return n.replica == nil }

// Ready is closed when the node knows a leader, has caught up, and has
// registered its worker with what its machine offers; engines are found later.
func (n *Node) Ready() <-chan struct{} { return n.arrival.ready }

// Handler answers HTTP requests, as at the URL of [Node.API].
func (n *Node) Handler() http.Handler { return n.door }

// Service is what a node that holds the log does for its users; nil on a leaf.
func (n *Node) Service() httpapi.Service {
	if n.Leaf() {
		return nil
	}
	return n.replica.service
}

// Status is the mesh as this node sees it.
func (n *Node) Status(ctx context.Context) api.Status {
	if n.Leaf() {
		return n.leaf.status()
	}
	return n.replica.service.Status(ctx)
}

// Running is how many attempts run here.
func (n *Node) Running() int {
	if w := n.worker(); w != nil {
		return w.Attempts.Running()
	}
	return 0
}

// Keeps reports whether what runs here can go on without the node.
func (n *Node) Keeps() bool { return n.processes != nil && n.processes.Keeps() }

// worker runs attempts here; nil on a node that takes no work.
func (n *Node) worker() *worker.Worker {
	if l := n.local.Load(); l != nil {
		return l.worker
	}
	return nil
}

// lookAt has a node look at its machine again, and returns what has changed.
func (n *Node) lookAt(ctx context.Context, node labmesh.NodeID) ([]string, error) {
	if node == n.ID() {
		return n.local.Load().lookAgain(ctx)
	}
	return askToLook(ctx, n.members.host, node)
}

// Recheck looks at what this machine offers once more, beside what the node does.
func (n *Node) Recheck() {
	if l := n.local.Load(); l != nil {
		l.survey.looks.want(true)
	}
}

// advert is what this node says of itself now.
func (n *Node) advert() labmesh.Advert {
	a := labmesh.Advert{API: n.API.URL(), Version: n.cfg.Version, Feature: n.cfg.feature(), Leaf: n.members.id().Leaf}
	if l := n.local.Load(); l != nil {
		l.advertise(&a)
	}
	return a
}
