package consensus

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"

	"github.com/labmesh/labmesh"
)

// Limits of the group commit.
const (
	queuedBatchesMax  = 16 << 10 // batches that wait to enter the log
	queuedBytesMax    = 64 << 20 // their bytes
	entryBytesTarget  = 1 << 20  // an entry is closed at this size, unless one batch alone is larger
	entryCommandsGoal = 4096     // or at this many commands
	entriesInFlight   = 2        // entries between the queue and the state machine; commands that arrive meanwhile share the next one
)

// batch holds the commands of one call. They enter the log in one entry.
type batch struct {
	lines []byte            // its commands, encoded
	cmds  []labmesh.Command // the same, decoded from lines
	done  func(labmesh.Receipt, error)
}

// encodeBatch encodes the commands of one call.
func encodeBatch(cmds []labmesh.Command) ([]byte, error) {
	if len(cmds) == 0 {
		return nil, labmesh.Refuse(labmesh.Invalid, "propose: no commands")
	}
	if len(cmds) > labmesh.EntryCommandsMax {
		return nil, labmesh.Refuse(labmesh.TooLarge, "propose: %d commands at once; at most %d", len(cmds), labmesh.EntryCommandsMax)
	}
	lines, err := labmesh.EncodeCommands(cmds)
	if err != nil {
		return nil, fmt.Errorf("propose: %w", err)
	}
	if len(lines) > labmesh.EntryBytesMax {
		return nil, labmesh.Refuse(labmesh.TooLarge, "propose: commands of %d bytes; at most %d", len(lines), labmesh.EntryBytesMax)
	}
	return lines, nil
}

// readBatch decodes the output of encodeBatch, of this or another node, so that
// the leader's state machine gets the same values as every other.
// Commands that this build does not know never enter the log through it.
func readBatch(lines []byte) (*batch, error) {
	if len(lines) > labmesh.EntryBytesMax {
		return nil, labmesh.Refuse(labmesh.TooLarge, "propose: commands of %d bytes; at most %d", len(lines), labmesh.EntryBytesMax)
	}
	cmds, err := labmesh.DecodeCommands(lines)
	if err != nil {
		return nil, labmesh.Refuse(labmesh.Invalid, "propose: %v", err)
	}
	if len(cmds) == 0 || len(cmds) > labmesh.EntryCommandsMax {
		return nil, labmesh.Refuse(labmesh.Invalid, "propose: %d commands; 1 to %d", len(cmds), labmesh.EntryCommandsMax)
	}
	return &batch{lines: lines, cmds: cmds}, nil
}

// committer groups batches into entries. While entriesInFlight entries are
// under way it waits and lets the next one grow.
type committer struct {
	now   func() time.Time
	queue chan *batch
	bytes atomic.Int64   // of the batches in queue
	next  *batch         // taken from the queue, but too large for the last entry
	slots chan struct{}  // one for each entry under way
	sent  chan sentEntry // entries under way, in order

	hook atomic.Pointer[EntryHook] // nil while there is none
}

// EntryHook changes the entries that this replica puts into the log. Its functions must not block.
type EntryHook struct {
	// Amend may change commands of an entry in place. It returns the indexes of the changed ones, in order.
	Amend func(cmds []labmesh.Command) (changed []int)
	// Add returns commands to append to an entry. It is called only while no other entry is under way, so that the view
	// is the state to which the entry will be applied. The answers to these commands are dropped.
	Add func(cmds []labmesh.Command) []labmesh.Command
}

// OnEntry has h called for each entry, until stop is called.
func (r *Replica) OnEntry(h EntryHook) (stop func()) {
	r.committer.hook.Store(&h)
	return func() { r.committer.hook.CompareAndSwap(&h, nil) }
}

// sentEntry is an entry that was handed to raft.
type sentEntry struct {
	began   time.Time
	future  raft.ApplyFuture
	batches []*batch
}

func newCommitter(now func() time.Time) *committer {
	return &committer{
		now:   now,
		queue: make(chan *batch, queuedBatchesMax),
		slots: make(chan struct{}, entriesInFlight),
		sent:  make(chan sentEntry, entriesInFlight),
	}
}

// enqueue puts a batch in the queue. Its done is called with the outcome.
func (c *committer) enqueue(b *batch) error {
	if c.bytes.Add(int64(len(b.lines))) > queuedBytesMax {
		c.bytes.Add(-int64(len(b.lines)))
		return labmesh.Refuse(labmesh.Exhausted, "propose: more than %d MiB wait to enter the log", queuedBytesMax>>20)
	}
	select {
	case c.queue <- b:
		return nil
	default:
		c.bytes.Add(-int64(len(b.lines)))
		return labmesh.Refuse(labmesh.Exhausted, "propose: %d batches wait to enter the log", queuedBatchesMax)
	}
}

// run makes entries of queued batches until ctx ends.
func (c *committer) run(ctx context.Context, node *raft.Raft) {
	for {
		select {
		case c.slots <- struct{}{}:
		case <-ctx.Done():
			return
		}
		batches := c.take(ctx)
		if len(batches) == 0 {
			return
		}
		if h := c.hook.Load(); h != nil {
			var cmds []labmesh.Command
			for _, b := range batches {
				cmds = append(cmds, b.cmds...)
			}
			amend(h, cmds, batches)
			if b := c.added(h, cmds); b != nil {
				batches = append(batches, b)
			}
		}
		lines := make([][]byte, len(batches))
		for i, b := range batches {
			lines[i] = b.lines
		}
		c.sent <- sentEntry{time.Now(), node.Apply(labmesh.JoinEntry(c.now(), lines...), 0), batches}
	}
}

