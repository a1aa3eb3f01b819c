package consensus

import (
	"fmt"
	"math"
	"math/rand/v2"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/labmesh/labmesh"
	"github.com/labmesh/labmesh/internal/must"
)

// severed is the transport of a replica.
func (r *Replica) severed() *transport { return r.nudger.trans }

// TestAnotherLeadsSoon after a leader has died: there is one election, not a row of them.
func TestAnotherLeadsSoon(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const voters = 5
		g := startGroup(t, voters, nil)
		defer g.haltAll(t)
		for range 30 {
			time.Sleep(3 * time.Second)
			old := g.leader(t, "").cfg.ID
			died := time.Now()
			_ = g.replicas[old].severed().Close() // no word of farewell
			g.leader(t, old)
			if took := time.Since(died); took > Fast.Heartbeat+voters*turn {
				t.Errorf("another leads after %s", took)
			}
			g.halt(t, old)
			delete(g.replicas, old)
			g.start(t, old, false)
		}
	})
}

// TestAnotherLeadsSoonAfterAllHaveLed: whoever has led finds out as soon as before that another leader is silent.
func TestAnotherLeadsSoonAfterAllHaveLed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const voters = 3
		g := startGroup(t, voters, nil)
		defer g.haltAll(t)
		led := map[labmesh.NodeID]bool{}
		for range 100 {
			r := g.leader(t, "")
			if led[r.cfg.ID] = true; len(led) == voters {
				break
			}
			if err := r.Membership.TransferLeadership(t.Context()); err != nil {
				time.Sleep(turn) // it had lost it meanwhile
			}
		}
		if len(led) < voters {
			t.Fatalf("%d of %d have led", len(led), voters)
		}
		for range 30 {
			time.Sleep(3 * time.Second)
			old := g.leader(t, "").cfg.ID
			died := time.Now()
			g.net.Unplug(old)
			g.leader(t, old)
			if took := time.Since(died); took > Fast.Heartbeat+voters*turn {
				t.Errorf("another leads after %s", took)
			}
			g.net.Plug(old)
		}
	})
}

// TestAnotherLeadsSoonAfterHalfABeat: the last heartbeat of a leader may reach one follower alone. The other stands first then, and
// its second round must not meet the turn of the first.
func TestAnotherLeadsSoonAfterHalfABeat(t *testing.T) {
	const voters = 3
	for i := range 40 { // who of two that stand at once is heard first is by chance
		synctest.Test(t, func(t *testing.T) {
			g := startGroup(t, voters, nil)
			defer g.haltAll(t)
			time.Sleep(3*time.Second + time.Millisecond) // between two beats
			old := g.leader(t, "").cfg.ID
			g.net.Hold([]labmesh.NodeID{old}, []labmesh.NodeID{name(1 + i%2)})
			time.Sleep(Fast.beat())
			died := time.Now()
			g.net.Unplug(old)
			g.leader(t, old)
			if took := time.Since(died); took > Fast.Heartbeat+voters*turn {
				t.Errorf("another leads after %s", took)
			}
		})
	}
}

// TestFollowersHearWhatAnElectionCommitted: the new leader commits with its first entry what the one before it has left,
// and no state machine is given that entry.
func TestFollowersHearWhatAnElectionCommitted(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g := startGroup(t, 3, nil)
		defer g.haltAll(t)
		for i := range 10 {
			time.Sleep(3 * time.Second)
			for _, r := range g.replicas {
				r.disk.SyncTakes(20 * time.Millisecond)
			}
			old, last := g.leader(t, ""), labmesh.TaskID(fmt.Sprint(i))
			var proposing sync.WaitGroup
			proposing.Go(func() { _, _ = old.ProposeHere(t.Context(), submit(string(last))) }) // it cannot know what becomes of it
			time.Sleep(30 * time.Millisecond)                                                  // it is on its way to the disks of the others
			g.net.Unplug(old.cfg.ID)
			next := g.leader(t, old.cfg.ID)
			var known time.Time // since when the leader knows
			for all := false; !all; time.Sleep(time.Millisecond) {
				if all = true; known.IsZero() && next.View().Known(last) {
					known = time.Now()
				}
				for id, r := range g.replicas {
					all = all && (id == old.cfg.ID || r.View().Known(last))
				}
			}
			if took := time.Since(known); took > Fast.Heartbeat {
				t.Errorf("another knows after %s", took)
			}
			g.net.Plug(old.cfg.ID)
			proposing.Wait()
		}
	})
}

