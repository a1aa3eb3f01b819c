package node

import (
	"context"
	"crypto/rand"
	"sync/atomic"
	"time"

	"github.com/labmesh/labmesh"
	"github.com/labmesh/labmesh/node/datadir"
	"github.com/labmesh/labmesh/security"
)

// When memory is given back that was needed once.
const (
	trimAfter = 3 * time.Second // after the start
	trimAgain = 5 * time.Second // later, what the coming of the next nodes needed
)

// arrival makes a node that has started known: to its mesh, and to the command line on its machine.
type arrival struct {
	cfg      Config
	dir      *datadir.Dir
	members  *members
	api      *Endpoint
	caughtUp atomic.Bool   // the node has seen the mesh as it was after the node had started, or later
	ready    chan struct{} // closed when the node is of use
}

// run makes the node known, says that it is ready, and gives back what only the start needed. local is
// the node's worker, nil where it takes no work.
func (a *arrival) run(ctx context.Context, link meshLink, local *localWorker) error {
	if err := a.makeKnown(ctx, link); err != nil {
		return err
	}
	if local != nil {
		select {
		case <-local.settled:
		case <-ctx.Done():
			return nil
		}
	}
	close(a.ready)
	for _, wait := range []time.Duration{trimAfter, trimAgain} {
		select {
		case <-time.After(wait):
			if err := trim(); err != nil {
				a.cfg.Logger.DebugContext(ctx, "memory of the start not given back", "err", err)
			}
		case <-ctx.Done():
		}
	}
	<-ctx.Done()
	return nil
}

// makeKnown founds the mesh in the log if this node is its founder, and gives
// the person at this machine a key, once.
func (a *arrival) makeKnown(ctx context.Context, link meshLink) error {
	access, err := a.dir.LoadAPI()
	if err != nil {
		return err
	}
	id := a.members.id()
	var key labmesh.Key
	if access.APIKey == "" && id.Role == labmesh.RoleNode {
		if access.APIKey, key, err = security.MintKey(rand.Reader, labmesh.RoleAdmin, "admin@"+a.cfg.Hostname); err != nil {
			return err
		}
	}
	access.URL, access.Node, access.Mesh = a.api.localURL(), a.members.host.ID(), id.Mesh
	var cmds []labmesh.Command
	if id.Founder {
		self := labmesh.Member{Node: a.members.host.ID(), Hostname: a.cfg.Hostname, Addrs: a.members.host.Addrs()}
		cmds = append(cmds, labmesh.FoundMesh{Mesh: id.Mesh, Founder: self, Key: key, Level: a.cfg.feature()})
	}
	if key.ID != "" {
		cmds = append(cmds, labmesh.PutKey{Key: key})
	}
	if len(cmds) == 0 {
		cmds = append(cmds, labmesh.WakeTasks{}) // what comes back tells how far to catch up
	}
	index, err := a.insist(ctx, link, cmds...)
	if err != nil || ctx.Err() != nil {
		return err
	}
	if err := link.Await(ctx, index); err != nil {
		return err
	}
	if err := a.dir.SaveAPI(access); err != nil { // before the node says that it is ready: who waits for that looks for the key next
		return err
	}
	a.caughtUp.Store(true)
	return nil
}

// insist proposes until the mesh has taken the commands or ctx ends.
func (a *arrival) insist(ctx context.Context, link meshLink, cmds ...labmesh.Command) (uint64, error) {
	var told time.Time
	for {
		rc, err := link.Propose(ctx, cmds...)
		switch {
		case ctx.Err() != nil:
			return 0, ctx.Err()
		case err == nil:
			for _, answer := range rc.Answers {
				if answer.Refused != nil && answer.Refused.Reason != labmesh.Invalid {
					return 0, answer.Refused
				}
			}
			return rc.Index, nil
		case labmesh.ReasonOf(err) != labmesh.Unavailable:
			return 0, err
		}
		if time.Since(told) > insistTell {
			told = time.Now()
			a.cfg.Logger.WarnContext(ctx, "waiting for a leader: a majority of the voters must be up and reachable, a node that is to hold the log needs a place under --max-replicas, and one that was banned is not let in again", "connected", len(a.members.host.Connected()), "err", err)
		}
		select {
		case <-time.After(insistPause):
		case <-ctx.Done():
		}
	}
}

// How often a proposal that must get through is repeated, and talked about.
const (
	insistPause = 100 * time.Millisecond
	insistTell  = 10 * time.Second
)