// amend has h change the commands of an entry, and encodes again the batches that it changed.
func amend(h *EntryHook, cmds []labmesh.Command, batches []*batch) {
	changed := h.Amend(cmds)
	from := 0
	for _, b := range batches {
		own := cmds[from : from+len(b.cmds)]
		if i, _ := slices.BinarySearch(changed, from); i < len(changed) && changed[i] < from+len(own) {
			lines, err := labmesh.EncodeCommands(own)
			if err != nil {
				copy(own, b.cmds) // the entry goes out unchanged
			} else {
				b.lines = lines
			}
		}
		from += len(own)
	}
}

// added returns the commands that h adds to an entry, nil if there are none.
func (c *committer) added(h *EntryHook, cmds []labmesh.Command) *batch {
	if len(c.slots) > 1 {
		return nil
	}
	more := h.Add(slices.Clip(cmds))
	if len(more) == 0 {
		return nil
	}
	lines, err := encodeBatch(more)
	if err != nil {
		return nil // the entry goes out without them
	}
	b, err := readBatch(lines)
	if err != nil {
		return nil
	}
	b.done = func(labmesh.Receipt, error) {}
	return b
}

// take waits for a batch and returns it with all others that fit in the same entry.
func (c *committer) take(ctx context.Context) []*batch {
	b := c.next
	c.next = nil
	if b == nil {
		select {
		case b = <-c.queue:
			c.bytes.Add(-int64(len(b.lines)))
		case <-ctx.Done():
			return nil
		}
	}
	batches, bytes, cmds := []*batch{b}, len(b.lines), len(b.cmds)
	for {
		select {
		case b = <-c.queue:
			c.bytes.Add(-int64(len(b.lines)))
		default:
			return batches
		}
		bytes, cmds = bytes+len(b.lines), cmds+len(b.cmds)
		if bytes > entryBytesTarget || cmds > entryCommandsGoal {
			c.next = b
			return batches
		}
		batches = append(batches, b)
	}
}

// settle reports the outcome of each batch to its caller, until run has ended
// and every caller has its answer.
func (c *committer) settle(timings Timings) {
	for s := range c.sent {
		err := s.future.Error()
		<-c.slots
		if err == nil && timings != nil {
			timings.Committed(time.Since(s.began))
		}
		settleEntry(s, err)
	}
}

func settleEntry(s sentEntry, err error) {
	var answers []labmesh.Answer
	if err == nil {
		switch r := s.future.Response().(type) {
		case []labmesh.Answer:
			answers = r
		case error:
			err = r
		}
	}
	if err != nil {
		err = fateOf(err)
		for _, b := range s.batches {
			b.done(labmesh.Receipt{}, err)
		}
		return
	}
	index := s.future.Index()
	for _, b := range s.batches {
		b.done(labmesh.Receipt{Index: index, Answers: answers[:len(b.cmds):len(b.cmds)]}, nil)
		answers = answers[len(b.cmds):]
	}
}

// drain refuses all queued batches.
func (c *committer) drain() {
	if c.next != nil {
		c.next.done(labmesh.Receipt{}, notEntered("the replica is stopping"))
		c.next = nil
	}
	for {
		select {
		case b := <-c.queue:
			c.bytes.Add(-int64(len(b.lines)))
			b.done(labmesh.Receipt{}, notEntered("the replica is stopping"))
		default:
			return
		}
	}
}

// notEnteredError is a refusal of commands that are known not to be in the log,
// so that they can be proposed again at once.
type notEnteredError struct{ refusal *labmesh.Error }

func (e *notEnteredError) Error() string { return e.refusal.Error() }
func (e *notEnteredError) Unwrap() error { return e.refusal }

func notEntered(why string) error {
	return &notEnteredError{labmesh.Refuse(labmesh.Unavailable, "propose: %s; nothing has been done", why)}
}

// unknownFateError is a refusal of commands that may be in the log all the same.
type unknownFateError struct{ refusal *labmesh.Error }

func (e *unknownFateError) Error() string { return e.refusal.Error() }
func (e *unknownFateError) Unwrap() error { return e.refusal }

func fateUnknown(why string) error {
	return &unknownFateError{labmesh.Refuse(labmesh.Unavailable, "propose: %s; it may have been done all the same: look before you repeat it", why)}
}

// fateOf says what an error of raft means for the commands: whether they can be in the log.
func fateOf(err error) error {
	switch {
	case errors.Is(err, raft.ErrNotLeader):
		return notEntered("this node does not lead")
	case errors.Is(err, raft.ErrLeadershipTransferInProgress):
		return notEntered("the leader is handing over")
	case errors.Is(err, raft.ErrLeadershipLost):
		return fateUnknown("the leader lost its leadership")
	case errors.Is(err, raft.ErrRaftShutdown):
		return fateUnknown("the replica is stopping")
	}
	return fateUnknown(err.Error())
}