// TestACrowdedMachineKeepsItsLeader: heartbeats and answers that come late now and then, as where more programs run than
// there are processors for, or disks are busy, depose nobody. When the crowd is gone, a dead leader is replaced as soon as ever.
func TestACrowdedMachineKeepsItsLeader(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const voters = 3
		chance := rand.New(rand.NewPCG(1, 2))
		var mu sync.Mutex
		late := func() time.Duration { // mostly a little, and seldom a lot
			mu.Lock()
			defer mu.Unlock()
			return time.Duration(math.Pow(chance.Float64(), 6) * float64(300*time.Millisecond))
		}
		g := startGroup(t, voters, nil)
		defer g.haltAll(t)
		time.Sleep(3 * time.Second)
		_, before := g.leader(t, "").Leader()
		g.net.Late.Store(&late)
		for range 180 {
			r := g.leader(t, "")
			r.disk.SyncTakes(late())
			_, _ = r.Propose(t.Context(), submit(fmt.Sprint(time.Now().UnixNano()))) // there may be no leader just now
			time.Sleep(time.Second)
		}
		g.net.Late.Store(nil)
		for _, r := range g.replicas {
			r.disk.SyncTakes(0)
		}
		time.Sleep(3 * pulseMemory)
		leader := g.leader(t, "")
		if _, after := leader.Leader(); after > before+2 {
			t.Errorf("%d elections in three minutes", after-before)
		}
		died := time.Now()
		g.net.Unplug(leader.cfg.ID)
		g.leader(t, leader.cfg.ID)
		if took := time.Since(died); took > Fast.Heartbeat+voters*turn {
			t.Errorf("another leads after %s", took)
		}
	})
}

// TestALoneVoterLeadsAtOnce when it starts again: it need not wait for word of another.
func TestALoneVoterLeadsAtOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g := startGroup(t, 1, nil)
		defer g.haltAll(t)
		for range 20 {
			id := g.leader(t, "").cfg.ID
			g.halt(t, id)
			began := time.Now()
			g.start(t, id, false)
			g.leader(t, "")
			if took := time.Since(began); took > Fast.Heartbeat/4 {
				t.Errorf("it leads after %s", took)
			}
		}
	})
}

// TestNobodyWaitsForADeadLeader that does not even refuse: what was meant for it goes to the next at once.
func TestNobodyWaitsForADeadLeader(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const voters = 5
		g := startGroup(t, voters, nil)
		defer g.haltAll(t)
		old := g.leader(t, "")
		r := g.follower(t)
		must.Get(r.Propose(t.Context(), submit("before")))(t)
		died := time.Now()
		g.silence(old.cfg.ID)
		time.Sleep(10 * time.Millisecond) // the stream to it has broken by then
		var all sync.WaitGroup
		for i := range 10 {
			all.Go(func() {
				if _, err := r.Propose(t.Context(), submit(fmt.Sprint(i))); err != nil {
					t.Error(err)
				}
				if took := time.Since(died); took > Fast.Heartbeat+voters*turn+100*time.Millisecond {
					t.Errorf("a proposal took %s", took)
				}
			})
		}
		all.Wait()
	})
}

// TestAnotherLeadsSoonWhenTheLastInTurnLackAnEntry: that is usual when a leader dies at work.
func TestAnotherLeadsSoonWhenTheLastInTurnLackAnEntry(t *testing.T) {
	for voters, behind := range map[int][]labmesh.NodeID{3: {name(2)}, 5: {name(3), name(4)}} {
		synctest.Test(t, func(t *testing.T) {
			g := startGroup(t, voters, nil)
			defer g.haltAll(t)
			old := g.leader(t, "")
			time.Sleep(3 * time.Second)
			must.Get(old.Propose(t.Context(), submit("for all")))(t)
			time.Sleep(time.Millisecond)
			g.net.Hold([]labmesh.NodeID{old.cfg.ID}, behind)
			must.Get(old.Propose(t.Context(), submit("for a majority")))(t)
			died := time.Now()
			g.silence(old.cfg.ID)
			g.leader(t, old.cfg.ID)
			if took := time.Since(died); took > Fast.Heartbeat+round+2*turn {
				t.Errorf("of %d voters another leads after %s", voters, took)
			}
		})
	}
}
