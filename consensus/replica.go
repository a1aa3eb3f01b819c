package consensus

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"
	"golang.org/x/sync/errgroup"

	"github.com/labmesh/labmesh"
	"github.com/labmesh/labmesh/state"
)

// Replica is this node's copy of the log and of the state that follows from it.
type Replica struct {
	cfg       Config
	storage   *storage
	machine   *machine
	committer *committer
	asks      asks
	// Membership is which replicas there are.
	Membership *Membership
	forward    *forwarder
	nudger     *nudger
	clock      clock
	tenures    tenures

	node   atomic.Pointer[raft.Raft] // nil until Run
	life   context.Context           // ends when the replica begins to stop
	stop   context.CancelFunc
	done   chan struct{} // closed when Run has settled everything
	ending sync.Once
}

// Open opens the log in cfg.Dir. The replica takes part once [Replica.Run] runs.
func Open(_ context.Context, cfg Config) (*Replica, error) {
	if err := cfg.validate(); err != nil {
		return nil, err
	}
	if cfg.Profile == (Profile{}) {
		cfg.Profile = Fast
	}
	if err := undiverged(cfg.Dir); err != nil {
		return nil, err
	}
	s, err := openStorage(cfg)
	if err != nil {
		return nil, err
	}
	r := &Replica{cfg: cfg, storage: s, done: make(chan struct{})}
	r.life, r.stop = context.WithCancel(context.Background())
	r.nudger = newNudger(
		func(term uint64) bool { return leading(r.node.Load(), term) },
		func() uint64 { return committed(r.node.Load()) })
	r.machine = newMachine(r.life, cfg.Ledger, r.nudger.poke)
	r.Membership = &Membership{node: &r.node, asks: &r.asks, nudger: r.nudger}
	r.machine.sums = newSums(cfg, r.Membership.voters, r.machine.fail)
	s.damaged = func(err error) { _ = r.machine.fail(err) } // nothing is applied beyond it
	r.committer = newCommitter(r.Now)
	r.forward = newForwarder(cfg.Forward, func() labmesh.NodeID { leader, _ := r.Leader(); return leader })
	return r, nil
}

// Run takes part in the mesh until ctx ends, and then returns nil. It returns
// an error when this replica can take part no more: an entry cannot be read by
// this build, or the disk has refused a write. It is called once.
func (r *Replica) Run(ctx context.Context) error {
	defer r.finish()
	roles := make(chan bool, 8)
	conf := r.cfg.raft(roles)
	layer, err := listen(r.life, r.cfg.ID, r.cfg.Raft)
	if err != nil {
		return fmt.Errorf("run replica: %w", err)
	}
	trans := newTransport(layer, r.nudger, conf.Logger)
	defer trans.Close()
	if err := bootstrap(r.cfg, r.storage, conf, trans); err != nil {
		return err
	}
	node, err := raft.NewRaft(conf, r.machine, r.storage, r.storage, r.storage.snaps, trans)
	if err != nil {
		return fmt.Errorf("start raft: %w", errors.Join(err, r.machine.Failure()))
	}
	r.nudger.start(node, trans)
	r.node.Store(node)
	return r.serve(ctx, node, trans, roles)
}

// bootstrap writes the first configuration of a mesh that is being founded.
func bootstrap(cfg Config, s *storage, conf *raft.Config, trans raft.Transport) error {
	if !cfg.Found {
		return nil
	}
	self := raft.Server{Suffrage: raft.Voter, ID: conf.LocalID, Address: raft.ServerAddress(cfg.ID)}
	err := raft.BootstrapCluster(conf, s, s, s.snaps, trans,
		raft.Configuration{Servers: []raft.Server{self}})
	if err != nil && !errors.Is(err, raft.ErrCantBootstrap) {
		return fmt.Errorf("found mesh: %w", err)
	}
	return nil
}

// serve runs the loops around raft and stops them in order: first those that
// bring commands, then raft, which settles its open entries, then the rest.
func (r *Replica) serve(ctx context.Context, node *raft.Raft, trans *transport, roles <-chan bool) error {
	leaders := make(chan raft.Observation, 8)
	observer := raft.NewObserver(leaders, false, func(o *raft.Observation) bool {
		_, ok := o.Data.(raft.LeaderObservation)
		return ok
	})
	node.RegisterObserver(observer)
	defer node.DeregisterObserver(observer)

	settled, answered, halted := make(chan struct{}), make(chan struct{}), make(chan struct{})
	var around sync.WaitGroup
	around.Go(func() { defer close(settled); r.committer.settle(r.cfg.Timings) })
	around.Go(func() { r.watchRoles(node, roles, halted) })

	silence := &patience{cfg: &r.cfg, node: node, trans: trans, tenures: &r.tenures, membership: r.Membership}
	report := func(ctx context.Context, report labmesh.ReportState) error {
		_, err := r.Propose(ctx, report)
		return err
	}
	loops, ending := errgroup.WithContext(ctx)
	loops.Go(func() error { r.committer.run(ending, node); return nil })
	loops.Go(func() error { r.nudger.run(ending); return nil })
	loops.Go(func() error { silence.keepTouch(ending); return nil })
	loops.Go(func() error {
		r.machine.keepShort(ending, node, cmp.Or(r.cfg.snapshotCommands, snapshotCommands))
		return nil
	})
	loops.Go(func() error { r.forward.watch(ending, leaders); return nil })
	loops.Go(func() error { return serveForwards(ending, r) })
	loops.Go(func() error { r.machine.sums.run(ending, report); return nil })
	loops.Go(func() error { return awaitFailure(ending, r.machine, r.storage) })
	<-ending.Done()
	r.stop()
	err := loops.Wait()
	close(r.committer.sent)
	go func() { defer close(answered); r.asks.settle() }() // not waited for longer than for raft
	halt(node, trans, r.machine, r.storage, settled, answered)
	close(halted)
	around.Wait()
	r.committer.drain()
	return err
}

