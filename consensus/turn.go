package consensus

import (
	"context"
	"slices"
	"time"

	"github.com/hashicorp/raft"

	"github.com/labmesh/labmesh"
)

const (
	// turn is between two followers that find out that their leader is silent.
	turn = 40 * time.Millisecond
	// round is how long it takes until every voter has had its turn: a leader has at most four followers that vote. With half a turn
	// more nobody asks again just when another stands who has had one heartbeat more.
	round = 4*turn + turn/2
	// hair is by how much raft's patience is changed to have it look at once.
	hair = time.Microsecond
)

// patience sets how long raft waits for a heartbeat before it stands for election.
type patience struct {
	cfg        *Config
	node       *raft.Raft
	trans      *transport
	tenures    *tenures
	membership *Membership
}

// keepTouch has a leader send its heartbeats, and a follower find out that its leader sends none. It alone
// changes raft's settings, which are read, changed and written as a whole.
//
// Raft has a clock for the heartbeats to each follower, which goes off after one to two tenths of its patience. With
// timeouts as short as ours that costs an idle leader some percent of a core. So a leader's patience
// is set so long that those clocks go off after the next beat. The patience of the followers is not changed by this.
func (p *patience) keepTouch(ctx context.Context) {
	timer := time.NewTimer(0)
	defer timer.Stop()
	for ctx.Err() == nil {
		tenure, changed := p.tenures.current()
		if tenure != nil {
			beat := p.cfg.Profile.beatAmid(p.trans.answer.longest(time.Now()))
			p.set(beat * 10)
			p.node.VerifyLeader() // the outcome is of no interest: raft sends a heartbeat to each follower at once
			timer.Reset(beat)
		} else {
			wanted := p.cfg.Profile.patienceAmid(p.trans.beats.longest(time.Now()))
			timer.Reset(p.standInTurn(wanted))
		}
		select {
		case <-timer.C:
		case <-changed:
		case <-ctx.Done():
		}
	}
}

// standInTurn has the voters find out that their leader is silent as soon as it has been for long
// enough, one after the other, in the order of their ids. It returns when to look again.
//
// By itself raft looks at random times, between one and three times its patience after the last heartbeat. The first to look
// cannot win then: a voter that still believes in the leader refuses. It waits for another
// election, and so may the next. In turn, the voter with which a majority has given the leader up
// wins at once, and no two stand at the same time. Should its log lack something, the voters before it
// ask again in a second round, see [transport.RequestPreVote].
func (p *patience) standInTurn(wanted time.Duration) time.Duration {
	_, id := p.node.LeaderWithID()
	leader := labmesh.NodeID(id)
	if leader == "" && slices.Equal(p.membership.voters(), []labmesh.NodeID{p.cfg.ID}) {
		p.checkLeader(wanted) // there is no leader to wait for
	}
	if leader == "" || leader == p.cfg.ID {
		p.set(wanted)
		return wanted
	}
	wait := wanted - time.Since(p.node.LastContact())
	if wait <= 0 {
		wait += time.Duration(p.place(leader)) * turn
	}
	if wait <= 0 {
		p.checkLeader(wanted)
		return wanted
	}
	p.set(2 * wanted) // by its own clock raft would stand out of turn
	return wait
}

// RequestPreVote asks a voter whether it would vote for this one, and asks again a round later if it would not. The voters that
// stand first are refused, because the others still believe in the leader. Yet they may be the only ones with the newest
// entry, and raft would have them wait for a whole election timeout. They ask again in the same order, so no two stand at once.
func (t *transport) RequestPreVote(id raft.ServerID, to raft.ServerAddress, req *raft.RequestPreVoteRequest, resp *raft.RequestPreVoteResponse) error {
	again := time.NewTimer(round)
	defer again.Stop()
	if err := t.NetworkTransport.RequestPreVote(id, to, req, resp); err != nil || resp.Granted || resp.Term > req.Term {
		return err
	}
	select {
	case <-again.C:
		*resp = raft.RequestPreVoteResponse{}
		return t.NetworkTransport.RequestPreVote(id, to, req, resp)
	case <-t.closed.Done():
		return nil
	}
}

// place is how many voters find out before this one that the leader is silent.
func (p *patience) place(leader labmesh.NodeID) int {
	others := slices.DeleteFunc(p.membership.voters(), func(id labmesh.NodeID) bool { return id == leader })
	slices.Sort(others)
	return max(slices.Index(others, p.cfg.ID), 0)
}

// checkLeader has raft check now whether its leader is silent. Raft does that when its patience becomes shorter.
func (p *patience) checkLeader(wanted time.Duration) {
	p.set(wanted + hair)
	p.set(wanted)
}

// set is for keepTouch alone. Raft refuses settings by which an election takes less than its patience.
func (p *patience) set(wanted time.Duration) {
	conf := p.node.ReloadableConfig()
	if conf.HeartbeatTimeout == wanted {
		return
	}
	conf.HeartbeatTimeout, conf.ElectionTimeout = wanted, max(p.cfg.Profile.Election, wanted)
	if err := p.node.ReloadConfig(conf); err != nil {
		p.cfg.Logger.Warn("raft keeps its patience", "wanted", wanted, "err", err)
	}
}
