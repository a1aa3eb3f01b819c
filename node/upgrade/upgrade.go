// Package upgrade restarts a node into the binary on its disk when another member asks for it. The node itself checks
// that the binary runs and that the quorum holds without it. No binary and no path ever comes over the network.
package upgrade

import (
	"context"
	"crypto/rand"
	"log/slog"
	"net"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/labmesh/labmesh"
	"github.com/labmesh/labmesh/api"
	"github.com/labmesh/labmesh/consensus"
	"github.com/labmesh/labmesh/internal/sleep"
	"github.com/labmesh/labmesh/mesh"
	"github.com/labmesh/labmesh/node/rpc"
)

// How long a node waits before it restarts.
const (
	checkTimeout = 30 * time.Second       // for the new binary
	quorumWait   = 5 * time.Second        // for voters that are not ready, or not connected yet after their own restart
	quorumPause  = 250 * time.Millisecond // between two rounds of asking them
	startsWait   = 500 * time.Millisecond // for tasks that were just placed here to reach the keeper
)

// Program is the process that runs a node.
type Program interface {
	// Replaced reports whether another binary is at the path from which the process was started.
	Replaced() bool
	// Check runs the binary at that path with the node's settings, without starting a node, and returns its version.
	Check(ctx context.Context) (version string, err error)
	// Restart stops the node and starts that binary in its place. It does not wait.
	Restart()
}

// Config is what a node needs to take part in an upgrade.
type Config struct {
	Program  Program // nil if the node cannot restart itself
	Version  string
	Host     *mesh.Host
	Replica  *consensus.Replica      // nil on a leaf
	Trusted  func() []labmesh.NodeID // the members that may ask
	Ready    <-chan struct{}         // closed when the node has caught up after its start
	Withdraw func()                  // has no more tasks placed on the node
	Logger   *slog.Logger
}

// Upgrader answers for this node. On a replica it also asks the other nodes (plan.go).
type Upgrader struct {
	cfg      Config
	boot     string
	deciding sync.Mutex // held while a request to restart is checked
	leaving  atomic.Bool
}

// New makes the upgrader of a node.
func New(cfg Config) *Upgrader { return &Upgrader{cfg: cfg, boot: rand.Text()} }

// request asks whether a node is ready. Builds of different versions exchange it: fields are only added.
type request struct {
	Check   bool   `json:"check,omitempty"`   // check a new binary too
	Restart string `json:"restart,omitempty"` // restart if this is still the node's boot
}

type reply struct {
	api.NodeBinary
	Refused *labmesh.Error `json:"refused,omitempty"`
}

// Serve answers other members until ctx ends.
func (u *Upgrader) Serve(ctx context.Context) error {
	return rpc.Serve(ctx, u.cfg.Host.Streams(rpc.UpgradeProtocol), func(ctx context.Context, conn net.Conn, req request) error {
		if !slices.Contains(u.cfg.Trusted(), labmesh.NodeID(conn.RemoteAddr().String())) {
			return nil // a member that only works may be asked, and may not ask
		}
		return rpc.Answer(conn, u.answer(ctx, req))
	})
}

func (u *Upgrader) answer(ctx context.Context, req request) (r reply) {
	version := api.Text(u.cfg.Version)
	r.NodeBinary = api.NodeBinary{State: api.BinaryCurrent, Running: version, Installed: version, Boot: u.boot, Ready: u.ready()}
	switch {
	case u.cfg.Program == nil:
		r.State = api.BinaryManual
	case req.Restart == u.boot:
		if u.check(ctx, &r.NodeBinary); r.State == api.BinaryBroken {
			r.Refused = labmesh.Refuse(labmesh.Conflict, "%s", r.Error)
		} else {
			r.Refused = u.restart(ctx)
		}
	case req.Check && u.cfg.Program.Replaced():
		u.check(ctx, &r.NodeBinary)
	}
	return r
}

func (u *Upgrader) ready() bool {
	select {
	case <-u.cfg.Ready:
		return !u.leaving.Load() && (u.cfg.Replica == nil || u.cfg.Replica.Status().Leader != "")
	default:
		return false
	}
}

func (u *Upgrader) check(ctx context.Context, b *api.NodeBinary) {
	ctx, cancel := context.WithTimeout(ctx, checkTimeout)
	defer cancel()
	version, err := u.cfg.Program.Check(ctx)
	if b.State, b.Installed = api.BinaryOutdated, api.Text(version); err != nil {
		b.State, b.Error = api.BinaryBroken, api.Text(err.Error())
	}
}

// restart restarts this node if the quorum holds without it. The node stops counting as ready before it asks the
// others, so two voters that are asked at once never both count on each other.
func (u *Upgrader) restart(ctx context.Context) *labmesh.Error {
	u.deciding.Lock()
	defer u.deciding.Unlock()
	if u.leaving.Swap(true) {
		return nil
	}
	for giveUp := time.Now().Add(quorumWait); u.cfg.Replica != nil; {
		risk := quorumRisk(u.askAll(ctx, u.cfg.Replica.Status().Voters, request{}), u.cfg.Host.ID())
		if risk == "" {
			break
		}
		if time.Now().After(giveUp) || !sleep.For(ctx, quorumPause) {
			u.leaving.Store(false)
			return labmesh.Refuse(labmesh.Conflict, "%s", risk)
		}
	}
	u.cfg.Logger.InfoContext(ctx, "restarting into the binary on disk")
	u.cfg.Withdraw()
	sleep.For(ctx, startsWait)
	u.cfg.Program.Restart()
	return nil
}