// halt stops raft. It first lets raft settle the entries and questions under way, since raft
// never answers them once it is shut down; when they do
// not settle, closing the streams makes a leader step down, which settles them.
func halt(node *raft.Raft, trans *transport, m *machine, s *storage, settled ...<-chan struct{}) {
	await := func(limit time.Duration) {
		over := time.After(limit)
		for _, done := range settled {
			select {
			case <-done:
			case <-over:
				return
			}
		}
	}
	if m.Failure() == nil && s.Failure() == nil {
		await(settleTimeout)
	}
	trans.Close() // from here on this replica sends nothing
	// A state machine that is far behind would reach what is under way too late.
	_ = m.fail(raft.ErrRaftShutdown)
	await(stopTimeout)
	stopped := node.Shutdown()
	s.release()
	_ = stopped.Error() // always nil; returns when raft's goroutines have
}

// keepShort takes a snapshot when a restart would have much to do. Raft counts entries, not what is in them.
func (m *machine) keepShort(ctx context.Context, node *raft.Raft, most int64) {
	tick := time.NewTicker(snapshotLook)
	defer tick.Stop()
	for {
		select {
		case <-tick.C:
		case <-ctx.Done():
			return
		}
		if m.work.Load() >= most {
			_ = node.Snapshot().Error() // raft has said what is wrong; the next look tries again
		}
	}
}

// awaitFailure returns the error that makes it impossible to go on.
func awaitFailure(ctx context.Context, m *machine, s *storage) error {
	select {
	case <-ctx.Done():
		return nil
	case <-m.failed:
		return m.Failure()
	case <-s.failed:
		return s.Failure()
	}
}

// watch gives up the stream to a leader that has been replaced, and the call of one that is silent.
func (f *forwarder) watch(ctx context.Context, seen <-chan raft.Observation) {
	for {
		select {
		case <-ctx.Done():
			return
		case o := <-seen:
			l := labmesh.NodeID(o.Data.(raft.LeaderObservation).LeaderID)
			f.turnTo(l)
			if l != "" {
				f.follow(l)
			}
		}
	}
}

// finish releases all callers that wait for this replica.
func (r *Replica) finish() {
	r.ending.Do(func() {
		r.stop()
		r.tenures.close()
		r.forward.close()
		close(r.done)
	})
}

// Close closes the log. Run must have returned, if it was called. It is safe twice.
func (r *Replica) Close() error {
	r.finish()
	return r.storage.Close()
}

// View is the state as this replica knows it. It is a value: it never changes.
func (r *Replica) View() state.View { return r.machine.current.Load().view }

// Changed is closed when the next view is published. Take it first and then
// look at the view, or a change between the two goes unseen.
func (r *Replica) Changed() <-chan struct{} { return r.machine.current.Load().changed }

// Await returns once this replica has applied the entry at index.
func (r *Replica) Await(ctx context.Context, index uint64) error {
	if r.View().Index() >= index {
		return nil
	}
	reached := r.machine.waiting.add(index)
	defer r.machine.waiting.remove(reached)
	if r.View().Index() >= index {
		return nil
	}
	select {
	case <-reached:
		return nil
	case <-ctx.Done():
		return fmt.Errorf("await log index %d: %w", index, context.Cause(ctx))
	case <-r.done:
		return labmesh.Refuse(labmesh.Unavailable, "await log index %d: the replica has stopped", index)
	}
}

// Now is the time for new entries and for scheduling: on the leader a clock
// that neither jumps nor goes back.
func (r *Replica) Now() time.Time { return r.clock.now(r.View().Now()) }

// Leader is the leader as this replica knows it, "" when it knows none, and the term.
func (r *Replica) Leader() (labmesh.NodeID, uint64) {
	node := r.node.Load()
	if node == nil {
		return "", 0
	}
	_, id := node.LeaderWithID()
	return labmesh.NodeID(id), node.CurrentTerm()
}

// committed is raft's commit index.
func committed(node *raft.Raft) uint64 {
	if node == nil {
		return 0
	}
	return node.CommitIndex()
}

// leading tells whether a replica leads in term.
func leading(node *raft.Raft, term uint64) bool {
	return node != nil && node.State() == raft.Leader && node.CurrentTerm() == term
}
