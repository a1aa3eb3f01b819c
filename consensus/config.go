package consensus

import (
	"context"
	"errors"
	"log/slog"
	"net"
	"time"

	"github.com/hashicorp/raft"

	"github.com/labmesh/labmesh"
)

// Ledger stores the events of applied entries. It may lag behind the log.
type Ledger interface {
	// Append hands over the events of the entry at index. It is called in the
	// order of the log, and again for entries that are replayed after a
	// restart; the ledger must ignore entries that it already has. It may
	// block: that holds back the replica.
	Append(index uint64, events []labmesh.Event)
	// Await returns once the ledger holds everything up to index on disk.
	Await(ctx context.Context, index uint64) error
	// Require says that the state has been restored from a snapshot at index,
	// so that no events up to it will be appended any more. A ledger that has
	// reached index ignores this; one that has not fetches the rows from a peer.
	// It must not block.
	Require(index uint64)
}

// Streams open and accept connections between nodes. The remote address of an accepted
// connection, as text, is the id of the node at the other end, which is a
// member of the mesh.
type Streams interface {
	Listen() (net.Listener, error)
	Dial(ctx context.Context, node labmesh.NodeID) (net.Conn, error)
}

// Timings is told how long the log takes. Its methods must not block.
type Timings interface {
	// Committed is called on the leader for each entry that it has committed and applied.
	Committed(took time.Duration)
	// Synced is called each time that entries have reached the disk.
	Synced(took time.Duration)
}

// Profile is a set of raft's timeouts.
type Profile struct {
	Heartbeat time.Duration // silence of the leader after which a follower stands for election
	Election  time.Duration // an election without a winner is repeated after this
	Lease     time.Duration // a leader that no quorum has answered for this long steps down
}

// The profiles. Fast fails over in about half a second and is the default; WAN
// is for long or crowded lines and saturated machines. The lease is as long as
// the silence that begins an election: a shorter one makes a busy leader step
// down for nothing, and does not bring a new one any sooner.
var (
	Fast = Profile{Heartbeat: 400 * time.Millisecond, Election: 400 * time.Millisecond, Lease: 400 * time.Millisecond}
	WAN  = Profile{Heartbeat: time.Second, Election: time.Second, Lease: time.Second}
)

// beat is the time from one heartbeat of a leader to the next.
func (p Profile) beat() time.Duration { return p.Heartbeat / beatsInPatience }

// Timeouts that suit a quiet machine depose leaders for nothing where processes, disks or lines are late. Each replica
// adapts to the delays that it has seen lately, without agreeing on that with the others: one with longer timeouts
// stands for election later, and votes as the others do.

// patienceAmid is the silence after which a follower stands for election, when the longest from one heartbeat to the next
// was gap. It is longer than the profile says once that was longer than a beat and a half.
func (p Profile) patienceAmid(gap time.Duration) time.Duration {
	return max(p.Heartbeat, min(gap+p.beat()/2, patienceMax))
}

// beatAmid is the time from one heartbeat to the next when answers have taken as long as slow. The leader's own lease
// depends on these answers, and raft does not allow changing it at run time.
func (p Profile) beatAmid(slow time.Duration) time.Duration {
	if slow > p.beat()/4 {
		return p.beat() / 4
	}
	return p.beat()
}

// Limits. Those on entries are in package labmesh.
const (
	leaderWaitMax     = 3 * time.Second        // how long Propose waits for a leader to appear
	answerMax         = 10 * time.Second       // how long Propose waits in all
	leaderPoll        = 20 * time.Millisecond  // how often it looks
	rpcTimeout        = time.Second            // silence after which a raft stream is given up
	confChangeTimeout = 5 * time.Second        // a change of the raft configuration
	settleTimeout     = 500 * time.Millisecond // entries under way when the replica stops
	stopTimeout       = 5 * time.Second        // the same, once its streams are closed

	// commitTimeout is how long raft waits before it tells followers what has
	// been committed when nothing else is sent. The nudger tells them at once, and
	// again when the message may have been lost. Raft's 50 ms would cost an idle
	// leader more than its heartbeats.
	commitTimeout = 2 * time.Second

	beatsInPatience = 2               // heartbeats within the silence that begins an election, see beat
	patienceMax     = 2 * time.Second // however late heartbeats come, see patienceAmid

	snapshotEntries  = 64 << 10  // entries after which a snapshot is taken
	snapshotCommands = 256 << 10 // or commands: an entry may hold thousands, and a restart applies them all again
	snapshotLook     = 5 * time.Second
	snapshotInterval = 30 * time.Second
	trailingEntries  = 16 << 10 // entries kept behind a snapshot for slow followers
	snapshotsKept    = 2
	segmentBytes     = 8 << 20  // of the log on disk, allocated ahead
	appendEntriesMax = 1024     // entries in one message to a follower
	appendBytesMax   = 4 << 20  // bytes in one message, unless one entry alone is larger
	chunkBytes       = 64 << 10 // a stream that moves this much in rpcTimeout is alive
)

// Config says which replica to open.
type Config struct {
	ID  labmesh.NodeID
	Dir string // the log is in Dir/raft; unused with Disk

	// Disk, when set, holds the log in place of files: for tests. Opened
	// again with the same Disk a replica resumes, as after a restart.
	Disk Disk

	// Found makes a replica without a log the first and only voter of a new
	// mesh. Without it such a replica waits to be added by another. A replica
	// that has a log resumes, whatever Found is.
	Found bool

	// SumEvery is how many entries lie between two comparisons of the replicas'
	// states; 0 means 4096.
	SumEvery uint64

	Profile Profile // Fast when zero
	Raft    Streams // for raft between replicas
	Forward Streams // for commands on their way to the leader
	Ledger  Ledger
	Timings Timings // may be nil
	Logger  *slog.Logger

	segmentBytes     int   // for tests; 0 means segmentBytes
	snapshotCommands int64 // likewise
}

// segment is the size of the files of the log, in bytes.
func (c Config) segment() int {
	if c.segmentBytes > 0 {
		return c.segmentBytes
	}
	return segmentBytes
}

func (c Config) validate() error {
	switch {
	case c.ID == "":
		return errors.New("open replica: no id")
	case c.Dir == "" && c.Disk == nil:
		return errors.New("open replica: no directory")
	case c.Raft == nil || c.Forward == nil:
		return errors.New("open replica: no streams")
	case c.Ledger == nil:
		return errors.New("open replica: no ledger")
	case c.Logger == nil:
		return errors.New("open replica: no logger")
	}
	return nil
}

// raft is the library's configuration.
func (c Config) raft(roles chan<- bool) *raft.Config {
	conf := raft.DefaultConfig()
	conf.LocalID = raft.ServerID(c.ID)
	conf.HeartbeatTimeout = c.Profile.Heartbeat
	conf.ElectionTimeout = c.Profile.Election
	conf.LeaderLeaseTimeout = c.Profile.Lease
	conf.CommitTimeout = commitTimeout
	conf.MaxAppendEntries = appendEntriesMax
	conf.BatchApplyCh = true
	conf.SnapshotThreshold = snapshotEntries
	conf.SnapshotInterval = snapshotInterval
	conf.TrailingLogs = trailingEntries
	conf.NoLegacyTelemetry = true
	conf.NotifyCh = roles
	conf.Logger = raftLogger(c.Logger)
	return conf
}
